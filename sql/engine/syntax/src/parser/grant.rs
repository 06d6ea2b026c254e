//! GRANT and REVOKE (<https://www.postgresql.org/docs/15/sql-grant.html>), ALTER DEFAULT PRIVILEGES, DROP OWNED and REASSIGN OWNED.

use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::Grantable;
use sqlparser::ast::{DataType, ObjectName};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::feature::routine::parse_signature;
use super::object::{Name, kind_at, parts, pass};
use super::tenant::{RoleStatement, role_name};
use super::tokens::{cascade, expect, is_word, name, objects, one_of, words};
use super::{Body, unsupported};

/// What is said of the rights of roles.
#[derive(Clone, Debug, PartialEq)]
pub enum AccessStatement {
    Grant(GrantStatement),
    /// ALTER DEFAULT PRIVILEGES; without roles for the own one, without schemas for all.
    Default {
        roles: Vec<String>,
        schemas: Vec<String>,
        grant: GrantStatement,
    },
    DropOwned {
        roles: Vec<String>,
        cascade: bool,
    },
    ReassignOwned {
        roles: Vec<String>,
        to: String,
    },
}

/// GRANT or REVOKE of privileges.
#[derive(Clone, Debug, PartialEq)]
pub struct GrantStatement {
    pub grant: bool,
    /// WITH GRANT OPTION, or REVOKE GRANT OPTION FOR.
    pub option: bool,
    pub privileges: Vec<Privilege>,
    pub on: On,
    /// Roles; `public` for everybody.
    pub roles: Vec<String>,
    pub granted_by: Option<String>,
    pub cascade: bool,
}

/// One privilege as it is written, folded; `all` for ALL.
#[derive(Clone, Debug, PartialEq)]
pub struct Privilege {
    pub name: String,
    /// None are the whole object.
    pub columns: Vec<String>,
}

/// What the privileges are on.
#[derive(Clone, Debug, PartialEq)]
pub enum On {
    /// Tables and views; sequences as well.
    Tables(Vec<ObjectName>),
    Sequences(Vec<ObjectName>),
    TablesIn(Vec<String>),
    SequencesIn(Vec<String>),
    FunctionsIn(Vec<String>),
    Schemas(Vec<String>),
    Databases(Vec<String>),
    Types(Vec<ObjectName>),
    Domains(Vec<ObjectName>),
    /// Functions and, if they were said, the types of their arguments.
    Functions(Vec<(ObjectName, Option<Vec<DataType>>)>),
    Languages(Vec<String>),
    Servers(Vec<String>),
    /// Schedules, alerts, channels and their kin.
    Objects(ObjectKind, Vec<Name>),
    /// Objects that are to be made: ALTER DEFAULT PRIVILEGES.
    New(Grantable),
}

impl AccessStatement {
    /// What kind of statement it is, as PostgreSQL names it in messages.
    pub fn command(&self) -> &'static str {
        match self {
            AccessStatement::Grant(GrantStatement { grant: true, .. }) => "GRANT",
            AccessStatement::Grant(_) => "REVOKE",
            AccessStatement::Default { .. } => "ALTER DEFAULT PRIVILEGES",
            AccessStatement::DropOwned { .. } => "DROP OWNED",
            AccessStatement::ReassignOwned { .. } => "REASSIGN OWNED",
        }
    }
}

fn said(statement: AccessStatement) -> Body {
    Body::Access(Box::new(statement))
}

