//! Who hears what, and when the queue lets go of it.

use super::*;

const TENANT: TenantId = TenantId(5);

/// Commits, for a session, what `say` says.
fn commit(notifier: &Notifier, pid: i32, say: impl FnOnce(&mut Pending)) -> bool {
    let mut pending = Pending::default();
    say(&mut pending);
    notifier.send(TENANT, pid, &Arc::default(), pending).0
}

fn listen(pending: &mut Pending, channel: &str) {
    pending.change(Change::Listen(channel.into()), 0).unwrap();
}

fn heard(notifier: &Notifier, pid: i32) -> Vec<String> {
    notifier.read(TENANT, pid).iter().map(|n| format!("{}:{}:{}", n.pid, n.channel, n.payload)).collect()
}

#[test]
fn messages_reach_who_listens() {
    let notifier = Notifier::default();
    assert!(commit(&notifier, 1, |p| listen(p, "a")));
    assert!(commit(&notifier, 2, |p| listen(p, "b")));
    commit(&notifier, 3, |p| {
        for (channel, payload) in [("a", "x"), ("b", "y"), ("a", "x"), ("a", ""), ("c", "z")] {
            p.notify(channel, payload).unwrap();
        }
    });
    assert_eq!(heard(&notifier, 1), ["3:a:x", "3:a:"]);
    assert!(notifier.usage(TENANT) > 0.0, "the other has not read it");
    assert_eq!(heard(&notifier, 2), ["3:b:y"]);
    assert!(heard(&notifier, 1).is_empty() && notifier.usage(TENANT) == 0.0);
    assert!(notifier.read(TenantId(6), 1).is_empty(), "another tenant");
    assert!(!commit(&notifier, 1, |p| p.change(Change::UnlistenAll, 1).unwrap()));
    notifier.leave(TENANT, 2);
    assert!(notifier.queues.lock().is_empty());
}

#[test]
fn a_transaction_hears_itself_if_it_begins_to_listen() {
    let notifier = Notifier::default();
    commit(&notifier, 1, |p| listen(p, "z"));
    commit(&notifier, 2, |p| p.notify("z", "before").unwrap());
    commit(&notifier, 2, |p| {
        p.notify("a", "own").unwrap();
        listen(p, "a");
        listen(p, "z");
        listen(p, "a");
    });
    assert_eq!(heard(&notifier, 2), ["2:a:own"]);
    assert_eq!(notifier.channels(TENANT, 2), ["a", "z"]);
    assert_eq!(notifier.count(TENANT, 2), 2);
}

#[test]
fn a_savepoint_takes_back_what_came_since() {
    let mut pending = Pending::default();
    pending.notify("a", "1").unwrap();
    let mark = pending.mark();
    pending.notify("a", "2").unwrap();
    pending.notify("a", "1").unwrap();
    listen(&mut pending, "a");
    pending.undo(mark);
    assert!(pending.messages.len() == 1 && pending.changes.is_empty());
    pending.notify("a", "2").unwrap();
    assert_eq!(pending.messages.len(), 2, "it is new again");
    pending.undo(Mark::default());
    assert!(pending.is_empty() && pending.bytes == 0);
}

#[test]
fn limits() {
    let mut pending = Pending::default();
    let mut refused = |channel: &str, bytes: usize| {
        let error = pending.notify(channel, &"x".repeat(bytes)).unwrap_err();
        format!("{} {}", error.code(), error.message())
    };
    assert_eq!(refused("", 1), "22023 channel name cannot be empty");
    assert_eq!(refused(&"c".repeat(64), 1), "22023 channel name too long");
    assert_eq!(refused("c", 8000), "22023 payload string too long");
    let notifier = Notifier::default();
    commit(&notifier, 1, |p| listen(p, "a"));
    let fill = |n: usize| {
        let mut pending = Pending::default();
        (0..n).for_each(|i| pending.notify("a", &format!("{i:07999}")).unwrap());
        pending
    };
    let (_, warning) = notifier.send(TENANT, 2, &Arc::default(), fill(3000));
    assert!(warning.is_some_and(|w| w.message.starts_with("NOTIFY queue is ")), "over half of it is taken");
    assert_eq!(notifier.check_room(TENANT, &fill(3000)).unwrap_err().code(), SqlState::PROGRAM_LIMIT_EXCEEDED);
    assert_eq!(heard(&notifier, 1).len(), 3000);
    assert!(notifier.check_room(TENANT, &fill(3000)).is_ok());
}
