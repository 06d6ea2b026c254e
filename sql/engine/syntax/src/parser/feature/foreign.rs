//! Foreign servers, foreign tables and `IMPORT FOREIGN SCHEMA`.

use std::sync::Arc;

use sqlparser::ast::{ColumnDef, ColumnOption, ColumnOptionDef, ObjectName};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::definition::{AlterAction, RenameTo, alter_action};
use crate::parser::object::{OptionValue, Reference, parts};
use crate::parser::tokens::{self, is_word, one_of, words};

#[derive(Debug)]
pub enum ForeignStatement {
    CreateServer(CreateServer),
    AlterServer {
        name: String,
        change: ServerChange,
    },
    DropServers {
        names: Vec<String>,
        if_exists: bool,
        cascade: bool,
    },
    ExecuteServer(String),
    CreateTable(CreateForeignTable),
    AlterTable {
        name: ObjectName,
        if_exists: bool,
        change: TableChange,
    },
    DropTables {
        names: Vec<ObjectName>,
        if_exists: bool,
        cascade: bool,
    },
    CommentOnTable {
        name: ObjectName,
        text: Option<String>,
    },
    Import(Import),
    /// What a dump says about a built-in wrapper: CREATE, OWNER TO or DROP. It changes nothing.
    Wrapper {
        command: &'static str,
        name: String,
    },
}

#[derive(Debug)]
pub struct CreateServer {
    pub name: String,
    pub if_not_exists: bool,
    pub server_type: Option<String>,
    pub version: Option<String>,
    pub wrapper: String,
    pub options: Vec<OptionChange>,
}

#[derive(Debug)]
pub enum ServerChange {
    Options { version: Option<String>, options: Vec<OptionChange> },
    Rename(String),
    Owner(String),
    Comment(Option<String>),
}

#[derive(Debug)]
pub struct CreateForeignTable {
    pub name: ObjectName,
    pub if_not_exists: bool,
    pub columns: Vec<ForeignColumn>,
    pub server: String,
    pub options: Vec<OptionChange>,
}

#[derive(Debug)]
pub struct ForeignColumn {
    pub definition: ColumnDef,
    pub options: Vec<OptionChange>,
}

#[derive(Debug)]
pub enum TableChange {
    Rename(RenameTo),
    Actions(Vec<TableAction>),
}

#[derive(Debug)]
pub enum TableAction {
    Options(Vec<OptionChange>),
    ColumnOptions(String, Vec<OptionChange>),
    AddColumn {
        column: Box<ForeignColumn>,
        if_not_exists: bool,
    },
    /// As in ALTER TABLE.
    Other(Vec<AlterAction>),
}

#[derive(Debug)]
pub struct Import {
    pub remote_schema: String,
    pub only: Option<Vec<String>>,
    pub except: Vec<String>,
    pub server: String,
    pub schema: String,
    pub options: Vec<OptionChange>,
}

/// One item of `OPTIONS (…)`.
#[derive(Debug)]
pub struct OptionChange {
    pub name: String,
    /// SET or DROP, which need the option to exist.
    pub must_exist: bool,
    /// None for DROP.
    pub value: Option<OptionValue>,
}

impl FeatureStatement for ForeignStatement {
    fn command(&self) -> &'static str {
        match self {
            Self::CreateServer(_) => "CREATE SERVER",
            Self::AlterServer { change: ServerChange::Comment(_), .. } | Self::CommentOnTable { .. } => "COMMENT",
            Self::AlterServer { .. } => "ALTER SERVER",
            Self::DropServers { .. } => "DROP SERVER",
            Self::ExecuteServer(_) => "EXECUTE SERVER",
            Self::CreateTable(_) => "CREATE FOREIGN TABLE",
            Self::AlterTable { .. } => "ALTER FOREIGN TABLE",
            Self::DropTables { .. } => "DROP FOREIGN TABLE",
            Self::Import(_) => "IMPORT FOREIGN SCHEMA",
            Self::Wrapper { command, .. } => command,
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }

