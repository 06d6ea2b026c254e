//! Renders notifications with minijinja. A missing field is an error, values are escaped according to the FORMAT, and a
//! template's steps and bytes are limited.

mod arithmetic;
pub(crate) mod kind;
mod names;
mod nulls;
mod texts;

use std::collections::HashSet;
use std::io::Write;

use chrono::{DateTime, SecondsFormat};
use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value, escape_formatter};
use serde_json::{Value as Json, json};
use sightline_context::object::Object;
use sightline_storage::catalog::TenantCatalog;
use sightline_syntax::parser::object::Clauses;
use sightline_types::alert::{Event, Severity};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::zone::Tz;

pub use self::names::{find_unknown_operation, list_variables};
use crate::markdown::convert_markdown;
use crate::markup::{Markup, map_row_strings};
use crate::outbox::Notification;

/// The step limit of a template: enough for a few dozen fields of each of 10,000 instances.
const FUEL: u64 = 2_000_000;
const BYTES_MAX: usize = 4 << 20;
/// minijinja's recursion depth grows with the length of an expression and the nesting of a value. Only the used part of
/// the stack takes memory.
const SOURCE_BYTES_MAX: usize = 32 << 10;
const STACK_BYTES: usize = 256 << 20;
/// The default templates. Their first line is the subject.
const ENGLISH: &str = include_str!("templates/en.j2");
const CHINESE: &str = include_str!("templates/zh.j2");

/// A rendered notification.
#[derive(Clone, Debug, Default)]
pub struct Message {
    /// The same in each attempt.
    pub id: String,
    pub subject: String,
    pub body: String,
    /// The format of the body: `text`, `markdown`, `html` or `json`.
    pub format: String,
    /// The body for receivers that accept only plain text.
    pub text: String,
    /// The fields available to templates (docs/channels.md).
    pub fields: Json,
    pub chart: Option<crate::attachment::Attachment>,
}

impl Message {
    /// The plain text and the HTML of a message in Markdown.
    pub fn convert_markdown(&self) -> Option<(String, String)> {
        let (text, body) = (self.format == "markdown").then(|| convert_markdown(&self.text))?;
        Some((text, format!("<!DOCTYPE html>\n<html><body style=\"font-family: sans-serif\">{body}</body></html>")))
    }
}

/// Checks that a template parses.
///
/// # Errors
/// 42601, 54000.
pub fn check(source: &str) -> Result<()> {
    if source.len() > SOURCE_BYTES_MAX {
        return Err(Error::new(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            format!("a template may have {SOURCE_BYTES_MAX} bytes at most"),
        ));
    }
    let read = with_deep_stack(|| Environment::new().template_from_named_str("template", source).map(drop))?;
    read.map_err(|e| Error::new(SqlState::SYNTAX_ERROR, format!("invalid template: {e}")))
}

/// Renders a template with these fields.
///
/// # Errors
/// 22023 for any rendering error.
pub fn render(source: &str, format: &str, fields: &Json) -> Result<String> {
    with_deep_stack(|| rendered(source, format, fields, None))?
}

/// Renders the subject and the body of a template for each set of fields. NULL prints as nothing, except in JSON.
/// Blocks while the templates run.
///
/// # Errors
/// XX000 if no thread can be spawned. Each message can fail separately with 22023.
pub fn render_batch(channel_type: &str, all: &[(&Clauses, Json)]) -> Result<Vec<Result<(String, String)>>> {
    let render_one = |(template, fields): &(&Clauses, Json)| {
        let format = template.format.as_deref().unwrap_or("text");
        let markup = Markup::of(channel_type, format);
        let convert = if format == "json" { keep_nulls } else { nulls::blank_nulls };
        let subject = render_as(
            template.subject.as_deref().unwrap_or_default(),
            "text",
            fields,
            Markup::outside_body(markup),
            nulls::blank_nulls,
        )?;
        let body = render_as(template.body.as_deref().unwrap_or_default(), format, fields, markup, convert)?;
        Ok((subject.replace(['\r', '\n'], " "), body))
    };
    with_deep_stack(|| all.iter().map(render_one).collect())
}

/// As [`render`] for plain text, with the filters and the formatter that `configure` adds.
///
/// # Errors
/// 22023 for any rendering error.
pub fn render_with(source: &str, fields: &Json, configure: impl FnOnce(&mut Environment<'_>) + Send) -> Result<String> {
    with_deep_stack(|| {
        let mut environment = create_environment();
        configure(&mut environment);
        run_template(environment, source, "text", keep_nulls(fields))
    })?
}

fn with_deep_stack<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work);
        let thread = thread.map_err(|e| Error::internal("there is no thread for a template").source(e))?;
        thread.join().map_err(|_| Error::internal("the template fails"))
    })
}

