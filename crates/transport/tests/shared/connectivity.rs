//! Helpers for every kind of connection: TLS, WebSocket, and keys in files.

use std::path::Path;

use bridge_core::{AdmissionError, Answer, Message, QoS, Sink};
use bridge_testkit::{CertificateAuthority, CertifiedKeyFiles};
use bridge_transport::{
    ClientCertificate, Endpoint, MqttLogin, MqttWriter, Password, SessionConfig, Tls, Trust,
    WebSocket,
};

use crate::common::{self, tcp, up, within};

pub(crate) fn tls(port: u16, tls: Tls) -> Endpoint {
    Endpoint {
        tls: Some(tls),
        ..tcp(port)
    }
}

pub(crate) fn within_websocket(endpoint: Endpoint) -> Endpoint {
    Endpoint {
        websocket: Some(WebSocket {
            path: "/mqtt".to_owned(),
            headers: Vec::new(),
        }),
        ..endpoint
    }
}

pub(crate) fn trusting(authority: &CertificateAuthority) -> Tls {
    Tls {
        trust: Trust::File(authority.certificate()),
        ..Tls::default()
    }
}

pub(crate) fn proving(authority: &CertificateAuthority, client: &CertifiedKeyFiles) -> Tls {
    Tls {
        client: Some(ClientCertificate {
            certificate: client.certificate.clone(),
            key: client.key.clone(),
        }),
        ..trusting(authority)
    }
}

/// A QoS 1 message.
pub(crate) fn message(topic: &str, payload: impl Into<Vec<u8>>) -> Message {
    common::message(topic, payload, QoS::AtLeastOnce)
}

/// Publishes until the broker accepts the message, as the runtime does.
pub(crate) async fn deliver(writer: &MqttWriter, message: Message) {
    within("the message is delivered", async {
        loop {
            match writer.publish(message.clone().into()).await {
                Ok(admitted) => {
                    if let Answer::Answered { code, .. } = admitted.await {
                        assert!(!code.is_refusal(), "{code}");
                        return;
                    }
                }
                Err(AdmissionError::Unavailable) => {
                    up(writer, 0).await;
                }
                Err(why) => panic!("refused: {why:?}"),
            }
        }
    })
    .await;
}

/// Adds a password that is read from `file`.
pub(crate) fn with_password(mut config: SessionConfig, file: &Path) -> SessionConfig {
    config.login = MqttLogin::with_password("plant", Password::File(file.to_owned()));
    config
}
