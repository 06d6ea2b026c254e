//! What a transaction has yet to check, and what its COMMIT relies on.

use std::collections::BTreeSet;
use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_context::settings::Settings;
use sightline_macros::boxed;
use sightline_storage::catalog::{ColumnDef, TableKind};
use sightline_storage::command::{KeyGuard, Op};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::TableId;

use crate::changes::{Event, KeyChange, KeyChanges};
use crate::constraint::{Constraint, Constraints};
use crate::keys::Keys;
use crate::locks::{KeyLocks, list_referenced};
use crate::verify::{read_new_keys, verify_checks};

/// Why keys are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Cause {
    Added,
    /// They have left the referenced table.
    Removed,
    /// The same, and an action has changed the rows that referred to them.
    Cascaded,
    /// All rows are checked, and no keys are listed.
    Validation,
}

#[derive(Clone, Debug)]
pub struct Check {
    pub constraint: Arc<Constraint>,
    pub cause: Cause,
    pub keys: Keys,
    may_defer: bool,
    added: Mark,
}

impl Check {
    pub fn new(constraint: Arc<Constraint>, cause: Cause, keys: Keys) -> Check {
        Check { constraint, cause, keys, may_defer: false, added: Mark(0) }
    }

    pub fn allow_deferral(self) -> Check {
        Check { may_defer: self.constraint.is_deferrable, ..self }
    }

    pub(crate) fn is_removal(&self) -> bool {
        matches!(self.cause, Cause::Removed | Cause::Cascaded)
    }

    /// The columns that its keys come from.
    pub(crate) fn list_columns(&self) -> &[ColumnDef] {
        let reference = self.constraint.reference.as_ref().filter(|_| self.is_removal());
        reference.map_or(&self.constraint.columns, |reference| &reference.columns)
    }
}

/// Which checks are due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    /// The new ones that are not deferred.
    Immediate,
    All,
}

/// Orders the entries of a ledger and the savepoints between them.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd)]
pub struct Mark(u64);

/// A SET CONSTRAINTS.
#[derive(Debug)]
pub struct Mode {
    /// Absent for ALL.
    pub constraints: Option<Vec<Arc<Constraint>>>,
    pub is_deferred: bool,
}

#[derive(Debug, Default)]
pub struct Ledger {
    clock: Mark,
    /// Operations with new rows whose keys have not been read yet.
    arrivals: Vec<(Arc<Constraint>, Op)>,
    /// Removed keys whose actions have not run yet.
    pub removals: Vec<KeyChange>,
    pending: Vec<Check>,
    deferred: Vec<Check>,
    /// Oldest first, as the lists below.
    passed: Vec<(Mark, Check)>,
    /// The oldest guard of each kind and table, which implies the later ones.
    guards: Vec<(Mark, Op)>,
    /// The tables that it deletes from, and the version that each had then.
    versions: Vec<(Mark, (TableId, u32))>,
    modes: Vec<(Mark, Mode)>,
}

/// Whether foreign keys apply to a session's writes.
pub fn checks_references(settings: &Settings) -> bool {
    settings.get("session_replication_role") != Some("replica")
}

impl Ledger {
    fn tick(&mut self) -> Mark {
        self.clock.0 += 1;
        self.clock
    }

    pub fn mark(&self) -> Mark {
        self.clock
    }

    pub fn return_to(&mut self, mark: Mark) {
        (self.arrivals, self.removals) = Default::default();
        // A deferred check may have passed only because of what is undone now.
        let undone = self.passed.split_off(self.passed.partition_point(|(passed, _)| *passed <= mark));
        self.deferred.extend(undone.into_iter().map(|(_, check)| check).chain(self.pending.drain(..)));
        self.deferred.retain(|check| check.added <= mark);
        self.guards.retain(|(at, _)| *at <= mark);
        self.versions.retain(|(at, _)| *at <= mark);
        self.modes.retain(|(at, _)| *at <= mark);
    }

