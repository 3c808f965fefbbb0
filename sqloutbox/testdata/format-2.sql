CREATE TABLE public.omnibus_outbox (
    id bigint NOT NULL,
    topic text NOT NULL,
    key bytea,
    value bytea,
    headers json,
    partition integer,
    created_at timestamp with time zone DEFAULT now() NOT NULL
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
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (13, 'orders', '\x33', '\x3133', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (14, 'orders', '\x34', '\x3134', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (15, 'orders', '\x30', '\x3135', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (16, 'orders', '\x31', '\x3136', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (17, 'orders', '\x32', '\x3137', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (18, 'orders', '\x33', '\x3138', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (19, 'orders', '\x34', '\x3139', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox OVERRIDING SYSTEM VALUE VALUES (20, 'orders', '\x30', '\x3230', '{"type":"counted"}', NULL, '2026-12-27 10:27:35.506567+00');
INSERT INTO public.omnibus_outbox_order VALUES (1099511627788, '{13,14,15,16,17,18,19,20,-9223372036854775807,-2077183477750068649,5820914716329850355,-761826806453297467,-1043164672776614043,7586643111120850119,-2077183479399186449,5820914720150187531,-761826806728576087}');
INSERT INTO public.omnibus_outbox_refused VALUES (1, 'no name', NULL, NULL, NULL, NULL, '2026-12-27 10:27:31.615642+00', 'its topic is "no name": want 1 to 249 of a-z, A-Z, 0-9, ''.'', ''_'' and ''-'', and neither "." nor ".."', '2026-12-27 10:27:32.012245+00');
INSERT INTO public.omnibus_outbox_relay VALUES (1, 2, false, 1, 4, '2026-12-27 10:27:35.938139+00', 'db1, process 4711', '', 0, 1099511627796, '{"closed":0,"done":1099511627785,"gaps":null,"outbox":"","saved_at":"2026-12-27T10:27:36.501709683Z","timeline":"00000001","topics":{"orders":{"topic_id":"2bca72e2a112849284a2f427b29915e0","partitions":3,"rule":"java","marks":{"0":{"producer_id":6548333418806040272,"epoch":0,"next":2,"from":1099511627787,"offset":5,"offset_by":6548333418806040272},"1":{"producer_id":6548333418806040272,"epoch":0,"next":2,"from":1099511627785,"offset":5,"offset_by":6548333418806040272},"2":{"producer_id":6548333418806040272,"epoch":0,"next":7,"from":1099511627788,"offset":18,"offset_by":6548333418806040272}}}},"unsent":0,"vanished":null,"version":1}');
SELECT pg_catalog.setval('public.omnibus_outbox_id_seq', 20, true);
ALTER TABLE ONLY public.omnibus_outbox_order
    ADD CONSTRAINT omnibus_outbox_order_pkey PRIMARY KEY (first);
ALTER TABLE ONLY public.omnibus_outbox
    ADD CONSTRAINT omnibus_outbox_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.omnibus_outbox_refused
    ADD CONSTRAINT omnibus_outbox_refused_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.omnibus_outbox_relay
    ADD CONSTRAINT omnibus_outbox_relay_pkey PRIMARY KEY (one);
