//! Rows as a table, each number with a bar beside it. Each column is a layer.

use serde_json::{Value, json};
use sightline_types::chart_words::Channel::Y;

use crate::data::Data;
use crate::data::raw::Raw;
use crate::number::Unit;
use crate::scene::{Anchor, Paint, Pen, Rect, Scene};
use crate::spec::{Field, Kind, Measure};
use crate::{font, largest, options};

/// Between two columns.
const GAP: f64 = 16.0;

pub(crate) struct Column {
    pub name: String,
    pub cells: Vec<String>,
    /// Of amounts: each by the largest, from -1 to 1.
    pub shares: Option<Vec<f64>>,
    /// Only texts may be cut: part of a number or a date misleads.
    is_text: bool,
}

/// Whether a numeric column labels its rows instead of measuring them: a key of GROUP BY, an id or a year.
fn is_label(data: &Data, layer: usize, field: &Field) -> bool {
    let name = field.name.to_lowercase();
    let last_word = name.rsplit(['_', ' ']).next().unwrap_or_default();
    let mut values = data.rows[layer].iter().map(|row| row[Y]).filter(|value| !value.is_nan());
    let is_year = |value: f64| value.fract() == 0.0 && (1900.0..=2100.0).contains(&value);
    match data.spec.measure(field) {
        _ if field.kind != Kind::Number => false,
        Measure::Key => true,
        Measure::Additive => false,
        Measure::Plain | Measure::NonAdditive => last_word == "id" || values.all(is_year),
    }
}

/// Whether a column holds amounts. The first one names the rows, also if it has numbers.
pub(crate) fn is_measure(data: &Data, layer: usize) -> bool {
    let field = data.spec.layers[layer].field(Y).filter(|_| layer > 0 || data.rows.len() == 1);
    field.is_some_and(|field| field.kind.is_amount() && !is_label(data, layer, field))
}

/// The columns with at most so many rows, and a line that says how many more there are.
pub(crate) fn columns(data: &Data, facet: usize, most: usize) -> (Vec<Column>, Option<String>) {
    let column = |n: usize| {
        let field = data.spec.layers[n].field(Y)?;
        let measures = is_measure(data, n);
        let values = Vec::from_iter(data.of_facet(n, facet).iter().take(most).map(|row| row[Y]));
        let unit = match (data.spec.y.unit, field.kind) {
            (Unit::Auto, Kind::Duration) => Unit::Seconds,
            (unit, _) => unit,
        };
        let cells = match measures {
            true => unit.column(&values, data.locale),
            false => values.iter().copied().map(data.reader(n, Y, Unit::Plain)).collect(),
        };
        let size = largest(values.iter().map(|value| value.abs()));
        let shares =
            measures.then(|| values.iter().map(|value| if value.abs() > 0.0 { value / size } else { 0.0 }).collect());
        Some(Column { name: options::text(&field.name), cells, shares, is_text: field.kind == Kind::Category })
    };
    let count = if data.facets.len() == 1 { data.read as usize } else { data.of_facet(0, facet).len() };
    let skipped = if data.spec.is_paged() { data.spec.table.offset } else { 0 };
    let more = count.saturating_sub(skipped + most.min(data.rows[0].len()));
    let line = (more > 0).then(|| data.locale.pick(format!("… and {more} more rows"), format!("…另有 {more} 行")));
    ((0..data.rows.len()).filter_map(column).collect(), line)
}

