//! Bar, line, area, pie and scatter charts as Excel's own, over a sheet with their values.

use std::collections::HashMap;

use rust_xlsxwriter::{
    Chart, ChartAxisLabelPosition, ChartDataLabel, ChartFont, ChartFormat, ChartLegendPosition, ChartLine, ChartMarker,
    ChartMarkerType, ChartSolidFill, ChartType, Format, Worksheet, XlsxError,
};
use serde_json::Value as Json;

use super::cells::parse_date;

/// The default colours of charts.
const PALETTE: [u32; 8] = [0x0072b2, 0xd55e00, 0x009e73, 0xc4699b, 0xbf8600, 0x3a9bd5, 0x6b4c9a, 0x7a5230];
const SERIES_MAX: usize = 64;

/// A chart's values as a table: a column of categories, and one for each series.
pub(super) struct NativeChart {
    kind: ChartType,
    title: String,
    category_name: String,
    has_dates: bool,
    series: Vec<String>,
    rows: Vec<(Json, Vec<Option<f64>>)>,
}

/// The fields of one layer.
struct Roles<'a> {
    category: &'a str,
    category_type: &'a str,
    value: &'a str,
    color: Option<&'a str>,
    is_horizontal: bool,
}

impl<'a> Roles<'a> {
    fn find(layer: &'a Json) -> Option<Roles<'a>> {
        let encoding = layer["encoding"].as_object()?;
        if encoding.keys().any(|channel| !["x", "y", "color", "order"].contains(&channel.as_str())) {
            return None;
        }
        let read =
            |channel: &str| Some((encoding.get(channel)?["field"].as_str()?, encoding[channel]["type"].as_str()?));
        let (x, y, color) = (read("x").or(read("color"))?, read("y")?, read("color"));
        let is_horizontal = y.1 != "number";
        let (category, value) = if is_horizontal { (y, x) } else { (x, y) };
        let color = color.filter(|color| color.0 != category.0);
        (value.1 == "number" && color.is_none_or(|color| color.1 == "category")).then_some(Roles {
            category: category.0,
            category_type: category.1,
            value: value.0,
            color: color.map(|color| color.0),
            is_horizontal,
        })
    }
}

fn choose_type(mark: &str, position: &str, roles: &Roles<'_>) -> Option<ChartType> {
    let by_position = |[plain, stacked, filled]: [ChartType; 3]| match position {
        "stack" => stacked,
        "fill" => filled,
        _ => plain,
    };
    let is_numeric = roles.category_type == "number";
    Some(match mark {
        "bar" if roles.is_horizontal => {
            by_position([ChartType::Bar, ChartType::BarStacked, ChartType::BarPercentStacked])
        }
        "bar" => by_position([ChartType::Column, ChartType::ColumnStacked, ChartType::ColumnPercentStacked]),
        _ if roles.is_horizontal => return None,
        "area" => by_position([ChartType::Area, ChartType::AreaStacked, ChartType::AreaPercentStacked]),
        "line" if is_numeric => ChartType::ScatterStraight,
        "line" => ChartType::Line,
        "scatter" if is_numeric => ChartType::Scatter,
        "pie" if roles.color.is_none() => ChartType::Pie,
        "donut" if roles.color.is_none() => ChartType::Doughnut,
        _ => return None,
    })
}

impl NativeChart {
    /// Reads the JSON form of a chart. Returns none if Excel has no chart that shows the same.
    pub(super) fn parse(chart: &Json) -> Option<NativeChart> {
        let (spec, data) = (&chart["spec"], chart["data"].as_array()?);
        let (mark, layers) = (spec["mark"].as_str()?, spec["layers"].as_array()?);
        let roles = layers.iter().map(|layer| Roles::find(layer).filter(|_| layer["mark"] == mark));
        let roles = roles.collect::<Option<Vec<_>>>()?;
        let first = roles.first().filter(|first| roles.iter().all(|other| other.category == first.category))?;
        let kind = choose_type(mark, chart["position"].as_str().unwrap_or_default(), first)?;
        let (mut series, mut places) = (Vec::<String>::new(), HashMap::new());
        let mut rows = Vec::<(Json, Vec<Option<f64>>)>::new();
        for (layer, record) in roles.iter().flat_map(|layer| data.iter().map(move |record| (layer, record))) {
            let Some(value) = record[layer.value].as_f64() else { continue };
            let name = layer.color.map_or(layer.value, |color| record[color].as_str().unwrap_or_default());
            let column = series.iter().position(|known| known == name).unwrap_or(series.len());
            series.extend((column == series.len()).then(|| name.to_string()));
            let category = &record[layer.category];
            let row =
                if mark == "scatter" { rows.len() } else { *places.entry(category.to_string()).or_insert(rows.len()) };
            rows.extend((row == rows.len()).then(|| (category.clone(), Vec::new())));
            let values = &mut rows[row].1;
            values.resize(values.len().max(column + 1), None);
            if values[column].replace(value).is_some() || series.len() > SERIES_MAX {
                return None;
            }
        }
        match first.category_type {
            "category" => {}
            "time" | "time with zone" => rows.sort_by(|a, b| a.0.as_str().cmp(&b.0.as_str())),
            _ => rows.sort_by(|a, b| a.0.as_f64().unwrap_or_default().total_cmp(&b.0.as_f64().unwrap_or_default())),
        }
        let has_dates =
            first.category_type == "time" && rows.iter().all(|(day, _)| day.as_str().and_then(parse_date).is_some());
        let (title, category_name) = (spec["title"].as_str()?.to_string(), first.category.to_string());
        (!rows.is_empty()).then_some(NativeChart { kind, title, category_name, has_dates, series, rows })
    }

