//! The options of WITH: what each takes, and what holds unless it is given. Each kind of object registers its own table.

use std::time::Duration;

use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::{Error, Result, SqlState};

use super::mailbox::{Mailbox, parse_mailboxes, to_ascii_domain};
use super::{KindTables, Object};
use crate::duration::parse_duration_us;
use crate::registry::{self, TemplateCheck};

/// The name of an option, what it takes, and what holds without it.
pub type OptionSpec = (&'static str, Takes, Omitted);

/// What an option takes.
#[derive(Clone, Copy, Debug)]
pub enum Takes {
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
    /// As `Rate`. Unless one of the rates is per second, this one applies too.
    RateWithBurst(usize),
    Template,
    /// A list of email addresses.
    Addresses,
    Address,
    HostName,
    /// Names with slashes between them.
    Folder,
    OneOf(&'static [&'static str]),
}

/// What it means if an option is not given.
#[derive(Clone, Copy, Debug)]
pub enum Omitted {
    Refused,
    Unset,
    Is(&'static str),
}

pub const SWITCH: Takes = Takes::OneOf(&["true", "false"]);
pub const PORT: Takes = Takes::Count(65_535);

/// With `owner`, readers get what the object's owner sees, whatever row policies and masks bind them.
pub const POLICIES: OptionSpec = ("policies", Takes::OneOf(&["caller", "owner"]), Omitted::Is("caller"));

/// Where the console lists an object.
pub const FOLDER: OptionSpec = ("folder", Takes::Folder, Omitted::Unset);
const FOLDER_CHARS_MAX: usize = 200;

impl Object {
    pub fn find_folder(&self) -> Option<String> {
        self.option(FOLDER.0).map(str::to_string)
    }

    /// The TYPE of a channel, probe or model.
    pub fn of_type(&self) -> &str {
        self.clauses.of_type.as_deref().unwrap_or_default()
    }

    /// Whether it is a channel that sends one HTTP request to each recipient, from the template in its option `request`.
    pub fn is_gateway(&self) -> bool {
        self.find_spec("request").is_some()
    }

    /// What an option says, or what holds without it; none for a secret.
    pub fn option(&self, key: &str) -> Option<&str> {
        match self.given(key) {
            Some(OptionValue::Text(text)) => Some(text),
            Some(OptionValue::Secret(_)) => None,
            None => match self.find_spec(key)?.2 {
                Omitted::Is(default) => Some(default),
                Omitted::Refused | Omitted::Unset => None,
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
        let second = Duration::from_secs(1);
        if let Some((_, Takes::RateWithBurst(count), _)) = self.find_spec("rate_limit")
            && limits.iter().all(|(_, window)| *window != second)
        {
            limits.push((*count, second));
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
        let tables = KindTables::find(self.def.kind);
        let (noun, types) = (self.def.kind.noun(), Vec::from_iter(tables.types.iter().map(|(name, _)| *name)));
        if !types.is_empty() && !types.contains(&self.of_type()) {
            return Err(refused(format!("unrecognized {noun} type \"{}\"", self.of_type()))
                .hint(format!("Valid types are {}.", types.join(", "))));
        }
        for (key, value) in &self.clauses.options {
            check(key, self.takes(key, others)?, value)?;
        }
        match self
            .list_specs()
            .find(|(key, _, omitted)| matches!(omitted, Omitted::Refused) && self.given(key).is_none())
        {
            Some((key, ..)) => Err(refused(format!("a {noun} of type {} needs the option \"{key}\"", self.of_type()))),
            None => Ok(()),
        }
    }

    /// Refuses an option that it cannot have.
    pub fn check_option_name(&self, key: &str, others: &[&str]) -> Result<()> {
        if others.contains(&key) { Ok(()) } else { self.takes(key, others).map(drop) }
    }

    fn takes(&self, key: &str, others: &[&str]) -> Result<Takes> {
        self.find_spec(key).map(|(_, takes, _)| *takes).ok_or_else(|| {
            let own = self.list_specs().map(|(name, ..)| *name).collect::<std::collections::BTreeSet<_>>();
            unknown(key, &own.into_iter().chain(others.iter().copied()).collect::<Vec<_>>())
        })
    }

    fn given(&self, key: &str) -> Option<&OptionValue> {
        self.clauses.options.iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    fn find_spec(&self, key: &str) -> Option<&'static OptionSpec> {
        self.list_specs().find(|(name, ..)| *name == key)
    }

    /// Those of its type first, which hide those of its kind.
    fn list_specs(&self) -> impl Iterator<Item = &'static OptionSpec> {
        let tables = KindTables::find(self.def.kind);
        tables.types.iter().filter(|(name, _)| *name == self.of_type()).flat_map(|(_, own)| *own).chain(tables.options)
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
        Takes::Rate | Takes::RateWithBurst(_) => {
            (text.split(',').all(|text| rate(text).is_some()), "a rate such as '1/s', '20/min' or '100/h'".to_string())
        }
        Takes::Addresses => (parse_mailboxes(text).is_some(), "email addresses with commas between them".to_string()),
        Takes::Address => (parse_mailboxes(text).is_some_and(|all| all.len() == 1), "one email address".to_string()),
        Takes::HostName => (text.is_ascii() && to_ascii_domain(text).is_some(), "a host name".to_string()),
        Takes::Folder => {
            let is_name = |name: &str| !name.is_empty() && name.trim() == name;
            let is_path = text.split('/').all(is_name) && text.chars().count() <= FOLDER_CHARS_MAX;
            let rule = "with no empty name, and no space around a name";
            (is_path, format!("a path such as 'Sales/Weekly', of at most {FOLDER_CHARS_MAX} characters, {rule}"))
        }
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
