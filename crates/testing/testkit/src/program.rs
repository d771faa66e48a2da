//! Runs external programs for tests.

use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

pub(crate) use bridge_test_programs::{conda_brokers_folder, find_program, require_program};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::{Child, Command};

/// Erlang gets few threads, and none waits by spinning. Otherwise it needs minutes to start on a busy
/// machine.
pub(crate) const ERLANG_FLAGS: &str = "+S 1:1 +A 4 +sbwt none +sbwtdcpu none +sbwtdio none";

/// A program and all processes that it starts. They are killed on drop, and when this process ends.
#[derive(Debug)]
pub(crate) struct Server {
    child: Child,
    log: PathBuf,
    _watchdog: Child,
}

impl Server {
    /// Starts a program. Its output goes to the file `log`.
    pub(crate) fn start(command: &mut Command, log: &Path) -> Self {
        let file = OpenOptions::new()
            .create(true)
            .append(true)
            .open(log)
            .expect("the log is writable");
        let child = command
            .stdin(Stdio::null())
            .stdout(file.try_clone().expect("the log can be written twice"))
            .stderr(file)
            // Use a separate process group, so that all processes can be ended together.
            .process_group(0)
            .spawn()
            .unwrap_or_else(|error| panic!("{command:?} cannot be executed: {error}"));
        Self {
            _watchdog: watchdog(&child),
            child,
            log: log.to_owned(),
        }
    }

    /// Starts a program, and waits until it accepts connections on `port`.
    pub(crate) async fn listening(command: &mut Command, log: &Path, port: u16) -> Self {
        let mut server = Self::start(command, log);
        crate::wait_for("a server listens", Duration::from_secs(90), async || {
            assert!(!server.has_ended(), "{command:?} ended:\n{}", server.log());
            tokio::net::TcpStream::connect(("127.0.0.1", port))
                .await
                .ok()
        })
        .await;
        server
    }

    /// Waits until the program has written `text`.
    pub(crate) async fn until_logged(&mut self, text: &str) {
        let end = Instant::now() + Duration::from_secs(120);
        while !self.log().contains(text) {
            let is_starting = !self.has_ended() && Instant::now() < end;
            assert!(is_starting, "the server does not start:\n{}", self.log());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Sends a signal to the program.
    pub(crate) fn signal(&self, signal: Signal) {
        crate::signal::send(&self.child, signal);
    }

    /// Halts the program (SIGSTOP), or resumes it.
    pub(crate) fn set_halted(&self, halted: bool) {
        self.signal(if halted { Signal::STOP } else { Signal::CONT });
    }

    /// Sends a signal to the program and to all processes that it has started.
    pub(crate) fn signal_all(&self, signal: Signal) {
        // `id` exists only until the child has been waited for, so the group cannot belong to
        // another program.
        let id = self.child.id().and_then(|id| i32::try_from(id).ok());
        if let Some(group) = id.and_then(Pid::from_raw) {
            let _ = kill_process_group(group, signal);
        }
    }

    /// Kills the program, and waits for its end.
    pub(crate) async fn kill(&mut self) {
        self.child.kill().await.expect("the child can be killed");
    }

    /// The whole output of the program.
    pub(crate) fn log(&self) -> String {
        let bytes = fs::read(&self.log).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// The word after the first occurrence of `text` in the log.
    pub(crate) fn log_word_after(&self, text: &str) -> String {
        word_after(&self.log(), text)
    }

    /// Whether the program has ended by itself.
    pub(crate) fn has_ended(&mut self) -> bool {
        let status = self.child.try_wait();
        status.expect("the child can be waited for").is_some()
    }
}

/// Starts a shell that kills the process group of `leader` when the input of the shell is closed.
///
/// Ctrl-C or a time limit ends a test without running `drop`, and that signal does not reach other
/// process groups. But the system closes the pipes of the test.
fn watchdog(leader: &Child) -> Child {
    let group = leader.id().and_then(|id| i32::try_from(id).ok());
    Command::new("sh")
        // A halted group gets SIGHUP and SIGCONT when its parent ends.
        .args(["-c", "trap '' HUP; read line; kill -s KILL 0"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(group.expect("the leader has not been waited for"))
        .spawn()
        .expect("the shell starts")
}

/// A command for a program that has to be installed or unpacked.
pub(crate) fn installed(name: &str) -> Command {
    Command::new(require_program(name))
}

/// Returns `program`, which belongs to this requirement of `cargo xtask setup`. It has to exist.
pub(crate) fn provided(program: PathBuf, requirement: &str) -> PathBuf {
    assert!(
        program.is_file(),
        "{} is missing: run `cargo xtask setup '{requirement}'`",
        program.display()
    );
    program
}

/// Makes the shared library `NAME.so` in `folder` from this C.
pub(crate) fn compile_library(folder: &Path, name: &str, source: &str) {
    fs::write(folder.join(format!("{name}.c")), source).expect("the folder is writable");
    let mut compile = std::process::Command::new("cc");
    compile.args(format!("-shared -fPIC -o {name}.so {name}.c -ldl").split(' '));
    let output = compile.current_dir(folder).output().expect("cc is missing");
    assert!(output.status.success(), "{output:?}");
}

/// Runs a client with this input, and returns its output. It has to succeed.
pub(crate) async fn run_client(command: &mut Command, input: &[u8]) -> String {
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    let mut child = command.spawn().expect("the client starts");
    let mut stdin = child.stdin.take().expect("a pipe");
    let write = async move { tokio::io::AsyncWriteExt::write_all(&mut stdin, input).await };
    let both = tokio::time::timeout(Duration::from_secs(120), async {
        tokio::join!(write, child.wait_with_output())
    });
    let (written, output) = both
        .await
        .unwrap_or_else(|_| panic!("{command:?} does not end"));
    let output = output.expect("the client can be waited for");
    assert!(
        output.status.success() && written.is_ok(),
        "{command:?}: {output:?}"
    );
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The word after the first occurrence of `text`.
pub(crate) fn word_after(log: &str, text: &str) -> String {
    let rest = log.split_once(text).map(|(_, rest)| rest);
    let word = rest.and_then(|rest| rest.split_whitespace().next());
    word.unwrap_or_else(|| panic!("{text:?} is not in the log:\n{log}"))
        .to_owned()
}

impl Drop for Server {
    fn drop(&mut self) {
        self.signal_all(Signal::KILL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_server_and_its_children_end_when_the_pipe_to_the_watchdog_is_closed() {
        let mut command = Command::new("sh");
        command.args(["-c", "sleep 120 & sleep 120"]);
        command.stdout(Stdio::piped()).process_group(0);
        let server = command.spawn().unwrap();
        drop(watchdog(&server));
        // The output ends only when all processes have ended.
        let ended = tokio::time::timeout(Duration::from_secs(60), server.wait_with_output());
        assert!(!ended.await.unwrap().unwrap().status.success());
    }
}
