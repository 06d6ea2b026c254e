//! The patterns of common logs. Each accounts for the whole line, so that another layout is refused instead of misread.

use std::borrow::Cow;

/// Before the client there may be a virtual host, and after it the proxies of `X-Forwarded-For`. A user name may have spaces,
/// so its words must not be `-`, and `ident` must not be an address: either would be a shifted field.
const ACCESS: &str = concat!(
    r"^(?:(?<virtual_host>[^ ,]+) )??(?<client>[^ ,]+)(?:, ?(?<proxies>[^ ,]+(?:, ?[^ ,]+)*))? ",
    r"(?<ident>[^ :]*[^ :.0-9][^ :]*|[0-9]+) ",
    r"(?<username>-|(?:[^ \[-]|-[^ \[])[^ \[]*(?: +(?:[^ \[-]|-[^ \[])[^ \[]*)*) \[(?<time>[^\]]+)\] ",
    r#""(?<request>(?<method>[A-Z]+) (?<path>(?:[^ "\\]|\\.)+)(?: (?<protocol>[^ "]+))?|(?:[^"\\]|\\.)*)" "#,
    r"(?<status>[0-9]{3}|-) (?<bytes>[0-9]+|-)",
);
const COMMON_END: &str = r"(?:[ \t][^\r\n]*)?$";
/// Further fields are ignored, but not further lines. An odd quote among them would belong to the user agent.
const COMBINED_END: &str = concat!(
    r#" "(?<referrer>(?:[^"\\]|\\.)*)" "(?<user_agent>(?:[^"\\]|\\.)*)""#,
    r#"(?:[^"\r\n]|"(?:[^"\\]|\\.)*")*$"#,
);
const NGINX_ERROR: &str = concat!(
    r"(?s)^(?<time>[0-9]{4}/[0-9]{2}/[0-9]{2} [0-9:]{8}) \[(?<level>[a-z]+)\] (?<pid>[0-9]+)#(?<tid>[0-9]+): ",
    r"(?:\*(?<connection>[0-9]+) )?(?<message>.*)",
);
/// RFC 3164, and the files of rsyslog with either kind of timestamp. The host and the program may each be missing.
const SYSLOG: &str = concat!(
    r"(?s)^(?:<(?<priority>[0-9]{1,3})>)?",
    r"(?<time>[A-Z][a-z]{2} {1,2}[0-9]{1,2} (?:[0-9]{4} )?[0-9:]{8}(?:\.[0-9]+)?|[0-9]{4}-[^ ]+) ",
    r#"(?:(?<host>[^ \[{"=]*(?:[^ \[{"=:]|::)|\[[^ \]]+\]) )?"#,
    r#"(?:(?<program>[^ \[{"'=<:]+)(?:\[(?<pid>[0-9]+)\]: ?|: |:$|:(?-u:\b)))?(?<message>.*)"#,
);
/// Many senders do not escape `]` in a quoted value.
const RFC5424: &str = concat!(
    r"(?s)^<(?<priority>[0-9]{1,3})>1 (?<time>[^ ]+) (?<host>[^ ]+) (?<program>[^ ]+) (?<pid>[^ ]+) ",
    r#"(?<message_id>[^ ]+) (?<data>-|(?:\[(?:[^\]"\\]|\\.|"(?:[^"\\]|\\.)*")*\])+)(?: \x{feff}?(?<message>.*))?$"#,
);

pub(super) const NAMES: [&str; 5] = ["common", "combined", "nginx_error", "syslog", "rfc5424"];

pub(super) fn build_pattern(preset: &str) -> String {
    match preset {
        "common" => format!("{ACCESS}{COMMON_END}"),
        "combined" => format!("{ACCESS}{COMBINED_END}"),
        "nginx_error" => NGINX_ERROR.to_string(),
        "syslog" => SYSLOG.to_string(),
        _ => RFC5424.to_string(),
    }
}

pub(super) fn has_escapes(preset: &str) -> bool {
    matches!(preset, "common" | "combined")
}

/// Decodes the escapes of Apache and nginx. What would not be text, such as a TLS handshake, stays as it was logged.
pub(super) fn unescape(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return Cow::Borrowed(text);
    }
    let (mut bytes, mut rest) = (Vec::with_capacity(text.len()), text.as_bytes());
    while let Some((byte, length)) = read_byte(rest) {
        bytes.push(byte);
        rest = &rest[length..];
    }
    String::from_utf8(bytes).ok().filter(|text| !text.contains('\0')).map_or(Cow::Borrowed(text), Cow::Owned)
}

/// Returns the first byte, and the length of its spelling.
fn read_byte(text: &[u8]) -> Option<(u8, usize)> {
    let read_digit = |digit: &u8| char::from(*digit).to_digit(16);
    if let [b'\\', b'x', high, low, ..] = text
        && let Some((high, low)) = read_digit(high).zip(read_digit(low))
    {
        return Some(((high * 16 + low) as u8, 4));
    }
    Some(match text {
        [b'\\', byte @ (b'"' | b'\\'), ..] => (*byte, 2),
        [b'\\', b'b', ..] => (0x08, 2),
        [b'\\', b't', ..] => (b'\t', 2),
        [b'\\', b'n', ..] => (b'\n', 2),
        [b'\\', b'v', ..] => (0x0b, 2),
        [b'\\', b'r', ..] => (b'\r', 2),
        _ => (*text.first()?, 1),
    })
}
