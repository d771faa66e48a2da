//! A real PostgreSQL server in its own folder.

mod pooler;

use std::ffi::OsStr;
use std::fs::{self, OpenOptions, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use bridge_test_programs::require_program;
use rustix::process::{Pid, Signal as Number, kill_process};
use tempfile::TempDir;
use tokio::process::{Child, Command};
use tokio::time::timeout;

pub use self::pooler::PgBouncer;
use crate::certificates::CertifiedKeyFiles;
use crate::port::PortLease;
use crate::signal::{self, Signal};
use crate::wait::wait_for;

/// How long a server may take to start or to stop.
const TIMEOUT: Duration = Duration::from_secs(60);
const SUPERUSER: &str = "postgres";
/// The id of the user `nobody`, and of its group.
const NOBODY: u32 = 65534;

/// A running PostgreSQL with the database [`Postgres::DATABASE`]. Its owner is the user
/// [`Postgres::USER`] with the password [`Postgres::PASSWORD`]. It is stopped on drop.
///
/// PostgreSQL refuses to run as root. So if the test runs as root, the server runs as the user
/// `nobody`.
#[derive(Debug)]
pub struct Postgres {
    lease: PortLease,
    folder: TempDir,
    child: Option<Child>,
    tls: bool,
    /// Settings besides the usual ones.
    settings: Vec<(String, String)>,
}

impl Postgres {
    /// The database.
    pub const DATABASE: &str = "bridge";
    /// The owner of the database.
    pub const USER: &str = "bridge";
    /// The password of the owner. It is required over TCP.
    pub const PASSWORD: &str = "sesame & öffne/dich";

    /// Starts a server that listens on 127.0.0.1 and at a Unix socket.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn start() -> Self {
        Self::prepare(None).await
    }

    /// Starts a server with TLS.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn start_with_tls(server: &CertifiedKeyFiles) -> Self {
        Self::prepare(Some(server)).await
    }

    async fn prepare(tls: Option<&CertifiedKeyFiles>) -> Self {
        let folder = tempfile::Builder::new()
            .prefix("bridge-postgres-")
            .tempdir()
            .expect("a temporary folder");
        let mut server = Self {
            lease: PortLease::take(),
            folder,
            child: None,
            tls: tls.is_some(),
            settings: Vec::new(),
        };
        own(server.folder.path());
        let password_file = server.folder.path().join("password");
        fs::write(&password_file, Self::PASSWORD).expect("the folder is writable");
        own(&password_file);
        if let Some(identity) = tls {
            for (from, to) in [
                (&identity.certificate, "tls.crt"),
                (&identity.key, "tls.key"),
            ] {
                let to = server.folder.path().join(to);
                fs::copy(from, &to).expect("the certificate can be copied");
                fs::set_permissions(&to, Permissions::from_mode(0o600)).expect("it is ours");
                own(&to);
            }
        }
        let data = server.data();
        let initdb = [
            OsStr::new("--pgdata"),
            data.as_os_str(),
            OsStr::new("--username=postgres"),
            OsStr::new("--auth-local=trust"),
            OsStr::new("--auth-host=scram-sha-256"),
            OsStr::new("--encoding=UTF8"),
            OsStr::new("--locale=C"),
            OsStr::new("--no-sync"),
            OsStr::new("--wal-segsize=1"),
        ];
        server.run("initdb", initdb, "").await;
        server.launch().await;
        let (user, database) = (Self::USER, Self::DATABASE);
        let password = Self::PASSWORD.replace('\'', "''");
        server
            .sql_in(
                "postgres",
                &format!("CREATE USER {user} PASSWORD '{password}'"),
            )
            .await;
        server
            .sql_in(
                "postgres",
                &format!("CREATE DATABASE {database} OWNER {user}"),
            )
            .await;
        server
    }

    /// Starts a server that follows this one. It has all data, and becomes independent with
    /// [`Postgres::promote`].
    ///
    /// # Panics
    /// If it does not start; the message contains its log.
    pub async fn follower(&self) -> Self {
        let follower = Self {
            lease: PortLease::take(),
            folder: tempfile::Builder::new()
                .prefix("bridge-postgres-")
                .tempdir()
                .expect("a temporary folder"),
            child: None,
            tls: false,
            settings: Vec::new(),
        };
        own(follower.folder.path());
        fs::copy(self.password_file(), follower.password_file()).expect("the folder is writable");
        let (port, data) = (self.port().to_string(), follower.data());
        let copy = [
            OsStr::new("--host"),
            self.folder.path().as_os_str(),
            OsStr::new("--port"),
            OsStr::new(&port),
            OsStr::new("--username"),
            OsStr::new(SUPERUSER),
            OsStr::new("--checkpoint=fast"),
            OsStr::new("--write-recovery-conf"),
            OsStr::new("--pgdata"),
            data.as_os_str(),
        ];
        let mut follower = follower;
        follower.run("pg_basebackup", copy, "").await;
        follower.launch().await;
        follower
    }

    /// Makes a follower independent, so that it accepts changes.
    pub async fn promote(&self) {
        self.sql("SELECT pg_promote()").await;
    }

    /// Makes a backup with `pg_dump`, for [`Postgres::restore`].
    pub async fn back_up(&self) {
        self.run_client(
            "pg_dump",
            Self::DATABASE,
            &["--format=custom", "--file"],
            "dump",
        )
        .await;
    }

    /// The whole database as statements for [`Postgres::sql`].
    pub async fn dump(&self) -> String {
        let dump = self
            .run_client("pg_dump", Self::DATABASE, &[], "--inserts")
            .await;
        // Leave out comments, commands of psql, and settings that other versions may not know.
        let is_needed = |line: &&str| {
            !line.is_empty() && !["--", "\\", "SET "].iter().any(|it| line.starts_with(it))
        };
        dump.lines()
            .filter(is_needed)
            .flat_map(|line| [line, "\n"])
            .collect()
    }

    /// Replaces the database with its backup. Clients lose their connections.
    pub async fn restore(&self) {
        let (user, database) = (Self::USER, Self::DATABASE);
        self.sql(&format!("CREATE DATABASE restored OWNER {user}"))
            .await;
        self.run_client("pg_restore", "restored", &[], "dump").await;
        for statement in [
            format!("DROP DATABASE {database} WITH (FORCE)"),
            format!("ALTER DATABASE restored RENAME TO {database}"),
        ] {
            self.sql_in("postgres", &statement).await;
        }
    }

    /// `url` with the ports of this server and of `other`.
    pub fn url_with(&self, other: &Self) -> String {
        let (first, second) = (self.port(), other.port());
        let ports = format!(":{first},127.0.0.1:{second}");
        self.url().replace(&format!(":{first}"), &ports)
    }

    /// Restarts a server that has TLS. Then a client on TCP needs its password, and a certificate
    /// for its user name from this authority.
    ///
    /// # Panics
    /// If the files cannot be written.
    pub async fn require_client_certificates(&mut self, authority: &Path) {
        let rules =
            "local all all trust\nhostssl all all all scram-sha-256 clientcert=verify-full\n";
        fs::write(self.data().join("pg_hba.conf"), rules).expect("the folder is writable");
        let copy = self.data().join("clients.crt");
        fs::copy(authority, &copy).expect("the certificate can be copied");
        own(&copy);
        self.set("ssl_ca_file", "clients.crt").await;
    }

    /// Restarts the server, which then asks nobody but the user `rotating` for a password.
    ///
    /// # Panics
    /// If its file cannot be written.
    pub async fn require_no_password(&mut self) {
        let rules = "local all all trust\nhost all rotating 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n";
        fs::write(self.data().join("pg_hba.conf"), rules).expect("the file is writable");
        self.restart().await;
    }

    /// Restarts the server with this setting as well.
    pub async fn set(&mut self, name: &str, value: &str) {
        self.settings.push((name.to_owned(), value.to_owned()));
        self.restart().await;
    }

    /// The port on 127.0.0.1. It stays the same for the life of the server.
    pub const fn port(&self) -> u16 {
        self.lease.port()
    }

    /// `postgres://bridge@127.0.0.1:<port>/bridge`
    pub fn url(&self) -> String {
        format!(
            "postgres://{}@127.0.0.1:{}/{}",
            Self::USER,
            self.port(),
            Self::DATABASE
        )
    }

    /// `postgres://<user>@<folder of the socket>:<port>/bridge`. This connection needs no password.
    pub fn socket_url(&self, user: &str) -> String {
        let folder = self.folder.path().display().to_string();
        let folder = folder.replace('/', "%2F");
        format!(
            "postgres://{user}@{folder}:{}/{}",
            self.port(),
            Self::DATABASE
        )
    }

    /// A file with the owner's password.
    pub fn password_file(&self) -> PathBuf {
        self.folder.path().join("password")
    }

    /// Runs a statement as superuser. Returns the result, one line for each row.
    ///
    /// # Panics
    /// If the statement fails.
    pub async fn sql(&self, statement: &str) -> String {
        self.sql_in(Self::DATABASE, statement).await
    }

    async fn sql_in(&self, database: &str, statement: &str) -> String {
        let options = [
            "--no-psqlrc",
            "--quiet",
            "--tuples-only",
            "--no-align",
            "--set=ON_ERROR_STOP=1",
            "--command",
        ];
        self.run_client("psql", database, &options, statement).await
    }

    /// Runs a program that connects to `database` as superuser.
    async fn run_client(
        &self,
        program: &str,
        database: &str,
        options: &[&str],
        last: &str,
    ) -> String {
        let (folder, port) = (
            self.folder.path().display().to_string(),
            self.port().to_string(),
        );
        let login = [
            "--host",
            &folder,
            "--port",
            &port,
            "--username",
            SUPERUSER,
            "--dbname",
            database,
        ];
        let arguments = login.iter().chain(options).map(OsStr::new);
        self.run(program, arguments, last).await
    }

    /// The whole log of the server.
    pub fn log(&self) -> String {
        let bytes = fs::read(self.folder.path().join("log")).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Stops the server properly, even if clients are connected.
    pub async fn stop(&mut self) {
        self.end(Signal::INT).await;
    }

    /// Ends the server as a crash would: connected clients get no message.
    pub async fn kill(&mut self) {
        self.end(Signal::QUIT).await;
    }

    /// Halts the server with all its processes: connections stay open, and nothing answers.
    ///
    /// # Panics
    /// If it is not running.
    pub fn pause(&self) {
        self.send_to_all(Signal::STOP);
    }

    /// Resumes a halted server.
    ///
    /// # Panics
    /// If it is not running.
    pub fn resume(&self) {
        self.send_to_all(Signal::CONT);
    }

    /// Starts the server again on the same port and with its data. Stops it first if it runs.
    ///
    /// # Panics
    /// If it does not start; the message contains its log.
    pub async fn restart(&mut self) {
        if self.child.is_some() {
            self.stop().await;
        }
        self.launch().await;
    }

    fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    async fn launch(&mut self) {
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.folder.path().join("log"))
            .expect("the log is writable");
        let mut command = command("postgres");
        command.arg("-D").arg(self.data());
        let port = self.port().to_string();
        let folder = self.folder.path().display().to_string();
        for (name, value) in [
            ("listen_addresses", "127.0.0.1"),
            ("port", &port),
            ("unix_socket_directories", &folder),
            ("shared_buffers", "16MB"),
            ("max_connections", "60"),
            // The data survives the end of the processes even without fsync, and no test cuts the
            // power.
            ("fsync", "off"),
            ("log_min_messages", "info"),
            ("autovacuum", "off"),
        ] {
            command.arg("-c").arg(format!("{name}={value}"));
        }
        // Of two values for one setting, the later one counts.
        for (name, value) in &self.settings {
            command.arg("-c").arg(format!("{name}={value}"));
        }
        if self.tls {
            for (name, file) in [("ssl_cert_file", "tls.crt"), ("ssl_key_file", "tls.key")] {
                command.arg("-c").arg(format!("{name}={folder}/{file}"));
            }
            command.arg("-c").arg("ssl=on");
        }
        let child = command
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("the log can be written twice"))
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .unwrap_or_else(|error| panic!("postgres cannot be executed: {error}"));
        self.child = Some(child);
        wait_for("PostgreSQL starts", TIMEOUT, async || {
            let status = self.child.as_mut().and_then(|child| child.try_wait().ok());
            assert!(
                !matches!(status, Some(Some(_))),
                "PostgreSQL ended:\n{}",
                self.log()
            );
            // Use the status that the server writes itself: it accepts connections before it can
            // answer them.
            let pid_file = fs::read_to_string(self.data().join("postmaster.pid")).ok()?;
            let status = pid_file.lines().nth(7)?.trim();
            // A follower says `standby`.
            matches!(status, "ready" | "standby").then_some(())
        })
        .await;
    }

    async fn end(&mut self, how: Signal) {
        let Some(mut child) = self.child.take() else {
            return;
        };
        signal::send(&child, how);
        match timeout(TIMEOUT, child.wait()).await {
            Ok(ended) => drop(ended.expect("the child can be waited for")),
            Err(elapsed) => panic!("PostgreSQL does not stop, {elapsed}:\n{}", self.log()),
        }
    }

    /// Sends a signal to all processes of the server. They are not in one process group.
    fn send_to_all(&self, signal: Signal) {
        let child = self.child.as_ref().expect("PostgreSQL is running");
        signal::send(child, signal);
        let parent = child.id().expect("PostgreSQL is running");
        for pid in children_of(parent) {
            // Ignore errors: the process may have just ended.
            let _ = kill_process(pid, signal);
        }
    }

    async fn run(
        &self,
        program: &str,
        arguments: impl IntoIterator<Item = &OsStr>,
        last: &str,
    ) -> String {
        let mut command = command(program);
        command.args(arguments).current_dir(self.folder.path());
        if !last.is_empty() {
            command.arg(last);
        }
        let output = command.stdin(Stdio::null()).kill_on_drop(true).output();
        let output = timeout(TIMEOUT, output)
            .await
            .unwrap_or_else(|_| panic!("{program} does not end"))
            .unwrap_or_else(|error| panic!("{program} cannot be executed: {error}"));
        assert!(
            output.status.success(),
            "{program} failed: {}\n{}",
            String::from_utf8_lossy(&output.stderr),
            self.log()
        );
        String::from_utf8_lossy(&output.stdout)
            .trim_end()
            .to_owned()
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        let Some(mut child) = self.child.take() else {
            return;
        };
        // The child processes end with the server only if it is asked to stop. SIGQUIT does this
        // without delay.
        let id = child.id().and_then(|id| i32::try_from(id).ok());
        let Some(pid) = id.and_then(Pid::from_raw) else {
            return;
        };
        for pid in children_of(pid.as_raw_nonzero().get().unsigned_abs()) {
            let _ = kill_process(pid, Number::CONT);
        }
        let _ = kill_process(pid, Number::CONT);
        let _ = kill_process(pid, Number::QUIT);
        let end = Instant::now() + Duration::from_secs(10);
        while matches!(child.try_wait(), Ok(None)) && Instant::now() < end {
            std::thread::yield_now();
        }
    }
}

