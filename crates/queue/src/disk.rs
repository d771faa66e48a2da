//! The file system operations that the journal uses. They are traits, so that a test can use a disk
//! that tears writes, fills up and loses data.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fmt, io};

use rustix::io::retry_on_intr;

pub(crate) mod head;
pub(crate) mod lock;
pub(crate) mod reserve;

/// The mode of a new file: nobody outside the group may read payloads. The umask may restrict it
/// further.
pub(crate) const FILE_MODE: u32 = 0o640;
/// The mode of a new folder.
const FOLDER_MODE: u32 = 0o750;

/// The folder operations of the journal.
pub(crate) trait FileSystem: Send + Sync + fmt::Debug {
    /// Creates the folder and its parents if they are missing, and makes this durable.
    fn create_folder(&self, folder: &Path) -> io::Result<()>;
    /// The names of the files in `folder`; empty if the folder does not exist.
    fn list(&self, folder: &Path) -> io::Result<Vec<String>>;
    /// Creates a new file. It is an error if the file exists.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;
    fn open(&self, path: &Path, access: OpenMode) -> io::Result<Arc<dyn DiskFile>>;
    fn remove(&self, path: &Path) -> io::Result<()>;
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Makes creations, removals and renames in `folder` durable.
    fn sync_folder(&self, folder: &Path) -> io::Result<()>;
    /// Locks the folder of the lock file at `path` until the lock is dropped. If another process
    /// has the lock, the error is [`io::ErrorKind::WouldBlock`].
    fn lock(&self, path: &Path) -> io::Result<Box<dyn LockGuard>>;
}

/// Whether a file is opened for reading or for writing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OpenMode {
    Read,
    Write,
}

/// The file operations of the journal.
pub(crate) trait DiskFile: Send + Sync + fmt::Debug {
    fn len(&self) -> io::Result<u64>;
    /// Fills `buffer`. If the file ends earlier, the error is [`io::ErrorKind::UnexpectedEof`].
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
    /// The end of the last data within the first `limit` bytes. A hole may follow, if the file
    /// system reports holes.
    fn data_end(&self, limit: u64) -> io::Result<u64> {
        Ok(self.len()?.min(limit))
    }
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    fn truncate(&self, len: u64) -> io::Result<()>;
    /// Makes everything written so far durable, including the length.
    fn sync(&self) -> io::Result<()>;
    /// Reserves `len` bytes of space in the file system.
    fn allocate(&self, len: u64) -> io::Result<()>;
}

/// A lock that is held until this value is dropped.
pub(crate) trait LockGuard: Send + Sync + fmt::Debug {}

/// A callback that receives the duration of each sync of a file. The threads of the journal call
/// it, so it must not block.
pub type OnSync = Arc<dyn Fn(Duration) + Send + Sync>;

/// The file system of the machine.
#[derive(Clone, Default)]
pub(crate) struct RealFileSystem {
    pub(crate) on_sync: Option<OnSync>,
}

impl fmt::Debug for RealFileSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RealDisk")
    }
}

impl RealFileSystem {
    fn file(&self, file: fs::File) -> Arc<dyn DiskFile> {
        let disk = self.clone();
        Arc::new(RealFile { file, disk })
    }
}

impl FileSystem for RealFileSystem {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        if folder.is_dir() {
            return Ok(());
        }
        let parent = folder.parent().filter(|it| !it.as_os_str().is_empty());
        let parent = parent.unwrap_or(Path::new("."));
        self.create_folder(parent)?;
        match fs::DirBuilder::new().mode(FOLDER_MODE).create(folder) {
            // Another process has just created the folder.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && folder.is_dir() => {}
            made => made?,
        }
        self.sync_folder(parent)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        let entries = match fs::read_dir(folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry?;
            let kind = entry.file_type()?;
            // A symbolic link counts as a file: somebody may have moved the file to another disk.
            let links_to_file = || fs::metadata(entry.path()).is_ok_and(|it| it.is_file());
            let is_file = kind.is_file() || (kind.is_symlink() && links_to_file());
            if let (true, Ok(name)) = (is_file, entry.file_name().into_string()) {
                names.push(name);
            }
        }
        Ok(names)
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options
            .read(true)
            .write(true)
            .create_new(true)
            .mode(FILE_MODE);
        Ok(self.file(options.open(path)?))
    }

    fn open(&self, path: &Path, access: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true).write(access == OpenMode::Write);
        Ok(self.file(open_plain(&mut options, path)?))
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        fs::File::open(folder)?.sync_all()
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn LockGuard>> {
        Ok(Box::new(lock::Locks::take(path)?))
    }
}

