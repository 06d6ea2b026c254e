//! Column attributes and masks: how they are stored, and which columns a role sees masked.
//!
//! A feature plans the masks ([`MaskPlanner`]). Tables without a mask or a restricted class cost one lookup.

use std::sync::Arc;

use datafusion::logical_expr::ScalarUDF;
use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;
use sightline_types::privileges::privilege;

use crate::authorize::members::{READ_CONFIDENTIAL, READ_SECRET};
use crate::authorize::privileges::unreadable;
use crate::identity::Identity;
use crate::links;
use crate::query::{QueryContext, Relation};
use crate::stored::decode_value;

/// The kind of a table's [`ColumnRules`] if one of them protects its column.
pub const PROTECTED_KIND: &str = "column mask";
/// Their kind if all of them only describe their columns.
pub const DESCRIBED_KIND: &str = "column attributes";

/// How sensitive a column is, in ascending order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DataClass {
    Public,
    #[default]
    Internal,
    Confidential,
    Secret,
}

impl DataClass {
    pub const ALL: [DataClass; 4] =
        [DataClass::Public, DataClass::Internal, DataClass::Confidential, DataClass::Secret];

    pub fn name(self) -> &'static str {
        match self {
            DataClass::Public => "public",
            DataClass::Internal => "internal",
            DataClass::Confidential => "confidential",
            DataClass::Secret => "secret",
        }
    }

    /// Whether the identity may read the raw values of this class.
    pub fn admits(self, identity: &Identity) -> bool {
        let has = |role| identity.superuser || identity.owner || identity.roles.contains(&role);
        match self {
            DataClass::Public | DataClass::Internal => true,
            DataClass::Confidential => has(READ_CONFIDENTIAL) || has(READ_SECRET),
            DataClass::Secret => has(READ_SECRET),
        }
    }
}

/// What ERASE does about a column, instead of deleting its row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnErase {
    /// The row stays, without this value.
    Null,
    /// The foreign keys with this column are not followed.
    Keep,
}

impl OnErase {
    pub fn name(self) -> &'static str {
        match self {
            OnErase::Null => "null",
            OnErase::Keep => "keep",
        }
    }
}

/// A masking policy on a column.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaskUse {
    /// The OID of the policy.
    pub policy: u32,
    /// The IDs of the columns that are its arguments. The first is the masked column.
    pub arguments: Vec<u16>,
}

/// The attributes of one column.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ColumnRule {
    /// The ID of the column.
    pub column: u16,
    pub mask: Option<MaskUse>,
    pub class: DataClass,
    /// The kind of personal data, which selects the built-in mask.
    pub pii: Option<String>,
    pub filterable: Option<bool>,
    pub display_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_erase: Option<OnErase>,
}

impl ColumnRule {
    pub fn is_protected(&self) -> bool {
        self.mask.is_some() || self.class >= DataClass::Confidential
    }

    /// The list of `ALTER COLUMN … SET (…)` that sets its attributes; none if all have their defaults.
    pub fn write_attributes(&self) -> Option<String> {
        let attributes = [
            ("class", (self.class != DataClass::default()).then(|| self.class.name().to_string())),
            ("pii", self.pii.clone()),
            ("filterable", self.filterable.map(|filterable| filterable.to_string())),
            ("display_name", self.display_name.clone()),
            ("on_erase", self.on_erase.map(|action| action.name().to_string())),
        ];
        let given = attributes.into_iter().filter_map(|(key, value)| Some(format!("{key} = {}", literal(&value?))));
        given.reduce(|list, next| format!("{list}, {next}"))
    }
}

/// The attributes of a table's columns. They are one definition, whose subject is the table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColumnRules {
    pub columns: Vec<ColumnRule>,
}

impl ColumnRules {
    /// Those of the columns that the table still has.
    ///
    /// # Errors
    /// XX001 if the definition is damaged.
    pub fn load(catalog: &TenantCatalog, table: &TableDef) -> Result<ColumnRules> {
        let find = |kind| catalog.definitions.get(kind, table.id.0, "");
        let Some(stored) = find(PROTECTED_KIND).or_else(|| find(DESCRIBED_KIND)) else {
            return Ok(ColumnRules::default());
        };
        let mut rules: ColumnRules = decode_value(&stored.value)?;
        rules.columns.retain(|rule| table.column_by_id(ColumnId(rule.column)).is_some());
        Ok(rules)
    }
}

/// What a reader gets instead of a column: `function` of the raw values of `arguments`. It has the column's type.
#[derive(Clone, Debug)]
pub struct ColumnMask {
    pub column: ColumnId,
    pub function: Arc<ScalarUDF>,
    pub arguments: Vec<ColumnId>,
}

/// Implements [`plan_masks`].
pub struct MaskPlanner(pub PlanMasks);

pub type PlanMasks = fn(&QueryContext, &TableDef, &[&Identity]) -> Result<Vec<ColumnMask>>;

/// Whether some role may see a column of the table masked.
pub fn has_masks(catalog: &TenantCatalog, table: u32) -> bool {
    catalog.definitions.get(PROTECTED_KIND, table, "").is_some()
}

