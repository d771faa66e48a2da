//! `mqtt-bridge journal`: shows the files of the journal, and finds damage.

use std::process::ExitCode;

use bridge_config::ColorMode;
use bridge_core::View;
use bridge_queue::{CorruptEntry, Damage, Inspection, JournalSnapshot, Verification};
use clap::Subcommand;
use serde_json::{Value, json};

use crate::args::InspectArgs;
use crate::client::local;
use crate::exit;
use crate::output::{self, Column, FolderStatus, Text, format};

const VERIFY_HELP: &str = "Exit status: 0 if nothing is damaged, 1 if something is damaged, 2 if \
the command line is wrong, 3 if the folder could not be read.";

/// The commands of `mqtt-bridge journal`.
#[derive(Debug, Subcommand)]
pub(crate) enum JournalCommand {
    /// Show the files of the journal, read every stored message, and report any damage. Changes nothing
    #[command(after_help = VERIFY_HELP)]
    Verify(InspectArgs),
}

/// Runs the command.
pub(super) fn run(JournalCommand::Verify(args): &JournalCommand) -> anyhow::Result<ExitCode> {
    let mut snapshot = local::snapshot(&args.folder)?;
    let verification = snapshot.verify();
    if args.json {
        output::write_json(&verification_json(&snapshot, &verification))?;
    } else {
        output::write_stdout(render_verification(
            &snapshot,
            &verification,
            output::paint_stdout(),
        ))?;
    }
    Ok(exit::status(verification.is_clean()))
}

fn render_segments(out: &mut Text, inspection: &Inspection, paint: ColorMode) {
    heading(out, paint, "segments");
    let mut rows = Vec::new();
    let (mut bytes, mut needed) = (0, 0);
    for segment in &inspection.segments {
        bytes += segment.bytes;
        needed += segment.needed_bytes;
        rows.push([
            file_name(&segment.file),
            segment.first_seq.to_string(),
            format::size(segment.bytes),
            format::size(segment.needed_bytes),
            format::size(segment.bytes - segment.needed_bytes),
        ]);
    }
    rows.push([
        format!("{} in all", inspection.segments.len()),
        String::new(),
        format::size(bytes),
        format::size(needed),
        format::size(bytes - needed),
    ]);
    let columns = [
        Column::Left("file"),
        Column::Right("first record"),
        Column::Right("bytes"),
        Column::Right("needed"),
        Column::Right("obsolete"),
    ];
    out.table(columns, rows);
}

fn render_damage(out: &mut Text, inspection: &Inspection, paint: ColorMode) {
    if inspection.report.damage.is_empty() {
        out.raw("nothing is damaged\n");
        return;
    }
    heading(out, paint, "damage");
    for damage in &inspection.report.damage {
        let text = output::escape(&damage.to_string());
        let text = if damage.is_harmless() {
            text
        } else {
            paint.red(&text)
        };
        out.raw(format!("  {text}\n"));
        for remnant in &damage.salvaged {
            out.raw(format!(
                "    by its looks: {}\n",
                output::escape(&remnant.to_string())
            ));
        }
    }
}

fn render_quarantine(out: &mut Text, inspection: &Inspection, paint: ColorMode) {
    if inspection.quarantine.is_empty() {
        return;
    }
    out.line("");
    heading(out, paint, "set aside earlier, in quarantine/");
    let rows = inspection
        .quarantine
        .iter()
        .map(|file| [file_name(&file.file), format::size(file.bytes)]);
    let columns = [Column::Left("file"), Column::Right("bytes")];
    out.table(columns, rows);
}

