//! SVG as pixels, by resvg: a PNG, or sixel for a terminal (<https://vt100.net/docs/vt3xx-gp/chapter14.html>).

use std::collections::BTreeMap;

use resvg::tiny_skia::{Pixmap, Transform};
use resvg::usvg::{Group, Node};
use sightline_types::function_error::FunctionError;

use super::{failed, tree};
use crate::Result;

/// The colours that terminals have registers for.
const SIXEL_COLORS: usize = 256;
/// Some seconds of [`work`]. Nothing can stop resvg once it has begun.
const WORK_MAX: f64 = 2e7;

/// What it takes to fill and stroke the paths, in pixels of an edge; so much does a piece of 40 pixels within.
fn work(group: &Group, scale: f64, side: f32) -> f64 {
    let of_node = |node: &Node| match node {
        Node::Group(inner) => work(inner, scale, side),
        Node::Path(path) => {
            let seen = |from: f32, to: f32| f64::from((to - from).abs().min(side)) * scale;
            let edges = path.data().points().windows(2).map(|pair| seen(pair[0].y, pair[1].y)).sum::<f64>();
            let bounds = path.bounding_box();
            let within = seen(bounds.top(), bounds.bottom()) * seen(bounds.left(), bounds.right());
            edges + if path.stroke().is_some() { edges } else { within / 40.0 }
        }
        Node::Text(_) | Node::Image(_) => 0.0,
    };
    group.children().iter().map(of_node).sum()
}

fn pixmap(svg: &str, scale: f64) -> Result<Pixmap> {
    let tree = tree(svg)?;
    let (width, height) = (tree.size().width(), tree.size().height());
    if work(tree.root(), scale, width.max(height)) > WORK_MAX {
        return Err(FunctionError::new("54000", "the chart has too many marks for a picture of this size")
            .hint("Make it smaller, aggregate its rows, or ask for SVG or PDF."));
    }
    let [across, down] = [width, height].map(|side| (side * scale as f32).round());
    let mut pixmap = Pixmap::new(across as u32, down as u32).ok_or_else(|| failed("it has no size"))?;
    resvg::render(&tree, Transform::from_scale(across / width, down / height), &mut pixmap.as_mut());
    Ok(pixmap)
}

pub(crate) fn png(svg: &str, scale: f64) -> Result<Vec<u8>> {
    // All is opaque, so that being multiplied by alpha has changed no colour.
    pixmap(svg, scale).map(|pixmap| encoded(pixmap.data(), pixmap.width(), pixmap.height()))
}

/// A PNG of four bytes a pixel.
pub(crate) fn encoded(rgba: &[u8], width: u32, height: u32) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut encoder = png::Encoder::new(&mut bytes, width, height);
    encoder.set_color(png::ColorType::Rgba);
    encoder.set_compression(png::Compression::Fast);
    // Most of a chart is as the pixel before it.
    encoder.set_filter(png::Filter::Sub);
    let written = encoder.write_header().and_then(|mut writer| writer.write_image_data(rgba).and(writer.finish()));
    written.expect("the pixels are as many as the size says");
    bytes
}

/// In its most frequent colours.
pub(crate) fn sixel(svg: &str, scale: f64) -> Result<Vec<u8>> {
    let pixmap = pixmap(svg, scale)?;
    let (pixels, width) = (pixmap.data().as_chunks::<4>().0, pixmap.width() as usize);
    let coarse = |pixel: &[u8; 4]| pixel[..3].iter().fold(0, |color, value| color << 5 | usize::from(value >> 3));
    let parts = |color: usize| [10, 5, 0].map(|shift| color >> shift & 31);
    let mut counts = vec![0_u32; 1 << 15];
    pixels.iter().for_each(|pixel| counts[coarse(pixel)] += 1);
    let mut used = Vec::from_iter((0..counts.len()).filter(|color| counts[*color] > 0));
    used.sort_by_key(|color| std::cmp::Reverse(counts[*color]));
    let (palette, mut registers) = (&used[..used.len().min(SIXEL_COLORS)], vec![0; counts.len()]);
    for color in &used {
        let distance =
            |n: &usize| parts(*color).iter().zip(parts(palette[*n])).map(|(a, b)| a.abs_diff(b).pow(2)).sum::<usize>();
        registers[*color] = (0..palette.len()).min_by_key(distance).unwrap_or(0);
    }
    let mut out = format!("\x1bP0;1q\"1;1;{width};{}", pixmap.height()).into_bytes();
    for (n, color) in palette.iter().enumerate() {
        let [red, green, blue] = parts(*color).map(|value| value * 100 / 31);
        out.extend(format!("#{n};2;{red};{green};{blue}").bytes());
    }
    for band in pixels.chunks(6 * width) {
        let mut columns = BTreeMap::new();
        for (at, pixel) in band.iter().enumerate() {
            columns.entry(registers[coarse(pixel)]).or_insert_with(|| vec![b'?'; width])[at % width] +=
                1 << (at / width);
        }
        for (register, sixels) in columns {
            out.extend(format!("#{register}").bytes());
            for run in sixels.chunk_by(|a, b| a == b) {
                out.extend(if run.len() > 3 {
                    format!("!{}{}", run.len(), char::from(run[0])).into_bytes()
                } else {
                    run.to_vec()
                });
            }
            out.push(b'$');
        }
        out.push(b'-');
    }
    out.extend(b"\x1b\\\n");
    Ok(out)
}
