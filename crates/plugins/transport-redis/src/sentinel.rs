//! Asks the Sentinels for the primary and its replicas.

use std::collections::HashMap;
use std::sync::Arc;

use bridge_transport_kit::{Address, LinkFault, PasswordSettings};
use futures_util::future::join_all;
use redis::cmd;
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::timeout;

use crate::RedisSettings;
use crate::connection::RedisConnection;

/// What a Sentinel knows about one server.
type ServerFacts = HashMap<String, String>;

/// The name of the primary, and the login at the Sentinels.
#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub(crate) struct SentinelSettings {
    /// The name under which the Sentinels monitor the primary.
    #[schemars(length(min = 1))]
    master: String,
    #[serde(flatten)]
    pub(crate) login: PasswordSettings,
}

/// The answer of a Sentinel.
pub(crate) struct RedisPrimary {
    pub(crate) address: Address,
    /// How many other servers could be the next primary.
    pub(crate) replicas: usize,
    /// Grows with each failover.
    epoch: u64,
}

impl SentinelSettings {
    /// Asks all Sentinels, because one that is cut off from the others names an old primary.
    pub(crate) async fn find_primary(
        &self,
        settings: &Arc<RedisSettings>,
    ) -> Result<RedisPrimary, LinkFault> {
        // The rest of the time is for the primary.
        let limit = settings.connect_timeout / 3;
        let ask = async |address: Address| {
            let answer = timeout(limit, self.ask(settings.clone(), &address)).await;
            let late = |_| {
                Err(LinkFault::Unavailable(format!(
                    "no answer within {limit:?}"
                )))
            };
            answer
                .unwrap_or_else(late)
                .map_err(|fault| format!("{address}: {fault}"))
        };
        let asking: Vec<_> = settings
            .urls()
            .map(|url| ask(url.address.clone()))
            .collect();
        let (mut found, mut faults) = (Vec::new(), Vec::new());
        for answer in join_all(asking).await {
            match answer {
                Ok(primary) => found.push(primary),
                Err(fault) => faults.push(fault),
            }
        }
        let newest = found
            .into_iter()
            .max_by_key(|primary| (primary.epoch, primary.replicas));
        newest.ok_or_else(|| {
            let (master, faults) = (&self.master, faults.join("; "));
            LinkFault::Unavailable(format!(
                "no Sentinel names the primary `{master}` ({faults})"
            ))
        })
    }

    async fn ask(
        &self,
        settings: Arc<RedisSettings>,
        address: &Address,
    ) -> Result<RedisPrimary, LinkFault> {
        let login = settings.login_for("sentinel", self.login.password().map(Into::into));
        let username = self.login.username.as_deref();
        let sentinel = RedisConnection::log_in(settings, address, username, &login).await?;
        let question = |name: &str| cmd("SENTINEL").arg((name, &self.master)).clone();
        let primary: ServerFacts = sentinel.ask(&question("MASTER")).await?;
        // During a failover, only this command already names the promoted replica.
        let (host, port) = sentinel.ask(&question("GET-MASTER-ADDR-BY-NAME")).await?;
        let replicas: Vec<ServerFacts> = sentinel.ask(&question("REPLICAS")).await?;
        let epoch = primary
            .get("config-epoch")
            .and_then(|text| text.parse().ok());
        Ok(RedisPrimary {
            address: Address { host, port },
            replicas: replicas
                .iter()
                .filter(|replica| is_candidate(replica))
                .count(),
            epoch: epoch.unwrap_or_default(),
        })
    }
}

/// Whether a replica is up and has followed the primary. One that was just promoted still counts,
/// and never confirms an entry. So nothing is sent until the Sentinels name it as the primary.
fn is_candidate(replica: &ServerFacts) -> bool {
    let fact = |name: &str| replica.get(name).map_or("", String::as_str);
    let mut flags = fact("flags").split(',');
    fact("master-link-status") == "ok"
        && !flags.any(|flag| matches!(flag, "s_down" | "disconnected"))
}
