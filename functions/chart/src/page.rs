//! Deals out the room, from the top: title, legend, the titles of the axes, and a cell for each facet.

use sightline_types::chart_words::Channel;

use crate::data::{Data, Domain};
use crate::number::{Unit, nice};
use crate::scene::{Anchor, LINE, Paint, Path, Pen, Rect, Scene, Tag};
use crate::spec::{Format, Mark};
use crate::stat::{BUBBLE_MAX, Geom};
use crate::{figure, font, largest, plot};

/// The width of what stands before a name in the legend.
const SWATCH: f64 = 20.0;

pub(crate) fn draw(data: &Data, geoms: &[Geom]) -> Scene {
    let (spec, theme, mark) = (&data.spec, &data.theme, data.spec.mark());
    let mut scene = Scene::new(spec.width, spec.height, theme);
    scene.panels = (spec.format == Format::Html).then(Vec::new);
    let mut room = scene.frame.inset((spec.width.min(spec.height) / 10.0).min(14.0));
    titles(&mut scene, data, &mut room);
    if data.is_empty() {
        scene.text(
            room.middle(),
            data.locale.pick("No data", "暂无数据"),
            Pen::new(theme.em * 1.2, theme.muted, Anchor::Middle),
        );
        return scene;
    }
    let several =
        data.series.iter().filter(|series| series.listed).count() > usize::from(!spec.layers[0].has(Channel::Color));
    let named = several && spec.legend.is_none() && plot::can_name_ends(data);
    // Boxes that are coloured as they are labelled need no key.
    let repeats =
        spec.layers[0].field(Channel::Color).is_some_and(|color| Some(color) == spec.layers[0].field(Channel::X));
    if spec.legend.unwrap_or(several && !named && !repeats && mark != Mark::Kpi) {
        legend(&mut scene, data, &mut room);
    }
    if spec.legend != Some(false) {
        sizes(&mut scene, data, &mut room);
        shades(&mut scene, data, &mut room);
    }
    if mark.has_axes() {
        axis_titles(&mut scene, data, &mut room);
    }
    let mut cells = Vec::from_iter(room.grid(data.facets.len(), columns(data), theme.em));
    let faceted = data.facets.len() > 1 || spec.layers.iter().any(|layer| layer.has(Channel::Facet));
    for (cell, name) in cells.iter_mut().zip(&data.facets).filter(|_| faceted) {
        let at = (cell.middle().0, cell.take_top(1.5 * theme.em));
        scene.text_within(at, name, cell.width(), Pen::new(theme.em * 1.05, theme.text, Anchor::Middle));
    }
    match mark.has_axes() {
        true => plot::draw(&mut scene, data, geoms, &cells, named),
        false => cells.into_iter().enumerate().for_each(|(facet, cell)| figure::draw(&mut scene, data, facet, cell)),
    }
    scene
}

/// How many facets stand side by side.
pub(crate) fn columns(data: &Data) -> usize {
    let (spec, count) = (&data.spec, data.facets.len());
    spec.facet_columns.unwrap_or_else(|| best_columns(count, spec.width, spec.height, 1.4)).min(count)
}

/// The number of columns with which so many cells of about this ratio of width to height are largest, and few are left empty.
pub(crate) fn best_columns(count: usize, width: f64, height: f64, ratio: f64) -> usize {
    let size = |columns: &usize| {
        let rows = count.div_ceil(*columns);
        (width / *columns as f64 / ratio).min(height / rows as f64) * count as f64 / (rows * columns) as f64
    };
    (1..=count).max_by(|a, b| size(a).total_cmp(&size(b))).unwrap_or(1)
}

fn titles(scene: &mut Scene, data: &Data, room: &mut Rect) {
    let (spec, theme, top) = (&data.spec, &data.theme, room.top);
    for (text, size, color) in [(&spec.title, 1.4, theme.text), (&spec.subtitle, 1.05, theme.muted)] {
        let pen = Pen::new(theme.em * size, color, Anchor::Start);
        let lines = if spec.height > 250.0 {
            font::wrapped(text, pen.size, room.width())
        } else {
            vec![font::cut(text, pen.size, room.width())]
        };
        if lines.last().is_some_and(|last| !text.ends_with(last)) {
            scene.warnings.push("a title is too long: it is cut".to_string());
        }
        for line in lines.iter().filter(|line| !line.is_empty()) {
            scene.text((room.left, room.take_top(1.4 * pen.size) - 2.0), line, pen);
        }
    }
    room.top += if room.top > top { 4.0 } else { 0.0 };
    let footnote = data.footnotes.join(data.locale.pick("; ", "；"));
    for line in [&spec.caption, &footnote].into_iter().filter(|line| !line.is_empty()) {
        let at = (room.left, room.take_bottom(LINE * theme.em) + 4.0);
        scene.text_within(at, line, room.width(), Pen::new(theme.em * 0.9, theme.muted, Anchor::Start));
    }
}

