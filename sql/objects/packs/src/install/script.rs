//! Renders the script of a pack.
//!
//! In a script, `[[English|中文]]` is a text in both languages. The rest is a minijinja template, whose variables are SQL that
//! is already quoted. No variable that a user controls may stand between dollar quotes.

use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior};
use serde_json::json;
use sightline_context::catalog::objects::schema_name;
use sightline_context::catalog::split_name;
use sightline_context::object::find;
use sightline_context::query::QueryContext;
use sightline_syntax::parser::object::{literal, written};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result};
use sightline_types::object_kind::ObjectKind;

use super::arguments::{Arguments, Sample};
use super::binding::Bindings;
use crate::generate::SECOND;
use crate::locale::Locale;

const SCHEMA_COMMENT: &str = "COMMENT ON SCHEMA {{ schema }} IS {{ description }};\n";
const GENERATOR: &str = include_str!("../scripts/generator.sql");
/// About how many rows one run writes while the generator catches up.
const BATCH_ROWS: f64 = 50_000.0;

pub(super) fn render_script(ctx: &QueryContext, arguments: &Arguments, bindings: &Bindings) -> Result<String> {
    let (pack, locale) = (arguments.pack, arguments.locale.unwrap_or_default());
    let tables = pack.data.as_ref().map_or("", |data| data.script);
    let generator = if arguments.sample.is_some() { GENERATOR } else { "" };
    let source = translate_script(&[SCHEMA_COMMENT, tables, generator, pack.objects].concat(), locale);
    let channel = arguments.channel.as_deref().map(|name| qualify_channel(ctx, name)).transpose()?;
    let sample = arguments.sample.as_ref();
    let variables = json!({
        "pack": literal(pack.name),
        "schema": ident(arguments.schema()),
        "description": literal(locale.choose(pack.description)),
        "channel": channel.as_deref().map_or_else(|| "NULL".to_string(), literal),
        "notify": channel.map(|name| format!("NOTIFY {name}")).unwrap_or_default(),
        "bound": Vec::from_iter(arguments.tables.keys()),
        "absent": bindings.list_absent_columns(),
        "has_sample": sample.is_some(),
        "is_running": sample.is_some_and(|sample| sample.is_running),
        "history": sample.map(|sample| write_interval(sample.history_us / SECOND)),
        "batch_length": sample.map(|sample| write_interval((60.0 * BATCH_ROWS / sample.rate) as i64)),
        "period": "(SELECT batch_start FROM generator_state), (SELECT batch_end FROM generator_state)",
        "options": sample.map(|sample| write_options(sample, locale)),
    });
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    let rendered = environment.render_str(&source, Serde(&variables));
    rendered.map_err(|error| Error::internal(format!("the script of pack {} is invalid: {error}", pack.name)))
}

fn translate_script(script: &str, locale: Locale) -> String {
    let mut pieces = script.split("[[");
    let mut translated = pieces.next().unwrap_or_default().to_string();
    for piece in pieces {
        let (texts, rest) = piece.split_once("]]").expect("each text of a script is closed");
        translated.extend([locale.choose(texts.split_once('|').expect("each text has two languages")), rest]);
    }
    translated
}

fn qualify_channel(ctx: &QueryContext, name: &str) -> Result<String> {
    let channel = find(ctx, ObjectKind::Channel, &split_name(name)?)?;
    Ok(written(&[schema_name(ctx, channel.schema.0).unwrap_or_default().to_string(), channel.name.clone()]))
}

fn write_interval(seconds: i64) -> String {
    format!("interval '{seconds} seconds'")
}

/// The last arguments of `sys.generate`.
fn write_options(sample: &Sample, locale: Locale) -> String {
    format!("rate => {}, seed => {}, locale => '{}'", sample.rate, sample.seed, locale.code())
}
