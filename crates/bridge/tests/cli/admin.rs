//! The commands that ask a running bridge: their help, and errors that need no bridge.

use std::fmt::Write as _;
use std::path::Path;

use super::{bridge, folder_with, said};

#[test]
fn the_help_of_every_command_explains_its_arguments_and_exit_status() {
    let mut all = String::new();
    for command in [
        "dead-letters",
        "dead-letters list",
        "dead-letters show",
        "dead-letters redrive",
        "dead-letters export",
        "dead-letters import",
        "delete",
        "jobs",
        "jobs show",
        "jobs cancel",
        "bindings",
        "bindings pause",
        "reconnect",
        "leave",
        "resync",
        "inject",
    ] {
        let args: Vec<&str> = command.split(' ').chain(["--help"]).collect();
        let answer = said(&bridge(Path::new("/"), &args));
        writeln!(all, "### mqtt-bridge {command} --help\n{answer}").unwrap();
    }
    insta::assert_snapshot!("admin_help", all);
}

#[test]
fn errors_say_what_to_do() {
    let without = "bridge: { id: b }\ndata_dir: data\nsessions: {}\nroutes: {}\n";
    let folder = folder_with(without);
    // No command may find this file by itself.
    let file = |name| folder.path().join(name);
    std::fs::rename(file("bridge.yaml"), file("plant.yaml")).unwrap();
    let port = "admin: { listen: \"127.0.0.1:0\", token: \"0123456789abcdef\" }\n";
    std::fs::write(folder.path().join("port.yaml"), port).unwrap();
    let token = "admin: { listen: \"127.0.0.1:1\" }\n";
    std::fs::write(folder.path().join("token.yaml"), token).unwrap();
    std::fs::write(folder.path().join("empty"), "\n").unwrap();
    let mut all = String::new();
    for command in [
        "dead-letters list",
        "dead-letters list --config nowhere.yaml",
        "dead-letters list --config plant.yaml",
        "dead-letters list --config port.yaml",
        "dead-letters list --config token.yaml",
        "dead-letters list --url http://127.0.0.1:1",
        "dead-letters list --url http://127.0.0.1:1/api --token-file plant.yaml",
        "dead-letters list --url http://127.0.0.1:1 --token-file nowhere",
        "dead-letters list --url http://127.0.0.1:1 --token-file empty",
        "dead-letters list --url https://127.0.0.1:1 --token-file empty --ca-file plant.yaml",
        "dead-letters list --data-dir . --url http://127.0.0.1:1",
        "dead-letters list --limit 5 --all",
        "dead-letters list --since yesterday",
        "dead-letters show a~b~1~9c1f03ab --data-dir . --url http://127.0.0.1:1",
        "dead-letters show a b c",
        "dead-letters redrive",
        "dead-letters redrive --yes",
        "dead-letters redrive a~b --binding b",
        "dead-letters redrive --all --binding b",
        "dead-letters redrive --route a --binding a/b",
        "dead-letters redrive --all --wait 2m",
        "dead-letters redrive --all --offline --wait 2s",
        "dead-letters redrive --all --offline --url http://127.0.0.1:1",
        "dead-letters redrive --all --offline",
        "delete",
        "delete --all --key 1",
        "bindings pause nobinding",
        "bindings pause route/",
        "jobs show 1",
        "status --config plant.yaml --token-file empty",
        "inject route topic/# x",
    ] {
        let args: Vec<&str> = command.split(' ').collect();
        let output = bridge(folder.path(), &args);
        assert!(matches!(output.status.code(), Some(2 | 3)), "{command}");
        writeln!(all, "### mqtt-bridge {command}\n{}", said(&output)).unwrap();
    }
    insta::assert_snapshot!("admin_wrong", all);
}
