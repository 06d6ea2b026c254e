//! The clauses of CREATE and of ALTER … SET. They stand in any order, each once; a query or a command without quotes comes last, since
//! it would take the words behind it for its own.

use sightline_types::alert::{Event, Fallback, Severity};
use sightline_types::object_kind::ObjectKind;
use sightline_types::secret::Secret;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::campaign::{self, CampaignClauses};
use super::dashboard::{self, Click};
use super::data::{self, DataClauses};
use super::report::{Block, parse_block};
use super::trigger::{TriggerClause, duration, trigger};
use super::{Name, as_written, behind, expression, once, parts, query};
use crate::parser::skip;
use crate::parser::tokens::{expect, is_word, name, optional, plain_value, string, words};

/// All that may be said of an object; each kind has some of it. Expressions and durations are texts as they were written.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Clauses {
    /// Names for the columns of a materialized view.
    pub columns: Option<Vec<String>>,
    /// Those of a chart, dashboard or endpoint.
    pub parameters: Option<Vec<Parameter>>,
    /// REFRESH EVERY of a dashboard.
    pub refresh: Option<String>,
    /// REFRESH ON CHANGE of a dashboard. It excludes `refresh`.
    pub is_live: bool,
    /// What the mails of an alert show.
    pub chart: Option<Reference>,
    /// ON: the table of an entity; the entity or table of a segment.
    pub on: Option<Reference>,
    /// KEY, and KEYED BY of an alert.
    pub key: Option<Vec<String>>,
    pub mode: Option<Mode>,
    pub trigger: Option<TriggerClause>,
    /// TYPE of a channel, probe or model.
    pub of_type: Option<String>,
    /// Kinds of addresses of an entity, and their columns.
    pub contact: Option<Vec<(String, String)>>,
    /// The locale of a template; the column with that of an entity.
    pub locale: Option<String>,
    /// The column with the time zone of an entity.
    pub zone: Option<String>,
    pub format: Option<String>,
    pub subject: Option<String>,
    pub body: Option<String>,
    /// WHEN of a schedule.
    pub condition: Option<String>,
    pub severity: Option<Severity>,
    /// WHEN … THEN of an alert.
    pub levels: Option<Vec<(String, Severity)>>,
    /// FOR.
    pub pending: Option<String>,
    /// KEEP FIRING FOR.
    pub keep: Option<String>,
    pub on_no_data: Option<Fallback>,
    pub on_error: Option<Fallback>,
    pub labels: Option<Vec<(String, String)>>,
    pub annotations: Option<Vec<(String, String)>>,
    pub notify: Option<Vec<Route>>,
    pub repeat: Option<String>,
    /// GROUP BY and its WAIT.
    pub group: Option<(Vec<String>, Option<String>)>,
    /// INHIBITED BY and its EQUAL.
    pub inhibited: Option<(Vec<Reference>, Vec<String>)>,
    pub campaign: Option<Box<CampaignClauses>>,
    pub data: DataClauses,
    pub delivery: super::delivery::DeliveryClauses,
    /// FOR CAMPAIGN of a template.
    pub for_campaign: Option<()>,
    pub options: Vec<(String, OptionValue)>,
    pub comment: Option<String>,
    pub command: Option<Command>,
    pub source: Option<Source>,
}

/// The name of another object or of a table.
#[derive(Clone, Debug, PartialEq)]
pub struct Reference {
    pub name: Name,
    /// 0 until the name is looked up.
    pub oid: u32,
}

/// A parameter of a chart, dashboard or endpoint.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Parameter {
    pub name: String,
    pub ty: String,
    pub default: Option<String>,
    /// The query that lists the choices of a dashboard's control.
    pub options: Option<String>,
    /// The caption of a dashboard's control, or of a report's parameter.
    pub label: Option<String>,
    /// The columns of a dashboard's column filter. Its type is then `text`.
    pub binding: Option<super::Binding>,
}

/// Charts and texts that stand side by side in a dashboard.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row {
    /// Each with its WIDTH in twelfths, if that is said.
    pub charts: Vec<(Reference, Option<u64>)>,
    /// Each ON CLICK, with the position of its chart.
    pub clicks: Vec<(usize, Click)>,
    /// From left to right.
    pub texts: Vec<super::TextTile>,
    /// In pixels.
    pub height: Option<u64>,
    /// The name of its TAB. All rows of a dashboard have one or none has, and those of a tab are adjacent.
    pub tab: Option<String>,
}

