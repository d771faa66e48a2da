//! The CPU time, disk writes and memory of a process, as the kernel counts them: see proc(5).

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use tokio::time::{Instant, interval};

/// How often a process is checked while waiting for it to become idle.
const PACE: Duration = Duration::from_millis(50);
/// A process is idle if this many checks in a row see no more than [`IDLE_CPU`] each.
/// This is longer than the journal and the trail wait before they write, because that cost belongs
/// to the measurement.
const IDLE_CHECKS: u32 = 24;
/// One tick of the kernel. A bridge checks its conditions once a second, so it is never without work.
const IDLE_CPU: Duration = Duration::from_millis(10);
/// How long a process may take to become idle.
const TIMEOUT: Duration = Duration::from_secs(30);

/// What a process has used since its start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Usage {
    /// The CPU time of all threads and of reaped children, in user mode and in the kernel.
    pub(super) cpu: Duration,
    /// The bytes that the process has written to disk.
    pub(super) disk_bytes: u64,
    /// The context switches of all threads, voluntary or not.
    pub(super) switches: u64,
    /// The largest memory use, in bytes.
    pub(super) peak_memory: u64,
    /// The present memory use, in bytes.
    pub(super) memory: u64,
    /// The part of it that is pages of the program file and its libraries. The kernel can drop these, and
    /// processes of one program share them.
    pub(super) program_pages: u64,
}

impl Usage {
    /// Reads the usage of the process `pid`.
    pub(super) fn of(pid: u32) -> Result<Self> {
        let (own, reaped) = cpu_of(pid)?;
        let io = read(pid, "io")?;
        let status = read(pid, "status")?;
        Ok(Self {
            cpu: own + reaped,
            disk_bytes: field(&io, "write_bytes:").context("no write_bytes")?,
            switches: switches_of(pid)?,
            peak_memory: 1024 * field(&status, "VmHWM:").context("no VmHWM")?,
            memory: 1024 * field(&status, "VmRSS:").context("no VmRSS")?,
            program_pages: 1024 * field(&status, "RssFile:").context("no RssFile")?,
        })
    }

    /// Waits until the process `pid` is idle, and returns its usage.
    pub(super) async fn at_rest(pid: u32) -> Result<Self> {
        let end = Instant::now() + TIMEOUT;
        let mut pace = interval(PACE);
        let mut latest = Self::of(pid)?;
        let mut quiet = 0;
        while quiet < IDLE_CHECKS {
            pace.tick().await;
            let now = Self::of(pid)?;
            let is_idle = now.cpu <= latest.cpu + IDLE_CPU;
            quiet = if is_idle { quiet + 1 } else { 0 };
            latest = now;
            if Instant::now() > end {
                bail!("the process was not idle within {TIMEOUT:?}");
            }
        }
        Ok(latest)
    }
}

/// The CPU time of the whole machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MachineInfo {
    /// The whole time, with idle time.
    all: Duration,
    /// The time without idle time.
    busy: Duration,
    /// The time of the processes that belong to the measurement.
    ours: Duration,
}

impl MachineInfo {
    /// Reads the times up to now. `ours` are the processes that belong to the measurement.
    pub(super) fn now(ours: &[u32]) -> Result<Self> {
        let stat = fs::read_to_string("/proc/stat").context("cannot read /proc/stat")?;
        let (all, busy) = machine(&stat).context("cannot parse /proc/stat")?;
        Ok(Self {
            all,
            busy,
            ours: cpu_of_all(ours)?,
        })
    }

    /// Waits for `time`. Returns the share of the CPUs that other processes used meanwhile, in
    /// percent.
    pub(super) async fn elsewhere_within(time: Duration) -> Result<f64> {
        let ours = [std::process::id()];
        let before = Self::now(&ours)?;
        tokio::time::sleep(time).await;
        Ok(Self::now(&ours)?.elsewhere_since(&before))
    }

    /// The share of the CPUs that other processes have used since `before`, in percent.
    pub(super) fn elsewhere_since(&self, before: &Self) -> f64 {
        let since = |of: fn(&Self) -> Duration| of(self).saturating_sub(of(before));
        let others = since(|m| m.busy).saturating_sub(since(|m| m.ours));
        let all = since(|m| m.all).max(Duration::from_millis(1));
        100.0 * others.as_secs_f64() / all.as_secs_f64()
    }
}

/// The whole CPU time and the busy time, from the first line of /proc/stat. Time that a hypervisor
/// has taken counts as busy.
fn machine(stat: &str) -> Option<(Duration, Duration)> {
    let times = stat.lines().next()?.strip_prefix("cpu ")?;
    let times = times.split_whitespace().map(|time| time.parse().ok());
    // user, nice, system, idle, iowait, irq, softirq, steal. The next fields are already part of
    // user.
    let times: Vec<u64> = times.take(8).collect::<Option<_>>()?;
    let [user, nice, system, idle, waiting, irq, softirq, steal] = times.try_into().ok()?;
    let busy = user + nice + system + irq + softirq + steal;
    Some((ticks(busy + idle + waiting)?, ticks(busy)?))
}

/// The sum of the CPU times of these processes, without reaped children. Otherwise a process that
/// ends after the measurement of its run would count in the next run.
pub(super) fn cpu_of_all(pids: &[u32]) -> Result<Duration> {
    pids.iter().map(|&pid| Ok(cpu_of(pid)?.0)).sum()
}

