//! Turns a request for a query's chart into a statement.

use std::sync::Arc;

use sightline_sql::chart::{Format as ChartFormat, wrap_query};
use sightline_sql::parser::{Body, Statement};
use sightline_sql::session::Session;
use sightline_syntax::copy::copy_tree;
use sqlparser::ast::{Expr, Query, Value};

use crate::envelope::Failure;
use crate::json::{Fields, Json};
use crate::template::Identifier;
use crate::work::{Step, Values};

pub const IMAGE_FORMATS: [(&str, ChartFormat); 3] =
    [("png", ChartFormat::Png), ("svg", ChartFormat::Svg), ("pdf", ChartFormat::Pdf)];

/// The field `sql`, which must be one query.
pub fn take_query(session: &Session, fields: &mut Fields) -> Result<(Arc<Statement>, Box<Query>), Failure> {
    let statements = session.parse(&fields.require_text("sql")?).map_err(|e| Failure::from(e).with_field("sql"))?;
    match statements.as_slice() {
        [statement] if let Body::Query(query) = &statement.body => Ok((statement.clone(), copy_tree(query))),
        _ => Err(Failure::invalid("sql", "must be one query")),
    }
}

/// The statement that draws the chart of a request, and the picture's media type.
pub fn build_drawing(session: &Session, request: Json) -> Result<(Step, &'static str), Failure> {
    let mut fields = Fields::new(request, "", &["sql", "params", "format", "options"])?;
    let (statement, query) = take_query(session, &mut fields)?;
    let name = fields.take_text("format")?.unwrap_or_else(|| "png".to_string());
    let format = IMAGE_FORMATS.iter().find(|(known, _)| *known == name).map(|(_, format)| *format);
    let format = format.ok_or_else(|| Failure::invalid("format", "must be one of png, svg, pdf"))?;
    let mut options = fields.take_object("options")?.unwrap_or_default();
    if options.iter().any(|(key, _)| key.eq_ignore_ascii_case("format")) {
        return Err(Failure::invalid("options.format", "belongs beside sql"));
    }
    options.push(("format".to_string(), Json::Text(name)));
    let to_argument = |(key, value): (String, Json)| {
        Ok((Identifier::new("options", key)?.into(), Expr::value(Value::SingleQuotedString(value.to_text()))))
    };
    let options = options.into_iter().map(to_argument).collect::<Result<Vec<_>, Failure>>()?;
    let body = Body::Query(Box::new(wrap_query(&query, "image", false, options)?));
    let statement = Arc::new(Statement { body, ..copy_tree(&*statement) });
    let values = Values::Listed { prefix: String::new(), params: fields.take_array("params")?.unwrap_or_default() };
    Ok((Step { statement, values }, format.mime()))
}
