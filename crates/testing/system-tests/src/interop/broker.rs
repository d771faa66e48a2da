//! The brokers that are tried, and how plain clients reach them.

use std::any::Any;
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::time::Duration;

use bridge_net::Address;
use bridge_net::TcpDialer;
use bridge_net::dial::DialTarget;
use bridge_net::keys::Tls;
use bridge_testkit::{
    Acceptor, ActiveMq, Aedes, ClientOptions, Ejabberd, Mosquitto, NPM_PACKAGES, Nats,
    ProtocolLevel, Rabbitmq, RawClient, RawPublish,
};
use clap::ValueEnum;
use tokio::net::TcpListener;
use tokio::time::sleep;

/// The topic below which the installed brokers permit everything.
const PERMITTED: &str = "permitted";
/// The topic below which they deny everything.
const DENIED: &str = "denied";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);

/// A broker of the book's table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum InstalledBroker {
    /// Mosquitto from Debian, with its dynamic security plugin
    Mosquitto,
    /// Mosquitto from conda-forge, with an ACL file
    CondaMosquitto,
    /// RabbitMQ from Debian
    Rabbitmq,
    /// RabbitMQ 4 from conda-forge
    CondaRabbitmq,
    /// ejabberd from Debian
    Ejabberd,
    /// ActiveMQ Classic from Debian
    Activemq,
    /// NATS from Debian
    Nats,
    /// aedes from npm
    Aedes,
}

/// A user name, and its password.
#[derive(Clone)]
pub struct Login {
    /// The user name.
    pub username: String,
    /// The password, if the broker needs one.
    pub password: Option<String>,
}

/// A broker at a port of 127.0.0.1, and what the trials may do there.
pub struct TestedBroker {
    /// Its name in the report.
    pub name: String,
    /// The version of MQTT to use.
    pub protocol: ProtocolLevel,
    /// The login of all clients.
    pub login: Option<Login>,
    /// The trials use only topics below this one.
    pub prefix: String,
    /// A topic below which the broker denies publishing and subscribing.
    pub denied: Option<String>,
    /// Each client id begins with this.
    pub client_prefix: String,
    pub(crate) port: u16,
    /// Sets the topics and client ids of this run apart from those of others.
    pub(crate) run: String,
    _running: Box<dyn Any>,
}

impl InstalledBroker {
    /// The versions of MQTT that the broker speaks.
    pub const fn protocols(self) -> &'static [ProtocolLevel] {
        match self {
            Self::Mosquitto | Self::CondaMosquitto | Self::CondaRabbitmq | Self::Ejabberd => {
                &[ProtocolLevel::V5, ProtocolLevel::V311]
            }
            Self::Rabbitmq | Self::Activemq | Self::Nats | Self::Aedes => &[ProtocolLevel::V311],
        }
    }

    /// Starts the broker. It is killed when the result is dropped.
    pub async fn start(self, protocol: ProtocolLevel) -> TestedBroker {
        fn running(name: &str, version: &str, port: u16, broker: impl Any) -> TestedBroker {
            TestedBroker::new(format!("{name} {version}"), port, broker)
        }
        let mut broker = match self {
            Self::Mosquitto | Self::CondaMosquitto => {
                let stock = Mosquitto::builder().stock().terse();
                let broker = match self {
                    Self::Mosquitto => stock.denying(DENIED),
                    _ => stock
                        .conda()
                        .acl(format!("topic readwrite {PERMITTED}/#\n")),
                };
                let broker = broker.start().await;
                running("Mosquitto", &broker.version(), broker.port(), broker)
            }
            Self::Rabbitmq | Self::CondaRabbitmq => {
                let broker = match self {
                    Self::Rabbitmq => Rabbitmq::denying(DENIED).await,
                    _ => Rabbitmq::conda_denying(DENIED).await,
                };
                running("RabbitMQ", &broker.version(), broker.port(), broker)
            }
            Self::Ejabberd => {
                let broker = Ejabberd::permitting(PERMITTED).await;
                let mut broker = running("ejabberd", &broker.version(), broker.port(), broker);
                broker.login = Some(Login {
                    username: Ejabberd::USERNAME.to_owned(),
                    password: Some("any".to_owned()),
                });
                broker
            }
            Self::Activemq => {
                let broker = ActiveMq::permitting(PERMITTED).await;
                running("ActiveMQ", &broker.version(), broker.port(), broker)
            }
            Self::Nats => {
                let broker = Nats::denying(DENIED).await;
                running("NATS", &broker.version(), broker.port(), broker)
            }
            Self::Aedes => {
                let broker = Aedes::denying(DENIED).await;
                running(
                    "aedes",
                    NPM_PACKAGES[0].trim_start_matches("aedes@"),
                    broker.port(),
                    broker,
                )
            }
        };
        (broker.protocol, broker.denied) = (protocol, Some(DENIED.to_owned()));
        broker
    }
}