/// Escapes everything that a template prints, except what its author wrote: the template's string literals, the
/// annotations, the message, and values marked `safe`.
fn escape_output(environment: &mut Environment<'_>, source: &str, fields: &Json, markup: Markup) {
    let mut from_rows = HashSet::new();
    map_row_strings(&mut fields.clone(), &mut |text| _ = from_rows.insert(std::mem::take(text)));
    let authored =
        fields["annotations"].as_object().into_iter().flat_map(|all| all.values()).chain([&fields["message"]]);
    let authored = authored.filter_map(|text| text.as_str().map(str::to_string)).collect::<HashSet<_>>();
    let source = source.to_string();
    environment.set_formatter(move |out, state, value| {
        let text = value.to_string();
        let escaped = markup.escape(&text);
        let is_authored = || {
            authored.contains(&text)
                || [format!("'{text}'"), format!("\"{text}\"")].iter().any(|literal| source.contains(literal))
        };
        if escaped == text || value.is_safe() || (!from_rows.contains(&text) && is_authored()) {
            return escape_formatter(out, state, value);
        }
        Ok(out.write_str(&escaped)?)
    });
}

fn rendered(source: &str, format: &str, fields: &Json, markup: Option<Markup>) -> Result<String> {
    render_as(source, format, fields, markup, keep_nulls)
}

fn keep_nulls(fields: &Json) -> Value {
    Serde(fields).into()
}

fn render_as(
    source: &str,
    format: &str,
    fields: &Json,
    markup: Option<Markup>,
    convert: fn(&Json) -> Value,
) -> Result<String> {
    let mut environment = create_environment();
    let mut escaped_fields = None;
    match markup {
        // `tojson` would bypass the formatter.
        Some(markup) if format == "json" => {
            map_row_strings(escaped_fields.insert(fields.clone()), &mut |text| *text = markup.escape(text));
        }
        Some(markup) => escape_output(&mut environment, source, fields, markup),
        None => {}
    }
    run_template(environment, source, format, convert(escaped_fields.as_ref().unwrap_or(fields)))
}

fn create_environment() -> Environment<'static> {
    let mut environment = Environment::new();
    // A namespace is the only mutable value. It could be made to contain itself, and printing it would never end.
    environment.remove_global("namespace");
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_fuel(Some(FUEL));
    nulls::add_null_rules(&mut environment);
    texts::add_text_rules(&mut environment);
    environment
}

fn run_template(environment: Environment<'_>, source: &str, format: &str, fields: Value) -> Result<String> {
    let source = arithmetic::guard_arithmetic(source);
    let source = nulls::guard_comparisons(&source);
    let source = texts::guard_texts(&source);
    // Rebound, so that it need not outlive the source.
    let mut environment = environment;
    let format = format.to_string();
    environment.set_auto_escape_callback(move |_| match format.as_str() {
        "html" => AutoEscape::Html,
        "json" => AutoEscape::Json,
        _ => AutoEscape::None,
    });
    let mut out = Bounded(Vec::new());
    let template = environment.template_from_named_str("template", &source);
    let rendered = template.and_then(|template| template.render_captured_to(fields, &mut out).map(drop));
    rendered.map_err(|e| Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("the template fails: {e}")))?;
    Ok(String::from_utf8_lossy(&out.0).into_owned())
}

/// The inputs for rendering a notification, kept so that it can be rendered again in a shorter form.
#[derive(Clone, Debug, Default)]
pub struct Wording {
    fields: Json,
    chinese: bool,
    channel_type: String,
    subject: Option<String>,
    template: Clauses,
}

/// How much of a notification a message shows.
#[derive(Clone, Copy, Debug)]
pub struct Excerpt {
    pub instances: usize,
    /// Longer values of rows are cut to this many characters.
    pub value_chars: usize,
}

impl Excerpt {
    pub const ALL: Excerpt = Excerpt { instances: usize::MAX, value_chars: usize::MAX };
}

impl Wording {
    pub(crate) fn new(
        catalog: &TenantCatalog,
        channel: &Object,
        database: &str,
        notification: &Notification,
        url: Option<String>,
    ) -> Result<Wording> {
        let locale = channel.option("locale").unwrap_or_default();
        let template = notification.template.map(|oid| in_locale(catalog, oid, locale)).transpose()?.flatten();
        Ok(Wording {
            fields: fields(database, notification, url),
            chinese: language(locale) == "zh",
            channel_type: channel.of_type().to_string(),
            subject: notification.subject.clone(),
            template: template.map(|template| template.clauses).unwrap_or_default(),
        })
    }

