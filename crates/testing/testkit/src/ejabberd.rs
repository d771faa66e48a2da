//! An ejabberd with only its MQTT module.

use std::fs;

use tempfile::TempDir;
use tokio::process::Command;

use crate::port::PortLease;
use crate::program::{ERLANG_FLAGS, Server, provided};

/// A running ejabberd from Debian, which supports MQTT 3.1.1 and 5. It is killed on drop.
#[derive(Debug)]
pub struct Ejabberd {
    mqtt: PortLease,
    server: Server,
    _folder: TempDir,
}

impl Ejabberd {
    /// Each client needs this user name, with any password.
    pub const USERNAME: &str = "anyone@localhost";

    /// Starts a broker that permits only the topics below `permitted`.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn permitting(permitted: &str) -> Self {
        let mqtt = PortLease::take();
        let folder = TempDir::with_prefix("bridge-ejabberd-").expect("a temporary folder");
        let rule = format!(r#"{{ "{permitted}/#": {{ allow: all }} }}"#);
        let config = format!(
            "hosts: [localhost]\n\
             auth_method: [anonymous]\n\
             anonymous_protocol: both\n\
             allow_multiple_connections: true\n\
             listen: [{{ ip: 127.0.0.1, port: {}, module: mod_mqtt, backlog: 1000 }}]\n\
             modules: {{ mod_mqtt: {{ access_publish: {rule}, access_subscribe: {rule} }} }}\n",
            mqtt.port()
        );
        fs::write(folder.path().join("ejabberd.yml"), config).expect("the config is writable");
        // `ejabberdctl` works only with the folders and the user of the system.
        let mut command = Command::new(provided("/usr/bin/erl".into(), "ejabberd"));
        command
            .args(["-noinput", "-s", "ejabberd"])
            .env("ERL_FLAGS", ERLANG_FLAGS)
            .current_dir(folder.path())
            .env("HOME", folder.path())
            .env(
                "ERL_LIBS",
                format!("/usr/lib/{}-linux-gnu", std::env::consts::ARCH),
            )
            .env("EJABBERD_CONFIG_PATH", "ejabberd.yml")
            .env("EJABBERD_LOG_PATH", "ejabberd.log");
        let mut server = Server::start(&mut command, &folder.path().join("out"));
        server.until_logged("for mod_mqtt").await;
        Self {
            mqtt,
            server,
            _folder: folder,
        }
    }

    /// The MQTT port.
    pub const fn port(&self) -> u16 {
        self.mqtt.port()
    }

    /// The version without that of the package, for example `23.01`.
    pub fn version(&self) -> String {
        let version = self.server.log_word_after("[info] ejabberd ");
        version.split('-').next().unwrap_or_default().to_owned()
    }
}
