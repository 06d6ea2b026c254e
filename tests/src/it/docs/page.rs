//! Finds the examples of a Markdown page, with the output and the picture that it shows for each.

use std::sync::LazyLock;

use regex::Regex;

use crate::support::{Outcome, ensure};

static SQLSTATE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"; +-- ([0-9A-Z]{5})\b").expect("a valid pattern"));

pub(super) enum Kind {
    Sql,
    /// One statement that must fail.
    Error {
        sqlstate: String,
    },
    Shell,
}

pub(super) struct Example {
    pub(super) line: usize,
    pub(super) kind: Kind,
    pub(super) code: String,
    pub(super) output: Option<String>,
    /// The output depends on background work, so the code is repeated until it matches.
    pub(super) is_polled: bool,
    /// Relative to the page.
    pub(super) picture: Option<String>,
}

impl Example {
    fn new(line: usize, kind: Kind, code: String) -> Example {
        Example { line, kind, code, output: None, is_polled: false, picture: None }
    }
}

pub(super) fn parse_examples(text: &str) -> Outcome<Vec<Example>> {
    let mut examples = Vec::<Example>::new();
    let mut follows_example = false;
    let mut lines = (1..).zip(text.lines());
    while let Some((number, line)) = lines.next() {
        let count = examples.len();
        let previous = examples.last_mut().filter(|_| follows_example);
        let Some(marker) = line.trim().strip_prefix("```") else {
            if let Some((example, picture)) = previous.zip(parse_picture(line)) {
                example.picture = Some(picture.to_string());
            }
            follows_example &= line.trim().is_empty();
            continue;
        };
        let body = lines.by_ref().map(|(_, line)| line).take_while(|line| line.trim() != "```");
        let body: String = body.flat_map(|line| [line, "\n"]).collect();
        match marker {
            "sql" => examples.push(Example::new(number, Kind::Sql, body)),
            "sql error" => examples.extend(split_errors(number, &body)?),
            "sh run" => examples.push(Example::new(number, Kind::Shell, body)),
            "text output" | "text eventually" => {
                let example = previous.ok_or_else(|| format!("line {number}: the output follows no example"))?;
                example.output = Some(body);
                example.is_polled = marker == "text eventually";
            }
            _ => ensure!(!marker.contains(' '), "line {number}: unknown marker {marker:?}"),
        }
        follows_example = examples.len() > count;
    }
    Ok(examples)
}

/// Only the pictures in `images/` come from examples.
fn parse_picture(line: &str) -> Option<&str> {
    let (_, target) = line.strip_prefix("![")?.strip_suffix(')')?.rsplit_once("](")?;
    target.contains("images/").then_some(target)
}

fn split_errors(number: usize, body: &str) -> Outcome<Vec<Example>> {
    let statements = (number + 1..).zip(body.split_inclusive('\n'));
    statements
        .map(|(number, statement)| {
            let found = SQLSTATE.captures(statement);
            let found = found.ok_or_else(|| format!("line {number}: the statement needs its SQLSTATE as a comment"))?;
            Ok(Example::new(number, Kind::Error { sqlstate: found[1].to_string() }, statement.to_string()))
        })
        .collect()
}

/// Ignores blank lines and trailing spaces. An ellipsis stands for any text within a line.
pub(super) fn matches_output(expected: &str, output: &str) -> bool {
    let normalize =
        |text: &str| text.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n");
    let pattern = regex::escape(&normalize(expected)).replace('…', ".*");
    Regex::new(&format!("^{pattern}$")).expect("the text is escaped").is_match(&normalize(output))
}