/// GRANT and REVOKE, of privileges or of roles.
pub(super) fn grant(p: &mut Parser) -> Result<Body, ParserError> {
    let grant = one_of(p, &["GRANT", "REVOKE"]) == Some("GRANT");
    if !grant && words(p, &["ADMIN", "OPTION", "FOR"]) {
        let roles = p.parse_comma_separated(name)?;
        return members(p, false, true, roles);
    }
    let option = !grant && words(p, &["GRANT", "OPTION", "FOR"]);
    let privileges = p.parse_comma_separated(privilege)?;
    if !is_word(p, 0, "ON") && !option && privileges.iter().all(|p| p.columns.is_empty()) {
        return members(p, grant, false, privileges.into_iter().map(|p| p.name).collect());
    }
    expect(p, "ON")?;
    match on(p)? {
        Ok(on) => Ok(said(AccessStatement::Grant(to_roles(p, (grant, option), privileges, on)?))),
        Err(what) => {
            let verb = if grant { "GRANT" } else { "REVOKE" };
            Ok(unsupported(p, format!("{verb} ON {what} is not supported"), None))
        }
    }
}

/// `SELECT`, `UPDATE (a, b)`, `ALL PRIVILEGES`.
fn privilege(p: &mut Parser) -> Result<Privilege, ParserError> {
    let name = name(p)?;
    if name == "all" {
        words(p, &["PRIVILEGES"]);
    }
    let columns = match p.consume_token(&Token::LParen) {
        true => {
            let columns = p.parse_comma_separated(super::tokens::name)?;
            p.expect_token(&Token::RParen)?;
            columns
        }
        false => Vec::new(),
    };
    Ok(Privilege { name, columns })
}

/// What stands behind ON; else the kind of object that has no privileges here.
fn on(p: &mut Parser) -> Result<Result<On, &'static str>, ParserError> {
    if words(p, &["ALL"]) {
        let kind = one_of(p, &["TABLES", "SEQUENCES", "FUNCTIONS", "PROCEDURES", "ROUTINES"]);
        let Some(kind) = kind else { return p.expected("TABLES", p.peek_token()) };
        expect(p, "IN")?;
        expect(p, "SCHEMA")?;
        let schemas = p.parse_comma_separated(name)?;
        return Ok(Ok(match kind {
            "TABLES" => On::TablesIn(schemas),
            "SEQUENCES" => On::SequencesIn(schemas),
            _ => On::FunctionsIn(schemas),
        }));
    }
    // A table may have the name of a kind: `ON schema TO joe`.
    let names = !is_word(p, 1, "TO") && !is_word(p, 1, "FROM");
    if let Some((kind, length)) =
        kind_at(p, 0, false).filter(|_| names && matches!(p.peek_nth_token_ref(1).token, Token::Word(_)))
    {
        pass(p, length);
        return Ok(Ok(if kind.is_relation() {
            On::Tables(objects(p)?)
        } else {
            On::Objects(kind, p.parse_comma_separated(parts)?)
        }));
    }
    let kinds = ["SCHEMA", "SEQUENCE", "DATABASE", "TENANT", "TYPE", "DOMAIN", "FUNCTION", "PROCEDURE", "ROUTINE"];
    let kind = if names { one_of(p, &kinds) } else { None };
    Ok(Ok(match kind {
        Some("SCHEMA") => On::Schemas(p.parse_comma_separated(name)?),
        Some("SEQUENCE") => On::Sequences(objects(p)?),
        Some("DATABASE" | "TENANT") => On::Databases(p.parse_comma_separated(name)?),
        Some("TYPE") => On::Types(objects(p)?),
        Some("DOMAIN") => On::Domains(objects(p)?),
        Some(_) => On::Functions(p.parse_comma_separated(parse_signature)?),
        None if names && words(p, &["LANGUAGE"]) => On::Languages(p.parse_comma_separated(name)?),
        None if words(p, &["FOREIGN", "SERVER"]) => On::Servers(p.parse_comma_separated(name)?),
        None => {
            const OTHERS: [&str; 4] = ["TABLESPACE", "PARAMETER", "FOREIGN", "LARGE"];
            if let Some(other) = OTHERS.into_iter().find(|o| is_word(p, 0, o) && names) {
                return Ok(Err(other));
            }
            // In `ON metrics, t` and `ON metrics.t` the word is a name.
            let is_metrics = is_word(p, 0, "METRICS") && matches!(p.peek_nth_token_ref(1).token, Token::Word(_));
            if names && (is_metrics || is_word(p, 0, "TABLE")) {
                p.advance_token();
            }
            On::Tables(objects(p)?)
        }
    }))
}

