//! HTTP/1.1: a client and a server, both on `hyper`.

mod client;
mod server;

pub use client::{HttpConnection, HttpError, read_body};
pub use server::{ConnectionSlot, RequestBody, ServerLimits, serve};
