//! The type of all charts, and how wide a text is in it.
//!
//! Subsets of two Noto fonts are part of the binary (`subset.sh` makes them, `OFL.txt` is their licence), so a picture is the same on
//! every machine. They have neither kerning nor ligatures: a text is as wide as its glyphs are. Fonts of the system are never looked
//! at; an operator may name a folder with more, for characters that these lack.

use std::path::Path;
use std::sync::{Arc, OnceLock};

use resvg::usvg::fontdb::{Database, Source};
use ttf_parser::Face;

const EMBEDDED: &[u8] = include_bytes!("NotoSansCJKsc-subset.otf");
/// The European letters and currency signs of Noto Sans, many of which the first font lacks.
const EUROPEAN: &[u8] = include_bytes!("NotoSans-subset.ttf");
pub(crate) const FAMILY: &str = "Noto Sans CJK SC";

static FONTS: OnceLock<Fonts> = OnceLock::new();

struct Fonts {
    /// In the order in which a character is looked for.
    faces: Vec<Face<'static>>,
    database: Arc<Database>,
}

impl Fonts {
    fn new(more: Vec<&'static [u8]>) -> Fonts {
        let (mut faces, mut database) = (Vec::new(), Database::new());
        for file in [EMBEDDED, EUROPEAN].into_iter().chain(more) {
            faces.extend(Face::parse(file, 0));
            database.load_font_source(Source::Binary(Arc::new(file)));
        }
        Fonts { faces, database: Arc::new(database) }
    }
}

/// Adds the fonts of a folder, in the order of their names, for as long as the process lives. It holds only before the first chart.
///
/// # Errors
/// Those of reading.
pub fn add_folder(folder: &Path) -> std::io::Result<()> {
    let mut paths = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
    paths.retain(|path| {
        path.extension().is_some_and(|end| ["ttf", "otf", "ttc"].iter().any(|e| end.eq_ignore_ascii_case(e)))
    });
    paths.sort();
    let files = paths.iter().map(|path| Ok(&*std::fs::read(path)?.leak())).collect::<std::io::Result<_>>()?;
    FONTS.get_or_init(|| Fonts::new(files));
    Ok(())
}

fn fonts() -> &'static Fonts {
    FONTS.get_or_init(|| Fonts::new(Vec::new()))
}

pub(crate) fn database() -> Arc<Database> {
    fonts().database.clone()
}

/// In em; none if no font has it.
fn advance(c: char) -> Option<f64> {
    let of = |face: &Face<'_>| {
        Some(f64::from(face.glyph_hor_advance(face.glyph_index(c)?)?) / f64::from(face.units_per_em()))
    };
    fonts().faces.iter().find_map(of)
}

/// The files of the fonts, in the order in which a character is looked for.
pub(crate) fn list_files() -> impl Iterator<Item = &'static [u8]> {
    fonts().faces.iter().map(|face| face.raw_face().data)
}

/// The position in [`list_files`] of the first font that has a character, and its glyph there.
pub(crate) fn find_glyph(c: char) -> Option<(usize, u16)> {
    fonts().faces.iter().enumerate().find_map(|(n, face)| Some((n, face.glyph_index(c)?.0)))
}

pub(crate) fn covers(c: char) -> bool {
    advance(c).is_some()
}

/// The pixels of a text at a size. What we cannot draw may be an emoji in a browser.
pub(crate) fn width(text: &str, size: f64) -> f64 {
    text.chars().map(|c| advance(c).unwrap_or(1.25)).sum::<f64>() * size
}

/// How many bytes of a text's beginning fit.
fn fitting(text: &str, size: f64, mut room: f64) -> usize {
    let over = |c: char| {
        room -= width(c.encode_utf8(&mut [0; 4]), size);
        room < -1e-6
    };
    text.find(over).unwrap_or(text.len())
}

/// The text, or its beginning and an ellipsis.
pub(crate) fn cut(text: &str, size: f64, room: f64) -> String {
    if fitting(text, size, room) == text.len() {
        return text.to_string();
    }
    // The font's ellipsis is the Chinese one, at half height.
    let dots = if text.contains(is_ideograph) { "…" } else { "..." };
    match text[..fitting(text, size, room - width(dots, size))].trim_end() {
        "" => String::new(),
        beginning => format!("{beginning}{dots}"),
    }
}

/// The text in one line or two, broken at a blank or between ideographs; the last is cut.
pub(crate) fn wrapped(text: &str, size: f64, room: f64) -> Vec<String> {
    let end = fitting(text, size, room);
    let breaks = text
        .char_indices()
        .take_while(|(at, _)| *at <= end)
        .filter(|(at, c)| *at > 0 && (*c == ' ' || is_ideograph(*c)));
    match breaks.last().filter(|_| end < text.len()) {
        Some((at, _)) => vec![text[..at].to_string(), cut(text[at..].trim_start(), size, room)],
        None => vec![cut(text, size, room)],
    }
}

/// Whether it is a Chinese character.
pub fn is_ideograph(c: char) -> bool {
    ('\u{3400}'..='\u{9fff}').contains(&c)
}
