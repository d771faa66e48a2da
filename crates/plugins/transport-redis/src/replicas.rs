//! Reads from `INFO replication` whether a primary has a replica that keeps up with it.

/// How far a primary and its fastest replica have come, in bytes of the replication stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReplicationOffsets {
    pub(crate) primary: u64,
    /// `None` if no replica is online.
    pub(crate) replica: Option<u64>,
}

impl ReplicationOffsets {
    pub(crate) fn parse(info: &str) -> Option<Self> {
        let mut lines = info.lines().filter_map(|line| line.split_once(':'));
        let replicas = lines.clone().filter(|(name, _)| name.starts_with("slave"));
        let replica = replicas.filter_map(|(_, facts)| online_offset(facts)).max();
        let (_, primary) = lines.find(|(name, _)| *name == "master_repl_offset")?;
        Some(Self {
            primary: primary.parse().ok()?,
            replica,
        })
    }

    /// Whether a replica has all that the primary had at an `earlier` time. A replica reports its offset only once
    /// a second, so it always seems to be behind a busy primary.
    pub(crate) fn has_caught_up_with(self, earlier: Self) -> bool {
        self.replica.is_some_and(|offset| offset >= earlier.primary)
    }
}

fn online_offset(facts: &str) -> Option<u64> {
    let fact = |name: &str| facts.split(',').find_map(|it| it.strip_prefix(name));
    if fact("state=")? != "online" {
        return None;
    }
    fact("offset=")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replica_that_has_caught_up_counts() {
        let earlier = ReplicationOffsets::parse("master_repl_offset:100\r\n").unwrap();
        assert!(!earlier.has_caught_up_with(earlier), "it has no replica");
        for (facts, counts) in [
            ("state=online,offset=100,lag=0", true),
            ("state=online,offset=150,lag=1", true),
            ("state=online,offset=99,lag=0", false),
            ("state=online,offset=0,lag=0", false),
            ("state=wait_bgsave,offset=100,lag=0", false),
        ] {
            let info = format!(
                "role:master\r\nslave0:ip=10.0.0.1,state=online,offset=7,lag=9\r\n\
                 slave1:ip=10.0.0.2,{facts}\r\nmaster_repl_offset:200\r\n"
            );
            let offsets = ReplicationOffsets::parse(&info).unwrap();
            assert_eq!(offsets.has_caught_up_with(earlier), counts, "{facts}");
        }
    }
}
