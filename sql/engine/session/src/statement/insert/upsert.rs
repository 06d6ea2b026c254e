//! INSERT … ON CONFLICT (<https://www.postgresql.org/docs/15/sql-insert.html#SQL-ON-CONFLICT>).
//!
//! 1. The rows that are proposed are made like those of any INSERT, checks included, and become a relation called
//!    `excluded` ([`TransientRelation`]).
//! 2. One join with the table finds those whose key is there. For DO UPDATE it is the query of an UPDATE … FROM excluded, and
//!    works out the new rows, too: so a million rows cost one hash join.
//! 3. What the join has not found goes in, what it has found replaces the rows that were there, all in one command.
//!
//! If another transaction has one of the keys or rows, the statement waits for it and runs again.

mod lookup;

use sightline_context::masking::{list_masked, refuse_masked};
use sightline_context::protect::policy::Command;
use sightline_integrity::changes::KeyTracker;
use sightline_plan::protect::check::{RowCheck, Subject};
use std::collections::{BTreeMap, HashSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::Int64Type;
use datafusion::execution::memory_pool::MemoryReservation;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{
    self, BinaryOperator, Expr, Ident, ObjectName, SelectItem, SetExpr, TableAlias, TableFactor,
};
use datafusion::sql::sqlparser::tokenizer::Span;
use futures::TryStreamExt;
use roaring::RoaringBitmap;
use sightline_context::error::from_datafusion;
use sightline_context::partition::{find_root, is_partition};
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::TransientRelation;
use sightline_plan::{Planned, plan_query, run as run_plan};
use sightline_scan::Places;
use sightline_storage::catalog::{IndexKey, TableDef};
use sightline_storage::keys::KeySearch;
use sightline_syntax::inspect::placeholder;
use sightline_syntax::parser::change::Change;
use sightline_syntax::parser::conflict::Conflict;
use sightline_syntax::words::{fold, ident};
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::arbiter::{Arbiter, arbiters};
use super::source_columns;
use crate::exec::write::expect::{divert_rows, finish_screen, open_screen};
use crate::exec::write::unique::{LOOKED_FOR_MAX, may_change};
use crate::exec::write::{TableWriter, Written};
use crate::statement::change::{PLACES, Target, deleted};
use crate::statement::reads::{Reads, assigned};
use crate::statement::returning::Returning;
use crate::statement::{query, table};

/// What the proposed rows are called.
const EXCLUDED: &str = "excluded";
/// The row policies that DO UPDATE is checked against.
const UPDATE_POLICIES: &[Command] = &[Command::Update, Command::Select];

/// The statement and the table it goes to.
pub(super) struct Upsert<'a> {
    pub(super) table: &'a Arc<TableDef>,
    pub(crate) insert: &'a ast::Insert,
    pub(super) conflict: Conflict<'a>,
}

/// Rows that are proposed, in the table's columns and checked, and the hold on their memory.
pub(super) type Proposed = (Vec<RecordBatch>, Option<MemoryReservation>);

