//! Reads a relation page by page, with the columns, filters and order that the query string asks for.

use arrow::array::AsArray;
use arrow::datatypes::Int64Type;
use axum::response::Response;
use futures::TryStreamExt;
use serde_json::{Value, json};
use sightline_macros::boxed;
use sightline_sql::session::Session;
use sightline_storage::ids::TableId;
use sightline_storage::types::SqlType;

use crate::call::Call;
use crate::envelope::Failure;
use crate::params::Argument;
use crate::template::{Identifier, Template, read_name};
use crate::work::{Output, Presentation, Step, Work};

pub const LIMIT_DEFAULT: u64 = 100;
pub const LIMIT_MAX: u64 = 10_000;
pub const PAGE_MAX: u64 = 1_000_000;

#[derive(Clone, Debug)]
pub struct Page {
    /// From 1.
    pub number: u64,
    pub limit: u64,
    /// The rows of all pages, if they were counted.
    pub total: Option<u64>,
}

impl Page {
    /// Reads the parameters `page` and `limit`.
    pub fn parse(call: &Call) -> Result<Page, Failure> {
        let read = |name: &str, default: u64, max: u64| {
            let number = call.argument(name).map_or(Some(default), |text| text.parse().ok());
            let invalid = || Failure::invalid(name, &format!("must be an integer from 1 to {max}"));
            number.filter(|number| (1..=max).contains(number)).ok_or_else(invalid)
        };
        Ok(Page { number: read("page", 1, PAGE_MAX)?, limit: read("limit", LIMIT_DEFAULT, LIMIT_MAX)?, total: None })
    }

    pub fn offset(&self) -> u64 {
        (self.number - 1) * self.limit
    }

    /// The member `pagination` of an envelope.
    pub fn describe(&self, has_more: bool) -> Value {
        let mut described = json!({"page": self.number, "limit": self.limit, "has_more": has_more});
        if let Some(total) = self.total {
            described["total"] = total.into();
        }
        described
    }
}

/// A relation to list.
pub struct Listing {
    /// The text after FROM, which has no placeholder.
    pub relation: String,
    /// The field that named the relation, if one did.
    pub field: Option<&'static str>,
    /// Columns that identify a row. If there are none, a table's primary key is used.
    pub key: &'static [&'static str],
    /// A column, and the value that it must have.
    pub restriction: Option<(&'static str, String)>,
}

impl Listing {
    pub fn new(relation: impl Into<String>, key: &'static [&'static str]) -> Listing {
        Listing { relation: relation.into(), field: None, key, restriction: None }
    }

    /// Responds with the page that the request asks for.
    #[boxed]
    pub async fn respond(self, call: Call, mut session: Session) -> Result<Response, Failure> {
        let (presentation, mut page) = (call.present()?, Page::parse(&call)?);
        let mut query = Template::default();
        query.push("SELECT ").push_columns("select", call.argument("select").unwrap_or("*"))?;
        self.push_source(&mut query);
        let tie_breakers = match self.key {
            [] => choose_tie_breakers(&mut session, query.clone()).await?,
            key => key.iter().map(ToString::to_string).collect(),
        };
        self.push_conditions(&mut query, &call)?;
        push_order(&mut query, &call, &tie_breakers)?;
        query.push(&format!(" LIMIT {} OFFSET {}", page.limit + 1, page.offset()));
        if call.is_set("count")? {
            let mut count = Template::default();
            self.push_source(count.push("SELECT count(*)"));
            self.push_conditions(&mut count, &call)?;
            let step = count.into_step(&session)?;
            page.total = fetch_integer(&mut session, &step).await?.map(i64::cast_unsigned);
        }
        let work = Work::new(query.into_step(&session)?, Presentation { page: Some(page), ..presentation });
        call.respond(session, work).await
    }

    fn push_source(&self, query: &mut Template) {
        if let Some(field) = self.field {
            query.mark(field);
        }
        query.push(" FROM ").push(&self.relation);
    }

    fn push_conditions(&self, query: &mut Template, call: &Call) -> Result<(), Failure> {
        if let Some((column, value)) = &self.restriction {
            query.begin_condition().push(column).push(" = ").bind(*column, Argument::Text(value.clone()));
        }
        query.push_filters(call).map(drop)
    }
}

/// Without a total order, pages could repeat or skip rows. Returns the positions of the primary key among the selected columns,
/// or else terms for all of them. JSON has no order, and may be nested in arrays and rows.
#[boxed]
pub async fn choose_tie_breakers(session: &mut Session, query: Template) -> Result<Vec<String>, Failure> {
    let columns = query.into_step(session)?.describe(session).await?.unwrap_or_default();
    let catalog = session.database.engine.snapshot(session.identity().tenant)?.catalog.clone();
    let find_key = || -> Option<Vec<usize>> {
        let table = catalog.table(TableId(columns.first()?.table))?;
        let key = table.primary_key()?.key_columns()?.into_iter();
        key.map(|id| columns.iter().position(|c| table.column_by_id(id).is_some_and(|def| def.name == c.name)))
            .collect::<Option<Vec<_>>>()
    };
    if let Some(key) = find_key() {
        return Ok(key.into_iter().map(|n| (n + 1).to_string()).collect());
    }
    let (mut terms, mut texts) = (Vec::new(), Vec::new());
    for (n, column) in columns.iter().enumerate() {
        match column.ty.base() {
            SqlType::Void => {}
            SqlType::Json | SqlType::Jsonb | SqlType::Array(_) | SqlType::Composite(_) => {
                texts.push(format!("{}::text", Identifier::new("select", column.name.as_str())?.quote()));
            }
            _ => terms.push((n + 1).to_string()),
        }
    }
    Ok([terms, texts].concat())
}

pub fn push_order(query: &mut Template, call: &Call, tie_breakers: &[String]) -> Result<(), Failure> {
    let descending = call.choose("order", &[("asc", false), ("desc", true)])? == Some(true);
    let mut terms = Vec::new();
    let mut rest = call.argument("sort");
    while let Some(text) = rest {
        let (name, after) = read_name("sort", text.strip_prefix('-').unwrap_or(text), &[','])?;
        terms.push((name.quote(), descending != text.starts_with('-')));
        rest = after.strip_prefix(',');
    }
    terms.extend(tie_breakers.iter().map(|term| (term.clone(), descending)));
    query.mark("sort");
    for (n, (term, descending)) in terms.iter().enumerate() {
        query.push(if n == 0 { " ORDER BY " } else { ", " }).push(term).push(if *descending { " DESC" } else { "" });
    }
    Ok(())
}

/// The first value of a query that returns `bigint`.
#[boxed]
pub async fn fetch_integer(session: &mut Session, step: &Step) -> Result<Option<i64>, Failure> {
    let Output { rows, tag, .. } = step.run(session).await?;
    let batches = rows.try_collect::<Vec<_>>().await.inspect_err(|e| session.count_error(e))?;
    session.count_statement(&Output::format_tag(&tag, batches.iter().map(|batch| batch.num_rows() as u64).sum()));
    Ok(batches.iter().find_map(|batch| batch.column(0).as_primitive_opt::<Int64Type>()?.iter().next()?))
}
