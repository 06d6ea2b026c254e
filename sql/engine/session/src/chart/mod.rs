//! Charts and dashboards for who speaks no SQL: an address of HTTP, a mail. A request becomes `SELECT … FROM chart('name', …)`, one for
//! each panel of a dashboard and all on one snapshot, so that it has the rights, limits and caches of any query.
//!
//! Who may ask without a password is in [`token`]; what a mail shows in `mail`.

mod board;
mod controls;
mod filters;
mod panel;
pub mod token;

use sightline_context::meter::{Metric, Weight};
use sightline_macros::boxed;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::DataType;
use futures::{StreamExt, TryStreamExt};
use sightline_chart::options::{is_of_chart, is_of_table};
use sightline_chart::spec::Format;
use sightline_chart::write::html::PageAssets;
use sightline_context::authorize::{Action, authorize};
use sightline_context::chart_call::{self, Call};
use sightline_context::digest::{digest, identity};
use sightline_context::object::{Object, find};
use sightline_context::query::QueryContext;
use sightline_plan::chart::named;
use sightline_plan::{PlanCache, Planned, plan_query, run};
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::{Name, literal, written};
use sightline_syntax::parser::{Body, Statement, visualise};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use self::board::{Board, Part};
use crate::session::Session;

/// What an address may say for short.
const SHORT: [(&str, &str); 6] =
    [("w", "width"), ("h", "height"), ("tz", "timezone"), ("zone", "timezone"), ("x0", "x_min"), ("x1", "x_max")];
/// The argument by which a page asks for one chart of its dashboard.
const PANEL: &str = "panel";
/// The prefix of the argument that holds the clicked values of a panel, as in `drill.2=[["east"]]`.
const DRILL: &str = "drill.";
/// The prefix of the argument that searches the options of a control, as in `search.p_state=tex`.
const SEARCH: &str = "search.";
/// The prefix of the arguments in which a page keeps its own state. Only `view.tab` matters to the server.
const VIEW: &str = "view.";
/// Panels whose queries run at a time.
const PANELS_AT_ONCE: usize = 4;

/// A chart or dashboard that is asked for.
#[derive(Clone, Debug)]
pub struct Request {
    pub kind: ObjectKind,
    pub name: Name,
    pub format: Format,
    /// Parameters and options.
    pub arguments: Vec<(String, String)>,
}

/// What a request comes to.
#[derive(Debug, Default)]
pub struct Picture {
    /// None if who asks has them already.
    pub bytes: Option<Vec<u8>>,
    /// It changes when they do, and may without.
    pub etag: String,
    pub alt_text: String,
}

impl Request {
    /// That of `name.png` or `schema.name.png`, whose case counts. Without an ending a chart is a PNG, and a dashboard a page.
    pub fn new(kind: ObjectKind, file: &str, mut arguments: Vec<(String, String)>) -> Request {
        let said = file.rsplit_once('.').and_then(|(name, ending)| Some((name, Format::named(ending).ok()?)));
        let (name, format) = said.unwrap_or((file, if kind == ObjectKind::Chart { Format::Png } else { Format::Html }));
        for (key, _) in &mut arguments {
            *key = SHORT.iter().find(|(short, _)| short == key).map_or(key.as_str(), |(_, long)| long).to_string();
        }
        Request { kind, name: name.splitn(2, '.').map(str::to_string).collect(), format, arguments }
    }

    /// That of `name.png?region=east`. A name with a question mark needs double quotes.
    pub fn parse(kind: ObjectKind, wanted: &str) -> Request {
        let (file, query) = split_query(wanted);
        Request::new(kind, file, url::form_urlencoded::parse(query.as_bytes()).into_owned().collect())
    }

    /// The object that it names, if the role may use it. Double quotes delimit a name unless an object has them in its own.
    pub fn object(&self, ctx: &QueryContext) -> Result<Arc<ObjectDef>> {
        let text = self.name.join(".");
        let dotted = |e| find(ctx, self.kind, std::slice::from_ref(&text)).map_err(|_| e);
        let quoted = |e| if text.contains('"') { find(ctx, self.kind, &split_quoted_name(&text)) } else { Err(e) };
        let def = find(ctx, self.kind, &self.name).or_else(dotted).or_else(quoted)?;
        authorize(&ctx.identity, Action::UseObject(&def)).map(|_| def)
    }

    fn argument(&self, name: &str) -> Option<&String> {
        self.arguments.iter().rfind(|(key, _)| key == name).map(|(_, value)| value)
    }
}

/// Splits at the first question mark that is not in a quoted name. A quote that starts no part of the name, or is never closed, is an
/// ordinary character.
fn split_query(wanted: &str) -> (&str, &str) {
    let (mut is_quoted, mut previous) = (false, '.');
    for (at, c) in wanted.char_indices() {
        match c {
            '?' if !is_quoted => return (&wanted[..at], &wanted[at + 1..]),
            '"' => is_quoted = !is_quoted && matches!(previous, '.' | '"') && wanted[at + 1..].contains('"'),
            _ => {}
        }
        previous = c;
    }
    (wanted, "")
}

