//! A chart in words, for who cannot see it: what kind it is, of what, over which range, and where it is highest and lowest.

use sightline_types::chart_words::Channel::{Color, X, XEnd, Y};

use crate::data::Data;
use crate::figure::{kpi, table};
use crate::sketch::Row;
use crate::spec::Mark;
use crate::{extent, font};

pub(crate) fn describe(data: &Data) -> String {
    let (locale, (en, zh)) = (data.locale, noun(data.spec.mark()));
    let (x, y) = (&data.x.title, &data.y.title);
    let tiles = data.shades.as_ref().filter(|_| data.spec.mark() == Mark::Heatmap).map_or("", |(of, _)| &of.title);
    let subject = match data.spec.title.as_str() {
        "" if !tiles.is_empty() => locale.pick(format!("{tiles} by {x} and {y}"), format!("按{x}和{y}的{tiles}")),
        "" if x.is_empty() || y.is_empty() => format!("{y}{x}"),
        "" => locale.pick(format!("{y} by {x}"), format!("按{x}的{y}")),
        title => font::cut(title, 1.0, 80.0),
    };
    let colon = if subject.is_empty() { "" } else { locale.pick(": ", "：") };
    let mut sentences = vec![format!("{}{colon}{subject}", locale.pick(en, zh))];
    match data.spec.mark() {
        _ if data.is_empty() => sentences.push(locale.pick("No data", "暂无数据").to_string()),
        Mark::Kpi => {
            let card = |card: kpi::Card| {
                format!("{} {} {}", card.heading(data, true), card.value, card.change).trim().to_string()
            };
            sentences.extend(kpi::cards(data, 0).into_iter().take(6).map(card));
        }
        Mark::Table => {
            let (rows, names) = (data.read, some(data, table::columns(data, 0, 0).0.iter().map(|column| &column.name)));
            sentences.push(locale.pick(format!("{rows} rows of {names}"), format!("共 {rows} 行：{names}")));
        }
        _ => sentences.extend([range(data), series(data), extremes(data), course(data)].into_iter().flatten()),
    }
    sentences.extend(data.footnotes.iter().cloned());
    sentences.extend(
        data.spec.threshold.map(|value| format!("{} {}", locale.pick("Threshold", "阈值"), data.y.exact(value))),
    );
    sentences.join(locale.pick(". ", "。")) + locale.pick(".", "。")
}

fn noun(mark: Mark) -> (&'static str, &'static str) {
    match mark {
        Mark::Line | Mark::Rule => ("Line chart", "折线图"),
        Mark::Smooth => ("Trend chart", "趋势图"),
        Mark::Step => ("Step chart", "阶梯图"),
        Mark::Area => ("Area chart", "面积图"),
        Mark::Bar => ("Bar chart", "柱状图"),
        Mark::Scatter | Mark::Text => ("Scatter plot", "散点图"),
        Mark::Histogram => ("Histogram", "直方图"),
        Mark::Density => ("Density plot", "密度图"),
        Mark::Pie => ("Pie chart", "饼图"),
        Mark::Donut => ("Donut chart", "环形图"),
        Mark::Heatmap => ("Heat map", "热力图"),
        Mark::Calendar => ("Calendar heat map", "日历热力图"),
        Mark::Box => ("Box plot", "箱线图"),
        Mark::Violin => ("Violin plot", "小提琴图"),
        Mark::Candlestick => ("Candlestick chart", "K线图"),
        Mark::Waterfall => ("Waterfall chart", "瀑布图"),
        Mark::Funnel => ("Funnel chart", "漏斗图"),
        Mark::Cohort => ("Cohort chart", "留存图"),
        Mark::Treemap => ("Treemap", "矩形树图"),
        Mark::Sankey => ("Sankey diagram", "桑基图"),
        Mark::Gantt => ("Timeline", "甘特图"),
        Mark::Kpi => ("Key figure", "指标卡"),
        Mark::Table => ("Table", "表格"),
        Mark::Ribbon | Mark::ErrorBar => ("Range chart", "区间图"),
    }
}

