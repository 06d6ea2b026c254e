//! Rows of charts as one page, one picture, or the pages of a PDF.

use super::html::PageAssets;
use super::{Escaped, html, pdf, pixels, prose, svg, tree};
use crate::markdown::parse_markdown;
use crate::scene::{Anchor, Paint, Pen, Rect, Scene};
use crate::spec::{Format, Locale, Spec};
use crate::theme::Theme;
use crate::time::Calendar;
use crate::{Result, font, invalid, largest, options};

/// Around and between charts, in pixels.
pub const GAP: f64 = 12.0;
/// An A4 sheet on its side.
pub const WIDTH: f64 = 1122.0;
const TITLE_HEIGHT: f64 = 40.0;
const TAB_HEIGHT: f64 = 30.0;
const SUBTITLE_SIZE: f64 = 12.0;
const SUBTITLE_LINE: f64 = 15.0;
const LOGO_WIDTH: f64 = 140.0;
const LOGO_HEIGHT: f64 = 28.0;
/// A small file can hold a picture that takes gigabytes to decode.
const LOGO_PIXELS_MAX: f32 = 4e6;

/// One chart or text of a dashboard.
#[derive(Debug)]
pub struct Panel {
    pub width: f64,
    pub height: f64,
    /// It, in the format that [`of_panels`] says; or why it could not be drawn.
    pub drawn: std::result::Result<String, String>,
    /// The Markdown of a text tile, for which nothing is drawn beforehand.
    pub markdown: Option<String>,
    /// Among all charts of the dashboard, from 0.
    pub number: usize,
    /// The name of the tab that begins with it.
    pub tab: Option<String>,
}

/// The markup of a text tile.
pub fn write_tile_html(markdown: &str) -> String {
    prose::write_html(&parse_markdown(markdown, &str::to_string))
}

/// Takes the value of the setting `chart.logo`, which a picture or PDF shows beside its title.
pub fn set_logo(spec: &mut Spec, data_uri: &str) {
    spec.logo = Some(Escaped(data_uri).to_string()).filter(|uri| !uri.is_empty());
}

/// The first of the tenant's colours as it is drawn; none if it has none.
pub fn find_accent(spec: &Spec) -> Option<String> {
    (!spec.brand.is_empty()).then(|| Theme::of(spec).color(0).to_string())
}

