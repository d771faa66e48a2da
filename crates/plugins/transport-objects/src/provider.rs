//! Reads the sessions and the bindings. Their URLs name no server, so the kit reads only the bindings.

use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::{SecretFile, duration, size};
use bridge_config::{Cursor, Schema};
use bridge_core::{BatchLimits, BoxFuture, Envelope, Name, OrderBy, PluginSettings, Template};
use bridge_net::settings::{PlaintextCredentials, reject_url};
use bridge_net::url::HttpUrl;
use bridge_transport_kit::keys::{Password, Secret};
use bridge_transport_kit::{
    Address, BatchSession, Batching, BindingTarget, BridgeContext, ConfiguredSession,
    ConnectionSection, Description, LinkFault, NoLocal, ReconnectSection, Roles, RouteContext,
    Sender, SessionSection, SessionSettings, SourceUse, Transport, TransportProvider, UrlScheme,
};
use object_store::path::Path;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::folder::{Folder, FolderSettings};
use crate::object::FIELDS;
use crate::s3::{Bucket, BucketSettings};
use crate::sender::ObjectSender;

/// The transport for `s3://`.
pub static S3: ObjectProvider = ObjectProvider {
    transport: ObjectTransport(&description("S3", &S3_SCHEME)),
    schema: Schema::of::<S3Session>,
    read: |session| session.section.parse_part::<S3Session>()?.check(session),
};

/// The transport for `file://`.
pub static FOLDER: ObjectProvider = ObjectProvider {
    transport: ObjectTransport(&description("Folder", &FILE_SCHEME)),
    schema: Schema::of::<FolderSession>,
    read: |session| (session.section.parse_part::<FolderSession>()?).check(session),
};

static S3_SCHEME: UrlScheme = UrlScheme {
    name: "s3",
    port: 0,
    encrypted: false,
};

static FILE_SCHEME: UrlScheme = UrlScheme {
    name: "file",
    ..S3_SCHEME
};

