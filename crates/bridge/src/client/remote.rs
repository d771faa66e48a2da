//! Finds a running bridge and its token, from the command line, the environment and the
//! configuration file.

use std::env;
use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail};
use bridge_config::file;
use bridge_dlq_admin::{AdminAccess, AdminSecret, AdminSocket};
use bridge_net::keys::Secret;
use bridge_service::Config;

use super::admin::{AdminClient, block_on};
use super::http::{ApiConnection, tls};
use super::token::{AdminToken, TOKEN, TokenSource};
use crate::args::ConnectionArgs;
use crate::client::listener_url::ListenerUrl;
use crate::exit::UsageError;

const URL: &str = "BRIDGE_ADMIN_URL";
/// The largest token file that is read, in bytes. A longer token does not fit into an HTTP header.
const MAX_TOKEN_FILE_BYTES: u64 = 4096;

/// Calls `command` with a client for the bridge that the options choose.
pub(crate) fn connect<T>(
    args: &ConnectionArgs,
    command: impl AsyncFnOnce(&AdminClient) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let http = client(args)?;
    block_on(command(&AdminClient { http, folder: None }))
}

/// The configuration file of the bridge. `None` if a URL chooses the bridge, or if there is no file.
pub(crate) fn config_file_in_use(args: &ConnectionArgs) -> Option<PathBuf> {
    args.config_file()
        .ok()
        .filter(|_| matches!(url(args), Ok(None)))
}

fn client(args: &ConnectionArgs) -> anyhow::Result<ApiConnection> {
    let (place, from_config) = if let Some((url, from)) = url(args)? {
        (of_url(&url, from)?, None)
    } else {
        let path = args.config_file_or(&format!("--url or --config, or set {URL} or"))?;
        // With a token, use the network API, so that its name and its role apply.
        let has_token = args.token_file.is_some() || variable(TOKEN)?.is_some();
        let access = match AdminAccess::read(&path) {
            Err(_) if !has_token && has_socket(&path) => None,
            access => access?,
        };
        let can_log_in = |it: &AdminAccess| it.token.as_ref().is_some_and(|it| !it.is_published());
        match access.filter(|it| has_token || can_log_in(it)) {
            Some(access) => of_config(path, access)?,
            None if has_token => bail!(UsageError(format!(
                "{} has no `admin`, so its bridge takes no token: leave out --token-file and {TOKEN}, or use --url",
                path.display()
            ))),
            None => return Ok(ApiConnection::at_socket(data_dir(&path)?, args.timeout)),
        }
    };
    let token = token(args, &place, from_config)?;
    let tls = match (place.encrypted, &args.ca_file, &args.crl_file) {
        (true, ca, crl) => Some(tls(ca.as_deref(), crl.as_deref())?),
        (false, None, None) => None,
        (false, ca, _) => {
            let option = if ca.is_some() {
                "--ca-file"
            } else {
                "--crl-file"
            };
            bail!(UsageError(format!(
                "{option} needs https, but {place} is not encrypted"
            )))
        }
    };
    Ok(ApiConnection::new(place, token, tls, args.timeout))
}

/// The configuration file that named the bridge, if any, and the token in that file.
type FromConfig = Option<(PathBuf, AdminSecret)>;

/// The URL of the bridge, if one is given, and the option or variable that gives it. The command
/// line comes before the environment.
fn url(args: &ConnectionArgs) -> anyhow::Result<Option<(String, &'static str)>> {
    if let Some(url) = &args.url {
        return Ok(Some((url.clone(), "--url")));
    }
    if args.config.is_some() {
        return Ok(None);
    }
    Ok(variable(URL)?.map(|url| (url, URL)))
}

/// Whether the data folder of the configuration file has a socket. It leads to the bridge also while
/// the rest of the file cannot be read.
pub(crate) fn has_socket(path: &Path) -> bool {
    data_dir(path).is_ok_and(|folder| AdminSocket::path(&folder).exists())
}

/// The data folder in the configuration file at `path`.
pub(crate) fn data_dir(path: &Path) -> anyhow::Result<PathBuf> {
    let folder = Config::read_data_dir(path)?;
    folder.ok_or_else(|| {
        anyhow!(
            "{} has no `data_dir`, so its bridge cannot be found",
            path.display()
        )
    })
}

fn of_config(path: PathBuf, access: AdminAccess) -> anyhow::Result<(ListenerUrl, FromConfig)> {
    let AdminAccess {
        listen,
        encrypted,
        token,
    } = access;
    if listen.port() == 0 {
        bail!(
            "{} lets the operating system choose the port of the admin API: use --url",
            path.display()
        );
    }
    Ok((
        ListenerUrl::of_listener(listen, encrypted),
        token.map(|token| (path, token)),
    ))
}

fn of_url(url: &str, from: &str) -> anyhow::Result<ListenerUrl> {
    // The error does not repeat the URL, because it may contain a password.
    ListenerUrl::of_url(url).ok_or_else(|| {
        let wrong = "is not the URL of an admin API: write it like http://127.0.0.1:8080";
        UsageError(format!("{from} {wrong}")).into()
    })
}

fn token(
    args: &ConnectionArgs,
    place: &ListenerUrl,
    from_config: FromConfig,
) -> anyhow::Result<AdminToken> {
    let (text, source) = if let Some(path) = &args.token_file {
        (read_token_file(path)?, TokenSource::File(path.clone()))
    } else if let Some(text) = variable(TOKEN)? {
        (Secret::new(text), TokenSource::Environment)
    } else {
        match from_config {
            Some((_, AdminSecret::File(path))) => {
                (read_token_file(&path)?, TokenSource::File(path))
            }
            Some((path, AdminSecret::Text(text))) => (text, TokenSource::Config(path)),
            None => bail!(
                "no token for {place}: use --token-file, or set {TOKEN} in the environment. The \
                 token cannot be an argument, because everyone on the machine can see arguments. \
                 Commands that only read need no token with --data-dir FOLDER"
            ),
        }
    };
    let usable = text.expose().chars().all(|c| c.is_ascii_graphic());
    if text.expose().is_empty() || !usable {
        bail!(
            "{source} cannot be used: it is empty, or contains a space or a character that is not \
             ASCII"
        );
    }
    Ok(AdminToken { text, source })
}

fn read_token_file(path: &Path) -> anyhow::Result<Secret> {
    let secret = |bytes: Vec<u8>| file::secret_in(&bytes).map(str::to_owned);
    let text = file::read_argument(path, MAX_TOKEN_FILE_BYTES).and_then(secret);
    let text = text.map_err(|why| anyhow!("the token file {} {why}", path.display()))?;
    Ok(Secret::new(text))
}

fn variable(name: &str) -> anyhow::Result<Option<String>> {
    match env::var(name) {
        Ok(text) if text.is_empty() => Ok(None),
        Ok(text) => Ok(Some(text)),
        Err(env::VarError::NotPresent) => Ok(None),
        Err(env::VarError::NotUnicode(_)) => bail!("{name} is not text"),
    }
}
