//! How well a slice explains a change.
//!
//! Changes are compared in per cent, so a slice that has merely changed as all others have explains nothing, however large it is.

/// How many slices each of the two estimates may propose. Each costs two aggregates of the measure.
const CANDIDATES_MAX: usize = 8;
/// A slice that explains less is noise.
const EXPLAINED_MIN: f64 = 0.05;

/// A measure and the number of its rows, in the earlier and in the later period.
#[derive(Clone, Copy, Debug)]
pub(super) struct Totals {
    pub(super) values: [Option<f64>; 2],
    pub(super) rows: [f64; 2],
}

#[derive(Clone, Debug)]
pub(super) struct Slice {
    pub(super) dimension: String,
    pub(super) value: Option<String>,
    pub(super) totals: Totals,
}

impl Totals {
    pub(super) fn has_changed(&self) -> bool {
        matches!(self.values, [Some(before), Some(after)] if before != after)
    }

    /// The share of the change that is gone in `rest`. It is above 1 if the rest has moved the other way.
    fn find_explained(&self, rest: &Totals) -> Option<f64> {
        let ([Some(before), Some(after)], [Some(rest_before), Some(rest_after)]) = (self.values, rest.values) else {
            return None;
        };
        let scale = if before * rest_before > 0.0 { before / rest_before } else { 1.0 };
        let explained = 1.0 - scale * (rest_after - rest_before) / (after - before);
        (explained.is_finite() && rest.rows.iter().all(|count| *count > 0.0)).then_some(explained)
    }

    /// Highest for a slice that explains exactly all with the fewest rows: a city is a better answer than its country.
    fn score(&self, rest: &Totals) -> f64 {
        let explained = self.find_explained(rest).unwrap_or(0.0);
        let fit = if explained > 1.0 { explained.recip() } else { explained };
        fit * rest.rows.iter().sum::<f64>() / self.rows.iter().sum::<f64>()
    }

    /// The totals without a part, if the measure is a sum, or else if it is a mean over rows.
    fn estimate_rest(&self, part: &Totals, is_sum: bool) -> Totals {
        let rows = [0, 1].map(|n| self.rows[n] - part.rows[n]);
        let values = [0, 1].map(|n| {
            let (all, own) = (self.values[n]?, part.values[n].unwrap_or(0.0));
            Some(if is_sum { all - own } else { (all * self.rows[n] - own * part.rows[n]) / rows[n] })
        });
        Totals { values, rows }
    }
}

/// The slices that are worth measuring exactly. The measure's kind is unknown, so both estimates propose some.
pub(super) fn pick_candidates(total: &Totals, mut slices: Vec<Slice>) -> Vec<Slice> {
    let mut candidates = Vec::new();
    for is_sum in [true, false] {
        let estimate = |slice: &Slice| total.score(&total.estimate_rest(&slice.totals, is_sum));
        slices.sort_by(|a, b| estimate(b).total_cmp(&estimate(a)));
        candidates.extend(slices.drain(..slices.len().min(CANDIDATES_MAX)));
    }
    candidates
}

/// The slices that explain something, best first, each with its share. `rests` are the totals without each of them.
pub(super) fn rank_slices(total: &Totals, slices: Vec<Slice>, rests: &[Totals]) -> Vec<(Slice, f64)> {
    let mut pairs = Vec::from_iter(slices.into_iter().zip(rests));
    pairs.sort_by(|(_, a), (_, b)| total.score(b).total_cmp(&total.score(a)));
    let shares = pairs.into_iter().filter_map(|(slice, rest)| Some((slice, total.find_explained(rest)?)));
    shares.filter(|(_, explained)| *explained >= EXPLAINED_MIN).collect()
}
