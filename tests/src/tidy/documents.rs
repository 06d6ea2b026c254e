//! Rules for what users read: the links of Markdown files, and the comments of the settings file.

use std::path::{Path, PathBuf};

use crate::{assert_none, files, repository, with_extension};

/// Targets of `[text](target)` outside of code, with their line numbers from 1.
fn links(text: &str) -> Vec<(usize, &str)> {
    let (mut in_code, mut found) = (false, Vec::new());
    for (n, line) in text.lines().enumerate() {
        if line.trim_start().starts_with("```") {
            in_code = !in_code;
        }
        if in_code {
            continue;
        }
        // Even pieces are outside of `code`.
        for piece in line.split('`').step_by(2) {
            found.extend(piece.split("](").skip(1).filter_map(|rest| Some((n + 1, rest.split_once(')')?.0))));
        }
    }
    found
}

/// A heading's anchor, as GitHub makes it.
fn anchor(heading: &str) -> String {
    let kept = heading.trim().chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

fn check_links(
    path: &str,
    text: &str,
    exists: impl Fn(&Path) -> bool,
    read: impl Fn(&Path) -> Option<String>,
) -> Vec<String> {
    let folder = Path::new(path).parent().expect("a file has a folder");
    let mut complaints = Vec::new();
    for (line, target) in links(text).into_iter().filter(|(_, target)| !target.contains("://")) {
        let (file, fragment) = target.split_once('#').unwrap_or((target, ""));
        let full = if file.is_empty() { PathBuf::from(path) } else { normal(&folder.join(file)) };
        if !exists(&full) {
            complaints.push(format!("{path}:{line}: the link to {target} leads nowhere"));
        } else if !fragment.is_empty() && full.extension().is_some_and(|e| e == "md") {
            let text = read(&full).unwrap_or_default();
            let mut headings =
                text.lines().filter(|line| line.starts_with('#')).map(|line| line.trim_start_matches('#'));
            if !headings.any(|heading| anchor(heading) == fragment) {
                complaints.push(format!("{path}:{line}: {} has no heading #{fragment}", full.display()));
            }
        }
    }
    complaints
}

/// A path without `.` and `..`.
fn normal(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            std::path::Component::ParentDir => {
                out.pop();
            }
            std::path::Component::CurDir => {}
            other => out.push(other),
        }
    }
    out
}

#[test]
fn links_lead_somewhere() {
    let files = files();
    let root = &repository();
    let read = |path: &Path| files.get(path.to_str()?).cloned();
    let check = |(path, text)| check_links(path, text, |target| root.join(target).exists(), read);
    assert_none(with_extension(&files, "md").into_iter().flat_map(check).collect());
}

#[test]
fn links_can_fail() {
    let check = |text| {
        let read = |path: &Path| (path == Path::new("docs/b.md")).then(|| "# One two\n".to_owned());
        check_links("docs/a.md", text, |path| path == Path::new("docs/b.md") || path == Path::new("LICENSE"), read)
    };
    assert_none(check("[b](b.md) [b](b.md#one-two) [l](../LICENSE) [w](https://example.org/x) `[c](code.md)`"));
    assert_none(check("```\n[c](code.md)\n```"));
    assert_eq!(check("[c](c.md)"), ["docs/a.md:1: the link to c.md leads nowhere"]);
    assert_eq!(check("\n[b](b.md#three)"), ["docs/a.md:2: docs/b.md has no heading #three"]);
}

/// Keys of a flat TOML file that no comment explains.
fn check_settings(text: &str) -> Vec<String> {
    let lines: Vec<_> = text.lines().collect();
    let unexplained = lines.windows(2).filter(|pair| pair[1].contains(" = ") && !pair[1].starts_with('#'));
    let unexplained = unexplained.filter(|pair| !pair[0].starts_with('#'));
    unexplained.map(|pair| format!("server/config.toml: no comment explains {}", pair[1])).collect()
}

#[test]
fn settings_are_explained() {
    assert_none(check_settings(&files()["server/config.toml"]));
    assert_eq!(check_settings("# what it is\na = 1\n\nb = 2").len(), 1);
}