impl Upsert<'_> {
    /// Writes the rows, or changes those that are there.
    ///
    /// # Errors
    /// 42P10 without a fitting index, 21000 if a row would be changed twice; 23505 for other keys; those of an UPDATE.
    pub(super) async fn run(
        &self,
        ctx: &Arc<QueryContext>,
        (mut batches, memory): Proposed,
        types: &[SqlType],
        parameters: Vec<ScalarValue>,
        returning: Option<&mut Returning>,
    ) -> Result<Written> {
        let arbiters = arbiters(self.table, &self.conflict)?;
        // Naming the columns of a key reads them.
        if Reads::new(self.table, self.table.name.clone()).conflict(&self.conflict).reads_any()
            && let Some(check) = RowCheck::new(ctx, self.table, &[Command::Select], Subject::NewRow)?
        {
            batches.iter().try_for_each(|rows| check.check(rows.columns()))?;
        }
        // As with constraints, the proposed row counts, whether or not its key is stored.
        let mut screen = open_screen(ctx, self.table)?;
        if let Some(screen) = &mut screen {
            for rows in &mut batches {
                *rows = divert_rows(screen.as_mut(), rows.clone()).await?;
            }
            batches.retain(|rows| rows.num_rows() > 0);
        }
        let given = Arc::new(TransientRelation::numbered(self.table, batches, memory)?);
        let (ctx, name) = ctx.with_given(given.clone());
        let held = Held { upsert: self, ctx: &ctx, given: &given, name };
        let written = match self.conflict.assignments {
            Some(_) => held.update(only(&arbiters)?, types, parameters, returning).await?,
            None => held.leave(&arbiters, returning).await?,
        };
        finish_screen(&ctx, screen, written).await
    }

    /// Finds what is wrong with the statement before any row is made, which would draw numbers of sequences.
    ///
    /// # Errors
    /// 42P10, 42704, 428C9 and others of an UPDATE.
    pub(super) fn check(&self, ctx: &Arc<QueryContext>) -> Result<()> {
        match self.conflict.assignments {
            Some(_) => self.described(ctx).map(drop),
            None => arbiters(self.table, &self.conflict).map(drop),
        }
    }

    /// The types of the parameters behind ON CONFLICT, beside those that are known.
    ///
    /// # Errors
    /// As for [`run`](Upsert::run).
    pub(crate) fn parameters(&self, ctx: &Arc<QueryContext>, known: &[Option<SqlType>]) -> Result<Vec<SqlType>> {
        let (ctx, query) = self.described(ctx)?;
        Ok(plan_query(&ctx, &query, known)?.parameters)
    }

    /// The query of DO UPDATE without rows.
    fn described(&self, ctx: &Arc<QueryContext>) -> Result<(Arc<QueryContext>, ast::Query)> {
        let arbiters = arbiters(self.table, &self.conflict)?;
        let given = Arc::new(TransientRelation::numbered(self.table, Vec::new(), None)?);
        let (ctx, name) = ctx.with_given(given.clone());
        let held = Held { upsert: self, ctx: &ctx, given: &given, name };
        let change = held.change(only(&arbiters)?, true)?;
        let query = held.changed(&Target::find(&ctx, &change)?)?;
        Ok((ctx, query))
    }
}

/// Proposed rows that are held against those of the table.
struct Held<'a> {
    upsert: &'a Upsert<'a>,
    ctx: &'a Arc<QueryContext>,
    given: &'a TransientRelation,
    /// Of the relation that has the proposed rows.
    name: String,
}

/// The keys of an arbiter among the columns of proposed rows.
struct Keys {
    search: KeySearch,
    positions: Vec<usize>,
}

impl Keys {
    /// Those of some rows, and their hashes.
    fn of(&self, rows: &RecordBatch) -> Result<(Vec<ArrayRef>, Vec<Option<u64>>)> {
        let columns = self.positions.iter().map(|at| rows.column(*at).clone()).collect::<Vec<_>>();
        let hashes = self.search.hashes(&columns)?;
        Ok((columns, hashes))
    }
}

