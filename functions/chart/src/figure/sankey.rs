//! Flows between nodes, from left to right. A node stands behind all that flow into it, and in its column near to them.

use sightline_types::chart_words::Channel::{X, XEnd, Y};

use crate::data::Data;
use crate::largest;
use crate::scene::{Anchor, Paint, Path, Pen, Rect, Scene};
use crate::sketch::Row;

const NODE_WIDTH: f64 = 12.0;

#[derive(Clone, Copy)]
struct Link {
    from: usize,
    to: usize,
    amount: f64,
}

#[derive(Clone, Copy, Default)]
struct Node {
    column: usize,
    amount: f64,
    rect: Rect,
}

pub(super) fn draw(scene: &mut Scene, data: &Data, rows: &[Row], cell: Rect) {
    let (theme, count) = (&data.theme, data.x.labels.as_ref().map_or(0, Vec::len));
    let mut links =
        Vec::from_iter(rows.iter().map(|row| Link { from: row[X] as usize, to: row[XEnd] as usize, amount: row[Y] }));
    let mut nodes = in_columns(&links, 2 * count).unwrap_or_else(|| {
        scene
            .warnings
            .push("the flows go in a circle: sources are drawn at the left, and targets at the right".to_string());
        links.iter_mut().for_each(|link| link.to += count);
        in_columns(&links, 2 * count).expect("no target is a source any more")
    });
    let last = nodes.iter().map(|node| node.column).max().unwrap_or(1);
    let height_of = place(&mut nodes, &links, last, cell, 1.25 * theme.em);
    links.sort_by(|a, b| {
        (nodes[a.from].rect.top + nodes[a.to].rect.top).total_cmp(&(nodes[b.from].rect.top + nodes[b.to].rect.top))
    });
    let (name, mut used) = (|n: usize| data.x.short((n % count) as f64), vec![(0.0, 0.0); nodes.len()]);
    for Link { from, to, amount } in links {
        let (x0, y0, x1, y1) = (
            nodes[from].rect.right,
            nodes[from].rect.top + used[from].0,
            nodes[to].rect.left,
            nodes[to].rect.top + used[to].1,
        );
        let (x, high) = (x0.midpoint(x1), height_of(amount));
        let upper = Path::line([(x0, y0)]).then('C', &[x, y0, x, y1, x1, y1]).then('V', &[y1 + high]);
        let band = upper.then('C', &[x, y1 + high, x, y0 + high, x0, y0 + high]);
        scene.path(band, Paint::fill(theme.color(from % count)).faded(0.3)).tip =
            format!("{} → {}\n{}", name(from), name(to), data.y.exact(amount));
        used[from].0 += high;
        used[to].1 += high;
    }
    for (n, Node { column, amount, rect }) in nodes.into_iter().enumerate().filter(|(_, node)| node.amount > 0.0) {
        let (tag, mut row) = (scene.path(Path::rect(rect), Paint::fill(theme.color(n % count))), Row::NULL);
        row[X] = (n % count) as f64;
        (tag.tip, tag.values) = (format!("{}\n{}", name(n), data.y.exact(amount)), data.list_raw_values(0, &row));
        let (x, anchor) =
            if column == last { (rect.left - 5.0, Anchor::End) } else { (rect.right + 5.0, Anchor::Start) };
        let (text, room) =
            (format!("{} {}", name(n), data.y.short(amount)), cell.width() / last as f64 - 2.0 * NODE_WIDTH);
        let pen = Pen::new(theme.em, theme.text, anchor);
        if [0.0, 1.3, -1.3]
            .iter()
            .all(|by| scene.text_within((x, rect.middle().1 + by * theme.em), &text, room, pen).is_none())
        {
            scene.warnings.push("some labels have no room: they are left out".to_string());
        }
    }
}

/// None if the links have a circle.
fn in_columns(links: &[Link], count: usize) -> Option<Vec<Node>> {
    let through = |n: usize, end: fn(&Link) -> usize| {
        links.iter().filter(|link| end(link) == n).map(|link| link.amount).sum::<f64>()
    };
    let mut nodes = Vec::from_iter(
        (0..count).map(|n| Node { amount: through(n, |l| l.from).max(through(n, |l| l.to)), ..Node::default() }),
    );
    for _ in 0..count {
        if links.iter().all(|link| nodes[link.to].column > nodes[link.from].column) {
            return Some(nodes);
        }
        links.iter().for_each(|link| nodes[link.to].column = nodes[link.to].column.max(nodes[link.from].column + 1));
    }
    None
}

/// Gives each node its rectangle, and answers how high an amount is.
fn place(nodes: &mut [Node], links: &[Link], last: usize, cell: Rect, gap: f64) -> impl Fn(f64) -> f64 + use<> {
    let members =
        |column| Vec::from_iter((0..nodes.len()).filter(|n| nodes[*n].column == column && nodes[*n].amount > 0.0));
    let columns = Vec::from_iter((0..=last).map(members));
    let gap = gap.min(cell.height() * 0.6 / largest(columns.iter().map(|column| column.len() as f64)));
    let sums = Vec::from_iter(columns.iter().map(|column| column.iter().map(|n| nodes[*n].amount).sum::<f64>()));
    let (most, free) =
        (largest(sums.iter().copied()), |column: &[usize]| cell.height() - gap * (column.len() as f64 - 1.0));
    let pixels = columns.iter().zip(&sums).map(|(column, sum)| free(column) * (most / sum)).fold(f64::MAX, f64::min);
    let height_of = move |amount: f64| amount / most * pixels;
    for (at, mut column) in columns.into_iter().enumerate() {
        let pull = |n: &usize| {
            let into = links.iter().filter(|link| link.to == *n);
            let all = into.clone().map(|link| link.amount).sum::<f64>();
            into.map(|link| nodes[link.from].rect.middle().1 * (link.amount / all)).sum::<f64>() as i64
        };
        column.sort_by_cached_key(pull);
        let left = cell.left + (cell.width() - NODE_WIDTH) * at as f64 / last as f64;
        // At the top: what passes a column by then has room below it.
        let mut top = cell.top;
        for n in column {
            nodes[n].rect = Rect::sized((left.round(), top), NODE_WIDTH, height_of(nodes[n].amount).max(0.5));
            top = nodes[n].rect.bottom + gap;
        }
    }
    height_of
}