/// Opens a regular file. Without this check, opening a named pipe could block for ever.
pub(crate) fn open_plain(options: &mut OpenOptions, path: &Path) -> io::Result<fs::File> {
    let flags = rustix::fs::OFlags::NONBLOCK.bits().cast_signed();
    let file = options.custom_flags(flags).open(path)?;
    if file.metadata()?.is_file() {
        Ok(file)
    } else {
        Err(io::Error::other("this is not a regular file"))
    }
}

#[derive(Debug)]
struct RealFile {
    file: fs::File,
    disk: RealFileSystem,
}

impl DiskFile for RealFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_exact_at(buffer, offset)
    }

    fn data_end(&self, limit: u64) -> io::Result<u64> {
        use rustix::fs::{SeekFrom, seek};
        use rustix::io::Errno;
        let mut end = 0;
        while end < limit {
            // Moving the file position is harmless, because every read and write passes its own
            // offset.
            let data = match seek(&self.file, SeekFrom::Data(end)) {
                Ok(data) => data,
                Err(Errno::NXIO) => return Ok(end),
                Err(_) => return Ok(self.len()?.min(limit)),
            };
            if data >= limit {
                return Ok(end);
            }
            match seek(&self.file, SeekFrom::Hole(data)) {
                Ok(hole) if hole > end => end = hole,
                _ => return Ok(self.len()?.min(limit)),
            }
        }
        Ok(end.min(limit))
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    fn truncate(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn sync(&self) -> io::Result<()> {
        let began = Instant::now();
        // fdatasync also makes the length durable, because the length is needed to read the data.
        self.file.sync_data()?;
        if let Some(on_sync) = &self.disk.on_sync {
            on_sync(began.elapsed());
        }
        Ok(())
    }

    fn allocate(&self, len: u64) -> io::Result<()> {
        let flags = rustix::fs::FallocateFlags::empty();
        match retry_on_intr(|| rustix::fs::fallocate(&self.file, flags, 0, len)) {
            // Some file systems cannot reserve space; writing zeros takes the same space.
            Err(rustix::io::Errno::OPNOTSUPP) => {
                let zeros = vec![0_u8; 64 << 10];
                let mut offset = 0;
                while offset < len {
                    self.file.write_all_at(&zeros, offset)?;
                    offset += zeros.len() as u64;
                }
                Ok(())
            }
            result => Ok(result?),
        }
    }
}

/// Whether the error means that the disk or the quota is full.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}

/// The folders and files of a store.
#[derive(Debug, Clone)]
pub(crate) struct FolderLayout {
    root: PathBuf,
}

impl FolderLayout {
    pub(crate) fn new(root: &Path) -> Self {
        Self { root: root.into() }
    }

    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    pub(crate) fn journal(&self) -> PathBuf {
        self.root.join("journal")
    }

    pub(crate) fn quarantine(&self) -> PathBuf {
        self.root.join("quarantine")
    }

    pub(crate) fn lock(&self) -> PathBuf {
        self.root.join("lock")
    }

    pub(crate) fn reserve(&self) -> PathBuf {
        self.root.join("reserve")
    }

    pub(crate) fn retained(&self) -> PathBuf {
        self.root.join("retained-records")
    }

    pub(crate) fn retained_draft(&self) -> PathBuf {
        self.retained().with_extension("draft")
    }

    pub(crate) fn retained_of_0_2(&self) -> PathBuf {
        self.root.join("retained")
    }

    pub(crate) fn head(&self) -> PathBuf {
        self.root.join("head")
    }

    /// The beginning of the next segment, written in advance. Its name is not that of a segment, so
    /// the bridge does not read it at the start.
    pub(crate) fn next(&self) -> PathBuf {
        self.journal().join("next")
    }

    pub(crate) fn segment(&self, first_seq: u64) -> PathBuf {
        crate::format::segment::path(&self.journal(), first_seq)
    }
}

/// Makes the file `place` with what `write` writes, durably. A file with this name is always complete,
/// because it is written as a draft and then renamed.
pub(crate) fn replace_file(
    disk: &dyn FileSystem,
    place: &Path,
    write: impl FnOnce(&dyn DiskFile) -> io::Result<()>,
) -> io::Result<Arc<dyn DiskFile>> {
    let draft = place.with_extension("draft");
    match disk.remove(&draft) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let file = disk.create(&draft)?;
    write(&*file)?;
    file.sync()?;
    disk.rename(&draft, place)?;
    disk.sync_folder(place.parent().unwrap_or(place))?;
    Ok(file)
}