fn render_verification(
    snapshot: &JournalSnapshot,
    verification: &Verification,
    paint: ColorMode,
) -> Text {
    let inspection = &verification.inspection;
    let mut out = FolderStatus::of(snapshot).header();
    render_segments(&mut out, inspection, paint);
    render_quarantine(&mut out, inspection, paint);
    out.line("");
    out.raw(format!(
        "read {} in {}, and {}\n",
        format::count(inspection.report.records, "record"),
        format::count(inspection.report.segments as u64, "file"),
        format::count(verification.readable, "stored message"),
    ));
    if verification.moved > 0 {
        out.raw(format!(
            "the bridge has moved or settled {} others while they were read\n",
            verification.moved
        ));
    }
    render_damage(&mut out, inspection, paint);
    if !verification.unreadable.is_empty() {
        heading(&mut out, paint, "messages that cannot be read");
    }
    for CorruptEntry {
        binding,
        view,
        error,
        ..
    } in &verification.unreadable
    {
        let what = format!("{binding}, {}: {error}", view_name(*view));
        out.raw(format!("  {}\n", paint.red(&output::escape(&what))));
    }
    let lost = inspection.report.lost_records();
    let verdict = if verification.is_clean() {
        paint.green("whole")
    } else if lost > 0 {
        let damage = &inspection.report.damage;
        let bound = if damage.iter().any(|damage| damage.uncertain) {
            "at least "
        } else {
            ""
        };
        let lost = format::count(lost, "record");
        paint.red(&format!("damaged: {bound}{lost} missing"))
    } else {
        paint.red("damaged")
    };
    out.raw(format!("{verdict}\n"));
    out
}

fn to_json(snapshot: &JournalSnapshot, inspection: &Inspection) -> Value {
    let segments: Vec<Value> = inspection
        .segments
        .iter()
        .map(|segment| {
            json!({
                "file": segment.file.display().to_string(),
                "first_record": segment.first_seq,
                "bytes": segment.bytes,
                "live_bytes": segment.needed_bytes,
                "dead_bytes": segment.bytes - segment.needed_bytes,
            })
        })
        .collect();
    let quarantine: Vec<Value> = inspection
        .quarantine
        .iter()
        .map(|file| json!({ "file": file.file.display().to_string(), "bytes": file.bytes }))
        .collect();
    let damage: Vec<Value> = inspection.report.damage.iter().map(damage_json).collect();
    json!({
        "bridge": FolderStatus::of(snapshot).holder_json(),
        "records": inspection.report.records,
        "lost_records": inspection.report.lost_records(),
        "segments": segments,
        "damage": damage,
        "quarantine": quarantine,
    })
}

fn damage_json(damage: &Damage) -> Value {
    let remains: Vec<Value> = damage
        .salvaged
        .iter()
        .map(|remnant| {
            json!({
                "record": remnant.seq,
                "kind": remnant.kind,
                "bindings": remnant.bindings,
                "id": remnant.id.map(|id| id.to_string()),
                "topic": remnant.topic,
            })
        })
        .collect();
    json!({
        "kind": damage.kind.as_str(),
        "harmless": damage.is_harmless(),
        "file": damage.segment.display().to_string(),
        "offset": damage.offset,
        "bytes": damage.bytes,
        "first_lost_record": damage.first_lost,
        "lost_records": damage.lost_records,
        "more_may_be_lost": damage.uncertain,
        "remains": remains,
    })
}

fn verification_json(snapshot: &JournalSnapshot, verification: &Verification) -> Value {
    let unreadable: Vec<Value> = verification
        .unreadable
        .iter()
        .map(|unreadable| {
            json!({
                "route": unreadable.binding.route.as_str(),
                "binding": unreadable.binding.binding.as_str(),
                "view": view_name(unreadable.view).replace(' ', "_"),
                "record": unreadable.seq.get(),
                "problem": unreadable.error.to_string(),
            })
        })
        .collect();
    let mut value = to_json(snapshot, &verification.inspection);
    if let Value::Object(fields) = &mut value {
        fields.insert("whole".to_owned(), json!(verification.is_clean()));
        fields.insert("sound_messages".to_owned(), json!(verification.readable));
        fields.insert("moved_messages".to_owned(), json!(verification.moved));
        fields.insert("unreadable_messages".to_owned(), json!(unreadable));
    }
    value
}

fn heading(out: &mut Text, paint: ColorMode, text: &str) {
    out.raw(format!("{}\n", paint.bold(text)));
}

const fn view_name(view: View) -> &'static str {
    match view {
        View::Queue => "queue",
        View::Deferred => "deferred",
        View::DeadLetters => "dead letters",
    }
}

fn file_name(path: &std::path::Path) -> String {
    path.file_name()
        .map_or_else(String::new, |name| name.to_string_lossy().into_owned())
}
