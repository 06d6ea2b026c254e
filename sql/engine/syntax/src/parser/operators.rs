//! Uses of PostgreSQL's operators that sqlparser cannot read: `<+>`, `%%`, `%#`, and ANY or ALL behind an operator that is no comparison.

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