/// In rows above the marks.
fn legend(scene: &mut Scene, data: &Data, room: &mut Rect) {
    let (theme, lowest) = (&data.theme, room.top + room.height() / 4.0);
    let pen = Pen::new(theme.em, theme.text, Anchor::Start);
    let (mut x, mut y) = (room.left, room.take_top(1.55 * theme.em));
    if let Some(title) = data.spec.color.label.as_ref().filter(|title| !title.is_empty()) {
        scene.text_within((x, y), title, room.width() / 3.0, Pen { color: theme.muted, ..pen });
        x += font::width(title, theme.em).min(room.width() / 3.0) + theme.em;
    }
    for (n, series) in data.series.iter().enumerate().filter(|(_, series)| series.listed) {
        let name = font::cut(&series.name, theme.em, (room.width() / 3.0).max(90.0));
        let width = SWATCH + font::width(&name, theme.em);
        if x + width > room.right && x > room.left {
            if room.top > lowest {
                return scene.warnings.push("the legend has no room for all series".to_string());
            }
            (x, y) = (room.left, room.take_top(1.55 * theme.em));
        }
        let tag = Tag { series: Some(n), key: true, ..Tag::default() };
        *match series.mark {
            Mark::Line | Mark::Step | Mark::Smooth => {
                scene.path(Path::line([(x, y), (x + 15.0, y)]), Paint::line(series.color, 2.0).dashed(series.dash))
            }
            Mark::Scatter => scene.path(Path::circle((x + 10.0, y), 4.5), Paint::fill(series.color)),
            _ => {
                scene.rect(Rect::sized((x + 3.0, y - 6.0), 12.0, 12.0), Paint::fill(series.color).dashed(theme.dash(n)))
            }
        } = tag.clone();
        scene.text((x + SWATCH, y), &name, pen).into_iter().for_each(|own| *own = tag.clone());
        x += width + theme.em;
    }
    room.top += 3.0;
}

/// The key of bubbles, at the right.
fn sizes(scene: &mut Scene, data: &Data, room: &mut Rect) {
    let most = largest(data.rows[0].iter().map(|row| row[Channel::Size]));
    let Some(field) = data.spec.layers[0]
        .field(Channel::Size)
        .filter(|_| most > 1e-290 && room.width() > 320.0 && data.grids[0].is_none())
    else {
        return;
    };
    let (theme, mut key) = (&data.theme, Rect { left: room.right - 5.0 * data.theme.em, ..*room });
    let (x, pen) = (key.middle().0, Pen::new(theme.em, theme.muted, Anchor::Middle));
    scene.text_within((x, key.take_top(1.5 * theme.em)), &crate::options::text(&field.name), key.width(), pen);
    for size in [nice(most / 2.5), nice(most / 8.0), nice(most / 40.0)] {
        let radius = BUBBLE_MAX * (size / most).sqrt();
        scene.path(Path::circle((x, key.take_top(2.0 * radius + 8.0) + 3.0), radius), Paint::line(theme.other, 1.0));
        scene.text((x, key.take_top(LINE * theme.em)), &Unit::Auto.short(size, data.locale), pen);
    }
    room.right = key.left - 6.0;
}

/// The key of colours that measure, at the upper right. A cohort has its values in its tiles.
fn shades(scene: &mut Scene, data: &Data, room: &mut Rect) {
    const STEPS: u32 = 24;
    let Some((domain, (low, high))) = data.shades.as_ref().filter(|_| data.spec.mark() != Mark::Cohort) else { return };
    let (y, pen) = (room.take_top(1.6 * data.theme.em) - 2.0, Pen::new(data.theme.em, data.theme.muted, Anchor::End));
    let (step, [from, to]) =
        (if room.width() > 400.0 { 5.0 } else { 3.0 }, [*low, *high].map(|end| domain.transform.forward(end)));
    let left = (room.right - font::width(&domain.short(*high), pen.size) - 6.0 - f64::from(STEPS) * step).round();
    for n in (0..STEPS).map(f64::from) {
        let color = data.shade(domain.transform.back(from + (to - from) * (n / f64::from(STEPS - 1))));
        scene.rect(Rect::sized((left + n * step, y - 5.0), step, 10.0), Paint::fill(color));
    }
    scene.text((room.right, y), &domain.short(*high), pen);
    scene.text((left - 6.0, y), &domain.short(*low), pen);
    let end = left - 18.0 - font::width(&domain.short(*low), pen.size);
    scene.text_within((end, y), &domain.title, end - room.left, pen);
}

/// They are not turned. Dates and categories say themselves what they are.
fn axis_titles(scene: &mut Scene, data: &Data, room: &mut Rect) {
    let (theme, (across, up)) = (&data.theme, data.across_and_up());
    let wanted = |domain: &Domain| {
        !domain.title.is_empty() && (domain.titled || domain.kind.is_amount() && data.spec.height > 150.0)
    };
    let second = data.spec.layers.iter().any(|layer| layer.right) && wanted(&data.y2);
    if wanted(up) || second {
        let (y, width) = (room.take_top(1.6 * theme.em) - 2.0, room.width() / if second { 2.1 } else { 1.0 });
        scene.text_within((room.left, y), &up.title, width, Pen::new(theme.em, theme.muted, Anchor::Start));
        if second {
            scene.text_within(
                (room.right, y),
                &data.y2.title,
                width,
                Pen::new(theme.em, plot::second_color(data), Anchor::End),
            );
        }
    }
    if wanted(across) {
        let at = (room.middle().0 + theme.em, room.take_bottom(LINE * theme.em) + 3.0);
        scene.text_within(at, &across.title, room.width() * 0.8, Pen::new(theme.em, theme.muted, Anchor::Middle));
    }
}
