//! `mqtt-bridge trail verify` and `keygen`: checks that nobody has changed the trail or the archive.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use bridge_core::quantity::show_duration;
use bridge_trail::{
    ArchiveReport, ChainHash, Checkpoint, SigningKey, TrailStorage, VerifyOptions, VerifyReport,
    VerifyingKey, offline_action_files, verify,
};
use clap::Args;
use serde_json::{Value, json};

use crate::args::InspectArgs;
use crate::exit::{self, UsageError};
use crate::output::{self, Text, format};

/// The arguments of `mqtt-bridge trail verify`.
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    pub(super) inspect: InspectArgs,
    /// Also check that the trail is signed with the key that belongs to this public one. After a
    /// change of the key, give both
    #[arg(long, value_name = "FILE")]
    public_key: Vec<PathBuf>,
    /// Also check that the trail has the blocks of these checkpoints, which the bridge has sent: one
    /// on each line
    #[arg(long, value_name = "FILE", requires = "public_key")]
    pub(super) checkpoint: Option<PathBuf>,
    /// Also check that the trail still has the block with this digest, which an earlier check
    /// has printed
    #[arg(long, value_name = "DIGEST")]
    contains: Option<ChainHash>,
}

/// The arguments of `mqtt-bridge trail keygen`.
#[derive(Debug, Args)]
pub(crate) struct KeygenArgs {
    /// The new file for the private key, which `trail.signing_key` names
    #[arg(value_name = "PRIVATE")]
    private: PathBuf,
    /// The new file for the public key, which the auditor gets
    #[arg(value_name = "PUBLIC")]
    public: PathBuf,
}

/// Writes a new pair of keys. It never replaces a file.
pub(super) fn keygen(args: &KeygenArgs) -> anyhow::Result<ExitCode> {
    let (private, public) = SigningKey::generate()?;
    let write = |path: &Path, text: &str, mode| {
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(path);
        file.and_then(|mut file| {
            file.write_all(text.as_bytes())
                .and_then(|()| file.sync_all())
        })
        .with_context(|| format!("cannot create {}", path.display()))
    };
    write(&args.private, &private, 0o600)?;
    if let Err(error) = write(&args.public, &public, 0o644) {
        fs::remove_file(&args.private)?;
        return Err(error);
    }
    output::print(format!(
        "let only the bridge read {}, and name it in `trail.signing_key`\ngive {} to the auditor, \
         for `mqtt-bridge trail verify --public-key`\n",
        args.private.display(),
        args.public.display()
    ))
}

/// Checks the trail, and compares the archive with it.
pub(super) fn run(
    args: &VerifyArgs,
    trail: &dyn TrailStorage,
    archive: Option<Arc<dyn TrailStorage>>,
) -> anyhow::Result<ExitCode> {
    let key = |path: &PathBuf| {
        VerifyingKey::read(path).map_err(|why| UsageError(format!("{} {why}", path.display())))
    };
    let checkpoints = args.checkpoint.as_deref().map(read_checkpoints);
    let options = VerifyOptions {
        keys: args.public_key.iter().map(key).collect::<Result<_, _>>()?,
        checkpoints: checkpoints.transpose()?.unwrap_or_default(),
        contains: args.contains,
        archive,
    };
    let report = verify(trail, &options).with_context(|| format!("reading {trail}"))?;
    let found = args.contains.as_ref().map(|_| report.has_expected_chain);
    let passes = report.problems.is_empty() && found != Some(false);
    let data_dir = match &args.inspect.folder.data_dir {
        Some(folder) => folder.clone(),
        None => args.inspect.folder.config.load()?.data_dir,
    };
    let unchecked = offline_action_files(&data_dir);
    let unchecked = unchecked.with_context(|| format!("reading {}", data_dir.display()))?;
    if args.inspect.json {
        output::write_json(&to_json(&report, found, &unchecked))?;
    } else {
        let mut text = render(&report, found);
        if !unchecked.is_empty() {
            text.line(format!(
                "not checked: {} of offline commands (*.actions), which the bridge has not moved into the trail; its log names any that it cannot move",
                format::count(unchecked.len() as u64, "file")
            ));
        }
        if passes {
            conclude(&mut text, &report, !options.keys.is_empty());
        } else {
            conclude_failure(&mut text, &report, found);
        }
        output::write_stdout(text)?;
    }
    Ok(exit::status(passes))
}

