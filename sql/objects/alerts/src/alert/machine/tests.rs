//! Tests each row of the table in docs/alerts.md, with evaluations one time unit apart.

use super::*;

const PLAIN: Rule = Rule {
    pending_us: 0,
    keep_us: 0,
    repeat_us: 100,
    missing_evals: 2,
    resolves_missing: false,
    resolved_retention_us: 2,
};
const FOR: Rule = Rule { pending_us: 3, ..PLAIN };
const KEEP: Rule = Rule { keep_us: 2, ..PLAIN };
const REPEAT: Rule = Rule { repeat_us: 2, ..PLAIN };

/// Inputs: `w` and `c` are true with severity warning and critical, `-` is false, `m` is missing, and `?` is no data or
/// an error. Before the next input, `a` acknowledges, `A` acknowledges for three units, and `o` is an outage.
fn live(rule: &Rule, inputs: &str) -> (String, Phase) {
    let (mut phase, mut t, mut said) = (Phase::default(), 0, Vec::new());
    for letter in inputs.chars() {
        let input = match letter {
            'w' => Input::True(Severity::Warning),
            'c' => Input::True(Severity::Critical),
            '-' => Input::False,
            'm' => Input::Missing,
            '?' => Input::Unknown,
            other => {
                let acked_until = Some(if other == 'A' { t + 3 } else { i64::MAX });
                phase = if other == 'o' { phase.after_outage(t) } else { Phase { acked_until, ..phase } };
                continue;
            }
        };
        let step = next(phase, input, t, rule);
        let words = [Some(step.phase.state.name()), step.event.map(Event::name), step.reason];
        said.push(words.into_iter().flatten().collect::<Vec<_>>().join("!"));
        (phase, t) = (step.phase, t + 1);
    }
    (said.join(" "), phase)
}

#[test]
fn every_row_of_the_table() {
    for (rule, inputs, wanted) in [
        (PLAIN, "-m?", "ok ok ok"),
        (PLAIN, "w-w", "firing!firing resolved!resolved firing!firing"),
        (PLAIN, "w---", "firing!firing resolved!resolved resolved ok"),
        (FOR, "wwww", "pending pending pending firing!firing"),
        (FOR, "w-", "pending ok!pending_cancelled"),
        (FOR, "wm?w", "pending pending pending firing!firing"),
        (FOR, "wmwm", "pending pending pending pending"),
        (FOR, "wmm", "pending pending ok!pending_cancelled"),
        (FOR, "w????", "pending pending pending pending pending"),
        (FOR, "wwowwww", "pending pending pending pending pending firing!firing"),
        (PLAIN, "wow", "firing!firing firing"),
        (REPEAT, "wwwww", "firing!firing firing firing!repeat firing firing!repeat"),
        (REPEAT, "wawww-", "firing!firing firing firing firing resolved!resolved"),
        (REPEAT, "wAwwww", "firing!firing firing firing firing firing!repeat"),
        (REPEAT, "waccc", "firing!firing firing!escalated firing firing!repeat"),
        (PLAIN, "cw", "firing!firing firing!deescalated"),
        (KEEP, "cwcww", "firing!firing firing firing firing firing!deescalated"),
        (KEEP, "w-w--", "firing!firing recovering firing recovering resolved!resolved"),
        (KEEP, "w-mm?", "firing!firing recovering recovering recovering recovering"),
        (PLAIN, "wmmm?", "firing!firing firing firing firing firing"),
        (
            Rule { resolves_missing: true, ..PLAIN },
            "wm??m",
            "firing!firing firing firing firing resolved!resolved!missing",
        ),
    ] {
        assert_eq!(live(&rule, inputs).0, wanted, "{inputs} by {rule:?}");
    }
}

#[test]
fn an_episode_lasts_until_it_is_resolved() {
    assert_eq!(live(&KEEP, "-w-w").1.active_since, 1);
    assert_eq!(live(&PLAIN, "-w-w").1.active_since, 3);
    assert_eq!(live(&PLAIN, "wcw-").1.peak, Severity::Critical);
}

#[test]
fn time_alone_changes_it_at_its_deadline() {
    for (rule, inputs, wanted) in
        [(FOR, "-", None), (FOR, "-w", Some(4)), (KEEP, "w-", Some(2)), (KEEP, "cw", Some(2)), (PLAIN, "w", Some(100))]
    {
        assert_eq!(live(&rule, inputs).1.deadline(&rule), wanted, "{inputs}");
    }
}
