//! Compares this node's clock with those of its peers. One fast clock would move a group's time forward for good, and expire
//! the windows of keys and command ids.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use sightline_storage::cluster::NodeId;

/// A node that is further from most others neither leads nor proposes.
pub(super) const SKEW_MAX_US: i64 = 1_000_000;
/// A slower round trip says too little about the peer's clock.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(400);
/// A lost peer still counts this long, so that its loss does not make a wrong clock look right.
const AGE_MAX: Duration = Duration::from_secs(3600);

/// Peers' clocks, tied to the monotonic clock so that a step of the local time shows at once.
#[derive(Debug, Default)]
pub(super) struct Clocks(BTreeMap<NodeId, (Instant, i64)>);

impl Clocks {
    /// Records a time that the peer read during a call.
    pub(super) fn record(&mut self, node: NodeId, sent: Instant, round_trip: Duration, time_us: i64) {
        if round_trip <= ROUND_TRIP_MAX {
            self.0.insert(node, (sent + round_trip / 2, time_us));
        }
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    /// What the peer's clock shows now.
    pub(super) fn estimate(&self, node: NodeId) -> Option<i64> {
        let (at, time_us) = self.0.get(&node)?;
        let age = Some(at.elapsed()).filter(|age| *age < AGE_MAX)?;
        Some(time_us.saturating_add(i64::try_from(age.as_micros()).ok()?))
    }

    /// The median of all clocks, this node's `own_us` included.
    pub(super) fn median(&self, own_us: i64) -> i64 {
        let mut times = self.estimates().chain([own_us]).collect::<Vec<_>>();
        times.sort_unstable();
        times[(times.len() - 1) / 2].midpoint(times[times.len() / 2])
    }

    /// Whether most nodes disagree with `own_us`. Of two nodes neither can be shown wrong.
    pub(super) fn is_skewed(&self, own_us: i64) -> bool {
        let far = self.estimates().filter(|time| time.saturating_sub(own_us).saturating_abs() > SKEW_MAX_US).count();
        2 * far > self.estimates().count() + 1
    }

    fn estimates(&self) -> impl Iterator<Item = i64> {
        self.0.keys().filter_map(|node| self.estimate(*node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: i64 = 60_000_000;

    #[test]
    fn only_the_minority_is_skewed() {
        let mut clocks = Clocks::default();
        clocks.record(NodeId(2), Instant::now(), Duration::ZERO, 0);
        assert!(!clocks.is_skewed(MINUTE));
        clocks.record(NodeId(3), Instant::now(), Duration::from_secs(2), 0);
        assert!(!clocks.is_skewed(MINUTE), "a slow round trip is no measurement");
        clocks.record(NodeId(3), Instant::now(), Duration::ZERO, 0);
        assert!(clocks.is_skewed(MINUTE) && clocks.is_skewed(-MINUTE));
        clocks.record(NodeId(3), Instant::now(), Duration::ZERO, MINUTE);
        assert!(!clocks.is_skewed(MINUTE));
    }
}
