//! Tests the lease and the Helm chart against a real API server of Kubernetes.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use bridge_test_programs::kubernetes_folder;

use crate::setup::{self, BUILD, Consent};
use crate::step::{Report, output, root};
use crate::test::{self, Suite};

/// The tests that start an API server. They are part of the long suite.
const FILTERSET: &str = "test(/(^|::)api_server::/)";
/// The values with which the chart gives the plain manifests.
const PLAIN: &str =
    "pair.enabled=true,sharedQueue.enabled=true,scaleOut.enabled=true,exampleSecret=true";
const PLAIN_FOLDER: &str = "config/kubernetes";
const HEADER: &str = "# Rendered from config/helm/bridge by `cargo xtask kubernetes --render`. Change a copy of this file.\n#\n";

#[derive(Debug, clap::Args)]
pub(crate) struct KubernetesArgs {
    /// Only write the manifests in config/kubernetes from the chart
    #[arg(long)]
    render: bool,
}

/// Installs the programs, compares the plain manifests with the chart, and runs the tests. Each test
/// starts its own servers, because some tests halt and kill them.
pub(crate) fn run(args: &KubernetesArgs) -> Result<()> {
    setup::require(&setup::named(&["Kubernetes"]), Consent::Ask)?;
    plain_manifests(args.render)?;
    if args.render {
        return Ok(());
    }
    let needed = setup::named(&["cargo-nextest", "Mosquitto"]);
    setup::provide(&[BUILD, &needed].concat(), Consent::Ask)?;
    let mut report = Report::new(false);
    test::build_and_run(&mut report, Suite::Long, test::ALL_PROGRAMS, FILTERSET)?;
    report.finish()
}

/// Renders one file for each template. Writes the files, or fails if one is out of date.
pub(crate) fn plain_manifests(write: bool) -> Result<()> {
    let mut template = Command::new(kubernetes_folder().join("bin/helm"));
    template.current_dir(root().join("config/helm/bridge"));
    let rendered = output(template.args(["template", "bridge", ".", "--set", PLAIN]))?;
    let mut files = split(&String::from_utf8(rendered.stdout)?)?;
    let folder = root().join(PLAIN_FOLDER);
    for entry in fs::read_dir(&folder)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        ensure!(
            files.contains_key(&name),
            "{PLAIN_FOLDER}/{name} has no template in the chart: add one, or delete the file"
        );
    }
    files.retain(|name, text| fs::read_to_string(folder.join(name)).ok().as_ref() != Some(text));
    for (name, text) in files {
        ensure!(
            write,
            "{PLAIN_FOLDER}/{name} differs from the chart: change the chart, and run \
             `cargo xtask kubernetes --render`"
        );
        fs::write(folder.join(&name), text)?;
        println!("written: {PLAIN_FOLDER}/{name}");
    }
    Ok(())
}

/// Splits the output of helm by template. Helm sorts the objects by kind; here the workload is
/// first, because its comment explains the file.
fn split(rendered: &str) -> Result<BTreeMap<String, String>> {
    let objects = rendered.split("---\n# Source: bridge/templates/").skip(1);
    let mut objects: Vec<_> = objects.collect();
    objects.sort_by_key(|object| !object.contains("\napiVersion: apps/v1\n"));
    let mut files = BTreeMap::<String, String>::new();
    for object in objects {
        let (name, text) = object.split_once('\n').context("an empty object")?;
        let file = files.entry(name.to_owned()).or_default();
        file.push_str(if file.is_empty() { HEADER } else { "---\n" });
        file.push_str(text.trim());
        file.push('\n');
    }
    Ok(files)
}
