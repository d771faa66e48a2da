-- The tables of the queue that replicas share. Only the bridge changes them.

CREATE TABLE bridge_schema (version int NOT NULL);
INSERT INTO bridge_schema VALUES (1);

-- Who owns queues. Every transaction that changes a queue locks this row first.
CREATE TABLE bridge_owner (
    name      text    PRIMARY KEY,       -- the lease that the owner holds: see bridge_lease
    bridge    text    NOT NULL,          -- `bridge.id` of the configuration
    replica   text    NOT NULL,          -- `bridge.instance_id`
    exclusive boolean NOT NULL,          -- whether these are the queues of the exclusive sessions
    token     bigint  NOT NULL,          -- the term that has opened the queues last
    batch     bigint  NOT NULL DEFAULT 0 -- the number of the latest transaction
);

-- What running replicas show to one another. It is written every few seconds, and not worth a log.
CREATE UNLOGGED TABLE bridge_replica (
    name  text        PRIMARY KEY REFERENCES bridge_owner ON DELETE CASCADE,
    seen  timestamptz NOT NULL,
    shown json        NOT NULL
);

-- Messages are put into blocks. A block has 2^20 numbers and a table of its own, which is dropped
-- when none of its messages is left.
CREATE TABLE bridge_block (
    block bigint      PRIMARY KEY GENERATED ALWAYS AS IDENTITY,
    owner text        NOT NULL,
    made  timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON bridge_block (owner);

CREATE TABLE bridge_message (
    number     bigint      NOT NULL PRIMARY KEY, -- the order of the queue
    bindings   text[]      NOT NULL,             -- where the message was queued: route/binding
    id         uuid        NOT NULL,
    cause      uuid,                             -- the id of the dead letter that was redriven
    redrives   int,
    session    text        NOT NULL,             -- the session that received the message
    received   timestamptz NOT NULL,
    topic      text        NOT NULL,
    payload    bytea       NOT NULL,
    qos        smallint    NOT NULL,
    retain     boolean     NOT NULL,
    properties json,                             -- the properties of MQTT 5
    size       int         NOT NULL
) PARTITION BY RANGE (number);

-- The messages from `first` to `last` no longer wait at the binding in their block.
CREATE TABLE bridge_done (
    block   bigint NOT NULL,
    binding text   NOT NULL,
    first   bigint NOT NULL,
    last    bigint NOT NULL
);
CREATE INDEX ON bridge_done (block);
-- Without this, no row could be deleted while a publication has the table.
ALTER TABLE bridge_done REPLICA IDENTITY FULL;

-- Messages that stay longer: deferred ones, dead letters, and the last ones of a dropped block.
CREATE TABLE bridge_kept (
    bridge        text        NOT NULL,
    binding       text        NOT NULL,
    number        bigint      NOT NULL,
    place         text        NOT NULL CHECK (place IN ('queue', 'deferred', 'dead_letter')),
    owner         text        NOT NULL,
    replica       text        NOT NULL, -- the replica that has moved the message here
    reason        text,
    code          smallint,             -- the reason code of the broker
    reason_string text,
    first_refusal timestamptz,
    last_refusal  timestamptz,
    attempts      bigint,
    overtaken     boolean,              -- whether the destination has a newer retained message
    id            uuid        NOT NULL,
    cause         uuid,
    redrives      int,
    session       text        NOT NULL,
    received      timestamptz NOT NULL,
    topic         text        NOT NULL,
    payload       bytea       NOT NULL,
    qos           smallint    NOT NULL,
    retain        boolean     NOT NULL,
    properties    json,
    size          int         NOT NULL,
    PRIMARY KEY (bridge, binding, number)
);
CREATE INDEX ON bridge_kept (owner) WHERE place <> 'dead_letter';
CREATE INDEX ON bridge_kept (bridge, binding, reason, last_refusal) WHERE place = 'dead_letter';

-- For people: everything that waits, without payloads.
CREATE VIEW bridge_waiting AS
SELECT owner.bridge, owner.replica, binding, 'queue' AS place, message.number, message.id,
       message.topic, message.received, message.size, NULL AS reason
  FROM bridge_message AS message
  JOIN bridge_block AS block ON block.block = message.number >> 20
  JOIN bridge_owner AS owner ON owner.name = block.owner
 CROSS JOIN unnest(message.bindings) AS binding
 WHERE NOT EXISTS (
       SELECT FROM bridge_done AS done
        WHERE done.block = block.block AND done.binding = binding
          AND message.number BETWEEN done.first AND done.last)
 UNION ALL
SELECT bridge, replica, binding, place, number, id, topic, received, size, reason
  FROM bridge_kept;
