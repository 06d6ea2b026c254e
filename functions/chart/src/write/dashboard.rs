//! Rows of charts as one page, one picture, or the pages of a PDF.

use super::html::PageAssets;
use super::{Escaped, html, pdf, pixels, svg};
use crate::scene::{Anchor, Paint, Pen, Rect, Scene};
use crate::spec::{Format, Locale, Spec};
use crate::theme::Theme;
use crate::{Result, font, invalid, largest, options};

/// Around and between charts, in pixels.
pub const GAP: f64 = 12.0;
/// An A4 sheet on its side.
pub const WIDTH: f64 = 1122.0;
const TITLE_HEIGHT: f64 = 40.0;

/// One chart of a dashboard.
#[derive(Debug)]
pub struct Panel {
    pub width: f64,
    pub height: f64,
    /// It, in the format that [`of_panels`] says; or why it could not be drawn.
    pub drawn: std::result::Result<String, String>,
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
    let height = TITLE_HEIGHT + GAP + rows.iter().map(|row| height(row)).sum::<f64>();
    match spec.format {
        Format::Html => Ok(write_page(spec, rows, refresh_s, "", PageAssets::standard()).into()),
        Format::Pdf => pdf::pdf(&sheets(spec, rows)),
        Format::Svg => Ok(sheet(spec, rows, height, "").into()),
        Format::Png => Spec { height, ..spec.clone() }
            .check_size()
            .and_then(|()| pixels::png(&sheet(spec, rows, height, ""), spec.scale)),
        Format::Text | Format::Sixel | Format::Json | Format::Csv => {
            let texts = rows.iter().flatten().map(|Panel { drawn: Ok(text) | Err(text), .. }| text.trim_end());
            Ok((Vec::from_iter([spec.title.as_str()].into_iter().chain(texts)).join("\n\n") + "\n").into())
        }
    }
}

fn height(row: &[Panel]) -> f64 {
    largest(row.iter().map(|panel| panel.height)) + GAP
}

/// An element that carries a dashboard's description, which is JSON for the page's script.
pub fn write_description(description: &str) -> String {
    format!(r#"<template data-dashboard="{}"></template>"#, Escaped(description))
}

/// The dashboard as HTML. The panels are in [`Format::Html`].
pub fn write_page(spec: &Spec, rows: &[Vec<Panel>], refresh_s: u64, description: &str, assets: &PageAssets) -> String {
    let (theme, mut numbers) = (Theme::of(spec), 0..);
    let mut body = format!("{}<main><h1>{}</h1>", write_description(description), Escaped(&spec.title));
    for row in rows {
        body += r#"<div class="row">"#;
        for (panel, n) in row.iter().zip(&mut numbers) {
            let figure = match &panel.drawn {
                Ok(page) => html::figure(page),
                Err(why) => &format!("<figure>{}</figure>", failure(&theme, panel, why)),
            };
            body += &format!(
                r#"<section style="flex:{}" data-panel="{n}" data-refresh="{refresh_s}">{figure}</section>"#,
                panel.width
            );
        }
        body += "</div>\n";
    }
    let usual = if spec.title.contains(font::is_ideograph) { Locale::Zh } else { Locale::En };
    html::page(&spec.title, &theme, spec.locale.unwrap_or(usual), &(body + "</main>"), assets)
}

/// As many rows to a page as fit; a row that is higher than a page has a longer one.
fn sheets(spec: &Spec, mut rows: &[Vec<Panel>]) -> Vec<String> {
    let usual = (spec.width / std::f64::consts::SQRT_2).round();
    let (needs, mut pages) =
        (|rows: &[Vec<Panel>]| TITLE_HEIGHT + GAP + rows.iter().map(|row| height(row)).sum::<f64>(), Vec::new());
    while !rows.is_empty() {
        let (page, rest) = rows.split_at((1..=rows.len()).rfind(|count| needs(&rows[..*count]) <= usual).unwrap_or(1));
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
    let (mut scene, mut charts, mut top) = (Scene::new(spec.width, high, &theme), String::new(), TITLE_HEIGHT + GAP);
    scene.text((spec.width - GAP, top / 2.0), number, Pen::new(theme.em, theme.muted, Anchor::End));
    scene.text_within(
        (GAP + 4.0, top / 2.0),
        &spec.title,
        spec.width - 100.0,
        Pen::new(22.0, theme.text, Anchor::Start),
    );
    for row in rows {
        let mut left = GAP;
        for panel in row {
            scene.rect(Rect::sized((left, top), panel.width, panel.height).inset(-1.0), Paint::fill(theme.grid));
            let chart = panel.drawn.clone().unwrap_or_else(|why| failure(&theme, panel, &why));
            charts += &chart.replacen("<svg ", &format!(r#"<svg x="{left}" y="{top}" overflow="visible" "#), 1);
            left += panel.width + GAP;
        }
        top += height(row);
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
