//! `import` and `init`: what they write, and what they say.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use bridge_testkit::CertificateAuthority;

use super::{bridge, said};

const PLANT: &str = r#"listener 1883
password_file /etc/mosquitto/passwords
persistence true

connection Plant
address cloud.example.com:1883 standby.example.com
remote_username plant-7
remote_password correct horse # battery
bridge_bind_address 10.0.0.7
start_type lazy
topic sensors/# out 1 "" plants/7/
topic commands/# in 2 "" plants/7/
topic "" out 0 door plants/7/door
topic lights/# sideways
"#;

fn import(conf: &str, more: &[&str]) -> (tempfile::TempDir, String) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("mosquitto.conf"), conf).unwrap();
    let args = [&["import", "mosquitto.conf", "--hostname", "gw"], more].concat();
    let said = said(&bridge(folder.path(), &args));
    (folder, said)
}

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap()
}

#[test]
fn import_writes_a_commented_file_and_says_what_is_left_to_do() {
    let (folder, said) = import(PLANT, &[]);
    insta::assert_snapshot!(
        "import",
        format!(
            "{said}--- bridge.yaml\n{}",
            read(folder.path(), "bridge.yaml")
        )
    );
}

#[test]
fn a_password_is_only_in_a_file_that_nobody_else_can_read() {
    let (folder, said) = import(PLANT, &[]);
    assert!(!said.contains("horse") && !read(folder.path(), "bridge.yaml").contains("horse"));
    let password = "bridge.plant-remote.password";
    assert_eq!(read(folder.path(), password), "correct horse # battery");
    for name in ["bridge.yaml", password] {
        let mode = fs::metadata(folder.path().join(name))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o077, 0, "{name}");
    }
    let more = "connection t\naddress u:horse@far\naddress far\nusername horse\nbridge_psk horse\nhorse\ntopic t\n";
    let (folder, said) = import(&format!("{PLANT}{more}"), &["--output", "-"]);
    assert!(!said.contains("horse"), "{said}");
    for expected in [
        r#"password: "${PLANT_REMOTE_PASSWORD}""#,
        r#"username: "${T_REMOTE_USERNAME}""#,
        "ok: the file passes",
    ] {
        assert!(said.contains(expected), "{expected}: {said}");
    }
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn no_file_is_overwritten_and_no_part_of_a_result_stays() {
    let import = &["import", "mosquitto.conf"][..];
    for (args, existing) in [
        (import, "bridge.yaml"),
        (import, "bridge.plant-remote.password"),
        (&["init", "mqtt://a", "mqtt://b"], "bridge.yaml"),
        (&["init", "mqtt://a", "mqtt://b"], "bridge.admin-token"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("mosquitto.conf"), PLANT).unwrap();
        fs::write(folder.path().join(existing), "mine").unwrap();
        let said = said(&bridge(folder.path(), args));
        assert!(
            said.starts_with("exit status 1")
                && said.contains(&format!("{existing} already exists")),
            "{said}"
        );
        assert_eq!(read(folder.path(), existing), "mine");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
    }
}

