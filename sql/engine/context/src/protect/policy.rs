//! Row policies as they are stored, and the conditions that they put on a role
//! (<https://www.postgresql.org/docs/15/sql-createpolicy.html>).

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{Definitions, MetaCatalog, TableDef, TenantCatalog, ViewDef};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, RoleId, SequenceId, TableId, ViewId};
use sightline_types::keywords::quote_ident;
use sightline_types::privileges::privilege;

use crate::identity::Identity;
use crate::query::QueryContext;
use crate::stored::{Stored, decode_value};

/// Stands for PUBLIC among the roles of a policy.
pub const PUBLIC: u32 = 0;

/// What a policy is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Command {
    All,
    Select,
    Insert,
    Update,
    Delete,
}

impl Command {
    pub const ALL: [Command; 5] = [Command::All, Command::Select, Command::Insert, Command::Update, Command::Delete];

    pub fn name(self) -> &'static str {
        match self {
            Command::All => "ALL",
            Command::Select => "SELECT",
            Command::Insert => "INSERT",
            Command::Update => "UPDATE",
            Command::Delete => "DELETE",
        }
    }
}

/// One policy. Its subject is the table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    pub command: Command,
    pub permissive: bool,
    pub roles: Vec<u32>,
    pub using: Option<Predicate>,
    pub check: Option<Predicate>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

impl Stored for Policy {
    const KIND: &'static str = "policy";
    const IS_RESTORED: bool = true;
}

/// A policy as the catalog has it.
pub struct TablePolicy<'a> {
    pub id: u32,
    pub name: &'a str,
    pub table: &'a Arc<TableDef>,
    pub policy: Policy,
}

/// A boolean expression over the columns of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Predicate {
    /// Relations have their schemas in it, so that nothing created later can take their place.
    pub sql: String,
    pub search_path: Vec<String>,
    /// The OIDs of the relations that its subqueries read.
    pub reads: Vec<u32>,
}

impl Predicate {
    /// The conjunction of conditions.
    pub fn combine(conditions: &[Condition]) -> Predicate {
        let join = |condition: &Condition| {
            let alternatives = condition.alternatives.iter().map(|predicate| format!("({})", predicate.sql));
            let any = alternatives.collect::<Vec<_>>().join(" OR ");
            if any.is_empty() { "false".to_owned() } else { format!("({any})") }
        };
        let sql = conditions.iter().map(join).collect::<Vec<_>>().join(" AND ");
        let mut all = Predicate { sql, search_path: Vec::new(), reads: Vec::new() };
        for predicate in conditions.iter().flat_map(|condition| &condition.alternatives) {
            all.reads.extend(&predicate.reads);
            for schema in &predicate.search_path {
                if !all.search_path.contains(schema) {
                    all.search_path.push(schema.clone());
                }
            }
        }
        all
    }

    /// What precedes a predicate in the query that [`to_view`](Predicate::to_view) has.
    pub fn write_query_head(catalog: &TenantCatalog, table: &TableDef) -> String {
        let schema = catalog.schema(table.schema).map_or("", |schema| &schema.name);
        format!("SELECT 1 FROM {}.{} WHERE ", quote_ident(schema), quote_ident(&table.name))
    }

    /// A view of the table's rows that meet it, so that it can be planned and rewritten as views are.
    pub fn to_view(&self, catalog: &TenantCatalog, table: &TableDef) -> ViewDef {
        ViewDef {
            id: ViewId(0),
            schema: table.schema,
            name: table.name.clone(),
            owner: table.owner,
            query: Predicate::write_query_head(catalog, table) + &self.sql,
            search_path: self.search_path.clone(),
            columns: Vec::new(),
            depends_on: self.reads.clone(),
            comment: None,
            column_comments: Vec::new(),
        }
    }

    /// Refuses to use it once something that it reads is gone: another relation may have that name now.
    ///
    /// # Errors
    /// 55000.
    pub fn check_reads(&self, catalog: &TenantCatalog, table: &TableDef) -> Result<()> {
        let exists = |oid: &u32| {
            catalog.table(TableId(*oid)).is_some()
                || catalog.view(ViewId(*oid)).is_some()
                || catalog.object(ObjectId(*oid)).is_some()
                || catalog.sequence(SequenceId(*oid)).is_some()
                || crate::routine::is_routine(catalog, *oid)
        };
        if self.reads.iter().all(exists) {
            return Ok(());
        }
        let message = format!("a policy on table \"{}\" reads a relation that was dropped", table.name);
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint("Alter or drop the policy."))
    }
}

