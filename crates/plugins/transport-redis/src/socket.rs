//! Writes commands to a server and reads their replies (decision 50).

use std::io;

use bridge_transport_kit::LinkFault;
use bytes::Bytes;
use futures_util::StreamExt as _;
use redis::{ServerError, Value};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, BufWriter};
use tokio::sync::{mpsc, oneshot};
use tokio_util::codec::FramedRead;
use tokio_util::task::AbortOnDropHandle;

use crate::resp::{self, ReplyDecoder, describe};

/// The size of the buffer in each direction.
const BUFFER_BYTES: usize = 64 << 10;

/// Where the replies to the commands of a call go.
type Caller = oneshot::Sender<Result<Vec<Value>, LinkFault>>;
type Request = (Vec<Bytes>, Caller);

/// A task owns the stream, so a cancelled call cannot leave its replies for the next call.
pub(crate) struct RedisSocket {
    requests: mpsc::Sender<Request>,
    _task: AbortOnDropHandle<()>,
}

struct ReplyReader<R> {
    frames: FramedRead<R, ReplyDecoder>,
    /// The latest reply, if it is an error. Redis says in this way why it closes a connection.
    last_error: Option<ServerError>,
    has_replies: bool,
}

impl RedisSocket {
    pub(crate) fn new(stream: impl AsyncRead + AsyncWrite + Send + 'static) -> Self {
        let (requests, mut waiting) = mpsc::channel(1);
        let task = tokio::spawn(async move {
            let Some(fault) = serve(stream, &mut waiting).await else {
                return;
            };
            while let Some((_, caller)) = waiting.recv().await {
                let _ = caller.send(Err(fault.clone()));
            }
        });
        Self {
            requests,
            _task: AbortOnDropHandle::new(task),
        }
    }

    /// Returns one reply for each command, without a deadline. After a fault, each call returns it.
    pub(crate) async fn exchange(&self, commands: Vec<Bytes>) -> Result<Vec<Value>, LinkFault> {
        let (caller, replies) = oneshot::channel();
        // If the task has ended, this drops `caller`.
        let _ = self.requests.send((commands, caller)).await;
        let ended = |_| Err(LinkFault::unavailable("the connection has ended"));
        replies.await.unwrap_or_else(ended)
    }
}

impl<R: AsyncRead + Unpin> ReplyReader<R> {
    async fn next(&mut self) -> io::Result<Value> {
        let closed = || io::Error::other("the server has closed the connection");
        let reply = self.frames.next().await.ok_or_else(closed)??;
        self.has_replies = true;
        self.last_error = match &reply {
            // A user who may not ping gets this error all the time.
            Value::ServerError(error) if error.code() != "NOPERM" => Some(error.clone()),
            _ => None,
        };
        Ok(reply)
    }

    fn fault(&self, error: &io::Error) -> LinkFault {
        LinkFault::Unavailable(match &self.last_error {
            Some(last) => format!("{error}; its last answer was: {}", describe(last)),
            None if self.has_replies => error.to_string(),
            None => format!("{error}; is this the port of Redis, and does it need rediss://?"),
        })
    }
}

