//! Sends commands with the connection of the `redis` crate, over a stream that the bridge has opened.

use std::sync::Arc;

use bridge_transport_kit::credentials::{Credentials, Login};
use bridge_transport_kit::keys::Secret;
use bridge_transport_kit::{
    Activity, Address, AnswerLimit, LinkFault, MaybeTlsStream, MonitoredStream, SessionSettings,
};
use redis::aio::MultiplexedConnection;
use redis::{
    AsyncConnectionConfig, Cmd, ErrorKind, Pipeline, RedisConnectionInfo, RedisError, ServerError,
    Value, cmd, parse_redis_value_async,
};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio_util::task::AbortOnDropHandle;

/// The most bytes in the first reply. The parser has no limit, and the server may not be Redis.
const MAX_FIRST_REPLY: u64 = 64 << 10;

/// The most bytes in the replies to commands that return no entry (I34).
pub(crate) const MAX_REPLY: usize = 2 << 20;

/// A task owns the stream, so a cancelled call cannot leave its replies for the next call.
pub(crate) struct RedisSocket {
    connection: MultiplexedConnection,
    limit: AnswerLimit,
    _task: AbortOnDropHandle<()>,
}

/// Connects to `address`, and logs in.
pub(crate) async fn log_in(
    settings: &SessionSettings,
    address: &Address,
    username: Option<&str>,
    login: &Login,
) -> Result<(Activity, MonitoredStream<MaybeTlsStream>), LinkFault> {
    let attempt = |credentials: Arc<Credentials>| async move {
        let stream = settings.dial_at(address, login, &credentials).await?;
        let (activity, mut stream) = Activity::watch(stream);
        let greeting = greet(
            &mut stream,
            username,
            credentials.secret().map(Secret::expose),
        );
        (activity.with_timeout(settings.answer_timeout, greeting)).await??;
        Ok((activity, stream))
    };
    login.log_in(attempt).await
}

/// Sends the first command of a connection: the login, or else a ping. It has no deadline.
///
/// A server that is full or in protected mode sends an error at once, and closes. The connection of the
/// library would drop that error, so it gets the stream only afterwards.
async fn greet(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    username: Option<&str>,
    password: Option<&str>,
) -> Result<(), LinkFault> {
    let greeting = match password {
        Some(password) => cmd("AUTH").arg(username).arg(password).take(),
        None => cmd("PING"),
    };
    // If the write fails, the reply says more about the reason.
    if stream
        .write_all(&greeting.get_packed_command())
        .await
        .is_ok()
    {
        let _ = stream.flush().await;
    }
    #[expect(
        clippy::default_trait_access,
        reason = "`redis` does not export the type"
    )]
    let mut decoder = Default::default();
    match parse_redis_value_async(&mut decoder, &mut stream.take(MAX_FIRST_REPLY)).await {
        // The user need not have the right to ping.
        Ok(Value::ServerError(error)) if error.code() != "NOPERM" => {
            Err(LinkFault::Unavailable(describe(&error)))
        }
        Ok(_) => Ok(()),
        Err(error) => Err(LinkFault::Unavailable(format!(
            "{}; is this the port of Redis, and does it need rediss://?",
            fault(&error)
        ))),
    }
}

impl RedisSocket {
    /// Takes a stream after [`log_in`].
    pub(crate) async fn new(
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    ) -> Result<Self, LinkFault> {
        let (limit, stream) = AnswerLimit::apply(stream, MAX_REPLY);
        let info = RedisConnectionInfo::default().set_skip_set_lib_name();
        // The deadlines of the bridge measure progress, so that a slow line is no fault.
        let config = AsyncConnectionConfig::new().set_response_timeout(None);
        let opened = MultiplexedConnection::new_with_config(&info, stream, config).await;
        let (connection, driver) = opened.map_err(|error| fault(&error))?;
        Ok(Self {
            connection,
            limit,
            _task: AbortOnDropHandle::new(tokio::spawn(driver)),
        })
    }

    /// Returns one reply for each command, without a deadline. An error of the server is a reply. Replies with more than
    /// `bytes` together end the connection.
    pub(crate) async fn exchange(
        &self,
        commands: Vec<Cmd>,
        bytes: usize,
    ) -> Result<Vec<Value>, LinkFault> {
        let count = commands.len();
        if count == 0 {
            return Ok(Vec::new());
        }
        let mut pipeline = Pipeline::with_capacity(count);
        for command in commands {
            pipeline.add_command(command);
        }
        let mut connection = self.connection.clone();
        self.limit.begin(bytes);
        let replies = connection.send_packed_commands(&pipeline, 0, count).await;
        replies.map_err(|error| {
            self.limit
                .exceeded()
                .map_or_else(|| fault(&error), LinkFault::unavailable)
        })
    }

    pub(crate) fn has_overflowed(&self) -> bool {
        self.limit.exceeded().is_some()
    }
}

/// Why a connection has ended. The text omits an invalid reply, which may contain a payload.
pub(crate) fn fault(error: &RedisError) -> LinkFault {
    match error.kind() {
        ErrorKind::Parse => unexpected(),
        _ if error.is_connection_dropped() => {
            LinkFault::Closed("the server has closed the connection".to_owned())
        }
        _ => LinkFault::unavailable(error),
    }
}

pub(crate) fn unexpected() -> LinkFault {
    LinkFault::unavailable("the server has sent an answer that Redis does not send")
}

/// An error as the server has sent it.
pub(crate) fn describe(error: &ServerError) -> String {
    format!("{} {}", error.code(), error.details().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_error_of_the_server_is_the_reply_to_its_own_command() {
        let (client, mut server) = tokio::io::duplex(1_024);
        let socket = RedisSocket::new(client).await.unwrap();
        let serve = async {
            server.read_u8().await.unwrap();
            server.write_all(b"-NOPERM no\r\n:7\r\n").await.unwrap();
        };
        let (replies, ()) = tokio::join!(socket.exchange(vec![cmd("PING"); 2], MAX_REPLY), serve);
        let replies = replies.unwrap();
        assert!(matches!(&replies[0], Value::ServerError(it) if describe(it) == "NOPERM no"));
        assert_eq!(replies[1], Value::Int(7));
    }

    #[tokio::test]
    async fn a_server_that_closes_at_once_is_explained_without_an_invalid_reply() {
        for (reply, expected) in [
            ("-DENIED protected mode\r\n", "DENIED protected mode"),
            ("", "port of Redis"),
            ("$9\r\nsecret", "port of Redis"),
            ("HTTP/1.1 400 secret\r\n", "port of Redis"),
        ] {
            let (mut client, mut server) = tokio::io::duplex(1_024);
            server.write_all(reply.as_bytes()).await.unwrap();
            drop(server);
            let fault = greet(&mut client, None, None)
                .await
                .unwrap_err()
                .to_string();
            assert!(
                fault.contains(expected) && !fault.contains("secret"),
                "{fault}"
            );
        }
    }
}
