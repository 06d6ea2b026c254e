//! `regprocedure`, `regoper` and `regoperator`: functions and operators by name and by the types that they take; and
//! `regcollation`, `regconfig` and `regdictionary`, whose objects are PostgreSQL's own.

use std::collections::HashMap;
use std::sync::LazyLock;

use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::names::{number, regtype_in, split};
use super::{fixed, pg_proc, pg_type};
use crate::query::QueryContext;

/// One operator. A type of 0 stands for no operand.
struct Operator {
    oid: u32,
    name: &'static str,
    left: u32,
    right: u32,
    function: u32,
}

static OPERATORS: LazyLock<Vec<Operator>> = LazyLock::new(|| {
    let parsed = fixed::lines("pg_operator").map(|fields| {
        let fields = fields.collect::<Vec<_>>();
        let number = |at: usize| fields.get(at)?.parse::<u32>().ok();
        Some(Operator {
            oid: number(0)?,
            name: fields.get(1).copied()?,
            left: number(5)?,
            right: number(6)?,
            function: number(10)?,
        })
    });
    parsed.collect::<Option<Vec<_>>>().expect("the file of the operators is checked by a test")
});

/// What a function means that we have only as its operator, e.g. `$1::integer + $2::integer`.
pub fn function_as_operator(name: &str) -> Option<&'static str> {
    static MEANINGS: LazyLock<HashMap<&str, String>> = LazyLock::new(|| {
        let operand = |n: u8, ty: u32| match SqlType::from_oid(ty) {
            Some(ty) => Some(format!("${n}::{ty}")),
            None => matches!(shown(ty).as_str(), "anyarray" | "anyenum").then(|| format!("${n}")),
        };
        let callable = pg_proc::callable();
        let meaning = |o: &Operator| {
            let name: &'static str = &pg_proc::by_oid(o.function)?.name;
            let text = match o.left {
                0 => format!("{} {}", o.name, operand(1, o.right)?),
                _ => format!("{} {} {}", operand(1, o.left)?, o.name, operand(2, o.right)?),
            };
            (!callable.contains_key(name) && !pg_proc::is_overloaded(name)).then_some((name, text))
        };
        OPERATORS.iter().filter_map(meaning).collect()
    });
    MEANINGS.get(name).map(String::as_str)
}

/// Names and defaults of a function's parameters, if they have names; of several forms those of the longest.
pub fn function_parameters(name: &str) -> Option<Vec<(&'static str, Option<&'static str>)>> {
    let (lifetime, role, claims) = (("valid_for", Some("'7 days'")), ("role", Some("''")), ("claims", None));
    match name {
        "chart_token" => return Some(vec![lifetime, role, claims]),
        "chart_url" => return Some(vec![("chart", None), lifetime, role, claims]),
        "endpoint_url" => return Some(vec![("endpoint", None), lifetime, role, claims]),
        "report_url" => return Some(vec![("report", None), lifetime, role, claims]),
        "dashboard_url" => {
            return Some(vec![("dashboard", None), lifetime, ("free", Some("'{}'::text[]")), role, claims]);
        }
        "password_url" => return Some(vec![("role", None), ("valid_for", Some("'3 days'"))]),
        "create_token" => return Some(vec![role, claims, ("valid_for", Some("'15 minutes'")), ("scope", None)]),
        _ => {}
    }
    if name == "cron_alter_job" {
        let optional = ["schedule", "command", "database", "username", "active"].map(|name| (name, Some("NULL")));
        return Some([("job_id", None)].into_iter().chain(optional).collect());
    }
    let forms = pg_proc::all().iter().filter(|f| f.name == name && !f.names.is_empty());
    let function = forms.max_by_key(|f| f.takes().len())?;
    let default = |n: usize| Some(function.shown?.split(", ").nth(n)?.split_once(" DEFAULT ")?.1);
    Some(function.names.iter().take(function.takes().len()).enumerate().map(|(n, name)| (*name, default(n))).collect())
}

/// Whether there is an operator with this OID.
pub fn is_operator(oid: u32) -> bool {
    OPERATORS.iter().any(|o| o.oid == oid)
}

/// Name and types of `name(type, type)`.
///
/// # Errors
/// 22P02 without brackets.
fn parts(text: &str) -> Result<(&str, Vec<&str>)> {
    let refuse =
        |side: &str| Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("expected a {side} parenthesis"));
    let mut quoted = false;
    let open = text.find(|c: char| {
        quoted ^= c == '"';
        c == '(' && !quoted
    });
    let open = open.ok_or_else(|| refuse("left"))?;
    let inner = text[open + 1..].trim_end().strip_suffix(')').ok_or_else(|| refuse("right"))?;
    let mut depth = 0;
    let types = inner.split(|c: char| {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            _ => {}
        }
        c == ',' && depth == 0
    });
    Ok((text[..open].trim(), types.map(str::trim).filter(|t| !t.is_empty()).collect()))
}

/// A type of a signature; one in quotes goes by its internal name.
fn type_of(ctx: &QueryContext, text: &str) -> Result<u32> {
    let quoted = text.strip_prefix('"').and_then(|t| t.strip_suffix('"'));
    match quoted.and_then(pg_type::by_name) {
        Some(ty) => Ok(ty.oid),
        None => regtype_in(ctx, text),
    }
}

fn shown(ty: u32) -> String {
    if ty == 0 { "NONE".to_string() } else { pg_type::format(ty, None).unwrap_or_else(|| ty.to_string()) }
}

