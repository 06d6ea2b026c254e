//! ON CONFLICT of INSERT (<https://www.postgresql.org/docs/15/sql-insert.html#SQL-ON-CONFLICT>). sqlparser knows plain columns
//! for its target only: [`plain`] makes assignments of what else may stand there, and [`conflict`] reads them again.

use sqlparser::ast::{
    Assignment, AssignmentTarget, ConflictTarget, Expr, Insert, ObjectName, OnConflictAction, OnInsert,
};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Location, Token, TokenWithSpan, Word};

/// What an INSERT says of rows whose key is there already.
#[derive(Debug)]
pub struct Conflict<'a> {
    pub target: Target<'a>,
    /// What DO UPDATE sets; none for DO NOTHING.
    pub assignments: Option<&'a [Assignment]>,
    /// WHERE of DO UPDATE.
    pub selection: Option<&'a Expr>,
    /// Where `ON CONFLICT` stands, as far as an error may need it.
    pub place: Option<Location>,
}

/// Which keys are looked at.
#[derive(Debug)]
pub enum Target<'a> {
    /// Those of all unique indexes.
    All,
    /// That of the unique indexes over these columns and expressions, partial ones if the condition says so.
    Keys {
        keys: Vec<&'a Expr>,
        filter: Option<&'a Expr>,
    },
    Constraint(&'a ObjectName),
}

/// The names of assignments that stand for parts of the target, and for DO NOTHING.
const PLACE: &str = "\u{2}place";
const KEYS: &str = "\u{2}keys";
const FILTER: &str = "\u{2}filter";
const NOTHING: &str = "\u{2}nothing";

/// Reads it.
pub fn conflict(insert: &Insert) -> Option<Conflict<'_>> {
    let Some(OnInsert::OnConflict(on)) = &insert.on else { return None };
    let constraint = match &on.conflict_target {
        Some(ConflictTarget::OnConstraint(name)) => Some(name),
        Some(ConflictTarget::Columns(_)) | None => None,
    };
    let OnConflictAction::DoUpdate(update) = &on.action else {
        let target = constraint.map_or(Target::All, Target::Constraint);
        return Some(Conflict { target, assignments: None, selection: None, place: None });
    };
    let marks = update.assignments.iter().take_while(|a| mark(a).is_some()).count();
    let (marks, assignments) = update.assignments.split_at(marks);
    let marked = |name: &str| marks.iter().find(|a| mark(a) == Some(name));
    let target = match (constraint, marked(KEYS)) {
        (Some(name), _) => Target::Constraint(name),
        (None, None) => Target::All,
        (None, Some(keys)) => Target::Keys {
            keys: match &keys.value {
                Expr::Tuple(keys) => keys.iter().collect(),
                Expr::Nested(key) => vec![key.as_ref()],
                other => vec![other],
            },
            filter: marked(FILTER).map(|f| &f.value),
        },
    };
    let place = marked(PLACE).and_then(|mark| match &mark.target {
        AssignmentTarget::ColumnName(name) => name.0.first().and_then(|p| p.as_ident()).map(|i| i.span.start),
        AssignmentTarget::Tuple(_) => None,
    });
    Some(Conflict {
        target,
        assignments: marked(NOTHING).is_none().then_some(assignments),
        selection: update.selection.as_ref(),
        place,
    })
}

fn mark(assignment: &Assignment) -> Option<&str> {
    let AssignmentTarget::ColumnName(name) = &assignment.target else { return None };
    let ident = name.0.first()?.as_ident()?;
    [PLACE, KEYS, FILTER, NOTHING].into_iter().find(|mark| ident.quote_style.is_some() && ident.value == *mark)
}

/// Makes assignments of the targets that stand in the tokens.
pub(super) fn plain(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    if !tokens.iter().any(|t| is_word(t, "CONFLICT")) {
        return tokens;
    }
    let mut plain = Vec::with_capacity(tokens.len() + 16);
    let mut at = 0;
    while at < tokens.len() {
        if (at == 0 || tokens[at - 1].token == Token::SemiColon) && starts_pipeline(&tokens[at..]) {
            let length = tokens[at..].iter().take_while(|t| t.token != Token::SemiColon).count();
            plain.extend_from_slice(&tokens[at..at + length]);
            at += length;
            continue;
        }
        if is_word(&tokens[at], "ON") && follows_list(&tokens, at) {
            // Behind a list without FROM, ON would be the name of its last column.
            let word = |text: &str, keyword| Word { value: text.to_string(), quote_style: None, keyword };
            let words = [word("WHERE", Keyword::WHERE), word("TRUE", Keyword::TRUE)];
            plain.extend(words.map(|word| TokenWithSpan::new(Token::Word(word), tokens[at].span)));
        }
        match Clause::find(&tokens, at) {
            Some(clause) => {
                clause.write(&tokens, &mut plain);
                at = clause.end;
            }
            None => {
                plain.push(tokens[at].clone());
                at += 1;
            }
        }
    }
    plain
}

/// A pipeline has its own ON CONFLICT, which must stay as it is written.
fn starts_pipeline(tokens: &[TokenWithSpan]) -> bool {
    let mut words = tokens.iter().filter(|t| !matches!(t.token, Token::Whitespace(_)));
    words.next().is_some_and(|t| is_word(t, "CREATE") || is_word(t, "ALTER"))
        && words.find(|t| !is_word(t, "OR") && !is_word(t, "REPLACE")).is_some_and(|t| is_word(t, "PIPELINE"))
}

