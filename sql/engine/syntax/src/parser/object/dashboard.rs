//! The syntax that only dashboards have: parameters as controls, tabs, text tiles, and ON CLICK.

use std::collections::HashSet;
use std::fmt::{self, Display, Formatter};

use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Parameter, Reference, Row, behind, once, parts, query, written};
use crate::parser::explain_error;
use crate::parser::tokens::{expect, is_word, name, string, words};

/// One ON CLICK clause.
#[derive(Clone, Debug, PartialEq)]
pub struct Click {
    pub action: ClickAction,
    /// None for SET.
    pub target: Option<Reference>,
    /// Each parameter with the source of its value: a channel or a column of the clicked mark.
    pub arguments: Vec<(String, String)>,
}

/// What a click does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClickAction {
    Set,
    OpenChart,
    OpenDashboard,
    Replace,
}

impl ClickAction {
    pub const ALL: [ClickAction; 4] =
        [ClickAction::Set, ClickAction::OpenChart, ClickAction::OpenDashboard, ClickAction::Replace];

    /// The words that follow ON CLICK.
    pub const fn keywords(self) -> &'static str {
        match self {
            ClickAction::Set => "SET",
            ClickAction::OpenChart => "OPEN CHART",
            ClickAction::OpenDashboard => "OPEN DASHBOARD",
            ClickAction::Replace => "REPLACE WITH",
        }
    }

    /// Whether the dashboard shows another chart afterwards, which can have an ON CLICK of its own.
    pub const fn is_drill(self) -> bool {
        matches!(self, ClickAction::OpenChart | ClickAction::Replace)
    }
}

/// Markdown in a row.
#[derive(Clone, Debug, PartialEq)]
pub struct TextTile {
    /// How many of the row's charts precede it.
    pub after_charts: usize,
    pub markdown: String,
    pub width: Option<u64>,
}

/// What a place in a row shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tile<'a> {
    /// A position in [`Row::charts`].
    Chart(usize),
    Text(&'a str),
}

impl Row {
    /// Its charts and texts from left to right, each with its WIDTH.
    pub fn list_tiles(&self) -> Vec<(Tile<'_>, Option<u64>)> {
        let charts = self.charts.iter().enumerate();
        let mut tiles = Vec::from_iter(charts.map(|(position, (_, width))| (Tile::Chart(position), *width)));
        for (texts_before, text) in self.texts.iter().enumerate() {
            tiles.insert(text.after_charts + texts_before, (Tile::Text(&text.markdown), text.width));
        }
        tiles
    }

    /// The clicks of the chart at `position`. Each one after the first applies to the target of its predecessor.
    pub fn list_clicks(&self, position: usize) -> impl Iterator<Item = &Click> {
        self.clicks.iter().filter(move |(of, _)| *of == position).map(|(_, click)| click)
    }

    /// Its charts, then the targets of their clicks.
    pub(super) fn list_references(&mut self) -> impl Iterator<Item = (ObjectKind, &mut Reference)> {
        let targets = self.clicks.iter_mut().filter_map(|(_, click)| {
            let kind = if click.action.is_drill() { ObjectKind::Chart } else { ObjectKind::Dashboard };
            Some((kind, click.target.as_mut()?))
        });
        self.charts.iter_mut().map(|(chart, _)| (ObjectKind::Chart, chart)).chain(targets)
    }
}

impl Display for Click {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let operator = if self.target.is_some() { "=>" } else { "=" };
        let write_argument =
            |(name, source): &(String, String)| format!("{} {operator} {}", quote_ident(name), quote_ident(source));
        let arguments = Vec::from_iter(self.arguments.iter().map(write_argument)).join(", ");
        write!(f, "ON CLICK {} ", self.action.keywords())?;
        match &self.target {
            None => f.write_str(&arguments),
            Some(target) if arguments.is_empty() => f.write_str(&written(&target.name)),
            Some(target) => write!(f, "{} ({arguments})", written(&target.name)),
        }
    }
}

/// Parses OPTIONS and LABEL after a parameter, in either order.
pub(super) fn parse_control(p: &mut Parser, text: &str, mut parameter: Parameter) -> Result<Parameter, ParserError> {
    loop {
        let is_repeated = if words(p, &["OPTIONS"]) {
            p.expect_token(&Token::LParen)?;
            let options = query(p, text)?;
            p.expect_token(&Token::RParen)?;
            parameter.options.replace(options).is_some()
        } else if words(p, &["LABEL"]) {
            parameter.label.replace(string(p)?).is_some()
        } else {
            return Ok(parameter);
        };
        once(is_repeated, p)?;
    }
}

