//! The edits of a configuration file, as `docs/src/changes.md` asks for them, and without a declaration.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    DESTINATIONS, Layout, LayoutBinding, LayoutRoute, LayoutSession, Rollout, SOURCE, TOPICS,
};
use crate::broker::matches;

/// The lists of filters that a route can have. The filters in one list do not overlap.
pub(super) const FILTERS: [&[&str]; 13] = [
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

/// An edit of the configuration file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Edit {
    /// A route gets a binding to a new receiver. This needs no declaration.
    Add,
    /// A route gets other filters that take at least the same topics. This needs no declaration.
    Widen,
    /// Two routes, two bindings or two sessions swap their names, and always keep their ids.
    SwapNames,
    /// A binding gets another name.
    RenameBinding,
    /// A route gets another name.
    RenameRoute,
    /// A session gets another name.
    RenameSession,
    /// A binding is removed, or its route if it is the last one.
    Remove,
    /// The messages of a binding go to another recipient, through a new session.
    Redirect,
    /// Two routes share the topics of one.
    Split,
    /// A route takes fewer topics.
    Narrow,
    /// A route reads from another session, which may be new.
    Move,
    /// A source gets another client id.
    ClientId,
    /// The previous file returns. This is never declared.
    Revert,
}

impl Layout {
    /// Makes an edit, or returns `None` and changes nothing if it is not possible. New names end
    /// with `version`.
    pub fn edit(
        &mut self,
        rollout: Rollout,
        version: usize,
        previous: Option<&Self>,
    ) -> Option<()> {
        let Rollout {
            edit,
            declared,
            mut choice,
            ..
        } = rollout;
        let choice = &mut choice;
        let routes = self
            .routes
            .iter()
            .enumerate()
            .filter(|(_, one)| !one.retired);
        let bindings = routes.flat_map(|(index, route)| {
            let places = (0..route.bindings.len()).filter(|at| !route.bindings[*at].retired);
            places.map(move |at| (index, at))
        });
        let (index, at) = choose(bindings, choice)?;
        let old = self.clone();
        let route = &mut self.routes[index];
        let (topics, new) = (topics_of(route.filters), format!("new{version}"));
        match edit {
            Edit::Add => {
                let sink = choose(old.bindings(), choice)?.sink.clone();
                route
                    .bindings
                    .push(LayoutBinding::new(&route.name, &new, sink));
            }
            Edit::Widen => {
                let siblings = old
                    .active()
                    .filter(|other| *other != route && other.shares_a_receiver(route));
                let taken: BTreeSet<_> = siblings.flat_map(|one| topics_of(one.filters)).collect();
                let wider = FILTERS.into_iter().filter(|filters| {
                    let new = topics_of(filters);
                    *filters != route.filters && new.is_superset(&topics) && new.is_disjoint(&taken)
                });
                route.filters = choose(wider, choice)?;
            }
            Edit::SwapNames => self.swap_names(index, at, choice)?,
            Edit::RenameBinding => {
                if !declared {
                    route.bindings[at].id = (route.name.clone(), new.clone());
                }
                route.bindings[at].name = new;
            }
            Edit::RenameRoute => {
                for binding in route.bindings.iter_mut().filter(|_| !declared) {
                    binding.id = (new.clone(), binding.name.clone());
                }
                route.name = new;
            }
            Edit::RenameSession => {
                let id = choose([&route.source, &route.bindings[at].sink], choice)?
                    .session_id
                    .clone();
                for session in self.uses_of(&id) {
                    session.name.clone_from(&new);
                    if !declared && session.host == SOURCE {
                        session.session_id.clone_from(&new);
                    } else if !declared {
                        *session = LayoutSession::new(&new, session.host);
                    }
                }
            }
            Edit::Remove => match (route.active().count(), declared) {
                (1, _) if old.active().count() == 1 => return None,
                (1, true) => route.retired = true,
                (1, false) => drop(self.routes.remove(index)),
                (_, true) => route.bindings[at].retired = true,
                (_, false) => drop(route.bindings.remove(at)),
            },
            Edit::Redirect => {
                let sink = LayoutSession::new(&new, choose(DESTINATIONS, choice)?);
                let binding = &mut route.bindings[at];
                if declared {
                    binding.retired = true;
                    route
                        .bindings
                        .push(LayoutBinding::new(&route.name, &new, sink));
                } else {
                    (binding.receiver, binding.sink) = (new, sink);
                }
            }
            Edit::Split | Edit::Narrow => {
                let pairs = FILTERS.iter().flat_map(|a| FILTERS.map(|b| (*a, b)));
                let halves = pairs.filter(|(a, b)| {
                    let (a, b) = (topics_of(a), topics_of(b));
                    a.is_disjoint(&b) && &a | &b == topics
                });
                let (kept, rest) = choose(halves, choice)?;
                let parts = [
                    declared.then(|| part(route, new, kept)),
                    (edit == Edit::Split).then(|| part(route, format!("rest{version}"), rest)),
                ];
                if declared {
                    route.retired = true;
                } else {
                    route.filters = kept;
                }
                self.routes.extend(parts.into_iter().flatten());
            }
            Edit::ClientId if !declared => {
                for session in self.uses_of(&old.routes[index].source.session_id) {
                    session.client_id.clone_from(&new);
                }
            }
            // A route can name only one old session.
            Edit::Move | Edit::ClientId if route.moved_from.is_some() => return None,
            Edit::Move | Edit::ClientId => {
                let others = old.sessions().filter(|other| {
                    edit == Edit::Move && other.host == SOURCE && **other != route.source
                });
                let to = choose(
                    others.cloned().chain([LayoutSession::new(&new, SOURCE)]),
                    choice,
                )?;
                let from = std::mem::replace(&mut route.source, to);
                route.moved_from = declared.then_some(from);
            }
            Edit::Revert => self.clone_from(previous?),
        }
        Some(())
    }

