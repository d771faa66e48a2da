//! The sessions, routes and bindings of a world whose configuration changes, and the edits that
//! change them.

use std::collections::BTreeSet;
use std::fmt;

use bridge_runtime::OnRemoved;
use serde::{Deserialize, Serialize};

use super::{DESTINATIONS, SOURCE};
use crate::broker::matches;

/// The topics at the source.
pub const TOPICS: [&str; 4] = ["t/a/x", "t/a/y", "t/b/x", "t/b/y"];
const PORT: u16 = 1883;
/// The lists of filters that a route can have. The filters in one list do not overlap.
const FILTERS: [&[&str]; 13] = [
    &["t/#"],
    &["t/+/+"],
    &["t/a/#", "t/b/#"],
    &["t/a/#", "t/b/x"],
    &["t/a/#"],
    &["t/b/#"],
    &["t/+/x"],
    &["t/+/y"],
    &["t/a/x", "t/b/y"],
    &["t/a/x"],
    &["t/a/y"],
    &["t/b/x"],
    &["t/b/y"],
];

/// One version of the configuration file. It also remembers the parts that were removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound(deserialize = "'de: 'static"))]
pub struct Layout {
    /// The sessions. Routes and bindings refer to them by their index.
    pub sessions: Vec<LayoutSession>,
    /// The routes. A route is in the file if one of its bindings is.
    pub routes: Vec<LayoutRoute>,
    /// Whether sessions that nothing uses stay in the file.
    keeps_unused: bool,
    /// The number of edits so far. New names end with it.
    version: usize,
}

/// The name of a session, a route or a binding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LayoutName {
    /// The name in the file.
    pub now: String,
    /// The name before the last rename.
    former: Option<String>,
    /// Whether the file has `renamed_from`.
    is_declared: bool,
}

/// A session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LayoutSession {
    /// Its name.
    pub name: LayoutName,
    /// The host of its broker.
    pub host: &'static str,
    /// The port of its broker. A simulated broker listens at every port.
    pub port: u16,
    /// Its client id.
    pub client_id: String,
}

/// A route.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound(deserialize = "'de: 'static"))]
pub struct LayoutRoute {
    /// Its name.
    pub name: LayoutName,
    /// The index of the session that it reads from.
    pub source: usize,
    /// Its topic filters.
    #[serde(deserialize_with = "super::scenario::leak")]
    pub filters: &'static [&'static str],
    /// Its bindings, including the removed ones.
    pub bindings: Vec<LayoutBinding>,
}

/// A binding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LayoutBinding {
    /// Its name.
    pub name: LayoutName,
    /// The first level of its topics at the destination. No edit changes it, so it stands for the
    /// final receiver. Routes with the same receiver never take the same topic.
    pub receiver: &'static str,
    /// The index of the session that it sends to.
    pub sink: usize,
    /// What happens to its queue when it is removed.
    pub on_removed: OnRemoved,
    /// Whether it is missing in the file.
    pub is_removed: bool,
}

/// How something gets another name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Renaming {
    /// Whether the file says `renamed_from`.
    pub declared: bool,
    /// Whether it gets its former name again, if it has one.
    pub back: bool,
}

/// An edit of the configuration file. An edit that is not possible changes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Edit {
    /// A binding gets another name.
    RenameBinding(Renaming),
    /// A route gets another name.
    RenameRoute(Renaming),
    /// A session gets another name. It needs no `renamed_from`.
    RenameSession {
        /// Whether it gets its former name again, if it has one.
        back: bool,
        /// Whether its client id changes with the name.
        changes_id: bool,
    },
    /// A route reads from another session to the same broker, which may be new.
    Move,
    /// A new route with the same bindings takes over some topics of a route.
    Split,
    /// A route gets other filters that take at least the same topics.
    Widen,
    /// A route gets other filters that take fewer topics.
    Narrow,
    /// A binding is removed, and its route with the last one.
    Remove,
    /// A removed binding is added again.
    Restore,
}

impl LayoutName {
    fn new(now: impl Into<String>) -> Self {
        Self {
            now: now.into(),
            former: None,
            is_declared: false,
        }
    }

    /// The value of `renamed_from`.
    pub fn renamed_from(&self) -> Option<&str> {
        self.former.as_deref().filter(|_| self.is_declared)
    }

    fn rename(&mut self, how: Renaming, version: usize) {
        let new = self.former.take().filter(|_| how.back);
        let new = new.unwrap_or_else(|| format!("{}-{version}", stem(&self.now)));
        self.former = Some(std::mem::replace(&mut self.now, new));
        self.is_declared = how.declared;
    }
}

