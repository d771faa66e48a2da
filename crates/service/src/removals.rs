//! Finds the changes of a configuration by which messages could be missed.
//!
//! A file that is only half written can be valid. It then lacks routes, bindings and topic filters,
//! it has defaults in place of its last fields, and its last value may be cut. So every change counts
//! here, unless it is known to only add.

use bridge_core::{BindingKey, Subscription};
use bridge_runtime::{BindingSpec, QueueBounds, RouteSpec};

use crate::config::Config;
use crate::difference::{BindingChange, ConfigDiff};

/// One line for each change from `old` to `new` that does more than add.
///
/// `is_appended` says that the new file is the old one with more lines at its end. Then no field
/// was lost, and the new lines may complete a half-written route that is already in use.
pub(crate) fn removals(old: &Config, new: &Config, is_appended: bool) -> Vec<String> {
    let mut found = Vec::new();
    let changes = ConfigDiff::between(old, new).bindings;
    let has_new_name = changes.values().any(|it| *it == BindingChange::Added);
    for (key, change) in changes {
        match change {
            BindingChange::Added => {}
            BindingChange::Changed(mut fields) => {
                let both = find(old, &key).zip(find(new, &key));
                fields.retain(|field| both.is_none_or(|both| !adds(field, both, is_appended)));
                if !fields.is_empty() {
                    found.push(format!("binding {key} changes ({})", fields.join(", ")));
                }
            }
            _ if has_new_name => found.push(format!("binding {key} is removed or renamed")),
            _ => found.push(format!("binding {key} is removed")),
        }
    }
    // A session also changes when a new route uses it. With the old routes, only its fields count.
    let with_old_routes = Config {
        routes: old.routes.clone(),
        ..new.clone()
    };
    for name in ConfigDiff::between(old, &with_old_routes).sessions.keys() {
        if !new.sessions.contains_key(name) {
            found.push(format!("session {name} is removed"));
        } else if !is_appended {
            found.push(format!("session {name} changes"));
        }
    }
    if new.reload.removal_grace < old.reload.removal_grace && !is_appended {
        found.push("reload.removal_grace becomes shorter".to_owned());
    }
    let abandoned = new.reload.abandon_sessions.iter();
    let abandoned = abandoned.filter(|id| !old.reload.abandon_sessions.contains(id));
    found.extend(abandoned.map(|id| format!("the messages of client id {id} are given up")));
    found
}

type BindingOfRoute<'a> = (&'a RouteSpec, &'a BindingSpec);

fn find<'a>(config: &'a Config, key: &BindingKey) -> Option<BindingOfRoute<'a>> {
    let route = config.routes.iter().find(|route| route.name == key.route)?;
    let binding = route
        .bindings
        .iter()
        .find(|spec| spec.name == key.binding)?;
    Some((route, binding))
}

/// Whether the change of `field` only adds.
fn adds(
    field: &str,
    ((old_route, old), (new_route, new)): (BindingOfRoute<'_>, BindingOfRoute<'_>),
    is_appended: bool,
) -> bool {
    match field {
        "from.topics" => (old_route.subscriptions.iter())
            .all(|old| new_route.subscriptions.iter().any(|new| covers(new, old))),
        // A new exception misses messages, and a lost one forwards messages that have to stay.
        "from.except" => false,
        "from.unpack" => {
            let is_covered = |old| new_route.unpack.iter().any(|new| new.covers(old));
            !old_route.unpack.is_empty() && old_route.unpack.iter().all(is_covered)
        }
        _ if is_appended => true,
        "queue" => {
            let raised = QueueBounds {
                max_entries: old.queue.max_entries.max(new.queue.max_entries),
                max_bytes: old.queue.max_bytes.max(new.queue.max_bytes),
                ..old.queue
            };
            new.queue == raised
        }
        "deferred" => {
            let mut raised = old.deferral;
            raised.max_entries = raised.max_entries.max(new.deferral.max_entries);
            raised.max_bytes = raised.max_bytes.max(new.deferral.max_bytes);
            new.deferral == raised
        }
        "dead_letters" => {
            let mut raised = old.dead_letters;
            raised.max_entries = raised.max_entries.max(new.dead_letters.max_entries);
            raised.max_bytes = raised.max_bytes.max(new.dead_letters.max_bytes);
            new.dead_letters == raised
        }
        // Response topics follow from other routes, whose changes count for themselves.
        "response topics" | "expect_every" => true,
        _ => false,
    }
}