    fn swap_names(&mut self, index: usize, at: usize, choice: &mut usize) -> Option<()> {
        let (other, route) = choose(self.routes.clone().into_iter().enumerate(), choice)?;
        let (other_at, binding) = choose(route.bindings.into_iter().enumerate(), choice)?;
        let own = self.routes[index].clone();
        if other != index {
            (self.routes[index].name, self.routes[other].name) = (route.name, own.name);
        } else if other_at != at {
            let bindings = &mut self.routes[index].bindings;
            bindings[other_at].name = std::mem::replace(&mut bindings[at].name, binding.name);
        } else {
            let one = choose([own.source, binding.sink], choice)?;
            let other = choose(self.sessions().filter(|other| **other != one), choice)?.clone();
            for (id, name) in [(one.session_id, other.name), (other.session_id, one.name)] {
                self.uses_of(&id)
                    .for_each(|session| session.name.clone_from(&name));
            }
        }
        Some(())
    }

    /// Each place at which the file uses the session with this id.
    fn uses_of(&mut self, id: &str) -> impl Iterator<Item = &mut LayoutSession> {
        let all = self.routes.iter_mut().flat_map(|route| {
            let sinks = route.bindings.iter_mut().map(|binding| &mut binding.sink);
            sinks
                .chain([&mut route.source])
                .chain(&mut route.moved_from)
        });
        all.filter(move |session| session.session_id == id)
    }
}

/// A new route for some topics of `route`, with the same recipients.
fn part(route: &LayoutRoute, name: String, filters: &'static [&'static str]) -> LayoutRoute {
    let bindings = route
        .active()
        .map(|one| LayoutBinding::new(&name, &one.receiver, one.sink.clone()));
    LayoutRoute {
        bindings: bindings.collect(),
        name,
        filters,
        ..route.clone()
    }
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
