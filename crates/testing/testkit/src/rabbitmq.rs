//! A RabbitMQ server with its MQTT plugin.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use crate::port::PortLease;
use crate::program::{ERLANG_FLAGS, Server, conda_brokers_folder, find_program, provided};

/// A running RabbitMQ. The supported version of MQTT depends on its plugin: 3.1.1 before RabbitMQ
/// 3.13. It is killed on drop.
#[derive(Debug)]
pub struct Rabbitmq {
    mqtt: PortLease,
    node: RabbitmqNode,
}

/// The processes of a RabbitMQ. They are killed on drop.
#[derive(Debug)]
pub(crate) struct RabbitmqNode {
    pub(crate) server: Server,
    /// The port mapper of Erlang. Without this, RabbitMQ would start one in the background that
    /// keeps running.
    _mapper: Server,
    /// The start script, and the port mapper.
    programs: [PathBuf; 2],
    distribution: PortLease,
    names: PortLease,
    folder: TempDir,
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
        Self::launch(conda_programs(), Some(denied)).await
    }

    async fn launch(programs: [PathBuf; 2], denied: Option<&str>) -> Self {
        let mqtt = PortLease::take();
        let config = format!(
            "listeners.tcp = none\n\
             mqtt.listeners.tcp.default = 127.0.0.1:{}\n\
             mqtt.allow_anonymous = true\n",
            mqtt.port()
        );
        let definitions = denied.map(definitions);
        let node = RabbitmqNode::start(programs, "rabbitmq_mqtt", config, definitions).await;
        crate::wait_for(
            "RabbitMQ listens",
            std::time::Duration::from_secs(90),
            async || {
                let address = ("127.0.0.1", mqtt.port());
                tokio::net::TcpStream::connect(address).await.ok()
            },
        )
        .await;
        Self { mqtt, node }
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
        self.node.server.log_word_after("RabbitMQ ")
    }
}

impl RabbitmqNode {
    pub(crate) async fn start(
        programs: [PathBuf; 2],
        plugins: &str,
        mut config: String,
        definitions: Option<Value>,
    ) -> Self {
        let (distribution, names) = (PortLease::take(), PortLease::take());
        let folder = tempfile::Builder::new()
            .prefix("bridge-rabbitmq-")
            .tempdir()
            .expect("a temporary folder");
        let path = |name: &str| folder.path().join(name);
        let write = |name: &str, text: &str| {
            fs::write(path(name), text).expect("the config is writable");
        };
        write("plugins", &format!("[{plugins}].\n"));
        write("environment", "");
        if let Some(definitions) = definitions {
            write("definitions.json", &definitions.to_string());
            let path = path("definitions.json");
            let _ = writeln!(config, "load_definitions = {}", path.display());
        }
        write("rabbitmq.conf", &config);
        let mut command = Command::new(&programs[1]);
        command.args(["-address", "127.0.0.1", "-port"]);
        command.arg(names.port().to_string());
        let mapper = Server::start(&mut command, &path("epmd.log"));
        let ports = [distribution.port(), names.port()];
        let mut command = command_in(folder.path(), &programs[0], &programs[1], ports);
        Self {
            server: run(&mut command, folder.path()).await,
            _mapper: mapper,
            programs,
            distribution,
            names,
            folder,
        }
    }

    pub(crate) async fn restart(&mut self) {
        self.server = run(&mut self.command("rabbitmq-server"), self.folder.path()).await;
    }

    /// A program beside the start script, with the environment of this node.
    pub(crate) fn command(&self, name: &str) -> Command {
        let [script, mapper] = &self.programs;
        let ports = [self.distribution.port(), self.names.port()];
        command_in(
            self.folder.path(),
            &script.with_file_name(name),
            mapper,
            ports,
        )
    }
}

fn command_in(
    folder: &Path,
    program: &Path,
    mapper: &Path,
    [distribution, names]: [u16; 2],
) -> Command {
    // The start script has to find the Erlang that belongs to the port mapper.
    let erlang = mapper.parent().expect("a folder").display();
    let search_path = format!("{erlang}:{}", std::env::var("PATH").unwrap_or_default());
    let mut command = Command::new(program);
    command
        .env("PATH", search_path)
        .env("HOME", folder)
        .env("ERL_CRASH_DUMP_SECONDS", "0")
        .current_dir(folder)
        .env("ERL_EPMD_ADDRESS", "127.0.0.1")
        .env("ERL_EPMD_PORT", names.to_string())
        .env("RABBITMQ_NODENAME", "testkit@localhost")
        .env("RABBITMQ_DIST_PORT", distribution.to_string())
        .env("RABBITMQ_CONF_ENV_FILE", folder.join("environment"))
        .env("RABBITMQ_CONFIG_FILE", folder.join("rabbitmq.conf"))
        .env("RABBITMQ_ENABLED_PLUGINS_FILE", folder.join("plugins"))
        .env("RABBITMQ_MNESIA_BASE", folder.join("mnesia"))
        .env("RABBITMQ_LOG_BASE", folder.join("log"))
        .env("RABBITMQ_PID_FILE", folder.join("pid"))
        .env("RABBITMQ_CTL_ERL_ARGS", ERLANG_FLAGS)
        .env("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", ERLANG_FLAGS);
    command
}

async fn run(command: &mut Command, folder: &Path) -> Server {
    let log = folder.join("out");
    fs::write(&log, "").expect("the log is writable");
    let mut server = Server::start(command, &log);
    server.until_logged("Starting broker... completed").await;
    server
}

/// The start script and the port mapper of RabbitMQ 4.
pub(crate) fn conda_programs() -> [PathBuf; 2] {
    let programs = ["lib/rabbitmq/sbin/rabbitmq-server", "bin/epmd"];
    programs.map(|path| provided(conda_brokers_folder().join(path), "newer brokers"))
}

/// The user for anonymous clients. It may do everything, except with the topic `denied` and those
/// below it. The server loads this at the start, so that no second Erlang process is needed for
/// `rabbitmqctl`.
pub(crate) fn definitions(denied: &str) -> Value {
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
}

/// The start script and the port mapper of the system.
fn installed_programs() -> [PathBuf; 2] {
    let programs = [find_server(), find_program("epmd")];
    programs.map(|path| {
        path.expect("rabbitmq-server is not installed: run `cargo xtask setup RabbitMQ`")
    })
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
