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

const VIEW_SCRIPT: &str = include_str!("page.js");
const START_SCRIPT: &str = r#"document.querySelectorAll("section").forEach((section) => new View(section).watch());"#;
const STYLE: &str = include_str!("page.css");
const END: &str = "</figure>";

/// The script and the style sheet of a page.
#[derive(Debug)]
pub struct PageAssets {
    script: String,
    style: &'static str,
    policy: String,
}

impl PageAssets {
    /// `script` follows `page.js` in one module, and creates the views.
    pub fn new(script: &str, style: &'static str) -> PageAssets {
        let script = format!("{VIEW_SCRIPT}{script}");
        let hash = BASE64_STANDARD.encode(Sha256::digest(&script));
        let policy = format!(
            "default-src 'none'; img-src data:; style-src 'unsafe-inline'; script-src 'sha256-{hash}'; connect-src 'self'; base-uri 'none'; form-action 'none'"
        );
        PageAssets { script, style, policy }
    }

    /// Tooltips, zoom and polling.
    pub fn standard() -> &'static PageAssets {
        static STANDARD: LazyLock<PageAssets> = LazyLock::new(|| PageAssets::new(START_SCRIPT, STYLE));
        &STANDARD
    }

    /// The page's Content-Security-Policy: it loads nothing, and connects only to its own server.
    pub fn policy(&self) -> &str {
        &self.policy
    }
}

/// The Content-Security-Policy of a page with the standard assets.
pub fn policy() -> &'static str {
    PageAssets::standard().policy()
}

pub(crate) fn alone(chart: &Chart) -> String {
    let data = &chart.data;
    let series = Vec::from_iter(data.series.iter().map(|series| json!([series.name, series.color.to_string()])));
    let mut about = json!({
        "title": data.spec.title,
        "subtitle": data.spec.subtitle,
        "panels": chart.scene.panels,
        "series": series,
        "columns": std::collections::BTreeMap::from_iter(data.spec.list_click_columns().into_iter().rev()),
        "csv": rows::csv(data),
        "warnings": chart.warnings(),
    });
    if let Some(table) = crate::figure::table::describe_page(data) {
        about["table"] = table;
    }
    let about = about.to_string();
    let (width, about, svg) = (data.spec.width, Escaped(&about), &chart.svg);
    let body = format!(r#"<section style="max-width:{width}px"><figure data-chart="{about}">{svg}{END}</section>"#);
    let title = if data.spec.title.is_empty() { &chart.alt_text } else { &data.spec.title };
    page(title, &data.theme, data.locale, &body, PageAssets::standard())
}

/// The chart of a page that [`alone`] has made.
pub(super) fn figure(page: &str) -> &str {
    page.find("<figure").zip(page.find(END)).map_or("", |(start, end)| &page[start..end + END.len()])
}

pub(super) fn page(title: &str, theme: &Theme, locale: Locale, body: &str, assets: &PageAssets) -> String {
    let (Theme { ground, text, muted, grid, bad, .. }, PageAssets { script, style, policy }) = (theme, assets);
    let (title, language, accent) = (Escaped(title), locale.pick("en", "zh-CN"), theme.color(0));
    let scheme = if ground.0 < 0x80_0000 { "dark" } else { "light" };
    format!(
        r#"<!DOCTYPE html>
<html lang="{language}"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="{policy}"><link rel="icon" href="data:,"><title>{title}</title>
<style>:root{{--ground:{ground};--text:{text};--muted:{muted};--grid:{grid};--bad:{bad};--accent:{accent};color-scheme:{scheme}}}
{style}</style></head><body>{body}
<script type="module">{script}</script></body></html>
"#
    )
}