/// The part of a name that no rename changes. For a binding, this is its receiver.
pub fn stem(name: &str) -> &str {
    name.split('-').next().unwrap_or(name)
}

fn topics_of(filters: &[&str]) -> BTreeSet<&'static str> {
    let taken = |topic: &&str| filters.iter().any(|filter| matches(filter, topic));
    TOPICS.into_iter().filter(taken).collect()
}

/// Chooses one of `all`, and leaves the rest of `choice` for the next call.
fn choose<T>(all: impl IntoIterator<Item = T>, choice: &mut usize) -> Option<T> {
    let mut all: Vec<_> = all.into_iter().collect();
    let index = choice.checked_rem(all.len())?;
    *choice /= all.len();
    Some(all.swap_remove(index))
}

impl LayoutRoute {
    /// The bindings that are in the file.
    pub fn present(&self) -> impl Iterator<Item = &LayoutBinding> {
        self.bindings.iter().filter(|binding| !binding.is_removed)
    }
}

impl Layout {
    /// A first version with one route for each entry of `routes`. An entry has a number that
    /// chooses the filters and the session, and the receivers with their `on_removed`.
    pub(super) fn new(routes: Vec<(usize, Vec<(&'static str, OnRemoved)>)>) -> Self {
        let hosts = [("in", SOURCE), ("other", SOURCE)];
        let hosts = hosts.into_iter().chain(DESTINATIONS.map(|one| (one, one)));
        let sessions = hosts.map(|(name, host)| LayoutSession {
            name: LayoutName::new(name),
            host,
            port: PORT,
            client_id: name.to_owned(),
        });
        let mut sinks = [2, 3].into_iter().cycle();
        let routes = routes.into_iter().zip(["first", "second"]);
        let routes = routes.map(|((choice, receivers), name)| {
            let bindings = receivers.into_iter().zip(&mut sinks);
            let bindings = bindings.map(|((receiver, on_removed), sink)| LayoutBinding {
                name: LayoutName::new(receiver),
                receiver,
                sink,
                on_removed,
                is_removed: false,
            });
            LayoutRoute {
                name: LayoutName::new(name),
                source: choice % 2,
                // These lists have several topics.
                filters: FILTERS[choice / 2 % 9],
                bindings: bindings.collect(),
            }
        });
        Self {
            sessions: sessions.collect(),
            routes: routes.collect(),
            keeps_unused: false,
            version: 0,
        }
    }

    /// The routes that are in the file.
    pub fn present(&self) -> impl Iterator<Item = &LayoutRoute> {
        let routes = self.routes.iter();
        routes.filter(|route| route.present().next().is_some())
    }

    fn uses(&self, session: usize) -> bool {
        self.present().any(|route| {
            route.source == session || route.present().any(|binding| binding.sink == session)
        })
    }

    /// The sessions that are in the file.
    pub fn present_sessions(&self) -> impl Iterator<Item = &LayoutSession> {
        let sessions = self.sessions.iter().enumerate();
        let present = sessions.filter(|(index, _)| self.keeps_unused || self.uses(*index));
        present.map(|(_, session)| session)
    }

    /// The index of the route that takes a topic to a receiver.
    pub fn route_for(&self, receiver: &str, topic: &str) -> Option<usize> {
        self.routes.iter().position(|route| {
            route.present().any(|binding| binding.receiver == receiver)
                && route.filters.iter().any(|filter| matches(filter, topic))
        })
    }

    /// The next version. `choice` selects what is edited. With `cleans_up`, the editor also deletes
    /// old `renamed_from` lines, and sessions that nothing uses any more.
    pub(super) fn edited(&self, edit: Edit, choice: usize, cleans_up: bool) -> Self {
        let mut next = self.clone();
        next.version += 1;
        next.keeps_unused = !cleans_up;
        // Two `renamed_from` lines of different times would together name a binding that never existed.
        if cleans_up || matches!(edit, Edit::RenameBinding(_) | Edit::RenameRoute(_)) {
            let names = next.routes.iter_mut().flat_map(|route| {
                let bindings = route.bindings.iter_mut().map(|binding| &mut binding.name);
                bindings.chain([&mut route.name])
            });
            for name in names {
                name.is_declared = false;
            }
        }
        next.edit(edit, choice);
        next
    }

    fn edit(&mut self, edit: Edit, mut choice: usize) -> Option<()> {
        let (choice, version) = (&mut choice, self.version);
        let bindings = self.routes.iter().enumerate().flat_map(|(index, route)| {
            let all = route.bindings.iter().enumerate();
            let fitting = all.filter(|(_, one)| one.is_removed == (edit == Edit::Restore));
            fitting.map(move |(binding, _)| (index, binding))
        });
        let bindings: Vec<_> = bindings.collect();
        let is_last = bindings.len() == 1;
        let (index, binding) = choose(bindings, choice)?;
        let route = self.routes[index].clone();
        let topics = topics_of(route.filters);
        match edit {
            Edit::RenameBinding(how) => {
                let binding = &mut self.routes[index].bindings[binding];
                binding.name.rename(how, version);
                // With another address too, only `renamed_from` tells the bridge of the rename.
                if how.declared && choose([true, false], choice)? {
                    let (old, name) = (&self.sessions[binding.sink], format!("out{version}"));
                    binding.sink = self.sessions.len();
                    self.sessions.push(LayoutSession {
                        name: LayoutName::new(&name),
                        host: old.host,
                        port: old.port + 1,
                        client_id: name,
                    });
                }
            }
            Edit::RenameRoute(how) => self.routes[index].name.rename(how, version),
            Edit::RenameSession { back, changes_id } => {
                let session = choose([route.source, route.bindings[binding].sink], choice)?;
                let session = &mut self.sessions[session];
                let declared = false;
                session.name.rename(Renaming { declared, back }, version);
                if changes_id {
                    session.client_id.clone_from(&session.name.now);
                }
            }
            Edit::Move => {
                let new = self.sessions.len();
                let others = (0..new)
                    .filter(|other| *other != route.source && self.sessions[*other].host == SOURCE);
                self.routes[index].source = choose(others.chain([new]), choice)?;
                if self.routes[index].source == new {
                    let name = format!("new{version}");
                    self.sessions.push(LayoutSession {
                        name: LayoutName::new(&name),
                        host: SOURCE,
                        port: PORT,
                        client_id: name,
                    });
                }
            }
            Edit::Split => {
                let pairs = FILTERS.iter().flat_map(|a| FILTERS.map(|b| (*a, b)));
                let halves = pairs.filter(|(a, b)| {
                    let (a, b) = (topics_of(a), topics_of(b));
                    a.is_disjoint(&b) && &a | &b == topics
                });
                let (kept, filters) = choose(halves, choice)?;
                let bindings = route.present().map(|binding| LayoutBinding {
                    name: LayoutName::new(&binding.name.now),
                    ..binding.clone()
                });
                self.routes[index].filters = kept;
                self.routes.push(LayoutRoute {
                    name: LayoutName::new(format!("part{version}")),
                    source: route.source,
                    filters,
                    bindings: bindings.collect(),
                });
            }
            Edit::Widen | Edit::Narrow => {
                let receivers = |route: &LayoutRoute| -> BTreeSet<_> {
                    route.bindings.iter().map(|one| one.receiver).collect()
                };
                let siblings = self.routes.iter().filter(|other| {
                    **other != route && !receivers(other).is_disjoint(&receivers(&route))
                });
                let taken: BTreeSet<_> = siblings.flat_map(|one| topics_of(one.filters)).collect();
                let fitting = FILTERS.into_iter().filter(|filters| {
                    let new = topics_of(filters);
                    if edit == Edit::Widen {
                        *filters != route.filters
                            && new.is_superset(&topics)
                            && new.is_disjoint(&taken)
                    } else {
                        new != topics && new.is_subset(&topics)
                    }
                });
                self.routes[index].filters = choose(fitting, choice)?;
            }
            // A file needs a route.
            Edit::Remove => self.routes[index].bindings[binding].is_removed = !is_last,
            Edit::Restore => self.routes[index].bindings[binding].is_removed = false,
        }
        Some(())
    }
}

impl fmt::Display for LayoutName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.now)?;
        let former = self.renamed_from();
        former.map_or(Ok(()), |former| write!(f, " (renamed from {former})"))
    }
}

impl fmt::Display for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sessions = self.present_sessions();
        let sessions = sessions.map(|one| format!("{} as {}", one.name, one.client_id));
        let sessions = sessions.collect::<Vec<_>>().join(", ");
        writeln!(f, "      sessions {sessions}")?;
        for route in self.present() {
            let source = &self.sessions[route.source].name.now;
            write!(f, "      {}: {:?} from {source}", route.name, route.filters)?;
            for binding in route.present() {
                let sink = &self.sessions[binding.sink].name.now;
                write!(f, "; {} to {sink}, {:?}", binding.name, binding.on_removed)?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}