#[test]
fn configurations_of_the_kinds_that_people_publish_are_ready_for_use() {
    let authority = CertificateAuthority::new();
    let (ca, client) = (authority.certificate(), authority.client("device"));
    let ca = format!("bridge_cafile {}", ca.display());
    let tls = format!(
        "{ca}\nbridge_certfile {}\nbridge_keyfile {}",
        client.certificate.display(),
        client.key.display()
    );
    for conf in [
        format!("address x1-ats.iot.eu-west-1.amazonaws.com:8883\n{tls}\ntopic down in 1\ntopic up out 1\ntopic shared both 1\ncleansession true\nclientid thing\nnotifications false"),
        format!("address x1-ats.iot.eu-west-1.amazonaws.com:443\n{tls}\nbridge_alpn x-amzn-mqtt-ca\ntry_private false\ntopic shadow/# both 1 aws/ $aws/things/t/\ntopic # out 2 up/ \"\""),
        format!("address hub.azure-devices.net:8883\n{ca}\nremote_clientid d\nremote_username hub.azure-devices.net/d/?api-version=2021-04-12\nremote_password SharedAccessSignature sr=x&sig=y\ntry_private false\nnotifications false\ntopic devices/d/messages/events/# out 1\ntopic messages/devicebound/# in 1 az/ devices/d/\ntopic twin/res/# in 1 az/ $iothub/"),
        format!("address n.westeurope-1.ts.eventgrid.azure.net:8883\n{tls}\nbridge_protocol_version mqttv50\nremote_username d\ntopic plant/# both 1"),
        "address mqtt.thingsboard.cloud\nremote_username token\ntry_private false\ntopic \"\" out 1 telemetry v1/devices/me/telemetry\ntopic rpc/request/+ in 1 tb/ v1/devices/me/\ntopic attributes both 1 tb/ v1/devices/me/".to_owned(),
        format!("address mqtt.example.com:8883\n{tls}\ntry_private false\ncleansession true\nlocal_cleansession false\nnotifications_local_only true\nnotification_topic te/health\ntopic s/us/# out 2 c8y/ \"\"\ntopic s/ds in 2 c8y/ \"\"\ntopic s/e in 0 c8y/ \"\""),
        "address 192.168.1.50\ntopic N/# in 0 victron/\ntopic W/# out 0 victron/\ntopic R/# out 0 victron/".to_owned(),
        "address core-mosquitto\nremote_username ha\nremote_password secret\ntopic # both 0".to_owned(),
        "address far\ntopic # out 1\ntopic # in 1\ntopic $SYS/broker/load/# out 0 \"\" gw/".to_owned(),
        "address far\ntopic # both 1 \"\" a/\nconnection d\naddress other\ntopic # both 2".to_owned(),
        "address far\ntopic \"\" both 1 here there\nbridge_outgoing_retain false\nbridge_max_packet_size 10\nmax_queued_bytes 1".to_owned(),
    ] {
        let (folder, said) = import(&format!("connection c\n{conf}\n"), &[]);
        assert!(said.starts_with("exit status 0"), "{conf}\n{said}");
        assert!(bridge(folder.path(), &["check"]).status.success(), "{conf}");
    }
}

#[test]
fn i25_hostile_text_arrives_as_it_is_written() {
    let prefix = "${HOME}$${x}\\n\u{2028}'{a}\":x/";
    let conf = format!(
        "connection \"x:\u{1b}[2J\naddress far\nclientid a\", url: \"b\ntopic t out 1 \"\" {prefix}\n"
    );
    let (folder, said) = import(&conf, &[]);
    assert!(
        said.starts_with("exit status 0") && !said.contains('\u{1b}'),
        "{said}"
    );
    let explained = bridge(folder.path(), &["explain", "t", "--json"]).stdout;
    let explained: serde_json::Value = serde_json::from_slice(&explained).unwrap();
    let topic = serde_json::to_string(&format!("{prefix}t")).unwrap();
    assert!(explained.to_string().contains(&topic), "{explained}");
}

