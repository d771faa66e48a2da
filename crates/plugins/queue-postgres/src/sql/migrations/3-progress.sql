-- The commits of each owner, by which a replica notices that the database went back in time.
CREATE TABLE bridge_progress (
    id       uuid        PRIMARY KEY DEFAULT gen_random_uuid(),
    owner    text        NOT NULL,
    token    bigint      NOT NULL,
    commits  bigint      NOT NULL DEFAULT 0,
    messages bigint      NOT NULL DEFAULT 0,
    written  timestamptz NOT NULL DEFAULT now()
) WITH (fillfactor = 50);
