//! The scene as SVG. Ids are made of what they stand for, so that several charts can share a page.

use std::collections::BTreeSet;
use std::fmt::{Result, Write};

use base64::prelude::{BASE64_STANDARD, Engine};

use super::Escaped;
use crate::font::FAMILY;
use crate::scene::{Anchor, Item, Paint, Pen, Point, Rect, Scene, Tag};
use crate::spec::Dash;

pub(crate) fn svg(scene: &Scene, title: &str, alt_text: &str) -> String {
    let mut out = String::with_capacity(16 << 10);
    write(&mut out, scene, title, alt_text).expect("a string takes all");
    out
}

fn write(out: &mut String, scene: &Scene, title: &str, alt_text: &str) -> Result {
    let (width, height, alt_text) = (scene.frame.width(), scene.frame.height(), Escaped(alt_text));
    write!(
        out,
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" "#
    )?;
    write!(out, r#"role="img" aria-label="{alt_text}" stroke-linejoin="round" "#)?;
    write!(out, r#"font-family="'{FAMILY}','Noto Sans SC','PingFang SC','Microsoft YaHei',Arial,sans-serif">"#)?;
    // In a page the browser would show it over our own tips.
    if scene.panels.is_none() {
        write!(out, "<title>{}</title>", Escaped(if title.is_empty() { alt_text.0 } else { title }))?;
    }
    write!(out, r#"<desc>{alt_text}</desc><rect width="{width}" height="{height}" fill="{}"/>"#, scene.ground)?;
    let mut hatches = BTreeSet::new();
    for (item, tag) in &scene.items {
        let tag = if scene.panels.is_some() { attributes(tag) } else { String::new() };
        match item {
            Item::Path(path, paint) => {
                write!(out, r#"<path{tag} d="{}""#, path.0)?;
                hatches.extend(painted(out, scene, paint)?);
            }
            Item::Text(at, words, pen) => text(out, &tag, *at, words, pen)?,
            Item::Image(rect, png) => {
                write!(out, r#"<image {} preserveAspectRatio="none" image-rendering="optimizeSpeed" "#, placed(rect))?;
                write!(out, r#"href="data:image/png;base64,{}"/>"#, BASE64_STANDARD.encode(png))?;
            }
            Item::Clip(Some(rect @ Rect { left, top, right, bottom })) => {
                let id = format!("clip-{left:.0}-{top:.0}-{right:.0}-{bottom:.0}");
                write!(out, r#"<clipPath id="{id}"><rect {}/></clipPath><g clip-path="url(#{id})">"#, placed(rect))?;
            }
            Item::Clip(None) => out.push_str("</g>"),
        }
    }
    out.extend(hatches);
    out.write_str("</svg>")
}

fn placed(rect: &Rect) -> String {
    format!(r#"x="{:.1}" y="{:.1}" width="{:.1}" height="{:.1}""#, rect.left, rect.top, rect.width(), rect.height())
}

fn attributes(Tag { series, key, tip, values }: &Tag) -> String {
    let series = series.map(|n| format!(r#" data-{}="{n}""#, if *key { "key" } else { "series" }));
    let tip = (!tip.is_empty()).then(|| format!(r#" data-tip="{}""#, Escaped(tip)));
    let values = values.iter().map(|(name, value)| format!(r#" data-{name}="{}""#, Escaped(value)));
    series.into_iter().chain(tip).chain(values).collect()
}

/// Ends the element of a path; answers the pattern that it needs.
fn painted(out: &mut String, scene: &Scene, paint: &Paint) -> std::result::Result<Option<String>, std::fmt::Error> {
    let (Paint { color, stroke, dash, opacity }, mut pattern) = (*paint, None);
    let (dashes, angle) = match dash {
        Dash::Solid => ("", 0),
        Dash::Dashed => (r#" stroke-dasharray="6 4""#, 45),
        Dash::Dotted => (r#" stroke-dasharray="2 3""#, -45),
        Dash::DotDash => (r#" stroke-dasharray="8 3 2 3""#, 90),
    };
    match stroke {
        Some(width) => write!(out, r#" fill="none" stroke="{color}" stroke-width="{width}"{dashes}"#)?,
        None if dash == Dash::Solid => write!(out, r#" fill="{color}""#)?,
        None => {
            let (id, ground) = (format!("hatch-{:06x}-{angle}", color.0), scene.ground);
            write!(out, r#" fill="url(#{id})""#)?;
            let head = format!(
                r#"<pattern id="{id}" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate({angle})">"#
            );
            pattern = Some(format!(
                r#"{head}<rect width="6" height="6" fill="{color}"/><rect width="2" height="6" fill="{ground}"/></pattern>"#
            ));
        }
    }
    // Not `opacity`, for which a layer of pixels would be made.
    if opacity < 1.0 {
        write!(out, r#" {}-opacity="{opacity}""#, if stroke.is_some() { "stroke" } else { "fill" })?;
    }
    out.write_str("/>").map(|()| pattern)
}

fn text(out: &mut String, tag: &str, (x, y): Point, words: &str, pen: &Pen) -> Result {
    let anchor = match pen.anchor {
        Anchor::Start => "",
        Anchor::Middle => r#" text-anchor="middle""#,
        Anchor::End => r#" text-anchor="end""#,
    };
    // On a whole pixel the baseline is sharp.
    let baseline = (y + 0.35 * pen.size).round();
    write!(out, r#"<text{tag} x="{x:.1}" y="{baseline}" font-size="{}" fill="{}"{anchor}"#, pen.size, pen.color)?;
    if pen.turned {
        write!(out, r#" transform="rotate(-90 {x:.1} {y:.1})""#)?;
    }
    write!(out, ">{}</text>", Escaped(words))
}
