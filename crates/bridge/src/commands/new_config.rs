//! Where `init` and `import` put a new configuration. They never overwrite a file.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _, chown};
use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, anyhow};
use bridge_config::{ConfigErrors, SourceFile, Warning};
use clap::Args;

use crate::output;
use crate::registry::registry;

/// The group of the system service. The package creates it in `/etc/group`.
const SERVICE_GROUP: &str = "mqtt-bridge";

/// The option that names the new file.
#[derive(Debug, Args)]
pub(crate) struct NewConfigArgs {
    /// The file to write, which must not exist; `-` is the standard output
    #[arg(long, short, value_name = "FILE", default_value = "bridge.yaml")]
    output: PathBuf,
}

impl NewConfigArgs {
    /// `None` for the standard output.
    pub(crate) fn file(&self) -> Option<&Path> {
        Some(self.output.as_path()).filter(|path| *path != Path::new("-"))
    }

    /// The name of the file, for the commands that are suggested to the user.
    pub(crate) fn shown(&self) -> String {
        self.file().map_or_else(
            || "FILE".to_owned(),
            |file| output::escape(&file.display().to_string()),
        )
    }

    /// Whether the file is one of a system service.
    pub(crate) fn is_of_service(&self) -> bool {
        let absolute = self.file().and_then(|file| path::absolute(file).ok());
        absolute.is_some_and(|file| file.starts_with("/etc"))
    }

    /// The value of `data_dir`. Outside of `/etc`, two files in one folder do not get the same one.
    pub(crate) fn data_dir(&self) -> String {
        if self.is_of_service() {
            "/var/lib/mqtt-bridge".to_owned()
        } else {
            format!("./{}-data", self.stem())
        }
    }

    /// The name of the file without its extension.
    pub(crate) fn stem(&self) -> String {
        let stem = self.file().and_then(Path::file_stem);
        stem.map_or("bridge".into(), |stem| stem.to_string_lossy())
            .into_owned()
    }

    /// Checks `text` as `mqtt-bridge check` would check the file.
    pub(crate) fn check(&self, text: &str) -> Result<Vec<Warning>, ConfigErrors> {
        let source = SourceFile::decode(self.output.display().to_string(), text.into())?;
        Ok(registry().load_for(source, &self.output)?.1)
    }

    /// Writes `text`, and the files `beside` it with their names and contents. Either all files are
    /// created or none. Only their owner can read those beside it, and with `is_secret` also `text`.
    pub(crate) fn write(
        &self,
        text: &str,
        beside: &[(&str, &str)],
        is_secret: bool,
    ) -> anyhow::Result<()> {
        let Some(file) = self.file() else {
            return output::print(text).map(drop);
        };
        let others = beside
            .iter()
            .map(|(name, text)| (file.with_file_name(name), *text, true));
        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        let mut created = Vec::new();
        for (path, text, is_secret) in [(file.to_owned(), text, is_secret)]
            .into_iter()
            .chain(others)
        {
            options.mode(if is_secret { 0o600 } else { 0o666 });
            let written = options.open(&path).and_then(|mut file| {
                created.push(path.clone());
                file.write_all(text.as_bytes())?;
                file.sync_all()
            });
            let Err(why) = written else { continue };
            let mut message = match why.kind() {
                ErrorKind::AlreadyExists => {
                    format!(
                        "{} already exists; remove it, or choose another file with --output",
                        path.display()
                    )
                }
                _ => format!("cannot write {}: {why}", path.display()),
            };
            for path in created {
                if let Err(why) = fs::remove_file(&path) {
                    message = format!(
                        "{message}; {} is incomplete, and cannot be removed: {why}",
                        path.display()
                    );
                }
            }
            return Err(anyhow!(message));
        }
        Ok(())
    }

    /// Prints text for the user, so that it does not mix with the configuration.
    pub(crate) fn report(&self, text: &str) -> anyhow::Result<()> {
        match self.file() {
            Some(_) => output::print(text).map(drop),
            None => output::eprint(text),
        }
    }
}

/// Lets the group of the system service read the secret at `path`.
pub(crate) fn share_with_service(path: &Path) -> anyhow::Result<()> {
    let groups = fs::read_to_string("/etc/group").context("cannot read /etc/group")?;
    let id = groups.lines().find_map(|line| {
        let fields = line.strip_prefix(SERVICE_GROUP)?.strip_prefix(':')?;
        fields.split(':').nth(1)?.parse().ok()
    });
    let id = id.with_context(|| format!("there is no group {SERVICE_GROUP}"))?;
    chown(path, None, Some(id))?;
    Ok(fs::set_permissions(path, Permissions::from_mode(0o640))?)
}
