//! Parts of a whole: pies, funnels and treemaps.

use std::f64::consts::{PI, TAU};

use sightline_types::chart_words::Channel::{Color, X, Y};

use crate::data::Data;
use crate::number::Unit;
use crate::scene::{Anchor, LINE, Paint, Path, Pen, Rect, Scene, declutter};
use crate::sketch::Row;
use crate::spec::Mark;
use crate::{font, largest};

/// Between a pie and its labels.
const LEADER: f64 = 20.0;

fn total(rows: &[Row]) -> f64 {
    rows.iter().map(|row| row[Y]).sum()
}

/// Clockwise from the top; each slice has its label beside it, and a line to that.
pub(super) fn pie(scene: &mut Scene, data: &Data, rows: &[Row], cell: Rect) {
    let (theme, total, middle) = (&data.theme, total(rows), cell.middle());
    // Values that cannot be summed have neither a total nor shares of it.
    let whole = data.non_additive().is_none();
    let label = |row: &Row| {
        let name = font::cut(&data.x.short(row[X]), theme.em, cell.width() * 0.34 - 3.0 * theme.em - LEADER / 2.0);
        format!(
            "{name} {}",
            if whole { Unit::Percent.short(row[Y] / total, data.locale) } else { data.y.short(row[Y]) }
        )
    };
    let widest = largest(rows.iter().map(|row| font::width(&label(row), theme.em)));
    let radius = (cell.height() / 2.0 - 10.0).min(cell.width() / 2.0 - widest - LEADER + 6.0).max(5.0);
    let hole = if data.spec.mark() == Mark::Donut { radius * 0.6 } else { 0.0 };
    let at = |angle: f64, radius: f64| (middle.0 + radius * angle.sin(), middle.1 - radius * angle.cos());
    let arc = |path: Path, to: f64, r: f64, clockwise: bool| {
        path.then('A', &[r, r, 0.0, 0.0, f64::from(clockwise), at(to, r).0, at(to, r).1])
    };
    let (mut from, mut sides) = (0.0, [Vec::new(), Vec::new()]);
    for row in rows {
        // In thirds: one arc cannot be a whole circle, and a half one is bent by the rounding of its ends.
        let (n, third) = (row[X] as usize, row[Y] / total * TAU / 3.0);
        let outer = [1.0, 2.0, 3.0]
            .iter()
            .fold(Path::line([at(from, radius)]), |path, n| arc(path, from + n * third, radius, true));
        let inward = outer.then('L', &<[f64; 2]>::from(at(from + 3.0 * third, hole)));
        let slice = [2.0, 1.0, 0.0].iter().fold(inward, |path, n| arc(path, from + n * third, hole, false)).closed();
        let color = if data.other_x == Some(row[X]) { theme.other } else { theme.color(n) };
        *scene.path(slice.clone(), Paint::fill(color).dashed(theme.dash(n))) = data.describe_mark(row);
        if rows.len() > 1 {
            scene.path(slice, Paint::line(theme.ground, 1.5));
        }
        sides[usize::from(from + 1.5 * third > PI)].push((from + 1.5 * third, label(row)));
        from += 3.0 * third;
    }
    sides[1].reverse();
    for (side, (way, anchor)) in sides.iter().zip([(1.0, Anchor::Start), (-1.0, Anchor::End)]) {
        let mut places = Vec::from_iter(side.iter().map(|(angle, _)| at(*angle, radius + 8.0).1));
        declutter(&mut places, 1.35 * theme.em, (cell.top + 2.0, cell.bottom - 2.0));
        for ((angle, label), y) in side.iter().zip(places) {
            let rise = ((y - middle.1).abs() - theme.em).max(0.0);
            let x = middle.0 + way * ((radius.powi(2) - rise.powi(2)).max(0.0).sqrt() + LEADER);
            if scene.text((x, y), label, Pen::new(theme.em, theme.text, anchor)).is_some() {
                scene.path(
                    Path::line([at(*angle, radius), at(*angle, radius + 8.0), (x - way * 3.0, y)]),
                    Paint::line(theme.other, 1.0),
                );
            }
        }
    }
    let size = (hole * 1.5 / font::width(&data.y.short(total), 1.0)).min(hole / 2.5);
    if whole && !data.lacks_parts && size >= theme.em {
        scene.text(
            (middle.0, middle.1 - 0.6 * theme.em),
            &data.y.short(total),
            Pen::new(size, theme.text, Anchor::Middle),
        );
        scene.text(
            (middle.0, middle.1 + 0.7 * size),
            data.locale.pick("total", "合计"),
            Pen::new(theme.em, theme.muted, Anchor::Middle),
        );
    }
    if rows.len() > 6 {
        scene.warnings.push("more than 6 slices are hard to compare: bars would be easier".to_string());
    }
}

