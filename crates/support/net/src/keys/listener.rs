//! The TLS settings of a listener, which follow their files.
//!
//! If the certificate of the listener cannot be read again, the old one stays in use. The authorities of its
//! clients and their revocation lists do not: without them, the listener refuses everybody.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::client::danger::HandshakeSignatureValid;
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use tokio_rustls::rustls::{
    DigitallySignedStruct, DistinguishedName, Error, ServerConfig, SignatureScheme,
};
use tokio_util::sync::CancellationToken;

use super::revocation::Revocations;
use super::tls::{revocations, roots, versions};
use super::{FileContents, KeyError, KeyPair, Reload, Reloading, Tls, Trust, crypto_provider};

type ClientCheck = Result<Arc<dyn ClientCertVerifier>, KeyError>;

/// The certificate of an HTTP server, and the authorities of its clients.
pub struct ServerCertificate {
    tls: Tls,
    own: Reloading<KeyPair, KeyError>,
    clients: Reloading<ClientCheck, !>,
    /// `None` while everybody is refused. The token is cancelled when the files about clients change.
    current: Mutex<(Option<TlsAcceptor>, CancellationToken)>,
}

/// Accepts the clients of some authorities, unless they are revoked.
#[derive(Debug)]
struct ClientVerifier(Arc<dyn ClientCertVerifier>, Revocations);

impl ServerCertificate {
    /// Reads the files of `tls`, which blocks. If `tls` has a file of authorities, each client needs
    /// a certificate from one of them.
    ///
    /// # Errors
    /// If a file is unreadable or invalid, or if the certificate and the key do not belong together.
    pub fn read(tls: Tls) -> Result<Self, KeyError> {
        let files = tls.client.clone();
        let files = files.ok_or(KeyError::Tls(Error::NoCertificatesPresented))?;
        let paths = vec![files.certificate.clone(), files.key.clone()];
        let own = Reloading::open(paths, move |contents| KeyPair::read(&files, contents))?;
        let (paths, settings) = (tls.trust_files().cloned().collect(), tls.clone());
        let Ok(clients) = Reloading::open(paths, move |files| Ok(client_check(&settings, files)));
        let certificate = Self {
            tls,
            own,
            clients,
            current: Mutex::default(),
        };
        certificate.current.lock().0 = Some(certificate.build()?);
        Ok(certificate)
    }

    /// Checks the files again, which blocks.
    pub fn reload(&self) -> Reload<KeyError> {
        let (own, has_new_clients) = (self.own.reload(), self.clients.reload() == Reload::Renewed);
        if own != Reload::Renewed && !has_new_clients {
            return own;
        }
        let (built, mut current) = (self.build(), self.current.lock());
        current.0 = built.clone().ok();
        if has_new_clients {
            std::mem::take(&mut current.1).cancel();
        }
        match (built, own) {
            (Err(error), _) | (_, Reload::Unusable(error)) => Reload::Unusable(error),
            _ => Reload::Renewed,
        }
    }

    /// Whether the files about clients cannot be used, so that everybody is refused.
    pub fn refuses_everybody(&self) -> bool {
        self.current.lock().0.is_none()
    }

    /// What accepts a new connection, and a token that is cancelled when its client has to be checked again.
    pub(crate) fn acceptor(&self) -> Option<(TlsAcceptor, CancellationToken)> {
        let (acceptor, outdated) = self.current.lock().clone();
        Some((acceptor?, outdated))
    }

    fn build(&self) -> Result<TlsAcceptor, KeyError> {
        let mut config = ServerConfig::builder_with_provider(crypto_provider())
            .with_protocol_versions(versions(&self.tls))
            .map_err(KeyError::Tls)?
            .with_client_cert_verifier(ClientCheck::clone(&self.clients.current())?)
            .with_cert_resolver(self.own.current().resolver());
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Arc::new(config).into())
    }
}

impl fmt::Debug for ServerCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ServerCertificate").field(&self.tls).finish()
    }
}

fn client_check(tls: &Tls, contents: &FileContents) -> ClientCheck {
    let (Trust::File(path) | Trust::Pinned(path)) = &tls.trust else {
        return Ok(WebPkiClientVerifier::no_client_auth());
    };
    let revocations = revocations(tls, contents)?;
    let roots = roots(path, &revocations.authorities)?.into();
    let web = WebPkiClientVerifier::builder_with_provider(roots, crypto_provider());
    let web = web
        .build()
        .map_err(|error| KeyError::Defect(error.to_string()))?;
    Ok(Arc::new(ClientVerifier(web, revocations)))
}

impl ClientCertVerifier for ClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verified = self.0.verify_client_cert(presented, intermediates, now)?;
        self.1.check(presented, intermediates)?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
