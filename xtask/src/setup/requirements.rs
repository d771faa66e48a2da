//! What the tests and the checks need beside Rust.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;

use bridge_test_programs::{
    APACHE_KAFKA_PACKAGES, CLIENT_PACKAGES, COMPOSE_PACKAGES, CONDA_BROKERS, GENERATOR_PACKAGES,
    KUBERNETES_PACKAGES, SEAWEEDFS_PACKAGES, apache_kafka_folder, clients_folder, compose_folder,
    conda_brokers_folder, generator_folder, kubernetes_folder, mosquitto_security_plugin,
    search_path, seaweedfs_folder,
};

use super::{Origin, Requirement, has};
use crate::step::{output, root};

/// For building all crates.
pub const BUILD: &[Requirement] = &[
    Requirement {
        name: "make",
        why: "it builds librdkafka",
        origin: Origin::System("make", || has("make")),
        only_for: None,
    },
    Requirement {
        name: "g++",
        why: "it builds librdkafka",
        origin: Origin::System("g++", || has("g++")),
        only_for: None,
    },
    Requirement {
        name: "pkg-config",
        why: "it finds OpenSSL",
        origin: Origin::System("pkg-config", || has("pkg-config")),
        only_for: None,
    },
    Requirement {
        name: "OpenSSL",
        why: "librdkafka needs its headers",
        origin: Origin::System("libssl-dev", || succeeds("pkg-config --exists openssl")),
        only_for: None,
    },
];

/// `.config/nextest.toml` names the oldest version that works.
pub const NEXTEST: Requirement = Requirement {
    name: "cargo-nextest",
    why: "it runs the tests side by side",
    origin: Origin::Crate(|| succeeds("cargo-nextest nextest show-config version")),
    only_for: None,
};

/// The version is that of `engines` in `crates/dlq-admin/package.json`. Debian's is too old.
const NODE: Requirement = Requirement {
    name: "Node.js 26",
    why: "it runs Prettier and tsc for the operator's page, and the servers and clients from npm",
    origin: Origin::Machine(|| {
        has("npm") && succeeds("node --eval process.exit(+(parseInt(process.versions.node)<26))")
    }),
    only_for: None,
};

/// For `cargo xtask transports`.
pub const APACHE_BENCH: Requirement = Requirement {
    name: "ab",
    why: "the plain client of HTTP",
    origin: Origin::Portable {
        programs: "ab",
        debian: "apache2-utils",
        conda: "",
    },
    only_for: None,
};