/// Splits `Sales."2026.q1"` at the dots outside quotes. Unlike SQL, an address keeps the case of unquoted parts.
fn split_quoted_name(text: &str) -> Name {
    let mut is_quoted = false;
    let parts = text.split(|c| {
        is_quoted ^= c == '"';
        c == '.' && !is_quoted
    });
    let unquote = |part: &str| match part.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(inner) => inner.replace("\"\"", "\""),
        None => part.to_string(),
    };
    parts.map(unquote).collect()
}

/// Whether a name means something else than a parameter in a call or an address.
pub fn is_reserved(name: &str) -> bool {
    // Charts had parameters with these names before they became options. Such a parameter hides the option.
    is_of_chart(name) && name != "rise" && !is_of_table(name)
        || SHORT.iter().any(|(short, _)| *short == name)
        || [DRILL, SEARCH, VIEW].iter().any(|prefix| name.starts_with(prefix))
        || [PANEL, named::DASHBOARD, token::SIGNATURE].contains(&name)
}

impl Session {
    /// As [`parse`](Session::parse); but a statement that ends in VISUALISE answers what `chart.output` says. `simple` tells
    /// that it came by the simple protocol.
    ///
    /// # Errors
    /// As `parse`.
    pub fn parse_for_client(&self, sql: &str, simple: bool) -> Result<Vec<Arc<Statement>>> {
        let shown = |statement: Arc<Statement>| {
            let Body::Query(query) = &statement.body else { return Ok(statement) };
            if !Call::alone_in(query)
                .is_ok_and(|call| call.is_some_and(|call| call.alias.name.value == visualise::ALIAS))
            {
                return Ok(statement);
            }
            let terminal = simple && self.settings().get("application_name").is_some_and(|name| !name.is_empty());
            let (columns, lines) = match self.settings().show("chart.output")? {
                "image" => ("image", false),
                output => ("*", output == "text" || output == "auto" && terminal),
            };
            let body = Body::Query(Box::new(chart_call::drawn(query, columns, lines, Vec::new())?));
            Ok(Arc::new(Statement { body, ..Statement::clone(&statement) }))
        };
        self.parse(&self.standardize(sql))?.into_iter().map(shown).collect()
    }

    /// Draws, unless the ETag would be one that `known` holds: then no row is read if the versions of the tables tell so. The
    /// session only reads from now on, and has the time zone of the request, or else that in which the object was made.
    ///
    /// # Errors
    /// 42704, 42501, 22023, and those of a chart's query; a dashboard shows those of its panels in their places.
    #[boxed]
    pub async fn draw(&mut self, request: &Request, known: &str) -> Result<Picture> {
        self.draw_with_assets(request, known, PageAssets::standard()).await
    }

    /// As [`draw`](Session::draw), with the script and style of a dashboard's whole page.
    ///
    /// # Errors
    /// As `draw`.
    #[boxed]
    pub async fn draw_with_assets(
        &mut self,
        request: &Request,
        known: &str,
        assets: &'static PageAssets,
    ) -> Result<Picture> {
        self.admit_work(Weight::Query).await?;
        let meter = self.meter().clone();
        let _timing = meter.start_timing();
        let ctx = self.context()?;
        let def = request.object(&ctx)?;
        let zone = literal(request.argument("timezone").unwrap_or(&def.time_zone));
        self.run_simple(&format!("SET default_transaction_read_only = on; SET TIME ZONE {zone}")).await?;
        let board = match def.kind {
            ObjectKind::Dashboard => Some(Box::pin(Board::load(self, &Object::load(&def)?, request, assets)).await?),
            _ => None,
        };
        let queries = match &board {
            Some(board) if board.part == Part::Description => return Ok(board.describe(known)),
            Some(board) => board.queries.clone(),
            None => {
                let arguments = request.arguments.iter().map(|(name, value)| (name.clone(), Some(value.clone())));
                vec![query(&ctx, &def, request.format, &Vec::from_iter(arguments))]
            }
        };
        let statements = queries.iter().map(|sql| Ok(self.parse(sql)?.remove(0))).collect::<Result<Vec<_>>>()?;
        // A dashboard may have only texts.
        self.begin_statement(
            &*statements.first().cloned().map_or_else(|| self.parse("SELECT").map(|mut all| all.remove(0)), Ok)?,
        );
        self.enforce_time_quota();
        let board = board.filter(|board| board.part == Part::Whole);
        let drawn = Box::pin(drawn(self.context()?, request, &statements, board, known)).await;
        self.end_statement();
        let picture = drawn?;
        meter.charge(Metric::ResultBytes, picture.bytes.as_ref().map_or(0, Vec::len) as u64)?;
        Ok(picture)
    }
}

