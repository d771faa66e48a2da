//! Reads a `mosquitto.conf` with its included files, and gives each option to its connection, to its
//! listener or to the broker.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use crate::directive::{ConfFiles, Directive, Directives};
use crate::notes::ImportNotes;

const UNKNOWN: &str =
    "this is not a known option of Mosquitto, and was left out; check its spelling";

/// The options of a `connection`, of Mosquitto 2.0 and 2.1.
pub(crate) const CONNECTION_OPTIONS: &str = "address bridge_alpn bridge_attempt_unsubscribe \
    bridge_bind_address bridge_cafile bridge_capath bridge_certfile bridge_ciphers \
    bridge_ciphers_tls1.3 bridge_identity bridge_insecure bridge_keyfile bridge_max_packet_size \
    bridge_max_topic_alias bridge_outgoing_retain bridge_protocol_version bridge_psk \
    bridge_receive_maximum bridge_reload_type bridge_require_ocsp bridge_session_expiry_interval \
    bridge_tcp_keepalive bridge_tcp_user_timeout bridge_tls_use_os_certs bridge_tls_version \
    cleansession idle_timeout keepalive_interval local_cleansession local_clientid local_password \
    local_username notification_topic notifications notifications_local_only remote_clientid \
    remote_password remote_username restart_timeout round_robin start_type threshold topic try_private";

/// The options of a listener that matter to a client. Those of `per_listener_settings` also count
/// for the broker.
const LISTENER_OPTIONS: &str = "acl_file allow_anonymous bind_interface certfile \
    listener_allow_anonymous max_qos mount_point plugin protocol psk_hint use_username_as_clientid";

/// Options of the broker. Few of them matter to a bridge.
const BROKER_OPTIONS: &str = "accept_protocol_versions allow_duplicate_messages \
    allow_zero_length_clientid auth_plugin_deny_special_chars auto_id_prefix autosave_interval \
    autosave_on_changes cafile capath check_retain_source ciphers ciphers_tls1.3 clientid_prefixes \
    connection_messages crlfile db_host db_name db_password db_port db_username dhparamfile \
    disable_client_cert_date_checks enable_control_api enable_proxy_protocol global_max_clients \
    global_max_connections http_dir keyfile listener_auto_id_prefix \
    log_dest log_facility log_timestamp log_timestamp_format log_type max_connections \
    max_inflight_bytes max_inflight_messages max_keepalive max_packet_size max_queued_bytes \
    max_queued_messages max_topic_alias max_topic_alias_broker memory_limit message_size_limit \
    packet_buffer_size password_file per_listener_settings persistence persistence_file \
    persistence_location persistent_client_expiration pid_file plugin_use \
    proxy_protocol_v2_require_tls psk_file queue_qos0_messages require_certificate retain_available \
    retain_expiry_interval retained_persistence retry_interval set_tcp_nodelay socket_domain \
    store_clean_interval sys_interval tls_engine tls_engine_kpass_sha1 tls_keyform tls_version \
    upgrade_outgoing_qos use_identity_as_username use_subject_as_username user \
    websockets_headers_size websockets_log_level websockets_origin";

/// The time to compare the topics of a connection grows with the square of their number.
const MAX_TOPICS: usize = 1_000;

#[derive(Default)]
pub(crate) struct MosquittoConf {
    pub(crate) broker: Directives,
    /// The listener of `port` and `bind_address`, and the options before the first `listener`.
    pub(crate) default_listener: Directives,
    /// Each has its own line under the name `listener`.
    pub(crate) listeners: Vec<Directives>,
    pub(crate) connections: Vec<ConnectionBlock>,
}

/// A `connection` line, and the options after it.
pub(crate) struct ConnectionBlock {
    pub(crate) head: Directive,
    pub(crate) options: Directives,
    pub(crate) topics: Vec<Directive>,
}

struct ConfReader<'a> {
    files: &'a dyn ConfFiles,
    notes: &'a mut ImportNotes,
    seen: BTreeSet<PathBuf>,
    conf: MosquittoConf,
}