impl Row {
    pub fn said_width(&self) -> u64 {
        self.list_tiles().into_iter().filter_map(|(_, width)| width).fold(0, u64::saturating_add)
    }

    /// How much of the row each tile has. Those without a WIDTH share what is left.
    pub fn shares(&self) -> impl Iterator<Item = f64> {
        let tiles = self.list_tiles();
        let (said, others) =
            (self.said_width() as f64, tiles.iter().filter(|(_, width)| width.is_none()).count() as f64);
        let whole = if others > 0.0 { super::ROW_WIDTH as f64 } else { said.max(1.0) };
        tiles.into_iter().map(move |(_, width)| width.map_or((whole - said) / others, |width| width as f64) / whole)
    }
}

/// Where an alert's notifications go, and which.
#[derive(Clone, Debug, PartialEq)]
pub struct Route {
    pub channel: Reference,
    pub template: Option<Reference>,
    pub events: Option<Vec<Event>>,
    pub min_severity: Option<Severity>,
}

/// The value of an option.
#[derive(Clone, Debug, PartialEq)]
pub enum OptionValue {
    Text(String),
    Secret(Reference),
}

/// DO.
#[derive(Clone, Debug, PartialEq)]
pub struct Command {
    pub text: String,
    /// It stood in quotes, and may be several statements.
    pub script: bool,
}

/// What an object is made of.
#[derive(Clone, Debug, PartialEq)]
pub enum Source {
    Query(String),
    /// The rows of a segment's entity for which this is true.
    Where(String),
    /// What is inserted into the segment.
    Static,
    /// The value of a secret.
    Value(Secret),
    /// A secret whose value the server generates.
    Random,
    /// Those of a dashboard.
    Rows(Vec<Row>),
    /// Those of a report.
    Blocks(Vec<Block>),
}

/// How a segment or materialized view is to be refreshed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    #[default]
    Auto,
    Full,
    Incremental,
}

impl Mode {
    pub(super) const NAMES: [(&str, Mode); 3] =
        [("AUTO", Mode::Auto), ("FULL", Mode::Full), ("INCREMENTAL", Mode::Incremental)];
}

type Reset = fn(&mut Clauses);

/// The clauses that RESET takes away.
const OPTIONAL: &[(&str, Reset)] = &[
    ("CHART", |c| c.chart = None),
    ("REFRESH EVERY", |c| c.refresh = None),
    ("REFRESH ON CHANGE", |c| c.is_live = false),
    ("WHEN", |c| (c.condition, c.levels) = (None, None)),
    ("KEYED BY", |c| c.key = None),
    ("SEVERITY", |c| c.severity = None),
    ("FOR", |c| c.pending = None),
    ("KEEP FIRING FOR", |c| c.keep = None),
    ("ON NO DATA", |c| c.on_no_data = None),
    ("ON ERROR", |c| (c.on_error, c.data.on_bad_row) = (None, None)),
    ("ON VIOLATION", |c| c.data.on_bad_row = None),
    ("ON CONFLICT", |c| c.data.on_conflict = None),
    ("LABELS", |c| c.labels = None),
    ("ANNOTATIONS", |c| c.annotations = None),
    ("NOTIFY", |c| c.notify = None),
    ("REPEAT", |c| c.repeat = None),
    ("GROUP BY", |c| c.group = None),
    ("INHIBITED BY", |c| c.inhibited = None),
    ("SUBJECT", |c| c.subject = None),
    ("DO", |c| c.command = None),
    ("REENTRY", |c| c.campaign.iter_mut().for_each(|c| c.reentry = None)),
    ("EXCLUDE SEGMENT", |c| c.campaign.iter_mut().for_each(|c| c.exclude = None)),
    ("EXIT WHEN", |c| c.campaign.iter_mut().for_each(|c| c.exit_when = None)),
    ("RATE LIMIT", |c| c.campaign.iter_mut().for_each(|c| c.rate_limit = None)),
    ("CAP", |c| c.campaign.iter_mut().for_each(|c| c.cap = None)),
    ("SEND WINDOW", |c| c.campaign.iter_mut().for_each(|c| c.window = None)),
    ("GOAL", |c| c.campaign.iter_mut().for_each(|c| c.goal = None)),
];