/// The first few of some names.
fn some<'a>(data: &Data, names: impl Iterator<Item = &'a String>) -> String {
    let shown =
        names.take(7).enumerate().map(|(n, name)| if n < 6 { font::cut(name, 1.0, 20.0) } else { "…".to_string() });
    Vec::from_iter(shown).join(data.locale.pick(", ", "、"))
}

fn range(data: &Data) -> Option<String> {
    let ends = extent(data.rows[0].iter().flat_map(|row| [row[X], row[XEnd]]))?;
    let (from, to) = (data.x.short(ends.0), data.x.short(ends.1));
    Some(match data.x.labels.as_ref().map(Vec::len) {
        Some(count) => data
            .locale
            .pick(format!("{count} {}", if count == 1 { "category" } else { "categories" }), format!("共 {count} 类")),
        None => data.locale.pick(format!("From {from} to {to}"), format!("从 {from} 到 {to}")),
    })
}

fn series(data: &Data) -> Option<String> {
    let listed = data.series.iter().filter(|series| series.listed).map(|series| &series.name);
    let (count, names) = (listed.clone().count(), some(data, listed));
    (count > 1).then(|| data.locale.pick(format!("{count} series: {names}"), format!("{count} 个系列：{names}")))
}

fn extremes(data: &Data) -> Option<String> {
    let value = data.spec.mark().value();
    let domain = if value == Color {
        &data.shades.as_ref()?.0
    } else {
        Some(&data.y).filter(|y| !y.is_discrete() && value == Y)?
    };
    let alike = data
        .layers()
        .filter(|(layer, _)| layer.mark == data.spec.mark() && !layer.right && !layer.past)
        .flat_map(|(_, rows)| rows);
    // "Other" is many categories, so it is neither the highest nor the lowest one.
    let rows = alike.filter(|row| !row[value].is_nan() && data.other_x != Some(row[X]));
    let told = |row: &Row| {
        let series = data.series.get(row[Color] as usize).filter(|_| data.series.len() > 1 && !data.is_shaded(0));
        let whose = if value == Color {
            data.y.short(row[Y])
        } else {
            series.map(|series| series.name.clone()).unwrap_or_default()
        };
        let place =
            some(data, [whose, data.x.short(row[X]), data.x.short(row[XEnd])].iter().filter(|text| !text.is_empty()));
        let filled = data.spec.layers[0].position == crate::spec::Position::Fill;
        let amount = if filled { data.spec.y.unit.short(row[value], data.locale) } else { domain.short(row[value]) };
        if place.is_empty() {
            amount
        } else {
            data.locale.pick(format!("{amount} ({place})"), format!("{amount}（{place}）"))
        }
    };
    let (high, low) =
        (told(rows.clone().max_by(|a, b| a.by(b, &[value]))?), told(rows.min_by(|a, b| a.by(b, &[value]))?));
    let (high, low) = if domain.negated { (low, high) } else { (high, low) };
    Some(data.locale.pick(format!("Highest {high}, lowest {low}"), format!("最高 {high}，最低 {low}")))
}

/// Where a single line begins and ends.
fn course(data: &Data) -> Option<String> {
    let single = data.spec.mark().is_line() && data.series.len() == 1 && data.facets.len() == 1;
    let mut values = data.rows[0].iter().map(|row| row[Y]).filter(|y| single && !y.is_nan());
    let (first, last) = (values.next()?, values.next_back()?);
    let (en, zh) = if last > first {
        ("rises", "上升")
    } else if last < first {
        ("falls", "下降")
    } else {
        return None;
    };
    let (first, last) = (data.y.short(first), data.y.short(last));
    Some(data.locale.pick(format!("It {en} from {first} to {last}"), format!("由 {first} {zh}至 {last}")))
}