/// A command for a program of PostgreSQL. If the test runs as root, the command runs as another
/// user, because PostgreSQL refuses to run as root.
fn command(name: &str) -> Command {
    unprivileged(&require_program(name))
}

fn unprivileged(program: &Path) -> Command {
    let mut command = Command::new(program);
    if let Some((user, group)) = server_user() {
        let is_open = |path: &Path| fs::metadata(path).is_ok_and(|it| it.mode() & 0o001 != 0);
        assert!(
            program.ancestors().all(is_open),
            "this server refuses to run as root, and no other user can reach {}: \
             run the tests as an ordinary user, or move the checkout",
            program.display()
        );
        command.uid(user).gid(group);
    }
    command.env("LC_ALL", "C");
    command
}

/// Makes the user of the server the owner of the file.
fn own(path: &Path) {
    if let Some((user, group)) = server_user() {
        chown(path, Some(user), Some(group)).expect("root may give files away");
    }
}

/// The user and group of the server if the test runs as root.
fn server_user() -> Option<(u32, u32)> {
    rustix::process::geteuid()
        .is_root()
        .then_some((NOBODY, NOBODY))
}

/// The processes with this parent.
fn children_of(parent: u32) -> Vec<Pid> {
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let ids = processes.filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok());
    ids.filter(|id| {
        let stat = fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default();
        // The format is `pid (name) state ppid …`, and the name may contain any characters.
        let rest = stat.rsplit_once(") ").map(|(_, rest)| rest);
        let found = rest.and_then(|rest| rest.split(' ').nth(1));
        found.and_then(|found| found.parse().ok()) == Some(parent)
    })
    .filter_map(Pid::from_raw)
    .collect()
}