impl MosquittoConf {
    /// Only the main file has to be readable.
    pub(crate) fn read(
        main: &Path,
        files: &dyn ConfFiles,
        notes: &mut ImportNotes,
    ) -> io::Result<Self> {
        let mut reader = ConfReader {
            files,
            notes,
            seen: BTreeSet::from([files.canonical(main)]),
            conf: Self::default(),
        };
        reader.read(main, true)?;
        Ok(reader.conf)
    }
}

impl ConfReader<'_> {
    fn read(&mut self, file: &Path, is_main: bool) -> io::Result<()> {
        let content = self.files.read(file)?;
        // In Mosquitto, each file begins outside of any connection and listener.
        let (mut connection, mut listener) = (None, None);
        for directive in Directive::all_in(file, &content, self.notes) {
            let (conf, name) = (&mut self.conf, directive.name.as_str());
            let is_in = |names: &str| names.split(' ').any(|known| known == name);
            let of_broker = is_in(BROKER_OPTIONS)
                || name.starts_with("plugin_opt_")
                || name.starts_with("auth_opt_");
            match name {
                "connection" => {
                    connection = Some(conf.connections.len());
                    conf.connections.push(ConnectionBlock {
                        head: directive,
                        options: Directives::default(),
                        topics: Vec::new(),
                    });
                }
                "listener" => {
                    listener = Some(conf.listeners.len());
                    let mut options = Directives::default();
                    options.insert(directive);
                    conf.listeners.push(options);
                }
                "port" | "bind_address" => conf.default_listener.insert(directive),
                "include_dir" if is_main => self.include(&directive),
                "include_dir" => self.notes.differs(
                    &directive.line,
                    "Mosquitto ignores `include_dir` in an included file, and so does the import",
                ),
                _ if is_in(CONNECTION_OPTIONS) => {
                    let block = connection.and_then(|index| conf.connections.get_mut(index));
                    add_to_connection(block, directive, self.notes);
                }
                _ if is_in(LISTENER_OPTIONS) => {
                    conf.broker.insert(directive.clone());
                    let own = listener.and_then(|index| conf.listeners.get_mut(index));
                    own.unwrap_or(&mut conf.default_listener).insert(directive);
                }
                _ if of_broker => conf.broker.insert(directive),
                // The name is not shown: the line may be the second half of a password.
                _ if connection.is_some() => self.notes.needs_action(&directive.line, UNKNOWN),
                _ => self.notes.differs(&directive.line, UNKNOWN),
            }
        }
        Ok(())
    }

    fn include(&mut self, directive: &Directive) {
        let folder = self.files.locate(Path::new(&directive.value));
        let mut paths = match self.files.list(&folder) {
            Ok(paths) => paths,
            Err(why) => return self.unreadable(directive, &folder, &why),
        };
        paths.retain(|path| path.extension().is_some_and(|end| end == "conf"));
        // Mosquitto's order is 0, 1, A, a, B, b.
        paths.sort_by_cached_key(|path| {
            let bytes = path.as_os_str().as_encoded_bytes().iter();
            bytes
                .map(|byte| (byte.to_ascii_uppercase(), *byte))
                .collect::<Vec<_>>()
        });
        for path in paths {
            if self.seen.insert(self.files.canonical(&path))
                && let Err(why) = self.read(&path, false)
            {
                self.unreadable(directive, &path, &why);
            }
        }
    }

    fn unreadable(&mut self, directive: &Directive, path: &Path, why: &io::Error) {
        let path = path.display();
        let text = format!(
            "`{path}` {why}; connections in it are missing, so import again when it is readable"
        );
        self.notes.needs_action(&directive.line, text);
    }
}

fn add_to_connection(
    block: Option<&mut ConnectionBlock>,
    directive: Directive,
    notes: &mut ImportNotes,
) {
    match block {
        None => directive.note_invalid("a `connection` line before it in the same file", notes),
        Some(_) if directive.value.is_empty() => directive.note_invalid("a value", notes),
        Some(block) if directive.name != "topic" => block.options.insert(directive),
        Some(block) if block.topics.len() < MAX_TOPICS => block.topics.push(directive),
        Some(block) => notes.needs_action(
            &block.head.line,
            format!("only the first {MAX_TOPICS} `topic` lines were translated; add routes for the others"),
        ),
    }
}
