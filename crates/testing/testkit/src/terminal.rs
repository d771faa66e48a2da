//! A pseudo-terminal, for programs that behave differently on a terminal.

use std::fs::File;
use std::io;

use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

/// Opens a terminal of this size. Returns the end to read what is shown, and the end for the
/// program.
///
/// When the program's end is closed, reading the other end fails with EIO instead of returning
/// end of file.
///
/// # Errors
///
/// Fails if the system has no free pseudo-terminal, or if its device cannot be opened.
pub fn open_terminal(rows: u16, columns: u16) -> io::Result<(File, File)> {
    let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY)?;
    grantpt(&terminal)?;
    unlockpt(&terminal)?;
    let name = ptsname(&terminal, Vec::new())?;
    let size = Winsize {
        ws_row: rows,
        ws_col: columns,
        ws_xpixel: 0,
        ws_ypixel: 0,
    };
    tcsetwinsize(&terminal, size)?;
    let mut options = File::options();
    let program = options
        .read(true)
        .write(true)
        .open(name.to_string_lossy().as_ref())?;
    Ok((File::from(terminal), program))
}
