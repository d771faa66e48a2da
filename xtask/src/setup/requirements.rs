//! What the tests and the checks need beside Rust.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;

use bridge_test_programs::{
    APACHE_KAFKA_PACKAGES, CLIENT_PACKAGES, COMPOSE_PACKAGES, CONDA_BROKERS, KAFKA_PACKAGES,
    KUBERNETES_PACKAGES, SEAWEEDFS_PACKAGES, apache_kafka_folder, clients_folder, compose_folder,
    conda_brokers_folder, find_program, kafka_folder, kubernetes_folder, npm_folder,
    postgres_folder, seaweedfs_folder,
};

use super::{Origin, Requirement, has_packages, tools};
use crate::step::{output, root};

/// For building all crates.
pub const BUILD: &[Requirement] = &[
    Requirement {
        name: "make",
        why: "it builds librdkafka",
        origin: Origin::Apt("make"),
        is_met: || has("make"),
        only_for: None,
    },
    Requirement {
        name: "g++",
        why: "it builds librdkafka",
        origin: Origin::Apt("g++"),
        is_met: || has("g++"),
        only_for: None,
    },
    Requirement {
        name: "pkg-config",
        why: "it finds OpenSSL",
        origin: Origin::Apt("pkg-config"),
        is_met: || has("pkg-config"),
        only_for: None,
    },
    Requirement {
        name: "OpenSSL",
        why: "librdkafka needs its headers",
        origin: Origin::Apt("libssl-dev"),
        is_met: || succeeds("pkg-config --exists openssl"),
        only_for: None,
    },
];

/// For the tests of the gate.
pub const GATE: &[Requirement] = &[
    Requirement {
        name: "openssl",
        why: "it makes certificates as the tutorials do",
        origin: Origin::Apt("openssl"),
        is_met: || has("openssl"),
        only_for: None,
    },
    Requirement {
        name: "cargo-nextest",
        why: "it runs the tests side by side",
        origin: Origin::Crate,
        is_met: || has("cargo-nextest"),
        only_for: None,
    },
    Requirement {
        name: "Mosquitto",
        why: "the real broker of most tests (2.0 or newer)",
        origin: Origin::Apt("mosquitto"),
        is_met: || has("mosquitto"),
        only_for: None,
    },
    Requirement {
        name: "jq",
        why: "expressions are compared with it",
        origin: Origin::Apt("jq"),
        is_met: || has("jq"),
        only_for: None,
    },
    Requirement {
        name: "mosquitto_pub",
        why: "a test runs the commands of the book",
        origin: Origin::Apt("mosquitto-clients"),
        is_met: || has("mosquitto_pub"),
        only_for: None,
    },
    Requirement {
        name: "PostgreSQL",
        why: "leases and the shared queue",
        origin: Origin::Apt("postgresql"),
        is_met: || postgres_folder().is_some(),
        only_for: None,
    },
    Requirement {
        name: "nginx",
        why: "a real HTTP server",
        origin: Origin::Apt("nginx-light"),
        is_met: || has("nginx"),
        only_for: None,
    },
    Requirement {
        name: "Redis",
        why: "Redis Streams (7.0 or newer)",
        origin: Origin::Apt("redis-server"),
        is_met: || has("redis-server"),
        only_for: None,
    },
    Requirement {
        name: "ip",
        why: "a test has a network of its own",
        origin: Origin::Apt("iproute2"),
        is_met: || has("ip"),
        only_for: None,
    },
    Requirement {
        name: "Python",
        why: "it installs Tansu and schemathesis",
        origin: Origin::Apt("python3-venv"),
        is_met: || succeeds("python3 -m ensurepip --version"),
        only_for: None,
    },
    Requirement {
        name: "Tansu",
        why: "a Kafka broker and its client",
        origin: Origin::Pip(kafka_folder, &KAFKA_PACKAGES),
        is_met: || has_packages(&kafka_folder(), &KAFKA_PACKAGES),
        only_for: None,
    },
    Requirement {
        name: "Python clients",
        why: "the usual clients of RabbitMQ, NATS and S3, and DuckDB",
        origin: Origin::Pip(clients_folder, &CLIENT_PACKAGES),
        is_met: || has_packages(&clients_folder(), &CLIENT_PACKAGES),
        only_for: Some("test(/amqp|jetstream|s3|objects::/)"),
    },
    Requirement {
        name: "SeaweedFS",
        why: "a server with the API of S3",
        origin: Origin::Conda(seaweedfs_folder, &SEAWEEDFS_PACKAGES),
        is_met: || has_packages(&seaweedfs_folder(), &SEAWEEDFS_PACKAGES),
        only_for: Some("test(/(_|:)s3/)"),
    },
    Requirement {
        name: "Chromium",
        why: "the operator's page in a real browser",
        origin: Origin::Apt("chromium"),
        is_met: || has("chromium"),
        only_for: Some("test(/^(page|browser)::/)"),
    },
    Requirement {
        name: "chromedriver",
        why: "it controls the browser",
        origin: Origin::Apt("chromium-driver"),
        is_met: || has("chromedriver"),
        only_for: Some("test(/^(page|browser)::/)"),
    },
    Requirement {
        name: "NATS",
        why: "another broker",
        origin: Origin::Apt("nats-server"),
        is_met: || has("nats-server"),
        only_for: Some("test(/(^|_|:)nats|jetstream/)"),
    },
    Requirement {
        name: "newer brokers",
        why: "Mosquitto 2.0.20 and RabbitMQ 4",
        origin: Origin::Conda(conda_brokers_folder, &CONDA_BROKERS),
        is_met: || has_packages(&conda_brokers_folder(), &CONDA_BROKERS),
        only_for: Some("test(/conda_|amqp/)"),
    },
    Requirement {
        name: "namespaces",
        why: "processes with their own hostname, network and mounts",
        origin: Origin::Machine,
        is_met: || {
            succeeds("unshare --uts --net --mount true")
                || succeeds("unshare --user --map-root-user --uts --net --mount true")
        },
        only_for: Some(
            "test(/^full_disk::/) | test(the_first_steps_work) | test(as_an_ordinary_user) | test(on_three_hosts) | test(comes_back_under_its_name) | test(another_program_has_filled) | test(while_the_volume_is_full) | test(i14_a_full_disk_makes)",
        ),
    },
    Requirement {
        name: "IPv6",
        why: "connections to [::1]",
        origin: Origin::Machine,
        is_met: || TcpListener::bind("[::1]:0").is_ok(),
        only_for: Some("test(ipv6)"),
    },
];

