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
    batch bigint DEFAULT 0 NOT NULL,
    note json,
    exchanges bytea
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
CREATE TABLE public.bridge_retained_record (
    bridge text NOT NULL,
    session integer NOT NULL,
    topic bigint NOT NULL,
    sequence bigint NOT NULL,
    received timestamp with time zone NOT NULL,
    two_way bytea NOT NULL,
    noted xid8 DEFAULT pg_current_xact_id() NOT NULL
);
ALTER TABLE public.bridge_retained_record OWNER TO bridge;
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
INSERT INTO public.bridge_block OVERRIDING SYSTEM VALUE VALUES (1, 'test', '2027-01-08 07:34:24.765145+00');
INSERT INTO public.bridge_lease VALUES ('test', false, 'edge', '01a2f438-5e84-7367-9202-9084a026e894', 1799393664682, 0, 15000, '2027-01-08 07:34:24.79358+00');
INSERT INTO public.bridge_message_1 VALUES (1048576, '{all/raw@cloud@test}', '01a2f438-5efc-741b-8f1a-922841ddefa7', NULL, NULL, 'plant', '2027-01-08 07:34:24.764+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30303a30305a222c2276616c7565223a313030302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048577, '{all/steps@step-state@test}', '01a2f438-5efd-7d8e-b062-e25726a126ba', NULL, NULL, 'step-state', '2027-01-08 07:34:24.765+00', 'step-state', '\x030100000002010000002d000000000127000000616c6c2f73756d733a62696e64696e672e302e61676772656761746500226d65746572732f3122080000006d65746572732f316c000000fe00000000000000006400000000000065011710a617000000000000000000000065011710a61700702eb4a210a61700010100018cc251f4007dd085d9dda76f6d3b232100000000000000010203b986010203b986010203b98601000065011710a6170203b986010000000081b899291e00000001616c6c2f73756d733a62696e64696e672e302e61676772656761746500010000002d080000004d5a89eae665c50b00', 1, false, NULL, 249);
INSERT INTO public.bridge_message_1 VALUES (1048578, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefa8', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30303a30305a222c2276616c7565223a323030302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048579, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefa9', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30313a30305a222c2276616c7565223a313030312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048580, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefaa', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30313a30305a222c2276616c7565223a323030312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048581, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefab', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30323a30305a222c2276616c7565223a313030342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048582, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefac', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30323a30305a222c2276616c7565223a323030342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048583, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefad', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30333a30305a222c2276616c7565223a313030392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048584, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefae', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30333a30305a222c2276616c7565223a323030392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048585, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefaf', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30343a30305a222c2276616c7565223a313031362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048586, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefb0', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30343a30305a222c2276616c7565223a323031362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048587, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefb1', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30353a30305a222c2276616c7565223a313032352e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048588, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefb2', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30353a30305a222c2276616c7565223a323032352e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048589, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefb3', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30363a30305a222c2276616c7565223a313033362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048590, '{all/raw@cloud@test}', '01a2f438-5efd-741b-8f1a-922841ddefb4', NULL, NULL, 'plant', '2027-01-08 07:34:24.765+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30363a30305a222c2276616c7565223a323033362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048591, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefb5', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30373a30305a222c2276616c7565223a313034392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048592, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefb6', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30373a30305a222c2276616c7565223a323034392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048593, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefb7', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30383a30305a222c2276616c7565223a313036342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048594, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefb8', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30383a30305a222c2276616c7565223a323036342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048595, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefb9', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a30393a30305a222c2276616c7565223a313038312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048596, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefba', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a30393a30305a222c2276616c7565223a323038312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048597, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefbb', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31303a30305a222c2276616c7565223a313130302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048598, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefbc', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31303a30305a222c2276616c7565223a323130302e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048599, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefbd', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31313a30305a222c2276616c7565223a313132312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048600, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefbe', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31313a30305a222c2276616c7565223a323132312e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048601, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefbf', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31323a30305a222c2276616c7565223a313134342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048602, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefc0', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31323a30305a222c2276616c7565223a323134342e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048603, '{all/raw@cloud@test}', '01a2f438-5eff-741b-8f1a-922841ddefc1', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31333a30305a222c2276616c7565223a313136392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048604, '{all/raw@cloud@test}', '01a2f438-5f01-741b-8f1a-922841ddefc2', NULL, NULL, 'plant', '2027-01-08 07:34:24.769+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31333a30305a222c2276616c7565223a323136392e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048605, '{all/raw@cloud@test}', '01a2f438-5f01-741b-8f1a-922841ddefc3', NULL, NULL, 'plant', '2027-01-08 07:34:24.769+00', 'meters/1', '\x7b2274696d65223a22323032342d30312d30315430303a31343a30305a222c2276616c7565223a313139362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048606, '{all/raw@cloud@test}', '01a2f438-5f01-741b-8f1a-922841ddefc4', NULL, NULL, 'plant', '2027-01-08 07:34:24.769+00', 'meters/2', '\x7b2274696d65223a22323032342d30312d30315430303a31343a30305a222c2276616c7565223a323139362e32357d', 1, false, NULL, 55);
INSERT INTO public.bridge_message_1 VALUES (1048607, '{all/steps@step-state@test}', '01a2f438-5f06-78ab-8f73-9050c5724aaa', NULL, NULL, 'step-state', '2027-01-08 07:34:24.774+00', 'step-state', '\x030100000002010000002d00000000010a00000000000000000000000070080000006d65746572732f31fb000000018cc251f4007dd085d9dda76f6d3b23ffbde1a1af3481e8c792cc311362696e64696e672e302e61676772656761746513616c6c2f73756d7340636c6f756440746573747b226b6579223a226d65746572732f31222c227374617274223a22323032342d30312d30315430303a30303a30302e3030305a222c22656e64223a22323032342d30312d30315430303a31303a30302e3030305a222c227265766973696f6e223a31302c22636f756e74223a31302c226d65616e223a313032382e37352c226d696e223a313030302e32352c226d6178223a313038312e32352c2273756d223a31303238372e352c226c617374223a313038312e32357d002800000003616c6c2f73756d733a62696e64696e672e302e61676772656761746500226d65746572732f3122080000006d65746572732f31860000007a7a94e028b52ffd20b9cd0300e405fe0050d610fb0fa617d04b95da0a0a0a702993709d69084064940a02038eb20f5da6010018e7bb945da6e0f7662e11a61700050500018cc25b1bc07820ac3af0d3b44e161e050203c5be080203c9ad01020349d301020349d301000000000a003a46d65090a199b2e030681cb8021e02d8804b5e2c1c0181b899290a00000000000000000000000170080000006d65746572732f32fb000000018cc251f4007dada1e65ee36b1af639ffbde1a1af3481e8c792cc311362696e64696e672e302e61676772656761746513616c6c2f73756d7340636c6f756440746573747b226b6579223a226d65746572732f32222c227374617274223a22323032342d30312d30315430303a30303a30302e3030305a222c22656e64223a22323032342d30312d30315430303a31303a30302e3030305a222c227265766973696f6e223a31302c22636f756e74223a31302c226d65616e223a323032382e37352c226d696e223a323030302e32352c226d6178223a323038312e32352c2273756d223a32303238372e352c226c617374223a323038312e32357d0027000000616c6c2f73756d733a62696e64696e672e302e61676772656761746500226d65746572732f3222080000006d65746572732f32b9000000fe0050d610fb0fa617640000000000d04b95da10a617000000000000000000000065011710a61700702eb4a210a617000a0a0a018cc251f400728e94aaf391424e1f6021000000000000000a0203cef41e0203590d030203fd2c030018e7bb9410a6170203fd2c030000000000702eb4a210a61700e0f7662e11a61700050500018cc25b1bc075dca092679f5885416a2100000000000000050203e55f1002036934030203e9590300d04b95da10a6170203e959030000000081b899291e00000001616c6c2f73756d733a62696e64696e672e302e61676772656761746500010000002de800000078910dd608bbb09ddeef7f9a07766f673f26d39f0092fc70f0dc23cba6e0139e6238aa5a7fe7e9511a696bf5982c6de2a1ab93994d9d9f68de5158c494a82b5195633ce042f77898354a64739cbb7130d3e123dd8ef86fcd3a45960d3aa92d691ea08e62a1f36fb63e5591ab21794d687564f874bedeb1e6f215872e4f12a1633ecba8cd9a4a04b4680be033a8df8b79dd35d58e9e7931edf82d80e8012f3b1f3fafe322a6247e32221b0baa07d0ca5ef9d56ce020f023552d4caf34961a491e73ca1ccada6b9b388fa55966350ac3c3725a243c323c0145ea00562c9c1792efff0743230138d86a00', 1, false, NULL, 1312);
INSERT INTO public.bridge_message_1 VALUES (1048608, '{all/sums@cloud@test}', '018cc251-f400-7dd0-85d9-dda76f6d3b23', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/1', '\x7b226b6579223a226d65746572732f31222c227374617274223a22323032342d30312d30315430303a30303a30302e3030305a222c22656e64223a22323032342d30312d30315430303a31303a30302e3030305a222c227265766973696f6e223a31302c22636f756e74223a31302c226d65616e223a313032382e37352c226d696e223a313030302e32352c226d6178223a313038312e32352c2273756d223a31303238372e352c226c617374223a313038312e32357d', 1, false, '{"original":{"id":"018cc251-f400-7dd0-85d9-dda76f6d3b23","time":1704067200000,"emitted_by":"binding.0.aggregate"}}', 191);
INSERT INTO public.bridge_message_1 VALUES (1048609, '{all/sums@cloud@test}', '018cc251-f400-7dad-a1e6-5ee36b1af639', NULL, NULL, 'plant', '2027-01-08 07:34:24.767+00', 'meters/2', '\x7b226b6579223a226d65746572732f32222c227374617274223a22323032342d30312d30315430303a30303a30302e3030305a222c22656e64223a22323032342d30312d30315430303a31303a30302e3030305a222c227265766973696f6e223a31302c22636f756e74223a31302c226d65616e223a323032382e37352c226d696e223a323030302e32352c226d6178223a323038312e32352c2273756d223a32303238372e352c226c617374223a323038312e32357d', 1, false, '{"original":{"id":"018cc251-f400-7dad-a1e6-5ee36b1af639","time":1704067200000,"emitted_by":"binding.0.aggregate"}}', 191);
INSERT INTO public.bridge_message_1 VALUES (1048610, '{all/steps@step-state@test}', '01a2f438-5f0d-76a5-bf3b-ea4659e863fc', NULL, NULL, 'step-state', '2027-01-08 07:34:24.781+00', 'step-state', '\x030100000002010000002d00000000650a00000000000000000000000070000000000a000000000000000000000001700000000009000000000000000000000000000000000900000000000000000000000100000000', 1, false, NULL, 96);
INSERT INTO public.bridge_message_1 VALUES (1048611, '{all/steps@step-state@test}', '01a2f438-5f13-733d-a422-b2a3c5727711', NULL, NULL, 'step-state', '2027-01-08 07:34:24.787+00', 'step-state', '\x030100000002010000002d0000000065', 1, false, NULL, 26);
INSERT INTO public.bridge_owner VALUES ('test', 'test', 'edge', true, 1799393664682, 6, NULL, NULL);
INSERT INTO public.bridge_progress VALUES ('7a4e5697-eeb3-4160-b80c-9d5d8bed5c1b', 'test', 1799393664682, 7, 36, '2027-01-08 07:34:24.788743+00');
INSERT INTO public.bridge_progress VALUES ('407116a5-868f-4f79-8df5-c31f5febd9b4', 'replica-01a2f4385e867d528a2b57eda87e0162-trail', 1799393664679, 2, 0, '2027-01-08 07:34:24.790909+00');
INSERT INTO public.bridge_schema VALUES (3);
INSERT INTO public.bridge_state VALUES ('lease/test', 'client-ids.json', '[{"base_client_id":"plant","bridge":"test","client_id":"plant","expiry":{"nanos":0,"secs":604800},"is_exclusive":true,"servers":["localhost:20251"],"session":"plant","unused_since":null}]');
INSERT INTO public.bridge_state VALUES ('bridge/test', 'admin.json', '{"calls":{},"logouts":{}}');
INSERT INTO public.bridge_state VALUES ('lease/test', 'filters-c4d250d80c801e39', '{"mqtt://127.0.0.1:20251":{"meters/+":"+all meters/+\ncloud sums/{topic[1]} all\ncloud {topic} all"}}');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799393664707, 0, '\x4252444754524c32c35e38f4a201000000000000000000000000000000000000000000000000000000000000000000000000000000000000005e8227e5');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799393664707, 61, '\x1c020000147efd7cf0d8c2f07b72efe59c02780db9504c3ab58fddc0529da1a2c4133e70ebf02396b1114ae0009bbee1a1af34001e1e00fcbde1a1af3405004a4a03616c6c0473756d7305706c616e74080000006d65746572732f310600000073756d732f3103616c6c0473756d7305706c616e74080000006d65746572732f320600000073756d732f321e1128b52ffd201e4500001000010100310e0b870cb40128b52ffd600705550500f2881e22b0351d0c4e9330429e1a352791c894a4cc1c2052ca24a59469671b17bf5777ef9d0288cd8bd25ae931c56998763a4fbfbc8f503bae2ffbb84e354ba5bab6d9d8e1d7dbf8fca7e4df4e6fe498769c1fab764fe669a5baab54452f3719e7d6eac11fa1f8840109cb9260c011f0002834048cc142511041c4040313004d40050160f08200718f5da800b0b0430516c0b4cddd070b5d24c03d5cc6000db04011887961a5000c450b00009dcce77cb7b6c09dd7161776acacebecb53fd2c486b08f871eef2253879d2691eac126ba591a19622dd72edca69c4d36fc402b3453b17ad66c1dc909e15cb80f45f8b14ce60c72d268587c5f613d1352e11c1fcc609c0996c190ec4688429f18d5e935a20795f06982d53f98a2ca3de3191490bfe9fac5c6f23f9cfbe962e97ce13c6c0d40325fe367d61ff2c0bcd2959dc2714634ea89522b100c5767d997c4dbfac763697f97dd0f0e70252fe1e5a10465b343e1d8fff0612d8aee67a73b07139ff68329ef2faa0f973b314cd38a6193c448308af4f5ecf382ef0267406bac66533c0a74ed3d2fbcf811871e9f2d15');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799393664707, 645, '\xbb000000c7bb2ca71d71e17fc6888cd7cad034dbaf9c9fc4361fb4fe5e8af7d9fe944cecfc9bb0fdf75890a4019cbee1a1af3400007b226d696e757465223a7b226174223a5b313739393339333636343739302c313734313335325d2c22636f756e7473223a7b227265636569766564223a36302c2266696c7465726564223a302c2264656c697665726564223a302c2264726f70706564223a302c22646561645f6c65747465726564223a302c22717565756564223a33322c226465666572726564223a302c22646561645f6c657474657273223a307d2c2270726576696f7573223a307d7d');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799393664707, 876, '\x0a0000008c4d54e9a57ff9e438975ea397d82f9452e41a553738bb7defe3622df6c8a254ed82c29f7ee8157d029dbee1a1af34000100');
INSERT INTO public.bridge_trail_segment VALUES ('test', 1799393664707, 'replica-01a2f4385e867d528a2b57eda87e0162-trail', 'edge', 'ended', 930, '\x8c4d54e9a57ff9e438975ea397d82f9452e41a553738bb7defe3622df6c8a254a2071efcbde1a1af3481bee1a1af349dbee1a1af34000000008505ec06', '2027-01-08 07:34:24.652866+00', NULL);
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
ALTER TABLE ONLY public.bridge_retained_record
    ADD CONSTRAINT bridge_retained_record_pkey PRIMARY KEY (bridge, session, topic);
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
CREATE INDEX bridge_retained_record_bridge_noted_idx ON public.bridge_retained_record USING btree (bridge, noted);
ALTER INDEX public.bridge_message_pkey ATTACH PARTITION public.bridge_message_1_pkey;
ALTER TABLE ONLY public.bridge_replica
    ADD CONSTRAINT bridge_replica_name_fkey FOREIGN KEY (name) REFERENCES public.bridge_owner(name) ON DELETE CASCADE;
