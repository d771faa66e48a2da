//! `mqtt-bridge health`: asks a running bridge whether it is ready. This is the health check for
//! containers whose image has no HTTP client.

mod exchange;

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use bridge_dlq_admin::MonitorSection;
use clap::{Args, ValueEnum};

use self::exchange::{ProbeResponse, ProbeTarget};
use crate::args::{ConfigArgs, parse_timeout};
use crate::client::listener_url::ListenerUrl;
use crate::client::remote;
use crate::output;

/// The arguments of `mqtt-bridge health`.
#[derive(Debug, Args)]
pub(crate) struct HealthArgs {
    /// The URL of the monitor listener, such as `http://127.0.0.1:9090`. The default is the
    /// network address of `monitor` in the configuration file, or else the socket in its data folder
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    #[command(flatten)]
    config: ConfigArgs,
    /// What has to be ready
    #[arg(long, value_enum, default_value = "subscribed")]
    level: ReadinessLevel,
    /// How long the answer may take, such as 500ms or 5s
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = parse_timeout)]
    timeout: Duration,
}

/// The levels of `/readyz`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum ReadinessLevel {
    /// The service runs and is not stopping
    Live,
    /// The shared queue and the store of the lease have answered once; the brokers may be away
    Started,
    /// Every source is connected
    Connected,
    /// Every source has granted every subscription
    Subscribed,
    /// No condition is critical: every destination is connected, and nothing holds messages up
    Full,
}

/// Asks the monitor. The exit status is 0 if the bridge is ready at that level, else 1.
pub(crate) fn run(args: &HealthArgs) -> anyhow::Result<ExitCode> {
    let monitor = match &args.url {
        Some(url) => ProbeTarget::Monitor(of_url(url)?),
        None => match MonitorSection::read_address(&args.config.path()?) {
            Err(_) if remote::has_socket(&args.config.path()?) => of_config(args, None)?,
            listen => of_config(args, listen?)?,
        },
    };
    let level = args.level.to_possible_value().unwrap_or_default();
    let path = format!("/readyz?level={}", level.get_name());
    let ProbeResponse { status, body } = exchange::get(&monitor, &path, args.timeout)
        .with_context(|| format!("no answer from the bridge at {monitor}"))?;
    if status == 200 {
        return output::print(format!("{body}\n"));
    }
    if status == 404 {
        bail!("{monitor} is not the monitor of a bridge: it does not know /readyz");
    }
    output::write_stdout(match status {
        503 if body.starts_with("not ready") => format!("{body}\n"),
        _ => format!("not ready (HTTP {status}): {body}\n"),
    })?;
    Ok(ExitCode::FAILURE)
}

fn of_config(args: &HealthArgs, listen: Option<SocketAddr>) -> anyhow::Result<ProbeTarget> {
    let path = args.config.path()?;
    let file = path.display();
    let Some(listen) = listen else {
        return Ok(ProbeTarget::Socket(remote::data_dir(&path)?));
    };
    if listen.port() == 0 {
        bail!("{file} lets the operating system choose the port of the monitor: use --url");
    }
    Ok(ProbeTarget::Monitor(ListenerUrl::of_listener(
        listen, false,
    )))
}

/// The monitor speaks HTTP without TLS.
fn of_url(url: &str) -> anyhow::Result<ListenerUrl> {
    let place = ListenerUrl::of_url(url).filter(|place| !place.encrypted);
    place.ok_or_else(|| {
        anyhow!("{url:?} is not the URL of a monitor: write it like http://127.0.0.1:9090")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_monitor_is_not_encrypted() {
        assert!(of_url("http://127.0.0.1:9090").is_ok());
        assert!(of_url("https://127.0.0.1:9090").is_err());
    }

    #[test]
    fn a_timeout_has_a_unit() {
        assert_eq!(parse_timeout("500ms"), Ok(Duration::from_millis(500)));
        for wrong in ["5", "0s", "", "soon"] {
            assert!(parse_timeout(wrong).is_err(), "{wrong:?}");
        }
    }
}
