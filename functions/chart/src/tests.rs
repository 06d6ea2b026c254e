//! What must hold of every picture, over hostile data; and the parts whose answers can be told. Pictures as they look are in
//! `tests/charts`.

use proptest::prelude::*;
use resvg::usvg::{Group, Node};
use sightline_types::chart_words::Channel;
use sightline_types::zone::Zone;

use crate::infer::{self, Asked};
use crate::number::Unit;
use crate::options::Owner;
use crate::plot::Plot;
use crate::scene::Rect;
use crate::spec::{Field, Kind, Locale, Look, Mark, Spec};
use crate::stat::Shape;
use crate::theme::Theme;
use crate::time::{Calendar, DAY, Step};
use crate::{Chart, Result, Sketch, Thinning, write};

/// A category is the number of one of these, or of `c7` and so on.
const LABELS: [&str; 7] =
    ["华东", "<script>alert(1)</script>", "", "😀 שלום", "a \"b\" & c\n\u{1b}[31m", "]]>-->", "W"];

type Column = (Kind, Vec<f64>);

fn label(n: f64) -> String {
    LABELS.get(n as usize).map_or_else(|| format!("c{n}"), |label| label.repeat(if *label == "W" { 200 } else { 1 }))
}

/// The rows are dealt out to so many sketches, which are merged.
fn chart(mark: Mark, columns: &[Column], options: &[(&str, &str)], parts: usize) -> Result<Chart> {
    let field = |(source, (kind, _)): (usize, &Column)| Field { source, name: format!("column {source}"), kind: *kind };
    let (fields, mut spec) = (Vec::from_iter(columns.iter().enumerate().map(field)), Spec::new(Zone::UTC));
    let faceted = options.iter().any(|(name, _)| matches!(*name, "ncol" | "free"));
    let said = Vec::from_iter(fields.last().filter(|_| faceted).map(|field| (Channel::Facet, field.clone())));
    infer::layers(&mut spec, vec![Asked { mark: Some(mark), fields: said, ..Asked::default() }], &fields, false)?;
    options.iter().try_for_each(|(name, value)| spec.set(Owner::Chart, name, value))?;
    let mut sketches = Vec::from_iter((0..spec.layers.len()).map(|n| Sketch::new(&spec, n)));
    for (n, part) in (0..spec.layers.len()).flat_map(|n| (0..parts).rev().map(move |part| (n, part))) {
        let mut sketch = Sketch::new(&spec, n);
        let column =
            |(_, field): &(Channel, Field)| {
                let values = columns[field.source].1.iter().skip(part).step_by(parts);
                values
                    .map(|v| {
                        if field.kind == Kind::Category && !v.is_nan() {
                            sketch.number(&label(*v)).unwrap()
                        } else {
                            *v
                        }
                    })
                    .collect()
            };
        let own = spec.layers[n].fields.iter().map(column).collect();
        sketch.push(own)?;
        sketches[n].merge(&sketch.to_bytes())?;
    }
    Chart::new(spec, sketches)
}

fn column(rows: usize) -> impl Strategy<Value = Column> {
    const ODD: &[f64] = &[f64::NAN, f64::INFINITY, f64::MAX, 1e300, -1e300, 1e-12, 5e-324, -0.0, 1.0];
    let spread = |kind, from: &'static [f64], steps: &'static [f64]| {
        (Just(kind), prop::sample::select(from), prop::sample::select(steps))
    };
    // From a microsecond to 300 years, and around a change of the clocks.
    let (epochs, lengths) = (&[1_743_292_800e6, -2e15, 0.0], &[0.0, 1.0, 1e3, 6e7, 3.6e9, 8.64e10, 2.4e14]);
    let shapes = prop_oneof![
        5 => spread(Kind::Number, &[0.0, -20.0, 1.0, 1e15], &[0.0, 1e-12, 0.1, 1.0, 1.0, 3e4, -7.0, 1e298]),
        1 => spread(Kind::Duration, &[0.0], &[0.001, 90.0]),
        1 => spread(Kind::Local, epochs, lengths),
        1 => spread(Kind::Instant, epochs, lengths),
        3 => spread(Kind::Category, &[0.0], &[0.0, 0.1, 0.2, 1.0]),
    ];
    let cells = prop::collection::vec((0..40_u8, 0..20_u8, prop::sample::select(ODD)), rows);
    (shapes, prop::sample::select(&[0, 0, 0, 2, 20][..]), cells).prop_map(|((kind, from, step), share, cells)| {
        let value = |(n, luck, odd): (u8, u8, f64)| match kind {
            Kind::Category if luck < share => f64::NAN,
            Kind::Category => (f64::from(n) * step).floor(),
            _ if luck < share => odd,
            _ => from + f64::from(n) * step,
        };
        (kind, cells.into_iter().map(value).collect())
    })
}