/// A transport that stores objects.
#[derive(Debug)]
pub struct ObjectProvider {
    transport: ObjectTransport,
    schema: fn() -> Schema,
    read: fn(&SessionSection<'_>) -> Option<SessionSettings<Location>>,
}

#[derive(Debug)]
struct ObjectTransport(&'static Description);

/// Where the objects go. This is never read from a file in this form.
#[derive(Debug, PartialEq, Deserialize, JsonSchema)]
struct Location {
    #[serde(skip)]
    storage: Option<StorageSettings>,
}

#[derive(Debug, PartialEq)]
enum StorageSettings {
    Bucket(BucketSettings),
    Folder(FolderSettings),
}

/// A session with a bucket of S3, or of a compatible server.
#[derive(Deserialize, JsonSchema)]
struct S3Session {
    /// The bucket, and a prefix for all objects: `s3://bucket/prefix`.
    url: String,
    /// The server, for example `https://minio.example.com:9000`; the default is `AWS_ENDPOINT_URL`, or
    /// else AWS.
    endpoint: Option<String>,
    /// The region of the bucket; the default is `AWS_REGION`, or else `us-east-1`.
    #[schemars(length(min = 1))]
    region: Option<String>,
    /// The name of an access key; without it, the bridge uses the environment, `~/.aws/credentials`, or
    /// the role of its pod or machine.
    #[schemars(length(min = 1))]
    access_key_id: Option<String>,
    /// The secret of the key, preferably from the environment: `${NAME}`.
    #[schemars(length(min = 1))]
    secret_access_key: Option<Secret>,
    /// A file that contains the secret of the key; the bridge notices a change within seconds.
    secret_access_key_file: Option<SecretFile>,
    #[serde(flatten)]
    connection: ConnectionSection,
    /// How long the server may take for an answer while no bytes move; large objects get more time.
    #[schemars(transform = duration("100ms", "1h"), extend("default" = "20s"))]
    answer_timeout: Duration,
}

/// A session with a folder of this machine.
#[derive(Deserialize, JsonSchema)]
struct FolderSession {
    /// The folder: `file:///var/lib/telemetry`, or `file://./telemetry` beside this file; the bridge
    /// creates it.
    url: String,
    /// How long the disk may take for one file.
    #[schemars(transform = duration("100ms", "1h"), extend("default" = "1m"))]
    answer_timeout: Duration,
    /// The back-off after a failed write.
    reconnect: ReconnectSection,
}

/// The fields of a binding that writes objects.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
struct ObjectBinding {
    /// A template for the folder of a message; the bridge chooses the names of the objects in it.
    #[schemars(extend("default" = "{route}/date={received|strftime('%Y-%m-%d')}"))]
    path: String,
    /// When an object is complete. Until it is stored, its messages wait in the queue.
    batch: ObjectLimits,
}

/// When an object is complete.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
struct ObjectLimits {
    /// The highest number of messages in an object.
    #[schemars(range(min = 1, max = 30_000), extend("default" = 30_000))]
    max_messages: u16,
    /// The largest size of its messages before compression; the memory of the binding may allow less.
    #[schemars(transform = size("1 KiB", "64 MiB"), extend("default" = "8 MiB"))]
    max_bytes: u64,
    /// How long its first message waits for further ones.
    #[schemars(transform = duration("0s", "1h"), extend("default" = "1m"))]
    linger: Duration,
}

impl S3Session {
    fn check(self, session: &SessionSection<'_>) -> Option<SessionSettings<Location>> {
        let (section, connection) = (&session.section, self.connection);
        let (_, rest) = self.url.split_once("://")?;
        let (name, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
        if name.is_empty() || !name.chars().all(is_allowed) {
            section.at("url").error(
                "the URL does not begin with the name of a bucket",
                "write it like s3://bucket/prefix, and name the server in `endpoint`",
            );
        }
        let prefix = section.at("url").accept(Path::parse(prefix), "");
        match self.endpoint.as_deref().map(HttpUrl::parse) {
            Some(Err(error)) => {
                let like = "write it like https://s3.example.com";
                reject_url::<()>(&section.at("endpoint"), error, like);
            }
            // No secret is sent, because requests are signed.
            Some(Ok(url)) if url.tls.is_none() => {
                section.no_effect("tls", "the endpoint is not encrypted");
            }
            _ => {}
        }
        let secret = Password::from_settings(
            self.secret_access_key.as_ref(),
            self.secret_access_key_file.as_ref(),
        );
        if self.access_key_id.is_some() != secret.is_some() {
            section.key("url").error(
                "an access key needs an id and a secret",
                "set `access_key_id` together with `secret_access_key_file` or `secret_access_key`",
            );
        }
        let proxy = connection.proxy;
        let proxy = proxy.and_then(|proxy| proxy.check(&section.at("proxy")));
        if let Some(credentials) = PlaintextCredentials::of_proxy(section, proxy.as_ref()) {
            credentials.report(section, connection.allow_plaintext_credentials);
        }
        let bucket = BucketSettings {
            name: name.to_owned(),
            prefix: prefix?,
            endpoint: self.endpoint,
            region: self.region,
            key: self.access_key_id.zip(secret),
        };
        let location = StorageSettings::Bucket(bucket);
        Some(SessionSettings {
            tls: connection.tls.map(|tls| tls.check(&section.at("tls"))),
            proxy,
            connect_timeout: connection.connect_timeout,
            answer_timeout: self.answer_timeout,
            backoff: connection.reconnect.check(section)?,
            ..settings(session, &S3_SCHEME, rest, location)
        })
    }
}

impl FolderSession {
    fn check(self, session: &SessionSection<'_>) -> Option<SessionSettings<Location>> {
        let section = &session.section;
        let (_, path) = self.url.split_once("://")?;
        let folder = std::path::absolute(section.folder().join(path)).ok();
        let Some(folder) = folder.filter(|_| path.starts_with(['/', '.'])) else {
            return section.at("url").reject(
                "the URL does not name a folder",
                "write it like file:///var/lib/telemetry, or file://./telemetry",
            );
        };
        let location = StorageSettings::Folder(FolderSettings::new(folder));
        Some(SessionSettings {
            answer_timeout: self.answer_timeout,
            backoff: self.reconnect.check(section)?,
            ..settings(session, &FILE_SCHEME, path, location)
        })
    }
}

impl TransportProvider for ObjectProvider {
    fn schemes(&self) -> Vec<&'static str> {
        self.transport.schemes()
    }

    fn session_schema(&self) -> Schema {
        (self.schema)()
    }

    fn binding_schema(&self) -> Schema {
        self.transport.binding_schema()
    }

    fn check_source(&self, source: &SourceUse<'_>) {
        source.section.key("session").error(
            "a route reads from this session, but a bucket or a folder is only a destination",
            "use the session in a binding",
        );
    }

    fn read_binding(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        envelope: Envelope,
    ) -> Option<BindingTarget> {
        let mut target = self.transport.read_binding(section, route, envelope)?;
        // Each line has the id.
        target
            .envelope
            .id_header
            .take_if(|_| !section.has("id_header"));
        Some(target)
    }

    fn read_sessions(
        &'static self,
        sessions: &[&SessionSection<'_>],
        bridge: &BridgeContext<'_>,
    ) -> Vec<(Name, ConfiguredSession)> {
        let read = |session: &&SessionSection<'_>| {
            let settings = SessionSettings {
                bridge: bridge.id.unwrap_or(&session.name).clone(),
                instance: bridge.instance.to_owned(),
                ..(self.read)(session)?
            };
            let configured = ConfiguredSession {
                session: Arc::new(BatchSession {
                    transport: &self.transport,
                    settings: Arc::new(settings),
                }),
                identity: None,
                // No route reads objects, so they are never a part of a loop.
                servers: Vec::new(),
                default_window: self.transport.0.batching.default_window(),
                no_local: NoLocal::Unavailable,
                echoes: None,
            };
            Some((session.name.clone(), configured))
        };
        sessions.iter().filter_map(read).collect()
    }
}

impl Transport for ObjectTransport {
    type Options = Location;
    type Binding = ObjectBinding;

    fn description(&self) -> &'static Description {
        self.0
    }

    fn target_is_path(&self) -> bool {
        true
    }

    fn add_defaults(&self, envelope: &mut Envelope, _: &RouteContext<'_>) {
        let binding = envelope.settings.get::<ObjectBinding>();
        envelope.batch = binding.map(|ObjectBinding { batch, .. }| BatchLimits {
            max_messages: batch.max_messages,
            max_bytes: batch.max_bytes,
            linger: batch.linger,
        });
        // If each key kept its order across folders, each late message would end an object.
        let in_folder = |key: &OrderBy| OrderBy::parse(&format!("{}/{key}", binding?.path)).ok();
        if let Some(key) = envelope
            .order_by
            .as_mut()
            .filter(|key| **key != OrderBy::Nothing)
            && let Some(with_folder) = in_folder(key)
        {
            *key = with_folder;
        }
        // A reload takes other settings for another address.
        envelope.settings = PluginSettings::default();
        let field = |name: &str| {
            Some((
                name.to_owned(),
                Template::parse(&format!("{{{name}}}")).ok()?,
            ))
        };
        envelope
            .parameters
            .extend(FIELDS.into_iter().filter_map(field));
    }

    fn advice(&self, _: Roles) -> Option<&'static str> {
        (self.0.schemes == std::slice::from_ref(&S3_SCHEME)).then_some(
            "only `--publish` shows whether the access key may write; it leaves an empty object `_bridge-check`",
        )
    }

