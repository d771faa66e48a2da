//! Runs a program under test.

mod metrics;

use std::ffi::{OsStr, OsString};
use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use bridge_test_programs::EXECUTABLE_VARIABLE;
use tempfile::TempDir;
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep, timeout};

pub use metrics::{MetricSample, ScrapedMetrics};

use crate::http;
use crate::signal::{self, Signal};
use crate::wait::wait_for;

/// How long the process may take until it is ready, and until it ends.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between two checks whether it is ready.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The path of `mqtt-bridge` with all features, for the tests of a plugin.
///
/// Cargo builds an executable only for the tests of its own package. So `cargo xtask test` builds it, and
/// names it in [`EXECUTABLE_VARIABLE`]. A file that is only found in `target` could be out of date.
pub fn executable() -> &'static str {
    static PATH: OnceLock<String> = OnceLock::new();
    PATH.get_or_init(|| {
        std::env::var(EXECUTABLE_VARIABLE)
            .expect("this test needs a new build of mqtt-bridge: run `cargo xtask test NAME`")
    })
}

/// The command to run; created by [`BridgeProcess::builder`].
#[derive(Debug, Clone)]
#[must_use = "a builder starts nothing before `start` or `spawn`"]
pub struct BridgeProcessBuilder {
    program: PathBuf,
    args: Vec<OsString>,
    envs: Vec<(OsString, OsString)>,
    monitor_port: Option<u16>,
    ready_path: String,
}

impl BridgeProcessBuilder {
    /// Adds an argument.
    pub fn arg(mut self, arg: impl AsRef<OsStr>) -> Self {
        self.args.push(arg.as_ref().to_owned());
        self
    }

    /// Adds several arguments.
    pub fn args<A: AsRef<OsStr>>(mut self, args: impl IntoIterator<Item = A>) -> Self {
        let args = args.into_iter();
        self.args.extend(args.map(|arg| arg.as_ref().to_owned()));
        self
    }

    /// Adds an environment variable.
    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Self {
        let (name, value) = (name.as_ref().to_owned(), value.as_ref().to_owned());
        self.envs.push((name, value));
        self
    }

    /// The port of the process's monitor on 127.0.0.1. Its configuration has to contain the same
    /// port.
    pub fn monitor_port(mut self, port: u16) -> Self {
        self.monitor_port = Some(port);
        self
    }

    /// The path that says whether the process is ready, instead of `/readyz?level=subscribed`.
    pub fn ready_path(mut self, path: impl Into<String>) -> Self {
        self.ready_path = path.into();
        self
    }

    /// Starts the process and waits until it is ready.
    ///
    /// # Panics
    /// If no monitor port is set, or the process ends or is not ready within a minute; the message
    /// contains its output.
    pub async fn start(self) -> BridgeProcess {
        let mut process = self.spawn();
        process.ready().await;
        process
    }

    /// Starts the process and returns at once.
    ///
    /// # Panics
    /// If it cannot be executed.
    pub fn spawn(self) -> BridgeProcess {
        let mut process = BridgeProcess {
            command: self,
            folder: tempfile::Builder::new()
                .prefix("bridge-process-")
                .tempdir()
                .expect("a temporary folder"),
            child: None,
        };
        process.launch();
        process
    }
}

/// A running program. It is killed on drop.
#[derive(Debug)]
pub struct BridgeProcess {
    command: BridgeProcessBuilder,
    folder: TempDir,
    child: Option<Child>,
}

impl BridgeProcess {
    /// Runs `program`. Pass `env!("CARGO_BIN_EXE_mqtt-bridge")` in the crate of the binary, and
    /// [`executable`] elsewhere.
    pub fn builder(program: impl AsRef<Path>) -> BridgeProcessBuilder {
        BridgeProcessBuilder {
            program: program.as_ref().to_owned(),
            args: Vec::new(),
            envs: Vec::new(),
            monitor_port: None,
            ready_path: "/readyz?level=subscribed".to_owned(),
        }
    }

