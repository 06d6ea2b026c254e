//! NOTIFY, LISTEN and UNLISTEN (<https://www.postgresql.org/docs/15/sql-notify.html>).

use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::Body;
use super::tokens::{expect, own_name, string};

/// What is said to other sessions, and what is heard of them. Channels are named as written, folded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notify {
    Notify {
        channel: String,
        payload: String,
    },
    Listen(String),
    /// A channel, or all.
    Unlisten(Option<String>),
}

impl Notify {
    /// The command tag.
    pub fn command(&self) -> &'static str {
        match self {
            Notify::Notify { .. } => "NOTIFY",
            Notify::Listen(_) => "LISTEN",
            Notify::Unlisten(_) => "UNLISTEN",
        }
    }
}

pub(super) fn notify(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "NOTIFY")?;
    let channel = own_name(p)?;
    let payload = if p.consume_token(&Token::Comma) { string(p)? } else { String::new() };
    Ok(Body::Notify(Notify::Notify { channel, payload }))
}

pub(super) fn listen(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "LISTEN")?;
    Ok(Body::Notify(Notify::Listen(own_name(p)?)))
}

pub(super) fn unlisten(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "UNLISTEN")?;
    let channel = if p.consume_token(&Token::Mul) { None } else { Some(own_name(p)?) };
    Ok(Body::Notify(Notify::Unlisten(channel)))
}
