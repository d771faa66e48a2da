//! The journal on disk during a move.
//!
//! As long as a move is not complete, the data folder has a folder `moving`. Its file `copy` names
//! the copy in the database. The place of the journal says what counts:
//!
//! | the journal is in | what counts | the other one |
//! |---|---|---|
//! | `journal`, where the bridge looks for it | the journal | the copy in the database is deleted |
//! | `moving/journal` | the copy in the database | this journal is deleted |

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::bail;
use tokio::time::sleep;

/// How many times this tries to lock the folder. A process that only looks who uses the folder also
/// locks it for an instant.
const TRIES: u32 = 100;
const PAUSE: Duration = Duration::from_millis(10);

/// A move that is not complete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MigrationRecord {
    /// Chosen for each move. The names of the copy in the database contain it.
    pub(super) id: String,
    /// The database.
    pub(super) place: String,
}

/// The data folder.
#[derive(Debug)]
pub(super) struct MigrationFolder {
    data: PathBuf,
    /// Locked from the moment at which the journal was closed.
    lock: Option<File>,
}

impl MigrationFolder {
    pub(super) fn new(data: &Path) -> Self {
        Self {
            data: data.to_owned(),
            lock: None,
        }
    }

    /// The folder for the move. Like a data folder, it can have a journal.
    pub(super) fn moving(&self) -> PathBuf {
        self.data.join("moving")
    }

    fn file(&self) -> PathBuf {
        self.moving().join("copy")
    }

    /// The move that is not complete, if there is one.
    pub(super) fn begun(&self) -> io::Result<Option<MigrationRecord>> {
        let text = match fs::read_to_string(self.file()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            text => text?,
        };
        // If the file is incomplete, the database was not changed yet.
        let lines = text
            .strip_suffix('\n')
            .and_then(|text| text.split_once('\n'));
        Ok(lines.map(|(id, place)| MigrationRecord {
            id: id.to_owned(),
            place: place.to_owned(),
        }))
    }

    /// Call this before the database is changed.
    pub(super) fn begin(&self, begun: &MigrationRecord) -> io::Result<()> {
        let moving = self.moving();
        DirBuilder::new()
            .recursive(true)
            .mode(0o750)
            .create(&moving)?;
        let mut file = File::create(self.file())?;
        file.write_all(format!("{}\n{}\n", begun.id, begun.place).as_bytes())?;
        file.sync_all()?;
        sync(&moving)?;
        sync(&self.data)
    }

    /// Whether the journal counts, and not the copy in the database.
    pub(super) fn has_journal(&self) -> io::Result<bool> {
        Ok(!self.moving().join("journal").try_exists()?)
    }

    /// From now on, the copy in the database counts. The journal has to be closed.
    pub(super) async fn set_journal_aside(&mut self) -> anyhow::Result<()> {
        self.lock().await?;
        self.forget_head()?;
        fs::rename(self.data.join("journal"), self.moving().join("journal"))?;
        sync(&self.moving())?;
        sync(&self.data)?;
        Ok(())
    }

    /// From now on, the journal counts that is in the folder for the move. The journal that it
    /// replaces has to be empty, and both have to be closed.
    pub(super) async fn put_journal_in_place(&mut self) -> anyhow::Result<()> {
        self.lock().await?;
        self.forget_head()?;
        fs::remove_dir_all(self.data.join("journal"))?;
        fs::rename(self.moving().join("journal"), self.data.join("journal"))?;
        sync(&self.data)?;
        sync(&self.moving())?;
        Ok(())
    }

    /// The move is complete.
    pub(super) fn end(&self) -> io::Result<()> {
        let moving = self.moving();
        if !moving.try_exists()? {
            return Ok(());
        }
        // First this file: without it, the rest of the folder has no meaning after a crash.
        match fs::remove_file(self.file()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            removed => removed?,
        }
        sync(&moving)?;
        fs::remove_dir_all(moving)
    }

    /// Keeps bridges away after the journal was closed.
    async fn lock(&mut self) -> anyhow::Result<()> {
        let lock = File::options()
            .read(true)
            .write(true)
            .open(self.data.join("lock"))?;
        for _ in 0..TRIES {
            match lock.try_lock() {
                Ok(()) => {
                    self.lock.replace(lock);
                    return Ok(());
                }
                Err(TryLockError::WouldBlock) => sleep(PAUSE).await,
                Err(TryLockError::Error(error)) => return Err(error.into()),
            }
        }
        bail!("a bridge was started with it in the meantime; stop it first")
    }

    /// The head says which records the journal has. The next journal has others, and needs no head.
    fn forget_head(&self) -> io::Result<()> {
        match fs::remove_file(self.data.join("head")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }
}

/// Makes creations, removals and renames in a folder durable.
fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

#[cfg(test)]
mod tests {
    use bridge_queue::{Journal, JournalOptions};

    use super::*;

    fn open(folder: &Path) -> Journal {
        let (journal, report) = Journal::open(folder, JournalOptions::default()).unwrap();
        assert!(report.is_clean(), "{report:?}");
        journal
    }

    #[tokio::test]
    async fn the_journal_counts_only_in_its_own_place() {
        let data = tempfile::tempdir().unwrap();
        let begun = MigrationRecord {
            id: "1".to_owned(),
            place: "PostgreSQL at db".to_owned(),
        };
        open(data.path()).close();
        let mut folder = MigrationFolder::new(data.path());
        folder.begin(&begun).unwrap();
        assert_eq!(folder.begun().unwrap(), Some(begun.clone()));
        assert!(folder.has_journal().unwrap());

        folder.set_journal_aside().await.unwrap();
        assert!(!folder.has_journal().unwrap());
        folder.end().unwrap();
        assert_eq!(folder.begun().unwrap(), None);
        drop(folder);

        open(data.path()).close();
        let mut folder = MigrationFolder::new(data.path());
        open(&folder.moving()).close();
        folder.begin(&begun).unwrap();
        assert!(!folder.has_journal().unwrap());
        folder.put_journal_in_place().await.unwrap();
        assert!(folder.has_journal().unwrap());
        folder.end().unwrap();
        drop(folder);
        open(data.path()).close();
    }
}
