//! HTTP/1.1: a client and a server, both on `hyper`.

mod client;
mod server;
mod throttle;

pub use client::{HttpConnection, HttpError, read_body};
pub use server::{ConnectionSlot, RequestBody, ServerLimits, serve};
pub use throttle::{Throttle, WrongLogin};
