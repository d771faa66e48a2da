//! The sections `archive` of the bridge and of its routes. All of them describe the same archive.

use bridge_config::Cursor;
use bridge_core::quantity::show_duration;
use bridge_runtime::ArchivePolicy;
use bridge_trail::{ArchiveSection, TrailRetention};

/// Collects the sections.
#[derive(Default)]
pub(super) struct ArchiveSections<'a> {
    is_for_bridge: bool,
    sections: Vec<(ArchiveSection, Cursor<'a>)>,
}

impl<'a> ArchiveSections<'a> {
    /// Begins with the section of the bridge.
    pub(super) fn new(root: &Cursor<'a>, fields: Option<ArchiveSection>) -> Self {
        let mut all = Self::default();
        all.is_for_bridge = all.add(root, fields);
        all
    }

    /// Adds the section of a route. Events are archived only if their route says so, because they
    /// repeat the dead letters of routes that may have `archive: off`.
    pub(super) fn policy(
        &mut self,
        route: &Cursor<'a>,
        fields: Option<ArchiveSection>,
        takes_events: bool,
    ) -> ArchivePolicy {
        let is_on = self.add(route, fields);
        if self.is_for_bridge && (is_on || !(route.has("archive") || takes_events)) {
            ArchivePolicy::Bridge
        } else if is_on {
            ArchivePolicy::Route
        } else {
            ArchivePolicy::Off
        }
    }

    /// Returns whether `owner` has a section that is not `off`.
    fn add(&mut self, owner: &Cursor<'a>, fields: Option<ArchiveSection>) -> bool {
        let section = fields.filter(|_| owner.has("archive"));
        let is_on = section.is_some();
        self.sections
            .extend(section.map(|it| (it, owner.at("archive"))));
        is_on
    }

    /// How much the archive keeps; `None` if there is none.
    pub(super) fn retention(&self, has_trail: bool) -> Option<TrailRetention> {
        let (_, first) = self.sections.first()?;
        if !has_trail {
            first.error(
                "the archive needs the trail, which says what became of its messages",
                "remove `trail: off`, or remove `archive`",
            );
        }
        Some(TrailRetention {
            keep: self.agreed("keep", |it| it.keep)?,
            max_bytes: self.agreed("max_bytes", |it| it.max_bytes)?,
        })
    }

    /// The value of a field in the sections that have it, or else its default.
    fn agreed<T: PartialEq>(&self, name: &str, value: fn(&ArchiveSection) -> T) -> Option<T> {
        let mut given = self
            .sections
            .iter()
            .filter(|(_, section)| section.has(name));
        let (first, first_section) = given.next().or(self.sections.first())?;
        for (_, section) in given.filter(|(other, _)| value(other) != value(first)) {
            section.at(name).error(
                format_args!(
                    "a bridge has one archive, and its `{name}` is already {}",
                    first_section.at(name).shown()
                ),
                "use the same value, or leave this one out",
            );
        }
        Some(value(first))
    }
}

/// A block of the archive is verified only while the trail has its record. Only with a signed trail does that
/// stop a resend.
pub(super) fn warn_of_short_trail(
    section: &Cursor<'_>,
    trail: &TrailRetention,
    archive: &TrailRetention,
) {
    if section.has("signing_key") && trail.keep < archive.keep {
        let [shorter, longer] = [trail.keep, archive.keep].map(show_duration);
        section.key("keep").warn(
            format_args!(
                "the signed trail is kept for {shorter} and the archive for {longer}, so older messages are unverified, and their resend needs `--unverified`"
            ),
            &format!("set `trail.keep` to {longer}, or lower `archive.keep`"),
        );
    }
}
