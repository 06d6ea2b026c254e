//! Finds the partition of each row that is written. The rows all go to the root, so this only decides whether they may be
//! stored, and which partitions' own constraints apply.

use std::cmp::Ordering;
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::{Arc, Weak};

use arrow::array::{Array, ArrayRef, BinaryArray, RecordBatch, UInt32Array};
use arrow::compute::take_record_batch;
use arrow::datatypes::{Field, SchemaRef};
use datafusion::common::DFSchema;
use datafusion::logical_expr::ExprSchemable;
use datafusion::physical_plan::PhysicalExpr;
use parking_lot::Mutex;
use sightline_context::collation::Collation;
use sightline_context::error::from_datafusion;
use sightline_context::partition::{
    Bound, KeyPart, Limit, Partition, PartitionKey, Strategy, build_constraint, find_parent, find_root, is_in_tree,
    is_partitioned, list_ancestors, list_partitions, match_indexes,
};
use sightline_context::query::QueryContext;
use sightline_functions::comparable::{comparable, ordered_bytes};
use sightline_functions::postgres::partition_hash::hash_partition_keys;
use sightline_functions::text::collation::{Collator, Folding, Purpose};
use sightline_plan::{assignment_cast, compile, plan_table_expr};
use sightline_storage::catalog::{IndexDef, IndexKey, TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser;
use sightline_types::codec::Style;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::sql_type::SqlType;

use super::shape::{evaluated, in_type};

/// How many decoded trees a node keeps.
const TREES_MAX: usize = 64;

/// A range bound whose values compare as bytes.
pub(crate) type Limits = Vec<Limit<Vec<u8>>>;

/// Reads stored values of a bound.
pub(crate) fn parse_values<'a>(ty: &SqlType, texts: impl IntoIterator<Item = &'a String>) -> Result<ArrayRef> {
    let (mut builder, style) = (ColumnBuilder::new(ty.base()), Style::default());
    texts.into_iter().try_for_each(|text| builder.append_text(text, &style))?;
    builder.finish()
}

/// The partitions of one table, ready for lookups. Numbers are positions in `partitions`.
pub(crate) struct Level {
    pub(crate) table: Arc<TableDef>,
    pub(crate) key: PartitionKey,
    pub(crate) types: Vec<SqlType>,
    /// For each part of a range key that has the order of a language.
    collators: Vec<Option<Collator>>,
    pub(crate) partitions: Vec<Partition>,
    default: Option<usize>,
    /// In ascending order.
    ranges: Vec<(Limits, Limits, usize)>,
    values: HashMap<Vec<u8>, usize>,
    null: Option<usize>,
    /// By modulus and remainder.
    remainders: BTreeMap<u32, BTreeMap<u32, usize>>,
}

impl Level {
    /// None if the table is not partitioned.
    ///
    /// # Errors
    /// XX001 if a definition is damaged; 22P02 if a bound is no longer a value of its type.
    pub(crate) fn load(snapshot: &TenantSnapshot, table: &Arc<TableDef>) -> Result<Option<Level>> {
        let Some(key) = PartitionKey::of(&snapshot.catalog, table.id)? else { return Ok(None) };
        let partitions = list_partitions(snapshot, table.id)?;
        let open_collator = |part| match key.find_collation(part) {
            Some(oid) if key.strategy == Strategy::Range => Collation::get(&snapshot.catalog, oid)?.open_collator(),
            _ => Ok(None),
        };
        let mut level = Level {
            table: table.clone(),
            types: key.parts.iter().map(|part| part.find_type(table)).collect(),
            collators: (0..key.parts.len()).map(open_collator).collect::<Result<_>>()?,
            key,
            partitions: Vec::new(),
            default: None,
            ranges: Vec::new(),
            values: HashMap::new(),
            null: None,
            remainders: BTreeMap::new(),
        };
        for (n, partition) in partitions.iter().enumerate() {
            match &partition.bound {
                Bound::Default => level.default = Some(n),
                Bound::Range { from, to } => {
                    let range = (level.encode_limits(from)?, level.encode_limits(to)?, n);
                    level.ranges.push(range);
                }
                Bound::List(listed) => {
                    let encoded = level.encode_list(listed)?;
                    level.values.extend(encoded.iter().flatten().map(|value| (value.to_vec(), n)));
                    level.null = level.null.or(listed.contains(&None).then_some(n));
                }
                Bound::Hash { modulus, remainder } => {
                    level.remainders.entry(*modulus).or_default().insert(*remainder, n);
                }
            }
        }
        level.ranges.sort();
        level.partitions = partitions;
        Ok(Some(level))
    }

