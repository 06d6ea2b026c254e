//! A file that a client has sent whole (`PUT /api/v1/tables/…`) becomes rows of a table: all of them or none.
//!
//! The file is in a folder of the server's own, so no privilege on files is needed. Its format is detected as by `read_csv`.
//! Its columns are matched to the table's by name, or, with the option `create`, define a table that does not exist yet.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::sql::sqlparser::ast::{Ident, ObjectName};
use futures::TryStreamExt;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_files::{Root, Upload};
use sightline_macros::boxed;
use sightline_syntax::parser::load::Load;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::copy::rejects::Rejects;
use super::{done, insert, made, names, table};
use crate::answer::{Answer, RowsTag};
use crate::exec::write::TableWriter;
use crate::session::Session;

const PREVIEW_ROWS: usize = 20;

pub(super) async fn run(session: &mut Session, load: &Load) -> Result<Answer> {
    let mut ctx = session.context()?;
    let name = ObjectName::from(load.table.iter().map(|part| Ident::with_quote('"', part)).collect::<Vec<_>>());
    let mut options = load.options.clone();
    let create = take_flag(&mut options, "create")?;
    let replace = take_flag(&mut options, "replace")?;
    let ignore_unknown = take_flag(&mut options, "ignore_unknown_columns")?;
    let reject_table = take_reject_table(&mut options)?;
    if take_flag(&mut options, "preview")? {
        let mut upload = detect_file(&ctx, load, options, Vec::new()).await?;
        let columns = upload
            .define_table(&ctx)?
            .into_iter()
            .map(|(name, ty)| Column { name, ty, table: 0, number: 0, collation: None })
            .collect();
        let first = ctx.limits.race(Box::pin(upload.rows(&ctx)).try_next()).await??;
        let first = first.map(|batch| Ok::<_, Error>(batch.slice(0, batch.num_rows().min(PREVIEW_ROWS))));
        let rows = Box::pin(futures::stream::iter(first));
        return Ok(Answer::Rows { columns, rows, tag: RowsTag::Counted("SELECT") });
    }
    if replace && names::table(&ctx, &name).is_ok() {
        // As a statement, so that it has the privilege, scope, lock and audit event of one.
        let truncate = parser::parse(&format!("TRUNCATE {}", quote_table(load)))?.pop().and_then(Arc::into_inner);
        let truncate = truncate.ok_or_else(|| Error::internal("TRUNCATE is not parsed"))?;
        Box::pin(session.run_nested(truncate)).await.map_err(|e| match e.code() {
            SqlState::FEATURE_NOT_SUPPORTED => e.hint("Upload to another table, and apply its rows with MERGE."),
            _ => e,
        })?;
        ctx = session.context()?;
    }
    let mut created = None;
    let table = match names::table(&ctx, &name) {
        Err(e) if e.code() == SqlState::UNDEFINED_TABLE && create => {
            session.writable()?;
            let mut upload = detect_file(&ctx, load, std::mem::take(&mut options), Vec::new()).await?;
            create_table(session, load, &upload.define_table(&ctx)?)?;
            (ctx, created) = (session.context()?, Some(upload));
            names::table(&ctx, &name)?
        }
        Err(e) if e.code() == SqlState::UNDEFINED_TABLE => {
            return Err(e.hint("Add the query parameter create=true to create the table from the file."));
        }
        found => found?,
    };
    let allowed = authorize(&ctx.identity, Action::Insert(&table))?;
    session.writable()?;
    let (mut upload, targets) = match created {
        Some(upload) => (upload, (0..table.columns.len()).collect()),
        None => {
            let wanted = table.columns.iter().filter(|c| c.generated.is_none());
            let wanted = wanted.map(|c| (c.name.clone(), c.ty.clone())).collect::<Vec<_>>();
            let mut upload =
                detect_file(&ctx, load, options, wanted.iter().map(|(name, _)| name.clone()).collect()).await?;
            let columns = upload.fit(&ctx, &wanted, ignore_unknown)?;
            let targets = insert::columns(&table, columns.into_iter()).map_err(|e| match e.code() {
                SqlState::UNDEFINED_COLUMN => e.hint(
                    "Use ignore_unknown_columns=true to leave out the file's other columns, or header=false if its first row is data.",
                ),
                _ => e,
            })?;
            (upload, targets)
        }
    };
    let mut writer = TableWriter::new(&ctx, &table, targets)?;
    let mut rejects = Rejects::new(session, reject_table.as_deref())?;
    let rejected = reject_table.map(|_| upload.collect_rejected()).unwrap_or_default();
    let (mut rows, mut has_values) = (Box::pin(upload.rows(&ctx)), false);
    loop {
        let batch = ctx.limits.race(rows.try_next()).await??;
        ctx.limits.race(rejects.add(rejected.take())).await??;
        has_values |= batch.iter().flat_map(RecordBatch::columns).any(|column| column.null_count() < column.len());
        match batch {
            Some(batch) if batch.num_rows() == 0 => {}
            Some(batch) => ctx.limits.race(writer.write(batch)).await??,
            None => break,
        }
    }
    if let Some(written) = rejects.finish().await? {
        made::finish(session, allowed, written).await?;
    }
    let written = writer.finish().await?;
    ctx.database.engine.room().await?;
    let count = written.rows;
    // `{}` is a row, and how many APIs say that they have none.
    if replace && !has_values {
        return Err(Error::new(SqlState::new("22P04"), "the file has no valid row, so the table is not replaced"));
    }
    made::finish(session, allowed, written).await?;
    Ok(done(format!("COPY {count}")))
}

