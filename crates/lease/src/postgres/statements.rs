//! The SQL statements. Each request is one statement, so that it is atomic.

/// The advisory lock for creating the table. Its number is the text `bridge` in ASCII.
pub(super) const LOCK_SCHEMA: &str = "SELECT pg_advisory_xact_lock(x'627269646765'::bigint)";

/// The table. An administrator may create it beforehand. Then the bridge's user needs SELECT,
/// INSERT and UPDATE on it, and no right to create anything.
pub(super) const CREATE_TABLE: &str = "\
CREATE TABLE IF NOT EXISTS bridge_lease (
    name       text        PRIMARY KEY,
    held       boolean     NOT NULL,
    owner      text        NOT NULL,
    boot       text        NOT NULL,
    token      bigint      NOT NULL,
    renewals   bigint      NOT NULL,
    ttl_ms     bigint      NOT NULL,
    expires_at timestamptz NOT NULL
)";

/// Inserts a lease that nobody has held yet, in the transaction that creates the table. `$1` name,
/// `$2` owner, `$3` boot, `$4` ttl in ms.
pub(super) const INSERT_FREE: &str = "\
INSERT INTO bridge_lease (name, held, owner, boot, token, renewals, ttl_ms, expires_at)
VALUES ($1, false, $2, $3, (extract(epoch FROM clock_timestamp()) * 1000)::bigint, 0, $4,
        clock_timestamp())";

/// Acquires a lease. `$1` name, `$2` owner, `$3` boot, `$4` ttl in ms; `$5`, `$6` the last seen
/// token and renewals, or null at the first look; `$7` whether these have been unchanged for long
/// enough; `$8` whether a missing row may be inserted; `$9` the highest token that was ever seen.
///
/// A plain UPDATE that finds no row locks nothing and writes nothing, unlike ON CONFLICT DO UPDATE.
///
/// A token is at least the time in milliseconds, so that it is greater than the tokens of a deleted
/// row, and than those that a database has lost when it went back in time. A row with a token below
/// `$9` has gone back, and says nothing about the present holder: it has to be observed first.
pub(super) const ACQUIRE: &str = "\
WITH taken AS (
    UPDATE bridge_lease
       SET held = true, owner = $2, boot = $3, renewals = 0, ttl_ms = $4,
           token = greatest(token + 1, $9 + 1,
                            (extract(epoch FROM clock_timestamp()) * 1000)::bigint),
           expires_at = clock_timestamp() + $4 * interval '1 millisecond'
     WHERE name = $1
       AND (token >= $9 AND (NOT held OR boot = $3) OR
            CASE WHEN $5::bigint IS NULL THEN expires_at <= clock_timestamp()
                 ELSE $7 AND token = $5 AND renewals = $6 END)
    RETURNING token
), made AS (
    INSERT INTO bridge_lease (name, held, owner, boot, token, renewals, ttl_ms, expires_at)
    SELECT $1, true, $2, $3,
           greatest($9 + 1, (extract(epoch FROM clock_timestamp()) * 1000)::bigint), 0, $4,
           clock_timestamp() + $4 * interval '1 millisecond'
     WHERE $8 AND NOT EXISTS (SELECT FROM bridge_lease WHERE name = $1)
    ON CONFLICT (name) DO NOTHING
    RETURNING token
)
SELECT coalesce((SELECT token FROM taken), (SELECT token FROM made)) AS acquired,
       seen.owner, seen.boot, seen.token, seen.renewals, seen.ttl_ms,
       (extract(epoch FROM seen.expires_at - clock_timestamp()) * 1000)::bigint AS remaining_ms
  FROM (VALUES (1)) AS one
  LEFT JOIN bridge_lease AS seen ON seen.name = $1";

/// Renews a lease. `$1` name, `$2` boot, `$3` token, `$4` ttl in ms.
pub(super) const RENEW: &str = "\
UPDATE bridge_lease
   SET renewals = renewals + 1, ttl_ms = $4,
       expires_at = clock_timestamp() + $4 * interval '1 millisecond'
 WHERE name = $1 AND boot = $2 AND token = $3 AND held";

/// Deletes a lease that is free. `$1` name.
pub(super) const CLEAR: &str = "DELETE FROM bridge_lease WHERE name = $1 AND NOT held";

/// Deletes a lease. `$1` name, `$2` boot, `$3` token.
pub(super) const FORGET: &str =
    "DELETE FROM bridge_lease WHERE name = $1 AND boot = $2 AND token = $3";

/// Releases a lease. `$1` name, `$2` boot, `$3` token.
pub(super) const RELEASE: &str = "\
UPDATE bridge_lease
   SET held = false, expires_at = clock_timestamp()
 WHERE name = $1 AND boot = $2 AND token = $3 AND held";
