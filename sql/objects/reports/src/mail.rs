//! `EXECUTE CHANNEL mail WITH (report = 'monthly.pdf, monthly.xlsx')`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use datafusion::logical_expr::lit;
use sightline_channels::address::find_public_url;
use sightline_channels::outbox::files::{MailFile, MailOrder, StoredReports};
use sightline_context::answer::Notice;
use sightline_context::catalog::rows::Value;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_context::settings::Settings;
use sightline_session::chart::token::Terms;
use sightline_session::session::Session;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;

use crate::address::Address;
use crate::format::{Format, ReportFile};
use crate::job::{Job, run_on_thread};
use crate::render::Rendering;
use crate::runs::{self, NewRun, RETENTION_DAYS};
use crate::words::Language;

const FILES_MAX: usize = 10;
/// Files beyond this many bytes in one mail become links.
const ATTACHED_BYTES_MAX: usize = 10_000_000;
/// All files of a mail are one entry of the log.
const STORED_BYTES_MAX: usize = 64 << 20;

struct Rendered {
    file: ReportFile,
    title: String,
    description: String,
    language: Language,
    parameters: Value,
}

pub(crate) async fn store_reports(session: &mut Session, order: MailOrder<'_>) -> Result<StoredReports> {
    if order.channel.of_type() != "email" {
        return Err(Error::unsupported(format!("channel \"{}\" cannot carry a report", order.channel.def.name))
            .hint("Use one of type email, or put the result of report_url() into the message."));
    }
    let files = order.reports.split(',').map(str::trim).filter(|file| !file.is_empty());
    let addresses = Vec::from_iter(files.map(|file| Address::parse(file, Format::Pdf)));
    if !(1..=FILES_MAX).contains(&addresses.len()) {
        let message = format!("option \"report\" takes from 1 to {FILES_MAX} files, such as 'monthly.pdf'");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    session.writable()?;
    // All files show the same snapshot.
    let ctx = session.context()?;
    let (mut stored, mut attached_bytes, mut stored_bytes) = (StoredReports::default(), 0, 0);
    for address in addresses {
        let (report, started) = (address.load_report(&ctx)?.def, Instant::now());
        let Rendered { file, title, description, language, parameters } = render_file(&ctx, &address).await?;
        let duration_ms = started.elapsed().as_secs_f64() * 1000.0;
        stored_bytes += file.bytes.len();
        if stored_bytes > STORED_BYTES_MAX {
            let message = format!("the reports of one mail can have at most {} MB", STORED_BYTES_MAX >> 20);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
                .hint("Put the result of report_url() into the message instead."));
        }
        let id = uuid::Uuid::new_v4().simple().to_string();
        let is_attached = attached_bytes + file.bytes.len() <= ATTACHED_BYTES_MAX;
        if is_attached {
            attached_bytes += file.bytes.len();
            stored.runs.push(id.clone());
        } else {
            stored.links.push(describe_link(&ctx, &address.of_run(&id), &file, language)?);
        }
        if stored.title.is_empty() {
            (stored.title, stored.summary) = (title, description);
        }
        for warning in &file.warnings {
            session.notice(Notice::warning(SqlState::new("01000"), format!("{}: {warning}", file.name)));
        }
        let (channel, notification_id) = (order.channel.def.name.as_str(), order.notification_id);
        let new = NewRun {
            id: &id,
            report: &report,
            file: &file,
            parameters,
            duration_ms,
            channel,
            notification_id,
            is_attached,
        };
        let ops = runs::build_store_ops(&*session.write_context()?, new)?;
        session.apply(order.allowed, ops)?;
    }
    Ok(stored)
}

async fn render_file(ctx: &Arc<QueryContext>, address: &Address) -> Result<Rendered> {
    let (report, options) = (address.load_report(ctx)?, address.parse_options()?);
    if options.run.is_some() {
        return Err(Error::unsupported("a stored run cannot be mailed again"));
    }
    // As over HTTP, whoever sends the mail.
    let mut settings = Settings::clone(&ctx.settings);
    settings.set("TimeZone", Some(&[address.find_zone().unwrap_or(&report.def.time_zone).to_string()]))?;
    let ctx = Arc::new(QueryContext { settings: Arc::new(settings), ..ctx.with_snapshot(ctx.snapshot.clone(), None) });
    run_on_thread(move || {
        let rendering = Rendering::start(ctx, report, &options)?;
        let parameters = BTreeMap::from_iter(rendering.arguments.iter().map(|given| (&given.name, &given.text)));
        Ok(Rendered {
            file: rendering.write_file(&options)?,
            title: rendering.title().to_string(),
            description: rendering.describe(),
            language: rendering.job.language,
            parameters: Value::json(&parameters),
        })
    })
    .await
}

fn describe_link(ctx: &QueryContext, address: &Address, file: &ReportFile, language: Language) -> Result<String> {
    let (name, megabytes) = (&file.name, file.bytes.len() as f64 / 1e6);
    let refuse = |hint| {
        let message = format!("{name} has {megabytes:.1} MB, and a mail can attach at most 10 MB");
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint(hint)
    };
    // A link with claims could not read the stored run.
    if !ctx.login().claims.is_empty() {
        return Err(refuse("Download the report in the console."));
    }
    let base = find_public_url(&ctx.database)
        .ok_or_else(|| refuse("Set public_url, and the mail will have a link instead."))?;
    let lifetime = format!("{RETENTION_DAYS} days");
    let terms = Terms { lifetime: Some(&lifetime), ..Terms::default() };
    let link = format!("{}{}", base.as_str().trim_end_matches('/'), address.sign(ctx, &terms)?);
    Ok(language.pick(
        format!("{name} ({megabytes:.1} MB) is too large to attach. Download it within {RETENTION_DAYS} days:\n{link}"),
        format!("{name}（{megabytes:.1} MB）过大，未作为附件发送。请在 {RETENTION_DAYS} 天内下载：\n{link}"),
    ))
}

pub(crate) async fn load_files(database: &Arc<Database>, tenant: TenantId, ids: &[String]) -> Result<Vec<MailFile>> {
    let owner = database.engine.meta().tenant(tenant).map(|def| def.owner);
    let owner = owner.ok_or_else(|| Error::new(SqlState::INVALID_CATALOG_NAME, "the database no longer exists"))?;
    let mut session = Session::open_internal(database, tenant, owner, Vec::new())?;
    let (ctx, ids) = (session.context()?, ids.to_vec());
    run_on_thread(move || {
        let job = Job::new(ctx, Language::English);
        let load = |id: &String| {
            let ReportFile { name, format, bytes, .. } = runs::fetch_run(&job, id, lit(true))?;
            Ok(MailFile { name, mime: format.mime().to_string(), bytes })
        };
        ids.iter().map(load).collect()
    })
    .await
}
