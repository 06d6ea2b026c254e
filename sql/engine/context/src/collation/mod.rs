//! Collations: the predefined ones, those of CREATE COLLATION, and how a name finds one.

pub mod mentions;
mod predefined;

use serde::{Deserialize, Serialize};
use sightline_functions::text::collation::Collator;
use sightline_storage::catalog::{Definition, TenantCatalog, ViewDef};
use sightline_storage::cluster::CONSTRAINTS_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::words::{name_parts, split_name};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{FIRST_TENANT_OID, SchemaId, TypeId};
use sightline_types::keywords::{quote_ident, quote_qualified};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::ObjectName;

pub use self::predefined::{find_predefined, list_predefined};
use crate::catalog::pg_type;
use crate::query::QueryContext;
use crate::resolve::check_schema;
use crate::stored::{Stored, decode_value, encode_value};

/// The OID of `"default"`.
pub const DEFAULT: u32 = 100;
/// The OID of `"C"`.
pub const C: u32 = 950;
/// Stands for the collation of a column whose inputs have different ones.
pub const INDETERMINATE: u32 = 0;

const SYSTEM_SCHEMA: &str = "pg_catalog";

/// The library that PostgreSQL would use. Here it only decides how the locale is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Provider {
    #[default]
    Default,
    Libc,
    Icu,
}

/// One collation. The subject of its definition is its schema.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Collation {
    #[serde(skip)]
    pub id: u32,
    #[serde(skip)]
    pub schema: u32,
    #[serde(skip)]
    pub name: String,
    pub owner: u32,
    pub provider: Provider,
    pub locale: String,
    /// LC_CTYPE, which is only shown.
    pub ctype: Option<String>,
    pub comment: Option<String>,
}

impl Stored for Collation {
    const KIND: &'static str = "collation";
    const IS_RESTORED: bool = true;
}

impl Collation {
    fn decode(def: &Definition) -> Result<Collation> {
        Ok(Collation { id: def.id, schema: def.subject, name: def.name.clone(), ..decode_value(&def.value)? })
    }

    /// Those that users have created.
    ///
    /// # Errors
    /// XX001 if a definition is damaged.
    pub fn list(catalog: &TenantCatalog) -> Result<Vec<Collation>> {
        catalog.definitions.list_kind(Collation::KIND).map(|def| Collation::decode(def)).collect()
    }

    /// # Errors
    /// 42704, XX001.
    pub fn get(catalog: &TenantCatalog, oid: u32) -> Result<Collation> {
        match catalog.definitions.get_by_id(oid).filter(|def| def.kind == Collation::KIND) {
            Some(def) => Collation::decode(def),
            None => predefined::get_predefined(oid).cloned().ok_or_else(|| report_unknown(&[oid.to_string()])),
        }
    }

    /// The collation that a name means in the session.
    ///
    /// # Errors
    /// 42704; 42501 without USAGE on its schema.
    pub fn resolve(ctx: &QueryContext, name: &ObjectName) -> Result<Collation> {
        match mentions::find_bound(name) {
            Some(oid) => Collation::get(&ctx.snapshot.catalog, oid),
            None => Collation::resolve_parts(ctx, &name_parts(name)?),
        }
    }

    /// As [`resolve`](Collation::resolve), for a name as SQL text.
    ///
    /// # Errors
    /// Also 42602.
    pub fn resolve_text(ctx: &QueryContext, name: &str) -> Result<Collation> {
        Collation::resolve_parts(ctx, &split_name(name)?)
    }

    fn resolve_parts(ctx: &QueryContext, parts: &[String]) -> Result<Collation> {
        if let [.., schema, _] = parts {
            check_schema(ctx, schema)?;
        }
        let catalog = &ctx.snapshot.catalog;
        Collation::get(catalog, find_oid(catalog, &ctx.search_path(), parts).ok_or_else(|| report_unknown(parts))?)
    }

    /// The operation that creates it, or replaces the one with its OID.
    pub fn store(&self, catalog: &TenantCatalog) -> Op {
        let version = catalog.definitions.get_by_id(self.id).map_or(0, |old| old.version);
        let new = Definition::new(Collation::KIND, self.schema, &self.name, encode_value(self));
        Op::PutDefinition(Definition { id: self.id, version, ..new })
    }

    pub fn is_predefined(&self) -> bool {
        self.id < FIRST_TENANT_OID
    }

    /// The locale for ICU; none if it orders by code point.
    pub fn find_language(&self) -> Option<&str> {
        match self.provider {
            Provider::Default => None,
            Provider::Libc => self.locale.split(['.', '@']).next().filter(|name| !matches!(*name, "C" | "POSIX")),
            Provider::Icu => Some(&self.locale),
        }
    }

    /// None if it orders by code point.
    ///
    /// # Errors
    /// 22023 or 0A000 for its locale.
    pub fn open_collator(&self) -> Result<Option<Collator>> {
        self.find_language().map(Collator::new).transpose()
    }

