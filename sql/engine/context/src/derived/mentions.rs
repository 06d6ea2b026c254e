//! What SQL text may name, judged by its words.
//!
//! Scripts and function bodies are resolved only when they run, and names in strings are arguments. Comparing words covers all of
//! them. Where that is not exact, it finds too much.

use sightline_storage::catalog::TenantCatalog;

use crate::routine::Routine;

/// What may follow a relation without being its alias.
const CLAUSE_WORDS: [&str; 18] = [
    "cross",
    "except",
    "fetch",
    "full",
    "group",
    "having",
    "inner",
    "intersect",
    "join",
    "left",
    "limit",
    "offset",
    "on",
    "order",
    "right",
    "union",
    "where",
    "window",
];

pub(super) fn list_all_tables(catalog: &TenantCatalog) -> Vec<u32> {
    catalog.tables.values().map(|table| table.id.0).collect()
}

/// The OIDs of the relations, objects and routines whose names occur in a text.
pub(super) fn list_mentioned(catalog: &TenantCatalog, text: &str) -> Vec<u32> {
    let Ok(routines) = Routine::list(catalog) else { return list_all_tables(catalog) };
    let text = normalise_text(text);
    let tables = catalog.tables.values().map(|table| (table.id.0, &table.name));
    let views = catalog.views.values().map(|view| (view.id.0, &view.name));
    let objects = catalog.objects.values().map(|object| (object.id.0, &object.name));
    let all = tables.chain(views).chain(objects).chain(routines.iter().map(|routine| (routine.id, &routine.name)));
    all.filter(|(_, name)| text.contains(&normalise_text(name))).map(|(oid, _)| oid).collect()
}

fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The words of a text in lower case, each between spaces, so that neither quoting nor case hides a name.
fn normalise_text(text: &str) -> String {
    let words = text.split(|c| !is_in_word(c)).filter(|word| !word.is_empty());
    words.fold(" ".to_string(), |all, word| all + word.to_lowercase().as_str() + " ")
}

/// What follows the comment that a text begins with, if it does.
fn skip_comment(text: &str) -> Option<&str> {
    let end = if text.starts_with("--") { "\n" } else { text.starts_with("/*").then_some("*/")? };
    Some(text.split_once(end)?.1.trim_start())
}

/// The words and signs of a text in lower case, also those within strings, without the quotes of identifiers.
pub(super) struct Tokens<'a>(Vec<&'a str>);

impl<'a> Tokens<'a> {
    pub(super) fn split(text: &'a str) -> Tokens<'a> {
        let (mut rest, mut tokens) = (text, Vec::new());
        while let Some(first) = rest.chars().next() {
            // A comment within a qualified name must not split it.
            if let Some(after) = skip_comment(rest)
                && (tokens.last() == Some(&".") || after.starts_with('.'))
            {
                rest = after;
                continue;
            }
            let length = rest.find(|c| !is_in_word(c)).unwrap_or(rest.len()).max(first.len_utf8());
            if !first.is_whitespace() && first != '"' {
                tokens.push(&rest[..length]);
            }
            rest = &rest[length..];
        }
        Tokens(tokens)
    }

    pub(super) fn list(&self) -> impl Iterator<Item = (usize, &'a str)> {
        self.0.iter().copied().enumerate()
    }

    /// The token at a distance from a position; empty beyond the text.
    fn peek(&self, at: usize, distance: isize) -> &'a str {
        at.checked_add_signed(distance).and_then(|at| self.0.get(at)).copied().unwrap_or_default()
    }

    pub(super) fn is_call(&self, at: usize) -> bool {
        // The other two may begin a comment.
        matches!(self.peek(at, 1), "(" | "/" | "-")
    }

    /// Whether the word at a position may be a relation of this system schema.
    pub(super) fn names_relation(&self, at: usize, schema: &str, search_path: &[String]) -> bool {
        match self.peek(at, -1) {
            "." => self.peek(at, -2) == schema,
            _ => schema == "pg_catalog" || search_path.iter().any(|known| known == schema),
        }
    }

    /// Whether the text may read one of these columns of the relation at a position: by name, by `*` or as a whole row.
    pub(super) fn may_read_columns(&self, at: usize, columns: &[&str]) -> bool {
        let before = self.peek(at, if self.peek(at, -1) == "." { -3 } else { -1 });
        let alias_at = at + if self.peek(at, 1) == "as" { 2 } else { 1 };
        let alias = Some(self.peek(alias_at, 0)).filter(|w| w.starts_with(is_in_word) && !CLAUSE_WORDS.contains(w));
        let (name, name_at) = alias.map_or((self.0[at], at), |alias| (alias, alias_at));
        // `TABLE sys.parts` and a function's argument take all columns, and a list after the alias renames them.
        if !matches!(before, "from" | "join" | ",") || self.is_call(name_at) {
            return true;
        }
        self.list().any(|(other, token)| match token {
            "*" => self.is_wildcard(other),
            "natural" => true,
            // As in `count(*) AS alerts`.
            _ if token == name && self.peek(other, -1) == "as" => false,
            _ => columns.contains(&token) || token == name && other != name_at && self.peek(other, 1) != ".",
        })
    }

    /// False only for `count(*)` and for a product.
    fn is_wildcard(&self, at: usize) -> bool {
        let is_operand = |token: &str, bracket: &str| {
            token == bracket || token.starts_with(is_in_word) && !["select", "distinct", "all", "from"].contains(&token)
        };
        let (before, after) = (self.peek(at, -1), self.peek(at, 1));
        !(before == "(" || is_operand(before, ")") && is_operand(after, "("))
    }

    /// The words of each argument of the call at a position; none unless all are plain string literals.
    pub(super) fn list_literals(&self, call: usize) -> Option<Vec<String>> {
        let (mut literals, mut is_inside) = (vec![String::new()], false);
        for (at, token) in self.list().skip(call + 2) {
            match token {
                "'" => is_inside = !is_inside,
                // An escape can spell a name.
                "\\" => return None,
                _ if is_inside => literals.last_mut()?.extend([token, " "]),
                "," => literals.push(String::new()),
                ")" => return Some(literals),
                _ if token == ":" || self.peek(at, -1) == ":" => {}
                _ => return None,
            }
        }
        None
    }
}
