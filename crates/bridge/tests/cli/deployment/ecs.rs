//! Tests of the task definition for ECS. `e2e/containers` runs its container.

use std::path::Path;

use serde_json::Value;

use crate::deployment::{check, drain_timeout, image, read};

fn container() -> Value {
    let definition: Value = serde_json::from_str(&read("config/ecs/task-definition.json")).unwrap();
    definition["containerDefinitions"][0].clone()
}

/// The variables, and a stand-in for each secret.
fn environment(container: &Value) -> Vec<(String, String)> {
    let lists = ["environment", "secrets"].map(|list| container[list].as_array().unwrap());
    let variable = |it: &Value| {
        let value = it["value"].as_str().unwrap_or("only-for-this-test");
        (it["name"].as_str().unwrap().to_owned(), value.to_owned())
    };
    lists.into_iter().flatten().map(variable).collect()
}

#[cfg(feature = "postgres")]
#[test]
fn the_configuration_in_the_environment_is_valid() {
    let environment = environment(&container());
    let file = Path::new(&environment[0].1);
    check(file, &["--deny-warnings"], &environment).unwrap();
}

#[test]
fn a_task_has_the_time_to_drain_and_the_book_shows_its_configuration() {
    let container = container();
    // The command in the book replaces the second variable.
    let (name, config) = environment(&container).remove(1);
    assert_eq!(name, "BRIDGE_YAML");
    assert!(read("docs/src/ecs.md").contains(&config));
    let allowed = drain_timeout(&config).as_secs() + 20..=120;
    assert!(allowed.contains(&container["stopTimeout"].as_u64().unwrap()));
    assert!(container["image"].as_str().unwrap().ends_with(&image()));
}

#[test]
fn errors_name_the_variable_that_should_have_the_configuration() {
    let file = Path::new("env:BRIDGE_YAML");
    let said = check(file, &[], &[]).unwrap_err();
    assert!(said.contains("`BRIDGE_YAML` is not set"), "{said}");
    let wrong = [(
        "BRIDGE_YAML".to_owned(),
        "bridge: { id: a }\nrouts: {}".to_owned(),
    )];
    let said = check(file, &[], &wrong).unwrap_err();
    assert!(said.contains("env:BRIDGE_YAML:2:1"), "{said}");
}

#[test]
fn a_configuration_in_place_of_its_name_is_read_and_not_printed() {
    let mut check = std::process::Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"));
    let text =
        "bridge: { id: a }\n\n\n\nadmin: { token: the-secret-of-this-test }\n\n\n\nrouts: {}";
    let output = check
        .arg("check")
        .env("BRIDGE_CONFIG", text)
        .output()
        .unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(said.contains("env:BRIDGE_CONFIG:9:1"), "{said}");
    assert!(!said.contains("the-secret"), "{said}");
}
