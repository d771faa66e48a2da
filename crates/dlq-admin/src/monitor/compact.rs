//! Keeps the metrics of a bridge with many bindings small. In full, each binding has 85 time series.

use prometheus::proto::{Metric, MetricFamily, MetricType};

/// Up to this many bindings, a scrape has all series.
const MAX_DETAILED_BINDINGS: usize = 100;
/// Every binding has exactly one series of this metric.
const OF_EACH_BINDING: &str = "bridge_received_total";

/// If there are many bindings: leaves out their series with the value 0, and adds up their
/// histograms.
pub(super) fn compact(families: &mut [MetricFamily]) {
    let has_many = |family: &MetricFamily| {
        family.name() == OF_EACH_BINDING && family.get_metric().len() > MAX_DETAILED_BINDINGS
    };
    if !families.iter().any(has_many) {
        return;
    }
    for family in families {
        let kind = family.get_field_type();
        let series = family.mut_metric();
        let Some(first) = series.first().filter(|first| is_of_binding(first)).cloned() else {
            continue;
        };
        if kind == MetricType::HISTOGRAM {
            *series = series.drain(..).reduce(sum).into_iter().collect();
            continue;
        }
        series.retain(|one| {
            one.get_counter().get_value() != 0.0 || one.get_gauge().get_value() != 0.0
        });
        if series.is_empty() {
            // So a sum over all bindings is 0, and not missing.
            series.push(first);
        }
    }
}

fn is_of_binding(series: &Metric) -> bool {
    let mut labels = series.get_label().iter();
    labels.any(|label| label.name() == "binding")
}

/// Adds two histograms with the same buckets. The result has no labels.
#[expect(clippy::needless_pass_by_value, reason = "the signature of `reduce`")]
fn sum(one: Metric, other: Metric) -> Metric {
    let (mut total, other) = (one.get_histogram().clone(), other.get_histogram());
    let mut buckets = total.get_bucket().to_vec();
    for (bucket, more) in buckets.iter_mut().zip(other.get_bucket()) {
        bucket.set_cumulative_count(bucket.cumulative_count() + more.cumulative_count());
    }
    total.set_bucket(buckets);
    total.set_sample_count(total.get_sample_count() + other.get_sample_count());
    total.set_sample_sum(total.get_sample_sum() + other.get_sample_sum());
    let mut series = Metric::default();
    series.set_histogram(total);
    series
}
