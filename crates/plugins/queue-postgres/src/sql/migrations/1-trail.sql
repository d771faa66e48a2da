-- The tables of the trail.
-- The archive of a bridge has the same tables, under the name `<bridge>/archive`.

-- What a search cannot find in the database. The row with an empty name is for all bridges.
CREATE TABLE bridge_trail (
    bridge        text PRIMARY KEY,
    deleted_until timestamptz, -- the retention has deleted records up to this time
    local_until   timestamptz  -- up to this time, some replica did not write its trail here
);

-- Each process writes a chain of segments.
CREATE TABLE bridge_trail_segment (
    bridge  text        NOT NULL,
    number  bigint      NOT NULL,
    chain   text        NOT NULL, -- the name of the process in bridge_owner
    replica text        NOT NULL,
    state   text        NOT NULL CHECK (state IN ('open', 'full', 'ended')),
    length  bigint      NOT NULL,
    summary bytea       NOT NULL,
    written timestamptz NOT NULL, -- the replica has written all records up to this time
    alive   timestamptz,          -- it wrote no more, but still owned its queues at this time
    PRIMARY KEY (bridge, number)
) WITH (fillfactor = 50);

-- The header of a segment, and each of its blocks: the same bytes as in a file of the trail.
-- The overflow of a block of the archive has the negative position of that block.
CREATE TABLE bridge_trail_block (
    bridge   text   NOT NULL,
    segment  bigint NOT NULL,
    position bigint NOT NULL,
    bytes    bytea  NOT NULL,
    PRIMARY KEY (bridge, segment, position)
);
-- Blocks are compressed already.
ALTER TABLE bridge_trail_block ALTER bytes SET STORAGE EXTERNAL;
