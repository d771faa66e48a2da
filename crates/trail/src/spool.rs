//! The actions of commands that work on the data folder.
//!
//! Only the bridge writes the chain and has the signing key, and it may be running. So a command
//! appends its actions to a file of its own in the data folder, which it keeps locked. The bridge
//! moves each file that is not locked into the chain. Until then, readers of actions read these files too.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use parking_lot::Mutex;

use crate::chain_event::OperatorAction;

const EXTENSION: &str = "actions";
/// An action may quote a payload, so nobody outside the group may read it.
const FILE_MODE: u32 = 0o640;
/// How much of a file is read. This is enough for the ids of several million entries.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// The file of this process. It is created for the first action.
#[derive(Debug)]
pub(crate) struct SpoolWriter {
    folder: PathBuf,
    file: Mutex<Option<File>>,
    /// The first error.
    problem: OnceLock<String>,
}

/// What could be read from one or more files.
#[derive(Debug, Default)]
pub(crate) struct SpoolContent {
    pub(crate) parts: Vec<OperatorAction>,
    /// Whether more is left out than half a line at the end.
    pub(crate) is_damaged: bool,
}

impl SpoolWriter {
    pub(crate) fn new(folder: &Path) -> Self {
        Self {
            folder: folder.to_owned(),
            file: Mutex::default(),
            problem: OnceLock::new(),
        }
    }

    /// Returns when the part is on disk.
    pub(crate) fn append(&self, part: &OperatorAction) -> io::Result<()> {
        self.write(part).inspect_err(|error| {
            self.problem.get_or_init(|| error.to_string());
        })
    }

    pub(crate) fn problem(&self) -> Option<String> {
        self.problem.get().cloned()
    }

    fn write(&self, part: &OperatorAction) -> io::Result<()> {
        let mut kept = self.file.lock();
        // After a failed write, the next part goes to a new file, not behind half a line.
        let mut file = match kept.take() {
            Some(file) => file,
            None => self.create(part)?,
        };
        let mut line = serde_json::to_vec(part)?;
        line.push(b'\n');
        file.write_all(&line)?;
        file.sync_data()?;
        *kept = Some(file);
        Ok(())
    }

    fn create(&self, first: &OperatorAction) -> io::Result<File> {
        let name = format!("offline-{}-{}.{EXTENSION}", first.id, first.part);
        let mut options = OpenOptions::new();
        let file = options
            .write(true)
            .create_new(true)
            .mode(FILE_MODE)
            .open(self.folder.join(name))?;
        file.lock()?;
        // The bridge has to read what another user has written. Only root can change the owner.
        let folder = fs::metadata(&self.folder)?;
        if file.metadata()?.uid() != folder.uid() {
            fchown(&file, Some(folder.uid()), Some(folder.gid()))
                .or_else(|_| fchown(&file, None, Some(folder.gid())))?;
        }
        file.set_permissions(Permissions::from_mode(FILE_MODE))?;
        File::open(&self.folder)?.sync_all()?;
        Ok(file)
    }
}

/// The files in the data folder `folder` whose actions are not in the chain yet, the oldest first.
/// An empty file may not be locked yet, and is left out.
///
/// # Errors
/// The folder cannot be read.
pub fn offline_action_files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut paths = Vec::new();
    for entry in entries {
        let (entry, is_spool) = (entry?, |file: fs::Metadata| {
            file.is_file() && file.len() > 0
        });
        let path = entry.path();
        if path.extension() == Some(EXTENSION.as_ref()) && entry.metadata().is_ok_and(is_spool) {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}

/// The parts in all files of `folder`.
pub(crate) fn read_all(folder: &Path) -> io::Result<SpoolContent> {
    let mut all = SpoolContent::default();
    for path in offline_action_files(folder)? {
        match File::open(path) {
            // The bridge has just moved it into the chain.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            file => {
                let content = read(&file?)?;
                all.parts.extend(content.parts);
                all.is_damaged |= content.is_damaged;
            }
        }
    }
    Ok(all)
}

/// The parts in the file at `path`; `None` while its command runs.
pub(crate) fn read_finished(path: &Path) -> io::Result<Option<SpoolContent>> {
    let file = File::open(path)?;
    match file.try_lock_shared() {
        Ok(()) => read(&file).map(Some),
        Err(fs::TryLockError::WouldBlock) => Ok(None),
        Err(fs::TryLockError::Error(error)) => Err(error),
    }
}

fn read(file: &File) -> io::Result<SpoolContent> {
    let (mut content, mut bytes) = (SpoolContent::default(), Vec::new());
    content.is_damaged =
        file.take(MAX_FILE_BYTES).read_to_end(&mut bytes)? as u64 == MAX_FILE_BYTES;
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        if let Ok(mut part) = serde_json::from_slice::<OperatorAction>(line) {
            // Whoever can write the folder can write such a file, so it never counts as a token.
            (part.actor.offline, part.actor.role, part.actor.peer) = (true, None, None);
            content.parts.push(part);
        } else {
            // A command that was killed can leave half a line. Its action then has no end.
            content.is_damaged |= line.ends_with(b"\n");
        }
    }
    Ok(content)
}
