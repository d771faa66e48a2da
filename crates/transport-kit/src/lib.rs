//! What all transports share, so that a transport contains only what its protocol makes different.
//!
//! ```text
//!   SessionSettings ──► Transport ──► Sender   ──► BatchSink      (a Sink)
//!                           └───────► Receiver ──► ReceiverSource (a Source)
//! ```
//!
//! A transport implements [`Transport`], [`Sender`] and, if it can be read from, [`Receiver`].
//! [`BatchSink`] and [`ReceiverSource`] add reconnects, back-off, batches, the log and the state of the
//! link. Nothing here counts attempts or gives up a message (I19).
//!
//! The service knows every transport only as a [`TransportProvider`], and every session only as a
//! [`Session`]. The kit implements both for a [`Transport`]; MQTT implements them itself, because
//! its sessions need more rules. For the design see `docs/dev/design-transports.md#the-kit`.
//!
//! The page `docs/dev/write-a-transport.md` has a complete example.

pub mod headers;

mod batch_parts;
mod identity;
mod position;
mod probe;
mod provider;
mod reconnect_delay;
mod rounds;
mod sections;
mod session;
mod sink;
mod source;
mod stats;
mod subscriptions;
mod transport;

pub use batch_parts::BatchParts;
pub use bridge_net::dial::{DialError, MaybeTlsStream};
pub use bridge_net::settings::{LoginSettings, PasswordSettings, TokenSettings};
pub use bridge_net::{
    Activity, Address, AnswerLimit, BoundedStream, IdleTimeout, MonitoredStream, credentials, keys,
};
pub use identity::{Identity, Mode, Suffix};
pub use position::{SavedPosition, UnknownPosition};
pub use probe::{BrokerLimits, ProbeFinding, ProbeOptions, ProbeReport, TableReport};
pub use provider::{
    BindingTarget, BridgeContext, ConfiguredSession, EchoCause, NoLocal, ReverseRoute,
    RouteContext, SessionSection, SourceUse, TransportProvider, accept_template,
};
pub use reconnect_delay::ReconnectDelay;
pub use rounds::Rounds;
pub use sections::{
    BatchSection, ConnectionSection, ConsumerGroup, MessageSizeLimit, ReconnectSection,
    StartPosition, TemplateText,
};
pub use session::{
    Roles, Session, SessionInfo, SessionReader, SessionState, SessionUse, SessionWriter, Side,
};
pub use sink::BatchSink;
pub use sink::session::BatchSession;
pub use source::ReceiverSource;
pub use stats::{SessionBytes, SessionStats};
pub use subscriptions::{DesiredSubscriptions, SkippedBy};
pub use transport::inbox::{SettleState, SourceInbox};
pub use transport::settings::{SessionSettings, Url};
pub use transport::{
    BatchSlot, Batching, Description, LinkFault, Receiver, RefusedFilters, Sender, Transport,
    UrlScheme,
};
