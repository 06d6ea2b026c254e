//! Tells from a mail server's permanent reply to RCPT or DATA whether it is about the address, or would be given for any.

use sightline_channels::outbox::Blame;

/// The enhanced codes (RFC 3463, RFC 7505) of a mailbox that does not exist, or is closed.
const NO_MAILBOX_CODES: [&str; 6] = ["5.1.1", "5.1.2", "5.1.3", "5.1.6", "5.1.10", "5.2.1"];
/// For servers without enhanced codes, whose 550 can mean anything.
const NO_MAILBOX_WORDS: [&str; 9] = [
    "no such",
    "not exist",
    "user unknown",
    "unknown user",
    "user not found",
    "mailbox not found",
    "mailbox unavailable",
    "invalid recipient",
    "unrouteable address",
];
/// Many servers check the sender, the right to relay and the account's quota only when they get a recipient or the mail.
const CHANNEL_WORDS: [&str; 7] =
    ["sender", "sendas", "relay", "authentica", "sending limit", "sending quota", "submissionquota"];

pub(super) fn blame_rejection(status: Option<u16>, reply: &str, address: &str) -> Blame {
    let reply = reply.to_lowercase().replace(&address.to_lowercase(), "");
    let mut numbers = reply.split(|c: char| !c.is_ascii_digit() && c != '.');
    let code = numbers.find(|word| word.starts_with("5.") && word.split('.').count() == 3);
    let mentions = |words: &[&str]| words.iter().any(|word| reply.contains(word));
    match (status, code) {
        (None, _) => Blame::Message,
        (Some(530 | 535 | 538), _) | (_, Some("5.1.7" | "5.1.8")) => Blame::Channel,
        _ if reply.contains("sender") => Blame::ChannelOrMessage,
        (_, Some(code)) if NO_MAILBOX_CODES.contains(&code) => Blame::Address,
        _ if mentions(&CHANNEL_WORDS) => Blame::ChannelOrMessage,
        (Some(550 | 551 | 553), None | Some("5.0.0" | "5.5.0")) if mentions(&NO_MAILBOX_WORDS) => Blame::Address,
        _ => Blame::Message,
    }
}

/// After the recipient was accepted, what does not exist may be the sender's domain or an address in the text.
pub(super) fn blame_refused_mail(status: Option<u16>, reply: &str, address: &str) -> Blame {
    match blame_rejection(status, reply, address) {
        Blame::Channel | Blame::ChannelOrMessage => Blame::ChannelOrMessage,
        Blame::Message | Blame::Address => Blame::Message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_mailbox_is_blamed_on_the_address() {
        for (status, reply, expected) in [
            (550, "5.1.1 <Sender@x.test>: User unknown in relay recipient table", Blame::Address),
            (550, "User not found: sender@x.test", Blame::Address),
            (550, "5.5.0 Requested action not taken: mailbox unavailable", Blame::Address),
            (550, "relay not permitted", Blame::ChannelOrMessage),
            (554, "5.7.1 <sender@x.test>: Relay access denied", Blame::ChannelOrMessage),
            (550, "5.1.0 <shop@y.test>: Sender address rejected: User unknown", Blame::ChannelOrMessage),
            (530, "5.7.0 Must issue a STARTTLS command first", Blame::Channel),
            (552, "5.2.2 Mailbox full", Blame::Message),
            (550, "5.7.1 Mailbox unavailable: client 10.5.1.1 is blocked", Blame::Message),
        ] {
            assert_eq!(blame_rejection(Some(status), reply, "sender@x.test"), expected, "{reply}");
        }
    }
}
