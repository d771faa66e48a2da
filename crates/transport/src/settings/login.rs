//! The fields with which a session logs in.

use bridge_config::Cursor;
use bridge_config::types::SecretFile;
use bridge_core::Timestamp;
use bridge_mqtt::Protocol;
use bridge_net::settings::{LoginSettings, TokenSettings};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::config::{
    BrokerAddress, MqttLogin, Password, Preset, Secret, SecretForm, SessionConfig, sas_token,
};

/// The version of the API that IoT Hub documents for the user name.
const IOT_HUB_API: &str = "2021-04-12";

#[derive(Deserialize, JsonSchema)]
pub(super) struct LoginSection {
    #[serde(flatten)]
    login: LoginSettings,
    /// The method of enhanced authentication in MQTT 5, for example `OAUTH2-JWT` or `K8S-SAT`; the bridge sends
    /// `token`, `token_file` or the tokens of `oauth2` with it, and renews them on the open connection.
    #[schemars(length(min = 1, max = 65_535))]
    authentication_method: Option<String>,
    #[serde(flatten)]
    token: TokenSettings,
    /// With `preset: azure-iot-hub`: the key of the device, from which the bridge makes SAS tokens; preferably
    /// from the environment: `${NAME}`.
    #[schemars(length(min = 1))]
    shared_access_key: Option<Secret>,
    /// A file that contains the key of the device; the bridge notices a change within seconds.
    shared_access_key_file: Option<SecretFile>,
}

impl LoginSection {
    /// Checks what does not depend on other settings of the session.
    pub(super) fn check_alone(&self, section: &Cursor<'_>) {
        self.login.check(section);
    }

    /// Checks the rest. `config` has all other settings of the session.
    pub(super) fn check(self, section: &Cursor<'_>, config: &SessionConfig) -> MqttLogin {
        let mut login = MqttLogin {
            username: self.login.username().map(str::to_owned),
            secret: self.token.secret(&self.login),
            form: SecretForm::Password,
        };
        let (text, file) = (&self.shared_access_key, &self.shared_access_key_file);
        let key = Password::from_settings(text.as_ref(), file.as_ref());
        let has_token = self.token.token().is_some();
        let secret_key = LoginSettings::first_key(section).unwrap_or_else(|| section.clone());
        match (self.authentication_method, key) {
            (Some(method), _) => {
                let field = section.key("authentication_method");
                if config.protocol != Protocol::V5 {
                    let remedy = "use MQTT 5, or send the token as the password";
                    field.error("MQTT 3.1.1 has no enhanced authentication", remedy);
                } else if !has_token && !section.has("oauth2") {
                    field.error("this method has no token", "add `token_file`, `token` or `oauth2`");
                }
                login.form = SecretForm::Authentication { method };
            }
            (None, Some(key)) => {
                let read = file.as_ref().filter(|file| !file.0.is_withheld());
                let read = read.and_then(|file| file.read().ok().map(Secret::new));
                if config.preset != Some(Preset::AzureIotHub) {
                    secret_key.error("only IoT Hub takes this key", "add `preset: azure-iot-hub`");
                } else if (read.as_ref().or(text.as_ref()))
                    .is_some_and(|key| sas_token("", key, Timestamp::from_millis(0)).is_none())
                {
                    secret_key.error(
                        "the key of a device is Base64, but this is not",
                        "of a connection string, write only the part behind `SharedAccessKey=`",
                    );
                }
                login = of_device(login.username, key, config);
            }
            (None, None) if has_token => secret_key.error(
                "a token needs `authentication_method`",
                "add it; if the broker takes the token as a password, use `username` and `password_file`",
            ),
            (None, None)
                if config.protocol != Protocol::V5
                    && section.has("oauth2")
                    && login.username.is_none() =>
            {
                secret_key.error("MQTT 3.1.1 sends a token only with a user name", "add `username`");
            }
            (None, None) => {}
        }
        login
    }
}

/// The user name begins with the name of the hub, also if the URL is that of a gateway.
fn of_device(username: Option<String>, key: Password, config: &SessionConfig) -> MqttLogin {
    let id = &config.client_id;
    let username = username.unwrap_or_else(|| match &config.brokers.first.place {
        BrokerAddress::Tcp(address) => format!("{}/{id}/?api-version={IOT_HUB_API}", address.host),
        BrokerAddress::Unix(_) => String::new(),
    });
    let hub = username.split('/').next().unwrap_or_default();
    let resource = format!("{hub}/devices/{}", id.replacen('/', "/modules/", 1));
    MqttLogin {
        form: SecretForm::SasToken { resource },
        ..MqttLogin::with_password(username, key)
    }
}
