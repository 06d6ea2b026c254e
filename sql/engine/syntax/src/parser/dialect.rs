//! sqlparser's PostgreSQL dialect, with operators that bind as PostgreSQL's do
//! (<https://www.postgresql.org/docs/15/sql-syntax-lexical.html#SQL-PRECEDENCE>), and with a bound on its work.
//!
//! sqlparser tries one reading and then another, so that each level of nesting can double the time, and nothing cancels a parser.
//! For arguments of functions, which people do nest, the first try is cut short. All else is counted, and given up.

use std::any::TypeId;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use sqlparser::ast::{BinaryOperator, CastKind, Expr, Ident, ObjectNamePart, UnaryOperator};
use sqlparser::dialect::{Dialect, PostgreSqlDialect, Precedence};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::NESTING_MAX;
use super::clause::byte_order;

/// A step is to begin an operand or a SELECT. About one token in four does, so all may be read some sixty times, …
const STEPS_PER_TOKEN: usize = 16;
/// … and a short statement for some milliseconds.
const STEPS_MIN: usize = 10_000;

/// The dialect for one statement.
#[derive(Debug)]
pub(super) struct Bounded {
    steps_left: Cell<usize>,
    /// The next operand is tried as the name of an argument.
    tries_name: Cell<bool>,
}

/// No steps are left. It unwinds to [`attempt`], since an error would only make sqlparser try the next reading.
struct Spent;

/// Runs a rule on a [`Bounded::parser`].
pub(super) fn attempt<T>(rule: impl FnOnce() -> Result<T, ParserError>) -> Result<T, ParserError> {
    match catch_unwind(AssertUnwindSafe(rule)) {
        Ok(parsed) => parsed,
        Err(cause) if cause.is::<Spent>() => Err(ParserError::RecursionLimitExceeded),
        Err(cause) => resume_unwind(cause),
    }
}

impl Bounded {
    /// With the steps for so many tokens.
    pub(super) fn new(tokens: usize) -> Bounded {
        Bounded { steps_left: Cell::new(STEPS_MIN + STEPS_PER_TOKEN * tokens), tries_name: Cell::new(false) }
    }

    /// A parser to be used within [`attempt`].
    pub(super) fn parser(&self, tokens: Vec<TokenWithSpan>) -> Parser<'_> {
        Parser::new(self).with_recursion_limit(NESTING_MAX).with_tokens_with_locations(tokens)
    }

    fn step(&self) {
        let Some(left) = self.steps_left.get().checked_sub(1) else { resume_unwind(Box::new(Spent)) };
        self.steps_left.set(left);
    }
}

/// `name 'x'`, `mood 'happy'`: sqlparser reads this only of types that it knows.
fn typed_literal(p: &mut Parser) -> Result<Expr, ParserError> {
    let (data_type, expr) = (p.parse_data_type()?, Box::new(Expr::Value(p.parse_value()?)));
    Ok(Expr::Cast { kind: CastKind::DoubleColon, expr, data_type, array: false, format: None })
}

/// `a IS DISTINCT FROM b AND c`: sqlparser would read `b AND c` as the right side.
fn distinct_from(p: &mut Parser, left: &Expr, precedence: u8) -> Option<Result<Expr, ParserError>> {
    use sqlparser::keywords::Keyword::{DISTINCT, FROM, IS, NOT};
    let made = match p.parse_keywords(&[IS, DISTINCT, FROM]) {
        true => Expr::IsDistinctFrom,
        false if p.parse_keywords(&[IS, NOT, DISTINCT, FROM]) => Expr::IsNotDistinctFrom,
        false => return None,
    };
    Some(p.parse_subexpr(precedence).map(|right| made(Box::new(left.clone()), Box::new(right))))
}

/// These operators bind less than `+` does: `|/ 16 + 9` is 5.
fn prefixed(p: &mut Parser, op: UnaryOperator) -> Result<Expr, ParserError> {
    p.advance_token();
    let expr = p.parse_subexpr(PostgreSqlDialect {}.prec_value(Precedence::PgOther))?;
    Ok(Expr::UnaryOp { op, expr: Box::new(expr) })
}

