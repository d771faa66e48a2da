//! One connection to a Redis server.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use bridge_transport_kit::keys::Secret;
use bridge_transport_kit::{Activity, Address, LinkFault, LoginSettings};
use redis::{Cmd, FromRedisValue, Value, cmd};

use crate::RedisSettings;
use crate::socket::{RedisSocket, describe, greet, unexpected};

/// Why a check fails for a node of a cluster. A run still uses it, for the keys that it has.
pub(crate) const CLUSTER_NODE: &str =
    "this server is a node of a Redis Cluster, which the bridge does not support";

pub(crate) struct RedisConnection {
    pub(crate) settings: Arc<RedisSettings>,
    pub(crate) address: Address,
    /// How many replicas have to confirm an entry. The number never falls: a replica that stops to
    /// confirm may have become the primary.
    pub(crate) replicas: AtomicUsize,
    socket: RedisSocket,
    activity: Activity,
    /// Whether a pipeline waits for its replies.
    pub(crate) is_sending: AtomicBool,
    pub(crate) is_cluster_node: bool,
}

impl RedisConnection {
    /// Connects to a server or a Sentinel, and logs in.
    pub(crate) async fn log_in(
        settings: Arc<RedisSettings>,
        address: &Address,
        login: &LoginSettings,
    ) -> Result<Self, LinkFault> {
        let password = settings.secret(login.password()).await?;
        let (activity, mut stream) = Activity::watch(settings.dial_at(address).await?);
        let password = password.as_ref().map(Secret::expose);
        let greeting = greet(&mut stream, login.username.as_deref(), password);
        activity
            .with_timeout(settings.answer_timeout, greeting)
            .await??;
        Ok(Self {
            settings: settings.clone(),
            address: address.clone(),
            replicas: AtomicUsize::new(settings.options.min_replicas),
            socket: RedisSocket::new(stream).await?,
            activity,
            is_sending: AtomicBool::new(false),
            is_cluster_node: false,
        })
    }

    /// Succeeds if the server is ready, also for a user who may not ping.
    pub(crate) async fn ping(&self) -> Result<(), LinkFault> {
        match self.call(&cmd("PING")).await? {
            Value::ServerError(error) if error.code() != "NOPERM" => {
                Err(LinkFault::Unavailable(describe(&error)))
            }
            Value::ServerError(_) | Value::SimpleString(_) => Ok(()),
            _ => Err(unexpected()),
        }
    }

    /// Sends a command. An error of the server is a value.
    pub(crate) async fn call(&self, command: &Cmd) -> Result<Value, LinkFault> {
        let replies = self.exchange(vec![command.clone()], self.settings.answer_timeout);
        replies.await?.pop().ok_or_else(unexpected)
    }

    /// Sends commands together, and returns one value for each. The `largest` command has
    /// this many bytes.
    pub(crate) async fn call_all(
        &self,
        commands: Vec<Cmd>,
        largest: u64,
    ) -> Result<Vec<Value>, LinkFault> {
        let limit = self.settings.answer_timeout_for(largest);
        self.is_sending.store(true, Ordering::Relaxed);
        let replies = self.exchange(commands, limit).await;
        self.is_sending.store(false, Ordering::Relaxed);
        replies
    }

    async fn exchange(&self, commands: Vec<Cmd>, limit: Duration) -> Result<Vec<Value>, LinkFault> {
        let replies = self.socket.exchange(commands);
        self.activity.with_timeout(limit, replies).await?
    }

    /// Sends a command that has to succeed.
    pub(crate) async fn ask<T: FromRedisValue>(&self, command: &Cmd) -> Result<T, LinkFault> {
        match self.call(command).await? {
            Value::ServerError(error) => Err(LinkFault::Unavailable(describe(&error))),
            value => T::from_redis_value(value).map_err(|_| unexpected()),
        }
    }
}

/// The number of the database; `None` if the path of the URL is not a number.
pub(crate) fn database(settings: &RedisSettings) -> Option<u32> {
    match settings.url.path.expose().strip_prefix('/')? {
        "" => Some(0),
        number => number.parse().ok(),
    }
}