    /// The values of one part of the key, as bytes in their order.
    fn encode_values(&self, part: usize, values: &ArrayRef) -> Result<BinaryArray> {
        let field = self.types[part].base().field("key", true);
        let Some(collator) = &self.collators[part] else {
            return ordered_bytes(values, &field).map_err(from_datafusion);
        };
        let keys =
            comparable(values, &field).and_then(|texts| collator.encode_keys(&texts, Folding::None, Purpose::Compare));
        keys.and_then(|keys| ordered_bytes(&keys, &Field::new("key", keys.data_type().clone(), true)))
            .map_err(from_datafusion)
    }

    pub(crate) fn encode_limits(&self, limits: &[Limit]) -> Result<Limits> {
        let encode = |(part, (limit, ty)): (usize, (&Limit, &SqlType))| {
            Ok(match limit {
                Limit::Min => Limit::Min,
                Limit::Value(text) => {
                    Limit::Value(self.encode_values(part, &parse_values(ty, [text])?)?.value(0).to_vec())
                }
                Limit::Max => Limit::Max,
            })
        };
        limits.iter().zip(&self.types).enumerate().map(encode).collect()
    }

    fn encode_list(&self, listed: &[Option<String>]) -> Result<BinaryArray> {
        self.encode_values(0, &parse_values(&self.types[0], listed.iter().flatten())?)
    }

    pub(crate) fn find_default(&self) -> Option<&Partition> {
        self.default.map(|n| &self.partitions[n])
    }

    /// The partition that has one of the values of a new bound.
    pub(crate) fn find_overlap(&self, bound: &Bound) -> Result<Option<&Partition>> {
        let found = match bound {
            Bound::Default => self.default,
            Bound::Range { from, to } => {
                let (from, to) = (self.encode_limits(from)?, self.encode_limits(to)?);
                self.ranges.iter().find(|(lower, upper, _)| from < *upper && *lower < to).map(|(.., n)| *n)
            }
            Bound::List(listed) => {
                let taken =
                    self.encode_list(listed)?.iter().flatten().find_map(|value| self.values.get(value).copied());
                taken.or(self.null.filter(|_| listed.contains(&None)))
            }
            Bound::Hash { modulus, remainder } => self.remainders.iter().find_map(|(other, remainders)| {
                let smaller = modulus.min(other);
                remainders.iter().find(|(theirs, _)| *theirs % smaller == remainder % smaller).map(|(_, n)| *n)
            }),
        };
        Ok(found.map(|n| &self.partitions[n]))
    }

    /// The partition of each row, given the values of its key.
    fn assign(&self, keys: &[ArrayRef], rows: usize) -> Result<Vec<Option<usize>>> {
        if self.key.strategy == Strategy::Hash {
            let find = |hash: u64| {
                let mut moduli = self.remainders.iter();
                moduli.find_map(|(modulus, remainders)| remainders.get(&((hash % u64::from(*modulus)) as u32)).copied())
            };
            return Ok(hash_partition_keys(keys, rows).map_err(from_datafusion)?.into_iter().map(find).collect());
        }
        let keys =
            keys.iter().enumerate().map(|(part, key)| self.encode_values(part, key)).collect::<Result<Vec<_>>>()?;
        let find = |row: usize| match self.key.strategy {
            _ if keys.iter().any(|key| key.is_null(row)) => self.null,
            Strategy::List => self.values.get(keys[0].value(row)).copied(),
            Strategy::Range | Strategy::Hash => {
                let at = self.ranges.partition_point(|(_, upper, _)| compare_row(upper, &keys, row).is_le());
                self.ranges.get(at).filter(|(lower, ..)| compare_row(lower, &keys, row).is_le()).map(|(.., n)| *n)
            }
        };
        Ok((0..rows).map(|row| find(row).or(self.default)).collect())
    }
}

