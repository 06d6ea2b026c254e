//! What is printed is read again as it was, and words of objects are free for everybody else.

use sightline_types::alert::{Event, Fallback, Severity};
use sightline_types::object_kind::Required;
use sightline_types::random::SeededRandom;

use super::*;
use super::{Command, Mode, OptionValue, Parameter, Reference, Route, Row, Source, TriggerClause};
use crate::parser::parse;

fn one(sql: &str) -> Verb {
    let mut all = parse(sql).unwrap_or_else(|e| panic!("{sql}: {e}"));
    assert_eq!(all.len(), 1, "{sql}");
    match all.remove(0).body.clone() {
        Body::Object(statement) => statement.verb,
        other => panic!("{sql}: {other:?}"),
    }
}

fn created(sql: &str) -> CreateObject {
    match one(sql) {
        Verb::Create(create) => *create,
        other => panic!("{sql}: {other:?}"),
    }
}

struct Chance(SeededRandom);

impl Chance {
    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.0.below(bound as u64)).expect("below a usize")
    }

    fn one_of<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }

    fn text(&mut self) -> String {
        const PIECES: [&str; 12] = ["a", "5 minutes", "'", "\"", "$$", "$do1$", ";", "\n", "é", " -- x", "\\", "$"];
        (0..self.below(6)).map(|_| self.one_of(&PIECES)).collect()
    }

    fn maybe(&mut self) -> Option<String> {
        if self.below(2) == 0 { None } else { Some(self.text()) }
    }

    fn name(&mut self) -> Name {
        const NAMES: [&str; 6] = ["nightly", "select", "Mixed Case", "a\"b", "schedule", "_1"];
        (0..=self.below(2)).map(|_| self.one_of(&NAMES).to_string()).collect()
    }

    fn trigger(&mut self) -> TriggerClause {
        match self.below(6) {
            0 => TriggerClause::Every {
                every: self.text(),
                offset: self.maybe(),
                starts: self.maybe(),
                ends: self.maybe(),
                zone: self.maybe(),
            },
            1 => TriggerClause::Cron { expression: self.text(), zone: self.maybe() },
            2 => TriggerClause::At(self.text()),
            3 => TriggerClause::After {
                parents: (0..=self.below(3)).map(|_| self.name()).collect(),
                on: self.one_of(&[Required::Success, Required::Failure, Required::Completion]),
            },
            4 => TriggerClause::Change {
                of: (0..self.below(3)).map(|_| self.name()).collect(),
                every: self.some(|c| {
                    Box::new(TriggerClause::Every {
                        every: c.text(),
                        offset: None,
                        starts: None,
                        ends: None,
                        zone: c.maybe(),
                    })
                }),
            },
            _ => TriggerClause::Manual,
        }
    }

    fn some<T>(&mut self, make: impl FnOnce(&mut Chance) -> T) -> Option<T> {
        (self.below(2) == 0).then(|| make(self))
    }

    fn several<T>(&mut self, make: impl Fn(&mut Chance) -> T) -> Vec<T> {
        (0..=self.below(2)).map(|_| make(self)).collect()
    }

    fn word(&mut self) -> String {
        self.name().remove(0)
    }

    fn reference(&mut self) -> Reference {
        Reference { name: self.name(), oid: 0 }
    }

    fn condition(&mut self) -> String {
        self.one_of(&["true", "(SELECT count(*) > 0 FROM t)", "a = 'x' -- why", "NOT b AND c BETWEEN 1 AND 2"])
            .to_string()
    }

    fn query(&mut self) -> Source {
        Source::Query(
            self.one_of(&[
                "SELECT * FROM t",
                "VALUES (1) -- why\n, (2)",
                "WITH 表 AS (SELECT ';') SELECT 1 FROM 表 ORDER BY 1",
            ])
            .to_string(),
        )
    }

    fn alert(&mut self) -> Clauses {
        let severity = |c: &mut Chance| c.one_of(&Severity::NAMES).1;
        let route = |c: &mut Chance| Route {
            channel: c.reference(),
            template: c.some(Chance::reference),
            events: c.some(|c| c.several(|c| c.one_of(&Event::NAMES).1)),
            min_severity: c.some(severity),
        };
        Clauses {
            key: self.some(Chance::name),
            severity: self.some(severity),
            levels: self.some(|c| c.several(|c| (c.condition(), severity(c)))),
            pending: self.maybe(),
            keep: self.maybe(),
            on_no_data: self.some(|c| c.one_of(&Fallback::NAMES).1),
            on_error: self.some(|c| c.one_of(&Fallback::NAMES).1),
            labels: self.some(|c| c.several(|c| (c.word(), c.text()))),
            annotations: self.some(|c| c.several(|c| (c.word(), c.text()))),
            notify: self.some(|c| c.several(route)),
            chart: self.some(Chance::reference),
            repeat: self.maybe(),
            group: self.some(|c| (c.name(), c.maybe())),
            inhibited: self.some(|c| (c.several(Chance::reference), c.some(Chance::name).unwrap_or_default())),
            command: self.some(|c| Command { text: c.text(), script: true }),
            source: Some(self.query()),
            ..Clauses::default()
        }
    }

    fn clauses(&mut self, kind: ObjectKind) -> Clauses {
        const STATEMENTS: [&str; 3] =
            ["DELETE FROM t", "INSERT INTO t VALUES (scheduled_at(), 'a;b')", "SELECT $$ ; $$"];
        let (none, mode) = (Clauses::default(), self.some(|c| c.one_of(&Mode::NAMES).1));
        let (on, key) = (self.some(Chance::reference), self.some(Chance::name));
        match kind {
            ObjectKind::Schedule => {
                let script = self.below(2) == 0;
                let text = if script { self.text() } else { self.one_of(&STATEMENTS).to_string() };
                Clauses { condition: self.some(Chance::condition), command: Some(Command { text, script }), ..none }
            }
            ObjectKind::Alert => self.alert(),
            ObjectKind::Probe | ObjectKind::Channel => Clauses { of_type: Some(self.word()), ..none },
            ObjectKind::Segment => {
                // A comment behind the last word of a statement is no part of it.
                let sources = [self.query(), Source::Where(self.condition() + "\nOR d"), Source::Static];
                Clauses { on, key, mode, source: Some(sources[self.below(3)].clone()), ..none }
            }
            ObjectKind::MaterializedView => Clauses { columns: key, mode, source: Some(self.query()), ..none },
            ObjectKind::Entity => {
                let contact = self.some(|c| c.several(|c| (c.word(), c.word())));
                Clauses { on, key, contact, locale: self.some(Chance::word), zone: self.some(Chance::word), ..none }
            }
            ObjectKind::Template => Clauses {
                locale: self.maybe(),
                format: self.some(Chance::word),
                subject: self.maybe(),
                body: self.maybe(),
                ..none
            },
            ObjectKind::Model => Clauses { of_type: Some(self.word()), source: Some(self.query()), ..none },
            ObjectKind::Campaign => {
                let create_step = |c: &mut Chance, action, branches| {
                    let when = c.some(Chance::condition);
                    campaign::Step { name: c.word(), action, when, options: Vec::new(), branches }
                };
                let send = |c: &mut Chance| {
                    let (template, channel, to) = (c.reference(), c.reference(), c.some(Chance::condition));
                    create_step(c, campaign::StepAction::Send { template, channel, to }, Vec::new())
                };
                let choose = |c: &mut Chance| {
                    let (condition, branches) = (c.condition(), vec![c.several(send), c.several(send)]);
                    create_step(c, campaign::StepAction::If(condition), branches)
                };
                let campaign = campaign::CampaignClauses {
                    entry: Some((campaign::Entry::Members, self.reference())),
                    exit_when: self.some(Chance::condition),
                    goal: self.some(|c| campaign::Goal { condition: c.condition(), within: c.maybe() }),
                    steps: Some(self.several(choose)),
                    ..Default::default()
                };
                Clauses { campaign: Some(Box::new(campaign)), ..none }
            }
            ObjectKind::Secret => none,
            ObjectKind::Delivery => {
                let target = Some((self.one_of(&[ObjectKind::Dashboard, ObjectKind::Alert]), self.reference()));
                Clauses { delivery: delivery::DeliveryClauses { target, channel: on, to: self.maybe() }, ..none }
            }
            ObjectKind::Pipeline => {
                let data = data::DataClauses {
                    table: Some(self.reference()),
                    columns: key,
                    on_conflict: self.some(|c| data::OnConflict { key: c.name(), updates: c.below(2) == 0 }),
                    on_bad_row: on.map(data::BadRowAction::DeadLetter),
                    ..Default::default()
                };
                Clauses { data, source: Some(self.query()), ..none }
            }
            ObjectKind::Subscription => {
                let (server, tables) = (Some(self.word()), self.some(|c| c.several(Chance::name)));
                Clauses { data: data::DataClauses { server, publications: key, tables, ..Default::default() }, ..none }
            }
            ObjectKind::Sink => {
                let (table, columns) = (Some(self.reference()), self.some(|c| c.several(Chance::word)));
                let data = data::DataClauses { table, columns, server: self.some(Chance::word), ..Default::default() };
                Clauses { data, key, of_type: Some(self.word()), ..none }
            }
            ObjectKind::Expectation => {
                let (check, on_bad_row) = (Some(self.condition()), self.some(|_| data::BadRowAction::Warn));
                Clauses { data: data::DataClauses { table: on, check, on_bad_row, ..Default::default() }, ..none }
            }
            ObjectKind::Report => {
                let block = |c: &mut Chance| match c.below(3) {
                    0 => Block::PageBreak,
                    1 => Block::Text { template: c.word(), query: c.some(|_| "SELECT 1 -- one".to_string()) },
                    _ => Block::Table(TableBlock {
                        title: c.maybe(),
                        query: "TABLE t".to_string(),
                        groups: c.some(|c| c.several(Chance::word)).unwrap_or_default(),
                        totals: c.some(|c| c.several(Chance::word)).unwrap_or_default(),
                    }),
                };
                Clauses { source: Some(Source::Blocks(self.several(block))), ..none }
            }
            ObjectKind::Chart | ObjectKind::Endpoint => {
                let parameter = |c: &mut Chance| Parameter {
                    name: c.word(),
                    ty: "numeric(9, 2)".to_string(),
                    default: c.some(Chance::condition),
                    ..Parameter::default()
                };
                Clauses { parameters: self.some(|c| c.several(parameter)), source: Some(self.query()), ..none }
            }
            ObjectKind::Dashboard => {
                let click = |c: &mut Chance| {
                    let action = c.one_of(&ClickAction::ALL);
                    let target = (action != ClickAction::Set).then(|| c.reference());
                    (0, Click { action, target, arguments: c.several(|c| (c.word(), c.word())) })
                };
                let row = |c: &mut Chance| Row {
                    charts: c.several(|c| (c.reference(), c.some(|_| 4))),
                    clicks: Vec::from_iter(c.some(click)),
                    texts: Vec::from_iter(c.maybe().map(|markdown| TextTile {
                        after_charts: c.one_of(&[0, 1]),
                        markdown,
                        width: c.some(|_| 3),
                    })),
                    height: c.some(|_| 200),
                    tab: None,
                };
                let control = |c: &mut Chance| Parameter {
                    name: c.word(),
                    ty: "text".to_string(),
                    default: c.some(Chance::condition),
                    options: c.some(|_| "SELECT a FROM t -- )".to_string()),
                    label: c.maybe(),
                    binding: c.some(|c| Binding {
                        kind: c.one_of(&[BindingKind::Values, BindingKind::Range]),
                        columns: c.several(|c| FilterColumn { relation: vec![c.word()], column: c.word() }),
                    }),
                };
                let (parameters, refresh) = (self.some(|c| c.several(control)), self.maybe());
                let is_live = refresh.is_none() && self.below(2) == 0;
                let mut rows = self.several(row);
                if let Some(name) = self.maybe() {
                    rows.iter_mut().zip(0..).for_each(|(row, n)| row.tab = Some(format!("{name}{}", n / 2)));
                }
                Clauses { parameters, refresh, is_live, source: Some(Source::Rows(rows)), ..none }
            }
        }
    }

    fn create(&mut self) -> CreateObject {
        let kind = self.one_of(&ObjectKind::ALL);
        let (or_replace, if_not_exists) = self.one_of(&[(false, false), (true, false), (false, true)]);
        let value = |c: &mut Chance| c.maybe().map_or_else(|| OptionValue::Secret(c.reference()), OptionValue::Text);
        let clauses = Clauses {
            trigger: (kind.runs() && !matches!(kind, ObjectKind::Subscription | ObjectKind::Sink))
                .then(|| self.trigger()),
            options: (0..self.below(3)).map(|n| (format!("key{n}"), value(self))).collect(),
            comment: self.maybe(),
            ..self.clauses(kind)
        };
        let with_data = !kind.is_relation() || self.below(2) == 0;
        CreateObject { kind, name: self.name(), or_replace, if_not_exists, clauses, with_data }
    }
}