/// The CPU time of a process itself, and that of its reaped children.
fn cpu_of(pid: u32) -> Result<(Duration, Duration)> {
    cpu(&read(pid, "stat")?).context("cannot parse /proc/<pid>/stat")
}

/// The context switches of all current threads. `/proc/<pid>/status` has only those of the first
/// thread.
fn switches_of(pid: u32) -> Result<u64> {
    let path = format!("/proc/{pid}/task");
    let threads = fs::read_dir(&path).with_context(|| format!("cannot read {path}"))?;
    let statuses = threads.map(|thread| fs::read_to_string(thread?.path().join("status")));
    // Ignore errors: a thread may end after its folder was listed.
    Ok(statuses.flatten().filter_map(|s| switches(&s)).sum())
}

fn switches(status: &str) -> Option<u64> {
    let voluntary = field(status, "voluntary_ctxt_switches:")?;
    Some(voluntary + field(status, "nonvoluntary_ctxt_switches:")?)
}

fn read(pid: u32, file: &str) -> Result<String> {
    let path = format!("/proc/{pid}/{file}");
    fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))
}

/// utime + stime, and cutime + cstime.
fn cpu(stat: &str) -> Option<(Duration, Duration)> {
    // The second field is the name of the program in parentheses, which may contain any character.
    let (_, fields) = stat.rsplit_once(')')?;
    let times = fields.split_whitespace().skip(11).take(4);
    let times: Vec<u64> = times.map(|time| time.parse().ok()).collect::<Option<_>>()?;
    let [user, system, reaped_user, reaped_system] = times.try_into().ok()?;
    Some((ticks(user + system)?, ticks(reaped_user + reaped_system)?))
}

/// Converts the ticks of the kernel into a duration.
fn ticks(count: u64) -> Option<Duration> {
    let per_second = rustix::param::clock_ticks_per_second();
    let millis = count.checked_mul(1_000)?.checked_div(per_second)?;
    Some(Duration::from_millis(millis))
}

/// The number after a field name at the beginning of a line.
fn field(text: &str, name: &str) -> Option<u64> {
    let mut lines = text.lines();
    let value = lines.find_map(|line| line.strip_prefix(name))?;
    value.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_user_and_kernel_of_the_process_and_apart_that_of_its_reaped_children() {
        let stat = "7 (a) b (c) S 1 2 3 4 5 6 7 8 9 10 100 20 3 4 20 0 1 0 99 1 2";
        assert_eq!(cpu(stat), ticks(120).zip(ticks(7)));
        assert_eq!(cpu("7 (a) S 1 2"), None);
        assert_eq!(cpu(""), None);
    }

    #[test]
    fn the_machine_is_busy_with_all_but_idling_and_waiting_for_disks() {
        let stat = "cpu  1 2 4 800 160 8 16 32 5 5\ncpu0 1 2 4 800 160 8 16 32 5 5\n";
        assert_eq!(machine(stat), ticks(1_023).zip(ticks(63)));
        assert_eq!(machine("cpu  1 2 3"), None);
        assert_eq!(machine(""), None);
    }

    #[test]
    fn busy_time_of_other_processes_counts_as_elsewhere() {
        let at = |all, busy, ours| MachineInfo {
            all: Duration::from_secs(all),
            busy: Duration::from_secs(busy),
            ours: Duration::from_secs(ours),
        };
        let share = at(1_040, 530, 105).elsewhere_since(&at(1_000, 500, 100));
        assert!((share - 62.5).abs() < 1e-9, "{share}");
        // The counters are not read at exactly the same time, so `ours` can exceed `busy`.
        let share = at(1_040, 504, 105).elsewhere_since(&at(1_000, 500, 100));
        assert!(share.abs() < 1e-9, "{share}");
    }

    #[test]
    fn a_field_is_found_by_its_whole_name() {
        let text = "rchar: 1\ncancelled_write_bytes: 5\nwrite_bytes: 4096\nVmHWM:\t   12 kB\n";
        assert_eq!(field(text, "write_bytes:"), Some(4_096));
        assert_eq!(field(text, "VmHWM:"), Some(12));
        assert_eq!(field(text, "nothing:"), None);
    }

    #[test]
    fn a_child_that_is_reaped_late_does_not_make_others_look_idle() {
        let mut burner = std::process::Command::new("sh")
            .args(["-c", "i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done"])
            .spawn()
            .unwrap();
        burner.wait().unwrap();
        let ours = MachineInfo::now(&[std::process::id()]).unwrap().ours;
        let (own, reaped) = cpu_of(std::process::id()).unwrap();
        assert!(reaped > Duration::ZERO);
        assert!(ours <= own, "{ours:?} of {own:?}, {reaped:?} reaped");
    }

    #[test]
    fn this_process_has_used_memory_and_waited() {
        let usage = Usage::of(std::process::id()).unwrap();
        assert!((1..usage.peak_memory).contains(&usage.program_pages));
        assert!(usage.switches > 0);
    }

    #[test]
    fn a_switch_counts_whether_the_thread_wanted_it_or_not() {
        let status = "Threads:\t1\nvoluntary_ctxt_switches:\t70\nnonvoluntary_ctxt_switches:\t7\n";
        assert_eq!(switches(status), Some(77));
        assert_eq!(switches("Threads:\t1\n"), None);
    }
}
