//! A square for each day, a column for each week from Monday on. The weeks are broken into as many strips as make the squares largest.

use chrono::Datelike;
use sightline_types::chart_words::Channel::{X, Y};

use crate::data::Data;
use crate::font;
use crate::scene::{Anchor, Paint, Pen, Rect, Scene};
use crate::sketch::Row;
use crate::time::{DAY, Step};

/// Ten years.
const DAYS_MAX: i64 = 3653;

pub(super) fn draw(scene: &mut Scene, data: &Data, rows: &[Row], cell: Rect) {
    let (theme, calendar, em) = (&data.theme, data.x.calendar, data.theme.em);
    let day_of = |row: &Row| calendar.local_us(row[X]).div_euclid(DAY);
    let last = day_of(&rows[rows.len() - 1]);
    let first = day_of(&rows[0]).max(last - DAYS_MAX);
    if first > day_of(&rows[0]) {
        scene.warnings.push("a calendar shows the last ten years: earlier days are left out".to_string());
    }
    // 1970 began on a Thursday.
    let monday = first - (first + 3).rem_euclid(7);
    let (weeks_in, names, head) = (|strips: i64| (last - monday) / 7 / strips + 1, 2.6 * em, 1.8 * em);
    let side = |strips: &i64| {
        ((cell.width() - names) / weeks_in(*strips) as f64).min((cell.height() / *strips as f64 - head) / 7.0)
    };
    let strips = (1..=10).max_by(|a, b| side(a).total_cmp(&side(b))).unwrap_or(1);
    let (weeks, side) = (weeks_in(strips), side(&strips).max(1.0));
    let (width, height) = (
        ((cell.width() - names) / weeks as f64).min(1.6 * side),
        ((cell.height() / strips as f64 - head) / 7.0).clamp(1.0, 1.6 * side),
    );
    let (left, mut months) = (cell.middle().0 + (names - weeks as f64 * width) / 2.0, Vec::new());
    for day in monday..=last {
        let (week, weekday, us) = ((day - monday) / 7, (day - monday) % 7, calendar.instant(day * DAY));
        let (x, top) =
            (left + (week % weeks) as f64 * width, cell.top + (week / weeks) as f64 * (head + 7.0 * height) + head);
        let square =
            Rect::sized((x, top + weekday as f64 * height), width, height).inset(if side > 12.0 { 1.0 } else { 0.5 });
        if week % weeks == 0 {
            let name = data
                .locale
                .pick(["Mon", "", "Wed", "", "Fri", "", "Sun"], ["周一", "", "周三", "", "周五", "", "周日"])
                [weekday as usize];
            scene.text((x - 5.0, square.middle().1), name, Pen::new(0.9 * em, theme.muted, Anchor::End));
        }
        if day < first {
            continue;
        }
        match rows.binary_search_by_key(&day, day_of).map(|at| &rows[at]) {
            Ok(row) => *scene.rect(square, Paint::fill(data.shade(row[Y]))) = data.describe_mark(row),
            Err(_) => _ = scene.rect(square.inset(0.5), Paint::line(theme.grid, 1.0)),
        }
        if day == first || calendar.local(us).day() == 1 {
            let dated = day == first || calendar.local(us).month() == 1;
            let text = if dated { calendar.shown(us, Step::Months(1)) } else { calendar.labels(us, Step::Months(1)).0 };
            months.push((dated, (x, top - 0.7 * em), text));
        }
    }
    // Those that tell the year have the right of way.
    months.sort_by_key(|(dated, ..)| !dated);
    for (_, (x, y), text) in months {
        let x = x.min(cell.right - font::width(&text, 0.9 * em));
        scene.text((x, y), &text, Pen::new(0.9 * em, theme.muted, Anchor::Start));
    }
}
