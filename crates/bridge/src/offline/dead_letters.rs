//! Lists, shows and exports the dead letters in a data folder.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;
use std::process::ExitCode;

use bridge_core::{BindingKey, Clock as _, Seated, Seq, SystemClock, Timestamp, View};
use bridge_queue::Snapshot;
use bridge_runtime::{DeadLetter, DeadLetterFilter, EntryId};
use serde_json::{Value, json};

use super::{EXIT_BAD, damage_line, holder_json, holder_line, looking_into};
use crate::cli;
use crate::dead_letters::{
    AnyId, COLUMNS, Counted, Entry, Filter, How, ListArgs, Output, render_whole,
};
use crate::show;

/// Where a dead letter is, and when it was given up. Only this is sorted in memory; the messages
/// stay on disk.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Found {
    given_up: Timestamp,
    seq: Seq,
    binding: BindingKey,
}

/// The result of a list. `T` is a dead letter as it is shown.
struct Listed<T> {
    letters: Vec<T>,
    total: usize,
    unreadable: usize,
}

/// Lists dead letters, the newest first.
pub(crate) fn list(folder: &Path, args: &ListArgs) -> anyhow::Result<ExitCode> {
    let filter = args.filter.clone().checked(SystemClock::new().wall())?;
    looking_into(folder, |mut snapshot| {
        if args.json {
            let listed = newest(&mut snapshot, &filter, args.most(), Entry::summary);
            cli::print(&show::json(&list_json(&snapshot, &listed)))
        } else {
            let row = |letter: &DeadLetter| Entry::summary(letter).row();
            let listed = newest(&mut snapshot, &filter, args.most(), row);
            cli::print(&render_list(&snapshot, &listed))
        }
    })
}

/// Shows one complete dead letter, or all dead letters of one message.
pub(crate) fn show(folder: &Path, id: &AnyId, how: How) -> anyhow::Result<ExitCode> {
    looking_into(folder, |mut snapshot| {
        let (letters, unreadable) = with_id(&mut snapshot, id);
        let Some(first) = letters.first() else {
            return not_there(folder, id, unreadable, damage_line(&snapshot));
        };
        if how.raw {
            let payload = &first.stored.message.payload;
            return cli::written(std::io::stdout().lock().write_all(payload));
        }
        if how.json {
            let letters: Vec<_> = letters.iter().map(Entry::whole).collect();
            let value = json!({
                "bridge": holder_json(snapshot.holder()),
                "dead_letters": letters,
            });
            return cli::print(&show::json(&value));
        }
        let entries: Vec<_> = letters.iter().map(Entry::whole).collect();
        cli::print(&(holder_line(snapshot.holder()) + &render_whole(&entries, how.hex)))
    })
}

/// Exports complete dead letters like a running bridge does: one binding after the other, the
/// oldest first.
pub(crate) fn export(
    folder: &Path,
    filter: Filter,
    output: Option<&Path>,
) -> anyhow::Result<ExitCode> {
    let filter = filter.checked(SystemClock::new().wall())?;
    looking_into(folder, |mut snapshot| {
        let mut output = Output::open(output)?;
        let mut counted = Counted::default();
        let mut write = |entry: &Value| {
            let line = format!("{entry}\n");
            counted.count(line.as_bytes());
            output.line(line.as_bytes())
        };
        let mut ended = Ok(true);
        let mut bindings = snapshot.bindings();
        bindings.retain(|key| filter.takes_binding(key));
        for binding in &bindings {
            snapshot.visit(binding, View::DeadLetters, |seq, seated| {
                if !matches!(ended, Ok(true)) {
                    return;
                }
                match seated.map(|seated| letter(binding, seated)) {
                    Some(Ok(letter)) if filter.takes(&letter.stored, &letter.info) => {
                        let entry = serde_json::to_value(Entry::whole(&letter));
                        ended = entry.map_err(Into::into).and_then(|entry| write(&entry));
                    }
                    Some(Err(())) => {
                        let id = EntryId {
                            binding: binding.clone(),
                            seq,
                        };
                        ended = write(&json!({ "id": id.to_string(), "unreadable": true }));
                    }
                    _ => {}
                }
            });
        }
        if !ended? {
            return Ok(ExitCode::SUCCESS);
        }
        output.finish()?;
        cli::eprint(damage_line(&snapshot))?;
        counted.print()
    })
}

