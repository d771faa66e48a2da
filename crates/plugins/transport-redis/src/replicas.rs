//! Reads from `INFO replication` whether a primary has a replica that can confirm entries.

/// A replica answers each second. After this many seconds without an answer, it does not count. Redis
/// has the same default for `min-replicas-max-lag`.
const MAX_LAG: u64 = 10;

/// Whether `info` lists a replica that follows the primary.
pub(crate) fn has_running_replica(info: &str) -> bool {
    let is_unchanged = info.lines().any(|line| line == "master_repl_offset:0");
    let mut lines = info.lines().filter_map(|line| line.split_once(':'));
    lines.any(|(name, facts)| name.starts_with("slave") && is_running(facts, is_unchanged))
}

/// `is_unchanged` says that the primary has had nothing to replicate so far.
fn is_running(facts: &str, is_unchanged: bool) -> bool {
    let fact = |name: &str| facts.split(',').find_map(|it| it.strip_prefix(name));
    let number = |name: &str| fact(name).and_then(|it| it.parse::<u64>().ok());
    // A new replica is online while it loads the data, and confirms nothing meanwhile.
    let has_loaded = is_unchanged || number("offset=").is_some_and(|offset| offset > 0);
    let answers = number("lag=").is_some_and(|lag| lag <= MAX_LAG);
    fact("state=") == Some("online") && has_loaded && answers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replica_that_can_confirm_entries_counts() {
        for (facts, offset, counts) in [
            ("state=online,offset=0,lag=1", 0, true),
            ("state=online,offset=98,lag=0", 117, true),
            ("state=online,offset=0,lag=0", 117, false),
            ("state=online,offset=98,lag=11", 117, false),
            ("state=wait_bgsave,offset=0,lag=0", 0, false),
        ] {
            let info = format!(
                "# Replication\r\nrole:master\r\nconnected_slaves:1\r\n\
                 slave0:ip=::1,port=6380,{facts}\r\nmaster_repl_offset:{offset}\r\n"
            );
            assert_eq!(has_running_replica(&info), counts, "{info}");
        }
        assert!(!has_running_replica(
            "role:master\r\nconnected_slaves:0\r\n"
        ));
    }
}