/// The logo, unless it is no picture or too large.
fn find_logo(spec: &Spec) -> Option<&str> {
    let uri = spec.logo.as_deref()?;
    let probe =
        tree(&format!(r#"<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"><image href="{uri}"/></svg>"#));
    let size = probe.ok()?.root().children().first()?.abs_bounding_box();
    (size.width() * size.height() <= LOGO_PIXELS_MAX).then_some(uri)
}

/// A value that narrows a dashboard.
#[derive(Debug)]
pub struct Filter {
    pub label: String,
    pub value: String,
    /// The names of the charts that ignore it.
    pub skipped: Vec<String>,
    /// The names of those that apply it to only some of their rows.
    pub partial: Vec<String>,
}

/// Sets the line below the title of a file: when the data was read, and by which filters.
pub fn set_subtitle(spec: &mut Spec, filters: &[Filter], now_us: i64, zone_name: &str) {
    let locale = find_locale(spec);
    let describe = |Filter { label, value, skipped, partial }: &Filter| {
        let parts = partial.iter().map(|name| locale.pick(format!("a part of {name}"), format!("{name} 的一部分")));
        let names = Vec::from_iter(skipped.iter().cloned().chain(parts)).join(locale.pick(", ", "、"));
        let exception = locale.pick(format!(" (not applied to {names})"), format!("（未应用于 {names}）"));
        format!("{label}{}{value}{}", locale.pick(": ", "："), if names.is_empty() { "" } else { &exception })
    };
    let time = Calendar { zone: Some(spec.zone), locale }.local(now_us as f64).format("%F %R");
    let generated = format!("{} {time} ({zone_name})", locale.pick("Generated", "生成于"));
    // The time comes first, since the end of a long line is cut.
    let parts = [generated].into_iter().chain(filters.iter().map(describe));
    spec.subtitle = options::text(&Vec::from_iter(parts).join("  |  "));
}

fn find_locale(spec: &Spec) -> Locale {
    spec.locale.unwrap_or(if spec.title.contains(font::is_ideograph) { Locale::Zh } else { Locale::En })
}

fn wrap_subtitle(spec: &Spec) -> Vec<String> {
    font::wrapped(&spec.subtitle, SUBTITLE_SIZE, spec.width - 2.0 * GAP - 4.0)
}

/// The height of the heading and the rows. One line of the subtitle fits beside the title.
fn measure_sheet(spec: &Spec, rows: &[Vec<Panel>]) -> f64 {
    let heading = TITLE_HEIGHT + GAP + SUBTITLE_LINE * (wrap_subtitle(spec).len() - 1) as f64;
    heading + rows.iter().map(|row| height(row)).sum::<f64>()
}

/// The format that the panels of a dashboard are needed in.
///
/// # Errors
/// 22023 for one that no dashboard has.
pub fn of_panels(format: Format) -> Result<Format> {
    match format {
        Format::Html | Format::Text => Ok(format),
        Format::Png | Format::Svg | Format::Pdf => Ok(Format::Svg),
        Format::Sixel | Format::Json | Format::Csv => Err(invalid("a dashboard is html, pdf, png, svg or txt")),
    }
}

/// The dashboard, with the title, the width and the looks of `spec`. A page asks for its charts again after so many seconds.
///
/// # Errors
/// 54000 for too many pixels.
pub fn dashboard(spec: &Spec, rows: &[Vec<Panel>], refresh_s: u64) -> Result<Vec<u8>> {
    let height = measure_sheet(spec, rows);
    match spec.format {
        Format::Html => Ok(write_page(spec, rows, refresh_s, "", PageAssets::standard()).into()),
        Format::Pdf => pdf::pdf(&sheets(spec, rows)),
        Format::Svg => Ok(sheet(spec, rows, height, "").into()),
        Format::Png => Spec { height, ..spec.clone() }
            .check_size()
            .and_then(|()| pixels::png(&sheet(spec, rows, height, ""), spec.scale)),
        Format::Text | Format::Sixel | Format::Json | Format::Csv => {
            let write = |Panel { drawn: Ok(text) | Err(text), markdown, tab, .. }: &Panel| {
                let content = match markdown {
                    Some(markdown) => prose::write_text(&parse_markdown(markdown, &str::to_string)),
                    None => text.trim_end().to_string(),
                };
                tab.as_ref().map(|tab| format!("== {} ==", options::text(tab))).into_iter().chain([content])
            };
            let texts = rows.iter().flatten().flat_map(write);
            let heading = format!("{}\n{}", spec.title, spec.subtitle);
            Ok((Vec::from_iter([heading.trim_end().to_string()].into_iter().chain(texts)).join("\n\n") + "\n").into())
        }
    }
}

fn height(row: &[Panel]) -> f64 {
    largest(row.iter().map(|panel| panel.height)) + GAP + find_tab(row).map_or(0.0, |_| TAB_HEIGHT)
}

/// The name of the tab that begins with this row.
fn find_tab(row: &[Panel]) -> Option<&str> {
    row.first()?.tab.as_deref()
}

/// An element that carries a dashboard's description, which is JSON for the page's script.
pub fn write_description(description: &str) -> String {
    format!(r#"<template data-dashboard="{}"></template>"#, Escaped(description))
}

/// The dashboard as HTML. The panels are in [`Format::Html`].
pub fn write_page(spec: &Spec, rows: &[Vec<Panel>], refresh_s: u64, description: &str, assets: &PageAssets) -> String {
    let theme = Theme::of(spec);
    let mut body = format!("{}<main><h1>{}</h1>", write_description(description), Escaped(&spec.title));
    for row in rows {
        body += r#"<div class="row">"#;
        for panel in row {
            if let Some(markdown) = &panel.markdown {
                body += &format!(
                    r#"<section class="text" style="flex:{}">{}</section>"#,
                    panel.width,
                    write_tile_html(markdown)
                );
                continue;
            }
            let figure = match &panel.drawn {
                Ok(page) => html::figure(page),
                Err(why) => &format!("<figure>{}</figure>", failure(&theme, panel, why)),
            };
            body += &format!(
                r#"<section style="flex:{}" data-panel="{}" data-refresh="{refresh_s}">{figure}</section>"#,
                panel.width, panel.number
            );
        }
        body += "</div>\n";
    }
    html::page(&spec.title, &theme, find_locale(spec), &(body + "</main>"), assets)
}

/// As many rows to a page as fit; a row that is higher than a page has a longer one. Each tab starts a page.
fn sheets(spec: &Spec, mut rows: &[Vec<Panel>]) -> Vec<String> {
    let usual = (spec.width / std::f64::consts::SQRT_2).round();
    let (needs, mut pages) = (|rows: &[Vec<Panel>]| measure_sheet(spec, rows), Vec::new());
    while !rows.is_empty() {
        let in_tab = 1 + rows[1..].iter().take_while(|row| find_tab(row).is_none()).count();
        let (page, rest) = rows.split_at((1..=in_tab).rfind(|count| needs(&rows[..*count]) <= usual).unwrap_or(1));
        pages.push(page);
        rows = rest;
    }
    pages
        .iter()
        .zip(1..)
        .map(|(page, n)| sheet(spec, page, usual.max(needs(page)), &format!("{n} / {}", pages.len())))
        .collect()
}

fn sheet(spec: &Spec, rows: &[Vec<Panel>], high: f64, number: &str) -> String {
    let theme = Theme::of(spec);
    let (mut scene, mut charts, mut top) =
        (Scene::new(spec.width, high, &theme), String::new(), measure_sheet(spec, &[]));
    let (left, middle) = (GAP + 4.0, TITLE_HEIGHT / 2.0 - 1.0);
    let mut right = spec.width - GAP;
    if let Some(uri) = find_logo(spec) {
        let (x, y) = (right - LOGO_WIDTH, middle - LOGO_HEIGHT / 2.0);
        charts += &format!(
            r#"<image x="{x}" y="{y}" width="{LOGO_WIDTH}" height="{LOGO_HEIGHT}" preserveAspectRatio="xMaxYMid" href="{uri}"/>"#
        );
        right = x - GAP;
    }
    scene.text((right, middle), number, Pen::new(theme.em, theme.muted, Anchor::End));
    scene.text_within((left, middle), &spec.title, right + GAP - 100.0, Pen::new(22.0, theme.text, Anchor::Start));
    for (line, n) in wrap_subtitle(spec).iter().zip([0.0, 1.0]) {
        let pen = Pen::new(SUBTITLE_SIZE, theme.muted, Anchor::Start);
        scene.text((left, TITLE_HEIGHT + 1.0 + n * SUBTITLE_LINE), line, pen);
    }
    for row in rows {
        let (mut left, bottom) = (GAP, top + height(row));
        if let Some(tab) = find_tab(row) {
            let pen = Pen::new(16.0, theme.text, Anchor::Start);
            scene.text_within(
                (left + 4.0, top + TAB_HEIGHT / 2.0 - 2.0),
                &options::text(tab),
                spec.width - 3.0 * GAP,
                pen,
            );
            top += TAB_HEIGHT;
        }
        for panel in row {
            scene.rect(Rect::sized((left, top), panel.width, panel.height).inset(-1.0), Paint::fill(theme.grid));
            let chart = match &panel.markdown {
                Some(markdown) => {
                    prose::write_svg(&parse_markdown(markdown, &str::to_string), &theme, panel.width, panel.height)
                }
                None => panel.drawn.clone().unwrap_or_else(|why| failure(&theme, panel, &why)),
            };
            charts += &chart.replacen("<svg ", &format!(r#"<svg x="{left}" y="{top}" overflow="visible" "#), 1);
            left += panel.width + GAP;
        }
        top = bottom;
    }
    svg::svg(&scene, &spec.title, &spec.title).replace("</svg>", &(charts + "</svg>"))
}

/// In place of a chart, so that the others are still shown.
fn failure(theme: &Theme, panel: &Panel, why: &str) -> String {
    let (mut scene, why) = (Scene::new(panel.width, panel.height, theme), options::text(why));
    for (line, n) in font::wrapped(&why, theme.em, panel.width - 2.0 * GAP).iter().zip([-0.7, 0.7]) {
        scene.text(
            (panel.width / 2.0, panel.height / 2.0 + n * theme.em),
            line,
            Pen::new(theme.em, theme.bad, Anchor::Middle),
        );
    }
    svg::svg(&scene, "", &why)
}
