//! A real PgBouncer in front of a server.

use std::ffi::OsStr;
use std::fs;
use std::process::Stdio;

use tokio::net::TcpStream;
use tokio::process::Child;

use super::{Postgres, TIMEOUT, own, unprivileged};
use crate::port::PortLease;
use crate::program::require_program;
use crate::wait::wait_for;

/// A pooler in transaction mode with a single connection to the server, which all its clients
/// share. It needs no password, and is stopped on drop.
#[derive(Debug)]
pub struct PgBouncer {
    port: PortLease,
    _child: Child,
}

impl PgBouncer {
    /// Starts a pooler for the database of `server`.
    ///
    /// # Panics
    /// If it is not installed or does not start.
    pub async fn start(server: &Postgres) -> Self {
        let (port, folder) = (PortLease::take(), server.folder.path());
        let (user, database) = (Postgres::USER, Postgres::DATABASE);
        let settings = format!(
            "[databases]\n{database} = host={} port={} user={user}\n\
             [pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {}\nunix_socket_dir =\n\
             auth_type = any\npool_mode = transaction\ndefault_pool_size = 1\n",
            folder.display(),
            server.port(),
            port.port()
        );
        let file = folder.join("pgbouncer.ini");
        fs::write(&file, settings).expect("the folder is writable");
        own(&file);
        let program = require_program("pgbouncer");
        let mut command = unprivileged(&program);
        command.arg("--quiet").arg(file).stdin(Stdio::null());
        let child = command.kill_on_drop(true).spawn();
        let child = child.expect("pgbouncer can be executed");
        wait_for("PgBouncer listens", TIMEOUT, async || {
            TcpStream::connect(("127.0.0.1", port.port())).await.ok()
        })
        .await;
        Self {
            port,
            _child: child,
        }
    }

    /// The URL of the database behind the pooler.
    pub fn url(&self) -> String {
        let (user, database) = (Postgres::USER, Postgres::DATABASE);
        format!(
            "postgres://{user}@127.0.0.1:{}/{database}",
            self.port.port()
        )
    }

    /// Runs a statement as another client of the pooler of `server`.
    pub async fn sql(&self, server: &Postgres, statement: &str) -> String {
        let url = self.url();
        let options = [
            "--no-psqlrc",
            "--tuples-only",
            "--no-align",
            &url,
            "--command",
        ];
        server.run("psql", options.map(OsStr::new), statement).await
    }
}
