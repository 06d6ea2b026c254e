//! A report as HTTP and mails name it, `monthly.pdf?p_month=2026-11-01`, and `report_url`, which signs such an address.

use arrow::array::AsArray;
use arrow::datatypes::DataType;
use futures::TryStreamExt;
use percent_encoding::percent_decode_str;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_dashboards::record_link;
use sightline_macros::boxed;
use sightline_session::answer::Answer;
use sightline_session::chart::{Request, build_address_name, full_name, token};
use sightline_session::session::Session;
use sightline_syntax::parser::object::{Name, literal, written};
use sightline_syntax::words::ident;
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use url::{Position, Url, form_urlencoded};

use crate::check::list_unread;
use crate::format::{Format, ReportFile, build_file_name};
use crate::render::Options;

const ZONE_ARGUMENTS: [&str; 2] = ["tz", "timezone"];

pub(crate) const FUNCTIONS: &[Function] =
    &[Function::new("report_url", &[Arg::Text; 4], returns::text, |ctx, args| {
        let address = Address::parse(args[0].text().unwrap_or_default(), Format::Html);
        let terms = token::Terms::from_arguments(ctx, &args[1..])?;
        let url = address.sign(ctx, &terms)?;
        Ok(record_link(ctx, &address.build_signed_request(), &terms, url)?.into())
    })
    .required(1)
    .volatile()];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "report_url(report [, valid_for, role, claims])",
    "As `chart_url`, for a [report](reports.md) given as `name.pdf?parameter=value`. Without an extension the format \
     is HTML.",
)]);

/// The last segment of an address, and its query string.
#[derive(Clone, Debug)]
pub struct Address {
    /// `name` or `schema.name`. Its case counts.
    name: String,
    pub format: Format,
    arguments: Vec<(String, String)>,
}

impl Address {
    /// `default` is the format of a file name without an extension.
    pub fn new(file: &str, arguments: Vec<(String, String)>, default: Format) -> Address {
        let split = file.rsplit_once('.').and_then(|(name, extension)| Some((name, Format::parse(extension).ok()?)));
        let (name, format) = split.unwrap_or((file, default));
        Address { name: name.to_string(), format, arguments }
    }

    pub(crate) fn parse(text: &str, default: Format) -> Address {
        let (file, query) = text.split_once('?').unwrap_or((text, ""));
        Address::new(
            &percent_decode_str(file).decode_utf8_lossy(),
            form_urlencoded::parse(query.as_bytes()).into_owned().collect(),
            default,
        )
    }

    /// The address of a stored run of the same report.
    pub(crate) fn of_run(&self, id: &str) -> Address {
        Address { arguments: vec![("run".to_string(), id.to_string())], ..self.clone() }
    }

    /// What a signature of this address is bound to: the report, the format and every argument.
    pub fn build_signed_request(&self) -> Request {
        let mut arguments = self.arguments.clone();
        arguments.push(("format".to_string(), self.format.extension().to_string()));
        // The signature of a picture binds all arguments, and that of a page does not.
        let picture = Request::new(ObjectKind::Report, ".png", Vec::new());
        Request { name: self.name.splitn(2, '.').map(str::to_string).collect(), arguments, ..picture }
    }

    /// The report, if the role may use it.
    pub(crate) fn load_report(&self, ctx: &QueryContext) -> Result<Object> {
        Object::load(&self.build_signed_request().object(ctx)?)
    }

    pub(crate) fn find_zone(&self) -> Option<&str> {
        self.arguments.iter().rfind(|(name, _)| ZONE_ARGUMENTS.contains(&name.as_str())).map(|(_, zone)| zone.as_str())
    }

    /// The arguments of `report()`. An empty value is NULL.
    fn list_call_arguments(&self) -> impl Iterator<Item = (String, Option<String>)> {
        let given = self.arguments.iter().filter(|(name, _)| !ZONE_ARGUMENTS.contains(&name.as_str()));
        let given = given.map(|(name, value)| (name.clone(), Some(value.clone()).filter(|value| !value.is_empty())));
        given.chain([("format".to_string(), Some(self.format.extension().to_string()))])
    }