/// What follows the objects.
fn to_roles(
    p: &mut Parser,
    (grant, option): (bool, bool),
    privileges: Vec<Privilege>,
    on: On,
) -> Result<GrantStatement, ParserError> {
    expect(p, if grant { "TO" } else { "FROM" })?;
    let roles = p.parse_comma_separated(role_name)?;
    let option = option || (grant && words(p, &["WITH", "GRANT", "OPTION"]));
    let granted_by = if words(p, &["GRANTED", "BY"]) { Some(role_name(p)?) } else { None };
    let cascade = !grant && cascade(p);
    Ok(GrantStatement { grant, option, privileges, on, roles, granted_by, cascade })
}

/// GRANT and REVOKE of roles.
fn members(p: &mut Parser, grant: bool, option: bool, roles: Vec<String>) -> Result<Body, ParserError> {
    expect(p, if grant { "TO" } else { "FROM" })?;
    let members = p.parse_comma_separated(role_name)?;
    let admin = option || (grant && words(p, &["WITH", "ADMIN", "OPTION"]));
    if words(p, &["GRANTED", "BY"]) {
        role_name(p)?;
    }
    if !grant {
        cascade(p);
    }
    Ok(Body::Role(Box::new(RoleStatement::Grant { grant, admin, roles, members })))
}

/// ALTER DEFAULT PRIVILEGES.
pub(super) fn defaults(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "ALTER")?;
    expect(p, "DEFAULT")?;
    expect(p, "PRIVILEGES")?;
    let (mut roles, mut schemas) = (Vec::new(), Vec::new());
    loop {
        if words(p, &["FOR", "ROLE"]) || words(p, &["FOR", "USER"]) {
            roles.extend(p.parse_comma_separated(role_name)?);
        } else if words(p, &["IN", "SCHEMA"]) {
            schemas.extend(p.parse_comma_separated(name)?);
        } else {
            break;
        }
    }
    let Some(verb) = one_of(p, &["GRANT", "REVOKE"]) else { return p.expected("GRANT or REVOKE", p.peek_token()) };
    let grant = verb == "GRANT";
    let option = !grant && words(p, &["GRANT", "OPTION", "FOR"]);
    let privileges = p.parse_comma_separated(privilege)?;
    expect(p, "ON")?;
    let on = match one_of(p, &["TABLES", "SEQUENCES", "FUNCTIONS", "ROUTINES", "TYPES", "SCHEMAS"]) {
        Some("TABLES") => Grantable::Table,
        Some("SEQUENCES") => Grantable::Sequence,
        Some("TYPES") => Grantable::Type,
        Some("SCHEMAS") => Grantable::Schema,
        Some(_) => Grantable::Function,
        None => return p.expected("TABLES", p.peek_token()),
    };
    let grant = to_roles(p, (grant, option), privileges, On::New(on))?;
    Ok(said(AccessStatement::Default { roles, schemas, grant }))
}

/// DROP OWNED BY.
pub(super) fn drop_owned(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "DROP")?;
    expect(p, "OWNED")?;
    expect(p, "BY")?;
    let roles = p.parse_comma_separated(role_name)?;
    Ok(said(AccessStatement::DropOwned { roles, cascade: cascade(p) }))
}

/// REASSIGN OWNED BY.
pub(super) fn reassign_owned(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "REASSIGN")?;
    expect(p, "OWNED")?;
    expect(p, "BY")?;
    let roles = p.parse_comma_separated(role_name)?;
    expect(p, "TO")?;
    Ok(said(AccessStatement::ReassignOwned { roles, to: role_name(p)? }))
}
