//! Declarative partitions: how they are stored, and which rows belong to one.
//!
//! The root of a tree stores all its rows. A partition is a table without rows of its own, which stands for the root's rows that
//! meet its [constraint](build_constraint). A query on the root therefore runs as on any other table.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::definition::PARTITION_KIND;
use sightline_storage::catalog::{IndexDef, IndexKey, TableDef, TenantCatalog};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::privileges::privilege;
use sightline_types::sql_type::SqlType;

use crate::masking::{list_masked, list_protected};
use crate::protect::Readers;
use crate::protect::policy::{self, RowSecurity};
use crate::query::QueryContext;
use crate::stored::{Stored, decode_value};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Strategy {
    Range,
    List,
    Hash,
}

impl Strategy {
    pub fn name(self) -> &'static str {
        match self {
            Strategy::Range => "range",
            Strategy::List => "list",
            Strategy::Hash => "hash",
        }
    }
}

/// One part of a partition key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeyPart {
    /// The ID of a column of the partitioned table.
    Column(u16),
    /// SQL text over its columns, and the OID of the result's type.
    Expression { sql: String, type_oid: u32 },
}

/// The key of a partitioned table, which is its subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionKey {
    pub strategy: Strategy,
    pub parts: Vec<KeyPart>,
    /// The table's `partition_by` follows its partitions, since the user gave none.
    pub derives_layout: bool,
    /// The OID of each part's collation; empty if all have the default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub collations: Vec<Option<u32>>,
}

impl Stored for PartitionKey {
    const KIND: &'static str = "partition key";
    const IS_RESTORED: bool = true;
}

/// One column of a range bound. Values are in ISO text form, in UTC.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Limit<T = String> {
    Min,
    Value(T),
    Max,
}

/// The bound of a partition, which is its subject. The definition's name is the OID of the parent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Bound {
    Default,
    Range { from: Vec<Limit>, to: Vec<Limit> },
    List(Vec<Option<String>>),
    Hash { modulus: u32, remainder: u32 },
}

impl Stored for Bound {
    const KIND: &'static str = PARTITION_KIND;
    const IS_RESTORED: bool = true;
}

impl Bound {
    /// The bound of a table, if it is a partition.
    ///
    /// # Errors
    /// XX001 if the definition is damaged.
    pub fn of(catalog: &TenantCatalog, table: TableId) -> Result<Option<Bound>> {
        catalog.definitions.list_subject(PARTITION_KIND, table.0).next().map(|def| decode_value(&def.value)).transpose()
    }
}

impl KeyPart {
    pub fn find_type(&self, table: &TableDef) -> SqlType {
        let found = match self {
            KeyPart::Column(id) => table.column_by_id(ColumnId(*id)).map(|column| column.ty.clone()),
            KeyPart::Expression { type_oid, .. } => SqlType::from_oid(*type_oid),
        };
        found.unwrap_or(SqlType::Unknown)
    }
}

impl PartitionKey {
    /// The key of a table, if it is partitioned.
    ///
    /// # Errors
    /// XX001 if the definition is damaged.
    pub fn of(catalog: &TenantCatalog, table: TableId) -> Result<Option<PartitionKey>> {
        PartitionKey::find(&catalog.definitions, table.0, "")
    }

    pub fn find_collation(&self, part: usize) -> Option<u32> {
        self.collations.get(part).copied().flatten()
    }

    /// Whether values of this type are hashed as text: padding must not count, and a dump renumbers the labels of an enum.
    pub fn hashes_text(&self, ty: &SqlType) -> bool {
        self.strategy == Strategy::Hash && matches!(ty.base(), SqlType::Char(_) | SqlType::Enum(_))
    }

    /// The SQL of each value that places a row.
    pub fn list_values(&self, table: &TableDef) -> Vec<String> {
        let write = |part: &KeyPart| {
            let value = match part {
                KeyPart::Column(id) => ident(table.column_by_id(ColumnId(*id)).map_or("", |column| &column.name)),
                KeyPart::Expression { sql, .. } => format!("({sql})"),
            };
            if self.hashes_text(&part.find_type(table)) { format!("{value}::text") } else { value }
        };
        self.parts.iter().map(write).collect()
    }

    /// The condition, never NULL, under which a row of `table` is within a bound. Only a default needs its `siblings`.
    pub fn build_condition(&self, table: &TableDef, bound: &Bound, siblings: &[Partition]) -> String {
        let keys = self.list_values(table);
        match bound {
            Bound::Default => {
                let others = merge_bounds(siblings);
                let others = others.iter().map(|other| format!("({})", self.build_condition(table, other, &[])));
                let others = others.collect::<Vec<_>>();
                if others.is_empty() { "true".to_owned() } else { format!("NOT ({})", others.join(" OR ")) }
            }
            Bound::Range { from, to } => {
                let present = keys.iter().map(|key| format!("{key} IS NOT NULL"));
                let within = [compare_to_limits(&keys, from, true), compare_to_limits(&keys, to, false)];
                present.chain(within.into_iter().filter(|term| term != "true")).collect::<Vec<_>>().join(" AND ")
            }
            Bound::List(values) => {
                let key = keys.concat();
                let listed = values.iter().flatten().map(|value| quote_value(value)).collect::<Vec<_>>().join(", ");
                match (listed.is_empty(), values.contains(&None)) {
                    (true, _) => format!("{key} IS NULL"),
                    (false, true) => format!("{key} IS NULL OR {key} IN ({listed})"),
                    (false, false) => format!("{key} IS NOT NULL AND {key} IN ({listed})"),
                }
            }
            Bound::Hash { modulus, remainder } => {
                format!("satisfies_hash_partition('{}'::oid, {modulus}, {remainder}, {})", table.id, keys.join(", "))
            }
        }
    }
}

