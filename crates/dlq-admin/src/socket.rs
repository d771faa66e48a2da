//! The admin API on a Unix socket in the data folder, for commands on the same machine.
//!
//! It needs no token. The operating system says who connects, and only the user of the bridge and root
//! get an answer.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use axum::Router;
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::auth::Principal;
use crate::listener::answer;

const FILE: &str = "admin.sock";
/// The longest path in the address of a socket, on macOS. Linux has 107 bytes.
const MAX_PATH_BYTES: usize = 103;
/// Further clients wait until a connection has ended.
const MAX_CONNECTIONS: usize = 64;
/// The pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(200);

/// The socket of a running bridge. Dropping it removes the file.
#[derive(Debug)]
pub struct AdminSocket {
    listener: UnixListener,
    path: PathBuf,
}

impl AdminSocket {
    /// The file of the socket in a data folder.
    pub fn path(data_dir: &Path) -> PathBuf {
        data_dir.join(FILE)
    }

    /// Listens in `data_dir`. The socket of a killed bridge is replaced.
    ///
    /// # Errors
    /// The folder cannot be written, its file system has no sockets, or another bridge listens there.
    pub fn bind(data_dir: &Path) -> io::Result<Self> {
        let (path, address) = (Self::path(data_dir), SocketAddress::of(data_dir)?);
        if std::os::unix::net::UnixStream::connect(&address.path).is_ok() {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let socket = Self {
            listener: UnixListener::bind(&address.path)?,
            path,
        };
        fs::set_permissions(&socket.path, Permissions::from_mode(0o600))?;
        Ok(socket)
    }

    /// Connects to the bridge that uses `data_dir`.
    ///
    /// # Errors
    /// No bridge runs there, or the socket belongs to another user.
    pub async fn connect(data_dir: &Path) -> io::Result<UnixStream> {
        let address = SocketAddress::of(data_dir)?;
        UnixStream::connect(&address.path).await
    }

    /// Answers with `routes` until `stop` is cancelled, and then waits up to `grace` for running
    /// requests.
    pub(crate) async fn serve(
        self,
        routes: impl Fn(Principal) -> Router,
        stop: CancellationToken,
        grace: Duration,
    ) {
        let mut connections = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                () = stop.cancelled() => break,
                Some(_) = connections.join_next() => continue,
                accepted = self.listener.accept(), if connections.len() < MAX_CONNECTIONS => accepted,
            };
            match accepted.and_then(|(stream, _)| Ok((stream.peer_cred()?.uid(), stream))) {
                // The mode of the file is set only after it exists, so it is not enough.
                Ok((uid, stream)) => {
                    if let Some(who) = Principal::of_socket(uid) {
                        connections.spawn(answer(stream, routes(who), stop.clone()));
                    }
                }
                Err(error) => {
                    warn!(event = "accept_failed", address = FILE, %error, "a connection could not be accepted");
                    sleep(ACCEPT_PAUSE).await;
                }
            }
        }
        drop(self);
        // Connections that are still open then end with the set.
        let _ = timeout(grace, async {
            while connections.join_next().await.is_some() {}
        })
        .await;
    }
}

impl Drop for AdminSocket {
    fn drop(&mut self) {
        // A file that stays does no harm: the next start replaces it.
        let _ = fs::remove_file(&self.path);
    }
}

/// A path to the socket that is short enough for its address.
struct SocketAddress {
    path: PathBuf,
    /// The path may lead through this open folder.
    _folder: Option<File>,
}

impl SocketAddress {
    fn of(data_dir: &Path) -> io::Result<Self> {
        let path = AdminSocket::path(data_dir);
        if path.as_os_str().len() <= MAX_PATH_BYTES {
            return Ok(Self {
                path,
                _folder: None,
            });
        }
        let folder = File::open(data_dir)?;
        Ok(Self {
            path: format!("/proc/self/fd/{}/{FILE}", folder.as_raw_fd()).into(),
            _folder: Some(folder),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_socket_of_a_running_bridge_is_not_taken() {
        let folder = tempfile::tempdir().unwrap();
        let _first = AdminSocket::bind(folder.path()).unwrap();
        let second = AdminSocket::bind(folder.path()).unwrap_err();
        assert_eq!(second.kind(), io::ErrorKind::AddrInUse);
        AdminSocket::connect(folder.path()).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_client_loses_its_connection() {
        let (_client, server) = tokio::io::duplex(64);
        let serving = answer(server, Router::new(), CancellationToken::new());
        timeout(Duration::from_secs(60), serving).await.unwrap();
    }
}