/// What follows COLLATION FOR.
fn parse_collation_for(p: &mut Parser) -> Result<Expr, ParserError> {
    p.expect_token(&Token::LParen)?;
    let value = p.parse_expr()?;
    p.expect_token(&Token::RParen)?;
    Ok(crate::inspect::call("pg_collation_for", vec![value]))
}

macro_rules! as_in_postgres {
    ($($name:ident($($argument:ident: $ty:ty)?) -> $answer:ty;)+) => {
        $(fn $name(&self $(, $argument: $ty)?) -> $answer {
            PostgreSqlDialect {}.$name($($argument)?)
        })+
    };
}

impl Dialect for Bounded {
    /// Asked before each argument, which is then read once as a name and once as a value.
    fn supports_named_fn_args_with_expr_name(&self) -> bool {
        self.tries_name.set(true);
        true
    }

    fn parse_prefix(&self, p: &mut Parser) -> Option<Result<Expr, ParserError>> {
        self.step();
        let is_name = || matches!(p.peek_nth_token_ref(1).token, Token::RArrow | Token::Assignment);
        if self.tries_name.take() && !is_name() {
            return Some(Err(ParserError::ParserError(String::new())));
        }
        let word = match &p.peek_token_ref().token {
            Token::Word(word) => word,
            Token::AtSign => return Some(prefixed(p, UnaryOperator::PGAbs)),
            Token::PGSquareRoot => return Some(prefixed(p, UnaryOperator::PGSquareRoot)),
            Token::PGCubeRoot => return Some(prefixed(p, UnaryOperator::PGCubeRoot)),
            Token::Tilde => return Some(prefixed(p, UnaryOperator::BitwiseNot)),
            _ => return super::operators::parse_prefix(p),
        };
        if word.keyword == Keyword::COLLATION {
            return p.parse_keywords(&[Keyword::COLLATION, Keyword::FOR]).then(|| parse_collation_for(p));
        }
        let is_typed = matches!(word.keyword, Keyword::NoKeyword | Keyword::NAME)
            && matches!(p.peek_nth_token_ref(1).token, Token::SingleQuotedString(_));
        is_typed.then(|| typed_literal(p))
    }

    /// `x * ANY (a)` is good grammar: it is the analysis that wants a truth of the operator.
    fn parse_infix(&self, p: &mut Parser, left: &Expr, precedence: u8) -> Option<Result<Expr, ParserError>> {
        if let Some(distinct) = distinct_from(p, left, precedence) {
            return Some(distinct);
        }
        if matches!(&p.peek_token_ref().token, Token::CustomBinaryOperator(name) if name == byte_order::OPERATOR) {
            p.advance_token();
            return Some(Ok(byte_order::mark_key(left)));
        }
        // sqlparser reads COLLATE after a simple operand, but not after `a::text`.
        if p.parse_keyword(Keyword::COLLATE) {
            let expr = Box::new(left.clone());
            return Some(p.parse_object_name(false).map(|collation| Expr::Collate { expr, collation }));
        }
        if let Some(parsed) = super::operators::parse_infix(p, left, precedence) {
            return Some(parsed);
        }
        let compare_op = match p.peek_token_ref().token {
            Token::Plus => BinaryOperator::Plus,
            Token::Minus => BinaryOperator::Minus,
            Token::Mul => BinaryOperator::Multiply,
            Token::Div => BinaryOperator::Divide,
            _ => return None,
        };
        matches!(&p.peek_nth_token_ref(1).token, Token::Word(w) if w.keyword == Keyword::ANY).then(|| {
            p.advance_token();
            p.advance_token();
            p.expect_token(&Token::LParen)?;
            let right = Box::new(p.parse_expr()?);
            p.expect_token(&Token::RParen)?;
            Ok(Expr::AnyOp { left: Box::new(left.clone()), compare_op, right, is_some: false })
        })
    }