impl Clauses {
    /// These with others laid over them.
    pub fn with(mut self, mut new: Clauses) -> Clauses {
        if let Some(old) = self.campaign.take() {
            new.campaign = Some(Box::new(old.merge(*new.campaign.unwrap_or_default())));
        }
        self.options.retain(|(key, _)| new.options.iter().all(|(other, _)| key != other));
        self.options.extend(new.options);
        let is_live = new.is_live || self.is_live && new.refresh.is_none();
        self.refresh = self.refresh.filter(|_| !is_live);
        let (data, delivery) = (self.data.merge(new.data), self.delivery.merge(new.delivery));
        macro_rules! laid_over {
            ($($field:ident)+) => { Clauses { $($field: new.$field.or(self.$field),)+ options: self.options, is_live, data, delivery } };
        }
        laid_over!(campaign for_campaign
            columns on key mode trigger of_type contact locale zone format subject body condition severity levels pending
            keep on_no_data on_error labels annotations notify repeat group inhibited comment command source parameters refresh chart)
    }

    /// Takes away the clause that begins with these words.
    pub fn reset(&mut self, words: &str) {
        OPTIONAL.iter().filter(|(known, _)| *known == words).for_each(|(_, reset)| reset(self));
    }

    /// All that they name beside the trigger, always in one order, and what each must be. In place of an entity a table may stand.
    pub fn references(&mut self) -> Vec<(ObjectKind, &mut Reference)> {
        let mut all = Vec::from_iter(self.on.as_mut().map(|on| (ObjectKind::Entity, on)));
        all.extend(self.data.list_references().map(|table| (ObjectKind::Entity, table)));
        for route in self.notify.iter_mut().flatten() {
            all.push((ObjectKind::Channel, &mut route.channel));
            all.extend(route.template.as_mut().map(|template| (ObjectKind::Template, template)));
        }
        all.extend(self.inhibited.iter_mut().flat_map(|(by, _)| by).map(|alert| (ObjectKind::Alert, alert)));
        for (_, value) in &mut self.options {
            if let OptionValue::Secret(secret) = value {
                all.push((ObjectKind::Secret, secret));
            }
        }
        all.extend(self.delivery.list_references());
        all.extend(self.chart.as_mut().map(|chart| (ObjectKind::Chart, chart)));
        all.extend(self.campaign.iter_mut().flat_map(|campaign| campaign.list_references()));
        let rows = match &mut self.source {
            Some(Source::Rows(rows)) => rows.iter_mut().collect(),
            Some(Source::Blocks(blocks)) => blocks.iter_mut().filter_map(Block::row_mut).collect(),
            _ => Vec::new(),
        };
        all.extend(rows.into_iter().flat_map(Row::list_references));
        all
    }
}

/// Reads the words of a clause that RESET takes away.
pub(super) fn optional_clause(p: &mut Parser) -> Result<&'static str, ParserError> {
    match OPTIONAL.iter().find(|(known, _)| phrase(p, known)) {
        Some((known, _)) => Ok(known),
        None => p.expected("a clause", p.peek_token()),
    }
}

/// Reads as many clauses as follow.
pub(super) fn clauses(p: &mut Parser, kind: ObjectKind, text: &str) -> Result<Clauses, ParserError> {
    let mut all = Clauses::default();
    if kind == ObjectKind::MaterializedView && p.peek_token_ref().token == Token::LParen {
        all.columns = Some(list(p, name)?);
    }
    if kind.has_parameters()
        && !p.consume_tokens(&[Token::LParen, Token::RParen])
        && p.peek_token_ref().token == Token::LParen
    {
        all.parameters = Some(list(p, |p| {
            let own = parameter(p, text)?;
            Ok(Parameter { label: if kind == ObjectKind::Report { behind(p, "LABEL", string)? } else { None }, ..own })
        })?);
    }
    if kind == ObjectKind::Dashboard
        && !p.consume_tokens(&[Token::LParen, Token::RParen])
        && p.peek_token_ref().token == Token::LParen
    {
        all.parameters = Some(list(p, |p| {
            let own = super::filter::parse_filter(p, text)?.map_or_else(|| parameter(p, text), Ok)?;
            dashboard::parse_control(p, text, own)
        })?);
    }
    // The WHEN clauses without THEN; they take the alert's SEVERITY, which may follow them.
    let mut without_then = Vec::new();
    loop {
        let first = p.peek_token();
        if kind == ObjectKind::Alert && phrase(p, "WHEN") {
            let (levels, condition) = (all.levels.get_or_insert_default(), expression(p, text)?);
            let severity = behind(p, "THEN", |p| named(p, &Severity::NAMES))?;
            without_then.extend(severity.is_none().then_some(levels.len()));
            levels.push((condition, severity.unwrap_or_default()));
            continue;
        }
        match clause(p, kind, text, &mut all)? {
            Some(true) => return p.expected("each clause once", first),
            Some(false) => {}
            None => break,
        }
    }
    if let (Some(levels), Some(severity)) = (&mut all.levels, all.severity) {
        without_then.into_iter().for_each(|level| levels[level].1 = severity);
    }
    Ok(all)
}

