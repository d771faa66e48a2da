SELECT pg_catalog.set_config('search_path', '', false);
CREATE TABLE public.bridge_block (
    block bigint NOT NULL,
    owner text NOT NULL,
    made timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE public.bridge_block OWNER TO bridge;
ALTER TABLE public.bridge_block ALTER COLUMN block ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.bridge_block_block_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.bridge_done (
    block bigint NOT NULL,
    binding text NOT NULL,
    first bigint NOT NULL,
    last bigint NOT NULL
);
ALTER TABLE ONLY public.bridge_done REPLICA IDENTITY FULL;
ALTER TABLE public.bridge_done OWNER TO bridge;
CREATE TABLE public.bridge_kept (
    bridge text NOT NULL,
    binding text NOT NULL,
    number bigint NOT NULL,
    place text NOT NULL,
    owner text NOT NULL,
    replica text NOT NULL,
    reason text,
    code smallint,
    reason_string text,
    first_refusal timestamp with time zone,
    last_refusal timestamp with time zone,
    attempts bigint,
    overtaken boolean,
    id uuid NOT NULL,
    cause uuid,
    redrives integer,
    session text NOT NULL,
    received timestamp with time zone NOT NULL,
    topic text NOT NULL,
    payload bytea NOT NULL,
    qos smallint NOT NULL,
    retain boolean NOT NULL,
    properties json,
    size integer NOT NULL,
    CONSTRAINT bridge_kept_place_check CHECK ((place = ANY (ARRAY['queue'::text, 'deferred'::text, 'dead_letter'::text])))
);
ALTER TABLE public.bridge_kept OWNER TO bridge;
CREATE TABLE public.bridge_lease (
    name text NOT NULL,
    held boolean NOT NULL,
    owner text NOT NULL,
    boot text NOT NULL,
    token bigint NOT NULL,
    renewals bigint NOT NULL,
    ttl_ms bigint NOT NULL,
    expires_at timestamp with time zone NOT NULL
);
ALTER TABLE public.bridge_lease OWNER TO bridge;
CREATE TABLE public.bridge_message (
    number bigint NOT NULL,
    bindings text[] NOT NULL,
    id uuid NOT NULL,
    cause uuid,
    redrives integer,
    session text NOT NULL,
    received timestamp with time zone NOT NULL,
    topic text NOT NULL,
    payload bytea NOT NULL,
    qos smallint NOT NULL,
    retain boolean NOT NULL,
    properties json,
    size integer NOT NULL
)
PARTITION BY RANGE (number);
ALTER TABLE public.bridge_message OWNER TO bridge;
CREATE TABLE public.bridge_message_1 (
    number bigint NOT NULL,
    bindings text[] NOT NULL,
    id uuid NOT NULL,
    cause uuid,
    redrives integer,
    session text NOT NULL,
    received timestamp with time zone NOT NULL,
    topic text NOT NULL,
    payload bytea NOT NULL,
    qos smallint NOT NULL,
    retain boolean NOT NULL,
    properties json,
    size integer NOT NULL
)
WITH (autovacuum_enabled='false');
ALTER TABLE public.bridge_message_1 OWNER TO bridge;
CREATE TABLE public.bridge_owner (
    name text NOT NULL,
    bridge text NOT NULL,
    replica text NOT NULL,
    exclusive boolean NOT NULL,
    token bigint NOT NULL,
    batch bigint DEFAULT 0 NOT NULL
);
ALTER TABLE public.bridge_owner OWNER TO bridge;
CREATE TABLE public.bridge_progress (
    id uuid DEFAULT gen_random_uuid() NOT NULL,
    owner text NOT NULL,
    token bigint NOT NULL,
    commits bigint DEFAULT 0 NOT NULL,
    messages bigint DEFAULT 0 NOT NULL,
    written timestamp with time zone DEFAULT now() NOT NULL
)
WITH (fillfactor='50');
ALTER TABLE public.bridge_progress OWNER TO bridge;
CREATE UNLOGGED TABLE public.bridge_replica (
    name text NOT NULL,
    seen timestamp with time zone NOT NULL,
    shown json NOT NULL
);
ALTER TABLE public.bridge_replica OWNER TO bridge;
CREATE TABLE public.bridge_retained (
    bridge text NOT NULL,
    binding text NOT NULL,
    digest uuid NOT NULL,
    topic text NOT NULL,
    received timestamp with time zone NOT NULL,
    noted xid8 DEFAULT pg_current_xact_id() NOT NULL
);
ALTER TABLE public.bridge_retained OWNER TO bridge;
CREATE TABLE public.bridge_schema (
    version integer NOT NULL
);
ALTER TABLE public.bridge_schema OWNER TO bridge;
CREATE TABLE public.bridge_state (
    scope text NOT NULL,
    name text NOT NULL,
    document text NOT NULL
);
ALTER TABLE public.bridge_state OWNER TO bridge;
CREATE TABLE public.bridge_trail (
    bridge text NOT NULL,
    deleted_until timestamp with time zone,
    local_until timestamp with time zone
);
ALTER TABLE public.bridge_trail OWNER TO bridge;
CREATE TABLE public.bridge_trail_block (
    bridge text NOT NULL,
    segment bigint NOT NULL,
    "position" bigint NOT NULL,
    bytes bytea NOT NULL
);
ALTER TABLE ONLY public.bridge_trail_block ALTER COLUMN bytes SET STORAGE EXTERNAL;
ALTER TABLE public.bridge_trail_block OWNER TO bridge;
CREATE TABLE public.bridge_trail_segment (
    bridge text NOT NULL,
    number bigint NOT NULL,
    chain text NOT NULL,
    replica text NOT NULL,
    state text NOT NULL,
    length bigint NOT NULL,
    summary bytea NOT NULL,
    written timestamp with time zone NOT NULL,
    alive timestamp with time zone,
    CONSTRAINT bridge_trail_segment_state_check CHECK ((state = ANY (ARRAY['open'::text, 'full'::text, 'ended'::text])))
)
WITH (fillfactor='50');
ALTER TABLE public.bridge_trail_segment OWNER TO bridge;
CREATE VIEW public.bridge_waiting AS
 SELECT owner.bridge,
    owner.replica,
    binding.binding,
    'queue'::text AS place,
    message.number,
    message.id,
    message.topic,
    message.received,
    message.size,
    NULL::text AS reason
   FROM (((public.bridge_message message
     JOIN public.bridge_block block ON ((block.block = (message.number >> 20))))
     JOIN public.bridge_owner owner ON ((owner.name = block.owner)))
     CROSS JOIN LATERAL unnest(message.bindings) binding(binding))
  WHERE (NOT (EXISTS ( SELECT
           FROM public.bridge_done done
          WHERE ((done.block = block.block) AND (done.binding = done.binding) AND ((message.number >= done.first) AND (message.number <= done.last))))))
UNION ALL
 SELECT bridge_kept.bridge,
    bridge_kept.replica,
    bridge_kept.binding,
    bridge_kept.place,
    bridge_kept.number,
    bridge_kept.id,
    bridge_kept.topic,
    bridge_kept.received,
    bridge_kept.size,
    bridge_kept.reason
   FROM public.bridge_kept;
ALTER TABLE public.bridge_waiting OWNER TO bridge;
ALTER TABLE ONLY public.bridge_message ATTACH PARTITION public.bridge_message_1 FOR VALUES FROM ('1048576') TO ('2097152');
INSERT INTO public.bridge_block OVERRIDING SYSTEM VALUE VALUES (1, 'test', '2027-01-01 23:31:53.80986+00');
INSERT INTO public.bridge_lease VALUES ('test', false, 'edge', '01a2d398-5ee2-771b-9ed6-a9794b0db7aa', 1798846310544, 1, 15000, '2027-01-01 23:31:54.418404+00');
INSERT INTO public.bridge_message_1 VALUES (1048576, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d444', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30303a30305a222c2276616c7565223a313030302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048577, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d445', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30303a30305a222c2276616c7565223a323030302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048578, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d446', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30313a30305a222c2276616c7565223a313030312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048579, '{all/steps@step-state@test}', '01a2d398-7513-7314-aa6c-1d8e29cafaa3', NULL, NULL, 'step-state', '2027-01-01 23:31:53.747+00', 'step-state', '\x0127000000616c6c2f73756d733a62696e64696e672e302e61676772656761746500226d65746572732f3122080000006d65746572732f3150000000018cc251f4007eb5ba370f45fb4a1fe616ac4233b3f123d880e8c792cc31c0b7ec92cc310200000000020000000000469f400000000000428f4000000000004a8f4000000000004a8f40e0bccb92cc3181b8992927000000616c6c2f73756d733a62696e64696e672e302e61676772656761746500226d65746572732f3222080000006d65746572732f3250000000018cc251f40077668f16ef25f30e5a348d8bfd558817e9ff80e8c792cc31c0b7ec92cc310100000000010000000000419f400000000000419f400000000000419f400000000000419f4080e8c792cc3181b89929', 1, false, NULL, 297);
INSERT INTO public.bridge_message_1 VALUES (1048580, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d447', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30313a30305a222c2276616c7565223a323030312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048581, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d448', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30323a30305a222c2276616c7565223a313030342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048582, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d449', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30323a30305a222c2276616c7565223a323030342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048583, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d44a', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30333a30305a222c2276616c7565223a313030392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048584, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d44b', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30333a30305a222c2276616c7565223a323030392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048585, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d44c', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30343a30305a222c2276616c7565223a313031362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048586, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d44d', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30343a30305a222c2276616c7565223a323031362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048587, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d44e', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30353a30305a222c2276616c7565223a313032352e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048588, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d44f', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30353a30305a222c2276616c7565223a323032352e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048589, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d450', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30363a30305a222c2276616c7565223a313033362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048590, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d451', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30363a30305a222c2276616c7565223a323033362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048591, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d452', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30373a30305a222c2276616c7565223a313034392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048592, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d453', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30373a30305a222c2276616c7565223a323034392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048593, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d454', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30383a30305a222c2276616c7565223a313036342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048594, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d455', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30383a30305a222c2276616c7565223a323036342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048595, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d456', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30393a30305a222c2276616c7565223a313038312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048596, '{all/raw@cloud@test}', '01a2d398-74d0-739e-92f6-d8a2d535d457', NULL, NULL, 'plant', '2027-01-01 23:31:53.68+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30393a30305a222c2276616c7565223a323038312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048597, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d458', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31303a30305a222c2276616c7565223a313130302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048598, '{all/sums@cloud@test}', '018cc251-f400-7eb5-ba37-0f45fb4a1fe6', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/1', '\x7b226b6579223a226d65746572732f31222c227374617274223a22323032342d30312d30315430303a30303a30302e3030305a222c22656e64223a22323032342d30312d30315430303a31303a30302e3030305a222c22636f756e74223a31302c226d65616e223a313032382e37352c226d696e223a313030302e32352c226d6178223a313038312e32352c2273756d223a31303238372e352c226c617374223a313038312e32357d', 1, false, '{"original":{"id":"018cc251-f400-7eb5-ba37-0f45fb4a1fe6","time":1704067200000,"emitted_by":"binding.0.aggregate"}}', 177);
INSERT INTO public.bridge_message_1 VALUES (1048599, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d459', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31303a30305a222c2276616c7565223a323130302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048600, '{all/sums@cloud@test}', '018cc251-f400-7766-8f16-ef25f30e5a34', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/2', '\x7b226b6579223a226d65746572732f32222c227374617274223a22323032342d30312d30315430303a30303a30302e3030305a222c22656e64223a22323032342d30312d30315430303a31303a30302e3030305a222c22636f756e74223a31302c226d65616e223a323032382e37352c226d696e223a323030302e32352c226d6178223a323038312e32352c2273756d223a32303238372e352c226c617374223a323038312e32357d', 1, false, '{"original":{"id":"018cc251-f400-7766-8f16-ef25f30e5a34","time":1704067200000,"emitted_by":"binding.0.aggregate"}}', 177);
INSERT INTO public.bridge_message_1 VALUES (1048601, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d45a', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31313a30305a222c2276616c7565223a313132312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048602, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d45b', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31313a30305a222c2276616c7565223a323132312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048603, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d45c', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31323a30305a222c2276616c7565223a313134342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048604, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d45d', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31323a30305a222c2276616c7565223a323134342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048605, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d45e', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31333a30305a222c2276616c7565223a313136392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048606, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d45f', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31333a30305a222c2276616c7565223a323136392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048607, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d460', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31343a30305a222c2276616c7565223a313139362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048608, '{all/raw@cloud@test}', '01a2d398-7536-739e-92f6-d8a2d535d461', NULL, NULL, 'plant', '2027-01-01 23:31:53.782+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31343a30305a222c2276616c7565223a323139362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048609, '{all/steps@step-state@test}', '01a2d398-767c-7d8a-ab22-135f88f8fd1a', NULL, NULL, 'step-state', '2027-01-01 23:31:54.108+00', 'step-state', '\x0127000000616c6c2f73756d733a62696e64696e672e302e61676772656761746500226d65746572732f3222080000006d65746572732f3250000000018cc25b1bc07cf5b536355040fc56f8a2dcc3adab828bd1c0b7ec92cc3180879193cc3105000000000500000000a0f5c440000000008068a040000000008028a140000000008028a140c08afb92cc3181b8992909000000000000000000000001080000006d65746572732f32ed000000018cc251f40077668f16ef25f30e5a34b6eae19cad3481e8c792cc311362696e64696e672e302e61676772656761746513616c6c2f73756d7340636c6f756440746573747b226b6579223a226d65746572732f32222c227374617274223a22323032342d30312d30315430303a30303a30302e3030305a222c22656e64223a22323032342d30312d30315430303a31303a30302e3030305a222c22636f756e74223a31302c226d65616e223a323032382e37352c226d696e223a323030302e32352c226d6178223a323038312e32352c2273756d223a32303238372e352c226c617374223a323038312e32357d00090000000000000000000000000000000027000000616c6c2f73756d733a62696e64696e672e302e61676772656761746500226d65746572732f3122080000006d65746572732f3150000000018cc25b1bc0769fbf0f8cc3a6094ecce3609de3e7ee343fc0b7ec92cc3180879193cc31050000000005000000004063b64000000000003191400000000000b192400000000000b19240c08afb92cc3181b89929', 1, false, NULL, 581);
INSERT INTO public.bridge_message_1 VALUES (1048610, '{all/steps@step-state@test}', '01a2d398-7690-7afc-bdf5-330bbc672544', NULL, NULL, 'step-state', '2027-01-01 23:31:54.128+00', 'step-state', '\x010900000000000000000000000100000000', 1, false, NULL, 28);
INSERT INTO public.bridge_owner VALUES ('test', 'test', 'edge', true, 1798846310544, 5);
INSERT INTO public.bridge_progress VALUES ('15d193bb-ac8d-401f-8aef-f4b8026e95f5', 'test', 1798846310544, 6, 35, '2027-01-01 23:31:54.333198+00');
INSERT INTO public.bridge_progress VALUES ('80efbce4-2d3b-4972-a747-6df5a3115558', 'replica-01a2d3985ef17f2abaa9042dab5cbbfd-trail', 1798846310553, 2, 0, '2027-01-01 23:31:54.373804+00');
INSERT INTO public.bridge_schema VALUES (1);
INSERT INTO public.bridge_state VALUES ('lease/test', 'client-ids.json', '[{"base_client_id":"plant","bridge":"test","client_id":"plant","expiry":{"nanos":0,"secs":604800},"is_exclusive":true,"servers":["localhost:26643"],"session":"plant","unused_since":null}]');
INSERT INTO public.bridge_state VALUES ('lease/test', 'filters-c4d250d80c801e39', '{"mqtt://127.0.0.1:26643":{"meters/+":"+all meters/+\ncloud sums/{topic[1]} all\ncloud {topic} all"}}');
INSERT INTO public.bridge_trail_block VALUES ('test', 1798846309085, 0, '\x4252444754524c32dd6298d3a20100000000000000000000000000000000000000000000000000000000000000000000000000000000000000c563fec1');
INSERT INTO public.bridge_trail_block VALUES ('test', 1798846309085, 61, '\x420200007ac32bdeaff2e69037272635346ac9e8fa89863864d1f70e34d35b5eaaaa8780793aad5a6cc0191500f3ede19cad34001e1e00d0e9e19cad348003004a3375ca3d0a0020084061a11fba4de48d1cdc3422edfed5d2d6f6e07d8144a22db53484ba170050769e565b3e7d4f6de18bf021dc1e06636064c00301a40cfb01ed8e3d4a04411085bb6b2a92890d0c363293d2eeed9f995dc5d85308d3bd5d46267a045954161114d9403010640351038f2062242226a61ec0d44c702e3013186c34afa082c7c7c7dbd802c8013c6c2fd67f15377b00a3e132428e0b908bd6ac1fc8b13c94e7f2424ee5ab7c9377f004cff002bf709b3d64dfd9044ff01467d95736c6639ce0142ff10667f88862ffeaece7f3fae8fdfe6349c07f6fad353db1b29bf676d268a8741963df6962ab141529380a952948b1751c6ca53979d90017de53c9da53e2be63a392ab8c6d823b7367eecc6de6403ac41af603a6c08aa96e4de5d5c0a6189be0c8f50c673c19e794551c9de7b233cfc72cc41f00009dcce77cb7b6c09dd7161776acacebecb53fd2c486b08f871eef2253879d2691eac126ba591a19622dd72edca69c4d36fc402b3453b17ad66c1dc909e15cb80f45f8b14ce60c72d268587c5f613d1352e11c1fcc609c0996c190ec4688429f18d5e935a20795f06982d53f98a2ca3de3191490bfe9fac5c6f23f9cfbe962e97ce13c6c0d40325fe367d61ff2c0bcd2959dc2714634ea89522b100c5767d997c4dbfac763697f97dd0f0e70252fe1e5a10465b343e1d8fff0612d8aee67a73b07139ff68329ef2faa0f973b314cd38a6193c448308af4f5ecf382ef0267406bac66533c0a74ed3d2fbcf811871e9f2d15');
INSERT INTO public.bridge_trail_block VALUES ('test', 1798846309085, 683, '\x0a00000025713e4e86493463d6805e46496cf5ea6fb558743e2f299aa6401c0417003e9f13d82b5c5005a68a02c5efe19cad34000100');
INSERT INTO public.bridge_trail_segment VALUES ('test', 1798846309085, 'replica-01a2d3985ef17f2abaa9042dab5cbbfd-trail', 'edge', 'ended', 737, '\x25713e4e86493463d6805e46496cf5ea6fb558743e2f299aa6401c0417003e9fe1051ed0e9e19cad34d0ece19cad34c5efe19cad340000000000ab05', '2027-01-01 23:31:54.244201+00', NULL);
SELECT pg_catalog.setval('public.bridge_block_block_seq', 1, true);
ALTER TABLE ONLY public.bridge_block
    ADD CONSTRAINT bridge_block_pkey PRIMARY KEY (block);
ALTER TABLE ONLY public.bridge_kept
    ADD CONSTRAINT bridge_kept_pkey PRIMARY KEY (bridge, binding, number);
ALTER TABLE ONLY public.bridge_lease
    ADD CONSTRAINT bridge_lease_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.bridge_message
    ADD CONSTRAINT bridge_message_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.bridge_message_1
    ADD CONSTRAINT bridge_message_1_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.bridge_owner
    ADD CONSTRAINT bridge_owner_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.bridge_progress
    ADD CONSTRAINT bridge_progress_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.bridge_replica
    ADD CONSTRAINT bridge_replica_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.bridge_retained
    ADD CONSTRAINT bridge_retained_pkey PRIMARY KEY (bridge, binding, digest);
ALTER TABLE ONLY public.bridge_state
    ADD CONSTRAINT bridge_state_pkey PRIMARY KEY (scope, name);
ALTER TABLE ONLY public.bridge_trail_block
    ADD CONSTRAINT bridge_trail_block_pkey PRIMARY KEY (bridge, segment, "position");
ALTER TABLE ONLY public.bridge_trail
    ADD CONSTRAINT bridge_trail_pkey PRIMARY KEY (bridge);
ALTER TABLE ONLY public.bridge_trail_segment
    ADD CONSTRAINT bridge_trail_segment_pkey PRIMARY KEY (bridge, number);
CREATE INDEX bridge_block_owner_idx ON public.bridge_block USING btree (owner);
CREATE INDEX bridge_done_block_idx ON public.bridge_done USING btree (block);
CREATE INDEX bridge_kept_bridge_binding_reason_last_refusal_idx ON public.bridge_kept USING btree (bridge, binding, reason, last_refusal) WHERE (place = 'dead_letter'::text);
CREATE INDEX bridge_kept_owner_idx ON public.bridge_kept USING btree (owner) WHERE (place <> 'dead_letter'::text);
CREATE INDEX bridge_retained_bridge_noted_idx ON public.bridge_retained USING btree (bridge, noted);
ALTER INDEX public.bridge_message_pkey ATTACH PARTITION public.bridge_message_1_pkey;
ALTER TABLE ONLY public.bridge_replica
    ADD CONSTRAINT bridge_replica_name_fkey FOREIGN KEY (name) REFERENCES public.bridge_owner(name) ON DELETE CASCADE;
