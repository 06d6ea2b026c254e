//! What single bytes of an input choose. Lists grow at their ends only, so that kept inputs keep their meaning.

use std::sync::{Arc, LazyLock};

use sightline_sql::codec::{Format, Style};
use sightline_storage::types::{CompositeType, EnumType, SqlType, TypeName};

/// The letter `a` chooses the first, `b` the second …, and what is beyond the list the first.
pub(super) fn chosen<T>(list: &[T], letter: u8) -> &T {
    list.get(usize::from(letter.wrapping_sub(b'a'))).unwrap_or(&list[0])
}

/// A type; a capital letter chooses the array of it.
pub(super) fn sql_type(letter: u8) -> SqlType {
    static TYPES: LazyLock<Vec<SqlType>> = LazyLock::new(types);
    let ty = chosen(&TYPES, letter.to_ascii_lowercase()).clone();
    if letter.is_ascii_uppercase() { SqlType::Array(Box::new(ty)) } else { ty }
}

fn types() -> Vec<SqlType> {
    let names = "text; boolean; smallint; integer; bigint; real; double precision; numeric; numeric(10,2); numeric(60,20); \
        numeric(5,-2); character varying(5); character(3); bytea; date; time without time zone; timestamp without time zone; \
        timestamp with time zone; interval; uuid; json; jsonb; timestamp(0) with time zone; interval day to second(1)";
    let mut types: Vec<_> = names.split("; ").map(|name| SqlType::parse(name).expect(name)).collect();
    let id = |oid| TypeName { oid, array: oid + 1, schema: "public".into(), name: format!("t{oid}") };
    let labels = vec![(1, "sad".into()), (2, "ok".into())];
    let fields = vec![("a".into(), SqlType::Integer), ("b".into(), SqlType::Array(Box::new(SqlType::Text)))];
    types.push(SqlType::Enum(Arc::new(EnumType { id: id(20_000), labels })));
    types.push(SqlType::Composite(Arc::new(CompositeType { id: id(20_002), fields })));
    types
}

/// The settings of a session.
pub(super) fn style(letter: u8) -> &'static Style {
    static STYLES: LazyLock<[Style; 6]> = LazyLock::new(|| {
        [
            ["UTC", "ISO, MDY", "postgres", "hex", "UTF8"],
            ["America/New_York", "SQL, DMY", "sql_standard", "escape", "UTF8"],
            ["Europe/Berlin", "German, DMY", "iso_8601", "hex", "LATIN1"],
            ["Asia/Shanghai", "Postgres, YMD", "postgres_verbose", "hex", "GB18030"],
            ["AAA-9BBB,M3.2.0,M11.1.0", "ISO, YMD", "postgres", "hex", "SJIS"],
            ["Asia/Seoul", "Postgres, MDY", "postgres", "hex", "EUC_KR"],
        ]
        .map(|settings| {
            let [time_zone, date_style, interval_style, bytea_output, client_encoding] = settings.map(String::from);
            let format =
                Format { time_zone, date_style, interval_style, bytea_output, client_encoding, ..Format::default() };
            Style { now_us: Some(1_700_000_000_000_000), ..Style::new(&format) }
        })
    });
    chosen(&*STYLES, letter)
}
