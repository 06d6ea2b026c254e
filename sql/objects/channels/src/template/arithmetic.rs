//! Arithmetic with NULL gives NULL, where minijinja would fail. It has no hook for operators, so `a / b` is rewritten to a
//! conditional expression that gives the first of `a` and `b` that is NULL, and otherwise `a / b`.

use std::borrow::Cow;

use minijinja::machinery::{Span, Token, tokenize};
use minijinja::syntax::SyntaxConfig;

/// The words that an expression may follow.
const KEYWORDS: [&str; 7] = ["and", "elif", "else", "if", "in", "not", "or"];
/// How deep parentheses and signs are followed.
const DEPTH_MAX: usize = 16;

/// The source with each computation guarded. Line numbers stay the same.
pub(super) fn guard_arithmetic(source: &str) -> Cow<'_, str> {
    let Ok(tokens) = tokenize(source, false, SyntaxConfig::default()).collect::<Result<Vec<_>, _>>() else {
        return source.into();
    };
    let mut insertions = Vec::new();
    for first in (1..tokens.len()).filter(|first| precedes_expression(&tokens[first - 1].0)) {
        let mut reader = Reader { tokens: &tokens, next: first, names: Vec::new(), operators: 0, is_numeric: false };
        let Some(has_sum) = reader.read_chain(0) else { continue };
        // `is` binds to the last operand, and `~` more tightly than a sum.
        let is_joined = [first - 1, reader.next].into_iter().any(|at| matches!(reader.get(at), Some(Token::Tilde)));
        let is_tested = matches!(reader.get(reader.next), Some(Token::Ident("is")));
        let is_split = is_tested || has_sum && is_joined;
        if reader.operators > 0 && !reader.names.is_empty() && !is_split {
            insertions.push((tokens[first].1.start_offset as usize, reader.write_guard()));
            insertions.push((tokens[reader.next - 1].1.end_offset as usize, "))".to_string()));
        }
    }
    if insertions.is_empty() {
        return source.into();
    }
    insertions.sort_by_key(|(offset, _)| *offset);
    let (mut guarded, mut copied) = (String::new(), 0);
    for (offset, text) in insertions {
        guarded.extend([&source[copied..offset], text.as_str()]);
        copied = offset;
    }
    (guarded + &source[copied..]).into()
}

fn precedes_expression(token: &Token<'_>) -> bool {
    use Token::*;
    match token {
        Ident(word) => KEYWORDS.contains(word),
        VariableStart | ParenOpen | BracketOpen | Comma | Colon | Assign | Tilde => true,
        _ => matches!(token, Eq | Ne | Lt | Lte | Gt | Gte),
    }
}

/// Reads numbers and names that are joined by arithmetic operators. Its methods return none for any other expression.
struct Reader<'a> {
    tokens: &'a [(Token<'a>, Span)],
    next: usize,
    /// The operands that may be NULL, such as `entity.spent`.
    names: Vec<String>,
    operators: usize,
    /// Whether the operands must be numbers. `+` also joins texts, in which NULL counts as ''.
    is_numeric: bool,
}

impl<'a> Reader<'a> {
    fn get(&self, at: usize) -> Option<&'a Token<'a>> {
        self.tokens.get(at).map(|(token, _)| token)
    }

    fn take(&mut self) -> Option<&'a Token<'a>> {
        self.next += 1;
        self.get(self.next - 1)
    }

    fn take_word(&mut self) -> Option<&'a str> {
        if let Token::Ident(word) = self.take()? { Some(word) } else { None }
    }

    /// Returns whether the chain adds or subtracts outside of parentheses.
    fn read_chain(&mut self, depth: usize) -> Option<bool> {
        use Token::*;
        let mut has_sum = false;
        self.read_operand(depth)?;
        while let Some(operator @ (Plus | Minus | Mul | Div | FloorDiv | Mod | Pow)) = self.get(self.next) {
            has_sum |= matches!(operator, Plus | Minus);
            self.is_numeric |= !matches!(operator, Plus);
            (self.next, self.operators) = (self.next + 1, self.operators + 1);
            self.read_operand(depth)?;
        }
        Some(has_sum)
    }

    fn read_operand(&mut self, depth: usize) -> Option<()> {
        let known = self.names.len();
        match self.take().filter(|_| depth < DEPTH_MAX)? {
            Token::Int(_) | Token::Int128(_) | Token::Float(_) => self.is_numeric = true,
            Token::Minus => {
                (self.operators, self.is_numeric) = (self.operators + 1, true);
                self.read_operand(depth + 1)?;
            }
            Token::ParenOpen => {
                self.read_chain(depth + 1)?;
                self.take().filter(|token| matches!(token, Token::ParenClose))?;
            }
            Token::Ident(word) if !KEYWORDS.contains(word) => {
                let mut name = word.to_string();
                while let Some(Token::Dot) = self.get(self.next) {
                    self.next += 1;
                    name.extend([".", self.take_word()?]);
                }
                self.names.push(name);
            }
            _ => return None,
        }
        while let Some(Token::Pipe) = self.get(self.next) {
            // A filter may replace NULL.
            self.names.truncate(known);
            self.skip_filter()?;
        }
        (!matches!(self.get(self.next)?, Token::ParenOpen | Token::BracketOpen | Token::Dot)).then_some(())
    }

    fn skip_filter(&mut self) -> Option<()> {
        self.next += 1;
        self.take_word()?;
        let mut open = 0_usize;
        while open > 0 || matches!(self.get(self.next)?, Token::ParenOpen) {
            match self.take()? {
                Token::ParenOpen => open += 1,
                Token::ParenClose => open -= 1,
                _ => {}
            }
        }
        Some(())
    }

    /// The text in front of the chain, which leaves two parentheses open.
    fn write_guard(&self) -> String {
        let names = self.names.join(", ");
        let has_number = if self.is_numeric { String::new() } else { format!(" and [{names}]|select('number')|list") };
        format!("([{names}]|select('none')|first if [{names}]|select('none')|list{has_number} else (")
    }
}
