//! The script and the style sheet of a dashboard's page: controls, drill-down and live updates. The console imports the same files.

use std::sync::LazyLock;

use sightline_sql::chart::PageAssets;

/// Each module follows those that it imports.
const MODULES: [&str; 10] = [
    include_str!("dashboard/dom.js"),
    include_str!("dashboard/address.js"),
    include_str!("dashboard/filter_values.js"),
    include_str!("dashboard/filter_fields.js"),
    include_str!("dashboard/controls.js"),
    include_str!("dashboard/table.js"),
    include_str!("dashboard/panel.js"),
    include_str!("dashboard/feed.js"),
    include_str!("dashboard/board.js"),
    include_str!("dashboard/standalone.js"),
];
const STYLE: &str = concat!(include_str!("dashboard/board.css"), include_str!("dashboard/standalone.css"));

/// The modules become one inline script, so that the page loads nothing. An `import` must therefore fit on one line.
pub(crate) fn load_assets() -> &'static PageAssets {
    static ASSETS: LazyLock<PageAssets> = LazyLock::new(|| {
        let lines = MODULES.iter().flat_map(|module| module.split_inclusive('\n'));
        PageAssets::new(&String::from_iter(lines.filter(|line| !line.starts_with("import "))), STYLE)
    });
    &ASSETS
}
