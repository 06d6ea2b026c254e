//! The refresh of a segment: it compares the desired members with the current ones, and the difference becomes the next
//! version.
//!
//! The segment's table has the key, the traits, `entered_at` and `since_version`, called `c0`, `c1` … here. A hidden
//! table stores each change with the previous row, so an older version is the current one with later changes undone,
//! and retention limits the history. Another hidden table stores manual inclusions and exclusions.

mod lookup;

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array, RecordBatch, StringViewArray, UInt32Array, new_null_array};
use arrow::compute::{cast, concat_batches, take_record_batch};
use arrow::datatypes::{DataType, Int64Type};
use futures::TryStreamExt;
use sightline_context::catalog::history;
use sightline_context::error::from_datafusion;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_context::resolve::{CHANGES, segment_name, target_name};
use sightline_context::transient_relation::TransientRelation;
use sightline_lifecycle::record::{put_state, state};
use sightline_lifecycle::refresh::Asked;
use sightline_lifecycle::refresh::steps::{Held, Steps, named, start};
use sightline_scan::{Place, Places};
use sightline_session::session::PendingWrite;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::Deletes;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, TableId};
use sightline_types::sql_type::SqlType;

use super::changes::Changes;
use super::clock::has_clock;
use super::incremental::Shape;
use super::{Mark, Refreshed, numbered, pairwise};
use crate::segment_bitmap::Members;

/// The last columns of a segment.
pub(crate) const OWN_COLUMNS: [(&str, SqlType); 2] =
    [("entered_at", SqlType::TimestampTz), ("since_version", SqlType::BigInt)];

pub(crate) const CHANGE_COLUMNS: [(&str, SqlType); 4] = [
    ("change", SqlType::Text),
    ("version", SqlType::BigInt),
    ("changed_at", SqlType::TimestampTz),
    ("reason", SqlType::Text),
];
/// How many versions are stored with their times, over the length of the history.
const MILESTONES: i64 = 30;

/// A segment and its tables.
pub(crate) struct Segment<'a> {
    object: &'a Object,
    table: Arc<TableSnapshot>,
    changes: Arc<TableDef>,
    /// `None` while there are no overrides.
    overrides: Option<Arc<TableDef>>,
    /// The number of key columns, and of key and trait columns together.
    keys: usize,
    width: usize,
}

/// The desired members of a segment: a query of key and traits.
struct Wanted {
    rows: String,
    /// The keys that the query covers; `None` for all.
    touched: Option<Held>,
    unique: bool,
}

/// Membership changes: the rows of [`difference`](Segment::difference), and how many enter, exit and are updated.
struct Moves {
    diff: Held,
    counts: [i64; 3],
    /// The positions of the rows to delete, if already known.
    places: Option<Deletes>,
    /// Whether `diff` was made by lookups, and has a valid column `reason`.
    has_reason: bool,
}

