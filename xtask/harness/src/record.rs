//! The picture of the demo in the README: a terminal in which it runs, recorded as an animated SVG.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::io::Read as _;
use std::num::NonZeroU16;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bridge_testkit::open_terminal;
use vt100::{Cell, Color, Parser};

use xtask::step::{Report, TaskStep, root};

const ROWS: NonZeroU16 = NonZeroU16::new(30).unwrap();
const COLUMNS: NonZeroU16 = NonZeroU16::new(104).unwrap();
/// A frame is shown for at least so long.
const FRAME: Duration = Duration::from_millis(500);
/// The last one is shown longer, before it begins anew.
const LAST: Duration = Duration::from_secs(8);
/// Of a character, in pixels.
const WIDTH: f64 = 8.43;
const HEIGHT: f64 = 18.0;
const MARGIN: f64 = 16.0;

/// Runs the demo, and writes `docs/src/images/demo.svg`.
pub(crate) fn run() -> Result<()> {
    let mut report = Report::new(false);
    report.run(TaskStep::cargo(
        "build",
        "build --locked --package mqtt-bridge",
    ))?;
    let frames = record()?;
    let path = root().join("docs/src/images/demo.svg");
    std::fs::write(&path, svg(&frames)).context("writing the picture")?;
    println!("{} frames in {}", frames.len(), path.display());
    report.finish()
}

/// What the terminal showed, row by row, and since when.
struct Frame {
    at: Duration,
    rows: Vec<String>,
}

fn record() -> Result<Vec<Frame>> {
    let (mut terminal, end) = open_terminal(ROWS.get(), COLUMNS.get())?;
    let mut command = Command::new(root().join("target/debug/mqtt-bridge"));
    command
        .arg("demo")
        .env("TERM", "xterm")
        .env_remove("CI")
        .env_remove("NO_COLOR");
    let mut demo = command.stdin(Stdio::null()).stdout(end).spawn()?;
    // Its end of the terminal is the only one left, so that reading ends when it does.
    drop(command);
    let mut bytes = vec![0; 1 << 16];
    let (mut parser, began) = (Parser::new(ROWS, COLUMNS, 0), Instant::now());
    let mut frames: Vec<Frame> = Vec::new();
    // Linux says EIO, not end of file, when the other end of a terminal is closed.
    while let Ok(count @ 1..) = terminal.read(&mut bytes) {
        parser.process(bytes.get(..count).unwrap_or_default());
        let frame = Frame {
            at: began.elapsed(),
            rows: rows(&parser),
        };
        match frames.last_mut() {
            // Only the latest state of half a second is kept.
            Some(last) if frame.at.saturating_sub(last.at) < FRAME => last.rows = frame.rows,
            Some(last) if last.rows == frame.rows => {}
            _ => frames.push(frame),
        }
    }
    ensure!(demo.wait()?.success(), "the demo has failed");
    Ok(frames)
}

/// Each row of the screen as SVG.
fn rows(parser: &Parser) -> Vec<String> {
    let screen = parser.screen();
    let row = |row| {
        let mut out = String::new();
        let mut column = 0;
        while column < COLUMNS.get() {
            let style = screen.cell(row, column).map_or_default(class);
            let (from, mut text) = (column, String::new());
            while let Some(cell) = screen.cell(row, column).filter(|cell| class(cell) == style) {
                text.push_str(if cell.has_contents() {
                    cell.contents()
                } else {
                    " "
                });
                column += 1;
            }
            let text = text.trim_end();
            if !text.is_empty() {
                let text = text.replace('&', "&amp;").replace('<', "&lt;");
                let x = f64::from(from) * WIDTH;
                // Writing to a `String` cannot fail.
                let _ = write!(out, r#"<tspan x="{x:.1}"{style}>{text}</tspan>"#);
            }
        }
        out
    };
    (0..ROWS.get()).map(row).collect()
}

/// How a character looks.
fn class(cell: &Cell) -> &'static str {
    match cell.fgcolor() {
        Color::Idx(1) => r#" class="bad""#,
        Color::Idx(2) => r#" class="good""#,
        Color::Idx(3) => r#" class="waiting""#,
        Color::Idx(6) => r#" class="accent""#,
        _ if cell.bold() => r#" class="strong""#,
        _ if cell.dim() => r#" class="quiet""#,
        _ => "",
    }
}

/// The frames side by side, of which one is seen at a time. Equal rows are written once.
fn svg(frames: &[Frame]) -> String {
    let width = f64::from(COLUMNS.get()) * WIDTH + 2.0 * MARGIN;
    let height = f64::from(ROWS.get()) * HEIGHT + 2.0 * MARGIN;
    let end = frames.last().map_or(LAST, |last| last.at + LAST);
    let (mut defs, mut strip, mut steps) = (String::new(), String::new(), String::new());
    let mut known: HashMap<&str, usize> = HashMap::new();
    let mut left = 0.0;
    for (number, frame) in (0_u32..).zip(frames) {
        let percent = 100.0 * frame.at.as_secs_f64() / end.as_secs_f64();
        left = f64::from(number) * width;
        let _ = write!(steps, "{percent:.2}%{{transform:translateX(-{left:.0}px)}}");
        let rows = (0_u32..).zip(&frame.rows);
        for (row, text) in rows.filter(|(_, text)| !text.is_empty()) {
            let next = known.len();
            let id = *known.entry(text).or_insert(next);
            if id == next {
                let _ = write!(defs, r#"<text id="r{id}">{text}</text>"#);
            }
            let (x, y) = (left + MARGIN, MARGIN + (f64::from(row) + 0.8) * HEIGHT);
            let _ = write!(strip, r##"<use href="#r{id}" x="{x:.0}" y="{y:.1}"/>"##);
        }
    }
    // Where nothing moves, the last frame is shown.
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width:.0} {height:.0}" role="img" aria-label="mqtt-bridge demo in a terminal">
<style>
text{{font:14px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;fill:#d5dde3;white-space:pre}}
.strong{{font-weight:700;fill:#fff}}.quiet{{fill:#8a99a5}}.good{{fill:#6fcf8f}}.waiting{{fill:#e8b849}}.bad{{fill:#ff7b72;font-weight:700}}.accent{{fill:#63c5d9}}
#strip{{transform:translateX(-{left:.0}px);animation:play {seconds:.1}s steps(1,end) infinite}}
@media(prefers-reduced-motion:reduce){{#strip{{animation:none}}}}
@keyframes play{{{steps}}}
</style>
<defs>{defs}</defs>
<rect width="100%" height="100%" rx="8" fill="#14191e"/>
<g id="strip">{strip}</g>
</svg>
"##,
        seconds = end.as_secs_f64(),
    )
}
