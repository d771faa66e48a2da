//! The client of the admin API: for a running bridge, or for a data folder inside this process.
//!
//! A command gets an [`AdminClient`] from [`remote`] or [`local`], and works the same with both.

mod admin;
mod error;
mod http;
mod lines;
pub(crate) mod listener_url;
pub(crate) mod local;
pub(crate) mod remote;
mod token;

pub(crate) use admin::{AdminClient, block_on};
pub(crate) use error::{ClientError, as_usage};
pub(crate) use http::ResponseStream;
pub(crate) use lines::LineBuffer;
