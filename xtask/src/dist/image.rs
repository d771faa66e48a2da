//! A container image in the layout of the Open Container Initiative, made without a container engine:
//! `docker load`, `podman load` and `skopeo copy oci-archive:…` read it.

use std::path::Path;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::tree::{Tree, gzip, read};
use super::{Build, VERSION, sha256};

/// The user of the Kubernetes manifests and of `docker-compose.yml`.
const USER: u32 = 65532;
const CERTIFICATES: &str = "etc/ssl/certs/ca-certificates.crt";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const LAYER: &str = "application/vnd.oci.image.layer.v1.tar+gzip";

/// The image for one architecture, as an archive.
pub(super) fn image(build: &Build, licences: &str) -> Result<Vec<u8>> {
    let name = format!("bridge:{VERSION}");
    let files = files(build, licences)?.tar("")?;
    let config = json!({
        "os": "linux",
        "architecture": build.architecture(),
        "rootfs": { "type": "layers", "diff_ids": [format!("sha256:{}", sha256(&files))] },
        "config": {
            "User": format!("{USER}:{USER}"),
            "Env": ["PATH=/usr/bin", "MIMALLOC_ALLOW_THP=0"],
            "Entrypoint": ["/usr/bin/mqtt-bridge"],
            "Cmd": ["run"],
            "ExposedPorts": { "9090/tcp": {} },
            "Volumes": { "/var/lib/bridge": {} },
        },
    });
    let mut archive = Tree::default();
    let (config, config_path) = part(&mut archive, CONFIG, config.to_string().into_bytes());
    let (layer, layer_path) = part(&mut archive, LAYER, gzip(&files)?);
    let manifest = json!({
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "config": config,
        "layers": [layer],
    });
    let (mut manifest, _) = part(&mut archive, MANIFEST, manifest.to_string().into_bytes());
    if let Value::Object(manifest) = &mut manifest {
        let names = json!({
            "org.opencontainers.image.ref.name": VERSION,
            "io.containerd.image.name": format!("docker.io/library/{name}"),
        });
        manifest.insert("annotations".to_owned(), names);
    }
    let index = json!({
        "schemaVersion": 2,
        "mediaType": INDEX,
        "manifests": [manifest],
    });
    archive.file("oci-layout", r#"{"imageLayoutVersion":"1.0.0"}"#);
    archive.file("index.json", index.to_string());
    // `docker load` reads this file, and not the index, unless Docker stores images in containerd.
    let docker = json!([{ "Config": config_path, "RepoTags": [name], "Layers": [layer_path] }]);
    archive.file("manifest.json", docker.to_string());
    archive.tar("")
}

/// Adds a part of the image under its digest. Returns the reference to it, and its path.
fn part(archive: &mut Tree, media_type: &str, bytes: Vec<u8>) -> (Value, String) {
    let digest = sha256(&bytes);
    let reference = json!({
        "mediaType": media_type,
        "digest": format!("sha256:{digest}"),
        "size": bytes.len(),
    });
    let path = format!("blobs/sha256/{digest}");
    archive.file(&path, bytes);
    (reference, path)
}

/// The whole file system of the image.
fn files(build: &Build, licences: &str) -> Result<Tree> {
    let mut files = Tree::default();
    files.program("usr/bin/mqtt-bridge", build.program.clone());
    for library in &build.libraries {
        files.program(library.trim_start_matches('/'), read(Path::new(library))?);
    }
    files.file("usr/share/doc/bridge/copyright", licences);
    // Only public authorities: this machine may trust others as well.
    let authorities = Path::new("/usr/share/ca-certificates/mozilla");
    let mut certificates = Vec::new();
    let entries = authorities.read_dir();
    for entry in entries.context("the image needs the package ca-certificates on this machine")? {
        certificates.push(read(&entry?.path())?);
    }
    certificates.sort();
    files.file(CERTIFICATES, certificates.concat());
    files.file(
        "etc/passwd",
        format!("bridge:x:{USER}:{USER}::/var/lib/bridge:/sbin/nologin\n"),
    );
    // A new volume takes its owner from the folder in the image.
    files.private_folder("var/lib/bridge", USER);
    Ok(files)
}
