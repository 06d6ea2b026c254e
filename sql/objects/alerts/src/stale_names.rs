//! Warns when DDL removes a name that the DO or WHEN of a schedule, or the DO of an alert, uses.
//!
//! Such statements are resolved at each run, so that a table can be swapped under them, and they may create what they
//! use. They have no recorded dependencies, so the check compares words.

use std::collections::HashSet;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::object::Object;
use sightline_session::session::Session;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_syntax::words::ident;
use sightline_types::error::SqlState;
use sightline_types::ids::{HIDDEN_SCHEMA, SchemaId};
use sightline_types::object_kind::ObjectKind;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::tokenizer::{Token, Tokenizer};

/// A catalog change that may affect statements.
struct Change<'a> {
    schema: &'a str,
    name: &'a str,
    /// A statement is affected only if it also has one of these words; always if there are none.
    words: Vec<&'a str>,
    description: String,
}

/// Warns of each object whose statements name something that is in `before` but no longer in the session's catalog.
pub(crate) fn warn_of_stale_names(session: &mut Session, before: &TenantCatalog) {
    let has_statements = |kind| matches!(kind, ObjectKind::Schedule | ObjectKind::Alert);
    if !before.objects.values().any(|def| has_statements(def.kind)) {
        return;
    }
    let Ok(ctx) = session.write_context() else { return };
    let after = &ctx.snapshot.catalog;
    let changes = find_changes(before, after);
    for def in after.objects.values().filter(|def| !changes.is_empty() && has_statements(def.kind)) {
        let Ok(Object { clauses, .. }) = Object::load(def) else { continue };
        let Some(command) = clauses.command else { continue };
        let mut words = HashSet::new();
        [Some(command.text), clauses.condition].iter().flatten().for_each(|text| collect_words(text, 2, &mut words));
        let affects = |change: &&Change<'_>| {
            words.contains(change.name)
                && (words.contains(change.schema) || def.search_path.iter().any(|schema| schema == change.schema))
                && (change.words.is_empty() || change.words.iter().any(|word| words.contains(*word)))
        };
        let Some(change) = changes.iter().find(affects) else { continue };
        let who = match authorize(&ctx.identity, Action::SeeObject(def)) {
            Ok(_) => format!("{} {}", def.kind.noun(), ident(&def.name)),
            Err(_) => format!("another role's {}", def.kind.noun()),
        };
        let text = format!("{who} may fail from now on: {}", change.description);
        let hint = format!(
            "Its statements are not changed. Update them with ALTER {} ... SET DO.",
            def.kind.noun().to_uppercase()
        );
        session.notice(Notice { hint: Some(hint), ..Notice::warning(SqlState::new("01000"), text) });
    }
}

/// The folded identifiers of a text, and those in its strings: `segment('vip')`, or the body of a DO block.
fn collect_words(text: &str, depth: usize, words: &mut HashSet<String>) {
    for token in Tokenizer::new(&PostgreSqlDialect {}, text).tokenize().unwrap_or_default() {
        match token {
            Token::Word(word) if word.quote_style.is_some() => _ = words.insert(word.value),
            Token::Word(word) => _ = words.insert(word.value.to_ascii_lowercase()),
            Token::Mul => _ = words.insert("*".to_string()),
            Token::SingleQuotedString(inner) if depth > 0 && !inner.contains(' ') => {
                collect_words(&inner, depth - 1, words)
            }
            Token::DollarQuotedString(inner) if depth > 0 => collect_words(&inner.value, depth - 1, words),
            _ => {}
        }
    }
}

/// The schema, name and kind of everything that a statement can name.
fn list_names(catalog: &TenantCatalog) -> impl Iterator<Item = (&str, &str, &'static str)> {
    let tables = catalog.tables.values().map(|def| (def.schema, &def.name, "relation"));
    let views = catalog.views.values().map(|def| (def.schema, &def.name, "relation"));
    let sequences = catalog.sequences.values().map(|def| (def.schema, &def.name, "relation"));
    let objects = catalog
        .objects
        .values()
        .filter(|def| !def.kind.is_relation())
        .map(|def| (def.schema, &def.name, def.kind.noun()));
    let all = tables.chain(views).chain(sequences).chain(objects);
    all.filter_map(move |(schema, name, noun)| Some((schema_name(catalog, schema)?, name.as_str(), noun)))
}

fn schema_name(catalog: &TenantCatalog, id: SchemaId) -> Option<&str> {
    catalog.schema(id).filter(|_| id != HIDDEN_SCHEMA).map(|schema| schema.name.as_str())
}

fn find_changes<'a>(before: &'a TenantCatalog, after: &'a TenantCatalog) -> Vec<Change<'a>> {
    let remaining = list_names(after).collect::<HashSet<_>>();
    let gone = list_names(before).filter(|name| !remaining.contains(name)).map(|(schema, name, noun)| Change {
        schema,
        name,
        words: Vec::new(),
        description: format!("it uses {noun} {}, which no longer exists under that name", ident(name)),
    });
    let mut changes = gone.collect::<Vec<_>>();
    for (key, old) in before.tables.iter() {
        if let (Some(new), Some(schema)) =
            (after.tables.get(key).filter(|new| new.columns != old.columns), schema_name(before, old.schema))
        {
            changes.extend(compare_columns(old, new).into_iter().map(|(words, column, what)| Change {
                schema,
                name: &old.name,
                words,
                description: format!("it uses table {}, whose column {} {what}", ident(&old.name), ident(column)),
            }));
        }
    }
    changes
}

/// For each changed column: the words that mark a statement as affected, the column's name, and the change.
fn compare_columns<'a>(old: &'a TableDef, new: &'a TableDef) -> Vec<(Vec<&'a str>, &'a str, &'static str)> {
    let changed = old.columns.iter().filter_map(|column| {
        let name = column.name.as_str();
        let by_position = vec![name, "insert", "copy", "*"];
        match new.column_by_id(column.id).or_else(|| new.column(name)) {
            None => Some((by_position, name, "was dropped")),
            Some(now) if now.name != name => Some((vec![name], name, "was renamed")),
            Some(now) if now.ty != column.ty => Some((by_position, name, "has another type")),
            Some(_) => None,
        }
    });
    let added =
        new.columns.iter().filter(|column| old.column_by_id(column.id).is_none() && old.column(&column.name).is_none());
    let required = added.filter(|column| column.not_null && column.default.is_none());
    changed
        .chain(required.map(|column| (vec!["insert", "copy"], column.name.as_str(), "is new and needs a value")))
        .collect()
}
