//! Tests of the Helm chart that need no Helm.

use std::fs;

use crate::deployment::{USER, check, image, read, root, yaml};

#[test]
fn the_chart_has_the_image_of_this_version_and_its_user() {
    let values = yaml::document(&read("config/helm/mqtt-bridge/values.yaml"));
    assert_eq!(values["image"], image());
    assert_eq!(values["podSecurityContext"]["runAsUser"], USER);
}

#[cfg(feature = "postgres")]
#[test]
fn bridge_check_has_no_warning_for_the_examples_of_the_chart() {
    let folder = tempfile::tempdir().unwrap();
    for secret in ["admin-token", "cloud-password", "database-password"] {
        fs::write(folder.path().join(secret), "swordfish-0123456789").unwrap();
    }
    for example in fs::read_dir(root().join("config/helm/mqtt-bridge/examples")).unwrap() {
        let values = yaml::document(&fs::read_to_string(example.unwrap().path()).unwrap());
        let config = values["config"].as_str().unwrap();
        let file = folder.path().join("bridge.yaml");
        fs::write(&file, config.replace("/run/secrets/mqtt-bridge/", "")).unwrap();
        check(&file, &["--deny-warnings"], &[]).unwrap_or_else(|said| panic!("{said}"));
    }
}
