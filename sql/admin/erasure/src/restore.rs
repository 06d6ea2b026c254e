//! Repeats in a restored tenant the erasures that came after its state. Until then only superusers can connect to it.
//!
//! 1. Before the tenant is installed, [`import_ledgers`] adds the later entries in [`Stage::Removing`], and a marker
//!    record that closes the tenant. So it never exists with the rows and without the marker.
//! 2. RESTORE then calls [`repeat_erasures`], which sweeps as after a crash and removes the marker at the end.
//!
//! If step 2 fails or the server dies, the marker stays and the worker retries. The purge follows as for any erasure.

use std::collections::BTreeSet;

use bytes::Bytes;
use sightline_backup::LedgerCopy;
use sightline_context::answer::Notice;
use sightline_context::query::QueryContext;
use sightline_context::stored::decode_value;
use sightline_storage::command::Op;
use sightline_storage::records::RecordKey;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;

use crate::ledger::{Entry, Header, Stage, list_pending};
use crate::names::NO_TABLE;
use crate::sweep::Sweep;
use crate::worker::Activity;

/// The ledgers and the state are of one tenant at different times, so the newest ledger contains the others.
pub(crate) fn import_ledgers(snapshot: &TenantSnapshot, ledgers: &[LedgerCopy]) -> Result<Vec<Op>> {
    let known = Header::find(snapshot)?.unwrap_or_default();
    let (known_id, mut newest) = (known.last_id, None::<(Header, _)>);
    for (ledger, header) in ledgers.iter().filter_map(|ledger| Some((ledger, ledger.get("")?))) {
        let header: Header = decode_value(header.as_bytes())?;
        if header.last_id > newest.as_ref().map_or(known_id, |(newest, _)| newest.last_id) {
            newest = Some((header, ledger));
        }
    }
    let mut ops = Vec::new();
    if let Some((mut header, ledger)) = newest {
        // Rules are only appended, so those beyond the known ones are newer than the state, and may name tables that it
        // lacks.
        header.rules.iter_mut().skip(known.rules.len()).for_each(|rules| rules.adapt_to(&snapshot.catalog, true));
        ops.push(header.put(snapshot));
        for (name, entry) in ledger.iter().filter(|(name, _)| !name.is_empty()) {
            let entry: Entry = decode_value(entry.as_bytes())?;
            // Refuses a damaged ledger now; later it would keep the tenant closed for good.
            header.get_rules(entry.rules)?;
            if entry.id > known_id {
                ops.extend(entry.start(snapshot, name));
            }
        }
    }
    // The backup may also have caught an erasure between its first command and the end of its sweep.
    if !ops.is_empty() || !list_pending(snapshot, |progress| progress.stage == Stage::Removing)?.is_empty() {
        ops.push(close_tenant(snapshot));
    }
    Ok(ops)
}

/// Adds the entries of a tenant that was restored from the same backup and took the original's place. Its ledger and the
/// state's have grown apart, so ids mean nothing, and each entry that the state lacks gets a new one.
pub(crate) fn import_later_ledger(snapshot: &TenantSnapshot, ledger: &LedgerCopy) -> Result<Vec<Op>> {
    let Some(later) = ledger.get("") else { return Ok(Vec::new()) };
    let later: Header = decode_value(later.as_bytes())?;
    let (mut header, mut missing) = (Header::find(snapshot)?.map_or_else(Header::generate, Ok)?, Vec::new());
    for (name, entry) in ledger.iter().filter(|(name, _)| !name.is_empty()) {
        let entry: Entry = decode_value(entry.as_bytes())?;
        if Entry::find(snapshot, name)?.is_none_or(|known| known.requested_at < entry.requested_at) {
            missing.push((name, entry));
        }
    }
    missing.sort_by_key(|(_, entry)| entry.id);
    let mut ops = Vec::new();
    for (name, entry) in missing {
        let mut rules = later.get_rules(entry.rules)?.clone();
        rules.adapt_to(&snapshot.catalog, false);
        let rules = header.adopt_rules(rules, &later);
        header.last_id += 1;
        ops.extend(Entry { id: header.last_id, rules, ..entry }.start(snapshot, name));
    }
    if !ops.is_empty() {
        ops.extend([header.put(snapshot), close_tenant(snapshot)]);
    }
    Ok(ops)
}

fn close_tenant(snapshot: &TenantSnapshot) -> Op {
    Op::PutRecord(snapshot.records.change(RecordKey::of_restored_erasures(), Some(Bytes::from_static(b"{}"))))
}

/// Returns the number of erasures to repeat, and the names of their entities that do not exist.
fn count_removals(snapshot: &TenantSnapshot) -> Result<(usize, BTreeSet<String>)> {
    let (header, mut missing) = (Header::find(snapshot)?.unwrap_or_default(), BTreeSet::new());
    let pending = list_pending(snapshot, |progress| progress.stage == Stage::Removing)?;
    for (name, _) in &pending {
        if let Some(entry) = Entry::find(snapshot, name)?
            && header.get_rules(entry.rules)?.table == NO_TABLE
        {
            missing.insert(entry.entity);
        }
    }
    Ok((pending.len(), missing))
}

pub(crate) async fn repeat_erasures(ctx: &QueryContext, tenant: TenantId) {
    let database = &ctx.database;
    let name = database.engine.meta().tenant(tenant).map(|def| def.name.clone()).unwrap_or_default();
    let repeated = async {
        let _turn = Activity::of(database).take_turn(tenant).await;
        let (count, missing) = count_removals(&*database.engine.snapshot(tenant)?)?;
        for entity in missing {
            let message =
                format!("tenant \"{name}\" lacks the table or key of \"{entity}\", so its erasures have no effect");
            let hint = Some("If the restored state has those rows in other tables, erase them again.".to_owned());
            ctx.limits.push_notice(Notice { hint, ..Notice::warning(SqlState::new("01000"), message) });
        }
        if count > 0 {
            Box::pin(Sweep { database, tenure: &database.find_tenure(tenant)?, tenant }.resume_removals()).await?;
            let message = format!("tenant \"{name}\": erasures that were repeated: {count}");
            ctx.limits.push_notice(Notice::new(SqlState::new("00000"), message));
        }
        Result::Ok(())
    };
    if let Err::<(), Error>(error) = repeated.await {
        let message = format!("tenant \"{name}\" accepts only superusers until its erasures have been repeated");
        let warning = Notice::warning(SqlState::new("01000"), message).detail(error.message().to_owned());
        ctx.limits.push_notice(Notice { hint: Some("sys.erasures shows the progress there.".to_owned()), ..warning });
    }
}
