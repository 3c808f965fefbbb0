CREATE FUNCTION public.omnibus_outbox_number() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$ declare
      renumber text;
      renumbered bigint;
    begin
      if tg_table_schema = 'public' and tg_table_name = 'omnibus_outbox' then
        update only public.omnibus_outbox event set omnibus_committed_at = statement_timestamp(), omnibus_id = nextval(pg_get_serial_sequence(coalesce(pg_partition_root(tableoid), tableoid::regclass)::text, 'id')) where ctid = new.ctid;
        if found then
          return null;
        end if;
      end if;
      -- The row is in a partition or in a renamed table, or its transaction has changed it.
      renumber := 'update only ' || tg_relid::regclass || ' set ' || 'omnibus_committed_at = statement_timestamp(), omnibus_id = nextval(pg_get_serial_sequence(coalesce(pg_partition_root(tableoid), tableoid::regclass)::text, ''id''))';
      execute renumber || ' where ctid = $1' using new.ctid;
      get diagnostics renumbered = row_count;
      if renumbered = 0 then
        execute renumber || ' where id = $1' using new.id;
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
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (25, 'orders', '\x33', '\x3133', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 33);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (26, 'orders', '\x34', '\x3134', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 34);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (27, 'orders', '\x30', '\x3135', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 35);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (28, 'orders', '\x31', '\x3136', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 36);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (29, 'orders', '\x32', '\x3137', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 37);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (30, 'orders', '\x33', '\x3138', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 38);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (31, 'orders', '\x34', '\x3139', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 39);
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (32, 'orders', '\x30', '\x3230', '{"type":"counted"}', NULL, '2027-01-09 14:57:43.514463+00', NULL, NULL, '2027-01-09 14:57:43.514463+00', 40);
INSERT INTO public.omnibus_outbox_order VALUES (1250858174968, '{33,34,35,36,37,38,39,40,-9223372036854775807,-2077183480059200149,5820914719103926991,-761826803611571719,-1043164674229618599,7586643108077681659,-2077183480562808621,5820914717304265015,-761826805493152619}');
INSERT INTO public.omnibus_outbox_refused VALUES (2, 'no name', NULL, NULL, NULL, NULL, '2027-01-09 14:57:40.704386+00', 'its topic is "no name": want 1 to 249 characters from a-z, A-Z, 0-9, ''.'', ''_'' and ''-'', other than "." and ".."', '2027-01-09 14:57:42.326872+00');
INSERT INTO public.omnibus_outbox_relay VALUES (1, 3, false, 1, 5, '2027-01-09 14:57:46.854387+00', 'db1, process 4711', '', 0, 1250858174976, '{"done": 1250858174964, "gaps": null, "closed": 0, "outbox": "", "topics": {"orders": {"rule": "java", "marks": {"1": {"from": 1250858174965, "next": 2, "epoch": 0, "offset": 1, "offset_by": 2636489346079708910, "producer_id": 2636489346079708910, "offset_millis": 1799506661080}, "2": {"from": 1250858174968, "next": 5, "epoch": 0, "offset": 4, "offset_by": 2636489346079708910, "producer_id": 2636489346079708910, "offset_millis": 1799506661080}, "3": {"from": 1250858174967, "next": 2, "epoch": 0, "offset": 1, "offset_by": 2636489346079708910, "producer_id": 2636489346079708910, "offset_millis": 1799506661080}, "5": {"from": 1250858174964, "next": 2, "epoch": 0, "offset": 1, "offset_by": 2636489346079708910, "producer_id": 2636489346079708910, "offset_millis": 1799506661080}}, "topic_id": "954fec6a9392bc8dd0c9f5453c9401a5", "partitions": 6}}, "unsent": 0, "version": 1, "saved_at": "2027-01-09T14:57:44.569857902Z", "timeline": "00000001", "vanished": null, "inventory": {"end": 1250858174976, "runs": "AQkA9v8AAPiT1OezJAg="}, "cluster_id": "omnibus-embedded-CJMVIYJDWMIT", "size_limit": {"from": 1250858174956, "bytes": 1048576, "generation": 1}}');
SELECT pg_catalog.setval('public.omnibus_outbox_id_seq', 40, true);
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
