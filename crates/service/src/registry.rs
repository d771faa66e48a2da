//! The transports, the stores and the steps that a program has. The registry reads configuration files.

use std::path::Path;
use std::sync::Arc;

use bridge_config::{
    ConfigErrors, Host, References, Report, RestrictedHost, Settings, SourceFile, SystemHost,
    Warning,
};
use bridge_core::escape::escape;
use bridge_core::{InvalidStep, Step};
use bridge_transport_kit::TransportProvider;

use crate::config::steps::StepKind;
use crate::config::store::StoreKind;
use crate::config::{self, Config};
use crate::error::ServiceError;
use crate::storage::journal::JournalProvider;
use crate::storage::postgres::PostgresProvider;
use crate::storage::{StoreProvider, kind_of};

/// The transports that this build has. The last one reports URLs whose scheme is unknown.
const TRANSPORTS: &[&dyn TransportProvider] = &[
    #[cfg(feature = "amqp")]
    &bridge_transport_amqp::Amqp,
    #[cfg(feature = "http")]
    &bridge_transport_http::Http,
    #[cfg(feature = "kafka")]
    &bridge_transport_kafka::Kafka,
    #[cfg(feature = "nats")]
    &bridge_transport_nats::Nats,
    #[cfg(feature = "objects")]
    &bridge_transport_objects::S3,
    #[cfg(feature = "objects")]
    &bridge_transport_objects::FOLDER,
    #[cfg(feature = "postgres")]
    &bridge_transport_postgres::PostgresTransport,
    #[cfg(feature = "redis")]
    &bridge_transport_redis::Redis,
    #[cfg(feature = "redis")]
    &bridge_transport_redis::PubSub,
    &crate::events::EventTransport,
    &bridge_transport::Mqtt,
];

/// The transports, the stores and the steps of a program.
///
/// All files that a registry and its clones read get the same hostname and the same nonce in their
/// client ids, so a reload has to use the registry of the start.
#[derive(Debug, Clone)]
pub struct Registry {
    transports: Vec<&'static dyn TransportProvider>,
    stores: Vec<Arc<dyn StoreProvider>>,
    steps: Vec<StepKind>,
    machine: Arc<SystemHost>,
}

impl Registry {
    /// The built-in transports, stores and steps, and `transports`. These replace built-in ones that have
    /// the same scheme.
    pub fn new(transports: &[&'static dyn TransportProvider]) -> Self {
        let registry = Self {
            transports: [transports, TRANSPORTS].concat(),
            stores: vec![Arc::new(PostgresProvider), Arc::new(JournalProvider)],
            steps: Vec::new(),
            machine: Arc::default(),
        };
        registry
            .with_step("filter", bridge_steps::Filter::new)
            .with_step("transform", bridge_steps::Transform::new)
            .with_step("split", bridge_steps::Split::new)
            .with_step("on_change", bridge_steps::OnChange::new)
            .with_step("sample", bridge_steps::Sampler::new)
            .with_step("dedupe", bridge_steps::Dedupe::new)
            .with_step("decode", bridge_steps::Decode::new)
            .with_step("validate", bridge_steps::Validate::new)
            .with_step("time", bridge_steps::OwnTime::new)
            .with_step("deadline", bridge_steps::Deadline::new)
            .with_step("aggregate", bridge_steps::Aggregate::new)
            .with_step("alarm", bridge_steps::Alarm::new)
            .with_step("influx_line", bridge_steps::InfluxLine::new)
            .with_step("sparkplug_rebirth", bridge_steps::SparkplugRebirth::new)
    }

    /// Adds a store, which a file chooses by its name under `store`. It replaces a store that has
    /// the same name.
    pub fn with_store(mut self, store: Arc<dyn StoreProvider>) -> Self {
        self.stores.insert(0, store);
        self
    }

    /// Adds a kind of step, which a file chooses by `name` under `steps`. `build` gets the settings
    /// below that name whenever a file is read. It replaces a step that has the same name. Metrics
    /// and the trail show the first 20 letters of the name.
    pub fn with_step<T: Settings, S: Step + 'static>(
        mut self,
        name: &'static str,
        build: fn(T) -> Result<S, InvalidStep>,
    ) -> Self {
        self.steps.push(StepKind::new(name, build));
        self
    }

