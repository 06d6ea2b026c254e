//! Finds the route template of a path. Metrics, logs and traces show templates, because paths are the client's text.

use std::sync::LazyLock;

use crate::interface::{list_interfaces, list_routes};

/// The label of a path that matches no route.
const UNMATCHED: &str = "unmatched";

/// The segments of each template, and the template. `{` sorts after letters, so the first match is the router's.
static TEMPLATES: LazyLock<Vec<(Vec<&str>, &str)>> = LazyLock::new(|| {
    let paths = list_routes().into_iter().map(|route| route.path).chain(list_undescribed());
    let mut templates = paths.map(|path| (path.split('/').collect::<Vec<_>>(), path)).collect::<Vec<_>>();
    templates.sort_unstable();
    templates.dedup();
    templates
});

fn list_undescribed() -> impl Iterator<Item = &'static str> {
    list_interfaces().flat_map(|interface| interface.templates).copied()
}

/// The template that a path matches, and the segment in the place of `{tenant}`, still percent-encoded.
pub(super) fn find_route(path: &str) -> (&'static str, Option<&str>) {
    let is_above = |template: &&str| template.strip_suffix("{*path}").is_some_and(|prefix| path.starts_with(prefix));
    if let Some(template) = list_undescribed().find(is_above) {
        return (template, None);
    }
    let segments = path.split('/').collect::<Vec<_>>();
    let fits = |(part, segment): (&&str, &&str)| part == segment || (part.starts_with('{') && !segment.is_empty());
    match TEMPLATES.iter().find(|(parts, _)| parts.len() == segments.len() && parts.iter().zip(&segments).all(fits)) {
        Some((parts, template)) => (template, parts.iter().position(|part| *part == "{tenant}").map(|at| segments[at])),
        None => (UNMATCHED, None),
    }
}