impl<'a> Segment<'a> {
    pub(crate) fn of(ctx: &QueryContext, object: &'a Object) -> Result<Segment<'a>> {
        let hidden = |purpose| ctx.snapshot.catalog.hidden_table(&object.def.hidden_name(purpose)).cloned();
        let tables = ctx.snapshot.tables.get(&object.def.table()).cloned().zip(hidden(CHANGES));
        let (table, changes) = tables.ok_or_else(|| Error::internal("a table of a segment is missing"))?;
        let overrides = hidden(history::OVERRIDES.name)
            .filter(|def| ctx.snapshot.tables.get(&def.id).is_some_and(|t| t.rows() > 0));
        Ok(Segment {
            object,
            keys: object.key().len(),
            width: table.def.columns.len() - OWN_COLUMNS.len(),
            table,
            changes,
            overrides,
        })
    }

    /// Evaluates the rule: for all keys, or for those of the changed rows.
    pub(super) async fn refresh(
        &self,
        steps: &mut Steps,
        shape: &Shape,
        changes: Option<&Changes>,
        (before, after): (&Refreshed, &mut Refreshed),
        asked: Asked,
    ) -> Result<()> {
        let reason = match before.query.as_str() {
            "" => "initial",
            query if query != after.query => "definition",
            _ => "rule",
        };
        let guard = self.object.number("max_change").filter(|_| reason == "rule" && !asked.approve);
        let unique = matches!(shape, Shape::Keys { unique: true, .. });
        let mut wanted = Wanted { rows: self.rule(&after.query), touched: None, unique };
        if let (Shape::Keys { columns, row_local, .. }, Some(changes)) = (shape, changes) {
            // The delta whose new rows alone determine membership.
            let local = changes.deltas.first().filter(|_| *row_local && changes.crossed.is_empty());
            if let Some(delta) = local
                && let Some(moves) = self.compare_by_lookup(steps, &wanted.rows, delta, &columns[&delta.table]).await?
            {
                return self.write(steps, moves, (reason, guard), after).await;
            }
            let touched = changes.hold_keys(steps, |table| by_places(&columns[&table])).await?;
            wanted.rows = match local {
                Some(delta) => format!("SELECT * FROM {}", steps.hold_over(&delta.arrived, &wanted.rows).await?),
                None => self.evaluated_for(steps, &wanted.rows, &touched)?,
            };
            wanted.touched = Some(touched);
        } else if self.width == 1 && self.overrides.is_none() && Members::hold(&self.table.def.columns[0].ty) {
            let moves = self.by_bitmap(steps, &wanted.rows).await?;
            return self.write(steps, moves, (reason, guard), after).await;
        }
        self.publish(steps, wanted, &self.members(), (reason, guard), after).await
    }

    /// Records the next version of a static segment, whose table a transaction has changed from `before` to what the
    /// statement sees.
    pub(crate) async fn record(&self, ctx: &Arc<QueryContext>, before: Option<&Arc<TableSnapshot>>) -> Result<Steps> {
        let mut steps = Steps::new(ctx, &self.object.def);
        let old = match before {
            Some(before) => format!("SELECT * FROM {}", steps.hold_over(before, &self.members()).await?),
            None => format!("{} WHERE false", self.members()),
        };
        let mut after = Refreshed { at: ctx.now_us, ..state(&ctx.snapshot, self.object.def.id)?.unwrap_or_default() };
        self.publish(
            &mut steps,
            Wanted { rows: self.members(), touched: None, unique: true },
            &old,
            ("manual", None),
            &mut after,
        )
        .await?;
        steps.note([put_state(&ctx.snapshot, self.object.def.id, &after)]);
        Ok(steps)
    }

    /// Records that the keys which `query` returns in `ctx` are included or excluded, or, if `include` is `None`,
    /// follow the rule again. Also returns those keys, for [`obey`](Segment::obey).
    pub(crate) async fn overrule(
        &self,
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        include: Option<bool>,
        query: &str,
    ) -> Result<(Steps, Arc<TransientRelation>)> {
        let mut steps = Steps::new(ctx, &self.object.def);
        let typed = self.key_columns(|place, _, ty| format!("c{place}::{ty} AS c{place}"));
        let keys =
            steps.hold(&format!("SELECT DISTINCT {typed} FROM ({query}\n) AS q({})", self.key("c").join(", "))).await?;
        if steps.counts(&format!("SELECT count(*) FROM {keys} WHERE {}", self.any_null("c"))).await? != [0] {
            return Err(self.null_key());
        }
        let key = format!(
            "jsonb_build_object({})",
            self.key_columns(|place, name, _| format!("{}, t.c{place}", literal(name)))
        );
        let action = include.map(|include| if include { "'include'" } else { "'exclude'" });
        steps
            .delete(table.id, &keys, &format!("o.key = {key} AND o.action = {}", action.unwrap_or("o.action")))
            .await?;
        if let Some(action) = action {
            let (id, author) = (self.object.def.id, literal(&ctx.identity.role_name));
            steps
                .insert(table, &format!("SELECT {id}, {key}, {action}::text, {author}::text, now() FROM {keys} AS t"))
                .await?;
        }
        Ok((steps, keys.given))
    }

    /// Writes the version that results from new overrides of these keys. Does nothing before the first refresh, which
    /// will apply them.
    pub(crate) async fn obey(&self, ctx: &QueryContext, keys: Arc<TransientRelation>) -> Result<Steps> {
        let mut steps = Steps::new(&as_owner(ctx, &self.object.def)?, &self.object.def);
        let Some(mut after) = state::<Refreshed>(&ctx.snapshot, self.object.def.id)? else { return Ok(steps) };
        let touched = steps.keep(keys);
        let query = self.object.query(&ctx.snapshot.catalog)?.unwrap_or_default();
        self.object.check_reads(&steps.ctx, &query)?;
        let rule = self.rule(&query);
        let wanted =
            Wanted { rows: self.evaluated_for(&steps, &rule, &touched)?, touched: Some(touched), unique: false };
        self.publish(&mut steps, wanted, &self.members(), ("manual", None), &mut after).await?;
        // These keys were evaluated on rows that may be deleted before the next refresh, and would then be in no delta.
        after.sources.retain(|oid, then| steps.table(TableId(*oid)).is_ok_and(|t| Mark::of(&t) == Some(*then)));
        // They were also evaluated at a later time than the other keys.
        if has_clock(&sightline_syntax::parser::query(&query)?) {
            after.sources.clear();
        }
        steps.note([put_state(&ctx.snapshot, self.object.def.id, &after)]);
        Ok(steps)
    }

    /// The query for the segment's rows as of `version`, which is an SQL expression.
    pub(crate) fn as_of(&self, version: &str) -> String {
        let later = format!("SELECT * FROM {} WHERE version > {version}", self.for_readers(true));
        let all =
            self.table.def.columns.iter().enumerate().map(|(place, c)| format!("q.c{place} AS {}", ident(&c.name)));
        let (all, key) = (all.collect::<Vec<_>>().join(", "), self.key("c").join(", "));
        format!(
            "SELECT {all} FROM ({}) AS q LEFT JOIN ({later}) AS t ON {} WHERE t.version IS NULL UNION ALL \
             SELECT {all} FROM (SELECT *, row_number() OVER (PARTITION BY {key} ORDER BY version) AS nth FROM ({later}) AS l) AS q \
             WHERE nth = 1 AND change <> 'entered'",
            self.members_of(&self.for_readers(false)),
            self.same("q", "t")
        )
    }

    /// The query for the changes after `from` through `to`: every change if `raw`, or else the net change per key.
    pub(crate) fn changes(&self, from: &str, to: &str, raw: bool) -> String {
        let key = self.key_columns(|place, name, _| format!("c{place} AS {}", ident(name)));
        let within = format!("{} WHERE version > {from} AND version <= {to}", self.for_readers(true));
        if raw {
            return format!("SELECT {key}, change, version, changed_at, reason FROM {within}");
        }
        format!(
            "SELECT {key}, CASE WHEN began = 'entered' THEN began WHEN change = 'exited' THEN change ELSE 'updated' END AS change, \
             version, changed_at, reason FROM (SELECT *, first_value(change) OVER w AS began, lead(version) OVER w AS later FROM {within} \
             WINDOW w AS (PARTITION BY {} ORDER BY version)) AS q WHERE later IS NULL AND {}",
            self.key("c").join(", "),
            // A member that has exited and re-entered may have different traits.
            if self.width > self.keys { "(began <> 'entered' OR change <> 'exited')" } else { "began = change" }
        )
    }

    /// Compares the desired members with the old ones, and writes the next version if they differ.
    async fn publish(
        &self,
        steps: &mut Steps,
        wanted: Wanted,
        old: &str,
        (reason, guard): (&'static str, Option<f64>),
        after: &mut Refreshed,
    ) -> Result<()> {
        if wanted.touched.as_ref().is_some_and(|touched| touched.rows() == 0) {
            return Ok(());
        }
        steps.phase("comparing", None);
        let found = match &wanted.touched {
            Some(touched) => self.look_up_members(steps, touched).await?,
            None => None,
        };
        let old = found.map_or_else(|| old.to_string(), |members| format!("SELECT * FROM {members}"));
        let diff = steps.hold(&self.difference(&wanted, &old)).await?;
        if diff.rows() == 0 {
            return Ok(());
        }
        let tests =
            ["change = 'entered'", "change = 'exited'", "change = 'updated'", "copies > 1", &self.any_null("c")];
        let counts = tests.map(|test| format!("count(*) FILTER (WHERE {test})")).join(", ");
        let [entered, exited, updated, twice, nulls] = steps.counts(&format!("SELECT {counts} FROM {diff}")).await?;
        if nulls > 0 {
            return Err(self.null_key());
        }
        if twice > 0 {
            let text =
                format!("the query of segment \"{}\" answers a key twice with different traits", self.object.def.name);
            return Err(Error::new(SqlState::new("23505"), text).hint("Aggregate its rows with GROUP BY the key."));
        }
        let moves = Moves { diff, counts: [entered, exited, updated], places: None, has_reason: false };
        self.write(steps, moves, (reason, guard), after).await
    }

    /// Writes the next version, if any member has changed.
    async fn write(
        &self,
        steps: &mut Steps,
        moves: Moves,
        (reason, guard): (&'static str, Option<f64>),
        after: &mut Refreshed,
    ) -> Result<()> {
        let Moves { diff, counts: [entered, exited, updated], places, has_reason } = moves;
        if diff.rows() == 0 {
            return Ok(());
        }
        self.check((entered, exited), guard)?;
        steps.phase("writing", Some(diff.rows() + (entered + updated).unsigned_abs()));
        let (version, mut members) =
            (after.next_version(self.object, steps.ctx.now_us), self.table.rows().cast_signed());
        if self.table.def.kind != TableKind::StaticSegment {
            if exited + updated > 0 {
                self.delete_members(steps, &diff, places).await?;
            }
            members += entered - exited;
        }
        if has_reason {
            self.write_moves(steps, &diff, version).await?;
        } else {
            if self.table.def.kind != TableKind::StaticSegment {
                self.write_members(steps, &diff, version).await?;
            }
            self.write_changes(steps, &diff, version, reason, exited).await?;
        }
        steps.rows = diff.rows();
        let (def, began_at, now_us) = (&self.object.def, steps.ctx.now_us, steps.ctx.database.engine.clock().now_us());
        let mode = match reason {
            "manual" => reason,
            _ if after.incremental => "incremental",
            _ => "full",
        };
        let row = vec![
            def.id.0.into(),
            (&def.name).into(),
            version.into(),
            def.version.into(),
            steps.run_id().into(),
            mode.into(),
            began_at.into(),
            now_us.into(),
            (now_us - began_at).into(),
            members.into(),
            entered.into(),
            exited.into(),
            updated.into(),
            reason.into(),
        ];
        steps.note(history::SEGMENTS.append(&steps.ctx.snapshot, vec![row])?);
        Ok(())
    }

    /// The query for the differences: the key and the old row as `c…`, the new traits as `n…`, `change`, and `copies`
    /// of the key.
    fn difference(&self, wanted: &Wanted, old: &str) -> String {
        let only_touched =
            |rows: &str| wanted.touched.as_ref().map_or_else(|| rows.to_string(), |touched| self.only(rows, touched));
        let traits = |prefix: &str| numbered(prefix, self.keys..self.width);
        let (key, rows) = (self.key("c").join(", "), &wanted.rows);
        let mut new = match (wanted.unique, self.width > self.keys) {
            (true, _) => format!("SELECT *, 1 AS copies FROM ({rows}) AS q"),
            (false, false) => format!("SELECT DISTINCT *, 1 AS copies FROM ({rows}) AS q"),
            (false, true) => format!(
                "SELECT *, count(*) OVER (PARTITION BY {key}) AS copies FROM (SELECT DISTINCT * FROM ({rows}) AS d) AS q"
            ),
        };
        let either = self.key_columns(|place, _, _| format!("coalesce(n.c{place}, o.c{place}) AS c{place}"));
        if let Some(overrides) = &self.overrides {
            let typed = self.key_columns(|place, name, ty| format!("(key ->> {})::{ty} AS c{place}", literal(name)));
            // `exclude` is less than `include`, and wins.
            let said = only_touched(&format!(
                "SELECT {key}, min(action) AS action FROM (SELECT {typed}, action FROM {}) AS v GROUP BY {key}",
                named(overrides.id)
            ));
            new = format!(
                "SELECT {}, coalesce(n.copies, 1) AS copies FROM ({new}) AS n FULL JOIN ({said}) AS o ON {} WHERE o.action IS DISTINCT FROM 'exclude'",
                [vec![either.clone()], traits("n.c")].concat().join(", "),
                self.same("n", "o")
            );
        }
        let new_traits = (self.keys..self.width).map(|place| format!("n.c{place} AS n{place}")).collect();
        format!(
            "SELECT {}, n.copies, CASE WHEN o.c0 IS NULL THEN 'entered' WHEN n.c0 IS NULL THEN 'exited' ELSE 'updated' END AS change \
             FROM ({new}) AS n FULL JOIN ({}) AS o ON {} WHERE o.c0 IS NULL OR n.c0 IS NULL OR n.copies > 1 OR NOT ({})",
            [vec![either], numbered("o.c", self.keys..self.width + OWN_COLUMNS.len()), new_traits].concat().join(", "),
            only_touched(old),
            self.same("n", "o"),
            pairwise(&traits("n.c"), "IS NOT DISTINCT FROM", &traits("o.c"))
        )
    }

    fn check(&self, (entered, exited): (i64, i64), guard: Option<f64>) -> Result<()> {
        let (name, members) = (&self.object.def.name, self.table.rows());
        let (moved, empties) = (entered + exited, entered == 0 && exited.unsigned_abs() == members);
        if guard.is_some_and(|share| members > 0 && (empties || moved as f64 > share * members as f64)) {
            let text = format!(
                "the refresh of segment \"{name}\" would move {moved} keys of {members}, more than max_change allows"
            );
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text)
                .hint("If that is right, use REFRESH SEGMENT … APPROVE."));
        }
        Ok(())
    }

    async fn delete_members(&self, steps: &mut Steps, diff: &Held, places: Option<Deletes>) -> Result<()> {
        let places = match places {
            Some(places) => Some(places),
            None => self.look_up_places(steps, diff).await?,
        };
        if let Some(rows) = places {
            let bytes = rows.bytes();
            let ops = vec![Op::Delete { table: self.table.def.id, rows }];
            return steps.remove(PendingWrite { ops, bytes, reservation: None });
        }
        let stored =
            self.table.def.columns[..self.keys].iter().map(|c| format!("o.{}", ident(&c.name))).collect::<Vec<_>>();
        steps.delete(self.table.def.id, diff, &pairwise(&stored, "=", &self.key("t.c"))).await
    }

    async fn write_members(&self, steps: &mut Steps, diff: &Held, version: i64) -> Result<()> {
        let (row, at) = ([self.key("c"), numbered("n", self.keys..self.width)].concat().join(", "), self.width);
        let sql = format!(
            "SELECT {row}, coalesce(c{at}, now()), coalesce(c{}, {version}) FROM {diff} WHERE change <> 'exited'",
            at + 1
        );
        steps.insert(&self.table.def, &sql).await.map(drop)
    }

    async fn write_changes(
        &self,
        steps: &mut Steps,
        diff: &Held,
        version: i64,
        reason: &str,
        exited: i64,
    ) -> Result<()> {
        let entity = self.object.entity(&steps.ctx.snapshot.catalog)?.filter(|(_, key)| key.len() == self.keys);
        let (reason, join) = match entity.filter(|_| exited > 0 && reason == "rule") {
            Some((table, key)) => {
                let left = self.still_there(steps, (table.id, &key), diff, exited).await?;
                let join = format!("LEFT JOIN {left} AS e ON {}", self.same("d", "e"));
                ("CASE WHEN change = 'exited' AND e.c0 IS NULL THEN 'deleted' ELSE 'rule' END".to_string(), join)
            }
            None => (format!("'{reason}'::text"), String::new()),
        };
        let before = numbered("d.c", 0..self.width + OWN_COLUMNS.len()).join(", ");
        steps
            .insert(
                &self.changes,
                &format!("SELECT {before}, change, {version}, now(), {reason} FROM {diff} AS d {join}"),
            )
            .await
            .map(drop)
    }

    /// The exited keys that are still in the entity's table. Usually their rows were updated, which avoids a full scan.
    async fn still_there(
        &self,
        steps: &mut Steps,
        (table, key): (TableId, &[String]),
        diff: &Held,
        exited: i64,
    ) -> Result<Held> {
        let rows = self.only(&format!("SELECT {} FROM {}", by_places(key), named(table)), diff);
        let sql = format!("SELECT DISTINCT * FROM ({rows} WHERE t.change = 'exited') AS l");
        let before: Refreshed = state(&steps.ctx.snapshot, self.object.def.id)?.unwrap_or_default();
        let now = steps.table(table)?;
        if let Some(then) = before.sources.get(&table.0).filter(|_| !now.is_uncommitted()) {
            let arrived = steps.ctx.database.engine.arrived(&now, Index(before.index), then.next_row).await?;
            let found = steps.hold_over(&Arc::new(arrived), &sql).await?;
            if found.rows() == exited.unsigned_abs() {
                return Ok(found);
            }
        }
        steps.hold(&sql).await
    }

    /// Compares without a join, for a single integer key and no traits. Each member is removed from the bitmap of
    /// desired members: those not found exit, and the keys that remain enter.
    async fn by_bitmap(&self, steps: &mut Steps, rule: &str) -> Result<Moves> {
        const BATCH_ROWS: usize = 8192;
        steps.phase("computing", None);
        let mut new =
            Members::of(&steps.ctx, start(&steps.ctx, rule).await?.1).await?.ok_or_else(|| self.null_key())?;
        let (def, memory, mut batches) = (&self.table.def, Members::reserve(&steps.ctx, 0)?, Vec::new());
        let own = by_places(def.columns.iter().map(|c| &c.name));
        let sql = format!(
            "SELECT {own}, {}, {} FROM {}",
            ident(Place::PART),
            ident(Place::POSITION),
            ident(&target_name(def.id))
        );
        let ((columns, mut members), mut places) =
            (start(&steps.ctx, &sql).await?, Places::new(self.table.clone(), [].into_iter()));
        let columns = [
            &columns[..3],
            &[Column { name: "change".to_string(), ty: SqlType::Text, table: 0, number: 0, collation: None }],
        ]
        .concat();
        let mut keep = |row: &[ArrayRef], change: &str| {
            let changes: ArrayRef =
                Arc::new(StringViewArray::from_iter_values(std::iter::repeat_n(change, row[0].len())));
            let batch =
                RecordBatch::try_from_iter(columns.iter().map(|c| &c.name).zip(row.iter().cloned().chain([changes])))?;
            memory.try_grow(batch.get_array_memory_size()).map_err(from_datafusion)?;
            batches.push(batch);
            Ok::<_, Error>(row[0].len() as i64)
        };
        let (mut entered, mut exited, mut gone) = (0, 0, Vec::new());
        loop {
            let batch = members.try_next().await?;
            if let Some(batch) = &batch {
                let missing = new.remove(cast(batch.column(0), &DataType::Int64)?.as_primitive::<Int64Type>().values());
                gone.extend(
                    (!missing.is_empty()).then(|| take_record_batch(batch, &UInt32Array::from(missing))).transpose()?,
                );
            }
            if gone.iter().map(RecordBatch::num_rows).sum::<usize>() >= if batch.is_some() { BATCH_ROWS } else { 1 } {
                let rows = concat_batches(&gone[0].schema(), &std::mem::take(&mut gone))?;
                places.take(rows.column(3), rows.column(4)).map_err(from_datafusion)?;
                exited += keep(&rows.columns()[..3], "exited")?;
            }
            if batch.is_none() {
                break;
            }
        }
        let mut left = new.keys().peekable();
        while left.peek().is_some() {
            let keys = Int64Array::from_iter_values(left.by_ref().take(BATCH_ROWS));
            let [at, since] = OWN_COLUMNS.map(|(_, ty)| new_null_array(&ty.arrow(), keys.len()));
            entered += keep(&[Arc::new(keys), at, since], "entered")?;
        }
        let diff = steps.keep(TransientRelation::of_query("moves", &columns, batches, Some(memory))?);
        let places = Some(places.finish().map_err(from_datafusion)?);
        Ok(Moves { diff, counts: [entered, exited, 0], places, has_reason: false })
    }

    fn null_key(&self) -> Error {
        Error::new(SqlState::NOT_NULL_VIOLATION, format!("a key of segment \"{}\" is null", self.object.def.name))
    }

    /// Selects the key and the traits from the segment's query.
    fn rule(&self, query: &str) -> String {
        format!(
            "SELECT {} FROM ({query}\n) AS r",
            by_places(self.table.def.columns[..self.width].iter().map(|c| &c.name))
        )
    }

    /// All rows of its table.
    fn members(&self) -> String {
        self.members_of(&named(self.table.def.id))
    }

    fn members_of(&self, table: &str) -> String {
        format!("SELECT {} FROM {table}", by_places(self.table.def.columns.iter().map(|c| &c.name)))
    }

    /// The name of the segment's table, or of its change table, for use in a user's query.
    fn for_readers(&self, changes: bool) -> String {
        ident(&segment_name(self.object.def.id, changes))
    }

    /// The rows that have one of these keys.
    fn only(&self, rows: &str, keys: &Held) -> String {
        format!("SELECT q.* FROM {keys} AS t JOIN ({rows}) AS q ON {}", self.same("q", "t"))
    }

    /// As [`only`](Segment::only), for rows that are expensive to compute.
    fn evaluated_for(&self, steps: &Steps, rule: &str, keys: &Held) -> Result<String> {
        Ok(format!("{} WHERE {}", self.only(rule, keys), steps.among("q.c0", keys)?))
    }

    fn key(&self, prefix: &str) -> Vec<String> {
        numbered(prefix, 0..self.keys)
    }

    /// Applies `each` to the position, name and type of each key column, and joins the results with commas.
    fn key_columns(&self, each: impl Fn(usize, &str, &SqlType) -> String) -> String {
        let columns = self.table.def.columns[..self.keys].iter().enumerate();
        columns.map(|(place, column)| each(place, &column.name, &column.ty)).collect::<Vec<_>>().join(", ")
    }

    fn same(&self, left: &str, right: &str) -> String {
        pairwise(&self.key(&format!("{left}.c")), "=", &self.key(&format!("{right}.c")))
    }

    fn any_null(&self, prefix: &str) -> String {
        self.key(prefix).join(" IS NULL OR ") + " IS NULL"
    }
}

fn by_places<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    names
        .into_iter()
        .enumerate()
        .map(|(place, name)| format!("{} AS c{place}", ident(name)))
        .collect::<Vec<_>>()
        .join(", ")
}

impl Refreshed {
    /// The oldest version that can still be reconstructed: all later changes are within the history.
    pub(crate) fn oldest_version(&self, segment: &Object, now_us: i64) -> i64 {
        let begins = now_us.saturating_sub(segment.duration_us("history"));
        self.milestones.iter().find(|(_, at)| *at >= begins).map_or(self.version, |(version, _)| version - 1)
    }

    /// Discards the versions older than the history: extending the history does not bring their changes back.
    pub(crate) fn forget(&mut self, segment: &Object, now_us: i64) {
        let oldest = self.oldest_version(segment, now_us);
        self.milestones.retain(|(version, _)| *version > oldest);
    }

    fn next_version(&mut self, segment: &Object, now_us: i64) -> i64 {
        self.forget(segment, now_us);
        self.version += 1;
        if self.milestones.last().is_none_or(|(_, at)| now_us - at >= segment.duration_us("history") / MILESTONES) {
            self.milestones.push((self.version, now_us));
        }
        self.version
    }
}