impl TestedBroker {
    fn new(name: String, port: u16, running: impl Any) -> Self {
        Self {
            name,
            protocol: ProtocolLevel::V5,
            login: None,
            prefix: PERMITTED.to_owned(),
            denied: None,
            client_prefix: "trial".to_owned(),
            port,
            run: format!("{:06x}", RandomState::new().hash_one(0) >> 40),
            _running: Box::new(running),
        }
    }

    /// A broker elsewhere. All clients reach it through a local tunnel, which does the TLS.
    ///
    /// # Errors
    /// If the broker cannot be reached.
    pub async fn remote(address: Address, tls: Option<Tls>) -> io::Result<Self> {
        let name = format!("{}:{}", address.host, address.port);
        let dialer = TcpDialer::default();
        let dial = move || {
            let (dialer, address, tls) = (dialer.clone(), address.clone(), tls.clone());
            async move {
                let target = DialTarget {
                    address: &address,
                    tls: tls.as_ref(),
                    proxy: None,
                    timeout: CONNECT_TIMEOUT,
                };
                dialer.dial(target).await.map_err(io::Error::other)
            }
        };
        dial().await?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let port = listener.local_addr()?.port();
        let tunnel = Acceptor::start(listener, move |mut local| {
            let remote = dial();
            async move {
                tokio::io::copy_bidirectional(&mut local, &mut remote.await?)
                    .await
                    .map(drop)
            }
        });
        Ok(Self::new(name, port, tunnel))
    }

    /// The Mosquitto on the other side of the bridge.
    pub(crate) fn beside(tested: &Self, port: u16) -> Self {
        Self {
            prefix: tested.prefix.clone(),
            ..Self::new("Mosquitto".to_owned(), port, ())
        }
    }

    /// Fails unless a plain client gets the message of another one below the prefix. Otherwise every trial
    /// would end with a limit of the broker.
    pub(crate) async fn check(&self) -> io::Result<()> {
        let topic = format!("{}/{}/check", self.prefix, self.run);
        let mut client = self.client("check").connect(self.port).await.map_err(|error| {
            let hint = match error.kind() {
                io::ErrorKind::ConnectionRefused => "check the login and the version of MQTT",
                _ => "does this port need TLS (mqtts://), a client certificate, or another version of MQTT?",
            };
            io::Error::other(format!("cannot connect: {error}; {hint}"))
        })?;
        let exchange = async {
            client.subscribe(&[(&topic, 1)]).await?;
            let mut publisher = self.connect("check2").await?;
            publisher.publish(RawPublish::new(&topic, "check")).await?;
            client.recv(CONNECT_TIMEOUT).await
        };
        exchange.await.map_err(|error| {
            io::Error::other(format!(
                "may this login have several connections, and publish and subscribe to {topic} with QoS 1? {error}"
            ))
        })?;
        client.disconnect().await
    }

    /// The value of `protocol` in the configuration of the bridge.
    pub(crate) const fn version(&self) -> &'static str {
        match self.protocol {
            ProtocolLevel::V5 => "5",
            ProtocolLevel::V311 => "3.1.1",
        }
    }

    pub(crate) fn client_id(&self, name: &str) -> String {
        format!("{}{}{name}", self.client_prefix, self.run)
    }

    /// Connects a plain client. NATS refuses a client id for a second after it was taken over.
    pub(crate) async fn connect(&self, name: &str) -> io::Result<RawClient> {
        for _ in 0..3 {
            match self.client(name).connect(self.port).await {
                Ok(client) => return Ok(client),
                Err(_) => sleep(Duration::from_secs(1)).await,
            }
        }
        self.client(name).connect(self.port).await
    }

    /// The options of a plain client with a clean start.
    pub(crate) fn client(&self, name: &str) -> ClientOptions {
        let options = ClientOptions::new(&self.client_id(name)).protocol(self.protocol);
        match &self.login {
            Some(login) => options.user(&login.username, login.password.as_deref().unwrap_or("")),
            None => options,
        }
    }
}