impl Policy {
    /// The policies of a table, or of all tables, by table and name.
    ///
    /// # Errors
    /// XX001 if one is damaged.
    pub fn list(catalog: &TenantCatalog, table: Option<TableId>) -> Result<Vec<TablePolicy<'_>>> {
        let stored: Vec<_> = match table {
            Some(table) => catalog.definitions.list_subject(Policy::KIND, table.0).collect(),
            None => catalog.definitions.list_kind(Policy::KIND).collect(),
        };
        let mut all = Vec::with_capacity(stored.len());
        for definition in stored {
            let Some(table) = catalog.table(TableId(definition.subject)) else { continue };
            all.push(TablePolicy {
                id: definition.id,
                name: &definition.name,
                table,
                policy: decode_value(&definition.value)?,
            });
        }
        Ok(all)
    }

    pub fn name_kind(&self) -> &'static str {
        if self.permissive { "PERMISSIVE" } else { "RESTRICTIVE" }
    }

    /// USING and WITH CHECK, as far as it has them.
    pub fn list_predicates(&self) -> impl Iterator<Item = &Predicate> {
        self.using.iter().chain(&self.check)
    }

    pub(crate) fn binds(&self, identity: &Identity, command: Command) -> bool {
        (self.command == Command::All || self.command == command)
            && self.roles.iter().any(|role| *role == PUBLIC || identity.roles.contains(&RoleId(*role)))
    }
}

/// The switches of a table. Its subject is the table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowSecurity {
    pub enabled: bool,
    /// Policies bind the table's owner too.
    pub forced: bool,
}

impl Stored for RowSecurity {
    const KIND: &'static str = "row security";
    const IS_RESTORED: bool = true;
}

impl RowSecurity {
    /// The switches of a table. Both count as on if they cannot be read.
    pub fn of(catalog: &TenantCatalog, table: u32) -> RowSecurity {
        let found = RowSecurity::find(&catalog.definitions, table, "");
        found.map_or(RowSecurity { enabled: true, forced: true }, Option::unwrap_or_default)
    }
}

/// The options of a view, as far as they were given. Its subject is the view.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewSecurity {
    pub barrier: Option<bool>,
    pub invoker: Option<bool>,
    /// WITH CASCADED or LOCAL CHECK OPTION. It is only shown, since a view refuses every write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_cascades: Option<bool>,
}

impl Stored for ViewSecurity {
    const KIND: &'static str = "view security";
    const IS_RESTORED: bool = true;
}

impl ViewSecurity {
    /// # Errors
    /// XX001 if the definition is damaged.
    pub fn of(catalog: &TenantCatalog, view: u32) -> Result<ViewSecurity> {
        Ok(ViewSecurity::find(&catalog.definitions, view, "")?.unwrap_or_default())
    }

    /// These options in addition. One without a value is true.
    ///
    /// # Errors
    /// 22023 for an unknown name or value.
    pub fn with_options(mut self, options: &[(String, Option<String>)]) -> Result<ViewSecurity> {
        let invalid = |message| Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
        for (name, value) in options {
            let value = value.as_deref().unwrap_or("true");
            let option = match name.as_str() {
                "security_barrier" => &mut self.barrier,
                "security_invoker" => &mut self.invoker,
                "check_option" => {
                    self.check_cascades = Some(match value.to_ascii_lowercase().as_str() {
                        "cascaded" => true,
                        "local" => false,
                        _ => return Err(invalid(format!("invalid value for enum option \"{name}\": {value}"))),
                    });
                    continue;
                }
                _ => return Err(invalid(format!("unrecognized parameter \"{name}\""))),
            };
            *option = Some(match value.to_ascii_lowercase().as_str() {
                "true" | "t" | "on" | "yes" | "y" | "1" => true,
                "false" | "f" | "off" | "no" | "n" | "0" => false,
                _ => return Err(invalid(format!("invalid value for boolean option \"{name}\": {value}"))),
            });
        }
        Ok(self)
    }

