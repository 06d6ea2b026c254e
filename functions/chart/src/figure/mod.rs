//! The marks that have no axes. Each lays the rows of one facet out in a cell.

mod calendar;
pub(crate) mod kpi;
mod parts;
mod sankey;
pub(crate) mod table;

use sightline_types::chart_words::Channel;

use crate::data::Data;
use crate::scene::{Rect, Scene, Tag};
use crate::sketch::Row;
use crate::spec::Mark;

pub(crate) fn draw(scene: &mut Scene, data: &Data, facet: usize, cell: Rect) {
    let rows = data.of_facet(0, facet);
    match data.spec.mark() {
        Mark::Kpi => kpi::draw(scene, data, facet, cell),
        _ if rows.is_empty() => {}
        Mark::Table => table::draw(scene, data, facet, cell),
        Mark::Pie | Mark::Donut => parts::pie(scene, data, &rows, cell),
        Mark::Funnel => parts::funnel(scene, data, &rows, cell),
        Mark::Treemap => parts::treemap(scene, data, &rows, cell),
        Mark::Sankey => sankey::draw(scene, data, &rows, cell),
        Mark::Calendar => calendar::draw(scene, data, &rows, cell),
        mark => debug_assert!(mark.has_axes()),
    }
}

impl Data {
    /// The rows that a layer has in a facet.
    pub(crate) fn of_facet(&self, layer: usize, facet: usize) -> Vec<Row> {
        let is_in = |row: &&Row| row[Channel::Facet].is_nan() || row[Channel::Facet] as usize == facet;
        self.rows[layer].iter().filter(is_in).copied().collect()
    }

    /// The tooltip and the raw values of a row's mark.
    fn describe_mark(&self, row: &Row) -> Tag {
        let tip = format!("{}\n{}", self.x.exact(row[Channel::X]), self.y.exact(row[Channel::Y]));
        Tag { tip, values: self.list_raw_values(0, row), ..Tag::default() }
    }
}
