//! What a client says first: the startup packet, the version that it asks for, and the settings in `options`.

use std::io;

use bytes::{Buf, Bytes};
use pgwire::messages::ProtocolVersion;
use pgwire::messages::startup::{GssEncRequest, NegotiateProtocolVersion, SslRequest, Startup as PgStartup};
use sightline_sql::codec::scalar::text_of;
use sightline_storage::error::{Error, Result, SqlState};

use super::wire::{Reader, Writer};

/// Requests for encryption before the client must say something else.
pub(super) const ENCRYPTION_REQUESTS_MAX: usize = 3;

/// What a startup packet says.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Hello {
    major: u16,
    minor: u16,
    pub parameters: Vec<(String, String)>,
}

/// The first packet that does not ask for encryption, which there is already, or not at all.
pub(super) async fn first_packet(reader: &mut Reader, writer: &mut Writer) -> io::Result<Option<Bytes>> {
    for _ in 0..ENCRYPTION_REQUESTS_MAX {
        let Some(packet) = reader.startup_packet().await? else { return Ok(None) };
        match (&packet[..4]).get_i32() {
            SslRequest::BODY_MAGIC_NUMBER | GssEncRequest::BODY_MAGIC_NUMBER => {
                writer.buffer.push(b'N');
                writer.flush().await?;
            }
            _ => return Ok(Some(packet)),
        }
    }
    Ok(None)
}

fn violation(message: &str) -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, message)
}

/// Takes a startup packet apart.
pub(super) fn parse(packet: &[u8]) -> Result<Hello> {
    let layout = || violation("invalid startup packet layout: expected terminator as last byte");
    let (mut version, mut rest) = packet.split_at(4);
    let (major, minor) = (version.get_u16(), version.get_u16());
    if major != PgStartup::PG_PROTOCOL_LATEST {
        let message = format!("unsupported frontend protocol {major}.{minor}: server supports 3.0 to 3.2");
        return Err(Error::unsupported(message));
    }
    let mut next = || -> Result<&str> {
        let end = rest.iter().position(|b| *b == 0).ok_or_else(layout)?;
        let text = text_of(&rest[..end])?;
        rest = &rest[end + 1..];
        Ok(text)
    };
    let mut parameters = Vec::new();
    loop {
        let name = next()?;
        if name.is_empty() {
            break;
        }
        parameters.push((name.to_string(), next()?.to_string()));
    }
    if rest.is_empty() { Ok(Hello { major, minor, parameters }) } else { Err(layout()) }
}

/// Chooses 3.0 or 3.2, and tells the client where that is not what it asked for.
pub(super) fn negotiate(writer: &mut Writer, hello: &Hello) -> Result<ProtocolVersion> {
    let version = match hello.minor {
        0 | 1 => ProtocolVersion::PROTOCOL3_0,
        _ => ProtocolVersion::PROTOCOL3_2,
    };
    let unknown: Vec<String> =
        hello.parameters.iter().map(|(name, _)| name).filter(|n| n.starts_with("_pq_.")).cloned().collect();
    if version.version_number().1 != hello.minor || !unknown.is_empty() {
        let answer = NegotiateProtocolVersion::new(i32::from(version), unknown);
        writer.message(&answer).map_err(|e| violation("too many protocol options").source(e))?;
    }
    Ok(version)
}

/// `-c name=value --name=value`: settings as PostgreSQL's command line takes them.
pub(super) fn options(text: &str) -> Result<Vec<(String, String)>> {
    let words = words(text);
    let mut settings = Vec::new();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        let setting = match (word.strip_prefix("--"), word.strip_prefix("-c")) {
            (Some(setting), _) => setting,
            (None, Some("")) => words.next().map_or("", String::as_str),
            (None, Some(setting)) => setting,
            (None, None) => "",
        };
        let (name, value) = setting.split_once('=').filter(|(name, _)| !name.is_empty()).ok_or_else(|| {
            Error::new(SqlState::SYNTAX_ERROR, format!("invalid command-line argument for server process: {word}"))
        })?;
        settings.push((name.replace('-', "_"), value.to_string()));
    }
    Ok(settings)
}

/// Splits at blanks; a backslash keeps the next character.
fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c.is_ascii_whitespace() {
            words.extend(word.take());
        } else {
            let kept = if c == '\\' { chars.next() } else { Some(c) };
            word.get_or_insert_default().extend(kept);
        }
    }
    words.extend(word);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets() {
        let hello = parse(b"\0\x03\0\0user\0ann\0database\0demo\0\0").unwrap();
        assert_eq!((hello.major, hello.minor), (3, 0));
        assert_eq!(hello.parameters, [("user".into(), "ann".into()), ("database".into(), "demo".into())]);
        for broken in [&b"\0\x03\0\0user\0"[..], b"\0\x03\0\0user\0a\0", b"\0\x03\0\0\0x", b"\0\x03\0\0"] {
            assert_eq!(parse(broken).unwrap_err().code(), SqlState::PROTOCOL_VIOLATION);
        }
        assert_eq!(parse(b"\0\x02\0\0\0").unwrap_err().code(), SqlState::FEATURE_NOT_SUPPORTED);
    }

    #[test]
    fn settings_of_options() {
        let set = |n: &str, v: &str| (n.to_string(), v.to_string());
        assert_eq!(
            options("-c statement_timeout=5s --search-path=a\\ b  -cjit=off").unwrap(),
            [set("statement_timeout", "5s"), set("search_path", "a b"), set("jit", "off")]
        );
        assert_eq!(options("").unwrap(), []);
        assert!(options("-x").is_err() && options("-c").is_err());
    }
}
