//! Processes that compete for one lease, and are halted and killed.

use std::fmt::Display;
use std::fs::{self, File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, Name, Permission, Permit as _, SystemClock};
use bridge_lease::{AcquireError, FileLease, LeaseKeeper, LeaseOwner, LeaseSettings, LeaseStore};
use bridge_testkit::wait_for;
use rustix::process::{Pid, Signal, kill_process};
use rustix::time::{ClockId, clock_gettime};
use tokio::process::{Child, Command};

use super::contract::{LeaseBackend, LeaseCandidate};

const TIMEOUT: Duration = Duration::from_secs(30);
const FOLDER: &str = "BRIDGE_TEST_LEASE_FOLDER";
const NUMBER: &str = "BRIDGE_TEST_LEASE_NUMBER";
/// The `ttl` in the test that writes the record all the time. Each new process waits until the
/// lease of the killed one runs out.
const TTL: Duration = Duration::from_millis(600);
/// A value for `NUMBER`: the process writes the record as often as it can.
const BUSY: &str = "busy";

fn settings() -> LeaseSettings {
    let [ttl, renew, grace] = [800, 200, 200].map(Duration::from_millis);
    LeaseSettings::new(ttl, renew, grace).unwrap()
}

/// A clock that is the same for all processes of the machine.
fn machine_time() -> u64 {
    let time = Duration::try_from(clock_gettime(ClockId::Boottime)).unwrap();
    u64::try_from(time.as_micros()).unwrap()
}