#[test]
fn import_names_what_the_check_finds_and_what_it_cannot_read() {
    let (_, missing) = import(
        "connection c\nbridge_cafile /none/ca.pem\naddress far\ntopic t\n",
        &[],
    );
    assert!(
        missing.starts_with("exit status 1") && missing.contains("to do: bridge.yaml:"),
        "{missing}"
    );
    assert!(missing.contains("/none/ca.pem"), "{missing}");
    let (folder, nothing) = import("include_dir /none\n", &[]);
    insta::assert_snapshot!(nothing, @r"
    exit status 1
    --- stderr
    to do: mosquitto.conf:1: `/none` cannot be read: No such file or directory (os error 2); connections in it are missing, so import again when it is readable
    error: mosquitto.conf and its included files have no `connection` that can be translated; nothing was written
    ");
    assert!(!folder.path().join("bridge.yaml").exists());
}

#[test]
fn init_writes_nothing_for_arguments_that_would_not_run() {
    for (source, destination, expected) in [
        ("mqtt://", "mqtt://b", "host"),
        ("mqtt://a", "mqtt://a:1883", "loop"),
        ("mqtt://a", "mqtts://user:horse@b", "nothing was written"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let said = said(&bridge(folder.path(), &["init", source, destination]));
        assert!(
            said.starts_with("exit status 1") && said.contains(expected),
            "{said}"
        );
        assert!(!said.contains("horse"), "{said}");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}

/// The ids in a file of `init`: that of the bridge, and the client ids.
fn ids(text: &str) -> BTreeSet<String> {
    let lines = text.lines().filter(|it| !it.trim_start().starts_with('#'));
    let values =
        lines.filter_map(|line| line.split_once(" id: ").or(line.split_once("client_id: ")));
    let word = |(_, rest): (_, &str)| rest.split([' ', ',']).next().unwrap().to_owned();
    // A column may have the name `id` too.
    values.map(word).filter(|it| it != r#""{id}""#).collect()
}

fn recipe_names() -> Vec<String> {
    let help = said(&bridge(Path::new("/"), &["init", "--recipe", "none"]));
    let (_, names) = help.split_once("[possible values: ").unwrap();
    let names = names.split_once(']').unwrap().0;
    names.split(", ").map(str::to_owned).collect()
}

#[cfg(feature = "full")]
#[test]
fn i43_init_asks_for_the_zone_of_a_recipe_that_needs_one() {
    for (args, expected) in [
        ("energy", "add --zone"),
        ("energy --zone Mars/Olympus", "no such time zone"),
        ("minimal --zone UTC", "leave out --zone"),
        ("energy --zone Asia/Tokyo", r#"zone: "Asia/Tokyo","#),
        ("tasmota", r#"zone: "+01:00""#),
        ("tasmota --zone -05:00", r#"zone: "-05:00""#),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let words: Vec<_> = ["init", "--recipe"]
            .into_iter()
            .chain(args.split(' '))
            .collect();
        let output = bridge(folder.path(), &words);
        let text = if output.status.success() {
            assert!(bridge(folder.path(), &["check"]).status.success(), "{args}");
            read(folder.path(), "bridge.yaml")
        } else {
            said(&output)
        };
        assert!(text.contains(expected), "{args}: {text}");
    }
}

#[cfg(all(feature = "full", feature = "kafka"))]
#[test]
fn i43_no_two_results_of_init_share_an_id_a_token_or_a_status_topic() {
    let names = recipe_names();
    let recipes = names.iter().map(|name| ["--recipe", name.as_str()]);
    let mut seen = BTreeSet::new();
    for args in recipes.chain([["mqtt://a", "mqtt://b"]]) {
        for _ in 0..2 {
            let folder = tempfile::tempdir().unwrap();
            let mut words = vec!["init", args[0], args[1]];
            if args[1] == "metered-cloud" {
                words.extend(["--prefix", "sites/north"]);
            } else if args[1] == "energy" {
                words.extend(["--zone", "Asia/Tokyo"]);
            }
            let output = bridge(folder.path(), &words);
            assert!(output.status.success(), "{}", said(&output));
            let text = read(folder.path(), "bridge.yaml");
            let token = read(folder.path(), "bridge.admin-token");
            assert!(
                text.contains(r#"token_file: "bridge.admin-token""#),
                "{text}"
            );
            assert!(!said(&output).contains(token.trim()));
            let file = fs::metadata(folder.path().join("bridge.admin-token")).unwrap();
            assert_eq!(file.permissions().mode() & 0o077, 0);
            for sample in ["/plant-7", "plants/7", "line-3"] {
                assert!(!text.contains(sample), "{text}");
            }
            assert!(ids(&text).len() >= 2, "{text}");
            for own in ids(&text).into_iter().chain([token]) {
                assert!(seen.insert(own.clone()), "{own} is used twice: {text}");
            }
        }
    }
}

/// The topic at the destination that `explain` shows first for `topic`, with the file in `folder`.
fn explained_topic(folder: &Path, topic: &str) -> String {
    let explained = said(&bridge(folder, &["explain", topic]));
    let (_, rest) = explained.split_once(" → ").expect(&explained);
    rest.split_whitespace().next().unwrap().to_owned()
}

#[test]
fn i43_two_sites_with_the_same_recipe_publish_below_different_prefixes_which_init_prints() {
    for (recipe, topic) in [
        ("two-way", "devices/pump"),
        ("fan-out", "sensors/boiler"),
        ("minimal", "sensors/boiler"),
        ("outbox", "orders/4711/done"),
    ] {
        let [north, south] = [(); 2].map(|()| {
            let folder = tempfile::tempdir().unwrap();
            let printed = said(&bridge(folder.path(), &["init", "--recipe", recipe]));
            let (_, rest) = printed.split_once("begin with ").expect(&printed);
            let prefix = rest.split(' ').next().unwrap();
            let published = explained_topic(folder.path(), topic);
            assert!(published.starts_with(prefix), "{published}: {printed}");
            published
        });
        assert_ne!(north, south, "{recipe}");
    }
}

/// Runs `init` with `urls` at the plant, and the command that it prints in the cloud. Returns what the first has printed.
fn init_metered_pair(plant: &Path, cloud: &Path, urls: &[&str]) -> String {
    let mut args = vec!["init", "--recipe", "metered-plant"];
    args.extend_from_slice(urls);
    let printed = said(&bridge(plant, &args));
    let command = printed.lines().find(|it| it.contains("metered-cloud"));
    let words = command.expect(&printed).split_whitespace().skip(1);
    let words: Vec<_> = words.map(|it| it.trim_matches('\'')).collect();
    let written = bridge(cloud, &words);
    assert!(written.status.success(), "{}", said(&written));
    printed
}

#[test]
fn the_command_for_the_cloud_has_the_url_of_the_cloud_and_no_secret() {
    for (urls, expected) in [
        (&[][..], "mqtt://localhost:1884"),
        (
            &["mqtt://plant", "mqtts://cloud:8884"],
            "mqtts://cloud:8884",
        ),
        (
            &["mqtt://plant", "wss://cloud/mqtt?token=horse"],
            "wss://cloud/mqtt",
        ),
    ] {
        let [plant, cloud] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let printed = init_metered_pair(plant.path(), cloud.path(), urls);
        assert!(printed.contains(expected), "{printed}");
        assert!(!printed.contains("horse"), "{printed}");
        for folder in [&plant, &cloud] {
            let text = read(folder.path(), "bridge.yaml");
            assert!(
                text.contains(&format!("cloud: {{ url: \"{expected}")),
                "{text}"
            );
            assert!(!text.contains("plant-7"), "{text}");
        }
    }
}

#[test]
fn a_recipe_refuses_urls_that_do_not_fit_its_servers() {
    for (words, expected) in [
        ("metered-plant mqtt://a", "add the URL of the destination"),
        ("metered-cloud mqtt://a mqtt://b", "give only one URL"),
        (
            "metered-cloud mqtt://a --username u --source-username v",
            "this recipe has one server",
        ),
        (
            "metered-plant mqtt://a mqtt://up:horse@b",
            "must not contain a user name",
        ),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let mut args = vec!["init", "--prefix", "sites/north", "--recipe"];
        args.extend(words.split(' '));
        let refused = said(&bridge(folder.path(), &args));
        assert!(refused.contains(expected), "{refused}");
        assert!(!refused.contains("horse"), "{refused}");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}

#[test]
fn the_command_that_init_prints_at_a_metered_plant_unpacks_the_bundles_of_that_plant() {
    let [plant, cloud] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let refused = said(&bridge(
        cloud.path(),
        &["init", "--recipe", "metered-cloud"],
    ));
    assert!(refused.starts_with("exit status 1"), "{refused}");
    assert!(refused.contains("add --prefix"), "{refused}");
    assert_eq!(fs::read_dir(cloud.path()).unwrap().count(), 0);

    init_metered_pair(plant.path(), cloud.path(), &[]);

    let sender = read(plant.path(), "bridge.yaml");
    let value_after = |key: &str| {
        let (_, rest) = sender.split_once(key).unwrap();
        rest.split([',', '"']).next().unwrap().to_owned()
    };
    let bundles = value_after("batch: { topic: ");
    let prefix = value_after("add_prefix: \"");
    let expected = format!(r#"topics: [{bundles}], unpack: ["{prefix}#"]"#);
    let receiver = read(cloud.path(), "bridge.yaml");
    assert!(receiver.contains(&expected), "{expected}: {receiver}");
}

#[test]
fn init_says_that_every_topic_crosses_unless_it_has_a_narrower_filter() {
    for (command, takes_all) in [
        ("init mqtt://a mqtt://b", true),
        ("init mqtt://a mqtt://b --topic sensors/#", false),
        ("init --recipe minimal", false),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let words: Vec<_> = command.split(' ').collect();
        let printed = said(&bridge(folder.path(), &words));
        assert!(printed.contains("Wrote "), "{printed}");
        for note in ["Every topic crosses", "--topic"] {
            assert_eq!(printed.contains(note), takes_all, "{printed}");
        }
    }
}

#[test]
fn no_session_of_init_is_named_like_its_role() {
    let folder = tempfile::tempdir().unwrap();
    bridge(folder.path(), &["init", "mqtt://a", "mqtt://b"]);
    let text = read(folder.path(), "bridge.yaml");
    let used = text.lines().filter_map(|it| it.split_once("session: "));
    let names: Vec<_> = used.map(|(_, name)| name).collect();
    assert_eq!(names, ["input", "output"]);
}

#[test]
fn i43_no_two_recipes_share_a_client_id_and_a_gateway_needs_its_name() {
    let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config");
    let mut seen = BTreeSet::new();
    for name in recipe_names() {
        let file = format!("{name}.yaml");
        let folders = [config.clone(), config.join("devices")];
        let folder = folders.iter().find(|it| it.join(&file).exists()).unwrap();
        let text = read(folder, &file).replace("bridge: { id: ", "");
        for id in ids(&text) {
            assert!(seen.insert(id.clone()), "{name} shares {id}");
        }
    }
    let checked = bridge(&config, &["check", "fleet-gateway.yaml"]);
    assert!(!checked.status.success() && said(&checked).contains("GATEWAY"));
}

#[test]
fn init_takes_logins_authorities_and_a_prefix() {
    let authority = CertificateAuthority::new();
    let ca = authority.certificate().to_str().unwrap().to_owned();
    for recipe in [
        &[][..],
        &["--recipe", "two-way"],
        &["--recipe", "metered-plant"],
    ] {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("etc")).unwrap();
        fs::write(folder.path().join("password"), "horse").unwrap();
        let words = "init mqtts://plant mqtts://cloud -o etc/b.yaml --prefix sites/north --username up \
            --password-file password --source-username down --source-password-file password";
        let args = words
            .split(' ')
            .chain(["--ca-file", &ca, "--source-ca-file", &ca]);
        let args: Vec<_> = args.chain(recipe.iter().copied()).collect();
        let output = bridge(folder.path(), &args);
        assert!(output.status.success(), "{}", said(&output));
        let text = read(folder.path(), "etc/b.yaml");
        let (source, destination) = text.split_once("mqtts://cloud").unwrap();
        for (part, user) in [(source, "down"), (destination, "up")] {
            assert!(
                part.contains(&format!(r#"username: "{user}""#)) && part.contains(&ca),
                "{text}"
            );
        }
        assert!(text.contains(r#"add_prefix: "sites/north/""#), "{text}");
        assert!(
            !text.contains("plant-7") && !text.contains("horse"),
            "{text}"
        );
        let checked = bridge(folder.path(), &["check", "etc/b.yaml"]);
        assert!(checked.status.success(), "{}", said(&checked));
    }
    let folder = tempfile::tempdir().unwrap();
    let refused = bridge(
        folder.path(),
        &["init", "--recipe", "commands", "--prefix", "a"],
    );
    assert!(said(&refused).contains("no topic prefix"));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}
