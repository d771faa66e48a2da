ALTER TABLE bridge_owner
    ADD COLUMN IF NOT EXISTS note      json,  -- whose messages wait here, and which bindings deliver
    ADD COLUMN IF NOT EXISTS exchanges bytea; -- the unfinished QoS 2 exchanges
