//! The arguments of `sys.install_pack`, and their checks.

use std::collections::BTreeMap;

use sightline_context::duration::parse_interval;
use sightline_syntax::parser::NAME_BYTES_MAX;
use sightline_syntax::parser::feature::pack::PackCall;
use sightline_types::error::{Error, Result, SqlState};

use crate::build_value_error;
use crate::generate::{DAY, MINUTE, check_rate};
use crate::locale::Locale;
use crate::pack::Pack;

/// The first two may be passed by position.
const PARAMETERS: [&str; 8] = ["name", "channel", "schema", "locale", "history", "rate", "seed", "tables"];
const POSITIONAL: usize = 2;
/// The history is written in one transaction.
const HISTORY_ROWS_MAX: f64 = 10_000_000.0;
const HISTORY_DAYS_MAX: i64 = 3_660;

pub(super) struct Arguments {
    pub(super) pack: &'static Pack,
    schema: Option<String>,
    pub(super) locale: Option<Locale>,
    pub(super) channel: Option<String>,
    /// None unless the call asks for sample data.
    pub(super) sample: Option<Sample>,
    /// The relation that stands for each bound table.
    pub(super) tables: BTreeMap<String, String>,
}

pub(super) struct Sample {
    pub(super) history_us: i64,
    /// Rows per minute.
    pub(super) rate: f64,
    pub(super) seed: i64,
    /// Whether the generator starts at once.
    pub(super) is_running: bool,
}

impl Arguments {
    pub(super) fn parse(call: &PackCall) -> Result<Arguments> {
        let [name, channel, schema, locale, history, rate, seed, tables] = bind_parameters(call)?;
        let pack = Pack::find(name.ok_or_else(|| build_call_error("needs the name of a pack"))?)?;
        // The address of a dashboard splits at a period, and the search path expands $user.
        if schema.is_some_and(|name| name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains(['.', '$'])) {
            return Err(build_value_error(format!(
                "schema must be a name of 1 to {NAME_BYTES_MAX} bytes, without . or $"
            )));
        }
        let (mut sample, mut bound) = (None, BTreeMap::new());
        if let Some(data) = &pack.data {
            sample = Sample::parse(history, rate, seed, data.default_rate)?;
            bound = tables.map_or(Ok(bound), |json| parse_tables(json, pack.name, data.tables))?;
        } else if [history, rate, seed, tables].iter().any(Option::is_some) {
            return Err(build_value_error(format!("pack \"{}\" has no tables and no sample data", pack.name))
                .hint("Omit history, rate, seed and tables."));
        }
        if sample.is_some() && !bound.is_empty() {
            return Err(build_value_error("tables cannot be combined with history or rate")
                .detail("A pack never writes sample data to existing relations."));
        }
        let (schema, channel) = (schema.map(str::to_string), channel.map(str::to_string));
        Ok(Arguments { pack, schema, locale: locale.map(Locale::parse).transpose()?, channel, sample, tables: bound })
    }

    pub(super) fn schema(&self) -> &str {
        self.schema.as_deref().unwrap_or(self.pack.name)
    }

    /// Whether it is the short call of `server`, `cluster` or `security`, which adds alerts to the current schema.
    pub(super) fn wants_only_alerts(&self) -> bool {
        self.pack.data.is_none() && self.schema.is_none() && self.locale.is_none()
    }
}

impl Sample {
    fn parse(
        history: Option<&str>,
        rate: Option<&str>,
        seed: Option<&str>,
        default_rate: f64,
    ) -> Result<Option<Sample>> {
        if history.is_none() && rate.is_none() {
            return seed.map_or(Ok(None), |_| Err(build_value_error("seed needs history or rate")));
        }
        let sample = Sample {
            history_us: history.map_or(Ok(0), parse_history)?,
            rate: check_rate(rate.map_or(Ok(default_rate), |text| parse_number("rate", text))?)?,
            seed: seed.map_or(Ok(0), |text| parse_number("seed", text))?,
            is_running: rate.is_some(),
        };
        let rows = sample.history_us as f64 / MINUTE as f64 * sample.rate;
        if rows > HISTORY_ROWS_MAX {
            let message = format!("the history would have about {rows:.0} rows, and the limit is {HISTORY_ROWS_MAX}");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
                .hint("Shorten history, or lower rate, which is in rows per minute."));
        }
        Ok(Some(sample))
    }
}

fn build_call_error(problem: &str) -> Error {
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("procedure install_pack {problem}"))
        .hint(format!("Its arguments are {}. Pass all but the first two by name.", PARAMETERS.join(", ")))
}

/// Returns the values in the order of [`PARAMETERS`]. NULL counts as omitted.
fn bind_parameters(call: &PackCall) -> Result<[Option<&str>; 8]> {
    let (mut values, mut has_names) = ([None; 8], false);
    for (position, argument) in call.arguments.iter().enumerate() {
        let index = match &argument.name {
            Some(name) => {
                has_names = true;
                let found = PARAMETERS.iter().position(|known| known == name);
                found.ok_or_else(|| build_call_error(&format!("has no argument \"{name}\"")))?
            }
            None if has_names => {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "positional argument cannot follow named argument"));
            }
            None if position < POSITIONAL => position,
            None => return Err(build_call_error("has too many positional arguments")),
        };
        if values[index].replace(argument.value.as_deref()).is_some() {
            return Err(build_call_error(&format!("has the argument \"{}\" more than once", PARAMETERS[index])));
        }
    }
    Ok(values.map(Option::flatten))
}

fn parse_number<T: std::str::FromStr>(name: &str, text: &str) -> Result<T> {
    text.trim()
        .parse()
        .map_err(|_| Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid {name} \"{text}\"")))
}

/// A month counts as 30 days.
fn parse_history(text: &str) -> Result<i64> {
    let interval = parse_interval(text)?;
    let days = i64::from(interval.months) * 30 + i64::from(interval.days);
    let length = days.saturating_mul(DAY).saturating_add(interval.nanoseconds / 1000);
    if !(0..=HISTORY_DAYS_MAX * DAY).contains(&length) {
        return Err(build_value_error(format!("history must be from 0 to {HISTORY_DAYS_MAX} days")));
    }
    Ok(length)
}

fn parse_tables(json: &str, pack: &str, known: &[&str]) -> Result<BTreeMap<String, String>> {
    let tables: BTreeMap<String, String> = serde_json::from_str(json).map_err(|_| {
        build_value_error("tables must be a JSON object of relation names")
            .hint(format!("An example is {{\"{0}\": \"public.my_{0}\"}}.", known[0]))
    })?;
    match tables.keys().find(|table| !known.contains(&table.as_str())) {
        Some(table) => Err(build_value_error(format!("pack \"{pack}\" has no table \"{table}\""))
            .hint(format!("Its tables are {}.", known.join(", ")))),
        None => Ok(tables),
    }
}