    /// Records a write. Without `references`, only unique constraints apply to it.
    pub fn note_write(&mut self, constraints: &Constraints, ops: &[Op], keys: KeyChanges, references: bool) {
        let applies = |constraint: &Constraint| references || constraint.reference.is_none();
        for op in ops {
            if let Op::Append { table, .. } | Op::AddParts { table, .. } = op
                && keys.root != Some(*table)
            {
                let own = constraints.list_own(*table).iter().filter(|constraint| applies(constraint));
                self.arrivals.extend(own.map(|constraint| (constraint.clone(), op.clone())));
            }
        }
        for change in keys.changes.into_iter().filter(|change| applies(&change.constraint)) {
            match change.event {
                Event::Added => self.push(Check::new(change.constraint, Cause::Added, change.keys).allow_deferral()),
                Event::Deleted | Event::Updated => self.removals.push(change),
            }
        }
    }

    /// Records the keys of a partition that leaves its table. No action runs for them.
    pub fn note_detached(&mut self, keys: KeyChanges) {
        keys.changes.into_iter().for_each(|gone| self.push(Check::new(gone.constraint, Cause::Removed, gone.keys)));
    }

    /// A foreign key that is added later cannot have been checked for these operations.
    pub fn note_deletes(&mut self, base: &TenantSnapshot, ops: &[Op]) {
        for op in ops {
            if let Op::Delete { table, .. } | Op::Truncate(table) = op
                && let Some(def) = base.tables.get(table).map(|table| &table.def)
                && (def.kind == TableKind::Ordinary && self.versions.iter().all(|(_, (id, _))| id != table))
            {
                let mark = self.tick();
                self.versions.push((mark, (*table, def.version)));
            }
        }
    }

    pub fn push(&mut self, check: Check) {
        let added = self.tick();
        self.pending.push(Check { added, ..check });
    }

    /// Adds a check that is known to hold over the committed state `base`.
    pub fn push_passed(&mut self, check: Check, base: &TenantSnapshot) {
        let added = self.tick();
        self.pass(Check { added, ..check }, base);
    }

    pub fn set_mode(&mut self, mode: Mode) {
        if !mode.is_deferred {
            self.pending.append(&mut self.deferred);
        }
        let mark = self.tick();
        self.modes.push((mark, mode));
    }

    fn is_deferred(&self, check: &Check) -> bool {
        let names = |named: &Vec<Arc<Constraint>>| named.iter().any(|other| other.is_same(&check.constraint));
        let mode = self.modes.iter().rfind(|(_, mode)| mode.constraints.as_ref().is_none_or(names));
        check.may_defer && mode.map_or(check.constraint.is_deferred, |(_, mode)| mode.is_deferred)
    }

    pub fn has_work(&self, due: Due) -> bool {
        !(self.arrivals.is_empty() && self.removals.is_empty() && self.pending.is_empty())
            || (due == Due::All && !self.deferred.is_empty())
    }

    /// Chooses the checks for [`verify`](Ledger::verify), and returns the keys to lock before that.
    #[boxed]
    pub async fn select_due(&mut self, ctx: &QueryContext, due: Due) -> Result<Vec<KeyLocks>> {
        for (constraint, op) in self.arrivals.clone() {
            let keys = read_new_keys(ctx, &constraint, op).await?;
            self.push(Check::new(constraint, Cause::Added, keys).allow_deferral());
        }
        self.arrivals.clear();
        let new = std::mem::take(&mut self.pending).into_iter();
        if due == Due::All {
            self.pending = self.deferred.drain(..).chain(new).collect();
        } else {
            let (later, now): (Vec<_>, _) = new.partition(|check| self.is_deferred(check));
            self.deferred.extend(later);
            self.pending = now;
        }
        Ok(list_referenced(ctx, &self.pending))
    }

    /// Runs the due checks in the context's snapshot, which shows the transaction over `base`.
    ///
    /// # Errors
    /// 23503, 23505.
    #[boxed]
    pub async fn verify(&mut self, ctx: &QueryContext, base: &TenantSnapshot) -> Result<()> {
        verify_checks(ctx, &self.pending).await?;
        std::mem::take(&mut self.pending).into_iter().for_each(|check| self.pass(check, base));
        Ok(())
    }