#[test]
fn no_text_repeats_a_secret() {
    for sql in
        ["SELECT 1; CREATE SECRET s AS 'hunter2'", "ALTER SECRET s SET AS $$hunter2$$", "alter secret s as 'hunter2'"]
    {
        assert!(!format!("{:?}", parse(sql).expect("parses")).contains("hunter2"), "{sql}");
    }
    for sql in ["CREATE SECRET s 'hunter2'", "CREATE OR REPLACE SECRET s AS hunter2", "CREATE SECRET s AS 'hunter2"] {
        assert!(!format!("{:?}", parse(sql).expect_err("is wrong")).contains("hunter2"), "{sql}");
    }
}

#[test]
fn what_is_printed_is_read_as_it_was() {
    let mut chance = Chance(SeededRandom(7));
    for _ in 0..2000 {
        let create = chance.create();
        let text = create.to_string();
        assert_eq!(created(&text), create, "{text}");
        assert_eq!(created(&text).to_string(), text);
    }
}

#[test]
fn clauses_stand_in_any_order_and_once() {
    let wanted = created("CREATE SCHEDULE s EVERY '5 minutes' OFFSET '1 minute' WHEN a WITH (retries = 3) DO SELECT 1");
    let other = "create schedule S with (retries = '3') when a every 5 MINUTES offset INTERVAL '1 minute' do SELECT 1";
    assert_eq!(created(other), wanted);
    for wrong in [
        "CREATE SCHEDULE s EVERY '1 h' EVERY '2 h' DO SELECT 1",
        "CREATE SCHEDULE s EVERY '1 h' CRON '* * * * *' DO SELECT 1",
        "CREATE ALERT a MANUAL FOR '1 h' FOR '2 h' AS SELECT 1",
        "CREATE SCHEDULE s MANUAL DO",
        "CREATE OR REPLACE SCHEDULE IF NOT EXISTS s MANUAL DO SELECT 1",
        "PAUSE SCHEDULE",
    ] {
        assert!(parse(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn the_words_are_not_reserved() {
    let sql =
        "SELECT schedule, every, cron FROM schedules AS pause; EXECUTE schedule; EXECUTE schedule(1); SHOW schedule";
    for statement in parse(sql).expect("parses") {
        assert!(!matches!(statement.body, Body::Object(_)), "{}", statement.text);
    }
    let run = one("EXECUTE SCHEDULE a.b WITH (scheduled_at = '2026-11-01')");
    let options = vec![("scheduled_at".to_string(), Some("2026-11-01".to_string()))];
    assert_eq!(run, Verb::Execute { name: vec!["a".to_string(), "b".to_string()], options });
}

#[test]
fn show_is_a_query() {
    for sql in [
        "SHOW SCHEDULES",
        "show schedules from public like 'n%' limit 3",
        "SHOW SCHEDULES WHERE state = 'paused' LIMIT 3",
        "SHOW SCHEDULE HISTORY FOR nightly WHERE status <> 'succeeded' LIMIT 50",
        "SHOW CREATE SCHEDULE \"My own\".nightly",
    ] {
        let statement = parse(sql).expect("parses").remove(0);
        assert!(matches!(statement.body, Body::Query(_)), "{sql}: {}", statement.text);
    }
    assert!(parse("SHOW SCHEDULES LIMIT x").is_err());
}