/// Compares a bound with the key of a row.
fn compare_row(limits: &[Limit<Vec<u8>>], keys: &[BinaryArray], row: usize) -> Ordering {
    let mut orders = limits.iter().zip(keys).map(|(limit, key)| match limit {
        Limit::Min => Ordering::Less,
        Limit::Value(value) => value.as_slice().cmp(key.value(row)),
        Limit::Max => Ordering::Greater,
    });
    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

/// A root and all that is below it.
struct Tree {
    levels: HashMap<TableId, Level>,
    /// Unique indexes that a partition has without its parent, each as a partial index of the root.
    local_keys: Vec<(TableId, IndexDef)>,
}

/// The trees that were written to last, by catalog and root.
#[derive(Default)]
pub(crate) struct TreeCache(Mutex<VecDeque<CachedTree>>);

type CachedTree = (Weak<TenantCatalog>, TableId, Arc<Tree>);

impl Tree {
    fn find(ctx: &QueryContext, root: &Arc<TableDef>) -> Result<Arc<Tree>> {
        let (cache, catalog) = (&ctx.database.extension::<TreeCache>().0, Arc::downgrade(&ctx.snapshot.catalog));
        if let Some((.., tree)) = cache.lock().iter().find(|(of, id, _)| of.ptr_eq(&catalog) && *id == root.id) {
            return Ok(tree.clone());
        }
        let tree = Arc::new(Tree::load(&ctx.snapshot, root)?);
        let mut cache = cache.lock();
        cache.retain(|(of, ..)| of.strong_count() > 0);
        cache.truncate(TREES_MAX - 1);
        cache.push_front((catalog, root.id, tree.clone()));
        Ok(tree)
    }

    fn load(snapshot: &TenantSnapshot, root: &Arc<TableDef>) -> Result<Tree> {
        let (mut tree, mut pending) = (Tree { levels: HashMap::new(), local_keys: Vec::new() }, vec![root.clone()]);
        while let Some(table) = pending.pop() {
            if let Some(parent) = find_parent(snapshot, table.id) {
                let attached = match_indexes(parent, &table);
                for (at, index) in table.indexes.iter().enumerate() {
                    if index.unique && !attached.contains(&Some(at)) {
                        let constraint = build_constraint(snapshot, table.id)?;
                        let own = index.predicate.iter().map(|predicate| format!(" AND ({predicate})"));
                        let predicate = Some(std::iter::once(constraint).chain(own).collect());
                        tree.local_keys.push((table.id, IndexDef { predicate, ..move_index(index, &table, root) }));
                    }
                }
            }
            if let Some(level) = Level::load(snapshot, &table)? {
                pending.extend(level.partitions.iter().map(|partition| partition.table.clone()));
                tree.levels.insert(table.id, level);
            }
        }
        Ok(tree)
    }
}

/// An index of one table over the columns of the same names in another.
pub(crate) fn move_index(index: &IndexDef, from: &TableDef, to: &TableDef) -> IndexDef {
    let mut moved = index.clone();
    let keys = moved.columns.iter_mut().filter_map(|column| match &mut column.key {
        IndexKey::Column(id) => Some(id),
        IndexKey::Expression { .. } => None,
    });
    keys.chain(&mut moved.include).for_each(|id| *id = move_column(*id, from, to));
    moved
}

pub(crate) fn move_column(id: ColumnId, from: &TableDef, to: &TableDef) -> ColumnId {
    from.column_by_id(id).and_then(|column| to.column(&column.name)).map_or(id, |column| column.id)
}

/// Rows of one table of a tree in the columns of another.
pub(crate) fn reorder_columns(rows: &RecordBatch, schema: SchemaRef) -> Result<RecordBatch> {
    let given = rows.schema();
    let columns = schema.fields().iter().map(|field| Ok(rows.column(given.index_of(field.name())?).clone()));
    let columns = columns.collect::<Result<Vec<_>>>()?;
    Ok(RecordBatch::try_new(schema, columns)?)
}

/// Where rows belong.
pub(super) enum Routing {
    /// Each leaf partition with its rows.
    Leaves(Vec<(Arc<TableDef>, RecordBatch)>),
    /// This row is outside the partition that it was written to.
    Outside(usize),
    /// This table has no partition for a row with these values of this key.
    Unplaced(Arc<TableDef>, Vec<KeyPart>, Vec<(ArrayRef, SqlType)>),
}

/// Routes the rows that one statement writes to a table of a tree.
pub(super) struct Router {
    ctx: Arc<QueryContext>,
    table: Arc<TableDef>,
    tree: Arc<Tree>,
    /// Key expressions, by table and position.
    compiled: Mutex<HashMap<(TableId, usize), Arc<dyn PhysicalExpr>>>,
}

impl Router {
    /// None if the table is neither partitioned nor a partition.
    pub(super) fn new(ctx: &Arc<QueryContext>, table: &Arc<TableDef>) -> Result<Option<Router>> {
        if !is_in_tree(&ctx.snapshot.catalog, table.id) {
            return Ok(None);
        }
        let tree = Tree::find(ctx, find_root(&ctx.snapshot, table))?;
        Ok(Some(Router { ctx: ctx.clone(), table: table.clone(), tree, compiled: Mutex::default() }))
    }

    /// `rows` have the columns of the table.
    pub(super) fn route(&self, rows: &RecordBatch) -> Result<Routing> {
        let mut child = self.table.id;
        for parent in list_ancestors(&self.ctx.snapshot, child) {
            let level = self.tree.levels.get(&parent.id).ok_or_else(|| Error::internal("a parent without a key"))?;
            let assigned = level.assign(&self.evaluate_key(level, rows)?, rows.num_rows())?;
            if let Some(row) = assigned.iter().position(|n| n.is_none_or(|n| level.partitions[n].table.id != child)) {
                return Ok(Routing::Outside(row));
            }
            child = parent.id;
        }
        let (mut leaves, mut pending) = (Vec::new(), vec![(self.table.clone(), rows.clone())]);
        while let Some((table, rows)) = pending.pop() {
            let Some(level) = self.tree.levels.get(&table.id) else {
                leaves.push((table, rows));
                continue;
            };
            let (keys, mut groups) = (self.evaluate_key(level, &rows)?, BTreeMap::<usize, Vec<u32>>::new());
            for (row, found) in (0_u32..).zip(level.assign(&keys, rows.num_rows())?) {
                let Some(n) = found else {
                    let values = keys.iter().map(|key| key.slice(row as usize, 1)).zip(list_value_types(level));
                    return Ok(Routing::Unplaced(table, level.key.parts.clone(), values.collect()));
                };
                groups.entry(n).or_default().push(row);
            }
            for (n, group) in groups {
                let is_all = group.len() == rows.num_rows();
                let rows = if is_all { rows.clone() } else { take_record_batch(&rows, &UInt32Array::from(group))? };
                pending.push((level.partitions[n].table.clone(), rows));
            }
        }
        Ok(Routing::Leaves(leaves))
    }

    fn evaluate_key(&self, level: &Level, rows: &RecordBatch) -> Result<Vec<ArrayRef>> {
        let mut keys = Vec::with_capacity(level.types.len());
        for (n, (part, ty)) in level.key.parts.iter().zip(list_value_types(level)).enumerate() {
            if let KeyPart::Column(id) = part
                && let Some(column) = level.table.column_by_id(ColumnId(*id)).filter(|column| column.ty == ty)
                && let Some(values) = rows.column_by_name(&column.name)
            {
                keys.push(values.clone());
                continue;
            }
            let known = self.compiled.lock().get(&(level.table.id, n)).cloned();
            let expr = match known {
                Some(expr) => expr,
                None => {
                    let schema = DFSchema::try_from(rows.schema()).map_err(from_datafusion)?;
                    let value = parser::parse_expr(&level.key.list_values(&level.table)[n])?;
                    let planned = plan_table_expr(&self.ctx, &value, &schema, &level.table)?;
                    let from = SqlType::of_field(&planned.to_field(&schema).map_err(from_datafusion)?.1);
                    let expr = compile(&self.ctx, assignment_cast(planned, &from, &ty, "key")?, &schema)?;
                    self.compiled.lock().insert((level.table.id, n), expr.clone());
                    expr
                }
            };
            keys.push(in_type(evaluated(expr.as_ref(), rows)?, &ty.arrow())?);
        }
        Ok(keys)
    }
}

fn list_value_types(level: &Level) -> impl Iterator<Item = SqlType> {
    level.types.iter().map(|ty| if level.key.hashes_text(ty) { SqlType::Text } else { ty.clone() })
}

/// A table with the unique indexes of those partitions that `ops` may write to, if they have any of their own.
///
/// # Errors
/// Those of routing.
pub(super) fn add_local_keys(ctx: &Arc<QueryContext>, root: &Arc<TableDef>, ops: &[Op]) -> Result<Arc<TableDef>> {
    let router = if is_partitioned(&ctx.snapshot.catalog, root.id) { Router::new(ctx, root)? } else { None };
    let Some(router) = router.filter(|router| !router.tree.local_keys.is_empty()) else { return Ok(root.clone()) };
    let (mut written, mut has_parts) = (HashSet::new(), false);
    for op in ops {
        has_parts |= matches!(op, Op::AddParts { .. });
        if let Op::Append { rows, .. } = op
            && let Routing::Leaves(leaves) = router.route(rows)?
        {
            for (leaf, _) in leaves {
                written.extend(list_ancestors(&ctx.snapshot, leaf.id).map(|table| table.id).chain([leaf.id]));
            }
        }
    }
    let keys = router.tree.local_keys.iter().filter(|(table, _)| has_parts || written.contains(table));
    let mut table = TableDef::clone(root);
    table.indexes.extend(keys.map(|(_, index)| index.clone()));
    Ok(Arc::new(table))
}
