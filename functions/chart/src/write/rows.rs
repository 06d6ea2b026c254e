//! The values that are drawn, for programs: after thinning and adding up, before bins and quartiles.

use serde_json::{Map, Value, json};
use sightline_types::chart_words::Channel;

use crate::Chart;
use crate::data::Data;
use crate::sketch::Row;
use crate::spec::{Field, Kind, Mark};
use crate::time::Step;

pub(crate) fn json(chart: &Chart) -> String {
    let ((names, rows), data) = (table(&chart.data), &chart.data);
    let object = |row: Vec<Value>| Value::Object(Map::from_iter(names.iter().cloned().zip(row))).to_string();
    let mut about =
        json!({"spec": data.spec.json(), "alt_text": chart.alt_text, "warnings": chart.warnings(), "rows": data.read});
    if let Some(layer) = data.spec.layers.first().filter(|layer| matches!(layer.mark, Mark::Bar | Mark::Area)) {
        about["position"] = layer.position.name().into();
    }
    format!("{{\"data\":[{}],{}\n", Vec::from_iter(rows.into_iter().map(object)).join(","), &about.to_string()[1..])
}

pub(crate) fn csv(data: &Data) -> String {
    let cell = |value: Value| match value {
        Value::Null => String::new(),
        Value::String(text) => csv_text(&text),
        number => number.to_string(),
    };
    let (names, rows) = table(data);
    let lines = [names.into_iter().map(Value::from).collect()].into_iter().chain(rows);
    lines.map(|row: Vec<Value>| Vec::from_iter(row.into_iter().map(cell)).join(",") + "\n").collect()
}

/// A text as a CSV cell. An apostrophe stops a spreadsheet from running it as a formula.
pub fn csv_text(text: &str) -> String {
    // Numbers on a discrete axis arrive as labels, with a typographic minus sign.
    let is_number = |digits: &&str| digits.starts_with(|c: char| c.is_ascii_digit()) && digits.parse::<f64>().is_ok();
    if let Some(digits) = text.strip_prefix(['-', '−']).filter(is_number) {
        return format!("-{digits}");
    }
    // Spreadsheets skip leading blanks, and East Asian ones accept the full-width signs.
    let first = text.trim_start_matches(|c: char| c.is_whitespace() || c.is_control() || c == '\u{feff}');
    let is_formula = first.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) || text.starts_with(['\t', '\r']);
    let text = format!("{}{text}", if is_formula { "'" } else { "" });
    if text.contains([',', ';', '"', '\t', '\r', '\n']) { format!("\"{}\"", text.replace('"', "\"\"")) } else { text }
}

/// A column for each field. Layers that have the same places share their rows.
fn table(data: &Data) -> (Vec<String>, Vec<Vec<Value>>) {
    let (mut names, mut rows) = (Vec::<String>::new(), Vec::<Vec<Value>>::new());
    for (layer, own) in data.layers().filter(|(layer, _)| !layer.past) {
        let facet = |row: &Row| layer.has(Channel::Facet).then(|| row[Channel::Facet].to_bits());
        let places = |rows: &[Row]| Vec::from_iter(rows.iter().map(|row| (row[Channel::X].to_bits(), facet(row))));
        let first = if places(own) == places(&data.rows[0]) { 0 } else { rows.len() };
        rows.resize(rows.len().max(first + own.len()), Vec::new());
        let counted = !layer.has(layer.mark.value()) && own.iter().any(|row| !row[layer.mark.value()].is_nan());
        let count =
            counted.then(|| (layer.mark.value(), Field { source: 0, name: "count".to_string(), kind: Kind::Number }));
        for (channel, field) in layer.fields.iter().chain(&count).filter(|(of, _)| *of != Channel::Order) {
            let at = names.iter().position(|name| *name == field.name).unwrap_or(names.len());
            names.extend((at == names.len()).then(|| field.name.clone()));
            let times = own.iter().map(|row| row[*channel]).filter(|_| field.kind.is_time());
            let grain = data.calendar(field.kind).grain(times);
            for (cells, row) in rows[first..].iter_mut().zip(own) {
                cells.resize(names.len(), Value::Null);
                cells[at] = value(data, *channel, field.kind, grain, row[*channel]);
            }
        }
    }
    rows.iter_mut().for_each(|cells| cells.resize(names.len(), Value::Null));
    (names, rows)
}

fn value(data: &Data, channel: Channel, kind: Kind, grain: Step, value: f64) -> Value {
    let value = if channel == Channel::Y { data.y.signed(value) } else { value };
    let label = match channel {
        _ if value.is_nan() => return Value::Null,
        Channel::X | Channel::XEnd => data.x.labels.as_ref().and_then(|labels| labels.get(value as usize)),
        Channel::Y if data.spec.mark() != Mark::Table => {
            data.y.labels.as_ref().and_then(|labels| labels.get(value as usize))
        }
        Channel::Facet => data.facets.get(value as usize),
        Channel::Color if data.shades.is_none() || kind == Kind::Category => {
            data.series.get(value as usize).map(|series| &series.name)
        }
        _ => data.labels.get(value as usize).filter(|_| kind == Kind::Category),
    };
    match label {
        Some(label) => label.as_str().into(),
        None if kind.is_time() => data.calendar(kind).iso(value, grain).into(),
        None if value.fract() == 0.0 && value.abs() < 1e18 => (value as i64).into(),
        None => value.into(),
    }
}
