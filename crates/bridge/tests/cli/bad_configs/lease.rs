//! Errors in the section `lease` and in `instance_id`.

use std::fmt::Write as _;

use super::{after, check, check_in, refused, with};

/// The valid configuration with an exclusive session and this lease.
fn lease(fields: &str) -> String {
    let exclusive = after("    client_id: plant-7-up", "    session_mode: exclusive");
    exclusive.replace("sessions:", &format!("lease:\n{fields}\nsessions:"))
}

const FILE: &str = "  store: file\n  path: bridge.lease";

#[cfg(feature = "postgres")]
#[test]
fn invalid_lease_settings_are_refused() {
    let postgres = |url: &str| lease(&format!("  store: postgres\n  url: {url}"));
    let file = |more: &str| lease(&format!("{FILE}\n{more}"));
    let instance = |id: &str| {
        lease(FILE).replace(
            "  id: plant-7\n",
            &format!("  id: plant-7\n  instance_id: {id}\n"),
        )
    };
    insta::assert_snapshot!(
        "lease",
        refused([
            (
                "an exclusive session without a lease",
                after("    client_id: plant-7-up", "    session_mode: exclusive"),
            ),
            (
                "a lease that no session waits for",
                with("sessions:", &format!("lease:\n{FILE}\nsessions:")),
            ),
            ("a lease that is nowhere", lease("  lease_ttl: 10s")),
            ("another store", lease("  store: redis")),
            ("a file without its path", lease("  store: file")),
            ("a file that is a folder", lease("  store: file\n  path: .")),
            ("an empty path", lease("  store: file\n  path: \"\"")),
            ("a database without its URL", lease("  store: postgres")),
            (
                "a file with what is the database's",
                file("  url: postgres://bridge@db/leases\n  password: hunter2"),
            ),
            (
                "a database with what is the file's",
                lease(
                    "  store: postgres\n  url: postgres://bridge@db/leases\n  path: bridge.lease"
                ),
            ),
            (
                "a password in the URL",
                postgres("postgres://bridge:hunter2@db/leases")
            ),
            (
                "a URL of something else",
                postgres("mysql://bridge@db/leases")
            ),
            ("no user", postgres("postgres://db/leases")),
            (
                "encryption that verifies nothing",
                postgres("postgres://bridge@db/leases?sslmode=prefer"),
            ),
            ("what a variable holds", postgres("${BROKER}")),
            (
                "a password in the clear",
                postgres("postgres://bridge@db/leases?sslmode=disable\n  password: hunter2"),
            ),
            (
                "two passwords",
                postgres("postgres://bridge@db/leases\n  password: a\n  password_file: b"),
            ),
            (
                "a password that is not there",
                postgres("postgres://bridge@db/leases\n  password_file: nowhere"),
            ),
            (
                "an authority for what is not encrypted",
                postgres("postgres://bridge@localhost/leases\n  ca_file: bridge.yaml"),
            ),
            ("a name that is none", file("  name: plant 7")),
            ("a lease that is too short", file("  lease_ttl: 100ms")),
            ("a replica without a name", instance("\"\"")),
            (
                "a replica with white space around its name",
                instance("\" plant\"")
            ),
        ])
    );
}

#[cfg(feature = "postgres")]
#[test]
fn invalid_shared_queue_settings_are_refused() {
    let store = |fields: &str| with("sessions:", &format!("{fields}\nsessions:"));
    let postgres = "store: { postgres: { url: \"postgres://bridge@localhost/bridge\" } }";
    insta::assert_snapshot!(
        "shared_queue",
        refused([
            ("a store that is nowhere", store("store: {}")),
            ("another store", store("store: { redis: {} }")),
            (
                "a database without its URL",
                store("store: { postgres: { lease_ttl: 10s } }"),
            ),
            (
                "a lease beside the database",
                store(&format!("{postgres}\nlease:\n{FILE}")),
            ),
        ])
    );
}

#[cfg(feature = "postgres")]
#[test]
fn a_plaintext_password_can_be_allowed_and_gets_a_warning() {
    let (said, satisfied) = check(
        lease(
            "  store: postgres\n  url: postgres://bridge@db/leases?sslmode=disable\n  \
             password: hunter2\n  allow_plaintext_credentials: true",
        )
        .as_bytes(),
    );
    assert!(satisfied, "{said}");
    insta::assert_snapshot!("lease_doubtful", said);
}

#[cfg(feature = "postgres")]
#[test]
fn a_lease_may_be_in_a_file_or_in_a_database() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("password"), "hunter2\n").unwrap();
    let mut all = String::new();
    for fields in [
        FILE,
        "  store: postgres\n  url: postgres://bridge@db/leases\n  password_file: password",
        "  store: postgres\n  url: postgres://bridge@%2Frun%2Fpostgresql/leases\n  name: other",
    ] {
        std::fs::write(folder.path().join("bridge.yaml"), lease(fields)).unwrap();
        let (said, satisfied) = check_in(folder.path(), "bridge.yaml");
        assert!(satisfied, "{said}");
        write!(all, "{said}").unwrap();
    }
    assert!(!all.contains("warning"), "nothing is doubtful: {all}");
}

#[cfg(feature = "kubernetes")]
#[test]
fn names_that_kubernetes_does_not_accept_are_refused() {
    let kubernetes = |more: &str| lease(&format!("  store: kubernetes{more}"));
    insta::assert_snapshot!(
        "lease_in_kubernetes",
        refused([
            ("a name", kubernetes("\n  name: Plant_7")),
            (
                "the id of the bridge as the name",
                kubernetes("").replace("  id: plant-7\n", "  id: plant_7\n"),
            ),
            ("a namespace", kubernetes("\n  namespace: plant-")),
            ("a path", kubernetes("\n  path: bridge.lease")),
            (
                "a namespace for a file",
                lease(&format!("{FILE}\n  namespace: plant"))
            ),
        ])
    );
}

#[test]
fn a_two_way_route_in_a_pair_without_a_shared_queue_gets_a_warning() {
    let one_way = lease(FILE).replace(
        "id: plant-7\n  cloud",
        "id: plant-7\n    session_mode: exclusive\n  cloud",
    );
    let two_way = one_way
        .replace("    from:", "    direction: both\n    from:")
        .replace("topic: \"plants/7/{topic}\"", "add_prefix: plants/7/");
    for (text, is_warned) in [(one_way, false), (two_way, true)] {
        let (said, satisfied) = check(text.as_bytes());
        assert!(satisfied, "{said}");
        let has_warning = said.contains("do not share their records of retained messages");
        assert_eq!(has_warning, is_warned, "{said}");
    }
}

#[cfg(feature = "postgres")]
#[test]
fn a_pair_with_a_shared_queue_is_told_what_a_power_cut_of_a_local_broker_means_for_qos_2() {
    let text = "bridge: { id: plant-7 }
data_dir: data
store: { postgres: { url: 'postgres://bridge@db/bridge' } }
sessions:
  plant: { url: 'mqtt://localhost', client_id: plant-7, session_mode: exclusive }
  cloud: { url: 'mqtt://cloud', client_id: plant-7-up, session_mode: exclusive }
routes:
  orders: { from: { session: plant, topics: [orders/#], qos: 2 }, bindings: { cloud: { session: cloud } } }
";
    let remote = text.replace("localhost", "plant");
    let local_destination = remote.replace("//cloud", "//localhost");
    for (text, is_told) in [(text, true), (&local_destination, true), (&remote, false)] {
        let (said, _) = check(text.as_bytes());
        let has_note = said.contains("note: orders: a power cut takes");
        assert_eq!(has_note, is_told, "{said}");
    }
}