/// Removes a Boolean option that is not one of the file's.
fn take_flag(options: &mut Vec<(String, String)>, name: &str) -> Result<bool> {
    let Some(at) = options.iter().position(|(key, _)| key == name) else { return Ok(false) };
    let (_, value) = options.remove(at);
    let invalid =
        |_| Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("parameter \"{name}\" takes true or false"));
    Ok(value.is_empty() || sightline_types::codec::scalar::parse_bool(&value).map_err(invalid)?)
}

fn take_reject_table(options: &mut Vec<(String, String)>) -> Result<Option<String>> {
    let Some(at) = options.iter().position(|(key, _)| key == "reject_table") else { return Ok(None) };
    if options.iter().any(|(key, value)| key == "on_error" && value == "stop") {
        let message = "parameter \"reject_table\" cannot be used with on_error=stop";
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(Some(options.remove(at).1))
}

async fn detect_file(
    ctx: &QueryContext,
    load: &Load,
    options: Vec<(String, String)>,
    expected: Vec<String>,
) -> Result<Box<Upload>> {
    let (root, file, format) = (Root::of_upload(ctx, &load.folder, &load.file), load.file.clone(), load.format.clone());
    let detected =
        tokio::task::spawn_blocking(move || Upload::detect(root, &file, &format, options, expected).map(Box::new));
    detected.await.map_err(|e| Error::internal(format!("looking at a file ended early: {e}")))?
}

fn quote_table(load: &Load) -> String {
    load.table.iter().map(|part| ident(part)).collect::<Vec<_>>().join(".")
}

/// Runs CREATE TABLE in the load's transaction, with its usual checks.
fn create_table(session: &mut Session, load: &Load, columns: &[(String, SqlType)]) -> Result<()> {
    let name = quote_table(load);
    let columns = columns.iter().map(|(name, ty)| format!("{} {ty}", ident(name))).collect::<Vec<_>>().join(", ");
    match parser::parse(&format!("CREATE TABLE {name} ({columns})"))?.first().map(|statement| &statement.body) {
        Some(Body::CreateTable(create)) => table::create(session, create).map(drop),
        _ => Err(Error::internal("the definition of an uploaded table is not CREATE TABLE")),
    }
}

impl Session {
    /// Loads a file into a table, as a transaction of its own; how many rows.
    ///
    /// # Errors
    /// 42P01, 42501, 42703 for a column that the table has not; 22P04 and those of the types for what the file holds; those
    /// of a write.
    #[boxed]
    pub async fn load(&mut self, load: Load) -> Result<u64> {
        match self.execute_load(load).await? {
            Answer::Done { tag } => {
                self.count_statement(&tag);
                let rows = tag.rsplit(' ').next().and_then(|n| n.parse().ok());
                rows.ok_or_else(|| Error::new(SqlState::INTERNAL_ERROR, "a load answered no number"))
            }
            _ => {
                Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "this route does not take the parameter \"preview\""))
            }
        }
    }

    /// Returns the columns that a new table would get from the file, and its first rows. Nothing is stored.
    ///
    /// # Errors
    /// 22P04 and those of the types for what the file holds.
    #[boxed]
    pub async fn preview_load(&mut self, mut load: Load) -> Result<(Arc<[Column]>, Option<RecordBatch>)> {
        load.options.push(("preview".to_string(), "true".to_string()));
        match self.execute_load(load).await? {
            Answer::Rows { columns, mut rows, .. } => Ok((columns, rows.try_next().await?)),
            _ => Err(Error::internal("a preview returned no rows")),
        }
    }

    async fn execute_load(&mut self, load: Load) -> Result<Answer> {
        let text = format!("PUT {}", load.table.join("."));
        let statement = parser::Statement {
            source: Arc::from(text.as_str()),
            text,
            offset: 0,
            before: String::new(),
            body: Body::Load(Box::new(load)),
            plans: parser::plan_slot::PlanSlot::default(),
            shape: Default::default(),
            long_names: Vec::new(),
        };
        let prepared = crate::session::Prepared {
            lookup: None,
            shared: None,
            statement: Arc::new(statement),
            parameters: vec![],
            columns: None,
            point: Default::default(),
        };
        self.execute(&prepared, vec![]).await.inspect_err(|error| self.count_error(error))
    }
}