/// For the tests of the gate.
pub const GATE: &[Requirement] = &[
    Requirement {
        name: "openssl",
        why: "it makes certificates as the tutorials do",
        origin: Origin::System("openssl", || has("openssl")),
        only_for: None,
    },
    NEXTEST,
    Requirement {
        name: "Mosquitto",
        why: "the real broker of most tests (2.0 or newer)",
        origin: Origin::Portable {
            programs: "mosquitto mosquitto_passwd",
            debian: "mosquitto",
            conda: "mosquitto=2.0",
        },
        only_for: None,
    },
    Requirement {
        name: "Mosquitto's security plugin",
        why: "it refuses subscriptions. The Mosquitto of conda-forge lacks it",
        origin: Origin::Machine(|| mosquitto_security_plugin().is_some()),
        only_for: Some(
            "test(i27_a_denied_filter_is_named) | test(to_mosquitto_carries_all_but) | test(/^brokers::.*:mosquitto_by/) | test(where_replays_look_published) | test(a_status_topic_that_the_broker_refuses)",
        ),
    },
    Requirement {
        name: "jq",
        why: "expressions are compared with it",
        origin: Origin::Portable {
            programs: "jq",
            debian: "jq",
            conda: "jq",
        },
        only_for: None,
    },
    Requirement {
        name: "curl",
        why: "tests run the guides to the admin API",
        origin: Origin::Portable {
            programs: "curl",
            debian: "curl",
            conda: "curl",
        },
        only_for: Some("test(curl)"),
    },
    Requirement {
        name: "mosquitto_pub",
        why: "a test runs the commands of the book",
        origin: Origin::Portable {
            programs: "mosquitto_pub mosquitto_sub",
            debian: "mosquitto-clients",
            conda: "mosquitto=2.0",
        },
        only_for: None,
    },
    Requirement {
        name: "PostgreSQL",
        why: "leases and the shared queue",
        origin: Origin::Portable {
            programs: "initdb postgres psql pg_basebackup pg_dump pg_restore",
            debian: "postgresql",
            conda: "postgresql",
        },
        only_for: None,
    },
    Requirement {
        name: "nginx",
        why: "a real HTTP server",
        origin: Origin::Portable {
            programs: "nginx",
            debian: "nginx-light",
            conda: "nginx",
        },
        only_for: None,
    },
    Requirement {
        name: "Redis",
        why: "Redis Streams (7.0 or newer)",
        origin: Origin::Portable {
            programs: "redis-server redis-cli redis-benchmark",
            debian: "redis-server redis-tools",
            conda: "redis-server",
        },
        only_for: None,
    },
    Requirement {
        name: "ip",
        why: "a test has a network of its own",
        origin: Origin::Portable {
            programs: "ip",
            debian: "iproute2",
            conda: "",
        },
        only_for: None,
    },
    Requirement {
        name: "Python",
        why: "it installs the Python clients and schemathesis",
        origin: Origin::System("python3-venv", || {
            succeeds("python3 -m ensurepip --version")
        }),
        only_for: None,
    },
    Requirement {
        name: "Python clients",
        why: "the usual clients of Kafka, RabbitMQ, NATS, S3 and IoT Hub, and DuckDB",
        origin: Origin::Pip(clients_folder, &CLIENT_PACKAGES),
        only_for: Some("test(/amqp|apache_kafka|jetstream|s3|objects::|sdk_of_azure/)"),
    },
    Requirement {
        name: "SeaweedFS",
        why: "a server with the API of S3",
        origin: Origin::Conda(seaweedfs_folder, &SEAWEEDFS_PACKAGES),
        only_for: Some("test(/(_|:)s3/)"),
    },
    Requirement {
        name: "Chromium",
        why: "the operator's page in a real browser",
        origin: Origin::Portable {
            programs: "chromium chromedriver",
            debian: "chromium chromium-driver",
            conda: "",
        },
        only_for: Some("test(/^(page|browser)::/)"),
    },
    Requirement {
        name: "NATS",
        why: "another broker",
        origin: Origin::Portable {
            programs: "nats-server",
            debian: "nats-server",
            conda: "nats-server",
        },
        only_for: Some("test(/(^|_|:)nats|jetstream/)"),
    },
    Requirement {
        name: "newer brokers",
        why: "Mosquitto 2.0.20 and RabbitMQ 4",
        origin: Origin::Conda(conda_brokers_folder, &CONDA_BROKERS),
        only_for: Some("test(/conda_|amqp/)"),
    },
    Requirement {
        name: "namespaces",
        why: "processes with their own hostname, network and mounts",
        origin: Origin::Machine(|| {
            succeeds("unshare --uts --net --mount hostname edge")
                || succeeds("unshare --user --map-root-user --uts --net --mount hostname edge")
        }),
        only_for: Some(
            "test(/^full_disk::/) | test(the_first_steps_work) | test(as_an_ordinary_user) | test(on_three_hosts) | test(is_built_outside_the_repository) | test(comes_back_under_its_name) | test(another_program_has_filled) | test(while_the_volume_is_full) | test(i14_a_full_disk_makes) | test(full_volume) | test(the_notice_of_a_full_disk) | test(each_condition_and_each_alert) | test(replicas::leave::) | test(replicas::members::) | test(replicas::scaling::) | test(on_a_slow_line_ends)",
        ),
    },
    Requirement {
        name: "TUN",
        why: "a slow line that carries IP packets",
        origin: Origin::Machine(|| succeeds("test -w /dev/net/tun")),
        only_for: Some("test(on_a_slow_line_ends)"),
    },
    Requirement {
        name: "IPv6",
        why: "connections to [::1]",
        origin: Origin::Machine(|| TcpListener::bind("[::1]:0").is_ok()),
        only_for: Some("test(ipv6)"),
    },
];

/// For the tests of the long suite, in addition to [`GATE`].
pub const LONG: &[Requirement] = &[
    Requirement {
        name: "previous release",
        why: "tests upgrade from its program (it is compiled, which takes minutes)",
        origin: Origin::History,
        only_for: Some("test(previous_release)"),
    },
    Requirement {
        name: "PgBouncer",
        why: "a pooler in front of PostgreSQL",
        origin: Origin::Portable {
            programs: "pgbouncer",
            debian: "pgbouncer",
            conda: "",
        },
        only_for: Some("test(pgbouncer)"),
    },
    Requirement {
        name: "InfluxDB",
        why: "a real HTTP server that takes batches",
        origin: Origin::Portable {
            programs: "influxd",
            debian: "influxdb",
            conda: "",
        },
        only_for: Some("test(influxdb)"),
    },
    Requirement {
        name: "RabbitMQ",
        why: "another broker",
        origin: Origin::System("rabbitmq-server", || has("rabbitmq-server")),
        only_for: Some("test(rabbitmq) - test(conda_)"),
    },
    Requirement {
        name: "ejabberd",
        why: "another broker",
        origin: Origin::System("ejabberd", || has("ejabberdctl")),
        only_for: Some("test(ejabberd)"),
    },
    Requirement {
        name: "ActiveMQ",
        why: "another broker",
        origin: Origin::System("activemq libmqtt-client-java", || {
            has("activemq") && Path::new("/usr/share/java/mqtt-client.jar").exists()
        }),
        only_for: Some("test(activemq)"),
    },
    Requirement {
        name: "Apache Kafka",
        why: "the real Kafka, under faults (a download of 1.5 GB)",
        origin: Origin::Conda(apache_kafka_folder, &APACHE_KAFKA_PACKAGES),
        only_for: Some("test(apache_kafka)"),
    },
    Requirement {
        only_for: Some("test(/aedes|sparkplug_client|oidc_provider|client_in_typescript/)"),
        ..NODE
    },
    Requirement {
        name: "aedes",
        why: "another broker, sparkplug-client as a Sparkplug node, an OAuth 2 server, and a generator of clients in TypeScript",
        origin: Origin::Npm,
        only_for: Some("test(/aedes|sparkplug_client|oidc_provider|client_in_typescript/)"),
    },
    Requirement {
        name: "openapi-python-client",
        why: "it generates a client of the admin API",
        origin: Origin::Pip(generator_folder, &GENERATOR_PACKAGES),
        only_for: Some("test(client_in_python)"),
    },
    Requirement {
        name: "Prometheus",
        why: "the alert rules",
        origin: Origin::Portable {
            programs: "prometheus promtool",
            debian: "prometheus",
            conda: "prometheus",
        },
        only_for: Some(
            "test(each_condition_and_each_alert) | test(missing_data_is_never_green) | test(every_alert_rule_has_a_test)",
        ),
    },
];

