//! `(x).*`, all fields of a row (<https://www.postgresql.org/docs/15/rowtypes.html#ROWTYPES-ACCESSING>): a field by a name
//! that nobody can write, which [`starred`] finds.

use sqlparser::ast::{AccessExpr, Expr};
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// The name that stands for all fields.
pub(crate) const ALL: &str = "\u{1}*";

/// Puts the name in the place of the star.
pub(crate) fn plain(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let places = (0..tokens.len()).filter(|n| !matches!(tokens[*n].token, Token::Whitespace(_))).collect::<Vec<_>>();
    for window in places.windows(3) {
        let [before, dot, star] = [window[0], window[1], window[2]];
        let closes = matches!(tokens[before].token, Token::RParen | Token::RBracket);
        if closes && tokens[dot].token == Token::Period && tokens[star].token == Token::Mul {
            tokens[star].token = Token::make_word(ALL, Some('"'));
        }
    }
    // sqlparser ends an item of a select list at `t.*`, also before a cast.
    for window in places.windows(5).rev() {
        let [before, table, dot, star, cast] = [0, 1, 2, 3, 4].map(|n| &tokens[window[n]].token);
        if matches!((table, dot, star, cast), (Token::Word(_), Token::Period, Token::Mul, Token::DoubleColon))
            && *before != Token::Period
        {
            for (at, bracket) in [(window[4], Token::RParen), (window[1], Token::LParen)] {
                tokens.insert(at, TokenWithSpan::new(bracket, tokens[at].span));
            }
        }
    }
    tokens
}

/// Whether a field's name stands for all fields.
fn is_all(access: &AccessExpr) -> bool {
    matches!(access, AccessExpr::Dot(Expr::Identifier(name)) if name.value == ALL)
}

/// The row of which all fields are asked for: what stands before the star, and further steps from there.
pub fn starred(expr: &Expr) -> Option<(&Expr, &[AccessExpr])> {
    match expr {
        Expr::CompoundFieldAccess { root, access_chain } => match access_chain.as_slice() {
            [steps @ .., last] if is_all(last) => Some((root, steps)),
            _ => None,
        },
        _ => None,
    }
}
