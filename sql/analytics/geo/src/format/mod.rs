//! The formats of shapes: WKB, WKT and GeoJSON.

pub(crate) mod geojson;
pub(crate) mod wkb;
pub(crate) mod wkt;

/// The shortest text of a coordinate, with at most so many decimals.
fn format_number(value: f64, decimals: usize) -> String {
    let trim = |digits: &str| {
        if digits.contains('.') { digits.trim_end_matches('0').trim_end_matches('.') } else { digits }.to_string()
    };
    let count_decimals = |digits: &str| digits.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    if value != 0.0 && !(1e-8..1e15).contains(&value.abs()) {
        let shortest = format!("{value:e}");
        let is_short = shortest.split('e').next().is_some_and(|digits| count_decimals(digits) <= decimals);
        let text = if is_short { shortest } else { format!("{value:.decimals$e}") };
        let (digits, exponent) = text.split_once('e').unwrap_or_default();
        return format!("{}e{}{exponent}", trim(digits), if exponent.starts_with('-') { "" } else { "+" });
    }
    let shortest = value.to_string();
    let text = if count_decimals(&shortest) <= decimals { shortest } else { trim(&format!("{value:.decimals$}")) };
    if text == "-0" { "0".to_string() } else { text }
}

fn join(items: impl IntoIterator<Item = String>) -> String {
    Vec::from_iter(items).join(",")
}