impl Held<'_> {
    /// DO NOTHING.
    async fn leave(&self, arbiters: &[Arbiter], returning: Option<&mut Returning>) -> Result<Written> {
        let mut left = RoaringBitmap::new();
        for arbiter in arbiters {
            left |= self.found(arbiter).await?;
        }
        // Of rows with one key the first goes in; one that does not go in stands in nobody's way.
        let mut repeated: BTreeMap<u32, Vec<(usize, u32)>> = BTreeMap::new();
        for (n, arbiter) in arbiters.iter().enumerate() {
            for (number, first) in self.repeated(arbiter).await? {
                repeated.entry(number).or_default().push((n, first));
            }
        }
        let mut taken = HashSet::new();
        for (number, keys) in repeated {
            if left.contains(number) || keys.iter().any(|key| taken.contains(key)) {
                left.insert(number);
            } else {
                taken.extend(keys);
            }
        }
        let mut writer = self.writer()?;
        arbiters.iter().filter_map(|arbiter| arbiter.index.as_ref()).for_each(|index| writer.held_against(index.id));
        self.insert(&left, &mut writer, None, returning).await?;
        writer.finish().await
    }

    /// DO UPDATE.
    async fn update(
        &self,
        arbiter: &Arbiter,
        types: &[SqlType],
        parameters: Vec<ScalarValue>,
        mut returning: Option<&mut Returning>,
    ) -> Result<Written> {
        let change = self.change(arbiter, true)?;
        let target = Target::find(self.ctx, &change)?;
        let (mut writer, mut places, mut order) = (self.writer()?, target.places(self.ctx)?, Vec::new());
        // The join finds whose keys are there, and those are kept if they are not set anew.
        let set = assigned(&target.table, self.upsert.conflict.assignments.unwrap_or_default());
        if let Some(index) = arbiter.index.as_ref().filter(|index| !may_change(&target.table, index, &set)) {
            writer.held_against(index.id);
        }
        let mut keys = KeyTracker::new(self.ctx, &target.table);
        if self.may_be_there(arbiter).await? {
            self.check_conflicting(arbiter).await?;
            let query = target.add_old_keys(self.ctx, self.changed(&target)?, &keys)?;
            let rows = (query::plan(self.ctx, &query, types)?, parameters);
            order = self.replace(rows, &mut places, &mut writer, &mut keys, returning.as_deref_mut()).await?;
        }
        let changed = order.iter().copied().collect::<RoaringBitmap>();
        let found = match self.upsert.conflict.selection {
            // Rows that WHERE leaves as they are have been found as well.
            Some(_) => self.found(arbiter).await?,
            None => changed.clone(),
        };
        self.refuse_repeated(arbiter, &found, &changed).await?;
        let inserted = self.insert(&found, &mut writer, Some(&mut keys), returning.as_deref_mut()).await?;
        if let Some(returning) = returning {
            order.extend(inserted);
            returning.in_order(&order)?;
        }
        let (_, deletes, held) = deleted(find_root(&self.ctx.snapshot, &target.table), places)?;
        let mut written = writer.finish_after(deletes).await?;
        written.arrived.bytes += held;
        Ok(Written { keys: keys.finish(), ..written })
    }

    /// Refuses to update rows that the policies exclude. No expression of the statement has seen them at this point.
    async fn check_conflicting(&self, arbiter: &Arbiter) -> Result<()> {
        let table = self.upsert.table;
        let Some(check) = RowCheck::new(self.ctx, table, UPDATE_POLICIES, Subject::ConflictingRow)? else {
            return Ok(());
        };
        let change = self.change(arbiter, false)?;
        let target = self.find_all_rows(&change)?;
        let query =
            target.query_of(table.columns.iter().map(|c| SelectItem::UnnamedExpr(target.column(&c.name))).collect())?;
        let mut rows = run_plan(self.ctx, plan_query(self.ctx, &query, &[])?, Vec::new()).await?;
        while let Some(batch) = rows.try_next().await? {
            check.check(batch.columns())?;
        }
        Ok(())
    }

    /// The target without its policies and masks: a hidden row still has its key.
    fn find_all_rows<'c>(&self, change: &'c Change) -> Result<Target<'c>> {
        Ok(Target { commands: Vec::new(), ..Target::find(self.ctx, change)? })
    }

    /// Writes what replaces the rows that are there, and answers the numbers of the rows that wanted it.
    async fn replace(
        &self,
        (planned, parameters): (Planned, Vec<ScalarValue>),
        places: &mut Places,
        writer: &mut TableWriter,
        keys: &mut KeyTracker,
        mut returning: Option<&mut Returning>,
    ) -> Result<Vec<u32>> {
        let columns = source_columns(&planned);
        let width = self.upsert.table.columns.len();
        let mut order = Vec::new();
        let mut rows = run_plan(self.ctx, planned, parameters).await?;
        while let Some(batch) = rows.try_next().await? {
            let new = places.take(batch.column(0), batch.column(1)).map_err(from_datafusion)?;
            if new.true_count() < new.len() {
                return Err(affected_twice());
            }
            order.extend(numbers(&batch, PLACES + width));
            let values = batch.project(&(PLACES..PLACES + width).collect::<Vec<_>>())?;
            let rows = writer.shaped(table::typed(values, &columns[PLACES..PLACES + width])?)?;
            keys.note_replaced(&batch.columns()[PLACES + width + 1..], &rows)?;
            if let Some(returning) = &mut returning {
                returning.take(&rows, &[])?;
            }
            writer.write_shaped(rows).await?;
        }
        Ok(order)
    }

    /// Whether a row that is there may have one of the keys. For few rows this is much faster than a query; false is certain.
    async fn may_be_there(&self, arbiter: &Arbiter) -> Result<bool> {
        let has_rows = !is_partition(&self.ctx.snapshot.catalog, self.upsert.table.id);
        let keys = self.keys(arbiter).filter(|_| has_rows && self.given.rows() <= LOOKED_FOR_MAX);
        let Some(keys) = keys else { return Ok(true) };
        let there = self.ctx.snapshot.tables.get(&self.upsert.table.id);
        let there = there.ok_or_else(|| Error::internal("a table without a snapshot"))?;
        for batch in self.given.batches() {
            let (columns, hashes) = keys.of(batch)?;
            if self.ctx.database.engine.may_have_keys(there, &keys.search, &columns, &hashes).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether several of the proposed rows may have one key; false is certain.
    fn may_repeat(&self, arbiter: &Arbiter) -> Result<bool> {
        let Some(keys) = self.keys(arbiter) else { return Ok(true) };
        let mut all = Vec::new();
        for batch in self.given.batches() {
            all.extend(keys.of(batch)?.1.into_iter().flatten());
        }
        all.sort_unstable();
        Ok(all.windows(2).any(|pair| pair[0] == pair[1]))
    }

    /// How the keys of proposed rows are hashed, if that tells them apart.
    fn keys(&self, arbiter: &Arbiter) -> Option<Keys> {
        let table = self.upsert.table;
        let search = KeySearch::new(self.ctx.identity.tenant, table, arbiter.index.as_ref()?)?;
        let position = |key: &IndexKey| match key {
            IndexKey::Column(id) => table.columns.iter().position(|c| c.id == *id),
            IndexKey::Expression { .. } => None,
        };
        let positions = arbiter.keys.iter().map(position).collect::<Option<_>>()?;
        Some(Keys { search, positions })
    }

    fn writer(&self) -> Result<TableWriter> {
        let table = self.upsert.table;
        // Proposed rows have been checked, so it shapes only updated ones.
        TableWriter::with_policies(self.ctx, table, (0..table.columns.len()).collect(), UPDATE_POLICIES)
    }

    /// Writes the proposed rows but for those left out, and answers their numbers.
    async fn insert(
        &self,
        left: &RoaringBitmap,
        writer: &mut TableWriter,
        mut keys: Option<&mut KeyTracker>,
        mut returning: Option<&mut Returning>,
    ) -> Result<Vec<u32>> {
        let width = self.upsert.table.columns.len();
        let mut inserted = Vec::new();
        for batch in self.given.batches() {
            let wanted = numbers(batch, width).map(|n| !left.contains(n)).collect::<Vec<_>>();
            let rows = filter_record_batch(batch, &BooleanArray::from(wanted))?;
            if rows.num_rows() == 0 {
                continue;
            }
            inserted.extend(numbers(&rows, width));
            let rows = RecordBatch::try_new(self.upsert.table.arrow_schema(), rows.columns()[..width].to_vec())?;
            keys.iter_mut().try_for_each(|keys| keys.note_inserted(&rows))?;
            if let Some(returning) = &mut returning {
                returning.take(&rows, &[])?;
            }
            writer.write_shaped(rows).await?;
        }
        Ok(inserted)
    }

    /// The numbers of the proposed rows whose key is there.
    async fn found(&self, arbiter: &Arbiter) -> Result<RoaringBitmap> {
        if !self.may_be_there(arbiter).await? {
            return Ok(RoaringBitmap::new());
        }
        let change = self.change(arbiter, false)?;
        let number = SelectItem::UnnamedExpr(excluded(TransientRelation::NUMBER));
        let query = self.find_all_rows(&change)?.query_of(vec![number])?;
        let mut rows = run_plan(self.ctx, plan_query(self.ctx, &query, &[])?, Vec::new()).await?;
        let mut found = RoaringBitmap::new();
        while let Some(batch) = rows.try_next().await? {
            found.extend(numbers(&batch, 0));
        }
        Ok(found)
    }

    /// The numbers of proposed rows whose key other proposed rows have as well, with the number of the first of them.
    async fn repeated(&self, arbiter: &Arbiter) -> Result<Vec<(u32, u32)>> {
        if self.given.rows() < 2 || !self.may_repeat(arbiter)? {
            return Ok(Vec::new());
        }
        let query = parser::query(&repeated(self.upsert.table, arbiter, &self.name))?;
        let mut rows = run_plan(self.ctx, plan_query(self.ctx, &query, &[])?, Vec::new()).await?;
        let mut found = Vec::new();
        while let Some(batch) = rows.try_next().await? {
            found.extend(numbers(&batch, 0).zip(numbers(&batch, 1)));
        }
        Ok(found)
    }

    /// Refuses rows that come for a key which another of them has brought or changed.
    async fn refuse_repeated(&self, arbiter: &Arbiter, found: &RoaringBitmap, changed: &RoaringBitmap) -> Result<()> {
        let mut keys: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for (number, first) in self.repeated(arbiter).await? {
            keys.entry(first).or_default().push(number);
        }
        let twice = |(first, numbers): (&u32, &Vec<u32>)| {
            let last = numbers.iter().max();
            !found.contains(*first)
                || numbers.iter().filter(|n| changed.contains(**n)).min().is_some_and(|n| Some(n) != last)
        };
        if keys.iter().any(twice) { Err(affected_twice()) } else { Ok(()) }
    }

    /// The statement as an UPDATE of the rows that are there; with WHERE, or without.
    fn change(&self, arbiter: &Arbiter, whole: bool) -> Result<Change> {
        let Upsert { table, insert, conflict } = self.upsert;
        let name = Ident::with_quote('"', self.name.clone());
        let mut from = parser::query(&format!("SELECT 1 FROM x AS {EXCLUDED}"))?;
        let SetExpr::Select(select) = from.body.as_mut() else { return Err(Error::internal("no SELECT")) };
        if let Some(TableFactor::Table { name: of, .. }) = select.from.first_mut().map(|f| &mut f.relation) {
            *of = ObjectName::from(vec![name]);
        }
        let alias = insert.table_alias.as_ref().map(|a| a.alias.clone());
        let own = alias.clone().unwrap_or_else(|| Ident::with_quote('"', table.name.clone()));
        if fold(&own) == EXCLUDED {
            let text = format!("table name \"{EXCLUDED}\" specified more than once");
            return Err(Error::new(SqlState::DUPLICATE_ALIAS, text));
        }
        let same = same_key(table, arbiter, &own, &Ident::new(EXCLUDED))?;
        if whole {
            // DO UPDATE would reveal which row has a guessed key.
            let (key, masked) =
                (Reads::new(table, fold(&own)).within(&same), list_masked(self.ctx, table, &self.ctx.identity));
            if let Some(column) = masked.into_iter().find(|column| key.contains(*column)) {
                return Err(refuse_masked(table, column, "update rows by a conflict on"));
            }
        }
        let selection = match conflict.selection.filter(|_| whole) {
            Some(condition) => joined(same, BinaryOperator::And, Expr::Nested(Box::new(condition.clone()))),
            None => same,
        };
        let ast::TableObject::TableName(target) = &insert.table else { return Err(Error::internal("no table")) };
        Ok(Change {
            // SET may name the queries of a WITH in front of the INSERT.
            with: insert.source.as_ref().and_then(|source| source.with.clone()),
            target: target.clone(),
            only: false,
            alias: alias.map(|name| TableAlias { explicit: true, name, columns: Vec::new(), at: None }),
            assignments: Some(conflict.assignments.unwrap_or_default().to_vec()),
            from: std::mem::take(&mut select.from),
            selection: Some(selection),
            returning: None,
        })
    }

    /// The query of the UPDATE, with the numbers of the proposed rows behind the new values.
    fn changed(&self, target: &Target<'_>) -> Result<ast::Query> {
        let mut query = target.query(self.ctx)?;
        if let SetExpr::Select(select) = query.body.as_mut() {
            select.projection.push(SelectItem::UnnamedExpr(excluded(TransientRelation::NUMBER)));
        }
        Ok(query)
    }
}

/// The one that DO UPDATE looks at, for which it must name a target.
fn only(arbiters: &[Arbiter]) -> Result<&Arbiter> {
    arbiters.first().ok_or_else(|| Error::internal("ON CONFLICT DO UPDATE without a target"))
}

/// The numbers in a column.
fn numbers(batch: &RecordBatch, column: usize) -> impl Iterator<Item = u32> + '_ {
    // There are not more rows than memory for them.
    let numbers = batch.column(column).as_primitive::<Int64Type>().values().iter();
    numbers.map(|n| u32::try_from(*n).unwrap_or(u32::MAX))
}

