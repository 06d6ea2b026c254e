//! Which operator class a column of an index has; `pg_opclass` itself is a [`fixed`] relation.

use std::sync::LazyLock;

use sightline_context::catalog::fixed;
use sightline_types::sql_type::SqlType;

struct Class {
    oid: u32,
    method: u32,
    name: &'static str,
    takes: u32,
    default: bool,
}

static CLASSES: LazyLock<Vec<Class>> = LazyLock::new(|| {
    let parsed = fixed::lines("pg_opclass").map(|fields| {
        let fields = fields.collect::<Vec<_>>();
        let number = |at: usize| fields.get(at)?.parse::<u32>().ok();
        let (name, default) = (fields.get(2).copied()?, fields.get(5).copied()?);
        Some(Class { oid: number(0)?, method: number(1)?, name, takes: number(4)?, default: default == "true" })
    });
    parsed.collect::<Option<Vec<_>>>().expect("the file of the operator classes is checked by a test")
});

/// `pg_type.oid` of `anyarray`, `anyenum` and `record`.
const ANYARRAY: u32 = 2277;
const ANYENUM: u32 = 3500;
const RECORD: u32 = 2249;

/// `pg_opclass.oid` of the class that a column of this type has in an index of this access method (`pg_am.oid`): the one named,
/// or else the type's default.
pub fn of(method: u32, ty: &SqlType, named: Option<&str>) -> u32 {
    let takes = match ty.base() {
        SqlType::Array(_) => ANYARRAY,
        SqlType::Enum(_) => ANYENUM,
        SqlType::Composite(_) => RECORD,
        SqlType::Varchar(_) => SqlType::Text.oid(),
        other => other.oid(),
    };
    let named = named.map(|name| name.strip_prefix("pg_catalog.").unwrap_or(name));
    let wanted = |c: &&Class| match named {
        Some(name) => c.name == name,
        None => c.default && c.takes == takes,
    };
    CLASSES.iter().filter(|c| c.method == method).find(wanted).map_or(0, |c| c.oid)
}