/// Whether `new` gets every message of `old`, as reliably.
fn covers(new: &Subscription, old: &Subscription) -> bool {
    new.filter.share_group() == old.filter.share_group()
        && new.filter.covers(&old.filter)
        && new.qos >= old.qos
        && new.no_local == old.no_local
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use bridge_config::SourceFile;

    use super::*;
    use crate::Registry;

    /// The sessions come last, so that a cut can also cost their fields.
    const FILE: &str = "\
bridge: { id: test }
data_dir: data
routes:
  one:
    from:
      session: plant
      topics: [a/+/temp, b/#]
      except: [b/secret]
    bindings:
      out:
        session: cloud
        add_prefix: plants/7/
        queue:
          max_entries: 5000000
  two:
    bindings:
      out: { session: cloud }
    from:
      session: plant
      topics:
        - c/#
        - sensors/#
sessions:
  plant:
    url: mqtt://localhost:1883
    client_id: plant
  cloud:
    client_id: cloud
    url: mqtt://localhost:1884
    keep_alive: 10m
reload:
  removal_grace: 10m
";

    fn config(text: &str) -> Option<Config> {
        let file = SourceFile::decode("bridge.yaml".into(), text.into()).ok()?;
        let loaded = Registry::default().load_for(file, Path::new("/nowhere/bridge.yaml"));
        Some(loaded.ok()?.0)
    }

    fn after(from: &str, to: &str) -> String {
        assert!(FILE.contains(from), "{from}");
        let [old, new] = [FILE, &FILE.replacen(from, to, 1)].map(|text| config(text).expect(to));
        removals(&old, &new, false).join("; ")
    }

    #[test]
    fn a_file_that_is_cut_anywhere_is_invalid_or_the_same_or_waits() {
        let (top, rest) = FILE.split_once("routes:").unwrap();
        let (routes, sessions) = rest.split_once("sessions:").unwrap();
        for text in [FILE, &format!("{top}sessions:{sessions}routes:{routes}")] {
            let old = config(text).unwrap();
            let cuts = (0..text.len()).filter_map(|end| Some((end, config(&text[..end])?)));
            let changed = cuts.filter(|(_, new)| !ConfigDiff::between(&old, new).is_empty());
            let waiting = changed.inspect(|(end, new)| {
                assert!(!removals(&old, new, false).is_empty(), "{}", &text[..*end]);
            });
            assert!(waiting.count() > 5);
        }
    }

    #[test]
    fn additions_do_not_wait() {
        let route = "routes:\n  back: { from: { session: cloud, topics: [x] }, bindings: { out: { session: plant } } }";
        for (from, to) in [
            ("routes:", route),
            (
                "    bindings:",
                "    bindings:\n      more: { session: cloud }",
            ),
            ("a/+/temp", "a/#"),
            ("a/+/temp", "a/+/temp, d"),
            ("5000000", "6000000"),
            ("removal_grace: 10m", "removal_grace: 20m\n  watch: false"),
            ("data_dir: data", "data_dir: data\nlog_level: debug"),
        ] {
            assert_eq!(after(from, to), "", "{to}");
        }
    }

    #[test]
    fn each_other_change_is_named() {
        let of_one = |field| format!("binding one/out changes ({field})");
        for (from, to, expected) in [
            ("a/+/temp", "a/1/temp", of_one("from.topics")),
            ("a/+/temp", "$share/g/a/+/temp", of_one("from.topics")),
            ("except", "qos: 0\n      except", of_one("from.topics")),
            ("b/secret", "b/secret, b/x", of_one("from.except")),
            ("      except: [b/secret]\n", "", of_one("from.except")),
            ("plants/7/", "plants/", of_one("topic")),
            (
                "out: {",
                "other: { qos: 1,",
                "binding two/out is removed or renamed".into(),
            ),
            (
                "grace: 10m",
                "grace: 10m\n  abandon_sessions: [x]",
                "the messages of client id x are given up".into(),
            ),
            ("id: plant", "id: other", "session plant changes".into()),
        ] {
            assert_eq!(after(from, to), expected, "{to}");
        }
    }

    #[test]
    fn lines_that_complete_the_last_route_wait_only_if_they_leave_topics_out() {
        let old = config(FILE).unwrap();
        let appended = |from, to| removals(&old, &config(&FILE.replace(from, to)).unwrap(), true);
        assert!(appended("5000000", "5000000\n          max_age: 1d").is_empty());
        assert_eq!(appended("b/secret", "b/secret, b/x").len(), 1);
    }
}
