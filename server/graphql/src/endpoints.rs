//! A field of `Query` for each endpoint, with typed arguments and a type for its rows.

use std::collections::HashSet;
use std::sync::Arc;

use async_graphql::Value;
use async_graphql::dynamic::{Field, InputValue, Object, TypeRef};
use futures::FutureExt;
use sightline_endpoints::{Endpoint, Signature, Window};
use sightline_server_http::encode::rename_duplicates;
use sightline_server_http::envelope::Failure;
use sightline_server_http::params::Argument;
use sightline_server_http::work::Step;
use sightline_sql::session::Session;
use sightline_storage::error::Result;
use sightline_storage::types::SqlType;

use crate::fields::{QUERIES, add_page_arguments, take_page};
use crate::runner::{Arguments, Turn, define_member, define_root};
use crate::values::take_member;
use crate::{BIG_INT, DECIMAL, Escape, JSON_SCALAR};

/// An endpoint, and the names of its parameters in GraphQL and in SQL.
struct Target {
    endpoint: Endpoint,
    parameters: Vec<(String, String)>,
}

/// Returns `query` with the fields, and the types of their rows. An endpoint that cannot be planned is left out of the whole
/// schema, and fails a request that wants it.
pub(crate) async fn add_fields(
    session: &mut Session,
    mut query: Object,
    wanted: Option<&HashSet<String>>,
    escape: Escape,
) -> Result<(Object, Vec<Object>)> {
    let mut types = Vec::new();
    if wanted.is_some_and(|wanted| wanted.iter().all(|name| QUERIES.contains(&name.as_str()))) {
        return Ok((query, types));
    }
    session.pass_barrier().await?;
    let endpoints = Endpoint::list(&*session.context()?)?;
    session.end_implicit(true).await?;
    let names = choose_names(endpoints.iter().map(Endpoint::path_name), &QUERIES);
    let is_wanted = |(_, name): &(Endpoint, String)| wanted.is_none_or(|wanted| wanted.contains(name));
    for (endpoint, name) in endpoints.into_iter().zip(names).filter(is_wanted).collect::<Vec<_>>() {
        let settings = Arc::clone(&session.settings);
        endpoint.apply_settings(session)?;
        let signature = endpoint.describe(&session.context()?);
        session.end_implicit(true).await?;
        session.settings = settings;
        match signature {
            Ok(signature) if !signature.columns.is_empty() => {
                let row = define_row(&name, &signature, escape);
                query = query.field(define_field(&name, row.type_name(), endpoint, &signature, escape));
                types.push(row);
            }
            Err(e) if wanted.is_some() => return Err(e),
            _ => {}
        }
        tokio::task::yield_now().await;
    }
    Ok((query, types))
}

fn define_row(field: &str, signature: &Signature, escape: Escape) -> Object {
    let columns = rename_duplicates(&signature.columns);
    let names = choose_names(columns.iter().map(|column| column.name.as_str()), &[]);
    columns.iter().zip(names).fold(Object::new(format!("{field}_row")), |row, (column, name)| {
        let member = define_member(&name, &column.name, TypeRef::named(map_type(&column.ty)));
        row.field(member.description(escape(&format!("{} {}", column.name, column.ty))))
    })
}

fn define_field(name: &str, row: &str, endpoint: Endpoint, signature: &Signature, escape: Escape) -> Field {
    let declared = signature.parameters.iter().map(|parameter| parameter.name.as_str());
    let names = choose_names(declared.clone(), &["limit", "page"]);
    let description = escape(endpoint.comment().unwrap_or(endpoint.path_name()));
    let target =
        Arc::new(Target { endpoint, parameters: names.iter().cloned().zip(declared.map(String::from)).collect() });
    let field = define_root(name, TypeRef::named_nn_list(row), move |turn, arguments| {
        call_endpoint(turn, Arc::clone(&target), arguments).boxed()
    });
    let field = signature.parameters.iter().zip(names).fold(field, |field, (parameter, name)| {
        let (scalar, default) = (map_type(&parameter.ty), parameter.default.as_ref());
        let ty = if default.is_some() { TypeRef::named(scalar) } else { TypeRef::named_nn(scalar) };
        let default = default.map(|default| format!(" DEFAULT {default}")).unwrap_or_default();
        field.argument(
            InputValue::new(name, ty).description(escape(&format!("{} {}{default}", parameter.name, parameter.ty))),
        )
    });
    add_page_arguments(field).description(description)
}

