//! Builds a statement from key words, quoted names and placeholders. A client's values are only ever bound.

use sightline_sql::parser::NAME_BYTES_MAX;
use sightline_sql::session::Session;
use sightline_syntax::words::ident;

use crate::call::Call;
use crate::envelope::Failure;
use crate::json::Json;
use crate::params::Argument;
use crate::work::{Step, Values, remove_position};

/// The most parameters of a statement.
pub const VALUES_MAX: usize = 65_535;
/// The most filters of a request, and the most values of one `in`.
pub const FILTERS_MAX: usize = 100;
pub(crate) const LIST_ITEMS_MAX: usize = 1000;

const COMPARISONS: [(&str, &str); 8] = [
    ("eq", "="),
    ("ne", "<>"),
    ("lt", "<"),
    ("le", "<="),
    ("gt", ">"),
    ("ge", ">="),
    ("like", "LIKE"),
    ("ilike", "ILIKE"),
];

#[derive(Clone, Debug, Default)]
pub struct Template {
    sql: String,
    /// The length of `sql` in characters, in which errors give their position.
    length: usize,
    /// From each position on, the text stands for this field of the request.
    fields: Vec<(usize, String)>,
    pub values: Vec<(String, Argument)>,
    has_conditions: bool,
}

impl Template {
    /// Appends text that does not come from the client.
    pub fn push(&mut self, sql: &str) -> &mut Template {
        self.sql.push_str(sql);
        self.length += sql.chars().count();
        self
    }

    /// Attributes errors in the text that follows to a field.
    pub fn mark(&mut self, field: &str) -> &mut Template {
        self.fields.push((self.length, field.to_string()));
        self
    }

    pub(crate) fn find_field(&self, position: usize) -> Option<&str> {
        self.fields.iter().rev().find(|(start, _)| *start < position).map(|(_, field)| field.as_str())
    }

    pub fn push_name(&mut self, name: &Identifier) -> &mut Template {
        self.push(&name.quote())
    }

    pub fn push_names(&mut self, names: &[Identifier], separator: &str) -> &mut Template {
        self.push(&names.iter().map(Identifier::quote).collect::<Vec<_>>().join(separator))
    }

    /// Appends a placeholder.
    pub fn bind(&mut self, field: impl Into<String>, value: Argument) -> &mut Template {
        self.values.push((field.into(), value));
        self.push(&format!("${}", self.values.len()))
    }

    /// Appends WHERE, or AND after an earlier condition.
    pub fn begin_condition(&mut self) -> &mut Template {
        let is_first = !std::mem::replace(&mut self.has_conditions, true);
        self.push(if is_first { " WHERE " } else { " AND " })
    }

    /// Appends the columns of a parameter such as `select`, or `*` for all.
    pub fn push_columns(&mut self, field: &str, list: &str) -> Result<&mut Template, Failure> {
        self.mark(field);
        Ok(if list == "*" { self.push("*") } else { self.push_names(&parse_names(field, list, ',')?, ", ") })
    }

    /// Appends a condition for each parameter `filter`, and returns their number.
    pub fn push_filters(&mut self, call: &Call) -> Result<usize, Failure> {
        let filters = call.arguments.iter().filter(|(name, _)| name == "filter").collect::<Vec<_>>();
        if filters.len() > FILTERS_MAX {
            return Err(Failure::invalid("filter", &format!("is given more than {FILTERS_MAX} times")));
        }
        filters.iter().try_for_each(|(_, filter)| self.push_filter(filter))?;
        Ok(filters.len())
    }

    fn push_filter(&mut self, filter: &str) -> Result<(), Failure> {
        let malformed = || Failure::invalid("filter", "must be column:value or column.operator:value");
        let (column, rest) = read_name("filter", filter, &['.', ':'])?;
        let (operator, value) = rest.split_once(':').ok_or_else(malformed)?;
        let operator = if operator.is_empty() { "eq" } else { operator.strip_prefix('.').ok_or_else(malformed)? };
        self.begin_condition().mark("filter").push_name(&column);
        match (operator, value) {
            ("null", "true") => self.push(" IS NULL"),
            ("null", "false") => self.push(" IS NOT NULL"),
            ("null", _) => return Err(Failure::invalid("filter", "must have true or false after the operator null")),
            ("in", _) => {
                for (n, item) in parse_items(value)?.into_iter().enumerate() {
                    self.push(if n == 0 { " IN (" } else { ", " }).bind("filter", item);
                }
                self.push(")")
            }
            _ => {
                let unknown = || {
                    Failure::invalid("filter", &format!("has the unknown operator \"{operator}\""))
                        .with_hint("The operators are eq, ne, lt, le, gt, ge, like, ilike, in and null.")
                };
                let (_, symbol) = COMPARISONS.iter().find(|(name, _)| *name == operator).ok_or_else(unknown)?;
                self.push(&format!(" {symbol} ")).bind("filter", Argument::Text(value.to_string()))
            }
        };
        Ok(())
    }

