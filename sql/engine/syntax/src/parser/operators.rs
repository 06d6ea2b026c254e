//! Uses of PostgreSQL's operators that sqlparser cannot read: `<+>`, `%%`, `%#`, ANY or ALL behind an operator that is no comparison,
//! and an IN list that starts with a subquery.

use sqlparser::ast::{BinaryOperator, Expr, FunctionArguments};
use sqlparser::dialect::{Dialect, PostgreSqlDialect, Precedence};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use crate::inspect::call;

/// Whether the next tokens are `<+>`, which the tokenizer splits.
pub(super) fn is_at_l1_distance(p: &Parser) -> bool {
    [Token::Lt, Token::Plus, Token::Gt].iter().enumerate().all(|(n, token)| p.peek_nth_token_ref(n).token == *token)
}

/// Parses a prefix operator of `hstore` as a call of its function.
pub(super) fn parse_prefix(p: &mut Parser) -> Option<Result<Expr, ParserError>> {
    let function = match &p.peek_token_ref().token {
        Token::CustomBinaryOperator(name) if name == "%%" => "hstore_to_array",
        Token::CustomBinaryOperator(name) if name == "%#" => "hstore_to_matrix",
        _ => return None,
    };
    p.advance_token();
    let operand = p.parse_subexpr(PostgreSqlDialect {}.prec_value(Precedence::PgOther));
    Some(operand.map(|operand| call(function, vec![operand])))
}

/// Parses the operator and its right side, if it is one of these.
pub(super) fn parse_infix(p: &mut Parser, left: &Expr, precedence: u8) -> Option<Result<Expr, ParserError>> {
    if is_at_l1_distance(p) {
        (0..3).for_each(|_| p.advance_token());
        let (left, op) = (Box::new(left.clone()), BinaryOperator::Custom("<+>".to_string()));
        return Some(p.parse_subexpr(precedence).map(|right| Expr::BinaryOp { left, op, right: Box::new(right) }));
    }
    if is_at_in_list(p) {
        return Some(parse_in_list(p, left));
    }
    let Token::Word(word) = &p.peek_nth_token_ref(1).token else { return None };
    let quantifier = word.keyword;
    if !matches!(quantifier, Keyword::ANY | Keyword::SOME | Keyword::ALL) {
        return None;
    }
    let compare_op = match &p.peek_token_ref().token {
        Token::ShiftLeft => BinaryOperator::PGBitwiseShiftLeft,
        Token::ShiftRight => BinaryOperator::PGBitwiseShiftRight,
        Token::Overlap => BinaryOperator::PGOverlap,
        Token::AtArrow => BinaryOperator::AtArrow,
        Token::ArrowAt => BinaryOperator::ArrowAt,
        Token::AtAt => BinaryOperator::AtAt,
        Token::Mod => BinaryOperator::Modulo,
        Token::Question => BinaryOperator::Question,
        Token::CustomBinaryOperator(name) => BinaryOperator::Custom(name.clone()),
        _ => return None,
    };
    (0..2).for_each(|_| p.advance_token());
    Some(parse_array(p).map(|right| {
        let (left, right) = (Box::new(left.clone()), Box::new(right));
        match quantifier {
            Keyword::ALL => Expr::AllOp { left, compare_op, right },
            _ => Expr::AnyOp { left, compare_op, right, is_some: false },
        }
    }))
}

/// Whether `[NOT] IN ((…)` follows, and goes on as no query can. sqlparser would take a subquery there for the whole list.
fn is_at_in_list(p: &Parser) -> bool {
    use Keyword as K;
    let is_any = |token: &Token, keywords: &[K]| matches!(token, Token::Word(word) if keywords.contains(&word.keyword));
    let tokens = (p.index()..).map(|index| &p.token_at(index).token).take_while(|token| **token != Token::EOF);
    let mut tokens = tokens.filter(|token| !matches!(token, Token::Whitespace(_))).peekable();
    tokens.next_if(|token| is_any(token, &[K::NOT]));
    if !tokens.next().is_some_and(|token| is_any(token, &[K::IN])) || !tokens.by_ref().take(2).eq([&Token::LParen; 2]) {
        return false;
    }
    let mut depth = 1;
    let is_closed = tokens.any(|token| {
        depth += i32::from(*token == Token::LParen) - i32::from(*token == Token::RParen);
        depth == 0
    });
    let clauses = [K::UNION, K::INTERSECT, K::EXCEPT, K::ORDER, K::LIMIT, K::OFFSET, K::FETCH, K::FOR];
    is_closed && tokens.next().is_some_and(|next| *next != Token::RParen && !is_any(next, &clauses))
}

fn parse_in_list(p: &mut Parser, left: &Expr) -> Result<Expr, ParserError> {
    let negated = p.parse_keyword(Keyword::NOT);
    p.expect_keyword_is(Keyword::IN)?;
    p.expect_token(&Token::LParen)?;
    let list = p.parse_comma_separated(Parser::parse_expr)?;
    p.expect_token(&Token::RParen)?;
    Ok(Expr::InList { expr: Box::new(left.clone()), list, negated })
}

/// An array in parentheses. A subquery is read as `ARRAY(subquery)`.
fn parse_array(p: &mut Parser) -> Result<Expr, ParserError> {
    p.expect_token(&Token::LParen)?;
    let array = if p.peek_keyword(Keyword::SELECT) || p.peek_keyword(Keyword::WITH) {
        let mut array = call("ARRAY", Vec::new());
        if let Expr::Function(function) = &mut array {
            function.args = FunctionArguments::Subquery(p.parse_query()?);
        }
        array
    } else {
        p.parse_expr()?
    };
    p.expect_token(&Token::RParen)?;
    Ok(array)
}
