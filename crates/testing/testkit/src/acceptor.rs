//! A task that accepts connections and owns the tasks that serve them.

use std::future::Future;
use std::io;

use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};

use crate::network::{Listener, Stream};

/// Accepts connections until it is dropped. Dropping it also ends the open connections.
#[derive(Debug)]
pub struct Acceptor(JoinHandle<()>);

impl Acceptor {
    /// Serves each connection with `serve`, and ignores its result.
    pub fn start<S, F>(listener: TcpListener, serve: S) -> Self
    where
        S: Fn(TcpStream) -> F + Send + 'static,
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        Self::serving(Listener::Tcp(listener), move |stream| match stream {
            Stream::Tcp(stream) => serve(stream),
            Stream::Memory(_) => unreachable!("a TCP listener accepts only TCP"),
        })
    }

    /// Like [`Acceptor::start`], also for a listener in memory.
    pub(crate) fn serving<S, F>(mut listener: Listener, serve: S) -> Self
    where
        S: Fn(Stream) -> F + Send + 'static,
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        Self(tokio::spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                tokio::select! {
                    accepted = listener.accept() => {
                        if let Ok(stream) = accepted {
                            connections.spawn(serve(stream));
                        }
                    }
                    Some(_) = connections.join_next() => {}
                }
            }
        }))
    }
}

impl Drop for Acceptor {
    fn drop(&mut self) {
        self.0.abort();
    }
}
