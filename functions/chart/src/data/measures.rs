//! Checks on what the layers measure: values that must not be summed, and measures too different in size to share an axis.

use sightline_types::chart_words::Channel::{Color, Facet, Y};

use super::Data;
use crate::largest;
use crate::spec::{Kind, Layer, Mark, Measure, Position, Transform};

/// A measure this many times smaller than another lies flat on their common axis.
const SIZE_RATIO_MAX: f64 = 15.0;
/// More measures than this get a warning instead of a panel each.
const PANELS_MAX: usize = 6;
/// The height in pixels that a panel needs if panels are placed above each other.
const PANEL_HEIGHT_MIN: f64 = 130.0;

impl Data {
    /// The first layer whose values cannot be summed.
    pub(crate) fn non_additive(&self) -> Option<&Layer> {
        self.spec.layers.iter().find(|layer| !layer.can_sum())
    }

    /// Warns where the requested mark or position totals values that are neither sums nor counts.
    pub(super) fn warn_of_totals(&mut self) {
        let stacks = |layer: &Layer| {
            matches!(layer.mark, Mark::Bar | Mark::Area) && matches!(layer.position, Position::Stack | Position::Fill)
        };
        let several = self.spec.layers.iter().filter(|layer| stacks(layer)).count() > 1;
        let layers = self.spec.layers.iter().filter(|layer| layer.measure == Measure::NonAdditive);
        let warnings = layers.filter_map(|layer| {
            let problem = match layer.mark {
                _ if stacks(layer) && (several || layer.has(Color)) => "the height of its stacks means nothing",
                Mark::Pie | Mark::Donut | Mark::Treemap => {
                    "its values are no parts of a whole, and bars would suit them"
                }
                Mark::Sankey | Mark::Waterfall => "its totals mean nothing",
                _ => return None,
            };
            Some(format!("{}: {problem}", layer.describe_non_additive()))
        });
        Vec::from_iter(warnings).into_iter().for_each(|warning| self.warn(warning));
    }

    /// Gives measures of very different sizes a panel each. If the layout was requested, it stays and gets a warning.
    pub(super) fn separate_scales(&mut self) {
        let is_series =
            |layer: &Layer| matches!(layer.mark, Mark::Line | Mark::Step | Mark::Area | Mark::Bar | Mark::Scatter);
        let sizes = self.layers().filter(|(layer, _)| is_series(layer) && !layer.right).filter_map(|(layer, rows)| {
            let size = largest(rows.iter().map(|row| row[Y].abs()));
            layer.field(Y).filter(|field| field.kind.is_amount() && size > 0.0).map(|field| (size, &field.name))
        });
        let mut sizes = Vec::from_iter(sizes);
        sizes.sort_by(|a, b| a.0.total_cmp(&b.0));
        let [(small, lesser), .., (large, greater)] = sizes[..] else { return };
        if large < small * SIZE_RATIO_MAX || lesser == greater || self.y.transform != Transform::Linear {
            return;
        }
        let [lesser, greater] = [lesser, greater].map(|name| crate::options::text(name));
        let remedy = if self.can_separate() {
            self.facet_by_layer();
            "each measure is drawn in its own facet; map one to y2 to share a panel"
        } else {
            "it lies flat on their axis; map it to y2, or use facets with free => 'y'"
        };
        self.warn(format!("\"{lesser}\" is much smaller than \"{greater}\": {remedy}"));
    }

    /// Whether the layers were inferred from the columns, and no option refers to their common axis.
    fn can_separate(&self) -> bool {
        let spec = &self.spec;
        let is_free = |layer: &Layer| {
            let stacked = matches!(layer.mark, Mark::Bar | Mark::Area)
                && matches!(layer.position, Position::Stack | Position::Fill);
            layer.origin == 0 && !layer.has(Facet) && !layer.has(Color) && !stacked
        };
        let annotated = spec.threshold.is_some() || spec.compare.is_some() || !spec.places.is_empty();
        spec.layers.len() <= PANELS_MAX && spec.layers.iter().all(is_free) && !annotated && self.y.limits == [None; 2]
    }

    fn facet_by_layer(&mut self) {
        let name = |layer: &Layer| crate::options::text(layer.field(Y).map_or("", |field| &field.name));
        self.facets = self.spec.layers.iter().map(name).collect();
        for (rows, facet) in self.rows.iter_mut().zip(0_u32..) {
            rows.iter_mut().for_each(|row| row[Facet] = facet.into());
        }
        // Panels are aligned along the x that they share.
        let (count, spec) = (self.facets.len(), &mut self.spec);
        let columns = match self.x.kind {
            Kind::Category if count <= 3 => Some(count),
            _ => (spec.height / count as f64 >= PANEL_HEIGHT_MIN).then_some(1),
        };
        (spec.free.1, spec.legend, spec.facet_columns) = (true, Some(false), spec.facet_columns.or(columns));
    }
}