/// Parses `ROW …, …` or `TAB 'name' (ROW …, …), …`.
pub(super) fn parse_layout(p: &mut Parser) -> Result<Vec<Row>, ParserError> {
    if !is_word(p, 0, "TAB") {
        return p.parse_comma_separated(parse_row);
    }
    let (mut rows, mut names) = (Vec::new(), HashSet::new());
    p.parse_comma_separated(|p| {
        expect(p, "TAB")?;
        let (token, name) = (p.peek_token(), string(p)?);
        // Spaces around a name cannot be seen.
        if !names.insert(name.trim().to_string()) {
            return Err(explain_error(&format!("tab \"{}\" specified more than once", name.trim()), &token));
        }
        p.expect_token(&Token::LParen)?;
        rows.extend(p.parse_comma_separated(parse_row)?.into_iter().map(|row| Row { tab: Some(name.clone()), ..row }));
        p.expect_token(&Token::RParen).map(drop)
    })?;
    Ok(rows)
}

/// Parses `ROW ({ chart [WIDTH n] [ON CLICK …] | TEXT 'markdown' [WIDTH n] }, …) [HEIGHT n]`.
fn parse_row(p: &mut Parser) -> Result<Row, ParserError> {
    expect(p, "ROW")?;
    p.expect_token(&Token::LParen)?;
    let mut row = Row::default();
    p.parse_comma_separated(|p| parse_tile(p, &mut row))?;
    p.expect_token(&Token::RParen)?;
    Ok(Row { height: behind(p, "HEIGHT", |p| p.parse_literal_uint())?, ..row })
}

fn parse_tile(p: &mut Parser, row: &mut Row) -> Result<(), ParserError> {
    let parse_width = |p: &mut Parser| behind(p, "WIDTH", |p| p.parse_literal_uint());
    // A chart or schema may be called `text`.
    let is_name =
        matches!(p.peek_nth_token_ref(1).token, Token::Word(_) | Token::Period | Token::Comma | Token::RParen);
    if is_word(p, 0, "TEXT") && !is_name {
        p.advance_token();
        row.texts.push(TextTile { after_charts: row.charts.len(), markdown: string(p)?, width: parse_width(p)? });
        return Ok(());
    }
    let chart = (Reference { name: parts(p)?, oid: 0 }, parse_width(p)?);
    while words(p, &["ON", "CLICK"]) {
        let click = parse_click(p)?;
        let is_last = !click.action.is_drill();
        row.clicks.push((row.charts.len(), click));
        if is_last {
            break;
        }
    }
    row.charts.push(chart);
    Ok(())
}

fn parse_click(p: &mut Parser) -> Result<Click, ParserError> {
    let found = ClickAction::ALL.into_iter().find(|action| words(p, &Vec::from_iter(action.keywords().split(' '))));
    let Some(action) = found else {
        return p.expected("SET, OPEN CHART, OPEN DASHBOARD or REPLACE WITH", p.peek_token());
    };
    if action == ClickAction::Set {
        let mut arguments = vec![parse_argument(p, &Token::Eq)?];
        // A comma also precedes the next chart of the row.
        while p.peek_nth_token_ref(2).token == Token::Eq && p.consume_token(&Token::Comma) {
            arguments.push(parse_argument(p, &Token::Eq)?);
        }
        return Ok(Click { action, target: None, arguments });
    }
    let (target, mut arguments) = (Reference { name: parts(p)?, oid: 0 }, Vec::new());
    if p.consume_token(&Token::LParen) && !p.consume_token(&Token::RParen) {
        arguments = p.parse_comma_separated(|p| parse_argument(p, &Token::RArrow))?;
        p.expect_token(&Token::RParen)?;
    }
    Ok(Click { action, target: Some(target), arguments })
}

fn parse_argument(p: &mut Parser, operator: &Token) -> Result<(String, String), ParserError> {
    let parameter = name(p)?;
    p.expect_token(operator)?;
    if !matches!(p.peek_token_ref().token, Token::Word(_)) {
        return p.expected("x, y, color, facet or a column", p.peek_token());
    }
    Ok((parameter, name(p)?))
}