/// Other lines are skipped with a warning: anybody may have published to the topic.
fn read_checkpoints(path: &Path) -> anyhow::Result<Vec<Checkpoint>> {
    let lines = File::open(path).map(BufReader::new);
    let lines = lines.and_then(|file| file.split(b'\n').collect::<io::Result<Vec<_>>>());
    let mut lines =
        lines.map_err(|why| UsageError(format!("cannot read {}: {why}", path.display())))?;
    lines.retain(|line| !line.trim_ascii().is_empty());
    let parse = |line: &Vec<u8>| String::from_utf8_lossy(line).parse().ok();
    let checkpoints: Vec<Checkpoint> = lines.iter().filter_map(parse).collect();
    if checkpoints.is_empty() {
        let wrong =
            "has no checkpoint: it must have the payloads of these messages, one on each line";
        return Err(UsageError(format!("{} {wrong}", path.display())).into());
    }
    if checkpoints.len() < lines.len() {
        let skipped = format::count((lines.len() - checkpoints.len()) as u64, "line");
        output::eprint(format!("warning: skipped {skipped} without a checkpoint\n"))?;
    }
    Ok(checkpoints)
}

fn render(report: &VerifyReport, found: Option<bool>) -> Text {
    let mut out = Text::default();
    for problem in &report.problems {
        out.line(problem.to_string());
    }
    let span = report
        .span
        .map(|(from, to)| format!(" from {from} to {to}"));
    out.line(format!(
        "{}{}, and {}",
        format::count(report.records, "record"),
        span.unwrap_or_default(),
        format::count(report.actions, "action"),
    ));
    if let Some(retention) = &report.retention {
        out.line(format!(
            "the retention has deleted the trail up to {} (keep: {}, max_bytes: {})",
            retention.until,
            show_duration(Duration::from_secs(retention.keep_seconds)),
            format::size(retention.max_bytes)
        ));
    }
    if report.has_expired_early {
        out.line("warning: the retention has deleted files before `keep` was over: the trail has reached max_bytes, or somebody has made it look so");
    }
    if report.expired_checkpoints > 0 {
        let count = format::count(report.expired_checkpoints, "checkpoint");
        out.line(format!(
            "skipped {count} from the time that the retention has deleted"
        ));
    }
    if report.foreign_checkpoints > 0 {
        let count = format::count(report.foreign_checkpoints, "checkpoint");
        out.line(format!(
            "warning: skipped {count} that this key has not signed"
        ));
    }
    if report.lost > 0 {
        let lost = format::count(report.lost, "record");
        out.line(format!(
            "{lost} are missing, because the bridge could not write them"
        ));
    }
    if report.unfinished > 0 {
        let size = format::size(report.unfinished);
        out.line(format!(
            "{size} of unfinished blocks are left out: a kill or a power failure leaves at most one, with about one second of records"
        ));
    }
    match &report.archive {
        Some(archive) => render_archive(&mut out, archive),
        None if report.covers_archive => out.line("not checked: the trail has records about an archive, but there is no archive beside it"),
        None => {}
    }
    match found {
        Some(true) => out.line("the block with that digest is in the trail"),
        Some(false) => out.line("the block with that digest is not in the trail: it was changed, removed, or deleted because of its age"),
        None => {}
    }
    out
}

fn render_archive(out: &mut Text, archive: &ArchiveReport) {
    let erased = match archive.erased_blocks {
        0 => String::new(),
        count => format!("; a recorded delete has erased messages from {count} of them"),
    };
    let blocks = format::count(archive.verified, "block");
    out.line(format!(
        "the archive has {blocks} that the bridge wrote{erased}"
    ));
    if let Some((from, to)) = archive.unverified_span {
        out.line(format!(
            "unverified: {} of the archive, with messages from {from} to {to}. Blocks are unverified if a version before 0.3.0 wrote them, \
             if they are older than the trail or its key, or if the bridge crashed before it recorded them or erased from them. \
             The newest blocks of a running bridge may have no record yet",
            format::count(archive.unverified, "block")
        ));
    }
    if let Some(until) = archive.newest_deleted {
        out.line(format!(
            "the retention has deleted the files of the archive that began up to {until}"
        ));
    }
}

