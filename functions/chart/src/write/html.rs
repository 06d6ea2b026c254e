//! The SVG in a page, with a small script of ours (`page.js`). What the script knows of the data stands in attributes, so that
//! the script is always the same, and the page's policy allows it alone, by its hash.

use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::json;
use sha2::{Digest, Sha256};

use super::{Escaped, rows};
use crate::Chart;
use crate::spec::Locale;
use crate::theme::Theme;

const SCRIPT: &str = include_str!("page.js");
const STYLE: &str = include_str!("page.css");
const END: &str = "</figure>";

/// The Content-Security-Policy of pages: nothing is loaded, and only the server that sent one is asked again.
pub fn policy() -> &'static str {
    static POLICY: LazyLock<String> = LazyLock::new(|| {
        let hash = BASE64_STANDARD.encode(Sha256::digest(SCRIPT));
        format!(
            "default-src 'none'; img-src data:; style-src 'unsafe-inline'; script-src 'sha256-{hash}'; connect-src 'self'; base-uri 'none'; form-action 'none'"
        )
    });
    &POLICY
}

pub(crate) fn alone(chart: &Chart) -> String {
    let data = &chart.data;
    let series = Vec::from_iter(data.series.iter().map(|series| json!([series.name, series.color.to_string()])));
    let about =
        json!({"panels": chart.scene.panels, "series": series, "csv": rows::csv(data), "warnings": chart.warnings()})
            .to_string();
    let (width, about, svg) = (data.spec.width, Escaped(&about), &chart.svg);
    let body = format!(r#"<section style="max-width:{width}px"><figure data-chart="{about}">{svg}{END}</section>"#);
    page(if data.spec.title.is_empty() { &chart.alt_text } else { &data.spec.title }, &data.theme, data.locale, &body)
}

/// The chart of a page that [`alone`] has made.
pub(super) fn figure(page: &str) -> &str {
    page.find("<figure").zip(page.find(END)).map_or("", |(start, end)| &page[start..end + END.len()])
}

pub(super) fn page(title: &str, theme: &Theme, locale: Locale, body: &str) -> String {
    let (Theme { ground, text, muted, grid, .. }, title, language, policy) =
        (theme, Escaped(title), locale.pick("en", "zh-CN"), policy());
    format!(
        r#"<!DOCTYPE html>
<html lang="{language}"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="{policy}"><link rel="icon" href="data:,"><title>{title}</title>
<style>:root{{--ground:{ground};--text:{text};--muted:{muted};--grid:{grid}}}
{STYLE}</style></head><body>{body}
<script>{SCRIPT}</script></body></html>
"#
    )
}