/// `text::regprocedure`.
///
/// # Errors
/// 42883 if there is no such function, 42704 for an unknown type, 22P02 without brackets.
pub fn regprocedure_in(ctx: &QueryContext, text: &str) -> Result<u32> {
    if let Some(oid) = number(text) {
        return Ok(oid);
    }
    let (name, types) = parts(text)?;
    let name = split(name)?.pop().unwrap_or_default();
    let types = types.into_iter().map(|t| type_of(ctx, t)).collect::<Result<Vec<_>>>()?;
    let found = pg_proc::all().iter().find(|f| f.name == name && f.takes() == types);
    found
        .map(|f| f.oid)
        .ok_or_else(|| Error::new(SqlState::UNDEFINED_FUNCTION, format!("function \"{text}\" does not exist")))
}

/// How a function's OID is printed with its arguments.
pub fn regprocedure_out(oid: u32) -> String {
    match pg_proc::by_oid(oid) {
        Some(f) => {
            let types = f.takes().iter().map(|t| shown(*t)).collect::<Vec<_>>();
            let schema = if f.is_hidden() { "information_schema." } else { "" };
            format!("{schema}{}({})", quote_ident(&f.name), types.join(","))
        }
        None if oid == 0 => "-".to_string(),
        None => oid.to_string(),
    }
}

fn no_operator(text: &str) -> Error {
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("operator does not exist: {text}"))
}

/// `text::regoper`.
///
/// # Errors
/// 42883 if there is no such operator, 42725 if there are several.
pub fn regoper_in(text: &str) -> Result<u32> {
    // A minus alone is an operator.
    if let Ok(oid) = text.parse() {
        return Ok(oid);
    }
    let name = text.trim().strip_prefix("pg_catalog.").unwrap_or_else(|| text.trim());
    let mut found = OPERATORS.iter().filter(|o| o.name == name);
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(one.oid),
        (None, _) => Err(no_operator(text)),
        (Some(_), Some(_)) => {
            Err(Error::new(SqlState::AMBIGUOUS_FUNCTION, format!("more than one operator named {text}")))
        }
    }
}

/// How an operator's OID is printed: with its schema if there are others of its name.
pub fn regoper_out(oid: u32) -> String {
    let Some(operator) = OPERATORS.iter().find(|o| o.oid == oid) else { return oid.to_string() };
    let alone = OPERATORS.iter().filter(|o| o.name == operator.name).count() == 1;
    if alone { operator.name.to_string() } else { format!("pg_catalog.{}", operator.name) }
}

/// `text::regoperator`.
///
/// # Errors
/// 42883 if there is no such operator, 42P02 and 54023 for another number of types than two, 42704 for an unknown one.
pub fn regoperator_in(ctx: &QueryContext, text: &str) -> Result<u32> {
    if let Ok(oid) = text.parse() {
        return Ok(oid);
    }
    let (name, types) = parts(text)?;
    let name = name.strip_prefix("pg_catalog.").unwrap_or(name);
    let (left, right) = match types.as_slice() {
        [left, right] => (*left, *right),
        [] | [_] => {
            return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "missing argument")
                .hint("Use NONE to denote the missing argument of a unary operator."));
        }
        [_, _, _, ..] => {
            return Err(Error::new(SqlState::new("54023"), "too many arguments")
                .hint("Provide two argument types for operator."));
        }
    };
    let operand = |text: &str| if text.eq_ignore_ascii_case("none") { Ok(0) } else { type_of(ctx, text) };
    let (left, right) = (operand(left)?, operand(right)?);
    let found = OPERATORS.iter().find(|o| o.name == name && o.left == left && o.right == right);
    found.map(|o| o.oid).ok_or_else(|| no_operator(text))
}

/// How an operator's OID is printed with its operands.
pub fn regoperator_out(oid: u32) -> String {
    match OPERATORS.iter().find(|o| o.oid == oid) {
        Some(o) => format!("{}({},{})", o.name, shown(o.left), shown(o.right)),
        None => oid.to_string(),
    }
}

/// The OID of the one text search configuration that PostgreSQL lacks.
const CHINESE_CONFIG: u32 = 15480;

/// Objects that are the same in every database and have a `reg*` type.
#[derive(Clone, Copy, Debug)]
pub enum Fixed {
    Collation,
    Config,
    Dictionary,
}

impl Fixed {
    fn relation(self) -> &'static str {
        match self {
            Fixed::Collation => "pg_collation",
            Fixed::Config => "pg_ts_config",
            Fixed::Dictionary => "pg_ts_dict",
        }
    }

    /// OIDs and names.
    fn all(self) -> impl Iterator<Item = (u32, &'static str)> {
        let lines = fixed::lines(self.relation());
        let own = matches!(self, Fixed::Config).then_some((CHINESE_CONFIG, "chinese"));
        lines.filter_map(|mut fields| Some((fields.next()?.parse().ok()?, fields.next()?))).chain(own)
    }

    /// The OID of what a text names.
    ///
    /// # Errors
    /// 42704 if there is no such object.
    pub fn read(self, text: &str) -> Result<u32> {
        if let Some(oid) = number(text) {
            return Ok(oid);
        }
        let name = split(text)?.pop().unwrap_or_default();
        let found = self.all().find(|(_, known)| *known == name);
        let missing = match self {
            Fixed::Collation => format!("collation \"{name}\" for encoding \"UTF8\" does not exist"),
            Fixed::Config => format!("text search configuration \"{name}\" does not exist"),
            Fixed::Dictionary => format!("text search dictionary \"{name}\" does not exist"),
        };
        found.map(|(oid, _)| oid).ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, missing))
    }

    /// How an OID is printed.
    pub fn shown(self, oid: u32) -> String {
        match self.all().find(|(known, _)| *known == oid) {
            Some((_, name)) => quote_ident(name).into_owned(),
            None if oid == 0 => "-".to_string(),
            None => oid.to_string(),
        }
    }
}