/// Says what a check without problems has shown, and what it has not.
fn conclude(out: &mut Text, report: &VerifyReport, has_key: bool) {
    if report.chain == ChainHash::default() {
        out.line("the trail has no block, so nothing was checked; only --checkpoint shows whether it was deleted");
    } else if report.checkpoints > 0 {
        out.line(format!(
            "the trail is signed with this key, and has the blocks of {}: nothing was changed",
            format::count(report.checkpoints, "checkpoint")
        ));
        for (chain, newest) in &report.chains {
            let name = match chain.as_str() {
                "" => String::new(),
                chain => format!("chain {chain}: "),
            };
            out.line(match newest {
                Some(newest) => format!("{name}nothing before {newest} was removed"),
                None => format!("{name}there is no checkpoint, so its end may have been removed"),
            });
        }
    } else if has_key {
        out.line("the trail is signed with this key, and nothing in it was changed; only --checkpoint shows whether its end was removed");
    } else {
        out.line(
            "nothing between the first record and the last was changed or removed, unless somebody has \
             computed the chain anew, which --public-key shows; to check later that the last ones are \
             still there, keep this digest in another place, and use it with --contains:",
        );
        out.line(report.chain.to_string());
    }
}

/// Says what was good in a check with problems, and that it has failed.
fn conclude_failure(out: &mut Text, report: &VerifyReport, found: Option<bool>) {
    if report.signed_segments > 0 {
        out.line(format!(
            "intact and signed with this key: {}; found in the trail: {}",
            format::count(report.signed_segments, "file"),
            format::count(report.checkpoints, "checkpoint")
        ));
    }
    if let Some(since) = report.signed_since {
        out.line(format!(
            "the trail begins with files without a signature, and the signed file from {since} has \
             their digest: they were not changed after that time, but nothing proves who wrote them. \
             This is expected only if `trail.signing_key` was set at that time"
        ));
    }
    let problems = report.problems.len() as u64 + u64::from(found == Some(false));
    out.line(format!(
        "the check has failed: {}",
        format::count(problems, "problem")
    ));
}

fn to_json(report: &VerifyReport, found: Option<bool>, unchecked: &[PathBuf]) -> Value {
    let chains = report.chains.iter();
    let chains = chains.map(
        |(name, at)| json!({ "name": name, "newest_checkpoint": at.map(|at| at.to_string()) }),
    );
    let problems: Vec<_> = report.problems.iter().map(ToString::to_string).collect();
    json!({
        "records": report.records,
        "actions": report.actions,
        "lost": report.lost,
        "unfinished_bytes": report.unfinished,
        "from": report.span.map(|(from, _)| from.to_string()),
        "to": report.span.map(|(_, to)| to.to_string()),
        "deleted_until": report.retention.as_ref().map(|it| it.until.to_string()),
        "digest": report.chain.to_string(),
        "contains": found,
        "checkpoints": report.checkpoints,
        "newest_checkpoint": report.chains.values().flatten().max().map(ToString::to_string),
        "expired_checkpoints": report.expired_checkpoints,
        "foreign_checkpoints": report.foreign_checkpoints,
        "deleted_early": report.has_expired_early,
        "chains": chains.collect::<Vec<_>>(),
        "signed_since": report.signed_since.map(|at| at.to_string()),
        "unchecked_offline_files": unchecked.len(),
        "covers_archive": report.covers_archive,
        "archive": report.archive.as_ref().map(|archive| json!({
            "verified_blocks": archive.verified,
            "erased_blocks": archive.erased_blocks,
            "unverified_blocks": archive.unverified,
            "unverified_from": archive.unverified_span.map(|(from, _)| from.to_string()),
            "unverified_to": archive.unverified_span.map(|(_, to)| to.to_string()),
            "newest_deleted": archive.newest_deleted.map(|at| at.to_string()),
        })),
        "problems": problems,
    })
}
