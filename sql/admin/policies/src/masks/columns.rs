//! `ALTER TABLE … ALTER COLUMN` for masks and attributes.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::schema_name;
use sightline_context::masking::{
    ColumnRule, ColumnRules, DESCRIBED_KIND, DataClass, MaskUse, OnErase, PROTECTED_KIND, check_clearance,
};
use sightline_context::object::options::{invalid, unknown};
use sightline_context::query::QueryContext;
use sightline_context::stored::encode_value;
use sightline_session::session::Session;
use sightline_session::statement::restore::run_nested;
use sightline_session::statement::{names, require_level};
use sightline_storage::catalog::{ColumnDef, Definition, IndexDef, TableDef, TenantCatalog};
use sightline_storage::cluster::ERASURE_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::feature::mask::ColumnChange;
use sightline_syntax::words::{ident, qualified_ident};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, TableId};
use sqlparser::ast::ObjectName;

use super::pii::PiiKind;
use super::plan;
use super::policy::{NamedPolicy, is_compatible, skip_if};

const ATTRIBUTES: [&str; 6] = ["class", "display_name", "filterable", "indexed", "on_erase", "pii"];
const DISPLAY_NAME_CHARS_MAX: usize = 200;

pub(super) async fn alter_columns(
    session: &mut Session,
    name: &ObjectName,
    if_exists: bool,
    changes: &[(String, ColumnChange)],
) -> Result<()> {
    let ctx = session.write_context()?;
    let table = match names::table(&ctx, name) {
        Ok(table) => table,
        Err(e) => return skip_if(session, if_exists && e.code() == SqlState::UNDEFINED_TABLE, e),
    };
    let allowed = authorize(&ctx.identity, Action::ChangeTable(&table))?;
    check_clearance(&ctx, &table)?;
    let old = ColumnRules::load(&ctx.snapshot.catalog, &table)?;
    let mut alteration = Alteration { ctx: &ctx, table: &table, ops: Vec::new(), indexed: Vec::new() };
    let mut rules = old.clone();
    for (name, change) in changes {
        let column = find_column(&table, name)?.id.0;
        let known = rules.columns.iter().position(|rule| rule.column == column);
        let mut rule = known.map_or(ColumnRule { column, ..ColumnRule::default() }, |at| rules.columns.remove(at));
        alteration.change_rule(&mut rule, change)?;
        rules.columns.push(rule);
    }
    let Alteration { mut ops, indexed, .. } = alteration;
    normalize_rules(&mut rules);
    if rules.columns.iter().any(|rule| rule.is_protected() && !old.columns.contains(rule)) {
        crate::unbound::warn_of_unmasked_readers(session, &ctx, &table);
    }
    if rules != old {
        ops.extend(store_rules(&ctx.snapshot.catalog, &table, rules));
    }
    for (column, wanted) in indexed {
        // The index statement stores the table again, so it comes after the other operations.
        session.apply(allowed, std::mem::take(&mut ops))?;
        set_indexed(session, table.id, column, wanted).await?;
    }
    session.apply(allowed, ops)
}

/// What one statement does to a table beside changing its rules.
struct Alteration<'a> {
    ctx: &'a QueryContext,
    table: &'a TableDef,
    ops: Vec<Op>,
    /// The columns whose `indexed` is set.
    indexed: Vec<(ColumnId, bool)>,
}

