//! Gives a bridge the file of a world with a two-way route.

use std::path::Path;

use bridge_service::{References, Registry};
use bridge_transport::SessionConfig;

use super::Bridge;
use crate::plan::{TwoWayEdit, TwoWayFile};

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
}
