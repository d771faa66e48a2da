//! Which bindings cross a two-way route, and what their topics are called at the other broker.

use bridge_core::{FilterTrie, Name, TemplateContext, Topic, TopicFilter};

use crate::{BindingSpec, ReplayPolicy, RetainPolicy, RouteSpec};

/// The two-way routes from one session to another one that take replays.
#[derive(Debug, Default)]
pub(crate) struct CrossingRoutes {
    pub(crate) bindings: Vec<(RouteSpec, BindingSpec)>,
    /// The indexes of the bindings, under their two-way filters.
    filters: FilterTrie<usize>,
}

/// Where a topic goes.
#[derive(Debug)]
pub(crate) struct Crossing {
    pub(crate) topic: Topic,
    pub(crate) has_steps: bool,
}

/// Whether `binding` of `route` leads to a broker from which a two-way route leads back.
pub fn leads_to_partner(routes: &[RouteSpec], route: &RouteSpec, binding: &BindingSpec) -> bool {
    let leads_back = |back: &RouteSpec| {
        back.source == binding.sink
            && back.is_two_way()
            && back.bindings.iter().any(|it| it.sink == route.source)
    };
    route.is_two_way() && binding.sink != route.source && routes.iter().any(leads_back)
}

/// The filters of `route` on which its session also publishes.
pub fn two_way_filters(route: &RouteSpec) -> impl Iterator<Item = &TopicFilter> {
    let two_way = route.subscriptions.iter().filter(|it| it.no_local);
    two_way.map(|it| &it.filter)
}

impl CrossingRoutes {
    pub(crate) fn new(routes: &[RouteSpec], from: &Name, to: &Name) -> Self {
        let mut direction = Self::default();
        let is_used = |route: &&RouteSpec| {
            route.subscribes_at(from)
                && route.is_two_way()
                && route.retained_replays != ReplayPolicy::Skip
        };
        for route in routes.iter().filter(is_used) {
            for binding in &route.bindings {
                if binding.sink == *to && !binding.retired && binding.retain != RetainPolicy::Never
                {
                    for filter in two_way_filters(route) {
                        direction.filters.insert(filter, direction.bindings.len());
                    }
                    direction.bindings.push((route.clone(), binding.clone()));
                }
            }
        }
        direction
    }

    pub(crate) fn filters(&self) -> impl Iterator<Item = &TopicFilter> {
        (self.bindings.iter()).flat_map(|(route, _)| two_way_filters(route))
    }

    /// Where the first binding that takes `topic` sends it. A template that reads the message keeps `topic`,
    /// which then leads nowhere.
    pub(crate) fn crossing(&self, topic: &Topic) -> Option<Crossing> {
        let matching = self.filters.matching(topic);
        let mut bindings = matching.iter().filter_map(|at| self.bindings.get(*at));
        let (route, binding) = bindings.find(|(route, _)| route.matches(topic))?;
        let context = TemplateContext::example(topic, &route.source, &route.name);
        Some(Crossing {
            topic: (binding.topic.render_topic(&context)).unwrap_or_else(|_| topic.clone()),
            has_steps: route.steps_of(binding).next().is_some(),
        })
    }

    /// All that decides which messages cross and how, without the names.
    pub(crate) fn describe(&self) -> String {
        let lines = self.bindings.iter().map(|(route, binding)| {
            let filters = two_way_filters(route).chain(&route.except);
            let filters: Vec<_> = filters.map(TopicFilter::as_str).collect();
            let is_ordered = route.ordered_by.is_some();
            format!("{} {} {is_ordered}", filters.join(" "), binding.topic)
        });
        let mut lines: Vec<_> = lines.collect();
        lines.sort_unstable();
        lines.join("\n")
    }
}