    /// The JSON Schema (draft 2020-12) of the file, for editors.
    pub fn json_schema(&self) -> serde_json::Value {
        config::schema(&self.transports, &self.store_kinds(), &self.steps).publish("mqtt-bridge")
    }

    /// Reads and checks the file at `path`. Its [open choices](Config::open_choices) are no errors
    /// here, because a bridge may be running with them.
    ///
    /// # Errors
    /// The file cannot be read, or has errors.
    pub fn load(&self, path: &Path) -> Result<(Config, Vec<Warning>), ConfigErrors> {
        self.load_for(SourceFile::read(path)?, path)
    }

    /// Like [`Self::load`], for a file that is going to replace the file at `place`: relative paths
    /// begin at the folder of `place`.
    ///
    /// # Errors
    /// The file has errors.
    pub fn load_for(
        &self,
        source: SourceFile,
        place: &Path,
    ) -> Result<(Config, Vec<Warning>), ConfigErrors> {
        match self.validate_source(Ok(source), place, &*self.machine) {
            (Some(config), report) => Ok((config, report.to_warnings())),
            (None, report) => Err(ConfigErrors(report)),
        }
    }

    /// Like [`Self::load_for`], for a text from a client that may not see the environment and the
    /// files of this machine. Only the `permitted` references are followed; the others get stand-ins.
    ///
    /// # Errors
    /// One line for each error. If the text reads environment variables, the lines only say where
    /// the errors are, because a message could contain the value of a variable.
    pub fn parse_for(
        &self,
        text: Vec<u8>,
        place: &Path,
        permitted: &References,
    ) -> Result<Config, Vec<String>> {
        let host = RestrictedHost::new(&self.machine, permitted);
        let source = SourceFile::decode("configuration".to_owned(), text);
        let (config, report) = self.validate_source(source, place, &host);
        config.ok_or_else(|| {
            let mut lines = if host.has_read_variables() {
                report.error_places()
            } else {
                report.error_lines()
            };
            lines.extend(report.references().missing_in(permitted).map(|field| {
                format!(
                    "{}: its variable or file is new here, so `plan` has used a stand-in, which may \
                     cause an error; `mqtt-bridge check` reads the real one",
                    escape(field)
                )
            }));
            lines
        })
    }

    /// Like [`Self::load`], but also runs the `tests` of the file, and always returns the whole
    /// report. An open choice is an error.
    pub fn validate(&self, path: &Path) -> (Option<Config>, Report) {
        let (config, report) = self.read(SourceFile::read(path), path, &*self.machine, true);
        (config.filter(|it| it.open_choices.is_empty()), report)
    }

    /// Checks a text as if it were the file at `path`.
    pub(crate) fn validate_source(
        &self,
        source: Result<SourceFile, ConfigErrors>,
        path: &Path,
        host: &dyn Host,
    ) -> (Option<Config>, Report) {
        self.read(source, path, host, false)
    }

    fn read(
        &self,
        source: Result<SourceFile, ConfigErrors>,
        path: &Path,
        host: &dyn Host,
        runs_tests: bool,
    ) -> (Option<Config>, Report) {
        let folder = path.parent().unwrap_or(Path::new(""));
        let (mut config, report) = match source {
            Ok(source) => bridge_config::validate(source, folder, host, |root| {
                let config = config::read(root, &self.transports, &self.store_kinds(), &self.steps);
                let tested = config.as_ref().filter(|_| runs_tests);
                config::trials::read(root, tested.map(|config| &config.routes[..]));
                config
            }),
            Err(ConfigErrors(report)) => (None, report),
        };
        if let Some(config) = &mut config {
            config.references = report.references().clone();
            config.open_choices = report.open_choices();
        }
        (config, report)
    }

    fn store_kinds(&self) -> Vec<StoreKind> {
        self.stores.iter().cloned().map(kind_of).collect()
    }

    /// The store that a configuration names.
    pub(crate) fn store(&self, config: &Config) -> Result<&dyn StoreProvider, ServiceError> {
        let name = config.store.name;
        let store = self.stores.iter().find(|store| store.name() == name);
        Ok(&**store.ok_or(ServiceError::UnknownStore(name))?)
    }
}

impl Default for Registry {
    fn default() -> Self {
        Self::new(&[])
    }
}
