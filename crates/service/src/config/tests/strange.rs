//! Garbage, very large files, and damaged copies of good files.

use std::fmt::Write as _;

use proptest::prelude::*;

use super::*;

#[test]
fn nested_aliases_respect_the_depth_limit() {
    let mut text = "a0: &a0 x\n".to_owned();
    for level in 1..2_000 {
        let below = level - 1;
        writeln!(text, "a{level}: &a{level} [*a{below}]").unwrap();
    }
    let (config, report) = validate(&text);
    assert!(config.is_none());
    let said = report.render(ColorMode::Plain);
    assert!(said.contains("expand to too much data"), "{said}");
}

#[test]
fn i34_aliases_of_one_long_text_respect_the_limit_in_bytes() {
    let (long, aliases) = ("x".repeat(50_000), "*a,".repeat(15_000));
    let (config, report) = validate(&format!("x-a: &a {long}\nx-b: [{aliases}]\n"));
    assert!(config.is_none());
    let said = report.render(ColorMode::Plain);
    assert!(said.contains("4 MiB"), "{said:.500}");
}

#[test]
fn what_people_type_is_read_or_named() {
    let file = sample("minimal.yaml");
    let with = |from: &str, to: &str| {
        assert!(file.contains(from), "{from}");
        validate(&file.replacen(from, to, 1))
            .1
            .render(ColorMode::Plain)
    };
    for (from, to, words) in [
        ("topics: [", "topics: [“a/+/b”, ", "typographic quote"),
        ("topics: [", "topics: [a/+/b\u{a0}, ", "invisible character"),
        ("data_dir: ", "data_dir:\u{a0}", "U+00A0"),
        ("  plant: {", "\u{a0}\u{a0}plant: {", "U+00A0"),
        ("# ", "```yaml\n# ", "code block"),
        (
            "client_id:",
            "password: ‘hunter2’, client_id:",
            "typographic quote",
        ),
        (
            "    bindings:",
            "    steps: [filter: '.t > 1,5']\n    bindings:",
            "decimal point",
        ),
        (
            "client_id: plant-7 }",
            "client_id: plant-7, username: u, password: #hunter2\n }",
            "found nothing",
        ),
    ] {
        let said = with(from, to);
        assert!(said.contains(words) && !said.contains("hunter2"), "{said}");
    }
    good(&file.replacen("client_id:", "restore_retained: False, client_id:", 1));
}

#[test]
#[ignore = "long suite: it measures a time"]
fn a_large_file_of_mistakes_is_refused_quickly() {
    let mut text = "sessions:\n".to_owned();
    while text.len() < 1_000_000 {
        let number = text.len();
        writeln!(
            text,
            "  s{number}: {{ url: mqtt://h, client_id: x, colour: blue }}"
        )
        .unwrap();
    }
    let started = std::time::Instant::now();
    let (config, report) = validate(&text);
    assert!(config.is_none());
    assert!(report.errors().count() <= 500);
    let took = started.elapsed();
    assert!(took < Duration::from_secs(20), "{took:?}");
}

#[test]
fn a_long_chain_of_routes_is_refused_and_not_followed_for_ever() {
    let mut text =
        "bridge: { id: b }\ndata_dir: d\nsessions:\n  s: { url: mqtt://h, client_id: x }\nroutes:\n"
            .to_owned();
    for hop in 0..3_000 {
        let next = hop + 1;
        writeln!(
            text,
            "  r{hop}: {{ from: {{ session: s, topics: [t{hop}] }}, bindings: {{ b: {{ session: s, topic: t{next} }} }} }}"
        )
        .unwrap();
    }
    let (config, report) = validate(&text);
    assert!(config.is_none());
    let said = report.render(ColorMode::Plain);
    assert!(said.contains("passes through 64 bindings"), "{said}");
}

#[test]
fn templates_that_double_the_topic_end() {
    let mut text =
        "bridge: { id: b }\ndata_dir: d\nsessions:\n  s: { url: mqtt://h, client_id: x }\nroutes:\n"
            .to_owned();
    for hop in 0..40 {
        let next = hop + 1;
        writeln!(
            text,
            "  r{hop}: {{ from: {{ session: s, topics: [t{hop}/#] }}, bindings: {{ b: {{ session: s, topic: \"t{next}/{{topic}}/{{topic}}\" }} }} }}"
        )
        .unwrap();
    }
    assert!(validate(&text).0.is_some());
}

