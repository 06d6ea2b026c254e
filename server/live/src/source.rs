//! What a subscription runs: a query, an endpoint, a chart or a dashboard. Names and privileges are looked up at each run.

use std::sync::Arc;

use sightline_endpoints::Endpoint;
use sightline_server_http::json::Json;
use sightline_server_http::params::bind_json;
use sightline_sql::answer::Answer;
use sightline_sql::chart::pass::open_pass;
use sightline_sql::chart::{Format, Request};
use sightline_sql::parser::{Body, Statement};
use sightline_sql::session::Session;
use sightline_storage::catalog::ObjectKind;
use sightline_storage::error::{Error, Result, SqlState};

use crate::link::Link;
use crate::login::refuse_unsigned;
use crate::protocol::{Id, Subscribe, Target};
use crate::results::{Delivered, RowOptions, Update, compare_picture, compare_rows};

pub(crate) enum Source {
    Sql { statement: Arc<Statement>, params: Vec<Json>, options: RowOptions },
    Endpoint { name: String, params: Vec<(String, Json)>, options: RowOptions },
    Picture(Request),
}

impl Source {
    /// # Errors
    /// 42601; 0A000 unless the SQL is one query; 22023 for an unknown format.
    pub(crate) fn new(session: &Session, request: Subscribe) -> Result<Source> {
        let options = RowOptions { key: request.key, json: request.options };
        Ok(match request.target {
            Target::Sql { sql, params } => Source::Sql { statement: parse_query(session, &sql)?, params, options },
            Target::Endpoint { name, params } => Source::Endpoint { name, params, options },
            Target::Picture { is_dashboard, name, params, format } => {
                let ending = format.as_deref().unwrap_or("svg");
                if Format::named(ending).is_err() {
                    return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unknown format \"{ending}\"")));
                }
                let given = params.into_iter().filter(|(_, value)| *value != Json::Null);
                let arguments = given.map(|(name, value)| (name, value.to_text())).collect();
                let kind = if is_dashboard { ObjectKind::Dashboard } else { ObjectKind::Chart };
                Source::Picture(Request::new(kind, &format!("{name}.{ending}"), arguments))
            }
        })
    }

    /// Its `kind` and `query` in `sys.live_queries`.
    pub(crate) fn describe(&self) -> (&'static str, String) {
        match self {
            Source::Sql { statement, .. } => ("sql", statement.text.clone()),
            Source::Endpoint { name, .. } => ("endpoint", name.clone()),
            Source::Picture(request) if request.kind == ObjectKind::Chart => ("chart", request.name.join(".")),
            Source::Picture(request) => ("dashboard", request.name.join(".")),
        }
    }

    /// Checks that the socket's signature, if it has one, is still valid and covers this source.
    ///
    /// # Errors
    /// 28000, 42501.
    pub(crate) fn check_signature(&self, link: &Link, session: &Session) -> Result<()> {
        match (self, &link.signature) {
            (_, None) => Ok(()),
            (Source::Picture(request), Some(signature)) => {
                open_pass(&link.database, &session.identity().tenant_name, signature, Some(request)).map(drop)
            }
            _ => Err(refuse_unsigned()),
        }
    }

    /// Runs it once. Returns the message for a client that has `delivered`; none if nothing differs.
    pub(crate) async fn run(
        &self,
        session: &mut Session,
        id: &Id,
        delivered: Option<&Delivered>,
    ) -> Result<Option<Update>> {
        match self {
            Source::Sql { statement, params, options } => {
                run_query(session, Arc::clone(statement), params, options, id, delivered).await
            }
            Source::Endpoint { name, params, options } => {
                let endpoint = Endpoint::find(session, name).await?;
                endpoint.apply_settings(session)?;
                let (sql, params) = endpoint.build_call(params.clone(), None)?;
                let statement = parse_query(session, &sql)?;
                run_query(session, statement, &params, options, id, delivered).await
            }
            Source::Picture(request) => {
                let picture = session.draw(request, "").await?;
                compare_picture(session, id, request.format, &picture, delivered)
            }
        }
    }
}

fn parse_query(session: &Session, sql: &str) -> Result<Arc<Statement>> {
    match &session.parse_for_client(sql, false)?[..] {
        [statement] if matches!(&statement.body, Body::Query(query) if query.locks.is_empty()) => {
            Ok(Arc::clone(statement))
        }
        _ => Err(Error::unsupported("a subscription must be one query that only reads")
            .hint("Send other statements in a message of type \"query\".")),
    }
}

async fn run_query(
    session: &mut Session,
    statement: Arc<Statement>,
    params: &[Json],
    options: &RowOptions,
    id: &Id,
    delivered: Option<&Delivered>,
) -> Result<Option<Update>> {
    session.begin_statement(&statement);
    let prepared = session.prepare(statement, &[]).await?;
    let values = bind_json(&prepared, params, session.settings().style()).map_err(|failure| failure.error)?;
    let Answer::Rows { columns, rows, .. } = session.execute(&prepared, values).await? else {
        return Err(Error::internal("a query has returned no rows"));
    };
    let (style, memory) = (session.settings().style().clone(), [session.retain_memory(), session.retain_memory()]);
    let (count, update) = compare_rows(id, (&columns, rows), options, &style, memory, delivered).await?;
    session.count_statement(&format!("SELECT {count}"));
    Ok(update)
}