    /// `~`, `~~` and `OPERATOR(…)` bind as any other operator does, not as `=`: `a = b ~ c` is `a = (b ~ c)`.
    fn get_next_precedence(&self, p: &Parser) -> Option<Result<u8, ParserError>> {
        use sqlparser::tokenizer::Token as T;
        let is_other = match &p.peek_token_ref().token {
            T::CustomBinaryOperator(name) if name == byte_order::OPERATOR => return Some(Ok(1)),
            T::Word(w) => w.keyword == Keyword::OPERATOR,
            T::Spaceship | T::TwoWayArrow | T::AmpersandLeftAngleBracket | T::AmpersandRightAngleBracket => true,
            T::Lt => super::operators::is_at_l1_distance(p),
            // What stands in the brackets of ANY is read only as far as it binds tighter than the operator.
            T::Tilde
            | T::TildeAsterisk
            | T::ExclamationMarkTilde
            | T::ExclamationMarkTildeAsterisk
            | T::DoubleTilde
            | T::DoubleTildeAsterisk
            | T::ExclamationMarkDoubleTilde
            | T::ExclamationMarkDoubleTildeAsterisk => !matches!(&p.peek_nth_token_ref(1).token,
                T::Word(w) if matches!(w.keyword, Keyword::ANY | Keyword::SOME | Keyword::ALL)),
            _ => false,
        };
        if is_other {
            Some(Ok(self.prec_value(Precedence::PgOther)))
        } else {
            PostgreSqlDialect {}.get_next_precedence(p)
        }
    }

    fn is_identifier_generating_function_name(&self, name: &Ident, before: &[ObjectNamePart]) -> bool {
        name.value == super::clause::subscripts::MARK && !before.is_empty()
    }

    /// sqlparser would take the FOR of `SELECT 1 FOR UPDATE` for an alias.
    fn is_column_alias(&self, word: &Keyword, p: &mut Parser) -> bool {
        let locks = *word == Keyword::FOR && p.peek_one_of_keywords(&[Keyword::UPDATE, Keyword::SHARE]).is_some();
        !locks && PostgreSqlDialect {}.is_column_alias(word, p)
    }

    /// DuckDB's `last_value(v IGNORE NULLS)`.
    fn supports_window_function_null_treatment_arg(&self) -> bool {
        true
    }

    fn supports_select_wildcard_exclude(&self) -> bool {
        true
    }

    /// Asked once in each SELECT.
    fn supports_empty_projections(&self) -> bool {
        self.step();
        true
    }

    // All else that `PostgreSqlDialect` of sqlparser 0.62 defines: compare when that is updated.
    as_in_postgres! {
        dialect() -> TypeId;
        identifier_quote_style(identifier: &str) -> Option<char>;
        is_delimited_identifier_start(ch: char) -> bool;
        is_identifier_start(ch: char) -> bool;
        is_identifier_part(ch: char) -> bool;
        supports_unicode_string_literal() -> bool;
        is_reserved_for_identifier(kw: Keyword) -> bool;
        is_custom_operator_part(ch: char) -> bool;
        supports_filter_during_aggregation() -> bool;
        supports_group_by_expr() -> bool;
        prec_value(prec: Precedence) -> u8;
        allow_extract_custom() -> bool;
        allow_extract_single_quotes() -> bool;
        supports_create_index_with_clause() -> bool;
        supports_explain_with_utility_options() -> bool;
        supports_listen_notify() -> bool;
        supports_factorial_operator() -> bool;
        supports_bitwise_shift_operators() -> bool;
        supports_comment_on() -> bool;
        supports_load_extension() -> bool;
        supports_named_fn_args_with_colon_operator() -> bool;
        supports_nested_comments() -> bool;
        supports_string_escape_constant() -> bool;
        supports_numeric_literal_underscores() -> bool;
        supports_array_typedef_with_brackets() -> bool;
        supports_geometric_types() -> bool;
        supports_set_names() -> bool;
        supports_alter_column_type_using() -> bool;
        supports_notnull_operator() -> bool;
        supports_interval_options() -> bool;
        supports_insert_table_alias() -> bool;
        supports_create_table_like_parenthesized() -> bool;
        supports_select_wildcard_with_alias() -> bool;
        supports_comma_separated_trim() -> bool;
        supports_xml_expressions() -> bool;
        supports_comment_optimizer_hint() -> bool;
    }
}
