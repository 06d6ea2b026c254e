//! `CREATE`, `ALTER` and `DROP SOURCE`.

use sqlparser::parser::Parser;

use super::Parsed;

pub(super) fn parse_statement(_p: &mut Parser, _text: &str) -> Parsed {
    Ok(None)
}
