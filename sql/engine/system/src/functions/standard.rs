//! The functions of `information_schema`, by which clients find out lengths and precisions of types from OID and modifier, and
//! `nameconcatoid`, which tells its routines apart.

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_syntax::parser::NAME_BYTES_MAX;
use sightline_types::error::Result;
use sightline_types::ids::IndexId;

use super::{Arg, Function, returns};

const TYPE: &[Arg] = &[Arg::Oid, Arg::Int];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("_pg_char_max_length", TYPE, returns::int4, |_, a| Ok(of(a, max_length))),
    Function::new("_pg_char_octet_length", TYPE, returns::int4, |_, a| Ok(of(a, octet_length))),
    Function::new("_pg_numeric_precision", TYPE, returns::int4, |_, a| Ok(of(a, precision))),
    Function::new("_pg_numeric_precision_radix", TYPE, returns::int4, |_, a| Ok(of(a, radix))),
    Function::new("_pg_numeric_scale", TYPE, returns::int4, |_, a| Ok(of(a, scale))),
    Function::new("_pg_datetime_precision", TYPE, returns::int4, |_, a| Ok(of(a, datetime_precision))),
    Function::new("_pg_index_position", &[Arg::Oid, Arg::Int], returns::int4, index_position),
    Function::new("nameconcatoid", &[Arg::Text, Arg::Oid], returns::name, name_with_oid),
];

fn of(args: &[Value], answer: fn(u32, Option<i64>) -> Option<i64>) -> Value {
    let (Some(oid), Some(modifier)) = (args[0].oid(), args[1].int()) else { return Value::Null };
    answer(oid, (modifier >= 0).then_some(modifier)).into()
}

fn max_length(oid: u32, modifier: Option<i64>) -> Option<i64> {
    match oid {
        1042 | 1043 => modifier.map(|m| m - 4),
        1560 | 1562 => modifier,
        _ => None,
    }
}

fn octet_length(oid: u32, modifier: Option<i64>) -> Option<i64> {
    match oid {
        25 | 1042 | 1043 => Some(modifier.map_or(1 << 30, |m| (m - 4) * 4)),
        _ => None,
    }
}

fn precision(oid: u32, modifier: Option<i64>) -> Option<i64> {
    match oid {
        21 => Some(16),
        23 => Some(32),
        20 => Some(64),
        700 => Some(24),
        701 => Some(53),
        1700 => modifier.map(|m| ((m - 4) >> 16) & 0xffff),
        _ => None,
    }
}

fn radix(oid: u32, _: Option<i64>) -> Option<i64> {
    match oid {
        20 | 21 | 23 | 700 | 701 => Some(2),
        1700 => Some(10),
        _ => None,
    }
}

fn scale(oid: u32, modifier: Option<i64>) -> Option<i64> {
    match oid {
        20 | 21 | 23 => Some(0),
        1700 => modifier.map(|m| (m - 4) & 0xffff),
        _ => None,
    }
}

fn datetime_precision(oid: u32, modifier: Option<i64>) -> Option<i64> {
    match oid {
        1082 => Some(0),
        1083 | 1114 | 1184 | 1266 => Some(modifier.unwrap_or(6)),
        1186 => Some(modifier.map(|m| m & 0xffff).filter(|m| *m != 0xffff).unwrap_or(6)),
        _ => None,
    }
}

/// Which column of the index it is that has this number in its table.
fn index_position(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let found = args[0].oid().and_then(|oid| ctx.snapshot.catalog.index(IndexId(oid)));
    let Some((_, index)) = found else { return Ok(Value::Null) };
    let at = index.columns.iter().position(|c| c.column().is_some_and(|id| Some(i64::from(id.0)) == args[1].int()));
    Ok(at.and_then(|n| i64::try_from(n + 1).ok()).into())
}

fn name_with_oid(_: &QueryContext, args: &[Value]) -> Result<Value> {
    let (Some(name), Some(oid)) = (args[0].text(), args[1].oid()) else { return Ok(Value::Null) };
    let behind = format!("_{oid}");
    let end = name.floor_char_boundary(NAME_BYTES_MAX - behind.len());
    Ok(format!("{}{behind}", &name[..end]).into())
}
