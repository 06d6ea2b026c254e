//! `CREATE`, `ALTER`, `DROP` and `EXECUTE SOURCE`. The grammar is the same for every type; the handler decides which clauses a type takes.

use std::sync::Arc;

use sqlparser::ast::{DataType, ObjectName};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::definition::RenameTo;
use crate::parser::object::OptionValue;
use crate::parser::object::clauses::options;
use crate::parser::tokens::{self, words};

pub type Options = Vec<(String, OptionValue)>;

#[derive(Debug)]
pub enum SourceStatement {
    Create(CreateSource),
    Alter { name: ObjectName, if_exists: bool, change: SourceChange },
    Drop { names: Vec<ObjectName>, if_exists: bool, cascade: bool },
}

/// Tests the connection.
#[derive(Debug)]
pub struct ExecuteSource(pub ObjectName);

#[derive(Debug)]
pub struct CreateSource {
    pub name: ObjectName,
    pub or_replace: bool,
    pub if_not_exists: bool,
    pub columns: Vec<SourceColumn>,
    /// The word after TYPE.
    pub source_type: String,
    /// The word after FORMAT, and its options.
    pub format: Option<(String, Options)>,
    pub options: Options,
}

/// `name type [FROM 'JSON path']`.
#[derive(Debug)]
pub struct SourceColumn {
    pub name: String,
    pub ty: DataType,
    pub path: Option<String>,
}

#[derive(Debug)]
pub enum SourceChange {
    Set(Options),
    Reset(Vec<String>),
    /// RENAME TO, OWNER TO or SET SCHEMA.
    Rename(RenameTo),
}

impl FeatureStatement for SourceStatement {
    fn command(&self) -> &'static str {
        match self {
            Self::Create(_) => "CREATE SOURCE",
            Self::Alter { .. } => "ALTER SOURCE",
            Self::Drop { .. } => "DROP SOURCE",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }

    /// A secret that is written as a literal is refused, but must not be shown either.
    fn redact(&self) -> Option<String> {
        let (Self::Create(CreateSource { name, options, .. })
        | Self::Alter { name, change: SourceChange::Set(options), .. }) = self
        else {
            return None;
        };
        let is_sensitive = |key: &str| ["secret", "password", "token", "key"].iter().any(|word| key.contains(word));
        let format = if let Self::Create(create) = self { create.format.as_ref() } else { None };
        let mut options = options.iter().chain(format.into_iter().flat_map(|(_, options)| options));
        let reveals = options.any(|(key, value)| matches!(value, OptionValue::Text(_)) && is_sensitive(key));
        reveals.then(|| format!("{} {name} …", self.command()))
    }
}

impl FeatureStatement for ExecuteSource {
    fn command(&self) -> &'static str {
        "EXECUTE SOURCE"
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    // Without a name it runs a prepared statement that is called `source`.
    if matches!(p.peek_nth_token_ref(2).token, Token::Word(_)) && words(p, &["EXECUTE", "SOURCE"]) {
        return Ok(Some(Arc::new(ExecuteSource(tokens::object(p)?))));
    }
    let or_replace = words(p, &["CREATE", "OR", "REPLACE", "SOURCE"]);
    let statement = if or_replace || words(p, &["CREATE", "SOURCE"]) {
        SourceStatement::Create(parse_create(p, or_replace)?)
    } else if words(p, &["ALTER", "SOURCE"]) {
        let if_exists = words(p, &["IF", "EXISTS"]);
        SourceStatement::Alter { name: tokens::object(p)?, if_exists, change: parse_change(p)? }
    } else if words(p, &["DROP", "SOURCE"]) {
        let if_exists = words(p, &["IF", "EXISTS"]);
        SourceStatement::Drop { names: tokens::objects(p)?, if_exists, cascade: tokens::cascade(p) }
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_create(p: &mut Parser, or_replace: bool) -> Result<CreateSource, ParserError> {
    let if_not_exists = !or_replace && words(p, &["IF", "NOT", "EXISTS"]);
    let name = tokens::object(p)?;
    let columns = if has_list(p) { parse_list(p, parse_column)? } else { Vec::new() };
    tokens::expect(p, "TYPE")?;
    let source_type = tokens::name(p)?;
    let format = words(p, &["FORMAT"]).then(|| parse_format(p)).transpose()?;
    let options = if words(p, &["WITH"]) { options(p)? } else { Vec::new() };
    Ok(CreateSource { name, or_replace, if_not_exists, columns, source_type, format, options })
}

fn parse_column(p: &mut Parser) -> Result<SourceColumn, ParserError> {
    let (name, ty) = (tokens::own_name(p)?, p.parse_data_type()?);
    Ok(SourceColumn { name, ty, path: words(p, &["FROM"]).then(|| tokens::string(p)).transpose()? })
}

fn parse_format(p: &mut Parser) -> Result<(String, Options), ParserError> {
    Ok((tokens::name(p)?, if has_list(p) { options(p)? } else { Vec::new() }))
}

fn parse_change(p: &mut Parser) -> Result<SourceChange, ParserError> {
    Ok(if words(p, &["RENAME", "TO"]) {
        SourceChange::Rename(RenameTo::Name(tokens::own_name(p)?))
    } else if words(p, &["OWNER", "TO"]) {
        SourceChange::Rename(RenameTo::Owner(tokens::name(p)?))
    } else if words(p, &["SET", "SCHEMA"]) {
        SourceChange::Rename(RenameTo::Schema(tokens::name(p)?))
    } else if words(p, &["SET"]) {
        SourceChange::Set(options(p)?)
    } else if words(p, &["RESET"]) {
        SourceChange::Reset(parse_list(p, tokens::name)?)
    } else {
        return p.expected("SET, RESET, RENAME TO or OWNER TO", p.peek_token());
    })
}

fn has_list(p: &Parser) -> bool {
    p.peek_token_ref().token == Token::LParen
}

fn parse_list<T>(p: &mut Parser, item: fn(&mut Parser) -> Result<T, ParserError>) -> Result<Vec<T>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let items = p.parse_comma_separated(item)?;
    p.expect_token(&Token::RParen)?;
    Ok(items)
}
