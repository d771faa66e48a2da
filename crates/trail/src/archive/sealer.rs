//! Brings the records about an archive to the writer of the trail.

use std::sync::Arc;
use std::{fmt, io};

use crate::Trail;
use crate::recorder::{Recorder, TrailThread};
use crate::seal::{ArchiveRecord, ArchiveRecorder, Seal};

/// Opens a trail for writing.
pub type TrailOpener = dyn Fn() -> io::Result<(Trail, TrailThread)> + Send + Sync;

/// Where the records about an archive go.
#[derive(Clone, Default)]
pub(crate) enum Sealer {
    /// The trail is off.
    #[default]
    Off,
    Running(Arc<Recorder>),
    /// This process opens the trail only for an erasure, which fails if that is impossible.
    OnDemand(Arc<TrailOpener>),
}

impl Sealer {
    /// The recorder, if there is one, and the thread if this call has opened the trail.
    pub(crate) fn open(&self) -> io::Result<(Self, Option<TrailThread>)> {
        match self {
            Self::OnDemand(open) => open().map(|(trail, thread)| (trail.sealer(), Some(thread))),
            Self::Off | Self::Running(_) => Ok((self.clone(), None)),
        }
    }
}

impl ArchiveRecorder for Sealer {
    fn seal(&self, segment: u64, seal: Seal) {
        if let Self::Running(recorder) = self {
            recorder.add_archive_records(&[ArchiveRecord::Seal { segment, seal }]);
        }
    }

    fn record(&self, records: &[ArchiveRecord]) -> io::Result<()> {
        let Self::Running(recorder) = self else {
            return Ok(());
        };
        if !recorder.add_archive_records(records) {
            return Err(io::Error::other("the writer of the trail has ended"));
        }
        futures_executor::block_on(recorder.flush(None))
    }
}

impl fmt::Debug for Sealer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sealer").finish_non_exhaustive()
    }
}