fn excluded(column: &str) -> Expr {
    Expr::CompoundIdentifier(vec![Ident::new(EXCLUDED), Ident::with_quote('"', column)])
}

fn joined(left: Expr, op: BinaryOperator, right: Expr) -> Expr {
    Expr::BinaryOp { left: Box::new(left), op, right: Box::new(right) }
}

/// Whether rows of both relations have one key, and the index takes both.
fn same_key(table: &TableDef, arbiter: &Arbiter, old: &Ident, new: &Ident) -> Result<Expr> {
    let mut same = None;
    let mut and = |condition: Expr| {
        same = Some(match same.take() {
            Some(before) => joined(before, BinaryOperator::And, condition),
            None => condition,
        });
    };
    for key in &arbiter.keys {
        let (old, new) = (Box::new(key_of(table, key, old)?), Box::new(key_of(table, key, new)?));
        and(match arbiter.nulls_not_distinct {
            true => Expr::IsNotDistinctFrom(old, new),
            false => Expr::BinaryOp { left: old, op: BinaryOperator::Eq, right: new },
        });
    }
    let mut taken = None;
    for predicate in &arbiter.predicates {
        let of = |relation| Ok::<_, Error>(Expr::Nested(Box::new(qualified(table, predicate, relation)?)));
        let both = joined(of(old)?, BinaryOperator::And, of(new)?);
        taken = Some(match taken.take() {
            Some(before) => joined(before, BinaryOperator::Or, both),
            None => both,
        });
    }
    if let Some(taken) = taken {
        and(Expr::Nested(Box::new(taken)));
    }
    same.ok_or_else(|| Error::internal("an index without keys"))
}

