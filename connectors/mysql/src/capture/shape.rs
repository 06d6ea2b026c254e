//! A column's type in one form for statements and the catalog, and which changes of it preserve all values.

use super::statements::remove_groups;
use crate::catalog::Column;
use crate::tokens::{Token, split_tokens};

/// Each from the narrowest to the widest.
const INTEGERS: &[&str] = &["tinyint", "smallint", "mediumint", "int", "bigint"];
const TEXTS: &[&str] = &["tinytext", "text", "mediumtext", "longtext"];
const BLOBS: &[&str] = &["tinyblob", "blob", "mediumblob", "longblob"];

#[derive(PartialEq)]
pub(super) struct Shape {
    name: String,
    /// The length, or the precision and scale. An integer's display width is omitted.
    sizes: Vec<u64>,
    is_unsigned: bool,
    labels: Vec<String>,
    /// Empty unless the column has text.
    character_set: String,
}

impl Shape {
    pub(super) fn describe(column: &Column) -> Option<Shape> {
        Shape::parse(&split_tokens(&column.full_type), &column.character_set)
    }

    /// The tokens are a column's definition after its name. A type that is misread differs from the catalog's.
    pub(super) fn parse(tokens: &[Token], default_character_set: &str) -> Option<Shape> {
        let (name, rest) = match tokens {
            [_, second, rest @ ..] if second.is("VARYING") => ("varchar".to_string(), rest),
            [_, second, rest @ ..] if second.is("PRECISION") => ("double".to_string(), rest),
            [Token::Word(first), rest @ ..] => (first.to_lowercase(), rest),
            _ => return None,
        };
        let name = match name.as_str() {
            "bool" | "boolean" => "tinyint",
            "integer" => "int",
            "numeric" | "dec" | "fixed" => "decimal",
            "real" => "double",
            "character" => "char",
            "geometrycollection" => "geomcollection",
            other => other,
        };
        let (mut sizes, mut labels) = (Vec::<u64>::new(), Vec::new());
        if let [Token::Symbol('('), arguments @ ..] = rest {
            for argument in arguments.iter().take_while(|token| **token != Token::Symbol(')')) {
                match argument {
                    Token::Text(label) => labels.push(label.clone()),
                    Token::Symbol(',') => {}
                    other => sizes.push(other.get_text()?.parse::<u32>().ok()?.into()),
                }
            }
        }
        match (name, &sizes[..]) {
            _ if name == "year" || INTEGERS.contains(&name) => sizes.clear(),
            ("decimal", []) => sizes = vec![10, 0],
            ("decimal", [_]) | ("time" | "datetime" | "timestamp", []) => sizes.push(0),
            ("char" | "binary" | "bit", []) => sizes.push(1),
            _ => {}
        }
        let attributes = remove_groups(rest, |_| true);
        let has_text = TEXTS.contains(&name) || matches!(name, "char" | "varchar" | "enum" | "set");
        let character_set =
            find_character_set(&attributes).unwrap_or_else(|| name_character_set(default_character_set));
        Some(Shape {
            name: name.to_string(),
            sizes,
            is_unsigned: attributes.iter().any(|token| token.is_any(&["UNSIGNED", "ZEROFILL"])),
            labels,
            character_set: if has_text { character_set } else { String::new() },
        })
    }

    /// Whether a statement with this type makes a column of the `stored` one.
    pub(super) fn is_stored_as(&self, stored: &Shape) -> bool {
        // MariaDB has no type of its own for JSON.
        self == stored || (self.name == "json" && stored.name == "longtext" && stored.character_set == "utf8mb4")
    }

    /// Whether each value of `old` is the same in this type.
    pub(super) fn holds(&self, old: &Shape) -> bool {
        let rank = |family: &[&str], shape: &Shape| family.iter().position(|name| *name == shape.name);
        if self.character_set != old.character_set || (self.is_unsigned && !old.is_unsigned) {
            return false;
        }
        for family in [INTEGERS, TEXTS, BLOBS] {
            if let (Some(from), Some(to)) = (rank(family, old), rank(family, self)) {
                return to >= from + usize::from(old.is_unsigned != self.is_unsigned);
            }
        }
        match (old.name.as_str(), &old.sizes[..], &self.sizes[..]) {
            // The limit of a text counts bytes, of which a character has at most four.
            ("varchar", [length], []) => rank(TEXTS, self).is_some_and(|to| *length < 1_u64 << (8 * to + 6)),
            _ if self.name != old.name => false,
            ("decimal", [digits, scale], [new_digits, new_scale]) => {
                new_scale >= scale && new_digits + scale >= digits + new_scale
            }
            ("char" | "varchar" | "varbinary" | "time" | "datetime" | "timestamp", [from], [to]) => to >= from,
            ("enum" | "set", ..) => self.labels.starts_with(&old.labels),
            _ => self == old,
        }
    }
}

/// Finds the character set that the options of a table or column name, directly or by a collation.
pub(super) fn find_character_set(options: &[Token]) -> Option<String> {
    let find_after = |is_keyword: &dyn Fn(&[Token]) -> bool| {
        let start = (1..options.len()).find(|end| is_keyword(&options[..*end]))?;
        options[start..].iter().find_map(Token::get_text).map(name_character_set)
    };
    let names_set = |before: &[Token]| match before {
        [.., last] if last.is("CHARSET") => true,
        [.., first, last] => first.is_any(&["CHARACTER", "CHAR"]) && last.is("SET"),
        _ => false,
    };
    find_after(&names_set).or_else(|| find_after(&|before| before.last().is_some_and(|last| last.is("COLLATE"))))
}

/// Takes the name of a character set or of a collation.
pub(super) fn name_character_set(name: &str) -> String {
    match name.to_lowercase().split('_').next().unwrap_or_default() {
        "utf8" => "utf8mb3".to_string(),
        other => other.to_string(),
    }
}
