//! A configuration file, a data folder and a monitor port for a bridge under test.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use tempfile::TempDir;
use tokio::io::AsyncReadExt as _;
use tokio::process::{Child, Command};

use crate::port::PortLease;
use crate::process::{BridgeProcess, BridgeProcessBuilder};

/// The configuration of one route `all`, from the session `plant` to the session `cloud` with the
/// binding `out`. By default, it takes all topics (`#`) and keeps the QoS.
///
/// The delays between attempts to connect are short. Additional lines are YAML, as an operator
/// would write them.
#[derive(Debug, Clone)]
#[must_use = "a config is for `Installation::new`"]
pub struct TestConfig {
    plant: String,
    cloud: String,
    from: Option<String>,
    top: Vec<String>,
    plant_lines: Vec<String>,
    cloud_lines: Vec<String>,
    route_lines: Vec<String>,
    binding_lines: Vec<String>,
}

impl TestConfig {
    /// A route from the broker with the URL `plant` to the one with the URL `cloud`.
    pub fn between(plant: impl Into<String>, cloud: impl Into<String>) -> Self {
        Self {
            plant: plant.into(),
            cloud: cloud.into(),
            from: None,
            top: Vec::new(),
            plant_lines: Vec::new(),
            cloud_lines: Vec::new(),
            route_lines: Vec::new(),
            binding_lines: Vec::new(),
        }
    }

    /// Uses these topic filters instead of `#`.
    pub fn topics(mut self, filters: &[&str]) -> Self {
        self.from = Some(format!("{filters:?}"));
        self
    }

    /// Excludes these topic filters.
    pub fn except(mut self, filters: &[&str]) -> Self {
        let topics = self.from.take().unwrap_or_else(|| "[\"#\"]".to_owned());
        self.from = Some(format!("{topics}, except: {filters:?}"));
        self
    }

    /// Adds a line at the top level.
    pub fn top(mut self, line: impl Into<String>) -> Self {
        self.top.push(line.into());
        self
    }

    /// Adds a line to the session `plant`.
    pub fn plant(mut self, line: impl Into<String>) -> Self {
        self.plant_lines.push(line.into());
        self
    }

    /// Adds a line to the session `cloud`.
    pub fn cloud(mut self, line: impl Into<String>) -> Self {
        self.cloud_lines.push(line.into());
        self
    }

    /// Adds a line to the route.
    pub fn route(mut self, line: impl Into<String>) -> Self {
        self.route_lines.push(line.into());
        self
    }

    /// Adds a line to the binding.
    pub fn binding(mut self, line: impl Into<String>) -> Self {
        self.binding_lines.push(line.into());
        self
    }

    /// The content of the file, with this port for the monitor.
    pub fn to_yaml(&self, monitor_port: u16) -> String {
        let mut yaml = String::new();
        let mut put = |indent: usize, line: &str| {
            let _ = writeln!(yaml, "{:indent$}{line}", "");
        };
        put(0, "bridge: { id: test }");
        put(0, "data_dir: data");
        put(
            0,
            &format!("monitor: {{ listen: \"127.0.0.1:{monitor_port}\" }}"),
        );
        for line in &self.top {
            put(0, line);
        }
        put(0, "sessions:");
        for (name, url, lines) in [
            ("plant", &self.plant, &self.plant_lines),
            ("cloud", &self.cloud, &self.cloud_lines),
        ] {
            put(2, &format!("{name}:"));
            put(4, &format!("url: {url}"));
            put(4, &format!("client_id: bridge-{name}"));
            put(4, "reconnect: { min: 20ms, max: 200ms }");
            for line in lines {
                put(4, line);
            }
        }
        put(0, "routes:");
        put(2, "all:");
        let topics = self.from.as_deref().unwrap_or("[\"#\"]");
        put(
            4,
            &format!("from: {{ session: plant, topics: {topics}, qos: 2 }}"),
        );
        for line in &self.route_lines {
            put(4, line);
        }
        put(4, "bindings:");
        put(6, "out:");
        put(8, "session: cloud");
        for line in &self.binding_lines {
            put(8, line);
        }
        yaml
    }
}

/// A folder with a configuration file and data, and a port for the monitor. The folder is deleted
/// on drop, so this value has to live longer than the processes that use it.
#[derive(Debug)]
pub struct Installation {
    folder: TempDir,
    monitor: PortLease,
}

impl Installation {
    /// Writes the configuration file.
    ///
    /// # Panics
    /// If the temporary folder cannot be written.
    pub fn new(config: &TestConfig) -> Self {
        Self::with(|port| config.to_yaml(port))
    }

    /// Writes the configuration file with the text that `yaml` returns for the monitor port.
    ///
    /// # Panics
    /// If the temporary folder cannot be written.
    pub fn with(yaml: impl FnOnce(u16) -> String) -> Self {
        let installation = Self {
            folder: tempfile::Builder::new()
                .prefix("bridge-installation-")
                .tempdir()
                .expect("a temporary folder"),
            monitor: PortLease::take(),
        };
        let yaml = yaml(installation.monitor.port());
        fs::write(installation.config_path(), yaml).expect("the config is writable");
        installation
    }

    /// Writes another configuration, for the next start.
    ///
    /// # Panics
    /// If the file cannot be written.
    pub fn reconfigure(&self, config: &TestConfig) {
        let yaml = config.to_yaml(self.monitor.port());
        fs::write(self.config_path(), yaml).expect("the config is writable");
    }

    /// Replaces the configuration file by a rename, so that a running bridge applies it at once.
    ///
    /// # Panics
    /// If the file cannot be read or written.
    pub fn edit(&self, change: impl FnOnce(&str) -> String) {
        let path = self.config_path();
        let yaml = fs::read_to_string(&path).expect("the config is readable");
        let new = path.with_extension("new");
        fs::write(&new, change(&yaml)).expect("the folder is writable");
        fs::rename(new, path).expect("the folder is writable");
    }

    /// The path of the configuration file.
    pub fn config_path(&self) -> PathBuf {
        self.folder.path().join("bridge.yaml")
    }

    /// The folder of the journal.
    pub fn data_dir(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// Makes the data folder a small volume, which exists as long as the returned process.
    pub async fn mount_volume(&self, size_mib: u64) -> Child {
        let point = self.data_dir().with_file_name("volume");
        fs::create_dir(&point).unwrap();
        let script = format!("mount -t tmpfs -o size={size_mib}m tmpfs \"$0\" && echo && exec cat");
        for namespace in [&["--mount"][..], &["--mount", "--user", "--map-root-user"]] {
            let mut holder = Command::new("unshare");
            holder.args(namespace).args(["sh", "-c", &script]);
            holder.arg(&point).kill_on_drop(true);
            let holder = holder.stdin(Stdio::piped()).stdout(Stdio::piped());
            let mut holder = holder.spawn().unwrap();
            if holder.stdout.as_mut().unwrap().read_u8().await.is_ok() {
                let inside = format!("/proc/{}/root{}", holder.id().unwrap(), point.display());
                std::os::unix::fs::symlink(inside, self.data_dir()).unwrap();
                return holder;
            }
        }
        panic!("this machine does not allow to mount a file system");
    }

    /// A builder for `program run` with this configuration.
    pub fn bridge(&self, program: impl AsRef<Path>) -> BridgeProcessBuilder {
        BridgeProcess::builder(program)
            .arg("run")
            .arg(self.config_path())
            .monitor_port(self.monitor.port())
    }
}
