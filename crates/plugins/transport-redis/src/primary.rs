//! Connects to the primary, and notices when it is replaced.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_transport_kit::{Address, LinkFault};
use redis::{FromRedisValue as _, Value, cmd};
use tracing::debug;

use crate::RedisSettings;
use crate::connection::{RedisConnection, database};
use crate::sentinel::RedisPrimary;

/// The time between two questions to the Sentinels.
const SENTINEL_INTERVAL: Duration = Duration::from_secs(2);

impl RedisConnection {
    /// Connects to the primary, logs in and selects the database.
    pub(crate) async fn open(settings: Arc<RedisSettings>) -> Result<Self, LinkFault> {
        let Some(sentinel) = &settings.options.sentinel else {
            return Self::to_primary(settings.clone(), &settings.url.address).await;
        };
        let primary = sentinel.find_primary(&settings).await?;
        let address = &primary.address;
        let is_exposed = settings.tls.is_none() && settings.crosses_network(address);
        let has_password = settings.options.login.secret().is_some();
        if is_exposed && has_password && !settings.allow_plaintext_credentials {
            return Err(LinkFault::Unavailable(format!(
                "the password would cross the network unencrypted to the primary {address}; use rediss://, or set `allow_plaintext_credentials: true`"
            )));
        }
        let connection = Self::to_primary(settings.clone(), address).await;
        let connection = connection.map_err(|fault| {
            LinkFault::Unavailable(format!("the Sentinels name the primary {address}: {fault}"))
        })?;
        connection
            .replicas
            .fetch_max(primary.replicas, Ordering::Relaxed);
        Ok(connection)
    }

    async fn to_primary(
        settings: Arc<RedisSettings>,
        address: &Address,
    ) -> Result<Self, LinkFault> {
        let own = &settings.options.login;
        let login = settings.login(own.secret());
        let mut connection =
            Self::log_in(settings.clone(), address, own.username(), &login).await?;
        // Every user may send HELLO. A proxy may not know it.
        let hello = connection.call(&cmd("HELLO")).await?;
        let facts = HashMap::<String, Value>::from_redis_value(hello).unwrap_or_default();
        let is = |name, text: &str| facts.get(name) == Some(&Value::BulkString(text.into()));
        if is("mode", "sentinel") {
            return Err(LinkFault::unavailable(
                "this server is a Sentinel; add `sentinel: { master: <name> }` to the session",
            ));
        }
        if is("role", "replica") {
            return Err(LinkFault::unavailable(
                "this server is a replica; the bridge needs the primary, also for reading",
            ));
        }
        connection.is_cluster_node = is("mode", "cluster");
        if let Some(database @ 1..) = database(&settings) {
            connection.ask::<()>(cmd("SELECT").arg(database)).await?;
        }
        connection.ping().await?;
        Ok(connection)
    }

    /// Completes when the Sentinels name another primary. Without their answer, this one stays in use.
    pub(crate) async fn replaced(&self) -> LinkFault {
        let Some(sentinel) = &self.settings.options.sentinel else {
            return std::future::pending().await;
        };
        loop {
            tokio::time::sleep(SENTINEL_INTERVAL).await;
            match sentinel.find_primary(&self.settings).await {
                Ok(RedisPrimary { address, .. }) if address != self.address => {
                    return LinkFault::Unavailable(format!(
                        "the Sentinels name a new primary, {address}"
                    ));
                }
                Ok(primary) => {
                    self.replicas.fetch_max(primary.replicas, Ordering::Relaxed);
                }
                Err(fault) => {
                    debug!(event = "sentinels_unavailable", session = %self.settings.name, %fault);
                }
            }
        }
    }
}
