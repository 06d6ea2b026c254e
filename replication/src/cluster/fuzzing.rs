//! The fuzz target `peer`. See `fuzz/README.md`.

use bytes::Bytes;
use futures::FutureExt;
use sightline_storage::cluster::{Event, HardState, Members, NodeId, StoredGroup, Task};
use sightline_storage::ids::{GroupId, Index};

use super::messages::{JoinRequest, JoinResponse, Report, decode, pop_raft};
use crate::core::{Config, Core, ELECTION_TICKS, Output};
use crate::peer::{fuzzing, read_frame};

const GROUP: GroupId = GroupId(1);
const FRAME_BYTES_MAX: usize = 1 << 16;

/// Gives node 1 of a group of three the frames of the input, and panics if they show a fault.
///
/// The first byte of a frame stands for the connection that it would come by, or for the passing of time.
pub fn check_frames(mut input: &[u8]) {
    let mut core = start_core();
    while let Some(Ok(Some(mut frame))) = read_frame(&mut input, FRAME_BYTES_MAX).now_or_never() {
        match *frame.split_to(frame.len().min(1)) {
            [b'r'] => {
                while let Ok((group, message)) = pop_raft(&mut frame) {
                    core.step(group, message);
                }
            }
            [b't'] => (0..ELECTION_TICKS).for_each(|_| core.tick()),
            [b'q'] => core.read(GROUP, 1),
            [b'c'] => fuzzing::check_message(&frame),
            _ => check_call(frame),
        }
        run_tasks(&mut core);
        let view = core.view(GROUP);
        assert!(view.applied <= view.commit && view.commit <= view.last, "{view:?}");
    }
}

fn start_core() -> Core {
    let group = StoredGroup {
        group: GROUP,
        hard: HardState { term: 1, vote: 0, commit: Index(1) },
        members: Members { voters: [1, 2, 3].map(NodeId).into(), ..Members::default() },
        truncated: Index(1),
        terms: vec![(Index(1), 1)],
        applied: Index(1),
        tail: Vec::new(),
    };
    Core::new(Config { node: NodeId(1), seed: 0 }, vec![group]).expect("the group is consistent")
}

/// Stands in for the writer. It stores nothing, so it cannot fetch entries.
fn run_tasks(core: &mut Core) {
    let finish = |output| match output {
        Output::Task(Task::Persist { sequence, .. }) => Some(Event::Persisted { sequence }),
        Output::Task(Task::Apply { group, entries }) => Some(Event::Applied { group, index: entries.last()?.index }),
        _ => None,
    };
    loop {
        core.release();
        let events = Vec::from_iter(core.poll().into_iter().filter_map(finish));
        if events.is_empty() {
            return;
        }
        events.into_iter().for_each(|event| core.report(event));
    }
}

fn check_call(body: Bytes) {
    for group in decode::<Report>(body.clone()).unwrap_or_default().groups {
        let members = group.to_view().members;
        assert_eq!(Members::decode(&members.encode()).ok(), Some(members));
    }
    let _refused = (decode::<JoinRequest>(body.clone()), decode::<JoinResponse>(body));
}