/// For the tests of the long suite, in addition to [`GATE`].
pub const LONG: &[Requirement] = &[
    Requirement {
        name: "PgBouncer",
        why: "a pooler in front of PostgreSQL",
        origin: Origin::Apt("pgbouncer"),
        is_met: || has("pgbouncer"),
        only_for: Some("test(pgbouncer)"),
    },
    Requirement {
        name: "InfluxDB",
        why: "a real HTTP server that takes batches",
        origin: Origin::Apt("influxdb"),
        is_met: || has("influxd"),
        only_for: Some("test(influxdb)"),
    },
    Requirement {
        name: "Redis Sentinel",
        why: "a failover of Redis",
        origin: Origin::Apt("redis-sentinel"),
        is_met: || has("redis-sentinel"),
        only_for: Some("test(sentinel)"),
    },
    Requirement {
        name: "RabbitMQ",
        why: "another broker",
        origin: Origin::Apt("rabbitmq-server"),
        is_met: || has("rabbitmq-server"),
        only_for: Some("test(rabbitmq) - test(conda_)"),
    },
    Requirement {
        name: "ejabberd",
        why: "another broker",
        origin: Origin::Apt("ejabberd"),
        is_met: || has("ejabberdctl"),
        only_for: Some("test(ejabberd)"),
    },
    Requirement {
        name: "ActiveMQ",
        why: "another broker",
        origin: Origin::Apt("activemq libmqtt-client-java"),
        is_met: || has("activemq") && Path::new("/usr/share/java/mqtt-client.jar").exists(),
        only_for: Some("test(activemq)"),
    },
    Requirement {
        name: "Apache Kafka",
        why: "a cluster whose leaders are killed (a download of 1.5 GB)",
        origin: Origin::Conda(apache_kafka_folder, &APACHE_KAFKA_PACKAGES),
        is_met: || has_packages(&apache_kafka_folder(), &APACHE_KAFKA_PACKAGES),
        only_for: Some("test(apache_kafka)"),
    },
    Requirement {
        name: "npm",
        why: "it installs aedes and sparkplug-client",
        origin: Origin::Apt("npm"),
        is_met: || has("npm"),
        only_for: Some("test(/aedes|sparkplug_client/)"),
    },
    Requirement {
        name: "aedes",
        why: "another broker, and sparkplug-client as a Sparkplug node",
        origin: Origin::Npm,
        is_met: || npm_folder().is_dir(),
        only_for: Some("test(/aedes|sparkplug_client/)"),
    },
    Requirement {
        name: "Prometheus",
        why: "the alert rules",
        origin: Origin::Apt("prometheus"),
        is_met: || has("prometheus"),
        only_for: Some("test(each_condition_and_each_alert) | test(every_alert_rule_has_a_test)"),
    },
];