fn key_of(table: &TableDef, key: &IndexKey, relation: &Ident) -> Result<Expr> {
    match key {
        IndexKey::Column(id) => {
            let name = table.column_by_id(*id).map(|c| c.name.clone()).unwrap_or_default();
            Ok(Expr::CompoundIdentifier(vec![relation.clone(), Ident::with_quote('"', name)]))
        }
        IndexKey::Expression { sql, .. } => Ok(Expr::Nested(Box::new(qualified(table, sql, relation)?))),
    }
}

/// An expression of an index over the columns of a relation with this name.
fn qualified(table: &TableDef, sql: &str, relation: &Ident) -> Result<Expr> {
    let mut expr = parser::parse_expr(sql)?;
    let _: ControlFlow<()> = walk::expressions_mut(&mut expr, |e| {
        let column = match e {
            Expr::Identifier(column) => Some(column.clone()),
            Expr::CompoundIdentifier(parts) => parts.last().cloned(),
            _ => None,
        };
        if let Some(column) = column.filter(|c| table.column(&fold(c)).is_some()) {
            // It stands in another text than the statement's.
            *e = Expr::CompoundIdentifier(vec![relation.clone(), Ident { span: Span::empty(), ..column }]);
        }
        ControlFlow::Continue(())
    });
    Ok(expr)
}

