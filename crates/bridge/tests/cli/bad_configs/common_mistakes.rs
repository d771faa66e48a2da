//! Settings that look right and do something else, and files that are no files.

use std::fmt::Write as _;
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};

use bridge_testkit::CertificateAuthority;

use super::{GOOD, after, check, check_in, refused, with};

const TOPIC: &str = r#"topic: "plants/7/{topic}""#;

/// The output for all cases, for a snapshot. Every case must be accepted, with a warning.
fn warned<const N: usize>(cases: [String; N]) -> String {
    let mut all = String::new();
    for text in cases {
        let (said, satisfied) = check(text.as_bytes());
        assert!(satisfied && said.contains("1 warning"), "{text}\n{said}");
        writeln!(all, "{said}").unwrap();
    }
    all
}

fn is_silent(text: &str) {
    let (said, _) = check(text.as_bytes());
    assert!(said.starts_with("ok: "), "{text}\n{said}");
}

fn check_text_in(folder: &Path, text: &str) -> (String, bool) {
    std::fs::write(folder.join("bridge.yaml"), text).unwrap();
    check_in(folder, "bridge.yaml")
}

fn make_fifo(path: &Path) {
    assert!(Command::new("mkfifo").arg(path).status().unwrap().success());
}

#[test]
fn a_topic_that_was_meant_as_a_prefix_gets_a_warning() {
    let topic = |topic: &str| with(TOPIC, &format!("topic: \"{topic}\""));
    let cases = [
        "plants/7/",
        "plants/7",
        "plants/7{topic}",
        "plants//{topic}",
        "{topic} ",
    ];
    insta::assert_snapshot!("prefix", warned(cases.map(topic)));
    is_silent(&topic("all").replace("sensors/#", "sensors/1"));
    is_silent(&topic("all/{topic[1]}"));
    is_silent(&with(
        TOPIC,
        "topic: all\n        headers: { source-topic: \"{topic}\" }",
    ));
}

#[test]
fn two_filters_in_one_text_get_the_list_as_their_remedy() {
    let filter = |filter: &str| with("sensors/#", filter);
    let cases = ["a/1,b/1", "a/+/x; b/+/x", "a/1 b/1", "sensors/"];
    insta::assert_snapshot!("filters", warned(cases.map(filter)));
    for text in ["a/#, b/#", "a/# b/#", "a/+;b/+", "a/#|b/#"] {
        let (said, satisfied) = check(filter(text).as_bytes());
        let remedy = "write each filter on its own: [\"a/";
        assert!(!satisfied && said.contains(remedy), "{said}");
    }
    is_silent(&filter("home/living room"));
}

#[test]
fn a_certificate_that_is_not_valid_now_gets_a_warning() {
    let authority = CertificateAuthority::new();
    let tls = |files: bridge_testkit::CertifiedKeyFiles| {
        let (certificate, key) = (files.certificate.display(), files.key.display());
        format!("tls: {{ certificate_file: {certificate}, key_file: {key} }}")
    };
    let client = |tls: String| with("mqtt://localhost:1884", &format!("mqtts://h\n    {tls}"));
    let server = |tls| format!("{GOOD}admin: {{ token: swordfish-0123456789, {tls} }}");
    let old = authority.expired_server().certificate;
    for (text, expected) in [
        (
            client(tls(authority.expired_client("c"))),
            "expired at 2021-01-01",
        ),
        (
            client(tls(authority.future_client("c"))),
            "is not valid before 3000-01-01",
        ),
        (
            server(tls(authority.expired_server())),
            "expired at 2021-01-01",
        ),
        (
            client(format!("tls: {{ ca_file: {} }}", old.display())),
            "no authority in",
        ),
    ] {
        let said = warned([text]);
        assert!(said.contains(expected), "{said}");
        assert!(said.contains("put a valid certificate"), "{said}");
    }
    is_silent(&client(tls(authority.client("c"))));
}

#[test]
fn a_data_folder_that_cannot_exist_is_an_error() {
    let folder = tempfile::tempdir().unwrap();
    symlink("nowhere", folder.path().join("dangling")).unwrap();
    symlink("loop", folder.path().join("loop")).unwrap();
    let long = "x".repeat(300);
    let cases = [
        ("/dev/null", "is a file, not a folder"),
        ("/dev/null/data", "a part of its path is a file"),
        ("bridge.yaml/a/data", "a part of its path is a file"),
        ("dangling/data", "leads nowhere"),
        ("loop/data", "form a loop"),
        (&long, "too long"),
        #[cfg(target_os = "linux")]
        ("/proc/bridge/data", "file system of the kernel"),
    ];
    for (path, expected) in cases {
        let (said, satisfied) = check_text_in(folder.path(), &with("/var/lib/mqtt-bridge", path));
        assert!(!satisfied && said.contains(expected), "{said}");
        assert!(said.contains("name a folder on a disk"), "{said}");
    }
    assert!(warned([with("/var/lib/mqtt-bridge", "~/data")]).contains("${HOME}"));
    is_silent(&with("/var/lib/mqtt-bridge", "not/there/yet"));
}