/// The masks of the columns that any of `viewers` does not see raw. Masks that differ are applied in their order.
///
/// If they depend on more than the roles and the catalog, the statement is marked so that its plan is not cached.
///
/// # Errors
/// Those of planning a policy; 42501 under `row_security = off` for a session that may not bypass masks.
pub fn plan_masks(ctx: &QueryContext, table: &TableDef, viewers: &[&Identity]) -> Result<Vec<ColumnMask>> {
    let mut masks = plan_own_masks(ctx, table, viewers)?;
    masks.extend(crate::derived::plan_refusals(ctx, table, viewers));
    Ok(masks)
}

fn plan_own_masks(ctx: &QueryContext, table: &TableDef, viewers: &[&Identity]) -> Result<Vec<ColumnMask>> {
    if !has_masks(&ctx.snapshot.catalog, table.id.0) {
        return Ok(Vec::new());
    }
    (links::get().mask_planner.0)(ctx, table, viewers)
}

/// The columns that the viewer sees masked; all of them if that cannot be determined.
pub fn list_masked(ctx: &QueryContext, table: &TableDef, viewer: &Identity) -> Vec<ColumnId> {
    list_columns(table, plan_masks(ctx, table, &[viewer]))
}

/// The same without the columns that are refused because of what they are computed from.
pub(crate) fn list_own_masked(ctx: &QueryContext, table: &TableDef, viewer: &Identity) -> Vec<ColumnId> {
    list_columns(table, plan_own_masks(ctx, table, &[viewer]))
}

/// The columns that have a mask or a restricted class, whomever it binds; none if the definition is damaged.
pub(crate) fn list_protected(catalog: &TenantCatalog, table: &TableDef) -> Vec<ColumnId> {
    let rules = ColumnRules::load(catalog, table).unwrap_or_default().columns;
    rules.iter().filter(|rule| rule.is_protected()).map(|rule| ColumnId(rule.column)).collect()
}

fn list_columns(table: &TableDef, masks: Result<Vec<ColumnMask>>) -> Vec<ColumnId> {
    match masks {
        Ok(masks) => masks.iter().map(|mask| mask.column).collect(),
        Err(_) => table.columns.iter().map(|column| column.id).collect(),
    }
}

/// The columns whose values no error or statistic may show to the session: the unreadable and the masked ones.
pub fn list_hidden(ctx: &QueryContext, table: &Arc<TableDef>) -> Vec<ColumnId> {
    let mut hidden = unreadable(&ctx.identity, &Relation::Table(table.clone()));
    hidden.extend(list_masked(ctx, table, &ctx.identity));
    hidden
}

/// The columns of class `confidential` or `secret`.
///
/// # Errors
/// XX001 if the definition is damaged.
pub fn list_confidential(catalog: &TenantCatalog, table: &TableDef) -> Result<Vec<(ColumnId, DataClass)>> {
    if !has_masks(catalog, table.id.0) {
        return Ok(Vec::new());
    }
    let rules = ColumnRules::load(catalog, table)?.columns.into_iter();
    let confidential = rules.filter(|rule| rule.class >= DataClass::Confidential);
    Ok(confidential.map(|rule| (ColumnId(rule.column), rule.class)).collect())
}

/// 42501 for an action that needs the stored value of a column which the session sees masked.
pub fn refuse_masked(table: &TableDef, column: ColumnId, action: &str) -> Error {
    let name = table.column_by_id(column).map_or("", |column| &column.name);
    privilege(&format!("permission denied to {action} column \"{name}\" of table \"{}\"", table.name))
        .detail("The role sees this column masked.")
}

/// Removes the text from the error of an expression that a table computes of a written row, if the session sees a column masked.
/// The row may have its stored value.
pub fn conceal_error(ctx: &QueryContext, table: &TableDef, error: Error) -> Error {
    let code = error.code();
    // Violated constraints and policies leave out such values themselves; limits and cancellations have none.
    let is_safe = code == SqlState::INSUFFICIENT_PRIVILEGE || ["23", "40", "53", "57"].contains(&&code.as_str()[..2]);
    if is_safe || list_own_masked(ctx, table, &ctx.identity).is_empty() {
        return error;
    }
    Error::new(code, format!("an expression of table \"{}\" failed", table.name))
        .detail("The cause is not shown, because it may contain a masked value.")
}

/// Refuses a change of a table by a role that may not read all of its classes. A new generated column, check or index
/// would otherwise reveal the values, and so would a lower class.
///
/// # Errors
/// 42501.
pub fn check_clearance(ctx: &QueryContext, table: &TableDef) -> Result<()> {
    let classes = list_confidential(&ctx.snapshot.catalog, table)?.into_iter().map(|(_, class)| class);
    classes.max().filter(|class| !class.admits(&ctx.identity)).map_or(Ok(()), |class| {
        let (text, class) = (format!("permission denied to alter table \"{}\"", table.name), class.name());
        Err(privilege(&text).detail(format!("It has columns of class {class}, which need the role sl_read_{class}.")))
    })
}