    /// Writes the values from row `top`, and returns the chart over them and the next free row.
    pub(super) fn write(&self, sheet: &mut Worksheet, top: u32) -> Result<(Chart, u32), XlsxError> {
        let (bold, date) = (Format::new().set_bold(), Format::new().set_num_format("yyyy-mm-dd"));
        let (header, first, last) = (top + 1, top + 2, top + 1 + self.rows.len() as u32);
        sheet.write_string_with_format(top, 0, &self.title, &bold)?;
        for (name, column) in [&self.category_name].into_iter().chain(&self.series).zip(0..) {
            sheet.write_string_with_format(header, column, name, &bold)?.set_column_width(column, 16)?;
        }
        for ((category, values), row) in self.rows.iter().zip(first..) {
            let text = category.as_str().unwrap_or_default();
            match (category.as_f64(), parse_date(text).filter(|_| self.has_dates)) {
                (Some(number), _) => sheet.write_number(row, 0, number)?,
                (None, Some(days)) => sheet.write_number_with_format(row, 0, days, &date)?,
                (None, None) => sheet.write_string(row, 0, text)?,
            };
            for (value, column) in values.iter().zip(1..).filter_map(|(value, column)| Some(((*value)?, column))) {
                sheet.write_number(row, column, value)?;
            }
        }
        let (name, mut chart) = (sheet.name(), Chart::new(self.kind));
        let (name, is_round) = (name.as_str(), matches!(self.kind, ChartType::Pie | ChartType::Doughnut));
        // Names refer to cells, since the library would take some texts for formulas.
        chart.title().set_name((name, top, 0)).set_font(ChartFont::new().set_size(12).set_bold());
        for (column, color) in (1..=self.series.len() as u16).zip(PALETTE.into_iter().cycle()) {
            let series = chart.add_series().set_name((name, header, column));
            series.set_categories((name, first, 0, last, 0)).set_values((name, first, column, last, column));
            let mut fill = ChartFormat::new();
            fill.set_solid_fill(ChartSolidFill::new().set_color(color));
            match self.kind {
                _ if is_round => {
                    let colors = Vec::from_iter(PALETTE.into_iter().cycle().take(self.rows.len()));
                    let mut label = ChartDataLabel::new();
                    label.show_percentage().set_font(ChartFont::new().set_color(0xffffff));
                    series.set_point_colors(&colors).set_data_label(&label)
                }
                ChartType::Line | ChartType::ScatterStraight => {
                    series.set_format(ChartLine::new().set_color(color).set_width(1.75))
                }
                ChartType::Scatter => series
                    .set_marker(ChartMarker::new().set_type(ChartMarkerType::Circle).set_size(5).set_format(&mut fill)),
                _ => series.set_format(&mut fill),
            };
        }
        match is_round || self.series.len() > 1 {
            true => chart.legend().set_position(ChartLegendPosition::Bottom),
            false => chart.legend().set_hidden(),
        };
        let is_horizontal = matches!(self.kind, ChartType::Bar | ChartType::BarStacked | ChartType::BarPercentStacked);
        if is_horizontal {
            // The first category goes on top, which would take the labels of the values with it.
            chart.y_axis().set_reverse();
            chart.x_axis().set_label_position(ChartAxisLabelPosition::High);
        }
        let values = if is_horizontal { chart.x_axis() } else { chart.y_axis() };
        values.set_major_gridlines_line(ChartLine::new().set_color(0xe6e9ed));
        // Excel cuts off the axis of similar values, which distorts bars and areas.
        let has_baseline = !matches!(self.kind, ChartType::Line | ChartType::Scatter | ChartType::ScatterStraight);
        if has_baseline && self.rows.iter().flat_map(|(_, values)| values).flatten().all(|value| *value >= 0.0) {
            values.set_min(0.0);
        }
        if self.has_dates && !is_round {
            chart.x_axis().set_num_format("yyyy-mm-dd");
        }
        Ok((chart, last + 2))
    }
}