    fn connect(
        &self,
        settings: Arc<SessionSettings<Location>>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async move {
            let session = settings.clone();
            Ok(match &settings.options.storage {
                Some(StorageSettings::Bucket(bucket)) => {
                    Box::new(ObjectSender::new(Bucket::open(bucket, session).await?)) as _
                }
                Some(StorageSettings::Folder(folder)) => {
                    Box::new(ObjectSender::new(Folder::open(folder, session).await?)) as _
                }
                None => return Err(LinkFault::unavailable("the URL is missing")),
            })
        })
    }
}

const fn description(name: &'static str, scheme: &'static UrlScheme) -> Description {
    Description {
        name,
        schemes: std::slice::from_ref(scheme),
        several_urls: false,
        proxy: false,
        target: "path",
        batching: Batching::Pipelined {
            calls: 1,
            one_address: true,
        },
    }
}

/// Default settings for a session whose URL names `place`.
fn settings(
    session: &SessionSection<'_>,
    scheme: &'static UrlScheme,
    place: &str,
    storage: StorageSettings,
) -> SessionSettings<Location> {
    let address = Address {
        host: place.to_owned(),
        port: 0,
    };
    SessionSettings {
        id: session.id.clone(),
        ..SessionSettings::new(
            session.name.clone(),
            scheme,
            address,
            Location {
                storage: Some(storage),
            },
        )
    }
}