    /// Waits until the process reports that it is ready.
    ///
    /// # Panics
    /// If no monitor port is set, or the process ends or is not ready within a minute; the message
    /// contains its output.
    pub async fn ready(&mut self) {
        let port = self.monitor_port();
        let path = self.command.ready_path.clone();
        let end = Instant::now() + TIMEOUT;
        loop {
            let answer = http::get(port, &path).await;
            if matches!(&answer, Ok(answer) if answer.status == 200) {
                return;
            }
            let ended = self.try_wait();
            assert!(
                ended.is_none() && Instant::now() < end,
                "the process is not ready; ended: {ended:?}; latest answer: {answer:?}\n{}",
                self.output()
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Gets `path` from the monitor.
    ///
    /// # Errors
    ///
    /// Fails if the monitor does not listen, does not answer in time, or does not answer with HTTP.
    /// A status other than 200 is not an error.
    pub async fn get(&self, path: &str) -> std::io::Result<http::Response> {
        http::get(self.monitor_port(), path).await
    }

    /// The current metrics.
    ///
    /// # Panics
    /// If the monitor does not answer with metrics.
    pub async fn metrics(&self) -> ScrapedMetrics {
        // The monitor waits this long for a request. A test with many scenarios on one thread can take longer to
        // send it, and then asks again.
        const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
        let began = Instant::now();
        let answer = match self.get("/metrics").await {
            Err(error)
                if error.kind() == std::io::ErrorKind::Other
                    && began.elapsed() >= REQUEST_TIMEOUT =>
            {
                self.get("/metrics").await
            }
            answer => answer,
        };
        let answer = answer.expect("the monitor answers");
        assert_eq!(answer.status, 200, "{}", answer.body);
        ScrapedMetrics::parse(&answer.body).unwrap_or_else(|line| panic!("not a metric: {line:?}"))
    }

    /// The metrics of a process that was just started, as soon as there are any.
    ///
    /// # Panics
    /// If the process ends before that, or has no metrics within a minute; the message contains its
    /// output.
    pub async fn first_metrics(&mut self) -> ScrapedMetrics {
        wait_for("the monitor answers", TIMEOUT, async || {
            if let Some(status) = self.try_wait() {
                panic!("the process has ended: {status}\n{}", self.output());
            }
            let answer = self.get("/metrics").await.ok()?;
            ScrapedMetrics::parse(&answer.body).ok()
        })
        .await
    }

    /// The process id while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().and_then(Child::id)
    }

    /// Asks the process to stop properly (SIGTERM).
    pub fn sigterm(&self) {
        signal::send(self.running(), Signal::TERM);
    }

    /// Asks the process to stop properly, like Ctrl-C (SIGINT).
    pub fn sigint(&self) {
        signal::send(self.running(), Signal::INT);
    }

    /// Asks the process to read its configuration again, like a supervisor (SIGHUP).
    pub fn sighup(&self) {
        signal::send(self.running(), Signal::HUP);
    }

    /// Halts the process (SIGSTOP).
    pub fn pause(&self) {
        signal::send(self.running(), Signal::STOP);
    }

    /// Resumes a halted process (SIGCONT).
    pub fn resume(&self) {
        signal::send(self.running(), Signal::CONT);
    }

    /// Kills the process (SIGKILL) and waits until it is gone.
    pub async fn kill(&mut self) -> ExitStatus {
        self.wait_for_log();
        signal::send(self.running(), Signal::KILL);
        self.wait().await
    }

    /// Waits until the process has ended.
    ///
    /// # Panics
    /// If it does not end within a minute; the message contains its output.
    pub async fn wait(&mut self) -> ExitStatus {
        let child = self.child.as_mut().expect("the process runs");
        let Ok(status) = timeout(TIMEOUT, child.wait()).await else {
            panic!(
                "the process still runs after {TIMEOUT:?}:\n{}",
                self.output()
            );
        };
        self.child = None;
        status.expect("the child can be waited for")
    }

    /// The exit status of the process, if it has ended.
    pub fn try_wait(&mut self) -> Option<ExitStatus> {
        let child = self.child.as_mut()?;
        child.try_wait().expect("the child can be waited for")
    }

    /// Runs the same command again, after the process has ended.
    ///
    /// # Panics
    /// If the process still runs.
    pub fn relaunch(&mut self) {
        assert!(self.child.is_none(), "the process still runs");
        self.launch();
    }

    /// The standard output of all launches.
    pub fn stdout(&self) -> String {
        self.read("stdout")
    }

    /// The standard error of all launches.
    pub fn stderr(&self) -> String {
        self.wait_for_log();
        self.read("stderr")
    }

    /// Waits until the thread that writes the log of the bridge is idle. Then a test that has seen
    /// an effect also finds the lines that were logged before it.
    fn wait_for_log(&self) {
        let tasks = self
            .pid()
            .and_then(|pid| fs::read_dir(format!("/proc/{pid}/task")).ok());
        let began = Instant::now();
        let busy = |stat: String| stat.contains("(log) R") || stat.contains("(log) D");
        for task in tasks.into_iter().flatten().flatten() {
            while fs::read_to_string(task.path().join("stat")).is_ok_and(busy)
                && began.elapsed() < Duration::from_secs(1)
            {
                std::thread::yield_now();
            }
        }
    }

    /// The highest memory use so far in MiB, without the pages of the program file, of which a debug build has many.
    pub fn peak_memory_mib(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid().unwrap())).unwrap();
        let kib = |name| -> u64 {
            let line = status.lines().find_map(|line| line.strip_prefix(name));
            line.unwrap()
                .trim()
                .trim_end_matches(" kB")
                .parse()
                .unwrap()
        };
        (kib("VmHWM:") - kib("RssFile:")) >> 10
    }

    /// Both outputs, for an error message.
    pub fn output(&self) -> String {
        format!(
            "--- stdout\n{}\n--- stderr\n{}",
            self.stdout(),
            self.stderr()
        )
    }

    fn launch(&mut self) {
        let command = &self.command;
        let child = Command::new(&command.program)
            .args(&command.args)
            .envs(command.envs.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(self.append("stdout"))
            .stderr(self.append("stderr"))
            .kill_on_drop(true)
            .spawn();
        let program = command.program.display();
        self.child =
            Some(child.unwrap_or_else(|error| panic!("cannot execute {program}: {error}")));
    }

    /// The output goes to a file and not to a pipe, because a process blocks if nobody reads its
    /// pipe.
    fn append(&self, name: &str) -> fs::File {
        let path = self.folder.path().join(name);
        let opened = OpenOptions::new().create(true).append(true).open(path);
        opened.expect("the output's file is writable")
    }

    fn read(&self, name: &str) -> String {
        let bytes = fs::read(self.folder.path().join(name)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    fn running(&self) -> &Child {
        self.child.as_ref().expect("the process runs")
    }

    /// The port of the monitor on 127.0.0.1.
    ///
    /// # Panics
    /// If no port was set.
    pub fn monitor_port(&self) -> u16 {
        self.command
            .monitor_port
            .expect("set `.monitor_port(..)` to use the monitor")
    }
}

/// A test that fails shows the end of the log, whose temporary folder is then deleted.
impl Drop for BridgeProcess {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = self.stderr();
            let lines: Vec<_> = log.lines().collect();
            let end = lines.rchunks(40).next().unwrap_or_default().join("\n");
            eprintln!("--- the end of the log of the bridge\n{end}");
        }
    }
}
