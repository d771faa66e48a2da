//! The network: one dialer, one TLS set-up, one URL parser, one HTTP client and one HTTP server.
//!
//! This crate never repeats a request, never follows a redirect and reads no proxy from the
//! environment. It knows nothing about messages. For the design see `docs/dev/design-transports.md#the-network`.
//!
//! | to find | look at |
//! |---|---|
//! | opening a connection: DNS, TCP, proxy, TLS | [`TcpDialer`], [`dial`] |
//! | logging in with renewed credentials, or with the last ones that worked | [`credentials`] |
//! | the files with passwords and certificates | [`keys`] |
//! | requests and responses | [`http`] |
//! | TLS, proxy and login in the configuration file | [`settings`] |
//! | the parts of a URL | [`url`] |
//! | a timeout that measures progress | [`Activity`] |
//! | a limit for the size of an answer | [`AnswerLimit`] |
//!
//! ```no_run
//! # use std::time::Duration;
//! # use bridge_net::{TcpDialer, http::HttpConnection, url::HttpUrl};
//! # async fn get() -> Result<(), Box<dyn std::error::Error>> {
//! let (url, timeout) = (HttpUrl::parse("https://example.com/status")?, Duration::from_secs(10));
//! let mut connection = HttpConnection::open(&TcpDialer::default(), url.target(timeout)).await?;
//! let request = hyper::Request::get(url.path.expose()).body(bytes::Bytes::new())?;
//! println!("{}", connection.send(request, timeout).await?.status());
//! # Ok(())
//! # }
//! ```

pub mod credentials;
pub mod dial;
pub mod http;
pub mod keys;
pub mod settings;
pub mod url;

mod address;
mod answer_limit;
mod dialer;
mod progress;

pub use address::Address;
pub use answer_limit::{AnswerLimit, AnswerTooLarge, BoundedStream};
pub use dialer::TcpDialer;
pub use progress::{Activity, IdleTimeout, MonitoredStream};