/// For the tests of the long suite that need Kubernetes or Docker, in addition to [`GATE`].
pub const CONTAINERS: &[Requirement] = &[
    Requirement {
        name: "Kubernetes",
        why: "a cluster for the lease and the chart, and Helm",
        origin: Origin::Conda(kubernetes_folder, &KUBERNETES_PACKAGES),
        is_met: || has_packages(&kubernetes_folder(), &KUBERNETES_PACKAGES),
        only_for: Some("test(/(^|::)(api_server|containers|helm)::/)"),
    },
    Requirement {
        name: "engines",
        why: "containerd runs pods, Docker runs docker-compose.yml, and podman builds images",
        origin: Origin::Unpacked(engines_folder, ENGINES),
        is_met: || has_packages(&engines_folder(), ENGINES),
        only_for: Some("test(/^containers::/)"),
    },
    Requirement {
        name: "crun",
        why: "the engines need these programs and libraries, which have no service",
        origin: Origin::Apt(
            "crun conmon dnsmasq-base iptables libdevmapper1.02.1 libgpgme11 libsubid4",
        ),
        is_met: || {
            ["crun", "conmon", "dnsmasq", "iptables"]
                .into_iter()
                .all(has)
                && succeeds("dpkg --status libdevmapper1.02.1 libgpgme11 libsubid4")
        },
        only_for: Some("test(/^containers::/)"),
    },
    Requirement {
        name: "Compose",
        why: "it runs docker-compose.yml",
        origin: Origin::Conda(compose_folder, &COMPOSE_PACKAGES),
        is_met: || has_packages(&compose_folder(), &COMPOSE_PACKAGES),
        only_for: Some("test(/^containers::compose::/)"),
    },
    Requirement {
        name: "root",
        why: "containers need namespaces that only root may create",
        origin: Origin::Machine,
        is_met: || succeeds("unshare --net --mount --pid --fork --mount-proc true"),
        only_for: Some("test(/^containers::/)"),
    },
];

/// An installation of these packages would change the machine. For example, it would start
/// `dockerd`, which changes the network and the firewall.
const ENGINES: &[&str] = &[
    "busybox-static",
    "containerd",
    "containernetworking-plugins",
    "docker.io",
    "golang-github-containers-common",
    "podman",
    "tini",
];

/// The folder of [`ENGINES`]. `common.sh` of the testkit has the same path.
fn engines_folder() -> PathBuf {
    root().join("target/container-engines")
}

/// For `cargo xtask lint`.
pub const LINTS: &[Requirement] = &[
    Requirement {
        name: "cargo-deny",
        why: "licences and sources of the dependencies",
        origin: Origin::Crate,
        is_met: || has("cargo-deny"),
        only_for: None,
    },
    Requirement {
        name: "mdbook",
        why: "it builds the book",
        origin: Origin::Crate,
        is_met: || has("mdbook"),
        only_for: None,
    },
    Requirement {
        name: "lychee",
        why: "it checks the links of the book",
        origin: Origin::Crate,
        is_met: || has("lychee"),
        only_for: None,
    },
    Requirement {
        name: "actionlint",
        why: "it checks the GitHub workflows",
        origin: Origin::Conda(actionlint_folder, &["actionlint=1.7"]),
        is_met: || actionlint().is_file(),
        only_for: None,
    },
];

fn actionlint_folder() -> PathBuf {
    root().join("target/actionlint")
}

/// The program `actionlint`: the one in `PATH`, or else the one in `target`.
pub fn actionlint() -> PathBuf {
    find_program("actionlint").unwrap_or_else(|| actionlint_folder().join("bin/actionlint"))
}

/// For the steps of the long suite that try the admin API and the packages.
pub const PACKAGES: &[Requirement] = &[
    Requirement {
        name: "schemathesis",
        why: "it tests the admin API against its description",
        origin: Origin::Pip(schemathesis_folder, SCHEMATHESIS),
        is_met: || has_packages(&schemathesis_folder(), SCHEMATHESIS),
        only_for: None,
    },
    Requirement {
        name: "systemd-nspawn",
        why: "it tries the Debian package",
        origin: Origin::Apt("systemd-container"),
        is_met: || has("systemd-nspawn"),
        only_for: None,
    },
    PODMAN,
    Requirement {
        name: "runc",
        why: "it tries the image",
        origin: Origin::Apt("runc"),
        is_met: || has("runc"),
        only_for: None,
    },
];

fn has(program: &str) -> bool {
    find_program(program).is_some() || tools().join("bin").join(program).is_file()
}

fn succeeds(line: &str) -> bool {
    let mut words = line.split(' ');
    output(Command::new(words.next().unwrap_or_default()).args(words)).is_ok()
}

/// A version that supports `OpenAPI` 3.1. It is fixed, because other versions may check other
/// things.
pub const SCHEMATHESIS: &[&str] = &["schemathesis==4.32.5"];

/// The folder of schemathesis.
pub fn schemathesis_folder() -> PathBuf {
    root().join("target/schemathesis")
}

/// Builds the image.
pub const PODMAN: Requirement = Requirement {
    name: "podman",
    why: "it builds and tries the image",
    origin: Origin::Apt("podman"),
    is_met: || has("podman"),
    only_for: None,
};
