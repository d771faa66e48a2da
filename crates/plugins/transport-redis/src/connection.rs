//! One connection to a Redis server.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use bridge_transport_kit::credentials::Login;
use bridge_transport_kit::{Activity, Address, LinkFault};
use redis::{Cmd, FromRedisValue, Value, cmd};

use crate::RedisSettings;
use crate::socket::{MAX_REPLY, RedisSocket, describe, log_in, unexpected};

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
        username: Option<&str>,
        login: &Login,
    ) -> Result<Self, LinkFault> {
        let (activity, stream) = log_in(&*settings, address, username, login).await?;
        Ok(Self {
            settings: settings.clone(),
            address: address.clone(),
            replicas: AtomicUsize::new(settings.options.min_replicas.unwrap_or(0)),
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
        self.call_up_to(MAX_REPLY, command).await
    }

    /// Like [`Self::call`], for a reply of up to `bytes`.
    pub(crate) async fn call_up_to(&self, bytes: usize, command: &Cmd) -> Result<Value, LinkFault> {
        let replies = self.exchange(vec![command.clone()], bytes, self.settings.answer_timeout);
        replies.await?.pop().ok_or_else(unexpected)
    }

    /// Like [`Self::call`], for several small commands.
    pub(crate) async fn call_each(&self, commands: Vec<Cmd>) -> Result<Vec<Value>, LinkFault> {
        self.exchange(commands, MAX_REPLY, self.settings.answer_timeout)
            .await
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
        let replies = self.exchange(commands, MAX_REPLY, limit).await;
        self.is_sending.store(false, Ordering::Relaxed);
        replies
    }

    /// Like [`Self::call_all`], with a command that describes a stream. Its reply has the first and the last entry.
    pub(crate) async fn describe_stream(
        &self,
        commands: Vec<Cmd>,
    ) -> Result<Vec<Value>, LinkFault> {
        let bytes = MAX_REPLY + 2 * self.settings.options.limit.bytes(self.settings.memory);
        self.exchange(commands, bytes, self.settings.answer_timeout)
            .await
    }

    /// Whether the connection has ended because a reply was too large.
    pub(crate) fn has_overflowed(&self) -> bool {
        self.socket.has_overflowed()
    }

    async fn exchange(
        &self,
        commands: Vec<Cmd>,
        bytes: usize,
        limit: Duration,
    ) -> Result<Vec<Value>, LinkFault> {
        let replies = self.socket.exchange(commands, bytes);
        self.activity.with_timeout(limit, replies).await?
    }

    /// Sends a command that has to succeed.
    pub(crate) async fn ask<T: FromRedisValue>(&self, command: &Cmd) -> Result<T, LinkFault> {
        self.ask_up_to(MAX_REPLY, command).await
    }

    /// Like [`Self::ask`], for a reply of up to `bytes`.
    pub(crate) async fn ask_up_to<T: FromRedisValue>(
        &self,
        bytes: usize,
        command: &Cmd,
    ) -> Result<T, LinkFault> {
        match self.call_up_to(bytes, command).await? {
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
