//! Functions of one session: `pg_temp.name`, in PL/pgSQL, with OUT parameters (<https://www.postgresql.org/docs/15/sql-createfunction.html>).
//! Such a one is a DO that answers a row, which is what programs make it for: Sequelize does for each `findOrCreate`.

use sqlparser::ast::{DataType, ObjectName, Query, SetExpr, TableFactor};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::tokens::{self, one_of, words};
use super::{Body, unsupported};
use crate::words::fold;

/// What there is, for who asks for more.
pub(crate) const HINT: &str =
    "A function of pg_temp must be in PL/pgSQL, have only OUT parameters, and be called as the first item of FROM.";

/// What CREATE FUNCTION says.
#[derive(Clone, Debug)]
pub struct Function {
    pub name: String,
    /// Its OUT parameters.
    pub columns: Vec<(String, DataType)>,
    pub code: String,
}

/// A statement about a function.
#[derive(Clone, Debug)]
pub enum FunctionStatement {
    Create {
        function: Function,
        or_replace: bool,
    },
    Drop {
        name: String,
        if_exists: bool,
    },
    /// A query whose [first relation](first_relation) is a call.
    Call {
        name: String,
        query: Box<Query>,
    },
}

impl FunctionStatement {
    /// As PostgreSQL names it.
    pub fn command(&self) -> &'static str {
        match self {
            FunctionStatement::Create { .. } => "CREATE FUNCTION",
            FunctionStatement::Drop { .. } => "DROP FUNCTION",
            FunctionStatement::Call { .. } => "SELECT",
        }
    }
}

/// The statement, if it is CREATE or DROP FUNCTION.
pub(super) fn statement(p: &mut Parser) -> Result<Option<Body>, ParserError> {
    let or_replace = words(p, &["CREATE", "OR", "REPLACE", "FUNCTION"]);
    let (verb, read) = if or_replace || words(p, &["CREATE", "FUNCTION"]) {
        ("CREATE", function(p)?.map(|function| FunctionStatement::Create { function, or_replace }))
    } else if words(p, &["DROP", "FUNCTION"]) {
        let (if_exists, name) = (words(p, &["IF", "EXISTS"]), temporary(&tokens::object(p)?));
        let _optional = p.consume_tokens(&[Token::LParen, Token::RParen]);
        tokens::cascade(p);
        ("DROP", name.map(|name| FunctionStatement::Drop { name, if_exists }))
    } else {
        return Ok(None);
    };
    Ok(Some(match read.filter(|_| p.peek_token_ref().token == Token::EOF) {
        Some(statement) => Body::Function(statement),
        None => unsupported(p, format!("{verb} FUNCTION is not supported"), Some(HINT)),
    }))
}

/// None for a function of another sort.
fn function(p: &mut Parser) -> Result<Option<Function>, ParserError> {
    let Some(name) = temporary(&tokens::object(p)?) else { return Ok(None) };
    p.expect_token(&Token::LParen)?;
    let (mut columns, mut code, mut language) = (Vec::new(), None, String::new());
    while columns.is_empty() || p.consume_token(&Token::Comma) {
        if !words(p, &["OUT"]) {
            return Ok(None);
        }
        columns.push((tokens::name(p)?, p.parse_data_type()?));
    }
    p.expect_token(&Token::RParen)?;
    words(p, &["RETURNS", "RECORD"]);
    while let Some(word) = one_of(p, &["AS", "LANGUAGE", "VOLATILE"]) {
        match word {
            "AS" => code = Some(tokens::string(p)?),
            "LANGUAGE" => language = tokens::name(p)?,
            _ => {}
        }
    }
    Ok(code.filter(|_| language == "plpgsql").map(|code| Function { name, columns, code }))
}

fn temporary(name: &ObjectName) -> Option<String> {
    let [schema, name] = &name.0[..] else { return None };
    (fold(schema.as_ident()?) == "pg_temp").then_some(fold(name.as_ident()?))
}

/// The first item of a SELECT's FROM.
pub fn first_relation(query: &mut Query) -> Option<&mut TableFactor> {
    let SetExpr::Select(select) = query.body.as_mut() else { return None };
    select.from.first_mut().map(|from| &mut from.relation)
}

/// A query, which may be a call.
pub(super) fn of_query(mut query: Box<Query>) -> Body {
    let called = match first_relation(&mut query) {
        Some(TableFactor::Table { name, args: Some(args), with_ordinality: false, .. }) if args.args.is_empty() => {
            temporary(name)
        }
        _ => None,
    };
    match called.filter(|_| query.locks.is_empty()) {
        Some(name) => Body::Function(FunctionStatement::Call { name, query }),
        None => Body::Query(query),
    }
}