/// The newest `limit` dead letters, each as the result of `show`. Only these results are kept in
/// memory, and one complete message at a time.
fn newest<T>(
    snapshot: &mut Snapshot,
    filter: &DeadLetterFilter,
    limit: usize,
    show: impl Fn(&DeadLetter) -> T,
) -> Listed<T> {
    let (mut total, mut unreadable) = (0, 0);
    let mut newest = BTreeSet::new();
    let mut bindings = snapshot.bindings();
    bindings.retain(|key| filter.takes_binding(key));
    for binding in &bindings {
        snapshot.visit(binding, View::DeadLetters, |seq, seated| {
            match seated.map(|seated| letter(binding, seated)) {
                Some(Ok(letter)) if filter.takes(&letter.stored, &letter.info) => {
                    total += 1;
                    newest.insert(Found {
                        given_up: letter.info.last_refusal,
                        seq,
                        binding: letter.id.binding,
                    });
                    if newest.len() > limit {
                        newest.pop_first();
                    }
                }
                Some(Err(())) => unreadable += 1,
                _ => {}
            }
        });
    }
    let letters = newest.into_iter().rev().filter_map(|found| {
        let seated = snapshot.read(&found.binding, found.seq)?;
        Some(show(&letter(&found.binding, seated).ok()?))
    });
    Listed {
        letters: letters.collect(),
        total,
        unreadable,
    }
}

/// Makes a dead letter of an entry. Returns `Err` if the entry cannot be read.
fn letter(binding: &BindingKey, seated: Seated) -> Result<DeadLetter, ()> {
    let stored = seated.message.map_err(drop)?;
    Ok(DeadLetter {
        id: EntryId {
            binding: binding.clone(),
            seq: seated.seq,
        },
        stored,
        info: seated.dead_letter.ok_or(())?,
        replica: seated.replica,
    })
}

/// The dead letters with this id, and how many dead letters in the folder cannot be read. Those may
/// have the same id.
fn with_id(snapshot: &mut Snapshot, id: &AnyId) -> (Vec<DeadLetter>, usize) {
    let is_meant = |letter: &DeadLetter| match id {
        AnyId::Entry(id) => letter.id == *id,
        AnyId::Message(id) => letter.stored.id == *id,
    };
    let (mut letters, mut unreadable) = (Vec::new(), 0);
    for binding in snapshot.bindings() {
        snapshot.visit(&binding, View::DeadLetters, |_, seated| {
            match seated.map(|seated| letter(&binding, seated)) {
                Some(Ok(letter)) if is_meant(&letter) => letters.push(letter),
                Some(Err(())) => unreadable += 1,
                _ => {}
            }
        });
    }
    (letters, unreadable)
}

fn not_there(
    folder: &Path,
    id: &AnyId,
    unreadable: usize,
    damage: &str,
) -> anyhow::Result<ExitCode> {
    let label = cli::paint_stderr().red("error:");
    let folder = show::text(&folder.display().to_string());
    let mut text = format!("{label} there is no dead letter {id} in {folder}\n");
    text.push_str(&unreadable_line(unreadable));
    text.push_str(damage);
    cli::eprint(&text)?;
    Ok(ExitCode::from(EXIT_BAD))
}

/// A line that says how many dead letters cannot be read. Empty if there are none.
fn unreadable_line(unreadable: usize) -> String {
    if unreadable == 0 {
        return String::new();
    }
    format!("{unreadable} cannot be read: see `mqtt-bridge journal verify`\n")
}

fn render_list(snapshot: &Snapshot, listed: &Listed<Vec<String>>) -> String {
    let mut out = holder_line(snapshot.holder());
    let Listed {
        letters,
        total,
        unreadable,
    } = listed;
    if letters.is_empty() && *total == 0 {
        out.push_str("no dead letters\n");
    } else {
        out.push_str(&show::table(&COLUMNS, letters));
    }
    if *total > letters.len() {
        let shown = letters.len();
        let _ = writeln!(out, "{shown} of {total}; more with --limit or --all");
    }
    out.push_str(&unreadable_line(*unreadable));
    out.push_str(damage_line(snapshot));
    out
}

fn list_json(snapshot: &Snapshot, listed: &Listed<Entry>) -> Value {
    json!({
        "bridge": holder_json(snapshot.holder()),
        "undamaged": snapshot.report().is_clean(),
        "total": listed.total,
        "unreadable": listed.unreadable,
        "dead_letters": listed.letters,
    })
}
