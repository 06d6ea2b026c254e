//! Who gets a lock, who waits, and what is left.

use std::sync::Arc;
use std::time::Duration;

use super::*;

fn request(pid: i32, key: i64, shared: bool) -> Request {
    Request { pid, tenant: TenantId(5), key: Key::One(key), shared, lasts: LockScope::Session }
}

/// Asks for a lock in a task of its own, and returns once it waits or has it.
async fn ask(locks: &Arc<Locks>, request: Request) -> tokio::task::JoinHandle<Result<()>> {
    let locks = locks.clone();
    let before = locks.all().len();
    let asked = locks.clone();
    let task = tokio::spawn(async move { asked.lock(request, None, 0).await });
    while locks.all().len() == before && !task.is_finished() {
        tokio::task::yield_now().await;
    }
    task
}

#[tokio::test]
async fn who_comes_first_is_served_first() {
    let locks = Arc::new(Locks::default());
    assert!(locks.try_lock(request(1, 7, true)).unwrap());
    assert!(locks.try_lock(request(2, 7, true)).unwrap(), "shared");
    let writer = ask(&locks, request(3, 7, false)).await;
    assert!(!locks.try_lock(request(4, 7, true)).unwrap(), "behind the one who waits");
    assert!(locks.try_lock(request(1, 7, true)).unwrap(), "who holds it need not queue");
    let reader = ask(&locks, request(4, 7, true)).await;
    assert_eq!(locks.blocking(4, |_| true), [3]);
    assert_eq!(locks.blocking(3, |_| true), [1, 2]);
    assert!(locks.blocking(3, |tenant| tenant != TenantId(5)).is_empty());
    assert!(locks.unlock(&request(2, 7, true)) && locks.unlock(&request(1, 7, true)));
    assert!(!writer.is_finished(), "taken twice, released once");
    assert!(locks.unlock(&request(1, 7, true)));
    assert!(!locks.unlock(&request(1, 7, true)));
    writer.await.unwrap().unwrap();
    assert!(!reader.is_finished());
    locks.leave(3);
    reader.await.unwrap().unwrap();
    locks.leave(4);
    assert!(locks.all().is_empty() && locks.state.lock().locks.is_empty());
}

#[tokio::test]
async fn a_circle_is_told_to_who_closes_it() {
    let locks = Arc::new(Locks::default());
    for pid in 1..=3 {
        assert!(locks.try_lock(request(pid, i64::from(pid), false)).unwrap());
    }
    let first = ask(&locks, request(1, 2, false)).await;
    let second = ask(&locks, request(2, 3, false)).await;
    let e = locks.lock(request(3, 1, true), None, 0).await.unwrap_err();
    assert_eq!((e.code(), e.message()), (SqlState::DEADLOCK_DETECTED, "deadlock detected"));
    let lines = [
        "Process 3 waits for ShareLock on advisory lock [5,0,1,1]; blocked by process 1.",
        "Process 1 waits for ExclusiveLock on advisory lock [5,0,2,1]; blocked by process 2.",
        "Process 2 waits for ExclusiveLock on advisory lock [5,0,3,1]; blocked by process 3.",
    ];
    assert_eq!(e.get_detail(), Some(lines.join("\n").as_str()));
    locks.leave(3);
    second.await.unwrap().unwrap();
    locks.leave(2);
    first.await.unwrap().unwrap();
}

#[tokio::test]
async fn who_gives_up_leaves_no_trace() {
    let locks = Arc::new(Locks::default());
    assert!(locks.try_lock(request(1, 7, false)).unwrap());
    let late = locks.lock(request(2, 7, false), Some(Duration::from_millis(5)), 0).await;
    assert_eq!(late.unwrap_err().code(), SqlState::LOCK_NOT_AVAILABLE);
    let waiting = ask(&locks, request(3, 7, false)).await;
    waiting.abort();
    assert!(waiting.await.unwrap_err().is_cancelled());
    assert_eq!(locks.all().len(), 1);
    locks.leave(1);
    assert!(locks.state.lock().locks.is_empty() && locks.state.lock().waits.is_empty());
}

#[tokio::test]
async fn locks_of_a_transaction_go_with_it() {
    let locks = Locks::default();
    let within = |key| Request { lasts: LockScope::Transaction, ..request(1, key, false) };
    assert!(locks.try_lock(request(1, 1, false)).unwrap() && locks.try_lock(within(2)).unwrap());
    let savepoint = locks.mark();
    assert!(locks.try_lock(within(3)).unwrap());
    assert!(!locks.unlock(&within(3)), "only its end releases it");
    locks.end_transaction(1, savepoint);
    assert!(locks.try_lock(request(2, 3, false)).unwrap());
    assert!(!locks.try_lock(request(2, 2, false)).unwrap());
    locks.end_transaction(1, 0);
    assert!(locks.try_lock(request(2, 2, false)).unwrap());
    assert!(!locks.try_lock(request(2, 1, false)).unwrap());
    locks.unlock_all(1);
    assert!(locks.try_lock(request(2, 1, false)).unwrap());
}

#[test]
fn a_tenant_takes_its_share_at_most() {
    let locks = Locks::default();
    for key in 0..TENANT_MAX as i64 {
        assert!(locks.try_lock(request(1, key, false)).unwrap());
    }
    let code = |r: Request| locks.try_lock(r).map_err(|e| e.code());
    assert_eq!(code(request(2, -1, false)), Err(SqlState::OUT_OF_MEMORY));
    assert_eq!(code(Request { tenant: TenantId(6), ..request(3, 0, false) }), Ok(true), "another tenant");
    assert!((0..TENANT_MAX as i64).all(|key| locks.unlock(&request(1, key, false))));
    assert_eq!(code(request(2, -1, false)), Ok(true));
    locks.leave(2);
    locks.leave(3);
    let state = locks.state.lock();
    assert!(state.locks.is_empty() && state.taken.is_empty() && state.held_by_tenant.is_empty() && state.held == 0);
}

#[test]
fn rows_of_a_table_are_counted_by_who_has_locked_them() {
    let locks = Locks::default();
    let row = |pid, table, hash| Request {
        key: Key::Row(table, hash),
        lasts: LockScope::Transaction,
        ..request(pid, 0, false)
    };
    assert!(locks.try_lock(row(1, 7, 1)).unwrap() && locks.try_lock(row(1, 7, 2)).unwrap());
    assert!(locks.try_lock(row(2, 7, 3)).unwrap() && locks.try_lock(row(2, 8, 1)).unwrap());
    let others = |table, pid| locks.rows_of_others(TenantId(5), table, pid);
    assert_eq!((others(7, 1), others(7, 2), others(7, 3), others(9, 1)), (1, 2, 3, 0));
    assert!(locks.holds(&row(1, 7, 1)) && !locks.holds(&row(2, 7, 1)) && locks.is_taken(&row(2, 7, 1)));
    assert!(locks.holds(&Request { shared: true, ..row(1, 7, 1) }), "more than it would ask for");
    locks.end_transaction(1, 0);
    assert_eq!((others(7, 2), others(7, 3)), (0, 1));
    locks.end_transaction(2, 0);
    assert!(locks.state.lock().rows.is_empty());
}