/// Each stage with its share of the first at the right, and of the one before in between.
pub(super) fn funnel(scene: &mut Scene, data: &Data, rows: &[Row], cell: Rect) {
    let (theme, most) = (&data.theme, largest(rows.iter().map(|row| row[Y])).max(f64::MIN_POSITIVE));
    let names = largest(rows.iter().map(|row| font::width(&data.x.short(row[X]), theme.em))).min(cell.width() * 0.3);
    let area = Rect { left: cell.left + names + 10.0, right: cell.right - 4.0 * theme.em, ..cell };
    let (x, step, color) =
        (area.middle().0, (area.height() / (rows.len() as f64 - 0.38)).min(180.0), data.series[0].color);
    let share = |part: &Row, of: &Row| {
        if of[Y] > part[Y].abs() / 1e6 { Unit::Percent.short(part[Y] / of[Y], data.locale) } else { String::new() }
    };
    let bar = |n: usize| {
        let half = (rows[n][Y] / most * area.width() / 2.0).max(0.5);
        Rect::sized((x - half, area.top + n as f64 * step), 2.0 * half, 0.62 * step).snapped()
    };
    let pen = |color, anchor| Pen::new(theme.em, color, anchor);
    for (n, row) in rows.iter().enumerate() {
        let (own, value, y) = (bar(n), data.y.exact(row[Y]), bar(n).middle().1);
        *scene.rect(own, Paint::fill(color)) = data.describe_mark(row);
        scene.text_within((cell.left + names, y), &data.x.short(row[X]), names, pen(theme.text, Anchor::End));
        scene.text((cell.right, y), &share(row, &rows[0]), pen(theme.text, Anchor::End));
        match font::width(&value, theme.em) + 8.0 < own.width() {
            true => scene.text((x, y), &value, pen(color.ink(), Anchor::Middle)),
            false => scene.text((own.right + 6.0, y), &value, pen(theme.text, Anchor::Start)),
        };
        if let Some(next) = (n + 1 < rows.len()).then(|| bar(n + 1)) {
            let corners =
                [(own.left, own.bottom), (own.right, own.bottom), (next.right, next.top), (next.left, next.top)];
            scene.path(Path::line(corners), Paint::fill(color).faded(0.14));
            let text = if next.top - own.bottom > theme.em {
                format!("↓ {}", share(&rows[n + 1], row))
            } else {
                String::new()
            };
            scene.text(
                (x, own.bottom.midpoint(next.top)),
                &text,
                Pen::new(0.9 * theme.em, theme.muted, Anchor::Middle),
            );
        }
    }
}

/// The tiles of one colour lie together.
pub(super) fn treemap(scene: &mut Scene, data: &Data, rows: &[Row], cell: Rect) {
    let (theme, most) = (&data.theme, largest(rows.iter().map(|row| row[Y])));
    let groups = Vec::from_iter(rows.chunk_by(|a, b| a[Color] == b[Color]).map(|group| (group, total(group))));
    for (group, room) in squarified(groups, cell) {
        for (row, tile) in squarified(group.iter().map(|row| (row, row[Y])).collect(), room.inset(1.0)) {
            let paler = if data.series.len() == 1 { 0.6 * (1.0 - (row[Y] / most).sqrt()) } else { 0.0 };
            let (color, tile) = (data.series[row[Color] as usize].color.mixed(theme.ground, paler), tile.inset(0.5));
            let tag = scene.rect(tile, Paint::fill(color));
            *tag = data.describe_mark(row);
            tag.series = Some(row[Color] as usize);
            let mut inside = tile.inset(4.0);
            let (name, high) = (data.x.short(row[X]), inside.height() > 3.0 * LINE * theme.em);
            let lines = if high {
                font::wrapped(&name, theme.em, inside.width())
            } else {
                vec![font::cut(&name, theme.em, inside.width())]
            };
            for (text, size) in
                lines.into_iter().map(|line| (line, theme.em)).chain([(data.y.short(row[Y]), 0.9 * theme.em)])
            {
                if text.is_empty() || inside.height() < LINE * size || font::width(&text, size) > inside.width() {
                    break;
                }
                scene.text(
                    (inside.left + 1.0, inside.take_top(LINE * size)),
                    &text,
                    Pen::new(size, color.ink(), Anchor::Start),
                );
            }
        }
    }
}

/// Rectangles of these sizes that fill a room and are as square as can be (Bruls, Huizing and van Wijk, 2000).
fn squarified<T: Copy>(mut sized: Vec<(T, f64)>, mut room: Rect) -> Vec<(T, Rect)> {
    sized.sort_by(|a, b| b.1.total_cmp(&a.1));
    let (sum, mut left, mut placed) =
        (|items: &[(T, f64)]| items.iter().map(|item| item.1).sum::<f64>(), &sized[..], Vec::new());
    while !left.is_empty() {
        let (wide, long, short) =
            (room.width() >= room.height(), room.width().max(room.height()), room.width().min(room.height()));
        let (all, corner) = (sum(left), (room.left, room.top));
        let worst = |count: usize| {
            let strip = sum(&left[..count]);
            largest([left[0].1, left[count - 1].1].map(|size| (size / strip * short / (strip / all * long)).ln().abs()))
        };
        let (strip, rest) =
            left.split_at((1..left.len()).find(|count| worst(count + 1) > worst(*count)).unwrap_or(left.len()));
        let (thick, mut along) = (sum(strip) / all * long, 0.0);
        for (item, size) in strip {
            let length = size / sum(strip) * short;
            let (down, across) = (
                Rect::sized((corner.0, corner.1 + along), thick, length),
                Rect::sized((corner.0 + along, corner.1), length, thick),
            );
            placed.push((*item, if wide { down } else { across }));
            along += length;
        }
        *(if wide { &mut room.left } else { &mut room.top }) += thick;
        left = rest;
    }
    placed
}
