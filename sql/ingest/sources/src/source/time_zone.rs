//! The zone in which a source reads times without an offset: its option `time_zone`, or else the reader's, as for COPY.

use arrow::array::StringArray;
use sightline_connectors::chunk::Chunk;
use sightline_connectors::options::OptionSpec;
use sightline_context::query::QueryContext;
use sightline_foreign::convert::build_style;
use sightline_foreign::options::Setting;
use sightline_types::codec::Style;
use sightline_types::codec::datetime::write_timestamp;
use sightline_types::codec::datetime_input::parse_timestamptz;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sightline_types::zone::Zone;

use super::Source;

/// Every type of source has it.
pub(super) const OPTION: OptionSpec = OptionSpec::plain("time_zone");

impl Source {
    /// The style in which its values are read.
    pub(crate) fn build_style(&self, ctx: &QueryContext) -> Result<Style> {
        let zone = match self.options.get(OPTION.name) {
            None => Some(ctx.settings.style().zone),
            // POSIX's notation takes +08:00 and UTC+8 as west of Greenwich.
            Some(Setting::Text(name)) => Zone::of_setting(name).filter(|zone| !matches!(zone, Zone::Posix(_))),
            Some(Setting::Secret(_)) => None,
        };
        let zone = zone.ok_or_else(|| {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid value for option \"time_zone\"")
                .hint("It takes a time zone, such as Asia/Shanghai, or hours east of Greenwich, such as 8.")
        })?;
        Ok(Style { zone, ..build_style(ctx) })
    }
}

/// The instants of Avro, Parquet and `epoch_unit` arrive as text in UTC. A date or timestamp would drop the offset, so they
/// get the local time instead.
pub(super) fn localize_instants(chunk: &mut Chunk, columns: &[(String, SqlType)], style: &Style) {
    let localize = |text: &str| {
        let instant = text.ends_with("+00").then(|| parse_timestamptz(text, style).ok()).flatten();
        instant.map_or_else(
            || text.to_string(),
            |us| {
                let mut local = Vec::new();
                write_timestamp(&mut local, us, true, style);
                String::from_utf8_lossy(&local).into_owned()
            },
        )
    };
    for (texts, (_, ty)) in chunk.columns.iter_mut().zip(columns) {
        if matches!(ty.base(), SqlType::Date | SqlType::Timestamp) {
            *texts = texts.iter().map(|text| text.map(localize)).collect::<StringArray>();
        }
    }
}
