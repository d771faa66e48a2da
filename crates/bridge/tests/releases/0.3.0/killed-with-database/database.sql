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
CREATE TABLE public.bridge_message_2 (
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
ALTER TABLE public.bridge_message_2 OWNER TO bridge;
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
ALTER TABLE ONLY public.bridge_message ATTACH PARTITION public.bridge_message_2 FOR VALUES FROM ('2097152') TO ('3145728');
INSERT INTO public.bridge_block OVERRIDING SYSTEM VALUE VALUES (1, 'test', '2027-01-09 03:06:27.650177+00');
INSERT INTO public.bridge_block OVERRIDING SYSTEM VALUE VALUES (2, 'test', '2027-01-09 03:06:29.034296+00');
INSERT INTO public.bridge_done VALUES (1, 'pump/out@cloud@test', 1048576, 1048576);
INSERT INTO public.bridge_done VALUES (2, 'orders/out@cloud@test', 2097152, 2097152);
INSERT INTO public.bridge_kept VALUES ('test', 'pump/out@cloud@test', 1048576, 'dead_letter', 'test', 'edge', 'not_authorized', 135, NULL, '2027-01-09 03:06:27.644+00', '2027-01-09 03:06:27.644+00', 1, NULL, '01a2f869-69b2-7eac-83ca-e3f27cfebc54', NULL, NULL, 'plant', '2027-01-09 03:06:27.634+00', 'pump', '\x72756e6e696e67', 1, true, NULL, 11);
INSERT INTO public.bridge_lease VALUES ('replica-01a2f8696d5a7d2e953e3942355420d6-trail', true, 'edge', '01a2f869-6d5a-71b5-b5ed-bd7e026ff71b', 1799463988706, 1, 15000, '2027-01-09 03:06:47.581911+00');
INSERT INTO public.bridge_lease VALUES ('test', true, 'edge', '01a2f869-6d57-76e9-b4ea-96bdfb9330c9', 1799463988689, 1, 15000, '2027-01-09 03:06:47.584523+00');
INSERT INTO public.bridge_message_1 VALUES (1048576, '{}', '01a2f869-69b2-7eac-83ca-e3f27cfebc54', NULL, NULL, 'plant', '2027-01-09 03:06:27.634+00', 'pump', '\x72756e6e696e67', 1, true, NULL, 11);
INSERT INTO public.bridge_message_1 VALUES (1048577, '{reports/out@cloud@test}', '01a2f869-6b95-7eac-83ca-e3f27cfebc57', NULL, NULL, 'plant', '2027-01-09 03:06:28.117+00', 'reports', '\x6d6f6e646179', 1, false, NULL, 13);
INSERT INTO public.bridge_message_2 VALUES (2097152, '{orders/out@cloud@test}', '01a2f869-6f27-788c-8fca-e3f2d7137e34', NULL, NULL, 'plant', '2027-01-09 03:06:29.031+00', 'orders', '\x30', 2, false, NULL, 7);
INSERT INTO public.bridge_message_2 VALUES (2097153, '{orders/out@cloud@test}', '01a2f869-704c-788c-8fca-e3f2d7137e35', NULL, NULL, 'plant', '2027-01-09 03:06:29.324+00', 'orders', '\x31', 2, false, NULL, 7);
INSERT INTO public.bridge_message_2 VALUES (2097154, '{orders/out@cloud@test}', '01a2f869-704c-788c-8fca-e3f2d7137e36', NULL, NULL, 'plant', '2027-01-09 03:06:29.324+00', 'orders', '\x32', 2, false, NULL, 7);
INSERT INTO public.bridge_message_2 VALUES (2097155, '{orders/out@cloud@test}', '01a2f869-704c-788c-8fca-e3f2d7137e37', NULL, NULL, 'plant', '2027-01-09 03:06:29.324+00', 'orders', '\x33', 2, false, NULL, 7);
INSERT INTO public.bridge_message_2 VALUES (2097156, '{orders/out@cloud@test}', '01a2f869-707a-788c-8fca-e3f2d7137e38', NULL, NULL, 'plant', '2027-01-09 03:06:29.37+00', 'orders', '\x34', 2, false, NULL, 7);
INSERT INTO public.bridge_message_2 VALUES (2097157, '{orders/out@cloud@test}', '01a2f869-707a-788c-8fca-e3f2d7137e39', NULL, NULL, 'plant', '2027-01-09 03:06:29.37+00', 'orders', '\x35', 2, false, NULL, 7);
INSERT INTO public.bridge_message_2 VALUES (2097158, '{orders/out@cloud@test}', '01a2f869-707a-788c-8fca-e3f2d7137e3a', NULL, NULL, 'plant', '2027-01-09 03:06:29.37+00', 'orders', '\x36', 2, false, NULL, 7);
INSERT INTO public.bridge_owner VALUES ('test', 'test', 'edge', true, 1799463988689, 21, NULL, '\x010c801e39090041b856c97423ef32477a70bf33c43291010c801e390a0014f5e1d40fc65f40477a70bf33c43291010c801e390b00108a7e67b7311544477a70bf33c4329103a1a7d3f40200477a70bf33c432910100200000000000b44387400000000003a1a7d3f40300477a70bf33c432910200200000000000b44387400000000003a1a7d3f40400477a70bf33c432910300200000000000b44387400000000003a1a7d3f40500477a70bf33c432910400200000000000b44387400000000003a1a7d3f40600477a70bf33c432910500200000000000b44387400000000003a1a7d3f40700477a70bf33c432910600200000000000b443874000000000');
INSERT INTO public.bridge_owner VALUES ('replica-01a2f8696d5a7d2e953e3942355420d6-trail', 'test', 'edge', false, 1799463988706, 2, NULL, NULL);
INSERT INTO public.bridge_progress VALUES ('b35d78fa-5af3-46fe-898a-27abc62d3586', 'test', 1799463986869, 8, 2, '2027-01-09 03:06:28.20666+00');
INSERT INTO public.bridge_progress VALUES ('194b7c9d-297e-4ea6-afec-c07c938f6b49', 'replica-01a2f86966057d279125dbece555b401-trail', 1799463986888, 4, 0, '2027-01-09 03:06:28.240246+00');
INSERT INTO public.bridge_progress VALUES ('d8b16448-2dd2-4c87-95bc-a034e307a3fb', 'replica-01a2f8696d5a7d2e953e3942355420d6-trail', 1799463988706, 2, 0, '2027-01-09 03:06:29.027682+00');
INSERT INTO public.bridge_progress VALUES ('2347b7fe-2fdb-4dea-a25d-26d8ffb1a4a3', 'test', 1799463988689, 15, 7, '2027-01-09 03:06:36.432459+00');
INSERT INTO public.bridge_replica VALUES ('replica-01a2f8696d5a7d2e953e3942355420d6-trail', '2027-01-09 03:06:34.957582+00', '{"alarms":[[],0],"bindings":[{"arrives":"exactly once","binding":"out","blocked":false,"dead_letters":{"bytes":0,"entries":0},"deferred":{"bytes":0,"entries":0},"held_dead_letters":0,"in_progress":6,"oldest_seconds":5,"paused":false,"queue":{"bytes":42,"entries":6},"queue_id":"orders/out@cloud@test","rates":{"dead_lettered":0.0,"delivered":0.2,"dropped":0.0,"incoming":1.2,"received":1.2,"replayed":0.0},"route":"orders","session":"cloud","state":"destination_stalled","topic":"{topic}","totals":{"dead_lettered":0,"delivered":1,"dropped":0,"received":7,"replayed":0}},{"arrives":"at least once","binding":"out","blocked":false,"dead_letters":{"bytes":0,"entries":0},"deferred":{"bytes":0,"entries":0},"held_dead_letters":0,"in_progress":0,"oldest_seconds":6,"paused":true,"queue":{"bytes":13,"entries":1},"queue_id":"reports/out@cloud@test","rates":{"dead_lettered":0.0,"delivered":0.0,"dropped":0.0,"incoming":0.0,"received":0.0,"replayed":0.0},"route":"reports","session":"cloud","state":"paused","topic":"{topic}","totals":{"dead_lettered":0,"delivered":0,"dropped":0,"received":0,"replayed":0}},{"arrives":"at least once","binding":"out","blocked":false,"dead_letters":{"bytes":11,"entries":1},"deferred":{"bytes":0,"entries":0},"held_dead_letters":0,"in_progress":0,"oldest_seconds":0,"paused":false,"queue":{"bytes":0,"entries":0},"queue_id":"pump/out@cloud@test","rates":{"dead_lettered":0.0,"delivered":0.0,"dropped":0.0,"incoming":0.0,"received":0.0,"replayed":0.0},"route":"pump","session":"cloud","state":"live","topic":"{topic}","totals":{"dead_lettered":0,"delivered":0,"dropped":0,"received":0,"replayed":0}},{"arrives":"at least once","binding":"out","blocked":false,"dead_letters":{"bytes":0,"entries":0},"deferred":{"bytes":0,"entries":0},"held_dead_letters":0,"in_progress":0,"oldest_seconds":0,"paused":false,"queue":{"bytes":0,"entries":0},"queue_id":"devices/out@cloud@test","rates":{"dead_lettered":0.0,"delivered":0.0,"dropped":0.0,"incoming":0.0,"received":0.0,"replayed":0.0},"route":"devices","session":"cloud","state":"live","topic":"{topic}","totals":{"dead_lettered":0,"delivered":0,"dropped":0,"received":0,"replayed":0}},{"arrives":"at least once","binding":"back","blocked":false,"dead_letters":{"bytes":0,"entries":0},"deferred":{"bytes":0,"entries":0},"held_dead_letters":0,"in_progress":0,"oldest_seconds":0,"paused":false,"queue":{"bytes":0,"entries":0},"queue_id":"devices-back/back@plant@test","rates":{"dead_lettered":0.0,"delivered":0.0,"dropped":0.0,"incoming":0.0,"received":0.0,"replayed":0.0},"route":"devices-back","session":"plant","state":"live","topic":"{topic}","totals":{"dead_lettered":0,"delivered":0,"dropped":0,"received":0,"replayed":0}}],"conditions":[{"bindings":["orders/out"],"cause":"it is connected, but does not answer","remedy":"check whether the destination hangs, and whether the network to it is very slow","routes":["orders"],"runbook":"BridgeMessagesStopped","sessions":["cloud"],"severity":"critical","since":"2027-01-09T03:06:29.377Z","summary":"destination cloud takes no messages of orders/out","text":"destination cloud takes no messages of orders/out: it is connected, but does not answer; since 2027-01-09T03:06:29.377Z","type":"destination_stalled"},{"bindings":["reports/out"],"remedy":"resume it with `mqtt-bridge bindings resume`","routes":["reports"],"runbook":"BridgeBindingPaused","sessions":[],"severity":"warning","since":"2027-01-09T03:06:28.742Z","summary":"an operator has paused reports/out","text":"an operator has paused reports/out; since 2027-01-09T03:06:28.742Z","type":"binding_paused"},{"bindings":["pump/out"],"remedy":"look at them with `mqtt-bridge dead-letters list`, remove the cause, then redrive or delete them; a redrive cannot repair the result of a step or a reading that was too late, so use `resend` for those","routes":["pump"],"runbook":"BridgeDeadLetters","sessions":[],"severity":"warning","since":"2027-01-09T03:06:28.888Z","summary":"pump/out has dead letters","text":"pump/out has dead letters; since 2027-01-09T03:06:28.888Z","type":"dead_letters"}],"obstacles":{"orders/out":"destination cloud takes no messages of orders/out: it is connected, but does not answer; since 2027-01-09T03:06:29.377Z","reports/out":"an operator has paused reports/out; since 2027-01-09T03:06:28.742Z"},"process_id":"ee823a21df8e6443","removed_bindings":[],"role":"active","stays":false}');
INSERT INTO public.bridge_retained_record VALUES ('test', -187455583, 2659482444633912914, 1842651123484672, '2027-01-09 03:06:27.761+00', '\x000000000000000000000000000000000000000000000000', '757');
INSERT INTO public.bridge_retained_record VALUES ('test', -187455583, -2658766166894285522, 1842651123557377, '2027-01-09 03:06:27.825+00', '\x96a4257289f9ebcb0000000000000000dd89a86f02000100', '759');
INSERT INTO public.bridge_retained_record VALUES ('test', 958300172, -2658766166894285522, 1842651123574784, '1970-01-01 00:00:00+00', '\x96a4257289f9ebcb0000000000000000322ca62f01000100', '762');
INSERT INTO public.bridge_schema VALUES (3);
INSERT INTO public.bridge_state VALUES ('lease/test', 'client-ids.json', '[{"base_client_id":"bridge","bridge":"test","client_id":"bridge","expiry":{"nanos":0,"secs":3153600000},"is_exclusive":true,"servers":["cloud.test:1883"],"session":"cloud","unused_since":null},{"base_client_id":"bridge","bridge":"test","client_id":"bridge","expiry":{"nanos":0,"secs":3153600000},"is_exclusive":true,"servers":["plant.test:1883"],"session":"plant","unused_since":null}]');
INSERT INTO public.bridge_state VALUES ('lease/test', 'filters-19301db3dd3ce2bc', '{"mqtt://cloud.test:1883":{"devices/#":"+devices-back devices/#\nplant {topic} devices-back\nno_local"},"mqtt://plant.test:1883":{"devices/#":"+devices devices/#\ncloud {topic} devices\nno_local","orders":"+orders orders\ncloud {topic} orders","pump":"+pump pump\ncloud {topic} pump","reports":"+reports reports\ncloud {topic} reports"}}');
INSERT INTO public.bridge_state VALUES ('bridge/test', 'queues.json', '{"paused":["reports/out@cloud@test"],"reassigned":{}}');
INSERT INTO public.bridge_state VALUES ('bridge/test', 'admin.json', '{"calls":{},"logouts":{}}');
INSERT INTO public.bridge_state VALUES ('bridge/test', 'restores.json', '{"cloud plant":"finished","plant cloud":"finished"}');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463986974, 0, '\x4252444754524c321e6769f8a20100000000000000000000000000000000000000000000000000000000000000000000000000000000000000582d42de');
INSERT INTO public.bridge_trail_block VALUES ('test/archive', 1799463987029, 0, '\x4252444754524c32556769f8a20100000000000000000000000000000000000000000000000000000000000000000000000000000000000000d81873b4');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463986974, 61, '\x0e0100004605d4fa3b39a4a5e0d06339c83a186606d7ce9e1aa34d2dfbb5c996a5e0b9134276637c611d1bd580edd5a5c3af3400030100b2d3a5c3af34d701004b4b0470756d70036f757405706c616e740400000070756d700400000070756d700764657669636573036f757405706c616e7409000000646576696365732f6109000000646576696365732f6103030000014c4c148a0290019e8a03d27a9db801500101007eac83cae3f2a8f1f5cf0f0002000207070301001a646561645f6c65747465723a6e6f745f617574686f72697a65640001000800001000000000000000326d8625d5dcc4254a146d0a75c7520e96a4257289f9ebcba57414da72242fcce465755d61ac23977a5e711dc2d20035eebfbf8e38e9aa7e62f1ed4c9dbcadaf6b93b08f430d91c326583784649bc6a8e52098801653a607');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463986974, 375, '\x13010000e7dd7a2aebd36a8c51c1c048db14e67ff3346ccd6554c8dd53966c0f24ce86a7cd318c5ffef8a11a81fed5a5c3af3400007b22616374696f6e223a7b226964223a2230316132663836392d366165612d373564382d613039302d343163306239643935663137222c2270617274223a302c226174223a313739393436333938373934362c226163746f72223a7b226e616d65223a2261646d696e222c22766961223a22746f6b656e20633933613831222c22726f6c65223a2261646d696e222c2270656572223a223132372e302e302e31227d2c22616374696f6e223a227061757365222c2277686174223a227265706f7274732f6f7574227d7de217ca4a4e6fd7558b4de7d6e72b6ead32a6656532ce77e7f412f5615120ad8bde8c6c72c1b975d5261242bcd1c6811d4100405bf849e77604deeb0859a64407');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463986974, 694, '\x420100007de80d0558cfb36e052287aa7376d1e5323fcf59506bc1f9d68010d5e690465b43357653014ae8bb819fd6a5c3af3400f7027b22616374696f6e223a7b226964223a2230316132663836392d366165612d373564382d613039302d343163306239643935663137222c2270617274223a312c226174223a313739393436333938373934362c226163746f72223a7b226e616d65223a2261646d696e222c22766961223a22746f6b656e20633933613831222c22726f6c65223a2261646d696e222c2270656572223a223132372e302e302e31227d2c22616374696f6e223a227061757365222c2277686174223a227265706f7274732f6f7574222c22656e646564223a7b226174223a313739393436333938373939392c226f7574636f6d65223a22646f6e65227d7d7d53ef74ab972875323240dc9ff889b2923d9434e97cc433c45e4765f322b91c39e9d08905a5bf423c3d15faf34cdd1416a1c209993756566f350dea02547e1906');
INSERT INTO public.bridge_trail_block VALUES ('test/archive', 1799463987029, 61, '\x7c000000a2da5acce3839f7b68eb6f83ae049ec312d39c82645340ce43f92fdcabb8d496d9b4e304e1cf3da603e4d6a5c3af3400030000b2d3a5c3af34bf012323e4a6cb86df68007eac83cae3f2a8f1f5cf0f000507fe010002000507800100020005032f2f05706c616e740400000070756d7005706c616e740400000070756d7005706c616e7409000000646576696365732f61111172756e6e696e6773746f707065646f6c64');
INSERT INTO public.bridge_trail_block VALUES ('test/archive', 1799463987029, 229, '\x44000000de994066a47d36a47401dbd6af17046c958b963d5ca16afdb21abf50ea532a3484583c650d297fc003bdd8a5c3af340001000095d7a5c3af34001515aaaecb86df68007eac83cae3f2aef1f5cf0f000106111105706c616e74070000007265706f72747306066d6f6e646179');
INSERT INTO public.bridge_trail_block VALUES ('test/archive', 1799463987029, 341, '\x0a0000003ec0c265a93bf4b5bbf71ed102ee0cf08e952babd51cfed97ee621df494c6ce5ae2336a87c7f2d0002c5d8a5c3af34000100');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463986974, 1060, '\x71000000301c57e2c956ff38a03069cb0517b198f89dd683067ccc44af632692a427da97c90be0b72d2f667d84ced8a5c3af340000d5cea5c3af348b033ec0c265a93bf4b5bbf71ed102ee0cf08e952babd51cfed97ee621df494c6ce5eefb4e152e69e2543fa39645c37ef7afc690c86c16d51c88eba76a7f2f6e476960c7e45b8e453ec6147474135d48b38d5ba82f363f07537f7e3244d660726301');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463986974, 1217, '\xfb000000b395648bc647387f283b82ea3f1e931efae5c579e185835267112c254d5ea26b86e6c5d5a419a83981d5d8a5c3af3400b6057b226d696e757465223a7b226174223a5b313739393436333938373936332c31333239363632365d2c22636f756e7473223a7b227265636569766564223a342c2266696c7465726564223a302c2264656c697665726564223a322c2264726f70706564223a302c22646561645f6c65747465726564223a312c22717565756564223a312c226465666572726564223a302c22646561645f6c657474657273223a317d2c2270726576696f7573223a307d7d86940a8c24146165746496b75f795c824607f841ec07f095b23b07330dcf6a0f27cd7baf470a329c99e4fcb265bd28b5de1ec307e90b83bc2493d6ffb1c69905');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463986974, 1512, '\x4a00000071a269b4c4cd276f494bff95af15d20bb41a598923a9440e94095c15f6cfc6a9d715d6c460cbe77682d7d8a5c3af340001008142b27370b60644b40bf5c0c21a7dba1e3d367d2fa3a40b8c246ac0ec249a6da74943c94b3cc07816a57bf12b740a6273f4f0b9ade30b030ff47c33253fb109');
INSERT INTO public.bridge_trail_block VALUES ('test/archive', 1799463988729, 0, '\x4252444754524c32f96d69f8a2010000000000000000000000000000000000000000000000000000000000000000000000000000000000000087f97cd2');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463988760, 0, '\x4252444754524c32186e69f8a2010000000000000000000000000000000000000000000000000000000000000000000000000000000000000092b1ecb9');
INSERT INTO public.bridge_trail_block VALUES ('test/archive', 1799463988729, 61, '\x7a000000d126838bdb3e1001e4272b3bdcb338aa2e92a129a9d22783bbff1b015ea1f9a1fc406d35aa66997d03e8e3a5c3af3400070000a7dea5c3af34d3023a3acebccb86df6800788c8fcae3f2e8f89bf11a000201ca0400020002010000020002010000020002015c0002000201000002000201000002000201702028b52ffd2070bd00008005706c616e74060000006f726465727301007aa6b904070730313233343536');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463988760, 61, '\xa00000004e3a3d0630a4d4221775218c624bb4b7cf6e9e18e9def544bd37f2f74ecd463dadf2734570cf78a880a5e4a5c3af3400010000a7dea5c3af34f601002525066f7264657273036f757405706c616e74060000006f7264657273060000006f72646572730101001616ec03a6810f0100788c8fcae3f2e8f89bf11a0100000000004d067153ac729a4af9cd45e42c41af9630f1eeabbc66b8d15f43fd5451bc3c4d12037fb79e08641ee4f9df19404b3a8bfa998570deebaf7091d481e06dacb002c94309cd47c83907');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463988760, 265, '\x7100000078854820d6e88db02498ef0abc7726655df933b4d0cd2544f8ffe0aa2d480b2f9a69f9c2a101452d84b1e4a5c3af340000f9dba5c3af34e301d126838bdb3e1001e4272b3bdcb338aa2e92a129a9d22783bbff1b015ea1f9a1d7757f6c6d29ecaf74d4e8845fe05ed2db22d588e5860b6b89d5ba3c15558550600908324775b46c8f4d807074457154ef499937fbd322aa754d585324af990a');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463988760, 422, '\x3701000051bdbbe6f64cc08520d1a93939c828bd4f980e80458873ff9ad7c284b61143105d6544500f696142818eeca5c3af3400007b22696e636964656e74223a7b226964223a313739393436333939303739372c22696e636964656e74223a7b226b696e64223a2262696e64696e675f706175736564222c227365766572697479223a227761726e696e67222c2273696e6365223a5b313739393436333938383734322c31333239363632365d2c22756e74696c223a6e756c6c2c2273756d6d617279223a22616e206f70657261746f722068617320706175736564207265706f7274732f6f7574222c226361757365223a6e756c6c2c2273657373696f6e73223a5b5d2c2262696e64696e6773223a5b227265706f7274732f6f7574225d7d7d7d959d0630ac76e0dc2ebb7f94cf6f05a262cbecceefcc775eb105462c9b582b3ab92879450bac35ad13de10e13a8c9b59cac7ea815f739395d73ca2a00848390f');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463988760, 777, '\x2a010000045c07fc0d2cb88b4c289333e0c309edf84466213d157e69b8d1b311d8a5380829fadf32b1efdc858181f4a5c3af3400a6037b22696e636964656e74223a7b226964223a313739393436333939313830332c22696e636964656e74223a7b226b696e64223a22646561645f6c657474657273222c227365766572697479223a227761726e696e67222c2273696e6365223a5b313739393436333938383838382c31333239363632365d2c22756e74696c223a6e756c6c2c2273756d6d617279223a2270756d702f6f7574206861732064656164206c657474657273222c226361757365223a6e756c6c2c2273657373696f6e73223a5b5d2c2262696e64696e6773223a5b2270756d702f6f7574225d7d7d7d42ce6ff77e3f7b17495f32ac9a4623ecd405228d321d071d75136089b6401386c9efc86d88859b905d5245026c0e9976104a38efb817e85602e2595539a3b605');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799463988760, 1119, '\x750100002d74e5d631cb7900fffa22c16bf76f94574accc9ba11832bc2e1ab960d497ab2b61cf0cb857ea89781da83a6c3af340089067b22696e636964656e74223a7b226964223a313739393436333939333831372c22696e636964656e74223a7b226b696e64223a2264657374696e6174696f6e5f7374616c6c6564222c227365766572697479223a22637269746963616c222c2273696e6365223a5b313739393436333938393337382c31333239363632365d2c22756e74696c223a6e756c6c2c2273756d6d617279223a2264657374696e6174696f6e20636c6f75642074616b6573206e6f206d65737361676573206f66206f72646572732f6f7574222c226361757365223a22697420697320636f6e6e65637465642c2062757420646f6573206e6f7420616e73776572222c2273657373696f6e73223a5b22636c6f7564225d2c2262696e64696e6773223a5b226f72646572732f6f7574225d7d7d7d8f0e6ad6a3386280ae28c82398d52dbee41734f5c5d5a7470c335f512d62267a3161bcfaec2b3ddf138419e95c1e4f03bf6cd929aa714cfa8a9d70183dd44404');
INSERT INTO public.bridge_trail_segment VALUES ('test/archive', 1799463988729, 'replica-01a2f8696d5a7d2e953e3942355420d6-trail', 'edge', 'open', 227, '\xd126838bdb3e1001e4272b3bdcb338aa2e92a129a9d22783bbff1b015ea1f9a1e30107a7dea5c3af34fae0a5c3af34e8e3a5c3af34000000000000', '2027-01-09 03:06:35.801287+00', NULL);
INSERT INTO public.bridge_trail_segment VALUES ('test', 1799463988760, 'replica-01a2f8696d5a7d2e953e3942355420d6-trail', 'edge', 'open', 1536, '\x2d74e5d631cb7900fffa22c16bf76f94574accc9ba11832bc2e1ab960d497ab2800c01a7dea5c3af349de0a5c3af34da83a6c3af3400000000df0800', '2027-01-09 03:06:35.855224+00', NULL);
INSERT INTO public.bridge_trail_segment VALUES ('test/archive', 1799463987029, 'replica-01a2f86966057d279125dbece555b401-trail', 'edge', 'ended', 395, '\x3ec0c265a93bf4b5bbf71ed102ee0cf08e952babd51cfed97ee621df494c6ce58b0304b2d3a5c3af3495d7a5c3af34c5d8a5c3af340000000000d502', '2027-01-09 03:06:28.074633+00', NULL);
INSERT INTO public.bridge_trail_segment VALUES ('test', 1799463986974, 'replica-01a2f86966057d279125dbece555b401-trail', 'edge', 'ended', 1630, '\x71a269b4c4cd276f494bff95af15d20bb41a598923a9440e94095c15f6cfc6a9de0c03b2d3a5c3af3489d5a5c3af34d7d8a5c3af3400000000c109e80b', '2027-01-09 03:06:28.013204+00', NULL);
SELECT pg_catalog.setval('public.bridge_block_block_seq', 2, true);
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
ALTER TABLE ONLY public.bridge_message_2
    ADD CONSTRAINT bridge_message_2_pkey PRIMARY KEY (number);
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
ALTER INDEX public.bridge_message_pkey ATTACH PARTITION public.bridge_message_2_pkey;
ALTER TABLE ONLY public.bridge_replica
    ADD CONSTRAINT bridge_replica_name_fkey FOREIGN KEY (name) REFERENCES public.bridge_owner(name) ON DELETE CASCADE;
