//! Client ids and session modes: every combination, with its errors and warnings.

use std::fmt::Write as _;

use super::*;

const MODES: [Option<&str>; 4] = [
    None,
    Some("ephemeral"),
    Some("persistent"),
    Some("exclusive"),
];
const SUFFIXES: [Option<&str>; 3] = [None, Some("hostname"), Some("nonce")];
const ASSERTED: [Option<&str>; 3] = [None, Some("true"), Some("false")];

/// A configuration whose session `a` has these additional fields, and whose route takes these
/// filters.
fn session(fields: &str, filters: &str) -> String {
    let lease = if fields.contains("exclusive") {
        "lease: { store: file, path: lease }\n"
    } else {
        ""
    };
    let of_member = if filters.contains("$share") {
        "-${POD:-0}"
    } else {
        ""
    };
    format!(
        "bridge: {{ id: b }}\n\
         data_dir: d\n\
         {lease}\
         sessions:\n\
         \x20 a: {{ url: mqtt://localhost, client_id: a{fields} }}\n\
         \x20 b: {{ url: mqtt://other, client_id: \"b{of_member}\" }}\n\
         routes:\n\
         \x20 r: {{ from: {{ session: a, topics: [{filters}] }}, bindings: {{ out: {{ session: b }} }} }}\n"
    )
}

/// The errors about the client id of `a`, without all others.
fn said_of_ids(report: &Report) -> Vec<String> {
    let ours = ["client_id_suffix", "assert_stable_client_identity"];
    report
        .errors()
        .filter(|diagnostic| ours.iter().any(|field| diagnostic.path.ends_with(field)))
        .map(|diagnostic| diagnostic.message.clone())
        .collect()
}

#[test]
fn i16_every_combination_of_mode_suffix_and_assertion() {
    let mut table = String::new();
    for mode in MODES {
        for suffix in SUFFIXES {
            for asserted in ASSERTED {
                let mut fields = String::new();
                for (name, value) in [
                    ("session_mode", mode),
                    ("client_id_suffix", suffix),
                    ("assert_stable_client_identity", asserted),
                ] {
                    if let Some(value) = value {
                        write!(fields, ", {name}: {value}").unwrap();
                    }
                }
                let (config, report) = validate(&session(&fields, "x"));
                let said = said_of_ids(&report);
                let outcome = match &config {
                    Some(config) if !config.open_choices.is_empty() => {
                        let mode = config.identities[&name("a")].mode.as_str();
                        format!("has to choose, and is {mode} until then")
                    }
                    Some(config) => {
                        let identity = &config.identities[&name("a")];
                        let session = mqtt(config, "a");
                        assert_eq!(identity.client_id, session.client_id);
                        assert_eq!(identity.publisher_client_id, None, "it is only read from");
                        format!("{} as {}", identity.mode.as_str(), identity.client_id)
                    }
                    None if said.is_empty() => "refused for another reason".to_owned(),
                    None => format!("refused: {}", said.join("; ")),
                };
                let cell = |value: Option<&str>| value.unwrap_or("-").to_owned();
                writeln!(
                    table,
                    "{:10} {:8} {:5} {outcome}",
                    cell(mode),
                    cell(suffix),
                    cell(asserted)
                )
                .unwrap();
            }
        }
    }
    insta::assert_snapshot!("combinations", table);
}

/// The warnings, as texts.
fn warnings(text: &str) -> Vec<String> {
    let (config, report) = validate(text);
    assert!(config.is_some(), "{}", report.render(ColorMode::Plain));
    let warnings = report.warnings().map(|w| w.message.clone());
    warnings.collect()
}

