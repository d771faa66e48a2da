//! Each parser refuses a file or a payload that expands past its limit, under a cap on memory and on time.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::process::Command;

use bridge_testkit::readings::bytes_field;
use flate2::Compression;
use flate2::write::GzEncoder;

/// The caps: KiB of data, and seconds of CPU.
const CAPPED: &str = r#"ulimit -d 262144; ulimit -t 20; exec "$@""#;
const EXPLAIN: &str = "explain spBv1.0/g/NBIRTH/n --payload-file payload";

/// A configuration with these additions to its top level, its session and its route.
fn config(top: &str, session: &str, step: &str) -> String {
    format!(
        "bridge: {{ id: b }}\ndata_dir: ./data\nlimits: {{ memory: 64 MiB }}\n{top}\n\
         sessions: {{ s: {{ url: 'mqtt://localhost:1883', client_id: b, {session} }} }}\n\
         routes:\n  r:\n    from: {{ session: s, topics: ['spBv1.0/#'] }}\n    steps: [{step}]\n    \
         bindings: {{ o: {{ session: s, add_prefix: o/ }} }}\n"
    )
}

/// Runs `command` in a folder with `files`, and with `huge`, which has 4 GiB. Its output must have the `words`.
#[track_caller]
fn refuses(command: &str, files: &[(&str, &[u8])], words: &str) {
    let folder = tempfile::tempdir().unwrap();
    let path = |name| Path::join(folder.path(), name);
    for name in ["huge", "huge.json"] {
        File::create(path(name)).unwrap().set_len(4 << 30).unwrap();
    }
    for (name, content) in files {
        fs::write(path(name), content).unwrap();
    }
    let output = Command::new("sh")
        .args(["-c", CAPPED, "sh", env!("CARGO_BIN_EXE_mqtt-bridge")])
        .args(command.split(' '))
        .env("LONG", "x".repeat(100_000))
        .current_dir(folder.path())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let shown = text.get(..text.floor_char_boundary(2_000));
    assert!(
        output.status.code().is_some_and(|it| it < 4),
        "{}: {shown:?}",
        output.status
    );
    assert!(text.contains(words), "{shown:?}");
}

#[track_caller]
fn check_refuses(config: &str, other: (&str, &str), words: &str) {
    let files = [
        ("bridge.yaml", config.as_bytes()),
        (other.0, other.1.as_bytes()),
    ];
    refuses("check", &files, words);
}

#[track_caller]
fn step_refuses(step: &str, payload: &[u8], other: (&str, &str), words: &str) {
    let config = config("", "", step);
    let files = [
        ("bridge.yaml", config.as_bytes()),
        ("payload", payload),
        (other.0, other.1.as_bytes()),
    ];
    refuses(EXPLAIN, &files, words);
}

const NONE: (&str, &str) = ("unused", "");

#[test]
fn the_configuration_has_limits() {
    let long = format!(
        "x-a: &a {}\nx-b: [{}]",
        "x".repeat(50_000),
        "*a, ".repeat(12_000)
    );
    let mut doubling = "x-0: &a0 [1, 1]\n".to_owned();
    for level in 1..40 {
        writeln!(doubling, "x-{level}: &a{level} [*a{0}, *a{0}]", level - 1).unwrap();
    }
    let variables = format!("x-a: [{}]", "'${LONG}', ".repeat(20_000));
    let filters = format!("'{}'", "${LONG}".repeat(20_000));
    for (top, words) in [
        (long, "expand to too much data"),
        (doubling, "expand to too much data"),
        (format!("x-a: {}", "[".repeat(100_000)), "recursion limit"),
    ] {
        check_refuses(&config(&top, "", ""), NONE, words);
    }
    check_refuses(
        &config(&variables, &format!("username: {filters}"), ""),
        NONE,
        "expand",
    );
    refuses("check -c huge", &[], "larger than");
    refuses("check -c /dev/zero", &[], "the file");
}

