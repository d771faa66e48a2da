//! `mqtt-bridge demo`: shows how the bridge works. It needs no installation and no configuration.
//!
//! Two brokers run inside this process, and between them the same bridge as with `mqtt-bridge run`, with
//! the same YAML. The demo cuts the connection to the destination and restores it, restarts the
//! bridge, and sends messages that the destination refuses. Then it corrects the access rule, and
//! redrives the dead letters. At the end, every message must have arrived. The metrics of the
//! bridge, the answer of `find` and an independent subscriber are checked.
//!
//! ```text
//!  sensors ──► plant broker ──► bridge ──► cable ──► cloud broker ──► observer
//!   traffic      broker        service     cable       broker         arrivals
//!                                 │                                       │
//!                                 └─► ledger ───► reckoning ◄─────────────┘
//! ```

mod arrivals;
mod broker;
mod cable;
mod client;
mod ledger;
mod operator;
mod reconciliation;
mod screen;
mod stage;
mod story;
mod text;
mod traffic;
mod trend;
mod view;

use std::fs::File;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use bridge_service::Registry;
use tempfile::TempDir;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::MissedTickBehavior;
use tracing_subscriber::EnvFilter;

use self::screen::Screen;
use self::stage::{Props, Stage};
use self::story::{Cue, Pace, Story};
use self::text::{Style, TextLine};
use self::trend::Trend;

/// The demo ends after this time, whatever happens: within a minute.
const AT_MOST: Duration = Duration::from_secs(58);
/// How often the state is read and the panel is drawn.
const FRAME: Duration = Duration::from_millis(100);
/// Without a panel: how many frames pass between two lines.
const FRAMES_PER_LINE: u32 = 10;
/// The log level, as for `mqtt-bridge run`.
const LOG: &str = "info";
/// The exit status after SIGINT and after SIGTERM: 128 + the number of the signal, as in shells.
const INTERRUPTED: u8 = 130;
const TERMINATED: u8 = 143;

/// The arguments of `mqtt-bridge demo`.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct DemoArgs {
    /// Keep the folder of the demo, with its configuration, log and journal
    #[arg(long)]
    keep: bool,
    /// Make the chapters shorter
    #[arg(long, hide = true)]
    fast: bool,
}

/// Runs the demo; the exit status says whether every message was accounted for.
///
/// # Errors
/// A part of the demo has not started or has failed. The error names the folder with the log.
pub fn run(args: DemoArgs) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the asynchronous runtime")?;
    let mut folder = tempfile::Builder::new()
        .prefix("bridge-demo-")
        .tempdir()
        .context("cannot create a temporary folder")?;
    folder.disable_cleanup(args.keep);
    let outcome = runtime.block_on(async {
        let limited = tokio::time::timeout(AT_MOST, Box::pin(perform(args, &mut folder)));
        limited
            .await
            .unwrap_or_else(|_| Err(anyhow!("the demo did not end within a minute")))
    });
    if outcome.is_err() {
        folder.disable_cleanup(true);
    }
    outcome.with_context(|| format!("the demo failed; its folder is {}", folder.path().display()))
}

async fn perform(args: DemoArgs, folder: &mut TempDir) -> anyhow::Result<ExitCode> {
    // Listen for signals from the beginning, so that no signal is lost.
    let mut signals = InterruptSignals::listen()?;
    log_to(&folder.path().join("bridge.log"))?;
    let pace = if args.fast { Pace::FAST } else { Pace::NORMAL };
    let mut screen = Screen::open();

    let props = Props::fetch().await?;
    let text = props.config(&folder.path().join("data"))?;
    screen.print(&view::opening(pace.total(), &text))?;
    let file = folder.path().join("bridge.yaml");
    std::fs::write(&file, &text).context("cannot write the configuration")?;
    let (config, _) = Registry::default().load(&file)?;
    let mut stage = props.start(config).await?;

    let story = match tell(Story::new(pace), &mut stage, &mut screen, &mut signals).await? {
        Ok(story) => story,
        Err(status) => {
            screen.print(&[
                TextLine::new(),
                TextLine::new().with(Style::Plain, "  interrupted"),
            ])?;
            stage.clear(0).await?;
            return Ok(ExitCode::from(status));
        }
    };

    let sums = stage.clear(story.waited).await?;
    let good = sums.findings().is_empty();
    if !good {
        folder.disable_cleanup(true);
    }
    let kept = (args.keep || !good).then(|| folder.path().display().to_string());
    screen.print(&view::summary(&sums, kept.as_deref()))?;
    if good {
        screen.print(&view::next_steps())?;
    }
    Ok(if good {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

/// Runs the chapters of the story, and returns the story at its end. After a signal, returns the
/// exit status instead. A step that has begun, such as a restart of the bridge, is completed first.
async fn tell(
    mut story: Story,
    stage: &mut Stage,
    screen: &mut Screen,
    signals: &mut InterruptSignals,
) -> anyhow::Result<Result<Story, u8>> {
    let mut trend = Trend::default();
    let mut frames = tokio::time::interval(FRAME);
    frames.set_missed_tick_behavior(MissedTickBehavior::Delay);
    if !screen.has_panel() {
        screen.print(&view::plain_chapter(&story))?;
    }
    for frame in 0_u32.. {
        tokio::select! {
            _ = frames.tick() => {}
            status = signals.next() => return Ok(Err(status)),
        }
        let now = stage.snapshot().await?;
        let cue = story.on_snapshot(&now);
        trend.add(&now);
        if screen.has_panel() {
            screen.draw(&view::panel(&now, &story, &trend, screen.width()))?;
        } else {
            if frame > 0 && frame.is_multiple_of(FRAMES_PER_LINE) {
                screen.print(&[view::plain(&now)])?;
            }
            if cue.is_some() {
                screen.print(&view::plain_chapter(&story))?;
            }
        }
        match cue {
            Some(Cue::End) => return Ok(Ok(story)),
            Some(cue) => stage.on_cue(cue).await?,
            None => (),
        }
    }
    bail!("the demo has no end")
}

/// The signals that interrupt the demo.
struct InterruptSignals {
    interrupt: Signal,
    terminate: Signal,
}

impl InterruptSignals {
    fn listen() -> anyhow::Result<Self> {
        let listen = |kind| signal(kind).context("cannot listen for signals");
        Ok(Self {
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
        })
    }

    /// Waits for a signal, and returns the exit status for it.
    async fn next(&mut self) -> u8 {
        tokio::select! {
            _ = self.interrupt.recv() => INTERRUPTED,
            _ = self.terminate.recv() => TERMINATED,
        }
    }
}

/// Writes the log of the bridge to a file, because the screen is for the demo.
fn log_to(file: &Path) -> anyhow::Result<()> {
    let file = File::create(file).context("cannot create the log file")?;
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(LOG))
        .with_ansi(false)
        .with_writer(Mutex::new(file))
        .try_init()
        .map_err(|error| anyhow!("cannot write the log to a file: {error}"))
}
