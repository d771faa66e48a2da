//! The one reader of configuration files, secrets and certificates.
//!
//! A path may name anything: a device without end, a pipe without a writer, a mount whose server is
//! gone. So every read has a limit in bytes and in time.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bridge_core::quantity::{show_duration, show_size};
use parking_lot::Mutex;

/// How long a file system may take for one file.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How long the program behind a pipe of the shell may take. It may ask for a passphrase.
const SHELL_TIMEOUT: Duration = Duration::from_secs(60);

/// The threads that did not end in time. Nothing can interrupt them, so a path gets no second one.
static STUCK: Mutex<Vec<(PathBuf, JoinHandle<()>)>> = Mutex::new(Vec::new());

/// A thread that waits for the next read. A running bridge reads its files every second.
static IDLE: Mutex<Option<ReaderThread>> = Mutex::new(None);

/// A thread that asks the file system. It ends when `requests` is dropped.
struct ReaderThread {
    requests: mpsc::SyncSender<Box<dyn FnOnce() + Send>>,
    handle: JoinHandle<()>,
}

impl ReaderThread {
    fn start() -> io::Result<Self> {
        let (requests, requested) = mpsc::sync_channel::<Box<dyn FnOnce() + Send>>(1);
        let thread = thread::Builder::new().name("read-file".to_owned());
        let handle = thread.spawn(move || requested.iter().for_each(|request| request()))?;
        Ok(Self { requests, handle })
    }
}

/// Why a file cannot be used.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ReadFileError {
    #[error("cannot be read: {0}")]
    Io(io::Error),
    #[error("is a directory, not a file")]
    Directory,
    #[error("is a device, a pipe or a socket, not a regular file")]
    Special,
    #[error("cannot be read within {}: its file system or its writer does not answer", show_duration(*.0))]
    TimedOut(Duration),
    #[error("is larger than {}", show_size(*.0))]
    TooLarge(u64),
    #[error("is not valid UTF-8")]
    NotUtf8,
    #[error("is empty")]
    Empty,
    #[error("is not opened for this configuration")]
    Withheld,
}

/// Reads a regular file. Links are followed.
///
/// # Errors
/// It is no regular file, cannot be read within five seconds, or has more than `limit` bytes.
pub fn read(path: &Path, limit: u64) -> Result<Vec<u8>, ReadFileError> {
    inspect(path, move |path| read_blocking(path, limit, false))?
}

/// Like [`read`], for a file on the command line: it may also be a pipe, such as `/dev/stdin`.
///
/// # Errors
/// As for [`read`].
pub fn read_argument(path: &Path, limit: u64) -> Result<Vec<u8>, ReadFileError> {
    let is_of_shell = ["/dev/stdin", "/dev/fd", "/proc/self/fd"].map(|dev| path.starts_with(dev));
    let timeout = if is_of_shell.contains(&true) {
        SHELL_TIMEOUT
    } else {
        TIMEOUT
    };
    within(timeout, path, move |path| read_blocking(path, limit, true))?
}

/// The secret in the content of a file, without the line ends and the empty lines that an editor adds.
///
/// # Errors
/// The content is empty, or is not UTF-8.
pub fn secret_in(content: &[u8]) -> Result<&str, ReadFileError> {
    let text = std::str::from_utf8(content).map_err(|_| ReadFileError::NotUtf8)?;
    // Some editors on Windows begin a file with a byte order mark.
    let text = text.strip_prefix('\u{FEFF}').unwrap_or(text);
    // A space in the line of the secret may be a part of it.
    let end = text.trim_end().len();
    let spaces = text.get(end..).and_then(|rest| rest.find(['\r', '\n']));
    let text = text
        .get(..spaces.map_or(text.len(), |it| end + it))
        .unwrap_or(text);
    let text = text.trim_start_matches(['\r', '\n']);
    (!text.is_empty())
        .then_some(text)
        .ok_or(ReadFileError::Empty)
}

/// Asks the file system about `path`, for at most five seconds.
pub(crate) fn inspect<T: Send + 'static>(
    path: &Path,
    ask: impl FnOnce(&Path) -> T + Send + 'static,
) -> Result<T, ReadFileError> {
    within(TIMEOUT, path, ask)
}

fn within<T: Send + 'static>(
    timeout: Duration,
    path: &Path,
    ask: impl FnOnce(&Path) -> T + Send + 'static,
) -> Result<T, ReadFileError> {
    let lock = || STUCK.lock();
    lock().retain(|(_, thread)| !thread.is_finished());
    if lock().iter().any(|(stuck, _)| stuck == path) {
        return Err(ReadFileError::TimedOut(timeout));
    }
    let ((tell, told), own) = (mpsc::sync_channel(1), path.to_owned());
    let idle = IDLE.lock().take();
    let thread = idle
        .map_or_else(ReaderThread::start, Ok)
        .map_err(ReadFileError::Io)?;
    // The caller may have stopped waiting.
    let request = Box::new(move || drop(tell.send(ask(&own))));
    if thread.requests.send(request).is_ok()
        && let Ok(answer) = told.recv_timeout(timeout)
    {
        *IDLE.lock() = Some(thread);
        return Ok(answer);
    }
    lock().push((path.to_owned(), thread.handle));
    Err(ReadFileError::TimedOut(timeout))
}

fn read_blocking(path: &Path, limit: u64, may_be_pipe: bool) -> Result<Vec<u8>, ReadFileError> {
    // Before it is opened: opening a device can have effects of its own.
    match fs::metadata(path).map_err(ReadFileError::Io)?.file_type() {
        kind if kind.is_file() || (may_be_pipe && kind.is_fifo()) => {}
        kind if kind.is_dir() => return Err(ReadFileError::Directory),
        _ => return Err(ReadFileError::Special),
    }
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(limit + 1).read_to_end(&mut bytes))
        .map_err(ReadFileError::Io)?;
    let fits = u64::try_from(bytes.len()).is_ok_and(|length| length <= limit);
    fits.then_some(bytes).ok_or(ReadFileError::TooLarge(limit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_read_as_editors_save_it() {
        for content in ["a b", "a b\n", "\u{feff}a b\r\n\r\n", "\na b\n \n"] {
            assert_eq!(secret_in(content.as_bytes()).unwrap(), "a b", "{content:?}");
        }
        assert_eq!(secret_in(b" a \n\n").unwrap(), " a ");
        assert!(matches!(secret_in(b"\r\n\n"), Err(ReadFileError::Empty)));
    }

    #[test]
    fn a_file_system_that_hangs_costs_one_thread_until_it_answers_again() {
        let (path, short) = (Path::new("/hanging/mount"), Duration::from_millis(10));
        let (answer, answered) = mpsc::channel::<()>();
        let hung = within(short, path, move |_| answered.recv());
        assert!(matches!(hung, Err(ReadFileError::TimedOut(_))));
        let again = inspect(path, |_| "a second thread");
        assert!(matches!(again, Err(ReadFileError::TimedOut(_))));
        assert!(inspect(Path::new("/another/file"), |_| ()).is_ok());
        drop(answer);
        let began = std::time::Instant::now();
        while inspect(path, |_| ()).is_err() {
            assert!(
                began.elapsed() < SHELL_TIMEOUT,
                "the path is not read again"
            );
            thread::yield_now();
        }
    }
}
