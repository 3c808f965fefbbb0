CREATE FUNCTION public.omnibus_outbox_number() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'public', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $_$ declare
      target text;
      renumber text;
      renumbered bigint;
    begin
      if tg_table_schema = 'public' and tg_table_name = 'omnibus_outbox' then
        update only public.omnibus_outbox event set omnibus_committed_at = statement_timestamp(), omnibus_id = nextval(pg_get_serial_sequence(coalesce(pg_partition_root(tableoid::regclass), tableoid::regclass)::text, 'id')::regclass) where ctid = new.ctid;
        if found then
          return null;
        end if;
      end if;
      -- The row is in a partition or in a renamed table, or its transaction has changed it.
      if (select pg_has_role(relowner, 'usage') from pg_class where oid = tg_relid) then
        target := 'only ' || tg_relid::regclass::text;
      else -- the rights to an outbox do not include direct access to its partitions
        target := coalesce(pg_partition_root(tg_relid::regclass), tg_relid::regclass);
      end if;
      renumber := 'update ' || target || ' set ' || 'omnibus_committed_at = statement_timestamp(), omnibus_id = nextval(pg_get_serial_sequence(coalesce(pg_partition_root(tableoid::regclass), tableoid::regclass)::text, ''id'')::regclass)' || ' where tableoid = $1';
      execute renumber || ' and ctid = $2' using tg_relid, new.ctid;
      get diagnostics renumbered = row_count;
      if renumbered = 0 then
        execute renumber || ' and id = $2' using tg_relid, new.id;
      end if;
      return null;
    end $_$;
CREATE FUNCTION public.omnibus_outbox_text() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ begin
    if tg_op = 'INSERT' and (num_nonnulls(new.key, new.key_text) = 2 or num_nonnulls(new.value, new.value_text) = 2) then
      raise 'a row of % has both key and key_text, or both value and value_text: set one of each', tg_table_name;
    end if;
    new.key := coalesce(convert_to(new.key_text, 'UTF8'), new.key);
    new.value := coalesce(convert_to(new.value_text, 'UTF8'), new.value);
    new.key_text := null;
    new.value_text := null;
    return new;
  end $$;
CREATE TABLE public.omnibus_outbox (
    id bigint NOT NULL,
    topic text NOT NULL,
    key bytea,
    value bytea,
    headers json,
    partition integer,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    key_text text,
    value_text text,
    omnibus_committed_at timestamp with time zone,
    omnibus_id bigint,
    CONSTRAINT omnibus_text_or_bytes CHECK (((key_text IS NULL) AND (value_text IS NULL)))
);
CREATE TABLE public.omnibus_outbox_backfill (
    id character varying(64) NOT NULL,
    source text NOT NULL,
    topic text NOT NULL,
    after_key text,
    passed bigint DEFAULT 0 NOT NULL,
    events bigint DEFAULT 0 NOT NULL,
    done boolean DEFAULT false NOT NULL
);
ALTER TABLE public.omnibus_outbox ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.omnibus_outbox_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.omnibus_outbox_order (
    first bigint NOT NULL,
    rows bigint[] NOT NULL
);
CREATE TABLE public.omnibus_outbox_refused (
    id bigint NOT NULL,
    topic text NOT NULL,
    key bytea,
    value bytea,
    headers json,
    partition integer,
    created_at timestamp with time zone NOT NULL,
    error text NOT NULL,
    refused_at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE TABLE public.omnibus_outbox_relay (
    one integer NOT NULL,
    version integer NOT NULL,
    has_view boolean NOT NULL,
    generation bigint DEFAULT 0 NOT NULL,
    beat bigint DEFAULT 0 NOT NULL,
    beat_at timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL,
    relay text DEFAULT ''::text NOT NULL,
    trouble text DEFAULT ''::text NOT NULL,
    rate bigint DEFAULT 0 NOT NULL,
    next bigint DEFAULT 1 NOT NULL,
    marks text,
    CONSTRAINT omnibus_outbox_relay_one_check CHECK ((one = 1))
);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (5, 'orders', '\x3137', '\x7b226964223a337d', NULL, NULL, '2027-01-10 06:32:59.943019+00', NULL, NULL, '2027-01-10 06:32:59.943019+00', 7);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (6, 'orders', '\x3137', '\x7b226964223a347d', NULL, NULL, '2027-01-10 06:32:59.943019+00', NULL, NULL, '2027-01-10 06:32:59.943019+00', 8);
INSERT INTO public.omnibus_outbox_order VALUES (1366456377534, '{7,8,-9223372036854775807,299710607870145637,299710608395787921}');
INSERT INTO public.omnibus_outbox_relay VALUES (1, 4, false, 1, 1, '2027-01-10 06:33:00.459927+00', 'db1, process 4711', '', 1, 1366456377536, '{"done": 1366456377534, "gaps": null, "closed": 0, "outbox": "", "topics": {"orders": {"rule": "java", "marks": {"0": {"from": 1366456377534, "next": 2, "epoch": 0, "offset": 1, "offset_by": 5920347639860477697, "producer_id": 5920347639860477697, "offset_millis": 1799562779243}}, "topic_id": "c0003dad281ed7fde2008f231c9f3b21", "partitions": 1}}, "unsent": 0, "schemas": {"pins": {"orders": [{"key": "{\"ids\":[1]}", "until": 9223372036854775807, "value": "{\"ids\":[2],\"since\":1}"}]}}, "version": 1, "saved_at": "2027-01-10T06:33:00.269995463Z", "timeline": "00000001", "vanished": null, "inventory": {"end": 1366456377536, "runs": "AQkA9v8AAL7BlrniJwI="}, "cluster_id": "omnibus-embedded-454PEQCTZ4QW", "size_limit": {"from": 1366456377532, "bytes": 1048576, "generation": 1}, "notes_overtaken": true}');
SELECT pg_catalog.setval('public.omnibus_outbox_id_seq', 8, true);
ALTER TABLE ONLY public.omnibus_outbox_backfill
    ADD CONSTRAINT omnibus_outbox_backfill_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.omnibus_outbox_order
    ADD CONSTRAINT omnibus_outbox_order_pkey PRIMARY KEY (first);
ALTER TABLE ONLY public.omnibus_outbox
    ADD CONSTRAINT omnibus_outbox_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.omnibus_outbox_refused
    ADD CONSTRAINT omnibus_outbox_refused_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.omnibus_outbox_relay
    ADD CONSTRAINT omnibus_outbox_relay_pkey PRIMARY KEY (one);
CREATE UNIQUE INDEX omnibus_outbox_coalesce_idx ON public.omnibus_outbox USING btree (COALESCE(omnibus_id, id));
CREATE CONSTRAINT TRIGGER omnibus_number AFTER INSERT ON public.omnibus_outbox DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN ((new.omnibus_committed_at IS NULL)) EXECUTE FUNCTION public.omnibus_outbox_number();
CREATE TRIGGER omnibus_text BEFORE INSERT OR UPDATE ON public.omnibus_outbox FOR EACH ROW WHEN (((new.key_text IS NOT NULL) OR (new.value_text IS NOT NULL))) EXECUTE FUNCTION public.omnibus_outbox_text();
REVOKE ALL ON FUNCTION public.omnibus_outbox_number() FROM PUBLIC;