async fn drawn(
    ctx: Arc<QueryContext>,
    request: &Request,
    statements: &[Arc<Statement>],
    board: Option<Board>,
    known: &str,
) -> Result<Picture> {
    let plans = Vec::from_iter(statements.iter().map(|statement| planned(&ctx, statement)));
    let versions = plans.iter().map(|plan| plan.as_ref().ok()?.data_version()).collect::<Option<Vec<_>>>();
    // Another start may be of another version, or have other fonts.
    let asker = (
        ctx.database.started_us,
        ctx.identity.tenant.0,
        ctx.identity.role.0,
        ctx.snapshot.catalog.version,
        &**ctx.settings.planning(),
    );
    // The statements hold the current defaults, and the description holds the choices of the controls.
    let texts = Vec::from_iter(statements.iter().map(|statement| statement.text.as_str()));
    let description = board.as_ref().map(|board| (board.description.as_str(), ctx.settings.get("chart.logo")));
    let mut etag = versions.map(|versions| identity(&(asker, format!("{request:?}"), texts, description, versions)));
    if let Some(etag) = etag.take_if(|etag| known.contains(etag.as_str())) {
        return Ok(Picture { etag, ..Picture::default() });
    }
    let running = Vec::from_iter(plans.into_iter().map(|plan| image(ctx.clone(), plan)));
    let mut images = futures::stream::iter(running).buffered(PANELS_AT_ONCE).collect::<Vec<_>>().await;
    ctx.limits.check()?;
    let is_over_quota =
        |image: &Result<_>| image.as_ref().is_err_and(|e| e.code() == SqlState::CONFIGURATION_LIMIT_EXCEEDED);
    if let Some(refused) = images.iter().position(is_over_quota) {
        images.swap_remove(refused)?;
    }
    // What has failed may not the next time.
    etag = etag.filter(|_| images.iter().all(Result::is_ok));
    let (bytes, alt_text) = match board {
        Some(board) => board.compose(&ctx, images).await?,
        None => images.remove(0)?,
    };
    let etag = etag.unwrap_or_else(|| digest(&bytes));
    Ok(Picture { bytes: (!known.contains(&etag)).then_some(bytes), etag, alt_text })
}

fn planned(ctx: &Arc<QueryContext>, statement: &Statement) -> Result<Planned> {
    let Body::Query(query) = &statement.body else { return Err(Error::internal("a SELECT is read as something else")) };
    PlanCache::of(statement).expect_again();
    PlanCache::of(statement).planned(ctx, query, &[], || plan_query(ctx, query, &[]))
}

async fn image(ctx: Arc<QueryContext>, planned: Result<Planned>) -> Result<(Vec<u8>, String)> {
    let row = only_row(&ctx, planned?).await?;
    Ok((bytes(&row, 0)?, row.column(1).as_string_view().value(0).to_string()))
}

/// The row of a query that answers a picture.
///
/// # Errors
/// 21000 for none, or several.
pub(crate) async fn only_row(ctx: &Arc<QueryContext>, planned: Planned) -> Result<RecordBatch> {
    let batches = run(ctx, planned, Vec::new()).await?.try_filter(|batch| std::future::ready(batch.num_rows() > 0));
    match &batches.take(2).try_collect::<Vec<_>>().await?[..] {
        [row] if row.num_rows() == 1 => Ok(row.clone()),
        _ => Err(Error::new(
            SqlState::CARDINALITY_VIOLATION,
            "a query of pictures must answer exactly one row to be written as a file",
        )),
    }
}

/// What a column of `bytea` or text has in its first row.
pub(crate) fn bytes(row: &RecordBatch, column: usize) -> Result<Vec<u8>> {
    Ok(arrow::compute::cast(row.column(column), &DataType::BinaryView)?.as_binary_view().value(0).to_vec())
}

pub fn full_name(ctx: &QueryContext, def: &ObjectDef) -> Name {
    ctx.snapshot.catalog.schema(def.schema).iter().map(|schema| &schema.name).chain([&def.name]).cloned().collect()
}

/// The full name as [`Request::new`] reads it from an address. It is quoted if the schema's name has a dot, which would end it.
pub fn build_address_name(ctx: &QueryContext, def: &ObjectDef) -> Name {
    let name = full_name(ctx, def);
    if name[0].contains('.') { written(&name).splitn(2, '.').map(str::to_string).collect() } else { name }
}

fn query(ctx: &QueryContext, chart: &ObjectDef, format: Format, arguments: &[(String, Option<String>)]) -> String {
    let write_argument = |(name, value): &(String, Option<String>)| {
        format!(", {} => {}", ident(name), value.as_deref().map_or_else(|| "NULL".to_string(), literal))
    };
    let arguments = String::from_iter(arguments.iter().map(write_argument));
    format!(
        "SELECT image, alt_text FROM chart({}{arguments}, format => '{}')",
        literal(&written(&full_name(ctx, chart))),
        format.name()
    )
}