pub(super) fn draw(scene: &mut Scene, data: &Data, facet: usize, cell: Rect) {
    let count = data.of_facet(0, facet).len().min(data.spec.table.rows.unwrap_or(usize::MAX));
    let (theme, em) = (&data.theme, data.theme.em);
    let step = (cell.height() / (count + 1) as f64).clamp(1.7 * em, 3.0 * em);
    let fit = ((cell.height() / step + 1e-6) as usize).saturating_sub(1);
    // The last line says what is left out.
    let too_wide = count == fit && widths(&columns(data, facet, count).0, em, cell.width()).len() < data.rows.len();
    let shown = if count > fit || too_wide { fit.saturating_sub(1) } else { count };
    let (columns, more) = columns(data, facet, shown);
    let (y, pen) = (|row: usize| cell.top + (row as f64 + 0.5) * step, |color, anchor| Pen::new(em, color, anchor));
    let widths = widths(&columns, em, cell.width());
    let spare = cell.width() + GAP - widths.iter().map(|width| width + GAP).sum::<f64>();
    let bar = spare / columns.iter().filter(|column| column.shares.is_some()).count().max(1) as f64;
    for row in 0..=shown {
        scene.hairline(
            (cell.left, y(row) + step / 2.0),
            (cell.right, y(row) + step / 2.0),
            if row == 0 { theme.other } else { theme.grid },
        );
    }
    let mut left = cell.left;
    for (column, width) in columns.iter().zip(&widths) {
        let (x, anchor) = if column.shares.is_some() { (left + width, Anchor::End) } else { (left, Anchor::Start) };
        for (row, text) in [&column.name].into_iter().chain(&column.cells).enumerate() {
            scene.text_within((x, y(row)), text, *width, pen(if row == 0 { theme.muted } else { theme.text }, anchor));
        }
        left += width + GAP;
        let Some(shares) = column.shares.as_ref().filter(|_| bar > 16.0) else { continue };
        let (below, above) = (largest(shares.iter().map(|share| -share)), largest(shares.iter().copied()));
        let unit = (bar - 8.0) / (below + above).max(1.0);
        for (row, share) in shares.iter().enumerate() {
            let paint = Paint::fill(if *share < 0.0 { theme.bad } else { theme.color(0) }).faded(0.8);
            scene.rect(Rect::sized((x + 8.0 + below * unit, y(row + 1) - em / 2.0), share * unit, em), paint);
        }
        left += bar;
    }
    if scene.panels.is_some() {
        for (row, values) in list_raw_rows(data, facet, shown).into_iter().enumerate() {
            let area = Rect::sized((cell.left, y(row + 1) - step / 2.0), cell.width(), step);
            scene.rect(area, Paint::fill(theme.color(0)).faded(0.0)).values = vec![("row", values.to_string())];
        }
    }
    if more.is_some() || widths.len() < columns.len() {
        scene.text((cell.left, y(shown + 1)), &more.unwrap_or_default(), pen(theme.muted, Anchor::Start));
        if let hidden @ 1.. = columns.len() - widths.len() {
            let noun = if hidden == 1 { "column" } else { "columns" };
            let line = data.locale.pick(format!("… and {hidden} more {noun}"), format!("…另有 {hidden} 列"));
            scene.text((cell.right, y(shown + 1)), &line, pen(theme.muted, Anchor::End));
        }
        // A page shows a paged table in place of this picture.
        if scene.panels.is_none() || !data.spec.is_paged() {
            scene.warnings.push(format!("the table has room for only {shown} rows and {} columns", widths.len()));
        }
    }
}

/// One page of a table as JSON, from which a dashboard's script builds an HTML table.
pub(crate) fn describe_page(data: &Data) -> Option<Value> {
    let view = &data.spec.table;
    let page_rows = view.rows.filter(|_| data.spec.is_paged())?;
    let (columns, count) = (columns(data, 0, page_rows).0, data.rows[0].len().min(page_rows));
    let describe_column = |column: &Column| json!({"name": column.name, "numeric": column.shares.is_some(), "pivotable": data.pivots.contains(&column.name)});
    let list_cells = |row: usize| Vec::from_iter(columns.iter().map(|column| &column.cells[row]));
    Some(json!({
        "columns": Vec::from_iter(columns.iter().map(describe_column)),
        "rows": Vec::from_iter((0..count).map(list_cells)),
        "shares": Vec::from_iter(columns.iter().map(|column| &column.shares)),
        "raw": list_raw_rows(data, 0, count),
        "offset": view.offset,
        "page_rows": page_rows,
        "total": data.read,
        "sort": view.sort,
        "pivot": view.pivot,
        "pivots": data.pivots,
    }))
}

/// The first rows as JSON objects of raw values, for the transparent rectangles that receive clicks.
fn list_raw_rows(data: &Data, facet: usize, count: usize) -> Vec<Value> {
    let mut objects = vec![serde_json::Map::new(); count];
    for (n, field) in data.spec.layers.iter().enumerate().filter_map(|(n, layer)| Some((n, layer.field(Y)?))) {
        for (object, row) in objects.iter_mut().zip(data.of_facet(n, facet)) {
            let value = data.write_raw(field.kind, row[Y]).map(|raw| match raw {
                Raw::Null => Value::Null,
                Raw::Text(text) => text.into(),
            });
            object.extend(value.map(|value| (field.name.clone(), value)));
        }
    }
    objects.into_iter().map(Value::Object).collect()
}

/// Of as many columns as have room; the widest texts are cut first, numbers and dates never.
fn widths(columns: &[Column], em: f64, room: f64) -> Vec<f64> {
    let measured = |column: &Column| {
        (largest(column.cells.iter().map(|text| font::width(text, em))), font::width(&column.name, em))
    };
    let natural = Vec::from_iter(columns.iter().map(|column| (measured(column), !column.is_text)));
    let within = |most: f64| {
        natural
            .iter()
            .map(move |((cells, name), whole)| name.min(most).max(if *whole { *cells } else { cells.min(most) }))
    };
    let fits = |most: &f64| within(*most).map(|width| width + GAP).sum::<f64>() <= room + GAP;
    let mut left = room + GAP;
    let has_room = |width: &f64| {
        left -= width + GAP;
        left >= 0.0
    };
    within((5..40).rev().map(|n| f64::from(n) * em).find(fits).unwrap_or(5.0 * em)).take_while(has_room).collect()
}