    fn pass(&mut self, check: Check, base: &TenantSnapshot) {
        let mark = self.tick();
        for guard in build_guards(&check, base) {
            if !self.guards.iter().any(|(_, known)| is_same_kind(known, &guard)) {
                self.guards.push((mark, guard));
            }
        }
        self.passed.push((mark, check));
    }

    /// Whether its COMMIT may have to check again.
    pub fn is_guarded(&self) -> bool {
        !self.guards.is_empty()
    }

    /// The operations that go in front of the transaction's own.
    pub fn list_guards(&self) -> Vec<Op> {
        debug_assert!(!self.has_work(Due::All), "every check has run before a commit");
        self.list_versions().chain(self.guards.iter().map(|(_, guard)| guard.clone())).collect()
    }

    /// Those guards that checking again cannot renew.
    pub fn list_versions(&self) -> impl Iterator<Item = Op> {
        self.versions.iter().map(|(_, (table, version))| Op::GuardKeys(*table, KeyGuard::Version(*version)))
    }

    /// The referencing tables of its checks. Commits that can invalidate each other have one in common.
    pub fn list_tables(&self) -> BTreeSet<TableId> {
        self.passed.iter().map(|(_, check)| check.constraint.root).collect()
    }

    /// Checks everything again over a later state, and renews the guards. Returns false if only a new attempt can tell the outcome.
    ///
    /// # Errors
    /// 23503.
    #[boxed]
    pub async fn renew(&mut self, ctx: &QueryContext, base: &TenantSnapshot) -> Result<bool> {
        let is_repeatable = ctx.settings.get("transaction_isolation") == Some("repeatable read");
        let is_race = |check: &Check| check.cause == Cause::Cascaded || (is_repeatable && check.cause == Cause::Added);
        let checks = self.passed.drain(..).map(|(_, check)| check).filter(|check| check.constraint.reference.is_some());
        let (races, others): (Vec<_>, Vec<_>) = checks.partition(is_race);
        match verify_checks(ctx, &races).await {
            Err(error) if error.code() == SqlState::new("23503") => return Ok(false),
            result => result?,
        }
        verify_checks(ctx, &others).await?;
        self.guards.clear();
        races.into_iter().chain(others).for_each(|check| self.pass(check, base));
        Ok(true)
    }
}

/// A unique constraint needs none, since its write lists the new keys. Nor does a table that the transaction has created.
fn build_guards(check: &Check, base: &TenantSnapshot) -> Vec<Op> {
    let Some(reference) = &check.constraint.reference else { return Vec::new() };
    let (root, table) = (check.constraint.root, reference.table.id);
    let referencing = base.tables.get(&root).filter(|_| check.cause != Cause::Added);
    let referencing = referencing.map(|rows| Op::NoNewRows { table: root, next_row: rows.next_row() });
    let referenced = base.tables.get(&table).map(|rows| match check.cause {
        Cause::Added => Op::GuardKeys(table, KeyGuard::KeptSince(base.logged())),
        Cause::Removed | Cause::Cascaded => Op::GuardKeys(table, KeyGuard::Removed),
        // Those who delete do not know of a new constraint yet.
        Cause::Validation => Op::SameRows { table, next_row: rows.next_row(), rows: rows.rows() },
    });
    referencing.into_iter().chain(referenced).collect()
}

fn is_same_kind(a: &Op, b: &Op) -> bool {
    match (a, b) {
        (Op::GuardKeys(a, x), Op::GuardKeys(b, y)) => a == b && std::mem::discriminant(x) == std::mem::discriminant(y),
        (Op::NoNewRows { table: a, .. }, Op::NoNewRows { table: b, .. })
        | (Op::SameRows { table: a, .. }, Op::SameRows { table: b, .. }) => a == b,
        _ => false,
    }
}
