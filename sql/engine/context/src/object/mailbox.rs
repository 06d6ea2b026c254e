//! Lists of email addresses, as the options of a channel have them (RFC 5322, section 3.4).

/// An address, with its domain in ASCII (RFC 5890).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mailbox {
    pub name: Option<String>,
    pub address: String,
}

/// Parses `a@x, "Doe, Jane" <b@x>`. Semicolons also separate, as in mail programs. None if it is invalid or empty.
pub fn parse_mailboxes(list: &str) -> Option<Vec<Mailbox>> {
    let (mut quoted, mut escaped) = (false, false);
    let items = list.split(|c| {
        let separates = !quoted && matches!(c, ',' | ';');
        quoted ^= c == '"' && !escaped;
        escaped = quoted && c == '\\' && !escaped;
        separates
    });
    let all = items.map(str::trim).filter(|item| !item.is_empty()).map(parse_mailbox).collect::<Option<Vec<_>>>()?;
    (!all.is_empty() && !quoted).then_some(all)
}

fn parse_mailbox(text: &str) -> Option<Mailbox> {
    let (name, address) = match text.strip_suffix('>') {
        Some(rest) => rest.rsplit_once('<')?,
        None => ("", text),
    };
    let (local, domain) = address.trim().rsplit_once('@')?;
    let is_atom =
        |atom: &str| !atom.is_empty() && atom.chars().all(|c| !c.is_whitespace() && !"()<>[]:;@\\,\"".contains(c));
    if text.contains(char::is_control) || !(local.split('.').all(is_atom) || unquote(local).is_some()) {
        return None;
    }
    let name = match unquote(name.trim()) {
        Some(name) => name,
        // A second address without a comma before it would pass as a name.
        None if name.contains(['<', '>']) => return None,
        None => name.trim().to_string(),
    };
    Some(Mailbox {
        name: Some(name).filter(|name| !name.is_empty()),
        address: format!("{local}@{}", to_ascii_domain(domain)?),
    })
}

fn unquote(text: &str) -> Option<String> {
    let mut chars = text.strip_prefix('"')?.strip_suffix('"')?.chars();
    let mut plain = String::new();
    while let Some(c) = chars.next() {
        match c {
            '\\' => plain.push(chars.next()?),
            '"' => return None,
            c => plain.push(c),
        }
    }
    Some(plain)
}

/// A host name with A-labels, or an address literal in brackets.
pub fn to_ascii_domain(domain: &str) -> Option<String> {
    if let Some(literal) = domain.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return literal.trim_start_matches("IPv6:").parse::<std::net::IpAddr>().ok().map(|_| domain.to_string());
    }
    let ascii = if domain.is_ascii() { domain.to_string() } else { url::Host::parse(domain).ok()?.to_string() };
    let is_label =
        |label: &str| !label.is_empty() && label.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b));
    ascii.split('.').all(is_label).then_some(ascii)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_split_outside_quotes() {
        let all = parse_mailboxes("a@x; \"Doe, Jane\" <b@bücher.example>, 李雷 <c@x>,").unwrap();
        let all = all.iter().map(|m| (m.name.as_deref(), m.address.as_str())).collect::<Vec<_>>();
        assert_eq!(all, [(None, "a@x"), (Some("Doe, Jane"), "b@xn--bcher-kva.example"), (Some("李雷"), "c@x")]);
        for invalid in ["", "a", "a@", "@x", "a@x b@x", "<a@x> <b@x>", "a@x..y", "\"a <a@x>", "a\r\n <a@x>"] {
            assert_eq!(parse_mailboxes(invalid), None, "{invalid}");
        }
    }
}
