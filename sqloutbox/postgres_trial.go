package sqloutbox

// postgresNumberingTrial is a block of postgresApplyOrder, with its variables. It does to one row what the trigger will do to each
// event, as the same role and with the same search path, and rolls that back. If it fails, so would commits, and trial_error says why.
//
// The row is one that waits, or else one that is made up. The table's constraints may reject that row itself. Then it is tried
// without them, and has_whole_trial stays false. Where it can, the trial takes no number from the sequence.
const postgresNumberingTrial = `
  for attempt in 1..2 loop
    declare
      trial_table oid;
      trial_row tid;
      names text;
      samples text;
      failed_constraint text;
    begin
      for names in select conname from pg_constraint where attempt = 2 and conrelid = outbox.oid and contype in ('c', 'f') loop
        execute format('alter table %s drop constraint %I', outbox.oid::regclass, names);
      end loop;
      select tableoid, ctid into trial_table, trial_row from {table} limit 1;
      if trial_row is null then
        select string_agg(quote_ident(attname), ', '), string_agg(format('%L::%s', sample, format_type(atttypid, atttypmod)), ', ')
          into names, samples
          from pg_attribute join pg_type t on t.oid = atttypid, lateral (select case
            when attname in (serial_column, 'omnibus_id') or attidentity <> '' then '-1'
            when typcategory = 'D' then 'now'
            when typcategory = 'E' then (select min(enumlabel::text) from pg_enum where enumtypid = t.oid)
            when typcategory = 'S' then 'trial'
            when typcategory = 'A' or typname in ('json', 'jsonb') then '{}'
            when 'uuid'::regtype in (t.oid, typbasetype) then gen_random_uuid()::text
            when typcategory in ('N', 'B') or typname = 'bytea' then '1' end) made_up (sample)
          where attrelid = outbox.oid and attnum > 0 and attgenerated = '' and attname not in ('key_text', 'value_text')
            and (not atthasdef or attname = serial_column);
        execute format('insert into %s (%s) overriding system value values (%s) returning tableoid, ctid', outbox.oid::regclass, names, samples)
          into trial_table, trial_row;
      end if;

      has_whole_trial := attempt = 1 and trial_row is not null;
      perform set_config('role', pg_get_userbyid(outbox.relowner), true), set_config('search_path', path, true);
      execute format('update %I.%I set %s where tableoid = $1 and ctid = $2', schema_name, outbox.relname,
        regexp_replace(assignments, 'nextval.*', '-2')) using trial_table, trial_row;
      raise sqlstate 'OMNI0';
    exception
      when sqlstate 'OMNI0' then
        exit;
      when lock_not_available then
        raise;
      when others then
        get stacked diagnostics failed_constraint = constraint_name;
        has_whole_trial := false;
        if trial_row is not null and not exists (select from pg_constraint where conrelid = outbox.oid and conname = failed_constraint) then
          trial_error := sqlerrm;
          exit;
        end if;
    end;
  end loop;
`