/// Whether `ON CONFLICT` stands here, and right behind a select list.
fn follows_list(tokens: &[TokenWithSpan], on: usize) -> bool {
    let next = tokens[on + 1..].iter().find(|t| !matches!(t.token, Token::Whitespace(_)));
    if !next.is_some_and(|t| is_word(t, "CONFLICT")) {
        return false;
    }
    let mut depth = 0_i32;
    for token in tokens[..on].iter().rev() {
        match &token.token {
            Token::RParen => depth += 1,
            Token::LParen if depth == 0 => return false,
            Token::LParen => depth -= 1,
            Token::Word(_) if depth > 0 => {}
            Token::Word(w) if w.quote_style.is_none() => match w.keyword {
                Keyword::SELECT => return true,
                Keyword::FROM | Keyword::WHERE | Keyword::VALUES | Keyword::ORDER | Keyword::LIMIT => return false,
                Keyword::GROUP | Keyword::HAVING | Keyword::OFFSET | Keyword::FETCH | Keyword::TABLE => return false,
                _ => {}
            },
            _ => {}
        }
    }
    false
}

/// Where the parts of one clause are among the tokens.
struct Clause {
    /// `ON`.
    start: usize,
    /// The keys with their brackets.
    keys: Option<(usize, usize)>,
    /// The condition behind them.
    filter: Option<(usize, usize)>,
    /// DO NOTHING.
    nothing: bool,
    /// Behind `NOTHING`, or behind `SET`.
    end: usize,
}

impl Clause {
    /// A clause that begins at this token, if [`plain`] has something to do for it.
    fn find(tokens: &[TokenWithSpan], start: usize) -> Option<Clause> {
        let next = |from: usize| (from..tokens.len()).find(|n| !matches!(tokens[*n].token, Token::Whitespace(_)));
        let is = |at: usize, word: &str| tokens.get(at).is_some_and(|t| is_word(t, word));
        let conflict = next(start + 1).filter(|n| is(start, "ON") && is(*n, "CONFLICT"))?;
        let mut at = next(conflict + 1)?;
        let (mut keys, mut filter) = (None, None);
        if tokens[at].token == Token::LParen {
            let end = closing(tokens, at)?;
            keys = Some((at, end + 1));
            at = next(end + 1)?;
            if is(at, "WHERE") {
                let end = (at + 1..tokens.len()).find(|n| is(*n, "DO"))?;
                filter = Some((at + 1, end));
                at = end;
            }
        }
        let action = next(at + 1).filter(|_| is(at, "DO"))?;
        if is(action, "NOTHING") {
            return keys.map(|_| Clause { start, keys, filter, nothing: true, end: action + 1 });
        }
        let set = next(action + 1).filter(|n| is(action, "UPDATE") && is(*n, "SET"))?;
        Some(Clause { start, keys, filter, nothing: false, end: set + 1 })
    }

    /// `ON CONFLICT DO UPDATE SET place = 0, keys = (…), filter = (…), nothing = 0`, as far as each is there.
    fn write(&self, tokens: &[TokenWithSpan], plain: &mut Vec<TokenWithSpan>) {
        let span = tokens[self.start].span;
        let made = |token| TokenWithSpan::new(token, span);
        let word = |text: &str, keyword| Token::Word(Word { value: text.to_string(), quote_style: None, keyword });
        plain.extend([
            made(word("ON", Keyword::ON)),
            made(word("CONFLICT", Keyword::CONFLICT)),
            made(word("DO", Keyword::DO)),
            made(word("UPDATE", Keyword::UPDATE)),
            made(word("SET", Keyword::SET)),
        ]);
        let mut assign = |name: &str, value: &[TokenWithSpan], bare: bool| {
            let name = Word { value: name.to_string(), quote_style: Some('"'), keyword: Keyword::NoKeyword };
            plain.extend([made(Token::Word(name)), made(Token::Eq)]);
            plain.extend(bare.then(|| made(Token::LParen)));
            plain.extend_from_slice(value);
            plain.extend(bare.then(|| made(Token::RParen)));
            plain.push(made(Token::Comma));
        };
        let zero = [made(Token::Number("0".to_string(), false))];
        assign(PLACE, &zero, false);
        if let Some((from, to)) = self.keys {
            assign(KEYS, &tokens[from..to], false);
        }
        if let Some((from, to)) = self.filter {
            assign(FILTER, &tokens[from..to], true);
        }
        if self.nothing {
            assign(NOTHING, &zero, false);
            // The comma in front of the first assignment.
            plain.pop();
        }
    }
}

fn is_word(token: &TokenWithSpan, word: &str) -> bool {
    matches!(&token.token, Token::Word(w) if w.quote_style.is_none() && w.value.eq_ignore_ascii_case(word))
}

/// The bracket that closes the one at `open`.
fn closing(tokens: &[TokenWithSpan], open: usize) -> Option<usize> {
    let mut depth = 0_i32;
    (open..tokens.len()).find(|n| {
        depth += match tokens[*n].token {
            Token::LParen => 1,
            Token::RParen => -1,
            _ => 0,
        };
        depth == 0
    })
}