async fn call_endpoint(turn: &mut Turn, target: Arc<Target>, mut arguments: Arguments) -> Result<Value, Failure> {
    let (limit, offset) = take_page(&mut arguments)?;
    let rename = |(field, value): (String, _)| {
        let (_, parameter) = target.parameters.iter().find(|(name, _)| *name == field)?;
        Some((parameter.clone(), (field, Argument::Json(value))))
    };
    let arguments = arguments.into_iter().filter_map(rename).collect();
    let (sql, values) = target.endpoint.build_call(arguments, Some(Window { limit, offset }))?;
    target.endpoint.apply_settings(&mut turn.session)?;
    let step = Step::from_template(&turn.session, &sql, values)?;
    Ok(take_member(&mut turn.fetch(vec![step]).await?, "data"))
}

fn map_type(ty: &SqlType) -> &'static str {
    match ty.base() {
        SqlType::Boolean => TypeRef::BOOLEAN,
        SqlType::SmallInt | SqlType::Integer => TypeRef::INT,
        SqlType::BigInt => BIG_INT,
        SqlType::Numeric(_) => DECIMAL,
        SqlType::Real | SqlType::Double => TypeRef::FLOAT,
        SqlType::Json | SqlType::Jsonb | SqlType::Array(_) | SqlType::Composite(_) => JSON_SCALAR,
        SqlType::Extension(ty, _) if ty.name() == "hstore" => JSON_SCALAR,
        _ => TypeRef::STRING,
    }
}

/// A GraphQL name for each SQL name. Where several would get the same, each gets a suffix: a document that names an endpoint must
/// fail rather than call a newer one.
fn choose_names<'a>(names: impl Iterator<Item = &'a str>, reserved: &[&str]) -> Vec<String> {
    let escaped = names.map(escape_name).collect::<Vec<_>>();
    let (mut taken, mut contested) = (HashSet::new(), HashSet::new());
    for name in escaped.iter().map(String::as_str).chain(reserved.iter().copied()) {
        if !taken.insert(name.to_string()) {
            contested.insert(name);
        }
    }
    let choose = |name: &String| match contested.contains(name.as_str()) {
        true => (1..)
            .map(|n| format!("{name}_{n}"))
            .find(|name| taken.insert(name.clone()))
            .expect("the suffixes never end"),
        false => name.clone(),
    };
    escaped.iter().map(choose).collect()
}

/// GraphQL allows only ASCII letters, digits and underscores, and reserves two leading underscores.
fn escape_name(name: &str) -> String {
    let escape = |c: char| match c {
        _ if c.is_ascii_alphanumeric() => c.to_string(),
        _ if c.is_ascii() => "_".to_string(),
        _ => format!("_u{:04x}", u32::from(c)),
    };
    let escaped = name.chars().map(escape).collect::<String>();
    // A row's type adds an underscore to the name of its field.
    let is_valid = !matches!(escaped.as_str(), "" | "_") && !escaped.starts_with("__");
    if is_valid && !escaped.starts_with(|c: char| c.is_ascii_digit()) { escaped } else { format!("n{escaped}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_valid_and_distinct() {
        let names = ["a.b", "a_b", "地区", "1st", "__x", "?column?", "datasets", "?"];
        let expected = ["a_b_1", "a_b_2", "_u5730_u533a", "n1st", "n__x", "_column_", "datasets_1", "n_"];
        assert_eq!(choose_names(names.into_iter(), &QUERIES), expected);
    }
}