#[test]
fn a_pipe_a_device_or_a_huge_file_is_refused_as_a_secret_or_a_certificate() {
    let folder = tempfile::tempdir().unwrap();
    make_fifo(&folder.path().join("fifo"));
    let huge = std::fs::File::create(folder.path().join("huge")).unwrap();
    huge.set_len(1 << 36).unwrap();
    for (path, expected) in [
        ("fifo", "not a regular file"),
        ("/dev/zero", "not a regular file"),
        ("huge", "is larger than"),
    ] {
        let fields = format!(
            "mqtts://h\n    username: u\n    password_file: {path}\n    \
             tls: {{ ca_file: {path}, certificate_file: {path}, key_file: {path} }}"
        );
        let text = with("mqtt://localhost:1884", &fields);
        let text = format!("{text}admin: {{ token_file: {path} }}");
        let (said, satisfied) = check_text_in(folder.path(), &text);
        assert!(!satisfied && said.matches(expected).count() == 5, "{said}");
    }
    for (path, expected) in [
        ("fifo", "cannot be read within 5s"),
        ("/dev/zero", "not a regular file"),
        ("huge", "is larger than"),
    ] {
        let (said, satisfied) = check_in(folder.path(), path);
        assert!(!satisfied && said.contains(expected), "{said}");
    }
}

#[test]
fn check_reads_a_configuration_from_a_pipe() {
    let mut check = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"));
    let check = check.args(["check", "/dev/fd/0"]).stdin(Stdio::piped());
    let mut check = check.stdout(Stdio::null()).spawn().unwrap();
    let text = with("/var/lib/mqtt-bridge", "data").into_bytes();
    check.stdin.take().unwrap().write_all(&text).unwrap();
    assert!(check.wait().unwrap().success());
}

/// The report for a file whose session `cloud` has a user name and `line`. The file must be refused.
fn refused_login(line: &str) -> String {
    let text = after(
        "client_id: plant-7-up",
        &format!("    username: u\n    {line}"),
    );
    refused([("a login", text)])
}

/// `check` itself asserts that `hunter2` is not shown.
#[test]
fn a_secret_in_the_place_of_its_file_is_not_shown() {
    let long = "hunter2".repeat(50);
    for secret in ["hunter2", "hunter2/a+b=", "hunter2.X9", long.as_str()] {
        let said = refused_login(&format!("password_file: {secret}"));
        assert!(said.contains("write it in `password`"), "{said}");
    }
    let said = refused([("a token", format!("{GOOD}admin: {{ token_file: hunter2 }}"))]);
    assert!(said.contains("write it in `token`"), "{said}");
    for path in [
        "cloud.password",
        "./cloud",
        "/nowhere/cloud",
        "${EMPTY}/nowhere",
    ] {
        let said = refused_login(&format!("password_file: {path}"));
        assert!(said.contains(&format!("the file `{path}`")), "{said}");
    }
}

#[test]
fn a_space_behind_the_secret_in_a_file_is_named() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("secret"), "hunter2 \n").unwrap();
    let url = "mqtt://localhost:1884";
    let login = format!("{url}\n    username: u\n    password_file: ./secret");
    let (said, satisfied) = check_text_in(folder.path(), &with(url, &login));
    assert!(satisfied && said.contains("ends with a space"), "{said}");
}

/// `check` itself asserts that `hunter2` is not shown.
#[test]
fn a_connection_string_or_a_private_key_in_the_wrong_field_is_not_shown() {
    let string = "HostName=x.example.com;DeviceId=d;SharedAccessKey=hunter2=";
    let said = refused([("a URL", with("mqtt://localhost:1884", string))]);
    assert!(said.contains("url"), "{said}");
    let key = r#""-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n""#;
    let said = refused_login(&format!(
        "tls: {{ certificate_file: a.pem, key_file: {key} }}"
    ));
    assert!(said.contains("key_file"), "{said}");
}

#[test]
fn a_password_that_breaks_the_yaml_gets_quotes_as_its_remedy() {
    for line in [
        "password:hunter2",
        "password hunter2",
        "password = hunter2",
        "password: *hunter2",
        "password: @hunter2",
        "password: %hunter2",
        "password: !hunter2",
        r#"password: "hunter2\s""#,
        r#"password: "hunter2"#,
        "proxy: { password: ${EMPTY} }",
    ] {
        let said = refused_login(line);
        assert!(said.contains("single quotes"), "{line}\n{said}");
        assert!(!said.contains(['@', '%']), "{line}\n{said}");
    }
}

#[test]
fn the_remedy_for_a_password_in_a_url_also_works_between_braces() {
    let said = refused([("a URL", with("localhost:1884", "u:hunter2@localhost"))]);
    assert!(said.contains("`password: '${NAME}'`"), "{said}");
    let admin = "admin: { token: '${SECRET_NUMBER}-0123456789' }";
    let (said, satisfied) = check(format!("{GOOD}{admin}").as_bytes());
    assert!(satisfied, "{said}");
}

