//! The page `docs/settings.md`, made of the table of settings; a test fails when it is stale.

use std::fmt::Write;

use super::{Context, Kind, Setting, all, significant, value};

const HEAD: &str = "\
# Settings

This page is generated from the code by `./dev docs`.

`SET`, `SET LOCAL`, `RESET`, `SHOW`, `set_config`, `current_setting` and `pg_settings` accept these names, with the values, \
units and ranges of PostgreSQL 15. Any name with a dot, such as `myapp.user`, is a custom setting. [`ALTER SYSTEM`](configuration.md) changes the \
default of a session's setting without a restart. The [settings of a node](#settings-of-a-node) are listed last.
";

/// The page.
pub fn page() -> String {
    let mut page = String::from(HEAD);
    let mut settings = all().to_vec();
    settings.sort_by_key(|s| s.name.to_lowercase());
    section(&mut page, "## Settings that take effect", settings.iter().filter(|s| s.effect && may_set(s)));
    section(&mut page, "## Read-only settings", settings.iter().filter(|s| s.effect && !may_set(s)));
    section(
        &mut page,
        "## Settings that are accepted and ignored\n\nScripts and clients set these for PostgreSQL's planner, storage or log.",
        settings.iter().filter(|s| !s.effect && may_set(s)),
    );
    page + "\nThe other settings of a PostgreSQL server (`shared_buffers`, `wal_level` …) can be read, for tools that ask. They do not describe this server.\n"
}

fn may_set(setting: &Setting) -> bool {
    matches!(setting.context, Context::User | Context::Superuser)
}

fn section<'a>(page: &mut String, head: &str, settings: impl Iterator<Item = &'a &'static Setting>) {
    let _ = write!(page, "\n{head}\n\n| name | default | values | |\n|---|---|---|---|\n");
    for s in settings {
        let default = value::initial(s);
        let default = if default.is_empty() { String::new() } else { format!("`{default}`") };
        let _ = writeln!(page, "| `{}` | {default} | {} | {} |", s.name, values(s), s.description.replace('|', "\\|"));
    }
}

fn values(setting: &Setting) -> String {
    match setting.kind {
        Kind::Bool => "on, off".to_string(),
        Kind::Integer(min, max, unit) => format!("{min} to {max}{}", unit.suffix()),
        Kind::Real(min, max, unit) => format!("{} to {}{}", significant(min), significant(max), unit.suffix()),
        Kind::Enum(words) => words.join(", "),
        _ => "text".to_string(),
    }
}