    pub fn schema_name<'a>(&self, catalog: &'a TenantCatalog) -> &'a str {
        catalog.schema(SchemaId(self.schema)).map_or(SYSTEM_SCHEMA, |schema| &schema.name)
    }

    /// Whether the session finds it without its schema.
    pub fn is_visible(&self, ctx: &QueryContext) -> bool {
        self.is_predefined()
            || find_oid(&ctx.snapshot.catalog, &ctx.search_path(), std::slice::from_ref(&self.name)) == Some(self.id)
    }

    /// Its name as the session would write it.
    pub fn format_name(&self, ctx: &QueryContext) -> String {
        if self.is_visible(ctx) {
            quote_ident(&self.name).into_owned()
        } else {
            self.format_stored_name(&ctx.snapshot.catalog)
        }
    }

    /// A name that finds it under any search path.
    pub fn format_stored_name(&self, catalog: &TenantCatalog) -> String {
        match self.is_predefined() {
            true => quote_ident(&self.name).into_owned(),
            false => quote_qualified(self.schema_name(catalog), &self.name),
        }
    }
}

/// The collations of the columns of a view, which is the subject. Only the catalog reads them: a query derives them again.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ViewCollations(pub Vec<Option<u32>>);

impl Stored for ViewCollations {
    const KIND: &'static str = "view collations";
    const IS_RESTORED: bool = true;
}

/// The collation of each column of a view.
pub fn list_view_collations(catalog: &TenantCatalog, view: &ViewDef) -> Vec<Option<u32>> {
    let mut collations = ViewCollations::find(&catalog.definitions, view.id.0, "").ok().flatten().unwrap_or_default().0;
    collations.resize(view.columns.len(), None);
    collations
}

/// Whether users have created any.
pub fn has_collations(catalog: &TenantCatalog) -> bool {
    catalog.definitions.list_kind(Collation::KIND).next().is_some()
}

fn find_oid(catalog: &TenantCatalog, path: &[String], name: &[String]) -> Option<u32> {
    let find_in = |schema: &str, name: &str| match schema {
        SYSTEM_SCHEMA => find_predefined(name).map(|collation| collation.id),
        _ => catalog.definitions.get(Collation::KIND, catalog.schemas.get(schema)?.id.0, name).map(|def| def.id),
    };
    match name {
        [name] => find_in(SYSTEM_SCHEMA, name).or_else(|| path.iter().find_map(|schema| find_in(schema, name))),
        [schema, name] | [_, schema, name] => find_in(schema, name),
        _ => None,
    }
}

/// The OID for a name that [`Collation::format_stored_name`] has written.
pub fn find_stored(catalog: &TenantCatalog, name: &str) -> Option<u32> {
    find_oid(catalog, &[], &split_name(name).ok()?)
}

/// `collation c`, if the OID is that of a collation.
pub fn describe_collation(ctx: &QueryContext, oid: u32) -> Option<String> {
    Some(format!("collation {}", Collation::get(&ctx.snapshot.catalog, oid).ok()?.format_name(ctx)))
}

pub fn report_unknown(name: &[String]) -> Error {
    let message = format!("collation \"{}\" for encoding \"UTF8\" does not exist", name.join("."));
    Error::new(SqlState::UNDEFINED_OBJECT, message)
}

pub fn report_indeterminate(message: impl Into<String>) -> Error {
    Error::new(SqlState::new("42P22"), message.into()).hint("Use the COLLATE clause to set the collation explicitly.")
}

pub fn is_collatable(ty: &SqlType) -> bool {
    match ty.base() {
        SqlType::Array(item) => is_collatable(item),
        other => pg_type::by_oid(other.oid()).is_some_and(|known| known.has_collation()),
    }
}

/// # Errors
/// 42804 for a type without collations.
pub fn check_collatable(ty: &SqlType) -> Result<()> {
    if is_collatable(ty) {
        return Ok(());
    }
    Err(Error::new(SqlState::DATATYPE_MISMATCH, format!("collations are not supported by type {ty}")))
}

/// The collation of a domain, or of an array of one.
pub fn find_type_collation(catalog: &TenantCatalog, ty: &SqlType) -> Option<u32> {
    match ty {
        SqlType::Array(item) => find_type_collation(catalog, item),
        SqlType::Domain(domain) => catalog.user_type(TypeId(domain.id.oid))?.collation(),
        _ => None,
    }
}

/// What a column or domain of this type stores for its COLLATE clause, or without one.
///
/// # Errors
/// 42704, 42804; 42601 for several clauses.
pub fn choose_collation(ctx: &QueryContext, clauses: &[ObjectName], ty: &SqlType) -> Result<Option<u32>> {
    let collation = match clauses {
        [] => return Ok(find_type_collation(&ctx.snapshot.catalog, ty)),
        [name] => Collation::resolve(ctx, name)?,
        _ => return Err(Error::new(SqlState::SYNTAX_ERROR, "multiple COLLATE clauses not allowed")),
    };
    check_collatable(ty)?;
    Ok(is_stored(ctx, &collation).then_some(collation.id))
}

/// What a relation stores as the collation of a column of its query.
///
/// # Errors
/// 42P22.
pub fn inherit_collation(ctx: &QueryContext, column: &Column) -> Result<Option<u32>> {
    match column.collation {
        None => Ok(None),
        Some(INDETERMINATE) => Err(report_indeterminate(format!(
            "no collation was derived for column \"{}\" with collatable type {}",
            column.name, column.ty
        ))),
        Some(oid) => Ok(is_stored(ctx, &Collation::get(&ctx.snapshot.catalog, oid)?).then_some(oid)),
    }
}

/// Older nodes accept `"C"` without storing it, and so must a cluster that still has some.
fn is_stored(ctx: &QueryContext, collation: &Collation) -> bool {
    collation.id != DEFAULT && (collation.find_language().is_some() || ctx.meta.supports(CONSTRAINTS_LEVEL))
}