/// The keys are at or above a lower bound, or below an upper one.
fn compare_to_limits(keys: &[String], limits: &[Limit], is_lower: bool) -> String {
    let (Some((key, other_keys)), Some((limit, other_limits))) = (keys.split_first(), limits.split_first()) else {
        return is_lower.to_string();
    };
    let Limit::Value(value) = limit else { return ((*limit == Limit::Min) == is_lower).to_string() };
    let (value, sign) = (quote_value(value), if is_lower { ">" } else { "<" });
    match compare_to_limits(other_keys, other_limits, is_lower).as_str() {
        "true" => format!("{key} {sign}= {value}"),
        "false" => format!("{key} {sign} {value}"),
        rest => format!("({key} {sign} {value} OR ({key} = {value} AND {rest}))"),
    }
}

/// The values of all partitions but the default, in few bounds: one list, or ranges without their shared ends.
fn merge_bounds(partitions: &[Partition]) -> Vec<Bound> {
    let (mut values, mut ranges) = (Vec::new(), BTreeMap::<&Vec<Limit>, &Vec<Limit>>::new());
    for partition in partitions {
        match &partition.bound {
            Bound::List(listed) => values.extend(listed.iter().cloned()),
            Bound::Range { from, to } => ranges.extend([(from, to)]),
            Bound::Default | Bound::Hash { .. } => {}
        }
    }
    let ends = ranges.values().copied().collect::<BTreeSet<_>>();
    let extend = |from: &Vec<Limit>| {
        let last = std::iter::successors(Some(from), |end| ranges.get(*end).copied()).last().unwrap_or(from);
        Bound::Range { from: from.clone(), to: last.clone() }
    };
    let merged = ranges.keys().copied().filter(|from| !ends.contains(*from)).map(extend);
    merged.chain((!values.is_empty()).then_some(Bound::List(values))).collect()
}