impl Alteration<'_> {
    fn change_rule(&mut self, rule: &mut ColumnRule, change: &ColumnChange) -> Result<()> {
        match change {
            ColumnChange::SetMask(policy, using) => self.set_mask(rule, policy, using.as_deref())?,
            ColumnChange::DropMask => rule.mask = None,
            ColumnChange::SetAttributes(attributes) => {
                for (n, (key, value)) in attributes.iter().enumerate() {
                    if attributes[..n].iter().any(|(earlier, _)| earlier == key) {
                        let text = format!("parameter \"{key}\" specified more than once");
                        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text));
                    }
                    self.set_attribute(rule, key, Some(value.as_deref().unwrap_or("true")))?;
                }
            }
            ColumnChange::ResetAttributes(keys) => {
                keys.iter().try_for_each(|key| self.set_attribute(rule, key, None))?
            }
        }
        Ok(())
    }

    fn set_mask(&mut self, rule: &mut ColumnRule, name: &str, using: Option<&[String]>) -> Result<()> {
        let policy = NamedPolicy::find(&self.ctx.snapshot.catalog, name)?;
        // Anybody who could put a policy on a table of their own could compute `mask_hash` of guesses.
        policy.check_owner(self.ctx)?;
        let list_ids = |names: &[String]| names.iter().map(|name| Ok(find_column(self.table, name)?.id.0)).collect();
        let arguments: Result<Vec<u16>> = using.map_or_else(|| Ok(vec![rule.column]), list_ids);
        let arguments = arguments?;
        if arguments.first() != Some(&rule.column) {
            let text = "the first column of USING must be the masked column";
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, text));
        }
        check_arguments(self.ctx, self.table, &policy, &arguments)?;
        // Storing the policy again makes this stale if it is replaced or dropped meanwhile.
        let is_stored = |op: &Op| matches!(op, Op::PutDefinition(stored) if stored.id == policy.definition.id);
        if !self.ops.iter().any(is_stored) {
            self.ops.push(policy.put_as(name));
        }
        rule.mask = Some(MaskUse { policy: policy.definition.id, arguments });
        Ok(())
    }

    /// Without a value the attribute returns to its default.
    fn set_attribute(&mut self, rule: &mut ColumnRule, key: &str, value: Option<&str>) -> Result<()> {
        match key {
            "class" => {
                let class = value.map(|text| parse_word(key, text, &DataClass::ALL, DataClass::name));
                rule.class = class.transpose()?.unwrap_or_default();
            }
            "pii" => {
                let kind = value.map(|text| parse_word(key, text, &PiiKind::ALL, PiiKind::name));
                rule.pii = kind.transpose()?.map(|kind| kind.name().to_string());
            }
            "filterable" => rule.filterable = value.map(|text| parse_switch(key, text)).transpose()?,
            "indexed" => {
                let wanted = value.map_or(Ok(false), |text| parse_switch(key, text))?;
                self.indexed.push((ColumnId(rule.column), wanted));
            }
            "display_name" => {
                if value.is_some_and(|text| text.is_empty() || text.chars().count() > DISPLAY_NAME_CHARS_MAX) {
                    let text = format!("display_name must have 1 to {DISPLAY_NAME_CHARS_MAX} characters");
                    return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text));
                }
                rule.display_name = value.map(str::to_string);
            }
            "on_erase" => rule.on_erase = value.map(|text| self.parse_on_erase(rule.column, text)).transpose()?,
            // PostgreSQL's hints for its planner, which its dumps may have.
            "n_distinct" | "n_distinct_inherited" => {
                if let Some(text) = value.filter(|text| !text.parse().is_ok_and(|number: f64| number >= -1.0)) {
                    return Err(invalid(key, text));
                }
            }
            // PostgreSQL 15.20 sets it on each column, and pg_dump 18.6 writes it.
            "pg_attver" => {}
            _ => return Err(unknown(key, &ATTRIBUTES)),
        }
        Ok(())
    }

    fn parse_on_erase(&self, column: u16, text: &str) -> Result<OnErase> {
        require_level(self.ctx, ERASURE_LEVEL, "on_erase")?;
        let action = parse_word("on_erase", text, &[OnErase::Null, OnErase::Keep], OnErase::name)?;
        let column = self.table.column_by_id(ColumnId(column));
        // A dump must load even if NOT NULL was set after the attribute.
        let is_checked = action == OnErase::Null && !self.ctx.settings.restores_dump();
        match column.filter(|column| is_checked && (column.not_null || column.generated.is_some())) {
            Some(column) => {
                let text = format!("column \"{}\" cannot be set to null by ERASE", column.name);
                Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, text).detail("It is NOT NULL or generated."))
            }
            None => Ok(action),
        }
    }
}

fn parse_word<T: Copy>(key: &str, text: &str, all: &[T], name: fn(T) -> &'static str) -> Result<T> {
    all.iter().copied().find(|known| name(*known).eq_ignore_ascii_case(text)).ok_or_else(|| {
        let valid = Vec::from_iter(all.iter().map(|known| name(*known))).join(", ");
        invalid(key, text).hint(format!("Valid values are {valid}."))
    })
}

fn parse_switch(key: &str, text: &str) -> Result<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "on" | "yes" | "1" => Ok(true),
        "false" | "off" | "no" | "0" => Ok(false),
        _ => Err(invalid(key, text).hint("It takes true or false.")),
    }
}

fn find_column<'a>(table: &'a TableDef, name: &str) -> Result<&'a ColumnDef> {
    table.column(name).ok_or_else(|| {
        let text = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
        Error::new(SqlState::UNDEFINED_COLUMN, text)
    })
}

/// Whether an index or key finds rows by this column.
pub(super) fn is_indexed(table: &TableDef, column: ColumnId) -> bool {
    let is_key = |index: &IndexDef| index.unique && index.predicate.is_none() && is_only_on(index, column);
    table.has_skip_index(column) || table.indexes.iter().any(is_key)
}

