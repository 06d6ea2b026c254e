//! The durations of HTTP requests, by route, method and status.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use sightline_sql::latency::Histogram;

use super::Page;

/// The most combinations that have a histogram of their own. Later ones share one for each status.
const CLASSES_MAX: usize = 300;
const OVERFLOW: &str = "other";

/// The labels of a request. None of them is a client's text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestClass {
    pub route: &'static str,
    pub method: &'static str,
    pub status: u16,
}

#[derive(Debug, Default)]
pub struct RequestDurations(Mutex<BTreeMap<RequestClass, Histogram>>);

impl RequestDurations {
    pub fn record(&self, class: RequestClass, duration: Duration) {
        let mut classes = self.0.lock();
        // Successes are bounded by the routes, and clients that only cause errors must not displace them.
        let has_room = classes.len() < CLASSES_MAX || class.status < 400 || classes.contains_key(&class);
        let class = if has_room { class } else { RequestClass { route: OVERFLOW, method: "_OTHER", ..class } };
        classes.entry(class).or_default().record(duration);
    }

    pub(super) fn write_metrics(&self, page: &mut Page) {
        const NAME: &str = "sightline_http_request_duration_seconds";
        page.family(NAME, "histogram", "Time from the head of an HTTP request to the end of its response.");
        let read =
            |(class, histogram): (&RequestClass, &Histogram)| (*class, histogram.list_buckets(), histogram.sum());
        let classes = self.0.lock().iter().map(read).collect::<Vec<_>>();
        for (RequestClass { route, method, status }, buckets, sum) in classes {
            page.histogram(
                NAME,
                &[("route", route), ("method", method), ("status", &status.to_string())],
                &buckets,
                sum,
            );
        }
    }
}