/// The query for keys that several of the proposed rows have.
fn repeated(table: &TableDef, arbiter: &Arbiter, given: &str) -> String {
    let names = (1..=arbiter.keys.len()).map(|n| format!("key_{n}")).collect::<Vec<_>>();
    let key = |(key, name): (&IndexKey, &String)| {
        let key = match key {
            IndexKey::Column(id) => ident(table.column_by_id(*id).map(|c| c.name.as_str()).unwrap_or_default()),
            IndexKey::Expression { sql, .. } => format!("({sql})"),
        };
        format!("{key} AS {name}")
    };
    let keys = arbiter.keys.iter().zip(&names).map(key).collect::<Vec<_>>().join(", ");
    let taken = arbiter.predicates.iter().map(|p| format!("({p})")).collect::<Vec<_>>().join(" OR ");
    let taken = if taken.is_empty() { taken } else { format!(" WHERE {taken}") };
    let rows = format!(
        "SELECT {keys}, {} AS number FROM {} AS {}{taken}",
        ident(TransientRelation::NUMBER),
        ident(given),
        ident(&table.name)
    );
    let (equals, whole) = match arbiter.nulls_not_distinct {
        true => ("IS NOT DISTINCT FROM", String::new()),
        false => {
            let whole = names.iter().map(|n| format!("({n} IS DISTINCT FROM NULL)")).collect::<Vec<_>>().join(" AND ");
            ("=", format!(" WHERE {whole}"))
        }
    };
    let same = names.iter().map(|n| format!("r.{n} {equals} s.{n}")).collect::<Vec<_>>().join(" AND ");
    let names = names.join(", ");
    format!(
        "SELECT r.number, s.first FROM ({rows}) AS r JOIN (SELECT {names}, min(number) AS first FROM ({rows}) AS k{whole} \
         GROUP BY {names} HAVING count(*) > 1) AS s ON {same}"
    )
}

fn affected_twice() -> Error {
    let text = "ON CONFLICT DO UPDATE command cannot affect row a second time";
    let hint = "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.";
    Error::new(SqlState::CARDINALITY_VIOLATION, text).hint(hint)
}

/// Which parameters stand in this part of a statement, by number from 0.
pub(super) fn placeholders(part: &impl ast::Visit) -> HashSet<usize> {
    let mut found = HashSet::new();
    let _: ControlFlow<()> = walk::expressions(part, |e| {
        found.extend(placeholder(e));
        ControlFlow::Continue(())
    });
    found
}
