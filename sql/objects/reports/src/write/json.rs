//! A report for programs: its blocks as JSON, with numbers exactly as SQL has them.

use serde_json::{Map, Value as Json, json};
use sightline_types::error::Result;

use super::{Output, Writer};
use crate::render::{Panel, Rendering};
use crate::table::{RowKind, Table};
use sightline_chart::markdown::Paragraph;

pub(super) struct JsonWriter<'a> {
    rendering: &'a Rendering,
    out: Output,
    has_blocks: bool,
}

impl<'a> JsonWriter<'a> {
    pub(super) fn new(rendering: &'a Rendering) -> Result<JsonWriter<'a>> {
        let (ctx, mut out) = (&rendering.job.ctx, Output::new(&rendering.job));
        let parameters = rendering.arguments.iter().map(|given| (given.name.clone(), given.text.clone().into()));
        let head = json!({
            "name": rendering.report.def.name,
            "title": rendering.title(),
            "parameters": Map::from_iter(parameters),
            "generated_at": chrono::DateTime::from_timestamp_micros(ctx.now_us).map(|time| time.to_rfc3339()),
            "time_zone": ctx.settings.time_zone(),
        });
        out.push(leave_open(&head) + ",\"blocks\":[")?;
        Ok(JsonWriter { rendering, out, has_blocks: false })
    }

    /// Writes the members of a block, and leaves it open for more.
    fn open_block(&mut self, members: &Json) -> Result<()> {
        let separator = if std::mem::replace(&mut self.has_blocks, true) { ",\n" } else { "\n" };
        self.out.push(separator.to_string() + &leave_open(members))
    }
}

fn leave_open(object: &Json) -> String {
    let mut text = object.to_string();
    text.pop();
    text
}

impl Writer for JsonWriter<'_> {
    fn write_text(&mut self, paragraphs: Vec<Paragraph>) -> Result<()> {
        let text = Vec::from_iter(paragraphs.iter().map(Paragraph::text)).join("\n");
        self.open_block(&json!({"type": "text", "text": text}))?;
        self.out.push("}")
    }

    fn write_charts(&mut self, panels: Vec<Panel>) -> Result<()> {
        for panel in &panels {
            self.open_block(&json!({"type": "chart", "name": panel.chart.def.name}))?;
            self.out.push(",\"chart\":")?;
            self.out.push(self.rendering.draw_chart(panel, "json")?.0.trim_ascii_end())?;
            self.out.push("}")?;
        }
        Ok(())
    }

    fn write_table(&mut self, mut table: Table<'_>) -> Result<()> {
        table.as_json = true;
        let columns = table.columns.iter().map(|column| json!({"name": column.name, "type": column.ty.to_string()}));
        self.open_block(&json!({"type": "table", "title": table.title, "columns": Vec::from_iter(columns)}))?;
        self.out.push(",\"rows\":[")?;
        let keys = Vec::from_iter(table.columns.iter().map(|column| Json::from(column.name.as_str()).to_string()));
        let (mut subtotals, mut total, mut separator) = (Output::new(&self.rendering.job), "null".to_string(), "");
        while let Some(row) = table.next_row()? {
            let is_shown = |at: &usize| match row.kind {
                RowKind::Data { .. } => true,
                RowKind::Sum { level } => table.columns[*at].is_summed || table.groups[..level].contains(at),
            };
            let member = |at: usize| format!("{}:{}", keys[at], row.cells[at].as_deref().unwrap_or("null"));
            let object = format!("{{{}}}", Vec::from_iter((0..keys.len()).filter(is_shown).map(member)).join(","));
            match row.kind {
                RowKind::Data { .. } => {
                    self.out.push(format!("{}\n{object}", std::mem::replace(&mut separator, ",")))?
                }
                RowKind::Sum { level: 0 } => total = object,
                RowKind::Sum { .. } if subtotals.bytes.is_empty() => subtotals.push(object)?,
                RowKind::Sum { .. } => subtotals.push(format!(",{object}"))?,
            }
        }
        self.out.push("],\"subtotals\":[")?;
        self.out.push(subtotals.bytes)?;
        self.out.push(format!("],\"total\":{total}}}"))
    }

    fn finish(mut self: Box<Self>) -> Result<Vec<u8>> {
        self.out.push(format!("],\"warnings\":{}}}\n", Json::from(self.rendering.job.list_warnings())))?;
        Ok(self.out.bytes)
    }
}