    /// Renders the message, with the worst instances first. Blocks while the templates run.
    ///
    /// # Errors
    /// 22023 if a template fails.
    pub fn render(&self, excerpt: Excerpt) -> Result<Message> {
        with_deep_stack(|| self.render_excerpt(excerpt))?
    }

    fn render_excerpt(&self, excerpt: Excerpt) -> Result<Message> {
        let mut fields = self.fields.clone();
        let omitted =
            fields["instances"].as_array_mut().map_or(0, |all| all.drain(excerpt.instances.min(all.len())..).count());
        map_row_strings(&mut fields, &mut |text| {
            if let Some((end, _)) = text.char_indices().nth(excerpt.value_chars) {
                text.replace_range(end.., "…");
            }
        });
        let format = self.template.format.clone().unwrap_or_else(|| "text".to_string());
        let markup = Markup::of(&self.channel_type, &format);
        let usual =
            rendered(if self.chinese { CHINESE } else { ENGLISH }, "text", &fields, Markup::outside_body(markup))?;
        let (subject, text) = usual.split_once('\n').unwrap_or((&usual, ""));
        let own = |source: &Option<String>, format, markup| {
            source.as_ref().map(|source| rendered(source, format, &fields, markup)).transpose()
        };
        let subject = own(&self.template.subject, "text", Markup::outside_body(markup))?
            .or(self.subject.clone())
            .unwrap_or_else(|| subject.to_string());
        let own_body = own(&self.template.body, &format, markup)?;
        let own_text = own_body.as_deref().filter(|_| matches!(format.as_str(), "text" | "markdown"));
        let mut whole = own_text.unwrap_or(text).trim_end().to_string();
        if own_text.is_some() && omitted > 0 {
            whole += &if self.chinese {
                format!("\n……另有 {omitted} 项")
            } else {
                format!("\n… and {omitted} more")
            };
        }
        Ok(Message {
            id: fields["id"].as_str().unwrap_or_default().to_string(),
            subject: subject.replace(['\r', '\n'], " "),
            body: own_body.unwrap_or_else(|| text.to_string()),
            format,
            text: whole,
            fields,
            chart: None,
        })
    }
}

/// Finds the template of that name in this locale, else in its language, else without a locale, else any. `None` if it
/// was dropped along with its alert.
pub fn in_locale(catalog: &TenantCatalog, oid: u32, locale: &str) -> Result<Option<Object>> {
    let Some(named) = catalog.object(ObjectId(oid)) else { return Ok(None) };
    let all = catalog.objects_named(ObjectKind::Template, named.schema, &named.name);
    let far = |own: &str| (!own.eq_ignore_ascii_case(locale), language(own) != language(locale), !own.is_empty());
    all.into_iter()
        .filter(|def| def.owner == named.owner)
        .min_by_key(|def| far(&def.locale))
        .map(Object::load)
        .transpose()
}

pub fn language(locale: &str) -> String {
    locale.split(['-', '_']).next().unwrap_or_default().to_ascii_lowercase()
}

fn fields(database: &str, n: &Notification, url: Option<String>) -> Json {
    let zone = n.zone.parse().unwrap_or(Tz::UTC);
    let time = |us| {
        DateTime::from_timestamp_micros(us).map(|t| t.with_timezone(&zone).to_rfc3339_opts(SecondsFormat::Secs, true))
    };
    // Worst first, because a message may be truncated.
    let mut instances = n.instances.iter().collect::<Vec<_>>();
    instances.sort_by_cached_key(|i| (std::cmp::Reverse(i.severity), json!(i.labels).to_string()));
    let instances = instances.into_iter().map(|instance| {
        let mut fields = json!(instance);
        fields["since"] = time(instance.since).into();
        fields
    });
    json!({
        "id": n.id,
        "database": database,
        "alert": n.name,
        "kind": n.kind(),
        "event": n.event_name(),
        "cause": n.cause,
        "state": if n.event == Some(Event::Resolved) { "resolved" } else { "firing" },
        "severity": n.instances.iter().map(|i| i.severity).max().unwrap_or(Severity::Info),
        "at": time(n.at),
        "since": time(n.instances.iter().map(|i| i.since).min().unwrap_or(n.at)),
        "group": n.group,
        "annotations": n.annotations,
        "message": n.message,
        "url": url,
        "unsubscribe_url": n.addressee.as_ref().and_then(|addressee| addressee.unsubscribe_url.as_ref()),
        "count": n.instances.len(),
        "instances": instances.collect::<Vec<_>>(),
    })
}

struct Bounded(Vec<u8>);

impl Write for Bounded {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        if self.0.len() + bytes.len() > BYTES_MAX {
            Err(std::io::ErrorKind::FileTooLarge.into())
        } else {
            self.0.write(bytes)
        }
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