    pub(crate) fn parse_options(&self) -> Result<Options> {
        Options::parse(self.list_call_arguments())
    }

    /// The path and query of the signed address.
    pub(crate) fn sign(&self, ctx: &QueryContext, terms: &token::Terms) -> Result<String> {
        let (report, options) = (self.load_report(ctx)?, self.parse_options()?);
        if options.run.is_none() {
            report.check_arguments(&Vec::from_iter(options.arguments.iter().map(|(name, _)| name.as_str())))?;
        }
        let unread = list_unread(ctx, &report)?;
        let is_unread = |(name, value): &&(String, Option<String>)| value.is_some() && unread.contains(&name.as_str());
        if let Some((name, _)) = options.arguments.iter().find(is_unread) {
            let message = format!("nothing in report \"{}\" reads parameter \"{name}\"", report.def.name);
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
                .detail("A link that is fixed to it would show all rows.")
                .hint(format!("Filter by {name} in a query or chart, or leave it out of the link.")));
        }
        let qualified = Address { name: build_address_name(ctx, &report.def).join("."), ..self.clone() };
        let signature = token::issue_pass(ctx, Some(&qualified.build_signed_request()), terms)?;
        let mut url = build_url(ctx, &format!("{}.{}", qualified.name, self.format.extension()));
        url.query_pairs_mut().extend_pairs(&self.arguments).append_pair(token::SIGNATURE, &signature);
        Ok(url[Position::BeforePath..].to_string())
    }
}

fn build_url(ctx: &QueryContext, file: &str) -> Url {
    let mut url = Url::parse("http://host/reports").expect("a constant address");
    url.path_segments_mut().expect("it has a host").extend([ctx.identity.tenant_name.as_str(), file]);
    url
}

/// The encoded path of a report, without an extension.
pub(crate) fn build_path(ctx: &QueryContext, name: &Name) -> String {
    build_url(ctx, &name.join(".")).path().to_string()
}

/// Renders a report as a statement of the session, so that it has the limits, quotas and audit events of any query. The session
/// only reads from now on, and has the time zone of the address, or else that in which the report was created.
///
/// # Errors
/// 42704, 42501, 22023, and those of the blocks.
#[boxed]
pub async fn download(session: &mut Session, address: &Address) -> Result<ReportFile> {
    let (def, name) = {
        let ctx = session.context()?;
        let def = address.load_report(&ctx)?.def;
        let name = literal(&written(&full_name(&ctx, &def)));
        (def, name)
    };
    let zone = literal(address.find_zone().unwrap_or(&def.time_zone));
    session.run_simple(&format!("SET default_transaction_read_only = on; SET TIME ZONE {zone}")).await?;
    let arguments = String::from_iter(address.list_call_arguments().map(|(name, value)| {
        format!(", {} => {}", ident(&name), value.as_deref().map_or("NULL".to_string(), literal))
    }));
    let sql = format!("SELECT content, warnings FROM sys.report({name}{arguments})");
    let Some(Answer::Rows { rows, .. }) = session.run_simple(&sql).await?.pop() else {
        return Err(Error::internal("a SELECT returns no rows"));
    };
    let batches = rows.try_collect::<Vec<_>>().await?;
    let row =
        batches.iter().find(|batch| batch.num_rows() > 0).ok_or_else(|| Error::internal("report() has no row"))?;
    let content = arrow::compute::cast(row.column(0), &DataType::BinaryView)?;
    Ok(ReportFile {
        name: build_file_name(&def.name, address.format),
        format: address.format,
        bytes: content.as_binary_view().value(0).to_vec(),
        warnings: crate::runs::list_texts(&Value::of(row.column(1), 0)),
    })
}