/// Reads a clause if one follows, and answers whether it had been said before.
fn clause(p: &mut Parser, kind: ObjectKind, text: &str, c: &mut Clauses) -> Result<Option<bool>, ParserError> {
    use sightline_types::object_kind::ObjectKind::{
        Alert, Channel, Chart, Dashboard, Endpoint, Entity, MaterializedView, Model, Probe, Schedule, Segment, Template,
    };
    if kind == ObjectKind::Campaign
        && let Some(is_repeated) = campaign::parse_clause(p, text, c.campaign.get_or_insert_default())?
    {
        return Ok(Some(is_repeated));
    }
    if kind == ObjectKind::Delivery
        && let Some(is_repeated) = super::delivery::parse_clause(p, &mut c.delivery)?
    {
        return Ok(Some(is_repeated));
    }
    if kind.runs()
        && !matches!(kind, ObjectKind::Subscription | ObjectKind::Sink)
        && let Some(trigger) = trigger(p)?
    {
        return Ok(Some(set(&mut c.trigger, trigger)));
    }
    if let Some(is_repeated) = data::parse_clause(p, kind, text, &mut c.data)? {
        return Ok(Some(is_repeated));
    }
    Ok(Some(match kind {
        _ if p.peek_nth_token_ref(1).token == Token::LParen && phrase(p, "WITH") => {
            !std::mem::replace(&mut c.options, options(p)?).is_empty()
        }
        _ if phrase(p, "COMMENT") => {
            optional(p, &Token::Eq);
            set(&mut c.comment, string(p)?)
        }
        Segment | MaterializedView if phrase(p, "REFRESH") => {
            let mode = Mode::NAMES.iter().find(|(word, _)| phrase(p, word));
            mode.is_some_and(|(_, mode)| set(&mut c.mode, *mode))
        }
        Model if phrase(p, "REFRESH") => match trigger(p)? {
            Some(trigger) => set(&mut c.trigger, trigger),
            None => return p.expected("EVERY, CRON, AT, ON CHANGE, AFTER or MANUAL", p.peek_token()),
        },
        Model if p.peek_nth_token_ref(1).token == Token::LParen && phrase(p, "OPTIONS") => bigquery_options(p, c)?,
        Alert | Segment | MaterializedView | Chart | Endpoint | Model if phrase(p, "AS") => {
            set(&mut c.source, Source::Query(query(p, text)?))
        }
        ObjectKind::Pipeline | ObjectKind::Expectation if phrase(p, "AS") => {
            set(&mut c.source, Source::Query(query(p, text)?))
        }
        ObjectKind::Secret if phrase(p, "AS RANDOM") => set(&mut c.source, Source::Random),
        ObjectKind::Secret if phrase(p, "AS") => set(&mut c.source, Source::Value(Secret::new(string(p)?))),
        Dashboard if phrase(p, "AS") => set(&mut c.source, Source::Rows(dashboard::parse_layout(p)?)),
        Dashboard if phrase(p, "REFRESH EVERY") => set(&mut c.refresh, duration(p)?) || c.is_live,
        Dashboard if phrase(p, "REFRESH ON CHANGE") => std::mem::replace(&mut c.is_live, true) || c.refresh.is_some(),
        ObjectKind::Report if phrase(p, "AS") => {
            set(&mut c.source, Source::Blocks(p.parse_comma_separated(|p| parse_block(p, text))?))
        }
        Alert if phrase(p, "CHART") => set(&mut c.chart, reference(p)?),
        Segment if phrase(p, "WHERE") => set(&mut c.source, Source::Where(expression(p, text)?)),
        Segment if phrase(p, "STATIC") => set(&mut c.source, Source::Static),
        Segment | Entity if phrase(p, "ON") => set(&mut c.on, reference(p)?),
        Segment | Entity | ObjectKind::Sink if phrase(p, "KEY") => set(&mut c.key, list(p, name)?),
        Entity if phrase(p, "CONTACT") => set(&mut c.contact, pairs(p, name)?),
        Entity if phrase(p, "LOCALE") => set(&mut c.locale, name(p)?),
        Entity if phrase(p, "TIME ZONE") => set(&mut c.zone, name(p)?),
        Channel | Probe | Model | ObjectKind::Sink if phrase(p, "TYPE") => set(&mut c.of_type, name(p)?),
        Template if phrase(p, "FOR ALERT") => false,
        Template if phrase(p, "FOR CAMPAIGN") => set(&mut c.for_campaign, ()),
        Template if phrase(p, "LOCALE") => set(&mut c.locale, string(p)?),
        Template if phrase(p, "FORMAT") => set(&mut c.format, name(p)?),
        Template if phrase(p, "SUBJECT") => set(&mut c.subject, string(p)?),
        Template if phrase(p, "BODY") => set(&mut c.body, string(p)?),
        Schedule if phrase(p, "WHEN") => set(&mut c.condition, expression(p, text)?),
        Schedule | Alert if phrase(p, "DO") => set(&mut c.command, command(p, text)?),
        Alert if phrase(p, "KEYED BY") => set(&mut c.key, list(p, name)?),
        Alert | Schedule if phrase(p, "SEVERITY") => set(&mut c.severity, named(p, &Severity::NAMES)?),
        Alert if phrase(p, "FOR") => set(&mut c.pending, duration(p)?),
        Alert if phrase(p, "KEEP FIRING FOR") => set(&mut c.keep, duration(p)?),
        Alert if phrase(p, "ON NO DATA") => set(&mut c.on_no_data, named(p, &Fallback::NAMES)?),
        Alert if phrase(p, "ON ERROR") => set(&mut c.on_error, named(p, &Fallback::NAMES)?),
        Alert | Schedule if phrase(p, "LABELS") => set(&mut c.labels, pairs(p, plain_value)?),
        Alert | Schedule if phrase(p, "ANNOTATIONS") => set(&mut c.annotations, pairs(p, plain_value)?),
        Alert | Schedule if phrase(p, "NOTIFY") => set(&mut c.notify, p.parse_comma_separated(route)?),
        Alert | Schedule if phrase(p, "REPEAT EVERY") => set(&mut c.repeat, duration(p)?),
        Alert if phrase(p, "GROUP BY") => set(&mut c.group, (list(p, name)?, behind(p, "WAIT", duration)?)),
        Alert if phrase(p, "INHIBITED BY") => {
            let by = p.parse_comma_separated(reference)?;
            set(&mut c.inhibited, (by, behind(p, "EQUAL", |p| list(p, name))?.unwrap_or_default()))
        }
        _ => return Ok(None),
    }))
}