fn is_only_on(index: &IndexDef, column: ColumnId) -> bool {
    index.key_columns().is_some_and(|key| key == [column])
}

/// Creates an index on the column, or drops those on it alone. `indexed` has no stored state of its own.
async fn set_indexed(session: &mut Session, table: TableId, column: ColumnId, wanted: bool) -> Result<()> {
    let ctx = session.write_context()?;
    let table = ctx.snapshot.catalog.table(table).ok_or_else(|| Error::internal("the altered table is missing"))?;
    if is_indexed(table, column) == wanted {
        return Ok(());
    }
    let name = table.column_by_id(column).map_or("", |column| &column.name);
    let sql = if wanted {
        format!("CREATE INDEX ON {} ({})", qualify_name(&ctx, table, &table.name), ident(name))
    } else {
        let (own, indexes): (Vec<_>, Vec<_>) =
            table.indexes.iter().cloned().partition(|index| !index.unique && is_only_on(index, column));
        if is_indexed(&TableDef { indexes, ..TableDef::clone(table) }, column) {
            let text = format!("column \"{name}\" is part of a key, or of an index with other columns");
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text).hint("Drop that key or index."));
        }
        let names = Vec::from_iter(own.iter().map(|index| qualify_name(&ctx, table, &index.name)));
        format!("DROP INDEX {}", names.join(", "))
    };
    run_nested(session, &parser::parse(&sql)?[0]).await
}

/// A name in the table's schema, as SQL.
pub(super) fn qualify_name(ctx: &QueryContext, table: &TableDef, name: &str) -> String {
    qualified_ident(schema_name(ctx, table.schema.0).unwrap_or_default(), name)
}

/// Checks that a policy can be called with these columns.
///
/// # Errors
/// 42804, 42703.
pub(super) fn check_arguments(ctx: &QueryContext, table: &TableDef, policy: &NamedPolicy, ids: &[u16]) -> Result<()> {
    let (name, types) = (policy.name(), plan::resolve_types(ctx, &policy.policy)?);
    if ids.len() != types.len() {
        let text = format!("masking policy \"{name}\" takes {} columns, not {}", types.len(), ids.len());
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, text).hint("List them with USING (column, ...)."));
    }
    for (column, ty) in plan::list_arguments(table, ids)?.into_iter().zip(&types) {
        if !is_compatible(&column.ty, ty) {
            let text = format!(
                "column \"{}\" is of type {}, but masking policy \"{name}\" takes {ty}",
                column.name, column.ty
            );
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, text));
        }
    }
    Ok(())
}

/// Refuses to drop a column that a mask of another column needs, or to give it a type that the policy does not take.
///
/// # Errors
/// 2BP01.
pub(super) fn check_masked_columns(ctx: &QueryContext, oids: &[u32]) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    for table in oids.iter().filter_map(|oid| catalog.table(TableId(*oid))).map(Arc::as_ref) {
        for mask in ColumnRules::load(catalog, table)?.columns.into_iter().filter_map(|rule| rule.mask) {
            let policy = NamedPolicy::find_by_oid(catalog, mask.policy)?;
            check_arguments(ctx, table, &policy, &mask.arguments).map_err(|e| {
                let text =
                    format!("cannot alter table {} because masking policy {} depends on it", table.name, policy.name());
                Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text)
                    .detail(format!("It would fail: {}.", e.message()))
                    .hint("Use ALTER COLUMN ... DROP MASKING POLICY first.")
            })?;
        }
    }
    Ok(())
}

fn normalize_rules(rules: &mut ColumnRules) {
    rules.columns.retain(|rule| *rule != ColumnRule { column: rule.column, ..ColumnRule::default() });
    rules.columns.sort_by_key(|rule| rule.column);
}

/// The operations that replace a table's rules. They raise its version, so that a concurrent write is checked again and the
/// next refresh of what reads it is a full one.
pub(super) fn store_rules(catalog: &TenantCatalog, table: &TableDef, mut rules: ColumnRules) -> Vec<Op> {
    normalize_rules(&mut rules);
    let kind = if rules.columns.iter().any(ColumnRule::is_protected) { PROTECTED_KIND } else { DESCRIBED_KIND };
    let old =
        [PROTECTED_KIND, DESCRIBED_KIND].into_iter().filter_map(|kind| catalog.definitions.get(kind, table.id.0, ""));
    let mut ops = vec![Op::PutTable(TableDef { version: table.version + 1, ..table.clone() })];
    ops.extend(old.map(|definition| Op::DropDefinition(definition.id)));
    if !rules.columns.is_empty() {
        ops.push(Op::PutDefinition(Definition::new(kind, table.id.0, "", encode_value(&rules))));
    }
    ops
}
