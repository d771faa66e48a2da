//! Opens the socket to one host. The library would do this itself, but then nothing could limit what it reads (I34).

use std::io;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpStream, UnixStream};
use tokio_postgres::Config;
use tokio_postgres::config::Host;
use tokio_util::either::Either;

/// Connects to the one host of `config`, whose address is already looked up, with the options of the URL. Without
/// `tcp_user_timeout` there, it is `within`.
pub(crate) async fn open(
    config: &Config,
    within: Duration,
) -> io::Result<Either<TcpStream, UnixStream>> {
    let port = config.get_ports().first().copied().unwrap_or(5_432);
    let ip = match (config.get_hostaddrs(), config.get_hosts()) {
        ([ip], _) => *ip,
        (_, [Host::Unix(folder)]) => {
            let socket = UnixStream::connect(folder.join(format!(".s.PGSQL.{port}")));
            return socket.await.map(Either::Right);
        }
        _ => return Err(io::Error::other("the host has no address")),
    };
    let limit = config.get_connect_timeout().copied().unwrap_or(within);
    let stream = tokio::time::timeout(limit, TcpStream::connect((ip, port))).await;
    let stream =
        stream.map_err(|_| io::Error::new(io::ErrorKind::TimedOut, "connection timed out"))??;
    stream.set_nodelay(true)?;
    let socket = SockRef::from(&stream);
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(
        config.get_tcp_user_timeout().copied().unwrap_or(within),
    ))?;
    if config.get_keepalives() {
        let mut keepalive = TcpKeepalive::new().with_time(config.get_keepalives_idle());
        if let Some(interval) = config.get_keepalives_interval() {
            keepalive = keepalive.with_interval(interval);
        }
        if let Some(retries) = config.get_keepalives_retries() {
            keepalive = keepalive.with_retries(retries);
        }
        socket.set_tcp_keepalive(&keepalive)?;
    }
    Ok(Either::Left(stream))
}
