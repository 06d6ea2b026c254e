//! Splits documents into templates and the values of paths.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{Array, ArrayBuilder, ArrayRef, StringViewArray, StringViewBuilder};
use sightline_types::json::lexer::unescape;
use sightline_types::json::value::{key_order, write_text};
use sightline_types::json::walk::list_members;

use super::{Marker, PATHS_MAX, VERBATIM, find_marker};

/// Splits documents by one list of paths.
pub(super) struct Splitter {
    root: Vec<Member>,
    paths: usize,
}

/// A key that paths go through. Those of one object are in the order of `jsonb`.
struct Member {
    /// In its quotes.
    key: String,
    target: Target,
}

enum Target {
    /// The number of the path that ends here.
    Path(usize),
    Object(Vec<Member>),
}

impl Splitter {
    /// The paths must be sorted.
    pub(super) fn new(paths: &[Vec<String>]) -> Splitter {
        assert!(paths.len() <= PATHS_MAX, "a marker can number each path");
        Splitter { root: build_members(paths, 0, 0), paths: paths.len() }
    }

    /// The templates, followed by an array for each path.
    pub(super) fn split(&self, documents: &StringViewArray) -> Vec<ArrayRef> {
        let create_builder = || StringViewBuilder::with_capacity(documents.len());
        let values = std::iter::repeat_with(create_builder).take(self.paths).collect();
        let mut output = Output { values, row: 0, template: String::new(), rest: "", scratch: String::new() };
        let mut templates = create_builder();
        for (row, document) in documents.iter().enumerate() {
            output.row = row;
            templates.append_option(document.map(|document| output.split_document(&self.root, document)));
        }
        let finish = |mut builder: StringViewBuilder| {
            pad(&mut builder, documents.len());
            Arc::new(builder.finish()) as ArrayRef
        };
        std::iter::once(templates).chain(output.values).map(finish).collect()
    }
}

/// The members at `depth` of sorted paths that agree up to there, and whose numbers begin at `first`.
fn build_members(paths: &[Vec<String>], depth: usize, mut first: usize) -> Vec<Member> {
    let mut members = Vec::new();
    for group in paths.chunk_by(|a, b| a[depth] == b[depth]) {
        let ends = group[0].len() == depth + 1;
        assert!(!ends || group.len() == 1, "no path is the beginning of another");
        let target = if ends { Target::Path(first) } else { Target::Object(build_members(group, depth + 1, first)) };
        members.push(Member { key: format!("\"{}\"", group[0][depth]), target });
        first += group.len();
    }
    members.sort_unstable_by(|a, b| key_order(&a.key, &b.key));
    members
}

fn pad(builder: &mut StringViewBuilder, rows: usize) {
    (builder.len()..rows).for_each(|_| builder.append_null());
}

/// Collects the values of a batch, and the template of its current document.
struct Output<'a> {
    values: Vec<StringViewBuilder>,
    row: usize,
    template: String,
    /// The end of the document, which is not in the template yet.
    rest: &'a str,
    scratch: String,
}

impl<'a> Output<'a> {
    fn split_document(&mut self, root: &[Member], document: &'a str) -> &str {
        self.template.clear();
        self.rest = document;
        if find_marker(document.as_bytes()).is_some() || document.starts_with(VERBATIM) {
            self.template.push(VERBATIM);
        } else {
            self.split_object(root, document);
        }
        self.template.push_str(self.rest);
        &self.template
    }

    fn split_object(&mut self, members: &[Member], text: &'a str) {
        let mut next = 0;
        for (key, value) in list_members(text).into_iter().flatten() {
            let search = || members.binary_search_by(|member| key_order(&member.key, key));
            let is_next = members.get(next).is_some_and(|member| member.key == key);
            let Ok(found) = (if is_next { Ok(next) } else { search() }) else { continue };
            next = found + 1;
            match &members[found].target {
                Target::Path(path) => self.move_value(*path, value),
                Target::Object(members) => self.split_object(members, value),
            }
        }
    }

    fn move_value(&mut self, path: usize, written: &'a str) {
        // Only `json` can have a key twice, but not even that may shift the rows of a column.
        if written == "null" || self.values[path].len() > self.row {
            return;
        }
        let Some((text, marker)) = self.decode_value(written) else { return };
        pad(&mut self.values[path], self.row);
        self.values[path].append_value(text);
        let Some(marker) = marker else { return };
        let start = written.as_ptr().addr() - self.rest.as_ptr().addr();
        let digit = |n: usize| char::from(b"0123456789abcdef"[n % 16]);
        self.template.push_str(&self.rest[..start]);
        self.template.extend(['"', char::from(marker as u8), digit(path / 16), digit(path), '"']);
        self.rest = &self.rest[start + written.len()..];
    }

    /// What `->>` makes of a value, and the marker that restores it if there is one.
    fn decode_value(&mut self, written: &'a str) -> Option<(Cow<'a, str>, Option<Marker>)> {
        let Some(inner) = written.strip_prefix('"').and_then(|open| open.strip_suffix('"')) else {
            return Some((written.into(), Some(Marker::Bare)));
        };
        if !inner.as_bytes().contains(&b'\\') {
            return Some((inner.into(), Some(Marker::Quoted)));
        }
        let text = unescape(written).ok()?;
        self.scratch.clear();
        write_text(&mut self.scratch, &text);
        Some((text, (self.scratch == written).then_some(Marker::Escaped)))
    }
}
