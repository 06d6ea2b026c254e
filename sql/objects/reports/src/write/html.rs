//! A report as one HTML page that loads nothing and runs no script.

use sightline_chart::write::{Escaped, prose};
use sightline_types::error::Result;

use super::display::DisplayTable;
use super::{Output, Writer};
use crate::render::{Panel, Rendering};
use crate::table::{Kind, RowKind, Table};
use sightline_chart::markdown::Paragraph;

const STYLE: &str = include_str!("report.css");
const POLICY: &str = "default-src 'none'; img-src data:; style-src 'unsafe-inline'";

pub(super) struct HtmlWriter<'a> {
    rendering: &'a Rendering,
    out: Output,
    row_count: usize,
}

impl<'a> HtmlWriter<'a> {
    pub(super) fn new(rendering: &'a Rendering) -> Result<HtmlWriter<'a>> {
        let (mut out, description) = (Output::new(&rendering.job), rendering.describe());
        let (language, title, description) =
            (rendering.job.language.tag(), Escaped(rendering.title()), Escaped(&description));
        out.push(format!(
            r#"<!DOCTYPE html>
<html lang="{language}"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="{POLICY}"><link rel="icon" href="data:,"><title>{title}</title>
<style>{STYLE}</style></head><body><main><header><h1>{title}</h1><p>{description}</p></header>
"#
        ))?;
        Ok(HtmlWriter { rendering, out, row_count: 0 })
    }
}

impl Writer for HtmlWriter<'_> {
    fn write_text(&mut self, paragraphs: Vec<Paragraph>) -> Result<()> {
        self.out.push(prose::write_html(&paragraphs) + "\n")
    }

    fn write_charts(&mut self, panels: Vec<Panel>) -> Result<()> {
        self.out.push(r#"<div class="row">"#)?;
        for panel in &panels {
            let svg = self.rendering.draw_svg(panel)?;
            self.out.push(format!(r#"<figure style="--width:{}">{svg}</figure>"#, panel.width))?;
        }
        self.out.push("</div>\n")
    }

    fn break_page(&mut self) -> Result<()> {
        self.out.push("<div class=\"break\"></div>\n")
    }

    fn write_table(&mut self, table: Table<'_>) -> Result<()> {
        let job = &self.rendering.job;
        let table = DisplayTable::collect(job, table, &mut self.row_count)?;
        let classes = Vec::from_iter(table.columns.iter().enumerate().map(|(at, column)| match column.kind {
            _ if table.is_right_aligned(at) => r#" class="number""#,
            Kind::Text => "",
            _ => r#" class="short""#,
        }));
        let mut html = table.title.as_ref().map(|title| format!("<h2>{}</h2>", Escaped(title))).unwrap_or_default();
        html += r#"<div class="table" tabindex="0"><table><thead><tr>"#;
        for (column, class) in table.columns.iter().zip(&classes) {
            html += &format!(r#"<th scope="col"{class}>{}</th>"#, Escaped(&column.name));
        }
        self.out.push(html + "</tr></thead><tbody>\n")?;
        for row in &table.rows {
            let mut html = String::from(match row.kind {
                RowKind::Data { .. } => "<tr>",
                RowKind::Sum { level: 0 } => r#"<tr class="total">"#,
                RowKind::Sum { .. } => r#"<tr class="subtotal">"#,
            });
            for (at, cell) in row.cells.iter().enumerate() {
                let class = if table.is_repeated(row, at) { r#" class="repeated""# } else { classes[at] };
                html += &format!("<td{class}>{}</td>", Escaped(cell.as_deref().unwrap_or_default()));
            }
            self.out.push(html + "</tr>\n")?;
        }
        if table.rows.is_empty() {
            let (span, words) = (classes.len(), job.language.no_rows());
            self.out.push(format!(r#"<tr><td colspan="{span}" class="empty">{words}</td></tr>"#))?;
        }
        self.out.push("</tbody></table></div>\n")
    }

    fn finish(mut self: Box<Self>) -> Result<Vec<u8>> {
        self.out.push("</main></body></html>\n")?;
        Ok(self.out.bytes)
    }
}