#[rustfmt::skip]
const OPTIONS: &[(&str, &str)] = &[
    ("width", "100"), ("width", "333"), ("height", "60"), ("height", "200"), ("theme", "print"), ("theme", "report"), ("locale", "zh"),
    ("title", "</title><script>每日营收 and a great many words behind it, more than a narrow picture has room for"), ("caption", "&"),
    ("y_scale", "log"), ("y_scale", "symlog"), ("x_scale", "log"), ("x_scale", "sqrt"), ("x_scale", "discrete"), ("color_scale", "log"),
    ("y_min", "5"), ("x_max", "7"), ("y_breaks", "{1,2}"), ("y_format", "bytes"), ("y_format", "percent"), ("position", "fill"),
    ("position", "dodge"), ("horizontal", "true"), ("horizontal", "false"), ("legend", "true"), ("top", "1"), ("ncol", "2"), ("free", "{x,y}"),
    ("threshold", "3"), ("compare", "1 day"), ("timezone", "Europe/Berlin"), ("bins", "3"), ("binwidth", "0.001"), ("color_domain", "{z}"),
    ("format", "html"), ("format", "html"), ("sort", "value"),
];

/// Where resvg puts the ink of each text.
fn inks(group: &Group, found: &mut Vec<Rect>) {
    for node in group.children() {
        match node {
            Node::Group(inner) => inks(inner, found),
            Node::Text(text) => {
                let ink = text.flattened().bounding_box().transform(text.abs_transform()).unwrap();
                found.push(
                    Rect::new((ink.left().into(), ink.top().into()), (ink.right().into(), ink.bottom().into()))
                        .inset(0.5),
                );
            }
            Node::Path(_) | Node::Image(_) => {}
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: if std::env::var("SIGHTLINE_TEST_SIZE").is_ok_and(|size| size == "soak") { 100_000 } else { 500 },
        rng_seed: prop::test_runner::RngSeed::Fixed(7),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn any_rows_make_a_sound_picture(
        mark in prop::sample::select(Mark::ALL),
        columns in prop::sample::select(&[0, 1, 2, 5, 12, 70][..]).prop_flat_map(|rows| prop::collection::vec(column(rows), 2..7)),
        options in prop::sample::subsequence(OPTIONS, 0..5),
    ) {
        let chart = match chart(mark, &columns, &options, 1) {
            Ok(chart) => chart,
            Err(e) => return ["42703", "42804", "22023"].contains(&e.code).then_some(()).ok_or(TestCaseError::fail(e.message)),
        };
        for out in [chart.svg(), &chart.text(), &write::rows::json(&chart)] {
            let out = out.replace("NULL, NaN", "").replace("NaN or", "").replace("\nNaN\n", "").replace("infinite", "");
            prop_assert!(!out.contains("NaN") && !out.contains("inf") && !out.contains('\u{1b}'), "{out}");
        }
        prop_assert!(!chart.svg().contains("<script") && write::html::alone(&chart).matches("<script").count() == 1);
        let mut texts = Vec::new();
        inks(write::tree(chart.svg()).unwrap().root(), &mut texts);
        for (n, text) in texts.iter().enumerate() {
            prop_assert!(chart.scene.frame.holds(text), "{text:?} is cut");
            prop_assert!(!texts[..n].iter().any(|other| other.meets(text)), "{text:?} lies on another");
        }
        let plot = Plot::new(&chart.data, &chart.geoms, 0, chart.scene.frame, 0.0, 12.0);
        for axis in [&plot.across, &plot.up] {
            prop_assert!(axis.ticks.is_sorted_by(|a, b| a.0 < b.0), "{:?}", axis.ticks);
        }
        let unlimited = chart.data.x.limits == [None; 2] && chart.data.y.limits == [None; 2];
        for point in chart.geoms.iter().filter(|geom| unlimited && geom.is_in(0)).flat_map(|geom| geom.shape.points()) {
            let at = plot.at(point, false);
            prop_assert!(plot.area.inset(-1.0).holds(&Rect::new(at, at)), "{point:?} is outside of the axes");
        }
    }

    #[test]
    fn ticks_are_few_and_say_where_they_are(low in -1e6..1e6, span in 1.0..10.0, power in -3..9) {
        let values = (Kind::Number, vec![low, low + span * 10_f64.powi(power)]);
        let chart = chart(Mark::Line, &[values.clone(), values], &[("y_format", "plain")], 1).unwrap();
        let ticks = Plot::new(&chart.data, &chart.geoms, 0, chart.scene.frame, 0.0, 12.0).up.ticks;
        prop_assert!((3..=10).contains(&ticks.len()), "{ticks:?}");
        for (value, lines) in &ticks {
            let read: f64 = lines[0].replace('−', "-").parse().unwrap();
            prop_assert!((read - value).abs() < (ticks[1].0 - ticks[0].0) / 1e3 && chart.svg().contains(&format!(">{}<", lines[0])), "{ticks:?}");
        }
    }
}

fn numbers(count: u32, value: impl Fn(f64) -> f64) -> Column {
    (Kind::Number, (0..count).map(|n| value(n.into())).collect())
}

#[test]
fn thinning_does_not_hang_on_how_rows_are_dealt_out() {
    let columns = [
        numbers(70_000, |n| n),
        numbers(70_000, |n| ((n * 0.7).sin() * 1e3).round()),
        (Kind::Category, numbers(70_000, |n| n % 2.0).1),
    ];
    for (mark, used) in
        [(Mark::Line, 0..2), (Mark::Area, 0..3), (Mark::Scatter, 0..2), (Mark::Box, 1..3), (Mark::Pie, 1..3)]
    {
        let [one, three, seven] = [1, 3, 7].map(|parts| chart(mark, &columns[used.clone()], &[], parts).unwrap().svg);
        assert!(one == three && one == seven, "{mark:?}");
    }
}

#[test]
fn every_mark_draws_few_rows_and_many_with_odd_values_among_them() {
    for (mark, rows) in
        Mark::ALL.iter().filter(|mark| **mark != Mark::Rule).flat_map(|mark| [(*mark, 50), (*mark, 20_100)])
    {
        let odd =
            numbers(rows, |n| [f64::NAN, f64::INFINITY, 1e300, -1e300].get(n as usize).copied().unwrap_or(n % 7.0));
        let (time, name) = (numbers(rows, |n| n % 30.0 * 8.64e10).1, || (Kind::Category, numbers(rows, |n| n % 3.0).1));
        let columns = [vec![(Kind::Local, time), name(), name()], vec![odd; 4]].concat();
        match chart(mark, &columns, &[], 2) {
            Ok(chart) => assert!(chart.counts().1 > 0 && !chart.svg.contains("NaN"), "{mark:?} of {rows}"),
            Err(e) => assert!(rows > 50 && Thinning::of(mark) == Thinning::None, "{mark:?} of {rows}: {}", e.message),
        }
    }
}

#[test]
fn a_stack_is_as_high_with_many_rows_as_with_few() {
    for rows in [20_000, 40_000] {
        let top = |x: Column, y: Column| {
            let geoms =
                chart(Mark::Area, &[x, (Kind::Category, numbers(rows, |n| n % 2.0).1), y], &[], 3).unwrap().geoms;
            crate::largest(geoms.iter().flat_map(|geom| geom.shape.points()).map(|point| point.1)).round()
        };
        assert_eq!(top(numbers(rows, |n| (n / 2.0).floor() % 100.0), numbers(rows, |_| 1.0)), f64::from(rows / 100));
        let parts = numbers(rows, |n| if n % 2.0 == 0.0 { n % 13.0 } else { 13.0 - (n - 1.0) % 13.0 });
        assert_eq!(top(numbers(rows, |n| (n / 2.0).floor()), parts), 13.0);
    }
}

#[test]
fn m4_keeps_spikes_and_gaps() {
    let (x, y) = (
        numbers(200_000, |n| if n < 9e4 { n } else { n + 5e3 }),
        numbers(200_000, |n| if n == 77_777.0 { 99.0 } else { n.sin() }),
    );
    let chart = chart(Mark::Line, &[x, y], &[], 2).unwrap();
    let [before, behind] =
        <[_; 2]>::try_from(Vec::from_iter(chart.geoms.iter().map(|geom| geom.shape.points()))).unwrap();
    assert!(before.contains(&(77_777.0, 99.0)) && (3000..6500).contains(&chart.counts().1));
    assert_eq!(
        [before[0].0, before[before.len() - 1].0, behind[0].0, behind[behind.len() - 1].0],
        [0.0, 89_999.0, 95_000.0, 204_999.0]
    );
}

#[test]
fn bins_count_each_row_once_and_boxes_have_quartiles() {
    let tenths = [numbers(1001, |n| (n % 10.0) / 10.0)];
    let counts = chart(Mark::Histogram, &tenths, &[("binwidth", "0.1")], 1)
        .unwrap()
        .geoms
        .into_iter()
        .map(|geom| geom.shape.points()[1].1);
    assert_eq!(Vec::from_iter(counts), [[101.0].as_slice(), &[100.0; 9]].concat());
    let geoms = chart(Mark::Box, &[(Kind::Number, vec![1.0, 2.0, 3.0, 4.0, 5.0, 100.0])], &[], 1).unwrap().geoms;
    assert_eq!(
        crate::distinct(geoms.iter().flat_map(|geom| geom.shape.points()).map(|point| point.1)),
        [1.0, 2.25, 3.5, 4.75, 5.0, 100.0]
    );
    assert!(matches!(geoms.last().unwrap().shape, Shape::Dot((_, 100.0), _)));
}

#[test]
fn numbers_are_written_as_their_locale_has_them() {
    for (unit, value, en, zh) in [
        ("auto", 3_035_000.0, "3.04M", "304万"),
        ("auto", -2.5e9, "−2.5B", "−25亿"),
        ("auto", 999_999.0, "1M", "100万"),
        ("auto", 0.001_234, "0.00123", "0.00123"),
        ("si", 0.000_02, "20µ", "20µ"),
        ("bytes", 1_610_612_736.0, "1.5 GiB", "1.5 GiB"),
        ("percent", 0.1234, "12.3%", "12.3%"),
        ("currency", 3400.0, "$3,400", "¥3,400"),
        ("duration", 5400.0, "1.5 h", "1.5小时"),
    ] {
        assert_eq!([Locale::En, Locale::Zh].map(|locale| Unit::named(unit).unwrap().short(value, locale)), [en, zh]);
    }
    assert_eq!(Unit::Auto.ticks(&[0.0, 5e5, 1e6], Locale::En), ["0", "0.5M", "1.0M"]);
}

#[test]
fn ticks_of_time_follow_the_clocks() {
    let berlin = Calendar { zone: Zone::named("Europe/Berlin"), locale: Locale::En };
    let [low, high] = ["2025-10-26 01:30", "2025-10-26T03:10:00Z"].map(|text| berlin.parse(text).unwrap());
    let labels =
        |step| Vec::from_iter(berlin.around(low, high, step).into_iter().map(|us| berlin.labels(us, step).0)).join(" ");
    assert_eq!(labels(Step::parse("hour").unwrap()), "01:00 02:00 02:00 03:00 04:00 05:00");
    assert_eq!(labels(Step::parse("7 days").unwrap()), "Oct 20 Oct 27 Nov 3");
    assert_eq!(berlin.shifted(low, Step::Micros(DAY)) - low, 25.0 * 3.6e9);
}

#[test]
fn all_themes_have_contrast() {
    for theme in Look::ALL.iter().map(|look| Theme::new(*look)) {
        for color in theme.series.iter().chain([&theme.other, &theme.good, &theme.bad]) {
            assert!(color.contrast(theme.ground) >= 3.0 && color.ink().contrast(*color) >= 4.5, "{color}");
        }
        assert!(theme.muted.contrast(theme.ground) >= 4.5);
    }
}
