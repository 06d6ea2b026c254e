//! The text of a stored query as its user reads it: what the parser has respelled for sqlparser is said in PostgreSQL's
//! words again, for `pg_get_viewdef` and its kin.

use sqlparser::ast::Value;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, Tokenizer};

use super::Clauses;
use super::clause::{asof_join, calls, fields, frames, grouping, inherited, joins, pivot};
use super::describe;

/// The text without the marks.
pub fn shown(text: &str) -> String {
    let tokens = Tokenizer::new(&PostgreSqlDialect {}, text).with_unescape(false).tokenize();
    let Ok(tokens) = tokens else { return text.to_string() };
    let mut out = String::with_capacity(text.len());
    // What stands before and behind the end of each open parenthesis, and whether it is one of the user's.
    let mut open: Vec<Open> = vec![Open::default()];
    let mut next = Open::default();
    let mut rest = tokens.iter().peekable();
    while let Some(token) = rest.next() {
        match token {
            Token::LParen => {
                let opened = Open { start: out.len(), last_relation: out.len(), ..std::mem::take(&mut next) };
                if !opened.made {
                    out.push('(');
                }
                open.push(opened);
            }
            Token::RParen => {
                let closed = open.pop().unwrap_or_default();
                out.push_str(&closed.before);
                if !closed.made {
                    out.push(')');
                }
                out.push_str(&closed.behind);
                if let Some(around) = open.last_mut() {
                    around.last_closed = closed.start;
                    if closed.is_pivot_keys {
                        around.before = format!(" GROUP BY {}", out.split_off(out.floor_char_boundary(closed.start)));
                    }
                }
            }
            Token::Word(word) if word.value == calls::VARIADIC => {
                out.push_str("VARIADIC ");
                next.made = true;
            }
            // sqlparser drops the quotes of a PIVOT's aggregates.
            Token::Word(word) if word.quote_style.is_some() || word.value == pivot::GROUP_BY => {
                match word.value.as_str() {
                    grouping::SETS => out.push_str("GROUPING SETS "),
                    grouping::ROLLUP => out.push_str("ROLLUP "),
                    grouping::CUBE => out.push_str("CUBE "),
                    grouping::EMPTY => {}
                    fields::ALL => out.push('*'),
                    pivot::GROUP_BY => {
                        unlist(&mut out);
                        (next.made, next.is_pivot_keys) = (true, true);
                    }
                    inherited::MARK => {
                        let [.., around, hint] = open.as_mut_slice() else { continue };
                        hint.made = true;
                        out.truncate(out.strip_suffix(" WITH (").unwrap_or(&out).len());
                        let relation =
                            out.get(around.last_relation..).unwrap_or_default().trim_start_matches([' ', '(']);
                        out.insert_str(out.len() - relation.len(), "ONLY ");
                    }
                    describe::ALIAS => {
                        let start = open.last().map_or(0, |around| around.last_closed + 1);
                        out.insert_str(out.floor_char_boundary(start), "DESCRIBE ");
                        out.push_str("description");
                    }
                    asof_join::MARK => {
                        // In ON it is a call and AND; in USING a comma follows, and the join is outside the parentheses.
                        let is_call = rest.peek() == Some(&&Token::LParen);
                        let skipped = if is_call { 6 } else { 2 };
                        rest.nth(skipped - 1);
                        if let Some(join) = open.iter().rev().nth(usize::from(!is_call)) {
                            out.insert_str(out.floor_char_boundary(join.last_join), "ASOF ");
                        }
                    }
                    grouping::DISTINCT => {
                        out.push_str("DISTINCT");
                        // An empty call, and the comma behind it.
                        while rest
                            .next_if(|t| matches!(t, Token::LParen | Token::RParen | Token::Whitespace(_)))
                            .is_some()
                        {}
                        rest.next_if(|t| **t == Token::Comma);
                    }
                    name => {
                        let Some(around) = open.last_mut() else { continue };
                        if let Some(alias) = name.strip_prefix(joins::ALIAS) {
                            unlist(&mut out);
                            around.behind = format!(" AS {alias}");
                        } else if let Some(clauses) = Clauses::decode(&name.replace("\"\"", "\"")) {
                            unlist(&mut out);
                            // The list of columns may be there for the mark alone.
                            around.made = out.ends_with('(');
                            out.truncate(out.len() - usize::from(around.made));
                            next.behind = clauses.written(crate::words::ident);
                        } else if let Some(what) = name.strip_prefix(frames::EXCLUDE) {
                            unlist(&mut out);
                            let bare = out.strip_suffix("ORDER BY").map(|b| b.trim_end().len());
                            out.truncate(bare.unwrap_or(out.len()));
                            around.before = match what {
                                "current" => " EXCLUDE CURRENT ROW".to_string(),
                                "no" => " EXCLUDE NO OTHERS".to_string(),
                                what => format!(" EXCLUDE {}", what.to_uppercase()),
                            };
                        } else {
                            out.push_str(&token.to_string());
                        }
                    }
                }
            }
            // Its escapes have been read, whatever the tokenizer was told.
            Token::EscapedStringLiteral(text) => out.push_str(&Value::EscapedStringLiteral(text.clone()).to_string()),
            other => {
                if let (Token::Word(word), Some(around)) = (other, open.last_mut())
                    && word.keyword == Keyword::JOIN
                {
                    let before = ["LEFT OUTER ", "LEFT ", "INNER "].iter().find_map(|kind| out.strip_suffix(kind));
                    around.last_join = before.unwrap_or(&out).len();
                }
                out.push_str(&other.to_string());
                let precedes_relation = match other {
                    Token::Word(word) => matches!(word.keyword, Keyword::FROM | Keyword::JOIN),
                    other => *other == Token::Comma,
                };
                if let Some(around) = open.last_mut().filter(|_| precedes_relation) {
                    around.last_relation = out.len();
                }
            }
        }
    }
    out
}

#[derive(Default)]
struct Open {
    before: String,
    behind: String,
    made: bool,
    is_pivot_keys: bool,
    /// Offsets in the output: of the parenthesis, of the last one that was closed inside it, and of its last join.
    start: usize,
    last_closed: usize,
    last_join: usize,
    /// The offset behind the last token inside it that a relation may follow.
    last_relation: usize,
}

/// Takes the comma off that stands before a mark at the end of a list.
fn unlist(out: &mut String) {
    let kept = out.trim_end().trim_end_matches(',').trim_end().len();
    out.truncate(kept);
}
