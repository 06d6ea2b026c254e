//! Finds the web addresses that the reader of a mail can follow, and replaces them.

use std::ops::Range;

use url::Url;

/// Replaces each address for which `replace` returns another, which must need no escaping. In HTML only the targets of
/// links count, so that loading a picture is no click.
pub fn replace_links(body: &str, is_html: bool, replace: &mut dyn FnMut(&str) -> Option<String>) -> String {
    let (mut replaced, mut copied) = (String::with_capacity(body.len()), 0);
    for range in if is_html { find_targets(body) } else { find_addresses(body) } {
        let written = &body[range.clone()];
        let address = if is_html { decode_references(written) } else { Some(written.to_string()) };
        let url = address.and_then(|address| Url::parse(&address).ok());
        if let Some(other) =
            url.filter(|url| matches!(url.scheme(), "http" | "https")).and_then(|url| replace(url.as_str()))
        {
            replaced.extend([&body[copied..range.start], &other]);
            copied = range.end;
        }
    }
    replaced + &body[copied..]
}

/// The values of `href` in `<a>`, `<area>`, and the shapes that are buttons for Outlook.
fn find_targets(html: &str) -> Vec<Range<usize>> {
    let (bytes, mut targets, mut at) = (html.as_bytes(), Vec::new(), 0);
    let skip = |from: usize, is_skipped: &dyn Fn(u8) -> bool| {
        from + bytes.iter().skip(from).take_while(|byte| is_skipped(**byte)).count()
    };
    let skip_spaces = |from| skip(from, &|byte| byte.is_ascii_whitespace());
    while at < bytes.len() {
        at = skip(at, &|byte| byte != b'<') + 1;
        let end = skip(at, &|byte| byte.is_ascii_alphabetic() || byte == b':');
        let tag = bytes.get(at..end).unwrap_or_default().to_ascii_lowercase();
        if tag != b"a" && tag != b"area" && !tag.starts_with(b"v:") {
            continue;
        }
        at = skip_spaces(end);
        while bytes.get(at).is_some_and(|byte| *byte != b'>') {
            let name = at..skip(at + 1, &|byte| !byte.is_ascii_whitespace() && !b"=>".contains(&byte));
            at = skip_spaces(name.end);
            if bytes.get(at) != Some(&b'=') {
                continue;
            }
            at = skip_spaces(at + 1);
            let quote = bytes.get(at).copied().filter(|byte| b"\"'".contains(byte));
            let value = match quote {
                Some(quote) => at + 1..skip(at + 1, &|byte| byte != quote),
                None => at..skip(at, &|byte| !byte.is_ascii_whitespace() && byte != b'>'),
            };
            at = skip_spaces(value.end + usize::from(quote.is_some()));
            targets.extend(bytes[name].eq_ignore_ascii_case(b"href").then_some(value));
        }
    }
    targets
}

/// None for a named reference that no address needs. Such a link stays as it is.
fn decode_references(text: &str) -> Option<String> {
    let mut pieces = text.split('&');
    let mut decoded = pieces.next()?.to_string();
    for piece in pieces {
        let is_name = |name: &str| !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'#');
        let (name, rest) = piece.split_once(';').filter(|(name, _)| is_name(name)).unwrap_or(("amp", piece));
        decoded.push(match name {
            "amp" => '&',
            "quot" => '"',
            "lt" => '<',
            "gt" => '>',
            _ => {
                let number = name.strip_prefix('#')?;
                let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |digits| (digits, 16));
                char::from_u32(u32::from_str_radix(digits, radix).ok()?)?
            }
        });
        decoded.push_str(rest);
    }
    Some(decoded)
}

/// The addresses in plain text, without the punctuation of their sentences.
fn find_addresses(text: &str) -> Vec<Range<usize>> {
    let (mut addresses, mut at) = (Vec::new(), 0);
    while let Some(start) = text[at..].find("http").map(|offset| at + offset) {
        let rest = &text[start..];
        at = start + "http".len();
        if !rest.starts_with("http://") && !rest.starts_with("https://") {
            continue;
        }
        let is_end =
            |c: char| if c.is_ascii() { !c.is_ascii_graphic() || "<>\"".contains(c) } else { !c.is_alphanumeric() };
        let mut address = &rest[..rest.find(is_end).unwrap_or(rest.len())];
        at = start + address.len();
        address = address.trim_end_matches(['.', ',', ';', ':', '!', '?', '\'']);
        if !address.contains(['(', '[']) {
            address = address.trim_end_matches([')', ']', '.', ',', '!', '?']);
        }
        // Chinese has no spaces, so only the reader's program can say where such an address ends.
        addresses.extend(address.is_ascii().then_some(start..start + address.len()));
    }
    addresses
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list_links(body: &str, is_html: bool) -> (String, Vec<String>) {
        let mut found = Vec::new();
        let replaced = replace_links(body, is_html, &mut |url| {
            found.push(url.to_string());
            Some("X".to_string())
        });
        (replaced, found)
    }

    #[test]
    fn only_targets_of_links_change_in_html() {
        let html = "<img src=\"https://a.test/p\"><A title='a>b' download HREF = 'https:&#x2f;&#47;a.test/?a=1&amp;b=2&c=3'>\
                    https://a.test</A><a href=http://a.test/店><a href=\"mailto:a@a.test\"><a href=\"http://a.test/&eacute;\">";
        let (replaced, found) = list_links(html, true);
        assert_eq!(found, ["https://a.test/?a=1&b=2&c=3", "http://a.test/%E5%BA%97"]);
        assert_eq!(
            replaced,
            "<img src=\"https://a.test/p\"><A title='a>b' download HREF = 'X'>https://a.test</A><a href=X>\
             <a href=\"mailto:a@a.test\"><a href=\"http://a.test/&eacute;\">"
        );
    }

    #[test]
    fn maps_and_the_buttons_of_outlook_are_links() {
        let html = "<link href=http://a.test/><area href=http://a.test/><!--[if mso]><v:roundrect href=http://a.test/>";
        assert_eq!(
            list_links(html, true).0,
            "<link href=http://a.test/><area href=X><!--[if mso]><v:roundrect href=X>"
        );
    }

    #[test]
    fn unfinished_html_stays_as_it_is() {
        let html = "<a 店=\"店\" href = '店'>";
        for end in (0..html.len()).filter(|end| html.is_char_boundary(*end)) {
            assert_eq!(list_links(&html[..end], true).0, &html[..end]);
        }
    }

    #[test]
    fn punctuation_is_no_part_of_an_address() {
        let text = "See https://a.test/x. (http://a.test/y), https://a.test/f(1)! 请看https://a.test/z。https://a.test/了解详情";
        let (replaced, found) = list_links(text, false);
        assert_eq!(replaced, "See X. (X), X! 请看X。https://a.test/了解详情");
        assert_eq!(found, ["https://a.test/x", "http://a.test/y", "https://a.test/f(1)", "https://a.test/z"]);
    }
}
