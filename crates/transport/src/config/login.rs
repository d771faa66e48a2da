//! How a session logs in at its brokers.

use std::time::Duration;

use bridge_core::Timestamp;
use bridge_net::credentials::SecretSource;
use bridge_net::keys::{Password, Secret};
use data_encoding::BASE64;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::hmac;

/// The lifetime of a SAS token, as in the SDKs of Azure.
const SAS_LIFETIME: Duration = Duration::from_hours(1);
/// After this time, a session connects again with a new SAS token.
pub(crate) const SAS_RENEWAL: Duration = Duration::from_mins(55);
/// All characters except the unreserved ones (RFC 3986 §2.3).
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// The login of a session. The default is none.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct MqttLogin {
    /// The user name.
    pub username: Option<String>,
    /// The password, the token or the key.
    pub secret: Option<SecretSource>,
    /// How the secret is sent.
    pub form: SecretForm,
}

/// How the secret of a login is sent.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum SecretForm {
    /// As the password. A new secret needs a new connection.
    #[default]
    Password,
    /// As the Authentication Data of a method. A new secret is sent on the open connection (MQTT 5 §4.12).
    Authentication {
        /// The Authentication Method.
        method: String,
    },
    /// The secret is the key of a device at Azure IoT Hub, and signs the password.
    SasToken {
        /// The hub and the device, as in `hub.azure-devices.net/devices/plant-7`.
        resource: String,
    },
}

impl MqttLogin {
    /// A user name with a password.
    pub fn with_password(username: impl Into<String>, password: Password) -> Self {
        Self {
            username: Some(username.into()),
            secret: Some(password.into()),
            form: SecretForm::Password,
        }
    }
}

/// The SAS token for `resource` at the time `now`; `None` if the `key` is not Base64.
///
/// The format is in <https://learn.microsoft.com/azure/iot-hub/authenticate-authorize-sas>.
pub(crate) fn sas_token(resource: &str, key: &Secret, now: Timestamp) -> Option<Secret> {
    let key = BASE64.decode(key.expose().trim().as_bytes()).ok()?;
    let resource = utf8_percent_encode(resource, ENCODED);
    let expiry = now.after(SAS_LIFETIME).as_millis() / 1_000;
    let message = format!("{resource}\n{expiry}");
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), message.as_bytes());
    let signature = BASE64.encode(signature.as_ref());
    let signature = utf8_percent_encode(&signature, ENCODED);
    Some(Secret::new(format!(
        "SharedAccessSignature sr={resource}&sig={signature}&se={expiry}"
    )))
}
