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
INSERT INTO public.bridge_block OVERRIDING SYSTEM VALUE VALUES (1, 'replica-01a2f869a5167f71a84d89c85e202af4-trail', '2027-01-09 03:06:43.84554+00');
INSERT INTO public.bridge_block OVERRIDING SYSTEM VALUE VALUES (2, 'replica-01a2f869a73e784d8e130d879ba37dc8-trail', '2027-01-09 03:06:43.852148+00');
INSERT INTO public.bridge_lease VALUES ('replica-01a2f869a5167f71a84d89c85e202af4-trail', true, 'north', '01a2f869-a516-7690-a85f-bc5b6cf8d5af', 1799464002933, 0, 15000, '2027-01-09 03:06:57.933014+00');
INSERT INTO public.bridge_lease VALUES ('replica-01a2f869a73e784d8e130d879ba37dc8-trail', true, 'south', '01a2f869-a73e-721e-a26f-4faaa1425e1f', 1799464003481, 0, 15000, '2027-01-09 03:06:58.481033+00');
INSERT INTO public.bridge_message_1 VALUES (1048576, '{all/out@cloud@test}', '01a2f869-a8ee-79fe-8aa1-87258787ca50', NULL, NULL, 'plant', '2027-01-09 03:06:43.822+00', 'jobs', '\x30', 1, false, NULL, 5);
INSERT INTO public.bridge_message_1 VALUES (1048577, '{all/out@cloud@test}', '01a2f869-a8ee-79fe-8aa1-87258787ca51', NULL, NULL, 'plant', '2027-01-09 03:06:43.822+00', 'jobs', '\x32', 1, false, NULL, 5);
INSERT INTO public.bridge_message_1 VALUES (1048578, '{all/out@cloud@test}', '01a2f869-a8ee-79fe-8aa1-87258787ca52', NULL, NULL, 'plant', '2027-01-09 03:06:43.822+00', 'jobs', '\x34', 1, false, NULL, 5);
INSERT INTO public.bridge_message_2 VALUES (2097152, '{all/out@cloud@test}', '01a2f869-a8fa-795f-afac-307a1bb92c84', NULL, NULL, 'plant', '2027-01-09 03:06:43.834+00', 'jobs', '\x31', 1, false, NULL, 5);
INSERT INTO public.bridge_message_2 VALUES (2097153, '{all/out@cloud@test}', '01a2f869-a8fa-795f-afac-307a1bb92c85', NULL, NULL, 'plant', '2027-01-09 03:06:43.834+00', 'jobs', '\x33', 1, false, NULL, 5);
INSERT INTO public.bridge_message_2 VALUES (2097154, '{all/out@cloud@test}', '01a2f869-a8fa-795f-afac-307a1bb92c86', NULL, NULL, 'plant', '2027-01-09 03:06:43.834+00', 'jobs', '\x35', 1, false, NULL, 5);
INSERT INTO public.bridge_owner VALUES ('replica-01a2f869a5167f71a84d89c85e202af4-trail', 'test', 'north', false, 1799464002933, 2, '{"bindings":{"all/out@cloud@test":"not_delivering"},"default_member":null,"shares":{}}', NULL);
INSERT INTO public.bridge_owner VALUES ('replica-01a2f869a73e784d8e130d879ba37dc8-trail', 'test', 'south', false, 1799464003481, 1, '{"bindings":{"all/out@cloud@test":"not_delivering"},"default_member":null,"shares":{}}', NULL);
INSERT INTO public.bridge_progress VALUES ('350214ca-dd85-417c-b216-fec667edcaa9', 'replica-01a2f869a5167f71a84d89c85e202af4-trail', 1799464002933, 3, 3, '2027-01-09 03:06:43.875954+00');
INSERT INTO public.bridge_progress VALUES ('eb2cedf7-15a4-449e-9e6d-33f2dac152ef', 'replica-01a2f869a73e784d8e130d879ba37dc8-trail', 1799464003481, 2, 3, '2027-01-09 03:06:43.895389+00');
INSERT INTO public.bridge_replica VALUES ('replica-01a2f869a5167f71a84d89c85e202af4-trail', '2027-01-09 03:06:43.237384+00', '{"alarms":[[],0],"bindings":[{"arrives":"at least once","binding":"out","blocked":false,"dead_letters":{"bytes":0,"entries":0},"deferred":{"bytes":0,"entries":0},"held_dead_letters":0,"in_progress":0,"oldest_seconds":0,"paused":false,"queue":{"bytes":0,"entries":0},"queue_id":"all/out@cloud@test","route":"all","session":"cloud","state":"link_down","topic":"{topic}","totals":{"dead_lettered":0,"delivered":0,"dropped":0,"received":0,"replayed":0}}],"conditions":[{"bindings":["all/out"],"cause":"the proxy refuses to connect to the server (HTTP 502); it cannot reach the server (mqtt://cloud.test:1883)","next_attempt":"2027-01-09T03:06:43.503Z","remedy":"check the server, the network and the login with `mqtt-bridge check --connect`","routes":["all"],"runbook":"BridgeSessionDown","sessions":["cloud"],"severity":"critical","since":"2027-01-09T03:06:42.954Z","summary":"destination cloud is not connected","text":"destination cloud is not connected: the proxy refuses to connect to the server (HTTP 502); it cannot reach the server (mqtt://cloud.test:1883); since 2027-01-09T03:06:42.954Z, next attempt at 2027-01-09T03:06:43.503Z","type":"destination_down"}],"obstacles":{"all/out":"destination cloud is not connected: the proxy refuses to connect to the server (HTTP 502); it cannot reach the server (mqtt://cloud.test:1883); since 2027-01-09T03:06:42.954Z, next attempt at 2027-01-09T03:06:43.503Z"},"process_id":"1d9593b23ddc309c","removed_bindings":[],"role":"member","stays":true}');
INSERT INTO public.bridge_replica VALUES ('replica-01a2f869a73e784d8e130d879ba37dc8-trail', '2027-01-09 03:06:43.800364+00', '{"alarms":[[],0],"bindings":[{"arrives":"at least once","binding":"out","blocked":false,"dead_letters":{"bytes":0,"entries":0},"deferred":{"bytes":0,"entries":0},"held_dead_letters":0,"in_progress":0,"oldest_seconds":0,"paused":false,"queue":{"bytes":0,"entries":0},"queue_id":"all/out@cloud@test","route":"all","session":"cloud","state":"link_down","topic":"{topic}","totals":{"dead_lettered":0,"delivered":0,"dropped":0,"received":0,"replayed":0}}],"conditions":[{"bindings":["all/out"],"cause":"the proxy refuses to connect to the server (HTTP 502); it cannot reach the server (mqtt://cloud.test:1883)","next_attempt":"2027-01-09T03:06:44.095Z","remedy":"check the server, the network and the login with `mqtt-bridge check --connect`","routes":["all"],"runbook":"BridgeSessionDown","sessions":["cloud"],"severity":"critical","since":"2027-01-09T03:06:43.556Z","summary":"destination cloud is not connected","text":"destination cloud is not connected: the proxy refuses to connect to the server (HTTP 502); it cannot reach the server (mqtt://cloud.test:1883); since 2027-01-09T03:06:43.556Z, next attempt at 2027-01-09T03:06:44.095Z","type":"destination_down"}],"obstacles":{"all/out":"destination cloud is not connected: the proxy refuses to connect to the server (HTTP 502); it cannot reach the server (mqtt://cloud.test:1883); since 2027-01-09T03:06:43.556Z, next attempt at 2027-01-09T03:06:44.095Z"},"process_id":"aaeca480bf8cde6e","removed_bindings":[],"role":"member","stays":true}');
INSERT INTO public.bridge_schema VALUES (3);
INSERT INTO public.bridge_state VALUES ('bridge/test', 'filters-6bc18ff1959e77b1', '{"mqtt://plant.test:1883":{"$share/group/jobs":"+all $share/group/jobs\ncloud {topic} all"}}');
INSERT INTO public.bridge_state VALUES ('bridge/test', 'admin.json', '{"calls":{},"logouts":{}}');
INSERT INTO public.bridge_state VALUES ('bridge/test', 'client-ids.json', '[{"base_client_id":"north","bridge":"test","client_id":"north","expiry":{"nanos":0,"secs":3153600000},"filters":["$share/group/jobs"],"is_exclusive":false,"servers":["plant.test:1883"],"session":"plant","unused_since":1799464003606},{"base_client_id":"south","bridge":"test","client_id":"south","expiry":{"nanos":0,"secs":3153600000},"filters":["$share/group/jobs"],"is_exclusive":false,"servers":["plant.test:1883"],"session":"plant","unused_since":null}]');
INSERT INTO public.bridge_state VALUES ('bridge/test', 'filters-945b2fea2e21c0c9', '{"mqtt://plant.test:1883":{"$share/group/jobs":"+all $share/group/jobs\ncloud {topic} all"}}');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799464002992, 0, '\x4252444754524c32b0a569f8a20100000000000000000000000000000000000000000000000000000000000000000000000000000000000000ab2ca2e7');
INSERT INTO public.bridge_trail_block VALUES ('test', 1799464003580, 0, '\x4252444754524c32fca769f8a20100000000000000000000000000000000000000000000000000000000000000000000000000000000000000cff488e8');
INSERT INTO public.bridge_trail_segment VALUES ('test', 1799464002992, 'replica-01a2f869a5167f71a84d89c85e202af4-trail', 'north', 'open', 61, '\x00000000000000000000000000000000000000000000000000000000000000003d000000b0cba6c3af34000000000000', '2027-01-09 03:06:42.864719+00', NULL);
INSERT INTO public.bridge_trail_segment VALUES ('test', 1799464003580, 'replica-01a2f869a73e784d8e130d879ba37dc8-trail', 'south', 'open', 61, '\x00000000000000000000000000000000000000000000000000000000000000003d000000fccfa6c3af34000000000000', '2027-01-09 03:06:43.438417+00', NULL);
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