    /// The operation that makes them the options of a view, if one is needed.
    pub fn store(&self, catalog: &TenantCatalog, view: u32) -> Option<Op> {
        store_unless(self, *self == ViewSecurity::default(), &catalog.definitions, view)
    }

    pub fn is_barrier(&self) -> bool {
        self.barrier == Some(true)
    }

    pub fn is_invoker(&self) -> bool {
        self.invoker == Some(true)
    }

    /// The options as `pg_class.reloptions` has them.
    pub fn list_options(&self) -> Vec<String> {
        let options = [("security_barrier", self.barrier), ("security_invoker", self.invoker)];
        let switches = options.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?)));
        switches.chain(self.name_check_option().map(|name| format!("check_option={name}"))).collect()
    }

    pub fn name_check_option(&self) -> Option<&'static str> {
        self.check_cascades.map(|cascades| if cascades { "cascaded" } else { "local" })
    }
}

/// The attribute BYPASSRLS. Its subject is the role, and it is stored in the catalog that has the role.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Bypass {}

impl Stored for Bypass {
    const KIND: &'static str = "row security bypass";
    const IS_RESTORED: bool = true;
}

/// The operation that stores a subject's only definition of its kind, or removes it if it `is_default`.
pub fn store_unless<T: Stored>(value: &T, is_default: bool, definitions: &Definitions, subject: u32) -> Option<Op> {
    match is_default {
        true => definitions.get(T::KIND, subject, "").map(|old| Op::DropDefinition(old.id)),
        false => Some(value.put(definitions, subject, "")),
    }
}

/// Whether a role has BYPASSRLS. Members do not inherit it.
pub fn has_bypass(meta: &MetaCatalog, catalog: &TenantCatalog, role: RoleId) -> bool {
    let definitions = if role.is_operator() { &meta.definitions } else { &catalog.definitions };
    definitions.get(Bypass::KIND, role.0, "").is_some()
}

/// Whether a role may alter a table with this owner.
pub fn is_owner(identity: &Identity, owner: RoleId) -> bool {
    identity.superuser || identity.owner || identity.roles.contains(&owner)
}

/// Whether the policies of a table bind a role.
pub fn is_active(ctx: &QueryContext, table: &TableDef, identity: &Identity) -> bool {
    let security = RowSecurity::of(&ctx.snapshot.catalog, table.id.0);
    security.enabled
        && !identity.superuser
        && (security.forced || !is_owner(identity, table.owner))
        && !has_bypass(&ctx.meta, &ctx.snapshot.catalog, identity.role)
}

/// Which version of a row a condition is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Row {
    Existing,
    New,
}

/// A row meets it if one of the alternatives is true, and so never if there is none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    /// The name of a restrictive policy; none for the permissive policies together.
    pub policy: Option<String>,
    pub alternatives: Vec<Predicate>,
}

/// The conditions that a row must meet for a command of a role. There is none if the role is not bound.
///
/// # Errors
/// 42501 if the role is bound and `row_security` is off.
pub fn list_conditions(
    ctx: &QueryContext,
    table: &TableDef,
    identity: &Identity,
    command: Command,
    row: Row,
) -> Result<Vec<Condition>> {
    if !is_active(ctx, table, identity) {
        return Ok(Vec::new());
    }
    if ctx.settings.get("row_security") == Some("off") {
        let error =
            privilege(&format!("query would be affected by row-level security policy for table \"{}\"", table.name));
        let hint = "To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.";
        return Err(if is_owner(identity, table.owner) { error.hint(hint) } else { error });
    }
    let mut conditions = vec![Condition { policy: None, alternatives: Vec::new() }];
    for TablePolicy { name, policy, .. } in Policy::list(&ctx.snapshot.catalog, Some(table.id))? {
        if !policy.binds(identity, command) {
            continue;
        }
        let is_checked = row == Row::New && command != Command::Select;
        let Some(predicate) = policy.check.filter(|_| is_checked).or(policy.using) else { continue };
        match policy.permissive {
            true => conditions[0].alternatives.push(predicate),
            false => conditions.push(Condition { policy: Some(name.to_owned()), alternatives: vec![predicate] }),
        }
    }
    if conditions[0].alternatives.is_empty() {
        conditions.truncate(1);
    }
    Ok(conditions)
}
