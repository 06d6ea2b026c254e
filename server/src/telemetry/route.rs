//! Finds the route template of a path. Metrics, logs and traces show templates, because paths are the client's text.

use std::sync::LazyLock;

/// The label of a path that matches no route.
const UNMATCHED: &str = "unmatched";

/// The segments of each template, and the template. `{` sorts after letters, so the first match is the router's.
static TEMPLATES: LazyLock<Vec<(Vec<&str>, &str)>> = LazyLock::new(|| {
    let paths = crate::api::list_routes().into_iter().map(|route| route.path).chain(crate::flight::PATHS);
    let mut templates = paths.map(|path| (path.split('/').collect::<Vec<_>>(), path)).collect::<Vec<_>>();
    templates.sort_unstable();
    templates.dedup();
    templates
});

/// The template that a path matches, and the segment in the place of `{tenant}`, still percent-encoded.
pub(super) fn find_route(path: &str) -> (&'static str, Option<&str>) {
    if path.starts_with(crate::console::PATH) {
        return (crate::console::TEMPLATE, None);
    }
    let segments = path.split('/').collect::<Vec<_>>();
    let fits = |(part, segment): (&&str, &&str)| part == segment || (part.starts_with('{') && !segment.is_empty());
    match TEMPLATES.iter().find(|(parts, _)| parts.len() == segments.len() && parts.iter().zip(&segments).all(fits)) {
        Some((parts, template)) => (template, parts.iter().position(|part| *part == "{tenant}").map(|at| segments[at])),
        None => (UNMATCHED, None),
    }
}