#[test]
fn a_shared_subscription_wants_client_ids_that_differ() {
    let shared = |fields| warnings(&session(fields, "$share/g/x"));
    for alike in [
        "",
        ", session_mode: persistent",
        ", session_mode: ephemeral",
    ] {
        let warned = shared(alike);
        assert_eq!(warned.len(), 1, "{alike}: {warned:?}");
        assert!(warned[0].contains("would connect as `a`"), "{warned:?}");
    }
    for differing in [
        ", client_id_suffix: nonce, session_mode: ephemeral",
        ", client_id_suffix: hostname, session_mode: ephemeral",
        ", session_mode: persistent, client_id_suffix: hostname, assert_stable_client_identity: true",
    ] {
        assert_eq!(shared(differing), Vec::<String>::new(), "{differing}");
    }
    // A client id with a variable counts as different in each replica.
    let text = session("", "$share/g/x").replace("client_id: a", "client_id: \"a-${POD:-0}\"");
    assert_eq!(warnings(&text), Vec::<String>::new());
    assert_eq!(warnings(&session("", "x")), Vec::<String>::new());
}

#[test]
fn the_destination_of_a_group_wants_client_ids_that_differ() {
    let group = session(
        ", client_id_suffix: hostname, session_mode: ephemeral",
        "$share/g/x",
    );
    let warned = warnings(&group.replace("-${POD:-0}", ""));
    assert_eq!(warned.len(), 1, "{warned:?}");
    assert!(warned[0].contains("disconnect each other"), "{warned:?}");
}

#[test]
fn i43_a_session_does_not_expire_unless_it_has_a_preset_or_a_suffix() {
    let week = Duration::from_hours(7 * 24);
    for (fields, expiry) in [
        ("", bridge_transport::SessionKind::NO_EXPIRY),
        (
            ", session_mode: exclusive",
            bridge_transport::SessionKind::NO_EXPIRY,
        ),
        (", session_expiry: 7d", week),
        (", preset: thingsboard", week),
        (
            ", client_id_suffix: hostname, assert_stable_client_identity: true",
            week,
        ),
    ] {
        let config = good(&session(fields, "x"));
        let expected = bridge_transport::SessionKind::Persistent { expiry };
        assert_eq!(mqtt(&config, "a").kind, expected, "{fields}");
    }
}

#[test]
fn i43_the_drop_counter_is_read_by_default_but_not_with_a_preset() {
    for (fields, is_declared) in [
        ("", Some(false)),
        (", preset: thingsboard", None),
        (", drop_counter: off", None),
        (", preset: thingsboard, drop_counter: dropped", Some(true)),
    ] {
        let config = good(&session(fields, "x"));
        let counter = mqtt(&config, "a").drop_counter.as_ref();
        assert_eq!(counter.map(|it| it.is_declared), is_declared, "{fields}");
    }
}

#[test]
fn i43_a_source_whose_client_id_may_change_has_to_choose_its_mode() {
    for suffix in ["hostname", "nonce"] {
        let fields = format!(", client_id_suffix: {suffix}");
        let choices = good(&session(&fields, "$share/g/x")).open_choices;
        assert_eq!(choices.len(), 1, "{choices:?}");
        assert!(choices[0].problem.contains("`session_mode`"), "{choices:?}");
    }
    let destination =
        session("", "x").replace("client_id: \"b\"", "client_id: b, client_id_suffix: nonce");
    assert_eq!(warnings(&destination), Vec::<String>::new());
    assert_eq!(good(&destination).open_choices, []);
}

#[test]
fn a_source_with_a_suffix_needs_shared_subscriptions() {
    for (filters, expected) in [("x, k", 1), ("$share/g/x, k", 1), ("\"x/${POD:-0}\"", 0)] {
        let warned = warnings(&session(
            ", client_id_suffix: hostname, session_mode: ephemeral",
            filters,
        ));
        assert_eq!(warned.len(), expected, "{filters}: {warned:?}");
        assert!(warned.iter().all(|it| it.contains("without `$share`")));
    }
}

#[test]
fn a_shared_subscription_on_an_exclusive_session_is_pointless() {
    let (_, report) = validate(&session(", session_mode: exclusive", "$share/g/x"));
    let shared: Vec<_> = report
        .warnings()
        .filter(|w| {
            w.message
                .ends_with("exclusive session: a shared subscription has no effect there")
        })
        .collect();
    assert_eq!(shared.len(), 1, "{}", report.render(ColorMode::Plain));
    assert_eq!(shared[0].path, "routes.r.from.topics[0]");
}

