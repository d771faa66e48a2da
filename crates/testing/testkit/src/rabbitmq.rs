//! A RabbitMQ server with its MQTT plugin.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::Command;

use crate::port::PortLease;
use crate::program::{ERLANG_FLAGS, Server, conda_brokers_folder, find_program};
use crate::wait::wait_for;

/// How long RabbitMQ may take to start. It needs ten seconds on an idle machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A running RabbitMQ. The supported version of MQTT depends on its plugin: 3.1.1 before RabbitMQ
/// 3.13. It is killed on drop.
#[derive(Debug)]
pub struct Rabbitmq {
    mqtt: PortLease,
    _distribution: PortLease,
    _names: PortLease,
    server: Server,
    /// The port mapper of Erlang. Without this, RabbitMQ would start one in the background that
    /// keeps running.
    _mapper: Server,
    _folder: TempDir,
}

impl Rabbitmq {
    /// Starts RabbitMQ.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn start() -> Self {
        Self::launch(installed_programs(), None).await
    }

    /// Like [`Rabbitmq::start`], but nobody may publish or subscribe to `denied` and the topics
    /// below it.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn denying(denied: &str) -> Self {
        Self::launch(installed_programs(), Some(denied)).await
    }

    /// Like [`Rabbitmq::denying`], but RabbitMQ 4 from conda-forge.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn conda_denying(denied: &str) -> Self {
        let programs = ["lib/rabbitmq/sbin/rabbitmq-server", "bin/epmd"];
        Self::launch(
            programs.map(|path| conda_brokers_folder().join(path)),
            Some(denied),
        )
        .await
    }

    async fn launch([program, mapper]: [PathBuf; 2], denied: Option<&str>) -> Self {
        let (mqtt, distribution, names) = (PortLease::take(), PortLease::take(), PortLease::take());
        let folder = tempfile::Builder::new()
            .prefix("bridge-rabbitmq-")
            .tempdir()
            .expect("a temporary folder");
        let path = |name: &str| folder.path().join(name);
        let write = |name: &str, text: &str| {
            fs::write(path(name), text).expect("the config is writable");
        };
        write("plugins", "[rabbitmq_mqtt].\n");
        write("environment", "");
        let mut config = format!(
            "listeners.tcp = none\n\
             mqtt.listeners.tcp.default = 127.0.0.1:{}\n\
             mqtt.allow_anonymous = true\n",
            mqtt.port()
        );
        if let Some(denied) = denied {
            write("definitions.json", &definitions(denied));
            let path = path("definitions.json");
            let _ = writeln!(config, "load_definitions = {}", path.display());
        }
        write("rabbitmq.conf", &config);
        // The start script has to find the Erlang that belongs to the port mapper.
        let erlang = mapper.parent().expect("a folder").display();
        let search_path = format!("{erlang}:{}", std::env::var("PATH").unwrap_or_default());
        let mut command = Command::new(mapper);
        command.args(["-address", "127.0.0.1", "-port"]);
        command.arg(names.port().to_string());
        let mapper = Server::start(&mut command, &path("epmd.log"));
        let mut command = Command::new(program);
        command
            .env("PATH", search_path)
            .env("HOME", folder.path())
            .env("ERL_EPMD_ADDRESS", "127.0.0.1")
            .env("ERL_EPMD_PORT", names.port().to_string())
            .env("RABBITMQ_NODENAME", "testkit@localhost")
            .env("RABBITMQ_DIST_PORT", distribution.port().to_string())
            .env("RABBITMQ_CONF_ENV_FILE", path("environment"))
            .env("RABBITMQ_CONFIG_FILE", path("rabbitmq.conf"))
            .env("RABBITMQ_ENABLED_PLUGINS_FILE", path("plugins"))
            .env("RABBITMQ_MNESIA_BASE", path("mnesia"))
            .env("RABBITMQ_LOG_BASE", path("log"))
            .env("RABBITMQ_PID_FILE", path("pid"))
            .env("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", ERLANG_FLAGS);
        let mut server = Server::start(&mut command, &path("out"));
        wait_for("RabbitMQ starts", TIMEOUT, async || {
            assert!(!server.has_ended(), "RabbitMQ ended:\n{}", server.log());
            if !server.log().contains("Starting broker... completed") {
                return None;
            }
            TcpStream::connect(("127.0.0.1", mqtt.port())).await.ok()
        })
        .await;
        Self {
            mqtt,
            _distribution: distribution,
            _names: names,
            server,
            _mapper: mapper,
            _folder: folder,
        }
    }

    /// The MQTT port.
    pub const fn port(&self) -> u16 {
        self.mqtt.port()
    }

    /// The version of RabbitMQ, for example `3.10.8`.
    ///
    /// # Panics
    /// If the version is not in its log.
    pub fn version(&self) -> String {
        self.server.log_word_after("RabbitMQ ")
    }
}

/// The user for anonymous clients. It may do everything, except with the topic `denied` and those
/// below it. The server loads this at the start, so that no second Erlang process is needed for
/// `rabbitmqctl`.
fn definitions(denied: &str) -> String {
    // The patterns are matched with the routing key, which has dots instead of slashes.
    let permitted = format!("^(?!{}(\\.|$))", denied.replace('/', "\\."));
    let everything = ".*";
    json!({
        "vhosts": [{ "name": "/" }],
        "users": [{
            "name": "guest",
            // The password `guest`, with a salt of four zeros.
            "password_hash": "AAAAAPEoQ8a3jY6DABRiJzkoKooQbXiBp2iGLke7d+FVKzJx",
            "hashing_algorithm": "rabbit_password_hashing_sha256",
            "tags": "",
        }],
        "permissions": [{
            "user": "guest",
            "vhost": "/",
            "configure": everything,
            "write": everything,
            "read": everything,
        }],
        "topic_permissions": [{
            "user": "guest",
            "vhost": "/",
            "exchange": "amq.topic",
            "write": permitted,
            "read": permitted,
        }],
    })
    .to_string()
}

/// The start script and the port mapper of the system.
fn installed_programs() -> [PathBuf; 2] {
    let programs = [find_server(), find_program("epmd")];
    programs.map(|path| path.expect("rabbitmq-server is not installed: run `cargo xtask setup`"))
}

/// The path of the real start script. The wrapper in `PATH` works only for root or the user
/// `rabbitmq`, and only with the folders of the system.
fn find_server() -> Option<PathBuf> {
    let script = Path::new("/usr/lib/rabbitmq/bin/rabbitmq-server");
    let script = script.is_file().then(|| script.to_owned());
    script.or_else(|| {
        let linked = fs::canonicalize(find_program("rabbitmq-server")?).ok()?;
        (!linked.ends_with("rabbitmq-script-wrapper")).then_some(linked)
    })
}
