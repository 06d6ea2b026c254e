//! CREATE, ALTER, DROP and COMMENT ON for functions and aggregates.
//!
//! These statements are read from unchanged tokens, because the respelling of queries would misread words such as VARIADIC.
//! Defaults and bodies are cut out of the text and parsed separately. Functions of `pg_temp` are left to `parser/function.rs`.

use std::sync::Arc;

use sightline_types::error::Result;
use sightline_types::routine::{ParallelSafety, ParameterMode, Volatility};
use sqlparser::ast::{DataType, Expr, ObjectName};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Location, Token, Tokenizer};

use super::{Audit, FeatureStatement};
use crate::parser::tenant::role_name;
use crate::parser::tokens::{self, cascade, expect, is_word, name, object, one_of, own_name, plain_value, words};
use crate::parser::{Body, VARIADIC, char_position, cut_long_name, depth, dialect, lexical, syntax_error, with_parser};
use crate::words::fold;

/// A body has one statement. The limit keeps the search for its end linear.
const BODY_SEMICOLONS_MAX: usize = 16;

#[derive(Clone, Debug)]
pub enum RoutineStatement {
    CreateFunction(Box<CreateFunction>),
    CreateAggregate(Box<CreateAggregate>),
    Alter { kind: RoutineKind, target: Signature, change: RoutineChange },
    Drop { kind: RoutineKind, targets: Vec<Signature>, if_exists: bool, cascade: bool },
    Comment { kind: RoutineKind, target: Signature, text: Option<String> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoutineKind {
    Function,
    Aggregate,
    /// Either.
    Routine,
}

/// A name and, if they were written, the types of the input parameters.
pub type Signature = (ObjectName, Option<Vec<DataType>>);

/// A piece of the statement's text.
#[derive(Clone, Debug)]
pub struct Fragment {
    pub text: String,
    /// The characters of the statement before it.
    pub offset: usize,
}

impl Fragment {
    /// # Errors
    /// 42601, 54001.
    pub fn parse_expr(&self) -> Result<Expr> {
        let mut expr = with_parser(&self.text, self.offset, |p| p.parse_expr())?;
        depth::balance(&mut expr);
        Ok(expr)
    }
}

#[derive(Clone, Debug)]
pub struct Parameter {
    pub mode: ParameterMode,
    pub name: Option<String>,
    pub ty: DataType,
    pub default: Option<Fragment>,
}

#[derive(Clone, Debug)]
pub struct CreateFunction {
    pub name: ObjectName,
    pub or_replace: bool,
    /// With the columns of `RETURNS TABLE` at the end.
    pub parameters: Vec<Parameter>,
    pub result: Option<DataType>,
    pub returns_set: bool,
    pub options: Vec<FunctionOption>,
}

#[derive(Clone, Debug)]
pub enum FunctionOption {
    Language(String),
    Volatility(Volatility),
    Strict(bool),
    Leakproof(bool),
    SecurityDefiner(bool),
    Parallel(ParallelSafety),
    Cost(String),
    Rows(String),
    /// A setting and its values; none for FROM CURRENT.
    Set(String, Option<Vec<String>>),
    /// A setting, or `all`.
    Reset(String),
    /// `AS 'definition' [, 'symbol']`.
    As(Fragment, Option<String>),
    /// The expression of RETURN.
    Return(Fragment),
    /// What stands between BEGIN ATOMIC and END.
    Atomic(Fragment),
    Unsupported(&'static str),
}

#[derive(Clone, Debug)]
pub struct CreateAggregate {
    pub name: ObjectName,
    pub or_replace: bool,
    pub parameters: Vec<Parameter>,
    pub options: Vec<AggregateOption>,
}

#[derive(Clone, Debug)]
pub enum AggregateOption {
    Transition(ObjectName),
    Combine(ObjectName),
    Final(ObjectName),
    State(DataType),
    Initial(String),
    Parallel(ParallelSafety),
    /// Any other attribute, by name.
    Other(String),
}

#[derive(Clone, Debug)]
pub enum RoutineChange {
    Rename(String),
    Owner(String),
    Schema(String),
    Options(Vec<FunctionOption>),
}

impl FeatureStatement for RoutineStatement {
    fn command(&self) -> &'static str {
        match self {
            RoutineStatement::CreateFunction(_) => "CREATE FUNCTION",
            RoutineStatement::CreateAggregate(_) => "CREATE AGGREGATE",
            RoutineStatement::Alter { kind: RoutineKind::Function, .. } => "ALTER FUNCTION",
            RoutineStatement::Alter { kind: RoutineKind::Aggregate, .. } => "ALTER AGGREGATE",
            RoutineStatement::Alter { kind: RoutineKind::Routine, .. } => "ALTER ROUTINE",
            RoutineStatement::Drop { kind: RoutineKind::Function, .. } => "DROP FUNCTION",
            RoutineStatement::Drop { kind: RoutineKind::Aggregate, .. } => "DROP AGGREGATE",
            RoutineStatement::Drop { kind: RoutineKind::Routine, .. } => "DROP ROUTINE",
            RoutineStatement::Comment { .. } => "COMMENT",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

type Parsed<T> = std::result::Result<T, ParserError>;

fn starts_with(text: &str, word: &str) -> bool {
    text.as_bytes().get(..word.len()).is_some_and(|head| head.eq_ignore_ascii_case(word.as_bytes()))
}

fn contains(text: &str, word: &str) -> bool {
    text.as_bytes().windows(word.len()).any(|part| part.eq_ignore_ascii_case(word.as_bytes()))
}

/// Whether the beginning of a statement ends inside `BEGIN ATOMIC … END`, where a semicolon does not end it.
pub(in crate::parser) fn has_open_body(text: &str) -> bool {
    if !starts_with(text, "CREATE") || !contains(text, "ATOMIC") {
        return false;
    }
    let (mut depth, mut semicolons, mut previous) = (0_usize, 0, String::new());
    for token in Tokenizer::new(&PostgreSqlDialect {}, text).tokenize().unwrap_or_default() {
        semicolons += usize::from(token == Token::SemiColon);
        let word = match token {
            Token::Whitespace(_) => continue,
            Token::Word(word) if word.quote_style.is_none() => word.value.to_ascii_uppercase(),
            _ => String::new(),
        };
        match (previous.as_str(), word.as_str()) {
            ("BEGIN", "ATOMIC") => depth += 1,
            (_, "CASE") if depth > 0 => depth += 1,
            (_, "END") => depth = depth.saturating_sub(1),
            _ => {}
        }
        previous = word;
    }
    depth > 0 && semicolons < BODY_SEMICOLONS_MAX
}

/// Parses a statement that starts after `offset` characters of the query string. Returns none if it is of another kind.
///
/// # Errors
/// 42601, 54001.
pub(in crate::parser) fn parse_text(text: &str, offset: usize) -> Result<Option<Body>> {
    if !["CREATE", "ALTER", "DROP", "COMMENT"].iter().any(|verb| starts_with(text, verb))
        || !["FUNCTION", "AGGREGATE", "ROUTINE"].iter().any(|noun| contains(text, noun))
    {
        return Ok(None);
    }
    let text = &*lexical::plain(text, offset)?;
    let Ok(mut tokens) = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location() else { return Ok(None) };
    depth::check(&tokens)?;
    for token in &mut tokens {
        cut_long_name(&mut token.token);
    }
    let dialect = dialect::Bounded::new(tokens.len());
    let mut parser = dialect.parser(tokens);
    let parsed = dialect::attempt(|| match parse_statement(&mut parser, text)? {
        Some(_) if parser.peek_token_ref().token != Token::EOF => {
            parser.expected("end of statement", parser.peek_token())
        }
        statement => Ok(statement),
    });
    let statement = parsed.map_err(|e| syntax_error(e, parser, text, offset))?;
    Ok(statement.map(|statement| Body::Feature(Arc::new(statement))))
}

fn parse_statement(p: &mut Parser, text: &str) -> Parsed<Option<RoutineStatement>> {
    let Some(verb) = one_of(p, &["CREATE", "ALTER", "DROP", "COMMENT"]) else { return Ok(None) };
    let or_replace = verb == "CREATE" && words(p, &["OR", "REPLACE"]);
    if verb == "COMMENT" && !words(p, &["ON"]) {
        return Ok(None);
    }
    let kind = match one_of(p, &["FUNCTION", "AGGREGATE", "ROUTINE"]) {
        Some("FUNCTION") => RoutineKind::Function,
        Some("AGGREGATE") => RoutineKind::Aggregate,
        Some(_) if verb != "CREATE" => RoutineKind::Routine,
        _ => return Ok(None),
    };
    let if_exists = verb == "DROP" && words(p, &["IF", "EXISTS"]);
    if matches!(&p.peek_token_ref().token, Token::Word(word) if word.value.eq_ignore_ascii_case("pg_temp"))
        && p.peek_nth_token_ref(1).token == Token::Period
    {
        return Ok(None);
    }
    Ok(Some(match verb {
        "CREATE" if kind == RoutineKind::Function => {
            RoutineStatement::CreateFunction(Box::new(parse_function(p, text, or_replace)?))
        }
        "CREATE" => RoutineStatement::CreateAggregate(Box::new(parse_aggregate(p, text, or_replace)?)),
        "ALTER" => RoutineStatement::Alter { kind, target: parse_signature(p)?, change: parse_change(p, text)? },
        "DROP" => {
            let targets = p.parse_comma_separated(parse_signature)?;
            RoutineStatement::Drop { kind, targets, if_exists, cascade: cascade(p) }
        }
        _ => {
            let target = parse_signature(p)?;
            expect(p, "IS")?;
            let comment = if words(p, &["NULL"]) { None } else { Some(tokens::string(p)?) };
            RoutineStatement::Comment { kind, target, text: comment.filter(|comment| !comment.is_empty()) }
        }
    }))
}

/// A name with an optional list of parameters, of which only the input types count.
pub(in crate::parser) fn parse_signature(p: &mut Parser) -> Parsed<Signature> {
    let name = p.parse_object_name(false)?;
    if p.peek_token_ref().token != Token::LParen {
        return Ok((name, None));
    }
    let parameters = parse_list(p, parse_parameter)?;
    Ok((name, Some(parameters.into_iter().filter(|one| one.mode.is_input()).map(|one| one.ty).collect())))
}

/// A list in parentheses. `(*)` is empty.
fn parse_list<'a, T>(p: &mut Parser<'a>, item: impl FnMut(&mut Parser<'a>) -> Parsed<T>) -> Parsed<Vec<T>> {
    p.expect_token(&Token::LParen)?;
    let is_empty = p.consume_token(&Token::Mul) || p.peek_token_ref().token == Token::RParen;
    let items = if is_empty { Vec::new() } else { p.parse_comma_separated(item)? };
    p.expect_token(&Token::RParen)?;
    Ok(items)
}

fn parse_mode(p: &mut Parser) -> Option<ParameterMode> {
    Some(match one_of(p, &["INOUT", "IN", "OUT", "VARIADIC"])? {
        "IN" if !words(p, &["OUT"]) => ParameterMode::In,
        "OUT" => ParameterMode::Out,
        "VARIADIC" => ParameterMode::Variadic,
        _ => ParameterMode::InOut,
    })
}

/// `[mode] [name] [mode] type`.
fn parse_parameter(p: &mut Parser) -> Parsed<Parameter> {
    // In GRANT the keyword has become a call.
    if words(p, &[VARIADIC]) {
        p.expect_token(&Token::LParen)?;
        let parameter = parse_typed_name(p, Some(ParameterMode::Variadic))?;
        p.expect_token(&Token::RParen)?;
        return Ok(parameter);
    }
    let mode = parse_mode(p);
    parse_typed_name(p, mode)
}

fn parse_typed_name(p: &mut Parser, mode: Option<ParameterMode>) -> Parsed<Parameter> {
    let unnamed = p.maybe_parse(|p| {
        let ty = p.parse_data_type()?;
        let is_end = matches!(p.peek_token_ref().token, Token::Comma | Token::RParen | Token::Eq);
        if is_end || is_word(p, 0, "DEFAULT") { Ok(ty) } else { p.expected("a type", p.peek_token()) }
    })?;
    let (name, mode, ty) = match unnamed {
        Some(ty) => (None, mode, ty),
        None => (Some(own_name(p)?), mode.or_else(|| parse_mode(p)), p.parse_data_type()?),
    };
    Ok(Parameter { mode: mode.unwrap_or(ParameterMode::In), name, ty, default: None })
}

fn parse_parameter_with_default(p: &mut Parser, text: &str) -> Parsed<Parameter> {
    let mut parameter = parse_parameter(p)?;
    if words(p, &["DEFAULT"]) || p.consume_token(&Token::Eq) {
        let start = p.peek_token_ref().span.start;
        let Some(end) = skip_item(p) else { return p.expected("an expression", p.peek_token()) };
        parameter.default = Some(cut_fragment(text, start, end));
    }
    Ok(parameter)
}

/// Moves to the end of an item of a list. Returns where its last token ends, if it has one.
fn skip_item(p: &mut Parser) -> Option<Location> {
    let (mut depth, mut end) = (0_usize, None);
    loop {
        match p.peek_token_ref().token {
            Token::EOF => return end,
            Token::Comma | Token::RParen if depth == 0 => return end,
            Token::LParen | Token::LBracket => depth += 1,
            Token::RParen | Token::RBracket => depth = depth.saturating_sub(1),
            _ => {}
        }
        end = Some(p.next_token().span.end);
    }
}

fn cut_fragment(text: &str, start: Location, end: Location) -> Fragment {
    let [start, end] = [start, end].map(|at| char_position(text, at.line, at.column) - 1);
    Fragment { text: text.chars().take(end).skip(start).collect(), offset: start }
}

fn parse_function(p: &mut Parser, text: &str, or_replace: bool) -> Parsed<CreateFunction> {
    let name = object(p)?;
    let mut parameters = parse_list(p, |p| parse_parameter_with_default(p, text))?;
    let (mut result, mut returns_set) = (None, false);
    if words(p, &["RETURNS", "TABLE"]) {
        p.expect_token(&Token::LParen)?;
        parameters.extend(p.parse_comma_separated(|p| {
            let (name, ty) = (Some(own_name(p)?), p.parse_data_type()?);
            Ok(Parameter { mode: ParameterMode::Table, name, ty, default: None })
        })?);
        p.expect_token(&Token::RParen)?;
        returns_set = true;
    } else if !is_word(p, 1, "NULL") && words(p, &["RETURNS"]) {
        returns_set = words(p, &["SETOF"]);
        result = Some(p.parse_data_type()?);
    }
    Ok(CreateFunction { name, or_replace, parameters, result, returns_set, options: parse_options(p, text)? })
}

fn parse_options(p: &mut Parser, text: &str) -> Parsed<Vec<FunctionOption>> {
    let mut options = Vec::new();
    while let Some(option) = parse_option(p, text)? {
        options.push(option);
    }
    Ok(options)
}

fn parse_option(p: &mut Parser, text: &str) -> Parsed<Option<FunctionOption>> {
    let phrases: [(&[&str], FunctionOption); 13] = [
        (&["IMMUTABLE"], FunctionOption::Volatility(Volatility::Immutable)),
        (&["STABLE"], FunctionOption::Volatility(Volatility::Stable)),
        (&["VOLATILE"], FunctionOption::Volatility(Volatility::Volatile)),
        (&["STRICT"], FunctionOption::Strict(true)),
        (&["RETURNS", "NULL", "ON", "NULL", "INPUT"], FunctionOption::Strict(true)),
        (&["CALLED", "ON", "NULL", "INPUT"], FunctionOption::Strict(false)),
        (&["LEAKPROOF"], FunctionOption::Leakproof(true)),
        (&["NOT", "LEAKPROOF"], FunctionOption::Leakproof(false)),
        (&["SECURITY", "DEFINER"], FunctionOption::SecurityDefiner(true)),
        (&["SECURITY", "INVOKER"], FunctionOption::SecurityDefiner(false)),
        (&["EXTERNAL", "SECURITY", "DEFINER"], FunctionOption::SecurityDefiner(true)),
        (&["EXTERNAL", "SECURITY", "INVOKER"], FunctionOption::SecurityDefiner(false)),
        (&["WINDOW"], FunctionOption::Unsupported("WINDOW")),
    ];
    if let Some((_, option)) = phrases.into_iter().find(|(phrase, _)| words(p, phrase)) {
        return Ok(Some(option));
    }
    let keywords = ["LANGUAGE", "PARALLEL", "COST", "ROWS", "SET", "RESET", "AS", "RETURN", "BEGIN", "SUPPORT"];
    let Some(keyword) = one_of(p, &keywords) else { return Ok(None) };
    Ok(Some(match keyword {
        "LANGUAGE" => FunctionOption::Language(plain_value(p)?.to_ascii_lowercase()),
        "PARALLEL" => FunctionOption::Parallel(parse_parallel_safety(p)?),
        "COST" => FunctionOption::Cost(plain_value(p)?),
        "ROWS" => FunctionOption::Rows(plain_value(p)?),
        "SET" => parse_set(p)?,
        "RESET" => FunctionOption::Reset(parse_setting_name(p)?),
        "AS" => {
            let (definition, offset) = (p.peek_token_ref().span.start, measure_quote(&p.peek_token_ref().token));
            let offset = char_position(text, definition.line, definition.column) - 1 + offset;
            let definition = Fragment { text: tokens::string(p)?, offset };
            FunctionOption::As(definition, p.consume_token(&Token::Comma).then(|| tokens::string(p)).transpose()?)
        }
        "RETURN" => {
            let start = p.peek_token_ref().span.start;
            let Some(end) = skip_item(p) else { return p.expected("an expression", p.peek_token()) };
            FunctionOption::Return(cut_fragment(text, start, end))
        }
        "BEGIN" => parse_atomic(p, text)?,
        _ => object(p).map(|_| FunctionOption::Unsupported("SUPPORT"))?,
    }))
}

/// The characters that open a string.
fn measure_quote(token: &Token) -> usize {
    match token {
        Token::DollarQuotedString(string) => 2 + string.tag.as_ref().map_or(0, |tag| tag.chars().count()),
        _ => 1,
    }
}

/// `ATOMIC … END`, which ends the statement.
fn parse_atomic(p: &mut Parser, text: &str) -> Parsed<FunctionOption> {
    expect(p, "ATOMIC")?;
    let start = p.peek_token_ref().span.start;
    while p.peek_nth_token_ref(1).token != Token::EOF {
        p.advance_token();
    }
    let end = p.peek_token_ref().span.start;
    expect(p, "END")?;
    Ok(FunctionOption::Atomic(cut_fragment(text, start, end)))
}

fn parse_parallel_safety(p: &mut Parser) -> Parsed<ParallelSafety> {
    let (token, word) = (p.peek_token(), plain_value(p)?);
    let all = [ParallelSafety::Safe, ParallelSafety::Restricted, ParallelSafety::Unsafe];
    let found = all.into_iter().find(|safety| safety.name().eq_ignore_ascii_case(&word));
    found.map_or_else(|| p.expected("SAFE, RESTRICTED or UNSAFE", token), Ok)
}

fn parse_setting_name(p: &mut Parser) -> Parsed<String> {
    let name = p.parse_object_name(false)?;
    Ok(name.0.iter().filter_map(|part| part.as_ident()).map(fold).collect::<Vec<_>>().join("."))
}

fn parse_set(p: &mut Parser) -> Parsed<FunctionOption> {
    let setting = parse_setting_name(p)?;
    if words(p, &["FROM", "CURRENT"]) {
        return Ok(FunctionOption::Set(setting, None));
    }
    if !p.consume_token(&Token::Eq) {
        expect(p, "TO")?;
    }
    if words(p, &["DEFAULT"]) {
        return Ok(FunctionOption::Reset(setting));
    }
    let parse_value =
        |p: &mut Parser| if matches!(p.peek_token_ref().token, Token::Word(_)) { name(p) } else { plain_value(p) };
    Ok(FunctionOption::Set(setting, Some(p.parse_comma_separated(parse_value)?)))
}

fn parse_change(p: &mut Parser, text: &str) -> Parsed<RoutineChange> {
    if words(p, &["RENAME", "TO"]) {
        return own_name(p).map(RoutineChange::Rename);
    }
    if words(p, &["OWNER", "TO"]) {
        return role_name(p).map(RoutineChange::Owner);
    }
    if words(p, &["SET", "SCHEMA"]) {
        return name(p).map(RoutineChange::Schema);
    }
    let options = parse_options(p, text)?;
    if options.is_empty() {
        return p.expected("an action", p.peek_token());
    }
    words(p, &["RESTRICT"]);
    Ok(RoutineChange::Options(options))
}

fn parse_aggregate(p: &mut Parser, text: &str, or_replace: bool) -> Parsed<CreateAggregate> {
    let name = object(p)?;
    let parameters = parse_list(p, |p| parse_parameter_with_default(p, text))?;
    Ok(CreateAggregate { name, or_replace, parameters, options: parse_list(p, parse_aggregate_option)? })
}

fn parse_aggregate_option(p: &mut Parser) -> Parsed<AggregateOption> {
    let attribute = name(p)?;
    let has_value = p.consume_token(&Token::Eq);
    Ok(match attribute.as_str() {
        "sfunc" if has_value => AggregateOption::Transition(object(p)?),
        "combinefunc" if has_value => AggregateOption::Combine(object(p)?),
        "finalfunc" if has_value => AggregateOption::Final(object(p)?),
        "stype" if has_value => AggregateOption::State(p.parse_data_type()?),
        "initcond" if has_value => AggregateOption::Initial(plain_value(p)?),
        "parallel" if has_value => AggregateOption::Parallel(parse_parallel_safety(p)?),
        _ => {
            skip_item(p);
            AggregateOption::Other(attribute)
        }
    })
}