/// Whether there was a value before.
pub(super) fn set<T>(place: &mut Option<T>, value: T) -> bool {
    place.replace(value).is_some()
}

/// Consumes all of the words, or none.
pub(super) fn phrase(p: &mut Parser, phrase: &str) -> bool {
    words(p, &phrase.split(' ').collect::<Vec<_>>())
}

fn named<T: Copy>(p: &mut Parser, names: &[(&str, T)]) -> Result<T, ParserError> {
    match names.iter().find(|(word, _)| words(p, &[word])) {
        Some((_, value)) => Ok(*value),
        None => p.expected("another word", p.peek_token()),
    }
}

pub(super) fn list<T>(
    p: &mut Parser,
    item: impl FnMut(&mut Parser) -> Result<T, ParserError>,
) -> Result<Vec<T>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let items = p.parse_comma_separated(item)?;
    p.expect_token(&Token::RParen)?;
    Ok(items)
}

fn pairs(
    p: &mut Parser,
    value: fn(&mut Parser) -> Result<String, ParserError>,
) -> Result<Vec<(String, String)>, ParserError> {
    list(p, |p| {
        let key = name(p)?;
        p.expect_token(&Token::Eq)?;
        Ok((key, value(p)?))
    })
}

/// `(key = value, key = SECRET name, key)`; the last is true.
pub(in crate::parser) fn options(p: &mut Parser) -> Result<Vec<(String, OptionValue)>, ParserError> {
    list(p, |p| {
        let key = name(p)?;
        if !p.consume_token(&Token::Eq) {
            return Ok((key, OptionValue::Text("true".to_string())));
        }
        if phrase(p, "SECRET") {
            return Ok((key, OptionValue::Secret(reference(p)?)));
        }
        phrase(p, "INTERVAL");
        Ok((key, OptionValue::Text(plain_value(p)?)))
    })
}

