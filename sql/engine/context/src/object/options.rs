//! The options of WITH that each kind of object has, and each type of channel and probe: what they take, and what holds unless they are
//! given. Those that say how any object runs are in `statement/object/options.rs`.

use std::time::Duration;

use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use self::Unsaid::{Is, Needed, Nothing};
use super::Object;
use super::mailbox::{Mailbox, parse_mailboxes, to_ascii_domain};
use crate::duration::parse_duration_us;
use crate::registry::{self, TemplateCheck};

/// What an option takes.
#[derive(Clone, Copy, Debug)]
enum Takes {
    Text,
    /// `SECRET name`, and no text.
    Secret,
    /// A URL of HTTP, or a secret that holds one.
    Url,
    Duration,
    /// A whole number from 1 to this.
    Count(u32),
    /// A number from 0 on.
    Share,
    /// `20/min`, or several rates with commas between them.
    Rate,
    Template,
    /// A list of email addresses.
    Addresses,
    Address,
    HostName,
    OneOf(&'static [&'static str]),
}

#[derive(Clone, Copy, Debug)]
enum Unsaid {
    Needed,
    Nothing,
    Is(&'static str),
}

type Known = (&'static str, Takes, Unsaid);

const SWITCH: Takes = Takes::OneOf(&["true", "false"]);
const PORT: Takes = Takes::Count(65_535);

/// With `owner`, readers get what the object's owner sees, whatever row policies and masks bind them.
const POLICIES: Known = ("policies", Takes::OneOf(&["caller", "owner"]), Is("caller"));

const ALERT: &[Known] = &[
    POLICIES,
    ("max_instances", Takes::Count(10_000), Is("1000")),
    ("missing", Takes::OneOf(&["hold", "resolve", "fire"]), Nothing),
    ("forget_after", Takes::Duration, Nothing),
    ("missing_evals", Takes::Count(u32::MAX), Is("2")),
    ("resolved_retention", Takes::Duration, Is("15 minutes")),
    ("outage_tolerance", Takes::Duration, Is("1 hour")),
];
const FULL_REFRESH: Known = ("full_refresh_every", Takes::Duration, Is("1 day"));
const SEGMENT: &[Known] = &[
    ("history", Takes::Duration, Is("30 days")),
    ("max_change", Takes::Share, Nothing),
    ("rule", Takes::Text, Nothing),
    FULL_REFRESH,
    POLICIES,
];
const VIEW: &[Known] =
    &[("freeze_after", Takes::Duration, Nothing), ("late_window", Takes::Duration, Nothing), FULL_REFRESH, POLICIES];
const DASHBOARD: &[Known] = &[
    POLICIES,
    ("title", Takes::Text, Nothing),
    ("theme", Takes::OneOf(&["light", "dark", "print", "report"]), Nothing),
    ("locale", Takes::OneOf(&["en", "zh", "zh-CN"]), Nothing),
];
const REPORT: &[Known] = &[
    POLICIES,
    ("title", Takes::Text, Nothing),
    ("page", Takes::OneOf(&["A3", "A4", "A5", "letter", "legal"]), Is("A4")),
    ("orientation", Takes::OneOf(&["portrait", "landscape"]), Is("portrait")),
    ("locale", Takes::OneOf(&["en", "zh", "zh-CN"]), Nothing),
];

const CAMPAIGN: &[Known] = &[
    POLICIES,
    ("holdout", Takes::Share, Is("0")),
    ("purpose", Takes::Text, Is("marketing")),
    ("consent", Takes::OneOf(&["opt_in", "opt_out"]), Is("opt_in")),
    ("include_existing", SWITCH, Is("false")),
    ("include_definition_changes", SWITCH, Is("false")),
    ("on_exit", Takes::OneOf(&["continue", "cancel"]), Is("continue")),
    ("confirm_above", Takes::Count(u32::MAX), Is("10000")),
    ("dead_letter_after", Takes::Count(1000), Is("10")),
    ("check_interval", Takes::Duration, Is("1 minute")),
    ("concurrency", Takes::Count(64), Is("8")),
];
const CHANNEL: &[Known] = &[
    ("locale", Takes::Text, Is("en")),
    ("rate_limit", Takes::Rate, Nothing),
    ("timeout", Takes::Duration, Is("10 seconds")),
    ("give_up_after", Takes::Duration, Is("24 hours")),
    ("stateful", SWITCH, Is("false")),
    ("supersede", SWITCH, Is("true")),
];
/// Who knows the address of a robot can speak by it.
const ROBOT: Known = ("url", Takes::Secret, Needed);
const SIGNED: Known = ("sign_secret", Takes::Secret, Nothing);
const MENTIONS: Known = ("mentioned_mobiles", Takes::Text, Nothing);
const URL: Known = ("url", Takes::Url, Needed);
const AUTHORIZATION: Known = ("authorization", Takes::Secret, Nothing);
const EXPECTED: Known = ("expect_text", Takes::Text, Nothing);
const RETRIED: Known = ("retry_text", Takes::Text, Nothing);
/// The receiver ignores a repeated `Idempotency-Key`, so a campaign may repeat a message that may have arrived.
const IDEMPOTENT: Known = ("idempotent", SWITCH, Is("false"));
const PHONE: &[Known] = &list_gateway_options("1600", r#"{"to": {{ to | tojson }}, "text": {{ text | tojson }}}"#);
/// A customer service message of an Official Account has 2,048 bytes, and a Chinese character takes three.
const WECHAT: &[Known] = &list_gateway_options(
    "680",
    r#"{"touser": {{ to | tojson }}, "msgtype": "text", "text": {"content": {{ text | tojson }}}}"#,
);
/// The request of ntfy. Like Apple's and Google's services it takes about 4 kB.
const PUSH: &[Known] = &list_gateway_options(
    "1200",
    r#"{"topic": {{ to | tojson }}, "title": {{ subject | tojson }}, "message": {{ body | tojson }}}"#,
);

const fn list_gateway_options(max_length: &'static str, request: &'static str) -> [Known; 9] {
    [
        IDEMPOTENT,
        EXPECTED,
        RETRIED,
        ("max_length", Takes::Count(1_000_000), Is(max_length)),
        URL,
        AUTHORIZATION,
        ("recipients", Takes::Text, Nothing),
        ("content_type", Takes::Text, Is("application/json")),
        ("request", Takes::Template, Is(request)),
    ]
}

/// The limits of robots are those that their vendors document.
const CHANNELS: &[(&str, &[Known])] = &[
    ("log", &[]),
    (
        "email",
        &[
            ("host", Takes::Text, Needed),
            ("port", PORT, Nothing),
            ("tls", Takes::OneOf(&["starttls", "implicit", "none"]), Is("starttls")),
            ("username", Takes::Text, Nothing),
            ("password", Takes::Secret, Nothing),
            ("helo", Takes::HostName, Nothing),
            ("sender", Takes::Address, Needed),
            ("recipients", Takes::Addresses, Nothing),
            ("charts", SWITCH, Is("true")),
        ],
    ),
    (
        "webhook",
        &[
            URL,
            AUTHORIZATION,
            SIGNED,
            EXPECTED,
            RETRIED,
            IDEMPOTENT,
            ("payload", Takes::OneOf(&["sightline", "alertmanager"]), Is("sightline")),
            ("stateful", SWITCH, Is("true")),
        ],
    ),
    ("slack", &[ROBOT, ("rate_limit", Takes::Rate, Is("1/s"))]),
    ("teams", &[ROBOT, ("rate_limit", Takes::Rate, Is("4/s"))]),
    ("wecom", &[ROBOT, MENTIONS, ("rate_limit", Takes::Rate, Is("20/min"))]),
    ("dingtalk", &[ROBOT, SIGNED, MENTIONS, ("rate_limit", Takes::Rate, Is("20/min"))]),
    ("feishu", &[ROBOT, SIGNED, ("rate_limit", Takes::Rate, Is("100/min, 5/s"))]),
    (
        "pagerduty",
        &[
            ("routing_key", Takes::Secret, Needed),
            ("url", Takes::Url, Is("https://events.pagerduty.com/v2/enqueue")),
            ("stateful", SWITCH, Is("true")),
            ("rate_limit", Takes::Rate, Is("120/min")),
        ],
    ),
    ("sms", PHONE),
    ("whatsapp", PHONE),
    ("wechat", WECHAT),
    ("push", PUSH),
];
const PROBES: &[(&str, &[Known])] = &[
    (
        "http",
        &[URL, AUTHORIZATION, ("expect_status", Takes::Count(599), Nothing), ("expect_text", Takes::Text, Nothing)],
    ),
    ("tcp", &[("host", Takes::Text, Needed), ("port", PORT, Needed)]),
    (
        "postgres",
        &[
            ("host", Takes::Text, Needed),
            ("port", PORT, Is("5432")),
            ("username", Takes::Text, Is("postgres")),
            ("database", Takes::Text, Is("postgres")),
        ],
    ),
];

impl Object {
    /// The TYPE of a channel, probe or model.
    pub fn of_type(&self) -> &str {
        self.clauses.of_type.as_deref().unwrap_or_default()
    }

    /// Whether it is a channel that sends one HTTP request to each recipient.
    pub fn is_gateway(&self) -> bool {
        matches!(self.of_type(), "sms" | "whatsapp" | "wechat" | "push")
    }

    /// What an option says, or what holds without it; none for a secret.
    pub fn option(&self, key: &str) -> Option<&str> {
        match self.given(key) {
            Some(OptionValue::Text(text)) => Some(text),
            Some(OptionValue::Secret(_)) => None,
            None => match self.known().find(|(name, ..)| *name == key)?.2 {
                Is(usual) => Some(usual),
                Needed | Nothing => None,
            },
        }
    }

    /// Whether an option says this word.
    pub fn says(&self, key: &str, word: &str) -> bool {
        self.option(key).is_some_and(|said| said.eq_ignore_ascii_case(word))
    }

    /// Whether the messages of a channel have pictures.
    pub fn shows_charts(&self) -> bool {
        self.says("charts", "true")
    }

    /// The number that an option says.
    pub fn number<T: std::str::FromStr>(&self, key: &str) -> Option<T> {
        self.option(key)?.parse().ok()
    }

    /// The duration that an option says, in microseconds; 0 without one.
    pub fn duration_us(&self, key: &str) -> i64 {
        self.option(key).and_then(|text| parse_duration_us(text).ok()).unwrap_or_default()
    }

    /// The first of the channel's [`rate_limits`](Object::rate_limits).
    pub fn rate_limit(&self) -> Option<(usize, Duration)> {
        self.rate_limits().first().copied()
    }

    /// How many messages a channel may send within how long; all of the limits apply.
    pub fn rate_limits(&self) -> Vec<(usize, Duration)> {
        let mut limits =
            self.option("rate_limit").into_iter().flat_map(|list| list.split(',')).filter_map(rate).collect::<Vec<_>>();
        // Feishu rejects a burst whatever the rate per minute is.
        let second = Duration::from_secs(1);
        if self.of_type() == "feishu" && limits.iter().all(|(_, window)| *window != second) {
            limits.push((5, second));
        }
        limits
    }

    /// The email addresses of an option; none if it is not a valid list.
    pub fn addresses(&self, key: &str) -> Option<Vec<Mailbox>> {
        parse_mailboxes(self.option(key)?)
    }

    /// Checks its type and its options. `others` are options that it has beside these, for the hint.
    ///
    /// # Errors
    /// 22023.
    pub fn check_options(&self, others: &[&str]) -> Result<()> {
        let (noun, types) = (self.def.kind.noun(), self.types().iter().map(|(name, _)| *name).collect::<Vec<_>>());
        if !types.is_empty() && !types.contains(&self.of_type()) {
            return Err(refused(format!("unrecognized {noun} type \"{}\"", self.of_type()))
                .hint(format!("Valid types are {}.", types.join(", "))));
        }
        for (key, value) in &self.clauses.options {
            check(key, self.takes(key, others)?, value)?;
        }
        match self.known().find(|(key, _, unsaid)| matches!(unsaid, Needed) && self.given(key).is_none()) {
            Some((key, ..)) => Err(refused(format!("a {noun} of type {} needs the option \"{key}\"", self.of_type()))),
            None => Ok(()),
        }
    }

    /// Refuses an option that it cannot have.
    pub fn check_option_name(&self, key: &str, others: &[&str]) -> Result<()> {
        if others.contains(&key) { Ok(()) } else { self.takes(key, others).map(drop) }
    }

    fn takes(&self, key: &str, others: &[&str]) -> Result<Takes> {
        self.known().find(|(name, ..)| *name == key).map(|(_, takes, _)| *takes).ok_or_else(|| {
            let own = self.known().map(|(name, ..)| *name).collect::<std::collections::BTreeSet<_>>();
            unknown(key, &own.into_iter().chain(others.iter().copied()).collect::<Vec<_>>())
        })
    }

    fn given(&self, key: &str) -> Option<&OptionValue> {
        self.clauses.options.iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    fn types(&self) -> &'static [(&'static str, &'static [Known])] {
        match self.def.kind {
            ObjectKind::Channel => CHANNELS,
            ObjectKind::Probe => PROBES,
            _ => &[],
        }
    }

    /// Those of its type first, which hide those of its kind.
    fn known(&self) -> impl Iterator<Item = &'static Known> {
        let of_kind = match self.def.kind {
            ObjectKind::Alert => ALERT,
            ObjectKind::Segment => SEGMENT,
            ObjectKind::MaterializedView => VIEW,
            ObjectKind::Campaign => CAMPAIGN,
            ObjectKind::Channel => CHANNEL,
            ObjectKind::Report => REPORT,
            ObjectKind::Schedule
            | ObjectKind::Probe
            | ObjectKind::Entity
            | ObjectKind::Template
            | ObjectKind::Secret => &[],
            ObjectKind::Chart | ObjectKind::Endpoint => &[POLICIES],
            // The crate that trains models knows their other options.
            ObjectKind::Model => &[POLICIES],
            ObjectKind::Dashboard => DASHBOARD,
            // The crates that run them know their options.
            ObjectKind::Pipeline | ObjectKind::Subscription | ObjectKind::Expectation => &[],
        };
        self.types().iter().filter(|(name, _)| *name == self.of_type()).flat_map(|(_, known)| *known).chain(of_kind)
    }
}

fn check(key: &str, takes: Takes, value: &OptionValue) -> Result<()> {
    let text = match (value, takes) {
        (OptionValue::Secret(_), Takes::Secret | Takes::Url) => return Ok(()),
        (OptionValue::Secret(_), _) => return Err(refused(format!("option \"{key}\" cannot be a secret"))),
        (OptionValue::Text(text), _) => text,
    };
    let secret = || {
        refused(format!("option \"{key}\" must be a secret"))
            .hint(format!("Use CREATE SECRET name AS '…', then {key} = SECRET name."))
    };
    let (good, wanted) = match takes {
        Takes::Secret => return Err(secret()),
        Takes::Template => return registry::entries::<TemplateCheck>().iter().try_for_each(|check| (check.0)(text)),
        Takes::Url => match url::Url::parse(text) {
            Ok(url) if url.password().is_some() => return Err(secret().detail("The URL holds a password.")),
            url => {
                (url.is_ok_and(|url| matches!(url.scheme(), "http" | "https")), "a URL of http or https".to_string())
            }
        },
        Takes::Text => (!text.is_empty(), "a text".to_string()),
        Takes::Duration => {
            (parse_duration_us(text).is_ok_and(|us| us > 0), "a duration such as '5 minutes'".to_string())
        }
        Takes::Count(most) => {
            (text.parse().is_ok_and(|n| (1..=most).contains(&n)), format!("a number from 1 to {most}"))
        }
        Takes::Share => (text.parse().is_ok_and(|share: f64| share >= 0.0), "a share such as 0.2".to_string()),
        Takes::Rate => {
            (text.split(',').all(|text| rate(text).is_some()), "a rate such as '1/s', '20/min' or '100/h'".to_string())
        }
        Takes::Addresses => (parse_mailboxes(text).is_some(), "email addresses with commas between them".to_string()),
        Takes::Address => (parse_mailboxes(text).is_some_and(|all| all.len() == 1), "one email address".to_string()),
        Takes::HostName => (text.is_ascii() && to_ascii_domain(text).is_some(), "a host name".to_string()),
        Takes::OneOf(words) => {
            (words.iter().any(|w| w.eq_ignore_ascii_case(text)), format!("one of {}", words.join(", ")))
        }
    };
    if good { Ok(()) } else { Err(invalid(key, text).hint(format!("It takes {wanted}."))) }
}

fn rate(text: &str) -> Option<(usize, Duration)> {
    let (count, unit) = text.split_once('/')?;
    let seconds = match unit.trim() {
        "s" | "sec" | "second" => 1,
        "m" | "min" | "minute" => 60,
        "h" | "hour" => 3600,
        _ => return None,
    };
    Some((count.trim().parse().ok().filter(|count| *count > 0)?, Duration::from_secs(seconds)))
}

fn refused(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// The error for a value that an option does not take.
pub fn invalid(key: &str, written: &str) -> Error {
    refused(format!("invalid value for option \"{key}\": \"{written}\""))
}

/// The error for an option that there is not.
pub fn unknown(key: &str, valid: &[&str]) -> Error {
    let hint = if valid.is_empty() {
        "It has no options.".to_string()
    } else {
        format!("Valid options are {}.", valid.join(", "))
    };
    refused(format!("unrecognized option \"{key}\"")).hint(hint)
}