/// A piece of YAML that may mean something in a configuration.
fn piece() -> impl Strategy<Value = String> {
    let words = vec![
        "bridge",
        "id",
        "data_dir",
        "sessions",
        "routes",
        "from",
        "topics",
        "bindings",
        "url",
        "client_id",
        "password",
        "qos",
        "queue",
        ":",
        ": ",
        "\n",
        "\n  ",
        "\n    ",
        "- ",
        "[",
        "]",
        "{",
        "}",
        ", ",
        "&a ",
        "*a",
        "!!str ",
        "|\n",
        ">-\n",
        "\"",
        "'",
        "#",
        " # ",
        "---\n",
        "?",
        "<<",
        "~",
        "${X}",
        "${",
        "$${",
        "\t",
        "\u{feff}",
        "\r\n",
        "mqtt://",
        "é",
        "🔥",
        "\\",
        "%",
        "sensors/#",
        "{topic[1]}",
        "{topic",
        "30s",
        "010",
        "null",
    ];
    prop_oneof![
        8 => prop::sample::select(words).prop_map(str::to_owned),
        1 => any::<char>().prop_map(String::from),
    ]
}

/// The reference with a secret in it, and with another line damaged.
fn spoilt() -> impl Strategy<Value = String> {
    let piece = prop::collection::vec(piece(), 1..4).prop_map(|pieces| pieces.concat());
    (
        any::<prop::sample::Index>(),
        any::<prop::sample::Index>(),
        0..12_usize,
        piece,
    )
        .prop_map(|(line, at, length, piece)| {
            let text = sample("reference.yaml")
                .replace("${CLOUD_PASSWORD:-only-for-this-sample}", "hunter2");
            let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
            let line = line.index(lines.len());
            if !lines[line].contains("hunter2") {
                let mut chars: Vec<char> = lines[line].chars().collect();
                let at = at.index(chars.len() + 1);
                let end = (at + length).min(chars.len());
                chars.splice(at..end, piece.chars());
                lines[line] = chars.into_iter().collect();
            }
            lines.join("\n")
        })
}

/// Defines the tests with random texts. Each suite has its own number of cases.
macro_rules! random_texts {
    ($config:expr $(, #[$attribute:meta])?) => {
        proptest! {
            #![proptest_config($config)]

            #[test]
            $(#[$attribute])?
            fn i25_no_text_is_a_panic(pieces in prop::collection::vec(piece(), 0..40)) {
                let (config, report) = validate(&pieces.concat());
                prop_assert!(config.is_some() || report.errors().count() > 0);
                report.render(ColorMode::Coloured);
            }

            #[test]
            $(#[$attribute])?
            fn a_secret_is_not_shown_whatever_else_is_wrong(text in spoilt()) {
                let (_, report) = validate(&text);
                let said = report.render(ColorMode::Plain);
                prop_assert!(!said.contains("hunter2"), "{}", said);
            }

            #[test]
            $(#[$attribute])?
            fn i25_no_bytes_are_a_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
                let (config, report) = validate_bytes(bytes);
                prop_assert!(config.is_some() || report.errors().count() > 0);
                report.render(ColorMode::Plain);
            }

            #[test]
            $(#[$attribute])?
            fn i25_no_change_of_a_good_file_is_a_panic(
                at in any::<prop::sample::Index>(),
                length in 0..30_usize,
                with in prop::collection::vec(piece(), 0..4),
            ) {
                let mut text: Vec<char> = sample("reference.yaml").chars().collect();
                let at = at.index(text.len());
                let end = (at + length).min(text.len());
                text.splice(at..end, with.concat().chars());
                let (config, report) = validate(&text.iter().collect::<String>());
                prop_assert!(config.is_some() || report.errors().count() > 0);
                report.render(ColorMode::Plain);
            }
        }
    };
}

random_texts!(ProptestConfig {
    cases: 40,
    rng_seed: prop::test_runner::RngSeed::Fixed(25),
    ..ProptestConfig::default()
});

mod many_cases {
    use super::*;

    random_texts!(
        ProptestConfig::with_cases(1_500),
        #[ignore = "long suite: it tries 1,500 new random cases"]
    );
}

#[test]
#[ignore = "long suite: it measures a time"]
fn many_merged_maps_are_read_quickly() {
    let keys: Vec<_> = (0..10_000).map(|n| format!("  k{n}: 1\n")).collect();
    let keys = keys.concat();
    let merged = vec!["*e"; 30_000].join(", ");
    let text = format!("x-e: &e {{}}\nbridge:\n{keys}  <<: [{merged}]\n");
    let began = std::time::Instant::now();
    assert!(validate(&text).0.is_none());
    assert!(began.elapsed().as_secs() < 10, "{:?}", began.elapsed());
}

#[test]
fn many_warnings_hide_no_error() {
    let filters = vec!["' a'"; 600].join(", ");
    let text = sample("minimal.yaml").replace("[\"sensors/#\"]", &format!("[{filters}]"));
    assert!(validate(&text).0.is_some());
    assert!(
        validate(&text.replace("session: cloud", "session: cloud, qos: 3"))
            .0
            .is_none()
    );
}