/// Reads BigQuery's `OPTIONS (model_type = 'linear_reg', input_label_cols = ['y'])` as TYPE and WITH. Returns whether either of
/// those came before.
fn bigquery_options(p: &mut Parser, clauses: &mut Clauses) -> Result<bool, ParserError> {
    let mut is_repeated = !clauses.options.is_empty();
    let value = |p: &mut Parser| -> Result<String, ParserError> {
        let is_list = p.consume_token(&Token::LBracket);
        let value = plain_value(p)?;
        if is_list {
            p.expect_token(&Token::RBracket)?;
        }
        Ok(value)
    };
    for (key, value) in pairs(p, value)? {
        let (key, value) = match key.as_str() {
            "model_type" => {
                is_repeated |= set(&mut clauses.of_type, value.to_lowercase());
                continue;
            }
            "input_label_cols" => ("label".to_string(), value),
            "data_split_eval_fraction" => ("holdout".to_string(), value),
            "data_split_method" if value.eq_ignore_ascii_case("no_split") => ("holdout".to_string(), "0".to_string()),
            "data_split_method" if ["random", "auto_split"].contains(&value.to_lowercase().as_str()) => continue,
            _ => (key, value),
        };
        clauses.options.push((key, OptionValue::Text(value)));
    }
    Ok(is_repeated)
}

pub(super) fn reference(p: &mut Parser) -> Result<Reference, ParserError> {
    Ok(Reference { name: parts(p)?, oid: 0 })
}

fn parameter(p: &mut Parser, text: &str) -> Result<Parameter, ParserError> {
    let (name, ty) = (name(p)?, as_written(p, text, |p| p.parse_data_type().map(drop))?);
    Ok(Parameter { name, ty, default: behind(p, "DEFAULT", |p| expression(p, text))?, ..Parameter::default() })
}

/// Parses a row without ON CLICK.
pub fn row(p: &mut Parser) -> Result<Row, ParserError> {
    expect(p, "ROW")?;
    let charts = list(p, |p| Ok((reference(p)?, behind(p, "WIDTH", |p| p.parse_literal_uint())?)))?;
    Ok(Row { charts, height: behind(p, "HEIGHT", |p| p.parse_literal_uint())?, ..Row::default() })
}

fn route(p: &mut Parser) -> Result<Route, ParserError> {
    let mut route = Route { channel: reference(p)?, template: None, events: None, min_severity: None };
    loop {
        let seen = if phrase(p, "USING TEMPLATE") {
            set(&mut route.template, reference(p)?)
        } else if phrase(p, "MIN SEVERITY") {
            set(&mut route.min_severity, named(p, &Severity::NAMES)?)
        } else if is_word(p, 0, "ON") && p.peek_nth_token_ref(1).token == Token::LParen {
            p.advance_token();
            set(&mut route.events, list(p, |p| named(p, &Event::NAMES))?)
        } else {
            return Ok(route);
        };
        once(seen, p)?;
    }
}

/// What follows DO: a string with several statements, or the rest of the text.
fn command(p: &mut Parser, text: &str) -> Result<Command, ParserError> {
    match p.peek_token_ref().token {
        Token::DollarQuotedString(_) | Token::SingleQuotedString(_) | Token::EscapedStringLiteral(_) => {
            Ok(Command { text: string(p)?, script: true })
        }
        Token::EOF => p.expected("a statement", p.peek_token()),
        _ => {
            let rest = |p: &mut Parser| {
                skip(p);
                Ok(())
            };
            Ok(Command { text: as_written(p, text, rest)?, script: false })
        }
    }
}
