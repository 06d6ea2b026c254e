//! The target `statements`: a query string is split and parsed. An input is that string.

use sightline_types::error::SqlState;

use crate::parser::insert::Heads;
use crate::parser::split::split;
use crate::parser::{Body, parse, plpgsql};

/// Panics if the input shows a fault of ours.
pub(crate) fn check(input: &[u8]) {
    // As the protocol hands it on: UTF-8 without NUL.
    let sql = &String::from_utf8_lossy(input).replace('\0', " ");
    let pieces = split(sql).unwrap_or_default();
    assert!(pieces.is_sorted_by(|a, b| a.end < b.start), "pieces overlap");
    for piece in &pieces {
        let again = split(&sql[piece.clone()]).expect("a piece is complete");
        assert!(matches!(&again[..], [all] if all.len() == piece.len()), "a piece is one statement");
    }
    // INSERTs of plain rows have a way around the parser, which must lead to the same.
    let short_cut = Heads::default().parse(sql).map(|statement| statement.body);
    let statements = match parse(sql) {
        Ok(statements) => statements,
        Err(e) => {
            assert_ne!(e.code(), SqlState::INTERNAL_ERROR, "{e}");
            assert_ne!(e.get_position(), Some(0), "positions count from 1");
            assert!(short_cut.is_none(), "only the short cut takes it: {e}");
            return;
        }
    };
    assert_eq!(statements.len(), pieces.len());
    for (statement, piece) in statements.iter().zip(pieces) {
        assert_eq!(statement.offset, sql[..piece.start].chars().count());
        assert!(!statement.body.command().is_empty());
        statement.shape();
        if let Body::Do { code, .. } = &statement.body {
            assert_ne!(plpgsql::parse(code).err().map(|e| e.code()), Some(SqlState::INTERNAL_ERROR));
        }
        if let Some(Body::Insert(short)) = &short_cut {
            let Body::Insert(long) = &statement.body else { panic!("only the short cut makes an INSERT of it") };
            assert_eq!(short.to_string(), long.to_string());
        }
    }
}
