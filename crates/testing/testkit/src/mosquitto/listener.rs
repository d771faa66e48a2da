//! The additional listeners of a Mosquitto.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use crate::certificates::CertifiedKeyFiles;
use crate::port::PortLease;

/// The kind of a listener.
#[derive(Debug, Clone)]
pub(super) enum ListenerKind {
    Tls(CertifiedKeyFiles),
    /// With the authority that issues the certificates of clients.
    MutualTls(CertifiedKeyFiles, PathBuf),
    WebSocket,
    SecureWebSocket(CertifiedKeyFiles),
    Ipv6,
    Unix,
}

/// One additional listener.
#[derive(Debug)]
pub(super) struct MosquittoListener {
    kind: ListenerKind,
    /// A Unix socket also has a port here, but does not use it.
    lease: PortLease,
    path: PathBuf,
}

impl MosquittoListener {
    pub(super) fn new(kind: ListenerKind, folder: &Path) -> Self {
        Self {
            kind,
            lease: PortLease::take(),
            path: folder.join("socket"),
        }
    }

    pub(super) const fn kind(&self) -> &ListenerKind {
        &self.kind
    }

    pub(super) const fn port(&self) -> u16 {
        self.lease.port()
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// The lines for this listener in the configuration.
    pub(super) fn config(&self) -> String {
        let port = self.port();
        let mut config = match &self.kind {
            ListenerKind::Unix => format!("listener 0 {}\n", self.path.display()),
            ListenerKind::Ipv6 => format!("listener {port} ::1\n"),
            _ => format!("listener {port} 127.0.0.1\n"),
        };
        if let ListenerKind::WebSocket | ListenerKind::SecureWebSocket(_) = self.kind {
            config.push_str("protocol websockets\n");
        }
        if let ListenerKind::Tls(server)
        | ListenerKind::MutualTls(server, _)
        | ListenerKind::SecureWebSocket(server) = &self.kind
        {
            let certificate = server.certificate.display();
            let _ = writeln!(config, "certfile {certificate}");
            let _ = writeln!(config, "keyfile {}", server.key.display());
        }
        if let ListenerKind::MutualTls(_, authority) = &self.kind {
            let _ = writeln!(config, "cafile {}", authority.display());
            config.push_str("require_certificate true\n");
        }
        config
    }
}
