//! `mqtt-bridge import`: writes a configuration that replaces the bridges of a `mosquitto.conf`.

use std::fmt::{self, Write as _};
use std::path::{self, Path, PathBuf};
use std::process::ExitCode;
use std::{fs, io};

use anyhow::anyhow;
use bridge_config::{ConfigErrors, Host as _, SystemHost, Warning};
use bridge_import::{ConfFiles, ImportSettings, NoteKind, SecretPlace, Translation, translate};
use clap::Args;

use crate::commands::new_config::NewConfigArgs;
use crate::exit;
use crate::output::{self, escape};

/// The largest file of Mosquitto that is read. Its own sample has 40 KiB.
const MAX_BYTES: u64 = 1 << 20;

pub(super) const EXIT_HELP: &str = "Exit status: 0 if the new file is ready for use, 1 if \
something in it is left to do or nothing was written, 2 if the command line is wrong.";

/// The arguments of `mqtt-bridge import`.
#[derive(Debug, Args)]
pub(super) struct MosquittoImportArgs {
    /// The main configuration file of Mosquitto. The files of its `include_dir` are read too
    #[arg(value_name = "MOSQUITTO_CONF")]
    file: PathBuf,
    /// The name of the machine on which Mosquitto runs, for connections without `remote_clientid`.
    /// The default is the name of this machine
    #[arg(long, value_name = "NAME")]
    hostname: Option<String>,
    #[command(flatten)]
    output: NewConfigArgs,
}

/// The files of this machine.
struct DiskFiles<'a> {
    main: &'a Path,
}

impl ConfFiles for DiskFiles<'_> {
    fn read(&self, file: &Path) -> io::Result<Vec<u8>> {
        let content = if file == self.main {
            bridge_config::file::read_argument(file, MAX_BYTES)
        } else {
            bridge_config::file::read(file, MAX_BYTES)
        };
        content.map_err(io::Error::other)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        let paths =
            fs::read_dir(folder).and_then(|all| all.map(|entry| Ok(entry?.path())).collect());
        paths.map_err(|why| io::Error::other(format!("cannot be read: {why}")))
    }

    /// Mosquitto begins a relative path at its working folder, which is not known here. It is most
    /// likely ours, or else that of the main file.
    fn locate(&self, path: &Path) -> PathBuf {
        let path = match self.main.parent() {
            Some(folder) if !path.exists() => folder.join(path),
            _ => path.to_owned(),
        };
        path::absolute(&path).unwrap_or(path)
    }

    fn canonical(&self, file: &Path) -> PathBuf {
        fs::canonicalize(file).unwrap_or_else(|_| file.to_owned())
    }
}

/// Writes the file also if it has errors, so that the user can fill in what is missing.
pub(super) fn run(args: &MosquittoImportArgs) -> anyhow::Result<ExitCode> {
    let hostname = args
        .hostname
        .clone()
        .map_or_else(|| SystemHost::default().hostname(), Ok);
    let hostname =
        hostname.map_err(|why| anyhow!("the hostname is unknown ({why}); use --hostname"))?;
    let (stem, to_file) = (args.output.stem(), args.output.file().is_some());
    let settings = ImportSettings {
        hostname: &hostname,
        data_dir: &args.output.data_dir(),
        secrets: if to_file {
            SecretPlace::Files(&stem)
        } else {
            SecretPlace::Variables
        },
    };
    let (main, files) = (args.file.display(), DiskFiles { main: &args.file });
    let translation =
        translate(&args.file, &files, &settings).map_err(|why| anyhow!("{main} {why}"))?;
    if translation.connections.is_empty() {
        for note in &translation.notes {
            output::eprint(format!("{}\n", escape(&note.to_string())))?;
        }
        return Err(anyhow!(
            "{main} and its included files have no `connection` that can be translated; nothing was written"
        ));
    }
    let secrets = translation.secrets.iter();
    let secrets: Vec<_> = secrets
        .map(|secret| (secret.name.as_str(), secret.value.as_str()))
        .collect();
    // The file itself may be secret too: a user name can be a token.
    args.output.write(&translation.yaml, &secrets, true)?;
    let mut text = translation.yaml.clone();
    for (name, _) in secrets.iter().filter(|_| !to_file) {
        // The user has not set these variables yet.
        text = text.replace(
            &format!("\"${{{name}}}\""),
            &format!("\"${{{name}:-not-set}}\""),
        );
    }
    let checked = args.output.check(&text);
    args.output
        .report(&render(&args.output, &translation, &checked)?)?;
    Ok(exit::status(is_done(&translation) && checked.is_ok()))
}

fn is_done(translation: &Translation) -> bool {
    let mut notes = translation.notes.iter();
    notes.all(|note| note.kind != NoteKind::ToDo)
}

fn render(
    target: &NewConfigArgs,
    translation: &Translation,
    checked: &Result<Vec<Warning>, ConfigErrors>,
) -> Result<String, fmt::Error> {
    let (mut text, file) = (String::new(), target.shown());
    if target.file().is_some() {
        let names = translation
            .secrets
            .iter()
            .map(|secret| escape(&secret.name));
        let names: Vec<_> = [file.clone()].into_iter().chain(names).collect();
        writeln!(
            text,
            "Wrote {}, readable only by the owner.\n",
            names.join(", ")
        )?;
    }
    for note in &translation.notes {
        writeln!(text, "{}", escape(&note.to_string()))?;
    }
    // One line for each finding. The whole report shows lines of the file, which may have a token.
    match checked {
        Ok(warnings) => {
            for warning in warnings {
                writeln!(text, "warning: {warning}")?;
            }
            writeln!(text, "ok: the file passes `mqtt-bridge check`")?;
        }
        Err(ConfigErrors(report)) => {
            for (error, remedy) in report.errors_with_remedies() {
                let remedy = remedy.map(|remedy| format!("; {remedy}"));
                writeln!(text, "to do: {error}{}", remedy.unwrap_or_default())?;
            }
        }
    }
    let blocks = escape(&translation.connections.join(", "));
    let start = if target.is_of_service() {
        "Give the new files to the user of the service (`chown mqtt-bridge`), and: systemctl enable --now mqtt-bridge".to_owned()
    } else {
        format!("mqtt-bridge run {file}")
    };
    let next = if is_done(translation) && checked.is_ok() {
        "Next"
    } else {
        "When you have done what is listed as `to do`"
    };
    write!(
        text,
        "\n{next}:\n  \
         1. mqtt-bridge check --connect {file}\n  \
         2. If topics go in both directions, start this and wait for `recording`, or old retained\n     \
            messages can replace newer ones: mqtt-bridge record-values --config {file}\n  \
         3. Remove the `connection` blocks from Mosquitto ({blocks}), and restart it.\n     \
            This bridge uses the same client ids. Do it while the old bridge is connected, because\n     \
            its queue is lost. For one-way topics, there is a way without a gap:\n     \
            see \"Coming from Mosquitto's bridge\".\n  \
         4. {start}\n"
    )?;
    Ok(text)
}