#[test]
fn client_ids_that_some_brokers_refuse_get_a_warning() {
    let id = |id: &str, more: &str| {
        let text = session(more, "x").replace("client_id: a", &format!("client_id: \"{id}\""));
        warnings(&text)
    };
    for sign in ['+', '#', '/'] {
        let warned = id(&format!("a{sign}b"), "");
        assert_eq!(warned.len(), 1, "{warned:?}");
        assert!(warned[0].contains(&format!("with `{sign}`")), "{warned:?}");
    }
    assert_eq!(id("Aa0-_.:", ""), Vec::<String>::new());
    assert_eq!(id("plänt 7", ""), Vec::<String>::new(), "MQTT 5 takes it");
    let old = id("plänt 7", ", protocol: 3.1.1");
    assert!(old.iter().any(|w| w.contains("with 'ä'")), "{old:?}");
    // 16 bytes and `-edge-1` are 23 bytes, which every broker accepts. One more byte is too long.
    let hostname = ", protocol: 3.1.1, client_id_suffix: hostname";
    let long = |length| {
        let warned = id(&"x".repeat(length), hostname);
        warned.iter().any(|w| w.contains("a client id of 24 bytes"))
    };
    assert!(!long(16));
    assert!(long(17));
}

#[test]
fn a_client_id_is_measured_with_its_suffix() {
    let text = |length: usize| {
        let id = "x".repeat(length);
        session(", client_id_suffix: nonce, session_mode: ephemeral", "x")
            .replace("client_id: a", &format!("client_id: {id}"))
    };
    assert!(validate(&text(65_535 - 9)).0.is_some());
    let (config, report) = validate(&text(65_535 - 8));
    assert!(config.is_none());
    let problems: Vec<_> = report.errors().map(|e| e.message.clone()).collect();
    assert_eq!(problems, ["a text has at most 65535 bytes in MQTT"]);
}

/// A machine with this hostname, and with no randomness.
struct Odd(&'static str);

impl Host for Odd {
    fn variable(&self, _name: &str) -> Option<Result<String, ()>> {
        None
    }

    fn hostname(&self) -> Result<String, bridge_config::HostnameError> {
        Ok(self.0.to_owned())
    }

    fn nonce(&self) -> Nonce {
        let circumstances = || bridge_config::NonceSeed {
            wall: bridge_core::Timestamp::default(),
            process: 1,
            hostname: self.0.into(),
        };
        Nonce::draw(Err("no entropy"), circumstances)
    }
}

/// The errors (`true`) and warnings (`false`) on such a machine.
fn said_on(host: &dyn Host, suffix: &str) -> Vec<(bool, String)> {
    let text = session(
        &format!(", client_id_suffix: {suffix}, session_mode: ephemeral"),
        "$share/g/x",
    );
    let source = SourceFile::decode("bridge.yaml".to_owned(), text.into());
    let (_, report) = Registry::default().validate_source(source, Path::new("bridge.yaml"), host);
    let errors = report.errors().map(|d| (true, d.message.clone()));
    let warnings = report.warnings().map(|d| (false, d.message.clone()));
    errors.chain(warnings).collect()
}

#[test]
fn i15_an_invalid_hostname_fails_the_start() {
    for (hostname, why) in [
        ("", "it is empty"),
        ("a\nb", "it contains the control character '\\n'"),
    ] {
        let problem = format!("the hostname cannot be used: {why}");
        assert_eq!(said_on(&Odd(hostname), "hostname"), [(true, problem)]);
    }
    for everyone in ["localhost", "localhost.localdomain"] {
        let problem = format!("the hostname is `{everyone}`, which many machines have");
        assert_eq!(said_on(&Odd(everyone), "hostname"), [(false, problem)]);
    }
    assert_eq!(said_on(&Odd("edge"), "hostname"), []);
}

#[test]
fn i15_a_nonce_without_randomness_is_reported() {
    let said = said_on(&Odd("edge"), "nonce");
    let [(false, problem)] = said.as_slice() else {
        panic!("one warning, not {said:?}");
    };
    assert!(
        problem.contains("no random numbers (no entropy)"),
        "{problem}"
    );
}
