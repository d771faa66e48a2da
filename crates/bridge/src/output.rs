//! Everything that the commands print. Texts of other people are escaped on their way out.

mod export;
mod folder;
pub(crate) mod format;
mod progress;
mod stream;
mod table;
mod text;
pub(crate) mod zone;

pub(crate) use bridge_core::escape::{escape, escape_json, escape_lines};
pub(crate) use export::ExportWriter;
pub(crate) use folder::FolderStatus;
pub(crate) use progress::Progress;
pub(crate) use stream::{
    eprint, fail, ignore_closed_pipe, paint_stderr, paint_stdout, print, print_json, print_raw,
    write_json, write_stdout,
};
pub(crate) use table::{Column, Table};
pub(crate) use text::Text;
pub(crate) use zone::local_times;
