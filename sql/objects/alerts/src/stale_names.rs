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

const RELATION: &str = "relation";

/// A catalog change that may affect statements.
struct Change<'a> {
    schema: &'a str,
    name: &'a str,
    is_relation: bool,
    /// A statement is affected only if it also has one of these words; always if there are none.
    words: Vec<&'a str>,
    description: String,
}

/// The folded identifiers of some statements.
#[derive(Default)]
struct Words {
    all: HashSet<String>,
    /// Those in strings, as in `run_alert('errors')`.
    in_strings: HashSet<String>,
}

impl Words {
    /// Adds those of a text, and of its strings and DO blocks down to `depth`.
    fn collect(&mut self, text: &str, depth: usize, is_string: bool) {
        for token in Tokenizer::new(&PostgreSqlDialect {}, text).tokenize().unwrap_or_default() {
            match token {
                Token::Word(word) if word.quote_style.is_some() => self.add(word.value, is_string),
                Token::Word(word) => self.add(word.value.to_ascii_lowercase(), is_string),
                Token::Mul => self.add("*".to_string(), is_string),
                Token::SingleQuotedString(inner) if depth > 0 && !inner.contains(' ') => {
                    self.collect(&inner, depth - 1, true)
                }
                Token::DollarQuotedString(inner) if depth > 0 => {
                    self.collect(&inner.value, depth - 1, !inner.value.contains(' '))
                }
                _ => {}
            }
        }
    }

    fn add(&mut self, word: String, is_string: bool) {
        if is_string {
            self.in_strings.insert(word.clone());
        }
        self.all.insert(word);
    }

    /// Outside strings, an object that is no relation is named only in ERASE, EXPORT and statements with a kind's keyword.
    fn may_name(&self, change: &Change<'_>) -> bool {
        let mut keywords = ObjectKind::ALL.into_iter().map(ObjectKind::noun).chain(["erase", "export"]);
        let allows_bare_name = change.is_relation || keywords.any(|keyword| self.all.contains(keyword));
        if allows_bare_name { self.all.contains(change.name) } else { self.in_strings.contains(change.name) }
    }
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
        let mut words = Words::default();
        [Some(command.text), clauses.condition].iter().flatten().for_each(|text| words.collect(text, 2, false));
        let affects = |change: &&Change<'_>| {
            words.may_name(change)
                && (words.all.contains(change.schema) || def.search_path.iter().any(|schema| schema == change.schema))
                && (change.words.is_empty() || change.words.iter().any(|word| words.all.contains(*word)))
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

/// The schema, name and kind of everything that a statement can name.
fn list_names(catalog: &TenantCatalog) -> impl Iterator<Item = (&str, &str, &'static str)> {
    let tables = catalog.tables.values().map(|def| (def.schema, &def.name, RELATION));
    let views = catalog.views.values().map(|def| (def.schema, &def.name, RELATION));
    let sequences = catalog.sequences.values().map(|def| (def.schema, &def.name, RELATION));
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
        is_relation: noun == RELATION,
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
                is_relation: true,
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