/// Not a test: this is the program that the tests below start as child processes. While it has the
/// permission, it logs the time and its token.
#[tokio::test]
async fn run_as_a_child_process() {
    let (Ok(folder), Ok(number)) = (std::env::var(FOLDER), std::env::var(NUMBER)) else {
        return;
    };
    let folder = PathBuf::from(folder);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    if number == BUSY {
        let party = party(&folder);
        party.acquire_in_time().await;
        // The loop is limited in case nobody kills this process.
        for _ in 0..100_000 {
            party.acquire().await.unwrap();
        }
        return;
    }
    let store = FileLease::new(folder.join("lease"), Arc::clone(&clock));
    let keeper = LeaseKeeper::start(
        Arc::new(store),
        Name::parse("plant-7").unwrap(),
        LeaseOwner::new("copied").unwrap(),
        settings(),
        Arc::clone(&clock),
    );
    let mut log = OpenOptions::new()
        .create(true)
        .append(true)
        .open(folder.join(format!("log-{number}")))
        .unwrap();
    // The process runs until it is killed. The loop is limited in case nobody kills it.
    for _ in 0..120_000 {
        let at = machine_time();
        let now = clock.monotonic();
        if let Permission::Granted { token, .. } = keeper.now()
            && keeper.now().may_write(token, now)
        {
            log.write_all(format!("{at} {token}\n").as_bytes()).unwrap();
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// A folder that several processes share.
struct SharedFolder(PathBuf);

impl LeaseBackend for SharedFolder {
    fn open(&self, clock: Arc<dyn Clock>) -> Arc<dyn LeaseStore> {
        Arc::new(FileLease::new(self.0.join("lease"), clock))
    }
}

fn party(folder: &Path) -> LeaseCandidate {
    let mut party = LeaseCandidate::new(&SharedFolder(folder.to_owned()), "plant-7");
    party.claim.ttl = TTL;
    party
}

struct ChildProcess {
    child: Child,
    log: PathBuf,
}

impl ChildProcess {
    fn start(folder: &Path, number: impl Display) -> Self {
        let out = File::create(folder.join(format!("out-{number}"))).unwrap();
        let child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "processes::run_as_a_child_process",
                "--nocapture",
            ])
            .env(FOLDER, folder)
            .env(NUMBER, number.to_string())
            .stdin(Stdio::null())
            .stdout(out.try_clone().unwrap())
            .stderr(out)
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        Self {
            child,
            log: folder.join(format!("log-{number}")),
        }
    }

    fn signal(&self, signal: Signal) {
        let id = i32::try_from(self.child.id().unwrap()).unwrap();
        kill_process(Pid::from_raw(id).unwrap(), signal).unwrap();
    }

    /// The log of the process: times and tokens.
    fn written(&self) -> Vec<(u64, u64)> {
        let text = fs::read_to_string(&self.log).unwrap_or_default();
        // The last line may be incomplete if the process was killed.
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        whole
            .lines()
            .map(|line| {
                let (at, token) = line.split_once(' ').unwrap();
                (at.parse().unwrap(), token.parse().unwrap())
            })
            .collect()
    }

    fn wrote_since(&self, instant: u64) -> Option<u64> {
        self.written()
            .iter()
            .map(|(at, _)| *at)
            .find(|at| *at > instant)
    }
}

/// Waits until a process other than `but` writes. Returns its index and the time.
async fn writer(processes: &[ChildProcess], but: Option<usize>) -> (usize, u64) {
    let since = machine_time();
    wait_for("a process writes", TIMEOUT, async || {
        processes
            .iter()
            .enumerate()
            .filter(|(number, _)| Some(*number) != but)
            .find_map(|(number, process)| Some((number, process.wrote_since(since)?)))
    })
    .await
}

/// Checks that the tokens never decrease over time: no earlier holder wrote after a later one had
/// begun. Returns the number of tokens.
fn check(processes: &[ChildProcess]) -> usize {
    let mut all: Vec<_> = processes.iter().flat_map(ChildProcess::written).collect();
    all.sort_unstable();
    for pair in all.windows(2) {
        assert!(pair[0].1 <= pair[1].1, "two at once: {pair:?}");
    }
    let mut tokens: Vec<_> = all.iter().map(|(_, token)| *token).collect();
    tokens.dedup();
    tokens.len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it halts or kills processes, and waits until their real leases run out"]
async fn i18_a_process_that_is_stopped_past_its_lease_and_goes_on_writes_nothing_with_it() {
    const ROUNDS: usize = 6;
    let folder = tempfile::tempdir().unwrap();
    let processes: Vec<_> = (0..3)
        .map(|number| ChildProcess::start(folder.path(), number))
        .collect();
    for _ in 0..ROUNDS {
        let (active, _) = writer(&processes, None).await;
        let stopped = machine_time();
        processes[active].signal(Signal::STOP);
        let (_, at) = writer(&processes, Some(active)).await;
        let took = Duration::from_micros(at - stopped);
        assert!(
            took < settings().lease_ttl() + Duration::from_secs(5),
            "{took:?}"
        );
        processes[active].signal(Signal::CONT);
    }
    assert!(check(&processes) > ROUNDS);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it halts or kills processes, and waits until their real leases run out"]
async fn i18_when_the_active_process_is_killed_another_is_active_within_the_ttl_and_5_s() {
    const ROUNDS: usize = 5;
    let folder = tempfile::tempdir().unwrap();
    let mut processes: Vec<_> = (0..2)
        .map(|number| ChildProcess::start(folder.path(), number))
        .collect();
    for round in 0..ROUNDS {
        let (active, _) = writer(&processes, None).await;
        let killed = machine_time();
        processes[active].signal(Signal::KILL);
        processes[active].child.wait().await.unwrap();
        let (_, at) = writer(&processes, Some(active)).await;
        let took = Duration::from_micros(at - killed);
        println!("round {round}: another is active after {took:?}");
        assert!(
            took < settings().lease_ttl() + Duration::from_secs(5),
            "{took:?}"
        );
        // The new process appends to the same log.
        processes[active] = ChildProcess::start(folder.path(), active);
    }
    assert!(check(&processes) > ROUNDS);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it halts or kills processes, and waits until their real leases run out"]
async fn i18_a_process_that_is_killed_at_any_moment_leaves_a_whole_record_and_no_lock() {
    let folder = tempfile::tempdir().unwrap();
    let record = folder.path().join("lease");
    for round in 0..10_u32 {
        let before = fs::read(&record).unwrap_or_default();
        let mut process = ChildProcess::start(folder.path(), BUSY);
        wait_for("it writes", TIMEOUT, async || {
            (fs::read(&record).unwrap_or_default() != before).then_some(())
        })
        .await;
        tokio::time::sleep(Duration::from_micros(u64::from(round) * 730)).await;
        process.signal(Signal::KILL);
        process.child.wait().await.unwrap();
        match party(folder.path()).acquire().await {
            Err(AcquireError::Held(_)) => {}
            other => panic!("round {round}: {other:?}"),
        }
    }
    party(folder.path()).acquire_in_time().await;
    let names = fs::read_dir(folder.path()).unwrap();
    let names: Vec<_> = names.map(|entry| entry.unwrap().file_name()).collect();
    let left = names
        .iter()
        .filter(|name| name.to_string_lossy().ends_with(".new"));
    assert_eq!(left.count(), 0, "{names:?}");
}
