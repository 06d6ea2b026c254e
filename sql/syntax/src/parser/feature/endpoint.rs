//! `CREATE`, `ALTER` and `DROP ENDPOINT`.

use sqlparser::parser::Parser;

use super::Parsed;

pub(super) fn parse_statement(_p: &mut Parser, _text: &str) -> Parsed {
    Ok(None)
}
