//! Gives a bridge the file of a world with a two-way route.

use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bridge_core::BoxFuture;
use bridge_service::{References, Registry};
use bridge_transport::{SessionConfig, ValuesFile};
use parking_lot::Mutex;

use super::Bridge;
use crate::disk::FreeSpace;
use crate::network::Uplink;
use crate::plan::{TwoWayEdit, TwoWayFile};

/// The contents of the files, by path.
pub(super) type ValuesFiles = Mutex<BTreeMap<PathBuf, Vec<u8>>>;

/// The access of one process to one of these files.
#[derive(Debug)]
struct SimValuesFile {
    path: PathBuf,
    files: Arc<ValuesFiles>,
    space: Arc<FreeSpace>,
    uplink: Arc<Uplink>,
}

impl ValuesFile for SimValuesFile {
    fn path(&self) -> &Path {
        &self.path
    }

    fn read(&self) -> BoxFuture<'_, io::Result<Option<Vec<u8>>>> {
        Box::pin(ready(Ok(self.files.lock().get(&self.path).cloned())))
    }

    fn write(&self, content: Option<Vec<u8>>) -> BoxFuture<'_, io::Result<()>> {
        if self.uplink.is_dead() {
            return Box::pin(pending());
        }
        let mut files = self.files.lock();
        files.remove(&self.path);
        if content.is_some() && self.space.is_full() {
            return Box::pin(ready(Err(io::ErrorKind::StorageFull.into())));
        }
        files.extend(content.map(|bytes| (self.path.clone(), bytes)));
        Box::pin(ready(Ok(())))
    }
}

impl Bridge {
    /// Begins or ends an edit of the file, and reloads it if a process runs.
    pub async fn edit_two_way(&mut self, edit: TwoWayEdit, begins: bool) {
        let file = self.two_way.as_mut().expect("a two-way route");
        let before = file.text();
        file.edit(edit, begins);
        if file.text() != before {
            self.read_two_way_file();
            self.reload_or_force().await;
        }
    }

    /// The present file, in a world with a two-way route.
    pub const fn two_way_file(&self) -> Option<&TwoWayFile> {
        self.two_way.as_ref()
    }

    /// Sets the sessions and routes for the next reload or start.
    pub(super) fn read_two_way_file(&mut self) {
        let Some(file) = &self.two_way else { return };
        let (text, place) = (file.text().into_bytes(), Path::new("bridge.yaml"));
        let config = Registry::default().parse_for(text, place, &References::default());
        let config = config.unwrap_or_else(|errors| panic!("{}", errors.join("\n")));
        let sessions = config.sessions.iter().map(|(name, session)| {
            let session = session.downcast_ref::<SessionConfig>();
            (name.clone(), session.expect("an MQTT session").clone())
        });
        self.sessions = sessions.collect();
        (self.routes, self.session_ids) = (config.routes, config.session_ids);
    }

    /// The file of `session` on the simulated disk.
    pub(super) fn values_file(
        &self,
        session: &SessionConfig,
        uplink: &Arc<Uplink>,
    ) -> Option<Arc<dyn ValuesFile>> {
        Some(Arc::new(SimValuesFile {
            path: session.values_file.as_ref()?.path().to_owned(),
            files: self.values_files.clone(),
            space: self.space.clone(),
            uplink: uplink.clone(),
        }))
    }
}