    /// Parses it. The same text finds the same cached plan again.
    pub fn into_step(self, session: &Session) -> Result<Step, Failure> {
        let statement = session.parse(&self.sql).map_err(remove_position)?.remove(0);
        Ok(Step { statement, values: Values::Template(self) })
    }
}

/// A name as the catalog stores it: its case counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identifier(String);

impl Identifier {
    /// # Errors
    /// 22023 if it is empty or too long, or has a control character: the parser marks its own names with those.
    pub fn new(field: &str, name: impl Into<String>) -> Result<Identifier, Failure> {
        let name = name.into();
        if name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains(|c| c < '\t') {
            return Err(Failure::invalid(
                field,
                &format!("needs a name of 1 to {NAME_BYTES_MAX} bytes, without control characters"),
            ));
        }
        Ok(Identifier(name))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn quote(&self) -> String {
        ident(&self.0)
    }
}

impl From<Identifier> for String {
    fn from(name: Identifier) -> String {
        name.0
    }
}

/// Reads a name that is in double quotes or ends at a separator. Returns it and the rest of the text.
pub fn read_name<'a>(field: &str, text: &'a str, separators: &[char]) -> Result<(Identifier, &'a str), Failure> {
    if !text.starts_with('"') {
        let (name, rest) = text.split_at(text.find(separators).unwrap_or(text.len()));
        return Ok((Identifier::new(field, name)?, rest));
    }
    let (name, rest) = read_quoted(text).ok_or_else(|| Failure::invalid(field, "has an unterminated quoted name"))?;
    if !rest.is_empty() && !rest.starts_with(separators) {
        return Err(Failure::invalid(field, "has text after a quoted name"));
    }
    Ok((Identifier::new(field, name)?, rest))
}

/// Reads a text in double quotes, in which two of them stand for one. Returns it and the rest.
fn read_quoted(text: &str) -> Option<(String, &str)> {
    let (mut value, mut rest) = (String::new(), text.strip_prefix('"')?);
    loop {
        let (part, after) = rest.split_once('"')?;
        value.push_str(part);
        let Some(more) = after.strip_prefix('"') else { return Some((value, after)) };
        value.push('"');
        rest = more;
    }
}

/// The values of the operator `in`.
fn parse_items(mut text: &str) -> Result<Vec<Argument>, Failure> {
    let mut items = Vec::new();
    while items.len() < LIST_ITEMS_MAX {
        let (plain, rest) = text.split_at(text.find(',').unwrap_or(text.len()));
        let (item, rest) = match read_quoted(text).filter(|(_, rest)| rest.is_empty() || rest.starts_with(',')) {
            // For a column of JSON it remains a string.
            Some((value, rest)) => (Argument::Json(Json::Text(value)), rest),
            None => (Argument::Text(plain.to_string()), rest),
        };
        items.push(item);
        let Some(more) = rest.strip_prefix(',') else { return Ok(items) };
        text = more;
    }
    Err(Failure::invalid("filter", &format!("lists more than {LIST_ITEMS_MAX} values")))
}

pub fn parse_names(field: &str, mut text: &str, separator: char) -> Result<Vec<Identifier>, Failure> {
    let mut names = Vec::new();
    loop {
        let (name, rest) = read_name(field, text, &[separator])?;
        names.push(name);
        let Some(rest) = rest.strip_prefix(separator) else { return Ok(names) };
        text = rest;
    }
}

/// The parts of `name` or `schema.name`.
pub fn parse_qualified(field: &str, text: &str) -> Result<Vec<Identifier>, Failure> {
    let parts = parse_names(field, text, '.')?;
    if parts.len() > 2 {
        return Err(Failure::invalid(field, "must be a name or schema.name")
            .with_hint("Put a name with a dot in double quotes."));
    }
    Ok(parts)
}
