//! Brokers that deny the topic `denied` and all topics below it, to publishers and subscribers.

use std::any::Any;

use bridge_testkit::{Aedes, Mosquitto, Nats, ProtocolLevel, Rabbitmq};

/// Clients may not publish or subscribe to this topic and the topics below it.
const DENIED: &str = "denied";

/// A kind of broker, with the protocol and settings for the test.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Kind {
    Mosquitto {
        protocol: ProtocolLevel,
        max_queued_messages: u32,
    },
    Aedes,
    Rabbitmq,
    Nats,
}

/// A running broker; killed on drop.
pub(crate) struct Broker {
    pub(crate) port: u16,
    _running: Box<dyn Any>,
}

impl Broker {
    fn new(port: u16, running: impl Any) -> Self {
        Self {
            port,
            _running: Box::new(running),
        }
    }
}

impl Kind {
    /// Starts the broker.
    pub(crate) async fn start(self) -> Broker {
        match self {
            Self::Mosquitto {
                max_queued_messages,
                ..
            } => {
                let broker = Mosquitto::builder()
                    .denying(DENIED)
                    .max_queued_messages(max_queued_messages)
                    .terse()
                    .start()
                    .await;
                Broker::new(broker.port(), broker)
            }
            Self::Aedes => {
                let broker = Aedes::denying(DENIED).await;
                Broker::new(broker.port(), broker)
            }
            Self::Rabbitmq => {
                let broker = Rabbitmq::denying(DENIED).await;
                Broker::new(broker.port(), broker)
            }
            Self::Nats => {
                let broker = Nats::denying(DENIED).await;
                Broker::new(broker.port(), broker)
            }
        }
    }

    /// The name of the broker, with the setting that affects how it refuses.
    pub(crate) fn name(self) -> String {
        match self {
            Self::Mosquitto {
                max_queued_messages,
                ..
            } => format!("Mosquitto, max_queued_messages {max_queued_messages}"),
            Self::Aedes => "aedes".to_owned(),
            Self::Rabbitmq => "RabbitMQ".to_owned(),
            Self::Nats => "NATS".to_owned(),
        }
    }

    pub(crate) const fn protocol(self) -> ProtocolLevel {
        match self {
            Self::Mosquitto { protocol, .. } => protocol,
            Self::Aedes | Self::Rabbitmq | Self::Nats => ProtocolLevel::V311,
        }
    }

    /// The value of `protocol` in the configuration of the bridge.
    pub(crate) const fn version(self) -> &'static str {
        match self.protocol() {
            ProtocolLevel::V5 => "5",
            ProtocolLevel::V311 => "3.1.1",
        }
    }

    /// Whether a publisher can notice that its message was denied. Other brokers acknowledge the
    /// message and drop it.
    pub(crate) const fn shows_refusals(self) -> bool {
        match self {
            Self::Mosquitto { protocol, .. } => matches!(protocol, ProtocolLevel::V5),
            Self::Aedes | Self::Rabbitmq => true,
            Self::Nats => false,
        }
    }
}