/// A value of a bound as an untyped literal.
pub fn quote_value(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// A partition and its bound.
#[derive(Clone, Debug)]
pub struct Partition {
    pub table: Arc<TableDef>,
    pub bound: Bound,
}

pub fn is_partitioned(catalog: &TenantCatalog, table: TableId) -> bool {
    catalog.definitions.get(PartitionKey::KIND, table.0, "").is_some()
}

pub fn is_partition(catalog: &TenantCatalog, table: TableId) -> bool {
    catalog.find_parent(table).is_some()
}

/// Whether a table is partitioned or a partition.
pub fn is_in_tree(catalog: &TenantCatalog, table: TableId) -> bool {
    is_partitioned(catalog, table) || is_partition(catalog, table)
}

/// The table of which one is a partition.
pub fn find_parent(snapshot: &TenantSnapshot, table: TableId) -> Option<&Arc<TableDef>> {
    snapshot.tables.get(&snapshot.catalog.find_parent(table)?).map(|parent| &parent.def)
}

/// The parent of a table, its parent, and so on.
pub fn list_ancestors(snapshot: &TenantSnapshot, table: TableId) -> impl Iterator<Item = &Arc<TableDef>> {
    std::iter::successors(find_parent(snapshot, table), move |parent| find_parent(snapshot, parent.id))
}

/// The table that stores the rows of one: itself, unless it is a partition.
pub fn find_root<'a>(snapshot: &'a TenantSnapshot, table: &'a Arc<TableDef>) -> &'a Arc<TableDef> {
    list_ancestors(snapshot, table.id).last().unwrap_or(table)
}

/// The direct partitions of a table, by OID.
///
/// # Errors
/// XX001 if a definition is damaged.
pub fn list_partitions(snapshot: &TenantSnapshot, parent: TableId) -> Result<Vec<Partition>> {
    if !is_partitioned(&snapshot.catalog, parent) {
        return Ok(Vec::new());
    }
    let (name, mut partitions) = (parent.to_string(), Vec::new());
    for definition in snapshot.catalog.definitions.list_kind(PARTITION_KIND).filter(|def| def.name == name) {
        if let Some(table) = snapshot.tables.get(&TableId(definition.subject)) {
            partitions.push(Partition { table: table.def.clone(), bound: decode_value(&definition.value)? });
        }
    }
    Ok(partitions)
}

/// All partitions below a table, level by level.
///
/// # Errors
/// XX001 if a definition is damaged.
pub fn list_descendants(snapshot: &TenantSnapshot, table: TableId) -> Result<Vec<Partition>> {
    let (mut all, mut next) = (list_partitions(snapshot, table)?, 0);
    while let Some(id) = all.get(next).map(|partition| partition.table.id) {
        all.extend(list_partitions(snapshot, id)?);
        next += 1;
    }
    Ok(all)
}

/// The condition under which a row of the root belongs to a partition, as SQL over its columns. It is never NULL.
///
/// # Errors
/// XX001 if a definition is damaged.
pub fn build_constraint(snapshot: &TenantSnapshot, partition: TableId) -> Result<String> {
    let (mut conditions, mut child) = (Vec::new(), partition);
    for parent in list_ancestors(snapshot, partition) {
        let found = PartitionKey::of(&snapshot.catalog, parent.id)?.zip(Bound::of(&snapshot.catalog, child)?);
        let (key, bound) = found.ok_or_else(|| Error::internal("the parent of a partition has no key"))?;
        let siblings = if bound == Bound::Default { list_partitions(snapshot, parent.id)? } else { Vec::new() };
        conditions.insert(0, format!("({})", key.build_condition(parent, &bound, &siblings)));
        child = parent.id;
    }
    Ok(if conditions.is_empty() { "true".to_owned() } else { conditions.join(" AND ") })
}

/// Whether two indexes of a table and its partition have the same definition.
pub fn is_same_index((parent, above): (&TableDef, &IndexDef), (child, below): (&TableDef, &IndexDef)) -> bool {
    let describe = |table: &TableDef, index: &IndexDef| {
        let name = |id: &ColumnId| table.column_by_id(*id).map(|column| column.name.clone());
        let keys = index.columns.iter().map(|column| match &column.key {
            IndexKey::Column(id) => (name(id), column.descending, column.opclass.clone()),
            IndexKey::Expression { sql, .. } => (Some(format!("({sql})")), column.descending, column.opclass.clone()),
        });
        (keys.collect::<Vec<_>>(), index.include.iter().map(name).collect::<Vec<_>>())
    };
    (above.unique, above.nulls_not_distinct) == (below.unique, below.nulls_not_distinct)
        && (above.deferrable, above.deferred) == (below.deferrable, below.deferred)
        && (&above.method, &above.predicate) == (&below.method, &below.predicate)
        && (above.constraint.is_none() || below.constraint.is_some())
        && describe(parent, above) == describe(child, below)
}

/// For each index of a table, the position of its partition's index that is attached to it: the first free one with the same
/// definition.
pub fn match_indexes(parent: &TableDef, child: &TableDef) -> Vec<Option<usize>> {
    let mut matches = vec![None; parent.indexes.len()];
    // Constraints choose first, since only the index of a constraint fits them.
    let mut order = (0..parent.indexes.len()).collect::<Vec<_>>();
    order.sort_by_key(|n| parent.indexes[*n].constraint.is_none());
    for n in order {
        let fits = |at: &usize| {
            !matches.contains(&Some(*at)) && is_same_index((parent, &parent.indexes[n]), (child, &child.indexes[*at]))
        };
        matches[n] = (0..child.indexes.len()).find(fits);
    }
    matches
}

/// The index of the parent to which an index of a partition is attached.
pub fn find_parent_index<'a>(
    snapshot: &'a TenantSnapshot,
    table: &TableDef,
    index: &IndexDef,
) -> Option<(&'a TableDef, &'a IndexDef)> {
    let parent = find_parent(snapshot, table.id)?;
    let at = table.indexes.iter().position(|own| own.id == index.id)?;
    let position = match_indexes(parent, table).iter().position(|found| *found == Some(at))?;
    Some((parent.as_ref(), &parent.indexes[position]))
}

/// Refuses a partition to readers from whom a table above it hides rows or values. Its own policies replace those above, and so does
/// a column's own mask.
///
/// # Errors
/// 42501.
pub fn check_readable(ctx: &QueryContext, table: &TableDef, readers: &Readers) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let (mut below, mut filtered, masked) = (table, readers.list_filtered(), readers.list_masked());
    let mut covered = Vec::new();
    for above in list_ancestors(&ctx.snapshot, table.id) {
        filtered.retain(|_| !RowSecurity::of(catalog, below.id.0).enabled);
        covered.extend(list_protected(catalog, below).iter().filter_map(|id| below.column_by_id(*id)).map(|c| &c.name));
        let is_open = |id: &ColumnId| above.column_by_id(*id).is_some_and(|column| !covered.contains(&&column.name));
        if filtered.iter().any(|reader| policy::is_active(ctx, above, reader))
            || masked.iter().any(|reader| list_masked(ctx, above, reader).iter().any(is_open))
        {
            return Err(privilege(&format!("permission denied for table {}", table.name))
                .detail(format!("It is a partition of \"{}\", which has row policies or masks.", above.name))
                .hint("Use the partitioned table, or give the partition policies and masks of its own."));
        }
        below = above;
    }
    Ok(())
}
