//! What tunes PostgreSQL's heap, vacuum and statistics. Dumps and tools say it, so it is checked as there; nothing is kept of it
//! (<https://www.postgresql.org/docs/15/sql-createtable.html#SQL-CREATETABLE-STORAGE-PARAMETERS>).

use sightline_functions::input::parse_text_styled;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::definition::Tuning;
use sightline_types::codec::Style;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

/// The values that a storage parameter takes.
#[derive(Clone, Copy)]
pub(super) enum Takes {
    Boolean,
    BooleanOrAuto,
    Integer(i32, i32),
    /// From 0 to 100.
    Real,
}

/// What a storage parameter takes; none if there is none of this name.
pub(super) fn parameter(name: &str) -> Option<Takes> {
    let toast = name.strip_prefix("toast.");
    Some(match toast.unwrap_or(name) {
        "autovacuum_enabled" | "vacuum_truncate" => Takes::Boolean,
        "vacuum_index_cleanup" => Takes::BooleanOrAuto,
        "autovacuum_vacuum_threshold" => Takes::Integer(0, i32::MAX),
        "autovacuum_vacuum_insert_threshold" | "log_autovacuum_min_duration" => Takes::Integer(-1, i32::MAX),
        "autovacuum_vacuum_scale_factor" | "autovacuum_vacuum_insert_scale_factor" | "autovacuum_vacuum_cost_delay" => {
            Takes::Real
        }
        "autovacuum_vacuum_cost_limit" => Takes::Integer(1, 10_000),
        "autovacuum_freeze_min_age" | "autovacuum_multixact_freeze_min_age" => Takes::Integer(0, 1_000_000_000),
        "autovacuum_freeze_table_age" | "autovacuum_multixact_freeze_table_age" => Takes::Integer(0, 2_000_000_000),
        "autovacuum_freeze_max_age" => Takes::Integer(100_000, 2_000_000_000),
        "autovacuum_multixact_freeze_max_age" => Takes::Integer(10_000, 2_000_000_000),
        _ if toast.is_some() => return None,
        "fillfactor" => Takes::Integer(10, 100),
        "toast_tuple_target" => Takes::Integer(128, 8160),
        "parallel_workers" => Takes::Integer(0, 1024),
        "autovacuum_analyze_threshold" => Takes::Integer(0, i32::MAX),
        "autovacuum_analyze_scale_factor" => Takes::Real,
        "user_catalog_table" => Takes::Boolean,
        _ => return None,
    })
}

impl Takes {
    /// # Errors
    /// 22023 for another value.
    pub(crate) fn check(self, name: &str, value: &str) -> Result<()> {
        let name = name.trim_start_matches("toast.");
        let wrong = |kind| invalid(format!("invalid value for {kind} option \"{name}\": {value}"));
        let boolean =
            |kind| parse_text_styled(&SqlType::Boolean, value, &Style::default()).map(drop).map_err(|_| wrong(kind));
        let number = |kind| value.trim().parse::<f64>().map_err(|_| wrong(kind));
        let (number, least, most, digits) = match self {
            Takes::BooleanOrAuto if value.eq_ignore_ascii_case("auto") => return Ok(()),
            Takes::BooleanOrAuto => return boolean("enum"),
            Takes::Boolean => return boolean("boolean"),
            Takes::Integer(least, most) => (number("integer")?.round(), f64::from(least), f64::from(most), 0),
            Takes::Real => (number("floating point")?, 0.0, 100.0, 6),
        };
        if (least..=most).contains(&number) {
            return Ok(());
        }
        let detail = format!("Valid values are between \"{least:.digits$}\" and \"{most:.digits$}\".");
        Err(invalid(format!("value {value} out of bounds for option \"{name}\"")).detail(detail))
    }
}

/// ALTER COLUMN … SET STORAGE, STATISTICS or COMPRESSION.
///
/// # Errors
/// 42703, 22023; 0A000 for what a type of a fixed length has not.
pub(super) fn column(table: &TableDef, name: &str, tuning: &Tuning) -> Result<()> {
    let Some(column) = table.column(name) else {
        let text = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
        return Err(Error::new(SqlState::UNDEFINED_COLUMN, text));
    };
    let varying = |or: &str| match column.ty.typlen() {
        -1 => Ok(()),
        _ => Err(Error::unsupported(format!("column data type {} {or}", column.ty))),
    };
    match tuning {
        Tuning::Statistics(target @ ..-1) => Err(invalid(format!("statistics target {target} is too low"))),
        Tuning::Statistics(_) => Ok(()),
        Tuning::Collation(_) => Err(Error::internal("COLLATE was not applied with its type")),
        Tuning::Storage(kind) => match kind.as_str() {
            "plain" => Ok(()),
            "external" | "extended" | "main" => varying("can only have storage PLAIN"),
            _ => Err(invalid(format!("invalid storage type \"{kind}\""))),
        },
        Tuning::Compression(method) => match method.as_str() {
            "default" => Ok(()),
            "pglz" | "lz4" => varying("does not support compression"),
            _ => Err(invalid(format!("invalid compression method \"{method}\""))),
        },
    }
}

fn invalid(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