/// Serves the requests in their order, and returns the fault that has ended the connection.
async fn serve(
    stream: impl AsyncRead + AsyncWrite,
    requests: &mut mpsc::Receiver<Request>,
) -> Option<LinkFault> {
    let (reader, writer) = tokio::io::split(stream);
    let mut writer = BufWriter::with_capacity(BUFFER_BYTES, writer);
    let mut reader = ReplyReader {
        frames: FramedRead::with_capacity(reader, ReplyDecoder::default(), BUFFER_BYTES),
        last_error: None,
        has_replies: false,
    };
    loop {
        let (commands, caller) = tokio::select! {
            biased;
            // A reply without a command would be taken for the reply to the next one.
            reply = reader.next() => {
                return Some(match reply {
                    Ok(Value::ServerError(error)) => LinkFault::Unavailable(describe(&error)),
                    Ok(_) => reader.fault(&resp::invalid()),
                    Err(error) => reader.fault(&error),
                });
            }
            request = requests.recv() => request?,
        };
        if caller.is_closed() {
            continue;
        }
        let writing = async {
            for command in &commands {
                writer.write_all(command).await?;
            }
            writer.flush().await
        };
        let reading = async {
            let mut replies = Vec::with_capacity(commands.len());
            while replies.len() < commands.len() {
                replies.push(reader.next().await?);
            }
            Ok(replies)
        };
        // Read while writing: a proxy can stop reading commands until its replies are read.
        let result = tokio::try_join!(biased; reading, writing);
        let result = result
            .map(|(replies, ())| replies)
            .map_err(|error| reader.fault(&error));
        let fault = result.as_ref().err().cloned();
        // The caller may have given up.
        let _ = caller.send(result);
        if fault.is_some() {
            return fault;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, DuplexStream};

    use super::*;

    /// A socket, and the other end of its pipe, which has room for 64 bytes.
    fn connected() -> (RedisSocket, DuplexStream) {
        let (ours, theirs) = tokio::io::duplex(64);
        (RedisSocket::new(ours), theirs)
    }

    /// Sends each byte back, so a "command" is its own reply.
    fn echo(server: DuplexStream) -> AbortOnDropHandle<io::Result<u64>> {
        let (mut reader, mut writer) = tokio::io::split(server);
        let copying = async move { tokio::io::copy(&mut reader, &mut writer).await };
        AbortOnDropHandle::new(tokio::spawn(copying))
    }

    fn numbers(all: std::ops::Range<i64>) -> Vec<Bytes> {
        all.map(|number| format!(":{number}\r\n").into()).collect()
    }

    #[tokio::test]
    async fn replies_are_read_while_commands_are_written() {
        let (socket, server) = connected();
        let _server = echo(server);
        let replies = socket.exchange(numbers(0..20_000)).await.unwrap();
        assert!(replies.into_iter().eq((0..20_000).map(Value::Int)));
    }

    #[tokio::test]
    async fn a_cancelled_call_does_not_leave_its_reply_for_the_next_call() {
        let (socket, mut server) = connected();
        let mut written = [0; 4];
        tokio::select! {
            _ = socket.exchange(numbers(1..2)) => panic!("the server has not replied"),
            read = server.read_exact(&mut written) => read.unwrap(),
        };
        server.write_all(&written).await.unwrap();
        let _server = echo(server);
        assert_eq!(
            socket.exchange(numbers(2..3)).await.unwrap(),
            [Value::Int(2)]
        );
    }

    #[tokio::test]
    async fn a_call_that_is_cancelled_before_its_turn_is_not_sent() {
        let (socket, mut server) = connected();
        assert!(socket.exchange(numbers(1..2)).now_or_never().is_none());
        let mut written = [0; 4];
        tokio::select! {
            _ = socket.exchange(numbers(2..3)) => panic!("the server has not replied"),
            read = server.read_exact(&mut written) => read.unwrap(),
        };
        assert_eq!(&written, b":2\r\n");
    }

    #[tokio::test]
    async fn each_call_after_a_close_says_why_the_connection_has_ended() {
        for (last_bytes, expected) in [
            ("$9\r\ncut", "the server has closed the connection"),
            ("-ERR too long\r\n", "its last answer was: ERR too long"),
            ("HTTP/1.1 400", "an answer that Redis does not send"),
        ] {
            let (socket, mut server) = connected();
            let closing = async move {
                server.read_exact(&mut [0; 8]).await.unwrap();
                server.write_all(last_bytes.as_bytes()).await.unwrap();
            };
            let (first, ()) = tokio::join!(socket.exchange(numbers(0..2)), closing);
            for result in [first, socket.exchange(numbers(0..1)).await] {
                let fault = result.unwrap_err().to_string();
                assert!(fault.contains(expected), "{fault}");
            }
        }
    }

    #[tokio::test]
    async fn a_reply_without_a_command_ends_the_connection() {
        let (socket, mut server) = connected();
        server
            .write_all(b"-DENIED protected mode\r\n")
            .await
            .unwrap();
        let fault = socket.exchange(numbers(0..1)).await.unwrap_err();
        assert!(
            fault.to_string().ends_with("DENIED protected mode"),
            "{fault}"
        );
    }
}