#[test]
fn a_table_has_limits() {
    let table = |file: &str| {
        config(
            &format!("tables: {{ t: {{ file: {file}, key: id }} }}"),
            "",
            "",
        )
    };
    check_refuses(&table("huge"), NONE, "larger than");
    check_refuses(&table("huge.json"), NONE, "larger than");
    // Each control character takes six bytes in memory.
    let mut escaped = "id,name\n".to_owned();
    for id in 0..2_000 {
        writeln!(escaped, "{id},a{}a", "\u{1}".repeat(1_000)).unwrap();
    }
    check_refuses(&table("t.csv"), ("t.csv", &escaped), "left for tables");
    let wide = format!("id{}", ",".repeat(1_000_000));
    check_refuses(&table("t.csv"), ("t.csv", &wide), "columns");
    check_refuses(
        &table("t.json"),
        ("t.json", &"[".repeat(1_000_000)),
        "not a JSON list",
    );
}

#[test]
fn a_secret_and_a_file_of_mosquitto_have_limits() {
    check_refuses(
        &config("", "username: u, password_file: huge", ""),
        NONE,
        "larger than",
    );
    let admin = "admin: { listen: '127.0.0.1:8080', token_file: huge }";
    check_refuses(&config(admin, "", ""), NONE, "larger than");
    refuses("import huge", &[], "larger than");
    refuses("import /dev/zero", &[], "/dev/zero");
}

#[cfg(feature = "full")]
#[test]
fn a_schema_has_limits() {
    let validate = |file: &str| config("", "", &format!("validate: {file}"));
    check_refuses(&validate("huge"), NONE, "larger than");
    let deep = format!("{}true{}", r#"{"not":"#.repeat(50_000), "}".repeat(50_000));
    check_refuses(&validate("s.json"), ("s.json", &deep), "cannot be used");
    let level = |at: usize| {
        let next = format!(r##"{{"$ref": "#/$defs/d{}"}}"##, at + 1);
        format!(r#""d{at}": {{"allOf": [{next}, {next}]}}"#)
    };
    let levels: Vec<_> = (0..40).map(level).collect();
    let doubling = format!(
        r##"{{"$ref": "#/$defs/d0", "$defs": {{{}, "d40": true}}}}"##,
        levels.join(",")
    );
    step_refuses("validate: s.json", b"1", ("s.json", &doubling), "too large");

    let decode = |file: &str| {
        config(
            "",
            "",
            &format!("decode: {{ format: protobuf, proto_file: {file} }}"),
        )
    };
    check_refuses(&decode("huge"), NONE, "proto_file");
    check_refuses(
        &decode("r.proto"),
        ("r.proto", "import \"huge\";"),
        "proto_file",
    );
    let nested = format!("{}{}", "message M {".repeat(50_000), "}".repeat(50_000));
    check_refuses(&decode("r.proto"), ("r.proto", &nested), "proto_file");
}

#[test]
fn a_payload_has_limits() {
    let dead = "becomes a dead letter";
    step_refuses("transform: '[range(1e9)]'", b"1", NONE, dead);
    step_refuses(
        "transform: 'reduce range(64) as $i (\"x\"; . + .)'",
        b"1",
        NONE,
        dead,
    );
    step_refuses("transform: .", &b"[".repeat(500_000), NONE, dead);
    step_refuses("decode: lenient_json", &b"[".repeat(500_000), NONE, dead);
    // Lists in lists, and a list that claims 2^60 items.
    step_refuses("decode: cbor", &vec![0x81; 500_000], NONE, dead);
    step_refuses(
        "decode: cbor",
        &[0x9b, 0x10, 0, 0, 0, 0, 0, 0, 0],
        NONE,
        dead,
    );
    let mut zeros = GzEncoder::new(Vec::new(), Compression::fast());
    zeros.write_all(&vec![0; 64 << 20]).unwrap();
    let fields = [
        bytes_field(4, b"SPBV1.0_COMPRESSED"),
        bytes_field(5, &zeros.finish().unwrap()),
    ];
    step_refuses("decode: sparkplug", &fields.concat(), NONE, "decompressed");
    let config = config("", "", "");
    refuses(
        "explain a --payload-file huge",
        &[("bridge.yaml", config.as_bytes())],
        "larger than",
    );
}