/// For the tests of the long suite that need Kubernetes or Docker, in addition to [`GATE`].
pub const CONTAINERS: &[Requirement] = &[
    Requirement {
        name: "Kubernetes",
        why: "a cluster for the lease and the chart, and Helm",
        origin: Origin::Conda(kubernetes_folder, &KUBERNETES_PACKAGES),
        only_for: Some("test(/(^|::)(api_server|containers|helm)::/)"),
    },
    Requirement {
        name: "engines",
        why: "containerd runs pods, Docker runs docker-compose.yml, and podman builds images",
        origin: Origin::Unpacked(engines_folder, ENGINES),
        only_for: Some("test(/^containers::/)"),
    },
    Requirement {
        name: "crun",
        why: "the engines need these programs and libraries, which have no service",
        origin: Origin::System(
            "crun conmon dnsmasq-base iptables libdevmapper1.02.1 libgpgme11 libsubid4",
            || {
                ["crun", "conmon", "dnsmasq", "iptables"]
                    .into_iter()
                    .all(has)
                    && succeeds("dpkg --status libdevmapper1.02.1 libgpgme11 libsubid4")
            },
        ),
        only_for: Some("test(/^containers::/)"),
    },
    Requirement {
        name: "Compose",
        why: "it runs docker-compose.yml",
        origin: Origin::Conda(compose_folder, &COMPOSE_PACKAGES),
        only_for: Some("test(/^containers::compose::/)"),
    },
    Requirement {
        name: "root",
        why: "containers need namespaces that only root may create",
        origin: Origin::Machine(|| {
            succeeds("unshare --net --mount --pid --fork --mount-proc true")
        }),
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
        origin: Origin::Crate(|| has("cargo-deny")),
        only_for: None,
    },
    Requirement {
        name: "mdbook",
        why: "it builds the book",
        origin: Origin::Crate(|| has("mdbook")),
        only_for: None,
    },
    Requirement {
        name: "lychee",
        why: "it checks the links of the book",
        origin: Origin::Crate(|| has("lychee")),
        only_for: None,
    },
    NODE,
    Requirement {
        name: "actionlint",
        why: "it checks the GitHub workflows",
        origin: Origin::Portable {
            programs: "actionlint",
            debian: "",
            conda: "actionlint=1.7",
        },
        only_for: None,
    },
];

/// For the steps of the long suite that try the admin API and the packages.
pub const PACKAGES: &[Requirement] = &[
    Requirement {
        name: "schemathesis",
        why: "it tests the admin API against its description",
        origin: Origin::Pip(schemathesis_folder, SCHEMATHESIS),
        only_for: None,
    },
    Requirement {
        name: "systemd-nspawn",
        why: "it tries the Debian package",
        origin: Origin::System("systemd-container", || has("systemd-nspawn")),
        only_for: None,
    },
    CARGO_DEB,
    PODMAN,
    Requirement {
        name: "runc",
        why: "it tries the image",
        origin: Origin::System("runc", || has("runc")),
        only_for: None,
    },
];

fn succeeds(line: &str) -> bool {
    let mut words = line.split(' ');
    let mut command = Command::new(words.next().unwrap_or_default());
    command.args(words).current_dir(root());
    output(command.env("PATH", search_path())).is_ok()
}

/// A version that supports `OpenAPI` 3.1. It is fixed, because other versions may check other
/// things.
const SCHEMATHESIS: &[&str] = &["schemathesis==4.32.5"];

/// The folder of schemathesis.
pub fn schemathesis_folder() -> PathBuf {
    root().join("target/schemathesis")
}

/// Builds the Debian package. Its version is fixed, so that equal files give an equal package.
pub const CARGO_DEB: Requirement = Requirement {
    name: "cargo-deb",
    why: "it builds the Debian package",
    // It leaves the compression to gzip, so it needs no optimization.
    origin: Origin::Compiled(&["cargo-deb@3.8.0", "--debug", "--no-default-features"]),
    only_for: None,
};

/// Builds the image.
pub const PODMAN: Requirement = Requirement {
    name: "podman",
    why: "it builds and tries the image",
    origin: Origin::System("podman", || has("podman")),
    only_for: None,
};
