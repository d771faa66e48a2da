//! How much memory this process can get, from the files in which Linux shows it.

use std::path::Path;

/// The memory that a process can get, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MachineMemory {
    /// The limit of its cgroup: of a container, or of a systemd service.
    Limited(u64),
    /// All memory of the machine, which other programs use too.
    Shared(u64),
}

impl MachineMemory {
    /// `file` returns the text of a file. The lowest limit of the cgroup and its parents counts.
    pub(crate) fn read(file: impl Fn(&Path) -> Option<String>) -> Option<Self> {
        let info = file(Path::new("/proc/meminfo"))?;
        let total = info.lines().find_map(|line| line.strip_prefix("MemTotal:"));
        let kib: u64 = total?.trim_end_matches("kB").trim().parse().ok()?;
        let total = kib.saturating_mul(1024);
        let groups = file(Path::new("/proc/self/cgroup")).unwrap_or_default();
        let mut lowest = total;
        for line in groups.lines() {
            let (root, name, group) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
                [_, "", group] => ("/sys/fs/cgroup", "memory.max", group),
                [_, "memory", group] => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", group),
                _ => continue,
            };
            // A container may see its own group at the root, under the name that the host gives it.
            for parent in Path::new(group.trim_start_matches('/')).ancestors() {
                let limit = file(&Path::new(root).join(parent).join(name));
                let limit = limit.and_then(|text| text.trim().parse().ok());
                lowest = lowest.min(limit.unwrap_or(total));
            }
        }
        Some(if lowest < total {
            Self::Limited(lowest)
        } else {
            Self::Shared(total)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(groups: &str, limits: &[(&str, &str)]) -> Option<MachineMemory> {
        MachineMemory::read(|path| match path.to_str()? {
            "/proc/meminfo" => Some("MemTotal:       1000 kB\nMemFree: 1 kB\n".to_owned()),
            "/proc/self/cgroup" => Some(groups.to_owned()),
            path => {
                let name = path.strip_prefix("/sys/fs/cgroup/")?;
                let (_, text) = limits.iter().find(|(known, _)| *known == name)?;
                Some(format!("{text}\n"))
            }
        })
    }

    #[test]
    fn the_lowest_limit_of_a_cgroup_and_its_parents_counts_in_both_versions() {
        use MachineMemory::{Limited, Shared};
        let nested = [("a/b/memory.max", "max"), ("a/memory.max", "5000")];
        assert_eq!(read("0::/a/b\n", &nested), Some(Limited(5000)));
        assert_eq!(read("0::/\n", &[("memory.max", "7")]), Some(Limited(7)));
        let (docker, file) = ("4:memory:/docker/1\n0::/", "memory/memory.limit_in_bytes");
        assert_eq!(read(docker, &[(file, "9")]), Some(Limited(9)));
        let unlimited = [(file, "9223372036854771712")];
        assert_eq!(read(docker, &unlimited), Some(Shared(1_024_000)));
        assert_eq!(MachineMemory::read(|_| None), None);
    }
}