    /// A password that is written as a literal is refused, but must not be shown either.
    fn redact(&self) -> Option<String> {
        let (Self::CreateServer(CreateServer { name, options, .. })
        | Self::AlterServer { name, change: ServerChange::Options { options, .. } }) = self
        else {
            return None;
        };
        let is_sensitive = |name: &str| ["secret", "pass", "token", "key"].iter().any(|word| name.contains(word));
        let reveals =
            |option: &OptionChange| matches!(option.value, Some(OptionValue::Text(_))) && is_sensitive(&option.name);
        options.iter().any(reveals).then(|| format!("{} {name} …", self.command()))
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    // `EXECUTE server` and `EXECUTE server(1)` run a prepared statement.
    let names_server = matches!(p.peek_nth_token_ref(2).token, Token::Word(_));
    let statement = if words(p, &["CREATE", "SERVER"]) {
        ForeignStatement::CreateServer(parse_create_server(p)?)
    } else if words(p, &["ALTER", "SERVER"]) {
        ForeignStatement::AlterServer { name: tokens::name(p)?, change: parse_server_change(p)? }
    } else if words(p, &["DROP", "SERVER"]) {
        let (if_exists, names) = (words(p, &["IF", "EXISTS"]), p.parse_comma_separated(tokens::name)?);
        ForeignStatement::DropServers { names, if_exists, cascade: tokens::cascade(p) }
    } else if names_server && words(p, &["EXECUTE", "SERVER"]) {
        ForeignStatement::ExecuteServer(tokens::name(p)?)
    } else if words(p, &["COMMENT", "ON", "SERVER"]) {
        ForeignStatement::AlterServer { name: tokens::name(p)?, change: ServerChange::Comment(parse_comment(p)?) }
    } else if words(p, &["CREATE", "FOREIGN", "TABLE"]) {
        ForeignStatement::CreateTable(parse_create_table(p)?)
    } else if words(p, &["ALTER", "FOREIGN", "TABLE"]) {
        let if_exists = words(p, &["IF", "EXISTS"]);
        words(p, &["ONLY"]);
        ForeignStatement::AlterTable { name: tokens::object(p)?, if_exists, change: parse_table_change(p)? }
    } else if words(p, &["DROP", "FOREIGN", "TABLE"]) {
        let if_exists = words(p, &["IF", "EXISTS"]);
        ForeignStatement::DropTables { names: tokens::objects(p)?, if_exists, cascade: tokens::cascade(p) }
    } else if words(p, &["COMMENT", "ON", "FOREIGN", "TABLE"]) {
        ForeignStatement::CommentOnTable { name: tokens::object(p)?, text: parse_comment(p)? }
    } else if words(p, &["IMPORT", "FOREIGN", "SCHEMA"]) {
        ForeignStatement::Import(parse_import(p)?)
    } else if words(p, &["CREATE", "FOREIGN", "DATA", "WRAPPER"]) {
        ForeignStatement::Wrapper { command: "CREATE FOREIGN DATA WRAPPER", name: tokens::name(p)? }
    } else if is_word(p, 5, "OWNER") && words(p, &["ALTER", "FOREIGN", "DATA", "WRAPPER"]) {
        let name = tokens::name(p)?;
        expect_words(p, &["OWNER", "TO"])?;
        tokens::name(p)?;
        ForeignStatement::Wrapper { command: "ALTER FOREIGN DATA WRAPPER", name }
    } else if words(p, &["DROP", "FOREIGN", "DATA", "WRAPPER"]) {
        words(p, &["IF", "EXISTS"]);
        ForeignStatement::Wrapper { command: "DROP FOREIGN DATA WRAPPER", name: tokens::name(p)? }
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_create_server(p: &mut Parser) -> Result<CreateServer, ParserError> {
    let (if_not_exists, name) = (words(p, &["IF", "NOT", "EXISTS"]), tokens::own_name(p)?);
    let (server_type, version) = (parse_labeled(p, "TYPE")?, parse_labeled(p, "VERSION")?);
    expect_words(p, &["FOREIGN", "DATA", "WRAPPER"])?;
    let wrapper = tokens::name(p)?;
    Ok(CreateServer { name, if_not_exists, server_type, version, wrapper, options: parse_options(p, false)? })
}

fn parse_server_change(p: &mut Parser) -> Result<ServerChange, ParserError> {
    if words(p, &["RENAME", "TO"]) {
        Ok(ServerChange::Rename(tokens::own_name(p)?))
    } else if words(p, &["OWNER", "TO"]) {
        Ok(ServerChange::Owner(tokens::name(p)?))
    } else if is_word(p, 0, "VERSION") || is_word(p, 0, "OPTIONS") {
        Ok(ServerChange::Options { version: parse_labeled(p, "VERSION")?, options: parse_options(p, true)? })
    } else {
        p.expected("OPTIONS, VERSION, RENAME TO or OWNER TO", p.peek_token())
    }
}

fn parse_create_table(p: &mut Parser) -> Result<CreateForeignTable, ParserError> {
    let (if_not_exists, name) = (words(p, &["IF", "NOT", "EXISTS"]), tokens::object(p)?);
    let columns = parse_list(p, parse_column)?;
    tokens::expect(p, "SERVER")?;
    let server = tokens::name(p)?;
    Ok(CreateForeignTable { name, if_not_exists, columns, server, options: parse_options(p, false)? })
}

fn parse_column(p: &mut Parser) -> Result<ForeignColumn, ParserError> {
    tokens::not_reserved(p)?;
    let mut definition =
        ColumnDef { name: p.parse_identifier()?, data_type: p.parse_data_type()?, options: Vec::new() };
    let options = parse_options(p, false)?;
    if words(p, &["NOT", "NULL"]) {
        definition.options.push(ColumnOptionDef { name: None, option: ColumnOption::NotNull });
    } else {
        words(p, &["NULL"]);
    }
    Ok(ForeignColumn { definition, options })
}

fn parse_table_change(p: &mut Parser) -> Result<TableChange, ParserError> {
    let to = if words(p, &["RENAME", "TO"]) {
        RenameTo::Name(tokens::own_name(p)?)
    } else if words(p, &["OWNER", "TO"]) {
        RenameTo::Owner(tokens::name(p)?)
    } else if words(p, &["SET", "SCHEMA"]) {
        RenameTo::Schema(tokens::name(p)?)
    } else if words(p, &["RENAME"]) {
        words(p, &["COLUMN"]);
        let from = tokens::name(p)?;
        tokens::expect(p, "TO")?;
        RenameTo::Column(from, tokens::own_name(p)?)
    } else {
        return Ok(TableChange::Actions(p.parse_comma_separated(parse_table_action)?));
    };
    Ok(TableChange::Rename(to))
}

fn parse_table_action(p: &mut Parser) -> Result<TableAction, ParserError> {
    if is_word(p, 0, "OPTIONS") {
        return Ok(TableAction::Options(parse_options(p, true)?));
    }
    if is_word(p, 0, "ALTER") && is_word(p, if is_word(p, 1, "COLUMN") { 3 } else { 2 }, "OPTIONS") {
        p.advance_token();
        words(p, &["COLUMN"]);
        return Ok(TableAction::ColumnOptions(tokens::name(p)?, parse_options(p, true)?));
    }
    let adds_constraint =
        ["CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN"].iter().any(|word| is_word(p, 1, word));
    if !adds_constraint && words(p, &["ADD"]) {
        words(p, &["COLUMN"]);
        let if_not_exists = words(p, &["IF", "NOT", "EXISTS"]);
        return Ok(TableAction::AddColumn { column: Box::new(parse_column(p)?), if_not_exists });
    }
    Ok(TableAction::Other(alter_action(p)?))
}

fn parse_import(p: &mut Parser) -> Result<Import, ParserError> {
    let remote_schema = tokens::name(p)?;
    let only = words(p, &["LIMIT", "TO"]).then(|| parse_list(p, tokens::name)).transpose()?;
    let except = if only.is_none() && words(p, &["EXCEPT"]) { parse_list(p, tokens::name)? } else { Vec::new() };
    expect_words(p, &["FROM", "SERVER"])?;
    let server = tokens::name(p)?;
    tokens::expect(p, "INTO")?;
    let schema = tokens::name(p)?;
    Ok(Import { remote_schema, only, except, server, schema, options: parse_options(p, false)? })
}

/// Parses `OPTIONS (…)` if it is there. Only ALTER has the verbs ADD, SET and DROP.
fn parse_options(p: &mut Parser, has_verbs: bool) -> Result<Vec<OptionChange>, ParserError> {
    if !words(p, &["OPTIONS"]) {
        return Ok(Vec::new());
    }
    parse_list(p, |p| {
        let verb = if has_verbs { one_of(p, &["ADD", "SET", "DROP"]) } else { None };
        let name = tokens::name(p)?;
        let value = match verb {
            Some("DROP") => None,
            _ if words(p, &["SECRET"]) => Some(OptionValue::Secret(Reference { name: parts(p)?, oid: 0 })),
            _ => Some(OptionValue::Text(tokens::plain_value(p)?)),
        };
        Ok(OptionChange { name, must_exist: matches!(verb, Some("SET" | "DROP")), value })
    })
}

fn parse_labeled(p: &mut Parser, label: &str) -> Result<Option<String>, ParserError> {
    words(p, &[label]).then(|| tokens::string(p)).transpose()
}

fn parse_comment(p: &mut Parser) -> Result<Option<String>, ParserError> {
    tokens::expect(p, "IS")?;
    Ok(if words(p, &["NULL"]) { None } else { Some(tokens::string(p)?).filter(|text| !text.is_empty()) })
}

fn expect_words(p: &mut Parser, expected: &[&str]) -> Result<(), ParserError> {
    expected.iter().try_for_each(|word| tokens::expect(p, word))
}

fn parse_list<T>(
    p: &mut Parser,
    mut item: impl FnMut(&mut Parser) -> Result<T, ParserError>,
) -> Result<Vec<T>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let items = p.parse_comma_separated(&mut item)?;
    p.expect_token(&Token::RParen)?;
    Ok(items)
}