/// `check` itself asserts that `hunter2` is not shown.
#[test]
fn a_secret_is_not_shown_however_it_is_mistyped() {
    let admin = |fields: &str| format!("{GOOD}admin: {fields}\n");
    let session = |fields: &str| after("    client_id: plant-7-up", &format!("    {fields}"));
    let header = |value: &str| after(TOPIC, &format!("        headers: {value}"));
    let cases = [
        ("no space", admin("{token:hunter2}")),
        ("no space, in quotes", admin("{\"token:hunter2\"}")),
        ("no space, in a block", admin("\n  token:hunter2")),
        ("no space and no comma", admin("{token:hunter2 listen: x}")),
        ("an ampersand", session("password: &hunter2")),
        ("an equals sign", admin("{token=hunter2}")),
        ("no colon", admin("{token hunter2}")),
        ("a comma", admin("{token: abc,hunter2}")),
        ("a brace", session("password: {a}hunter2")),
        ("braces, and a typo", session("pasword: {hunter2}")),
        ("a login", session("proxy: {url:http://u:hunter2@h:1}")),
        ("a header", header("{X-Key:hunter2}")),
        ("braces in a header", header("{ X-Key: \"a{hunter2}\" }")),
        ("braces in a variable", with("plants/7/", "${BRACES}")),
    ];
    insta::assert_snapshot!("secrets", refused(cases));
}

/// `check` itself asserts that `hunter2` is not shown.
#[test]
fn i43_no_part_of_a_password_is_shown_whatever_its_field_is_called() {
    let passwords = [
        "hunter2",
        "a,hunter2",
        "a, hunter2: b",
        "a, b: hunter2",
        "a, b: c, hunter2: d",
        "a: hunter2",
        "{hunter2}",
        "{a}hunter2",
        "[hunter2]",
        "&hunter2",
        "*hunter2",
        "!hunter2",
        "@hunter2",
        "\"hunter2",
    ];
    for name in ["password: ", "pw: ", "pw:", "pw=", "x-pw: "] {
        for password in passwords {
            // The error in `keep_alive` shows the line, also if YAML accepts the password.
            let fields = format!("url: mqtt://h, client_id: up, keep_alive: 5, {name}{password}");
            for session in ["spare", "no name"] {
                let line = format!("  {session}: {{ {fields} }}\nroutes:");
                let (said, satisfied) = check(with("routes:", &line).as_bytes());
                assert!(!satisfied, "{line}\n{said}");
            }
        }
    }
}

/// `check` itself asserts that `hunter2` is not shown.
#[test]
fn i43_a_comma_in_the_password_of_a_url_shows_no_part_of_it() {
    for password in ["hunter2,b", "hunter2, b", "hunter2,hunter2,hunter2"] {
        let line = format!("  spare: {{ url: mqtt://u:{password}@h, client_id: up }}\nroutes:");
        let (said, _) = check(with("routes:", &line).as_bytes());
        assert!(said.contains("must not contain a user name"), "{said}");
    }
}

#[test]
fn an_unknown_field_is_named_and_only_the_values_of_known_fields_are_shown() {
    let line = "  spare: { url: mqtt://h, client_id: up, pw: hunter2 }\nroutes:";
    let (said, _) = check(with("routes:", line).as_bytes());
    let shown = "spare: { url: mqtt://h, client_id: up, pw: ••••••• }";
    assert!(said.contains("unknown field `pw`"), "{said}");
    assert!(said.contains(shown), "{said}");
}

#[cfg(feature = "http")]
#[test]
fn a_wrong_session_in_a_binding_is_one_error() {
    for session in ["session: [web]", "session: wbe", "session:", ""] {
        let binding = format!("{session}\n        path: /in\n        method: PUT");
        let text = with(&format!("session: cloud\n        {TOPIC}"), &binding)
            .replace("routes:", "  web: { url: \"http://localhost:1\" }\nroutes:");
        let (said, _) = check(text.as_bytes());
        assert!(said.ends_with("bridge.yaml: 1 error\n"), "{said}");
    }
}

#[cfg(feature = "http")]
#[test]
fn explain_shows_only_the_placeholders_of_headers_and_queries() {
    let fields =
        "headers: { X-Key: \"hunter2 {topic[1]}\" }\n        query: { key: \"{route}hunter2\" }";
    let text = with(TOPIC, fields).replace(
        "mqtt://localhost:1884\n    client_id: plant-7-up",
        "http://localhost:1884",
    );
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("bridge.yaml"), text).unwrap();
    for format in [&[][..], &["--json"]] {
        let mut explain = Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"));
        let explain = explain.args(["explain", "sensors/boiler"]).args(format);
        let output = explain.current_dir(&folder).output().unwrap();
        let said = String::from_utf8(output.stdout).unwrap();
        assert!(
            said.contains("•••boiler") && said.contains("telemetry•••"),
            "{said}"
        );
        assert!(!said.contains("hunter2"), "{said}");
    }
}
