//! Finds the settings with which PostgreSQL can lose a commit that it has confirmed.

use bridge_postgres::Connection;
use tokio_postgres::Error;

/// Without a synchronous standby, `remote_write` is the same as `on`. Each transaction of the bridge raises the
/// lower values of `synchronous_commit` by itself.
const WEAK_SETTINGS: &str = "\
    SELECT concat_ws(', ', \
        CASE WHEN current_setting('fsync') = 'off' THEN '`fsync = off`' END, \
        CASE WHEN current_setting('full_page_writes') = 'off' THEN '`full_page_writes = off`' END, \
        CASE WHEN current_setting('synchronous_commit') = 'remote_write' \
              AND current_setting('synchronous_standby_names') <> '' \
             THEN '`synchronous_commit = remote_write`' END)";

/// The warning about such settings, with its remedy; `None` if the server has none.
pub(super) async fn warning(client: &Connection) -> Result<Option<String>, Error> {
    let row = client.query_typed_one(WEAK_SETTINGS, &[]).await?;
    let settings: &str = row.try_get(0)?;
    Ok((!settings.is_empty()).then(|| {
        format!(
            "PostgreSQL has {settings}, so a power failure can lose acknowledged messages; use the value `on`, \
             unless the storage of the server makes that unnecessary"
        )
    }))
}
