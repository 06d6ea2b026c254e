//! A network policy as it is stored, and the decision that it makes.

use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use sightline_context::stored::{Stored, decode_value};
use sightline_storage::catalog::Definitions;
use sightline_syntax::parser::feature::network::AddressRules;
use sightline_types::error::{Error, Result, SqlState};

/// The subject of a policy, and of an assignment to everything in its catalog: the server, or the tenant.
pub(super) const WHOLE: u32 = 0;

/// The most ranges and countries of one policy.
const ENTRIES_MAX: usize = 1000;

#[derive(Serialize, Deserialize)]
pub(super) struct Policy {
    pub allow: Vec<String>,
    pub deny: Vec<String>,
    pub allow_countries: Vec<String>,
    pub deny_countries: Vec<String>,
}

impl Stored for Policy {
    const KIND: &'static str = "network policy";
    const IS_RESTORED: bool = true;
}

/// The policy of its subject.
#[derive(Serialize, Deserialize)]
pub(super) struct Assignment {
    /// The OID of a policy in the same catalog.
    pub policy: u32,
}

impl Stored for Assignment {
    const KIND: &'static str = "network policy assignment";
    const IS_RESTORED: bool = true;
}

/// The subjects that a policy is assigned to.
pub(super) fn list_subjects(definitions: &Definitions, policy: u32) -> Result<Vec<u32>> {
    let mut subjects = Vec::new();
    for definition in definitions.list_kind(Assignment::KIND) {
        if decode_value::<Assignment>(&definition.value)?.policy == policy {
            subjects.push(definition.subject);
        }
    }
    Ok(subjects)
}

impl Policy {
    /// Validates and normalises what a statement says.
    ///
    /// # Errors
    /// 22P02, 22023, 54000.
    pub(super) fn new(written: &AddressRules) -> Result<Policy> {
        let AddressRules { allow, deny, allow_countries, deny_countries } = written;
        if allow.len() + deny.len() + allow_countries.len() + deny_countries.len() > ENTRIES_MAX {
            let message = format!("a network policy can have at most {ENTRIES_MAX} entries");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        let ranges = |texts: &[String]| texts.iter().map(|t| Ok(parse_range(t)?.to_string())).collect::<Result<_>>();
        let countries = |texts: &[String]| texts.iter().map(|text| parse_country(text)).collect::<Result<_>>();
        Ok(Policy {
            allow: ranges(allow)?,
            deny: ranges(deny)?,
            allow_countries: countries(allow_countries)?,
            deny_countries: countries(deny_countries)?,
        })
    }

    pub(super) fn has_countries(&self) -> bool {
        !self.allow_countries.is_empty() || !self.deny_countries.is_empty()
    }

    pub(super) fn parse_rules(&self) -> Result<Rules> {
        let ranges = |texts: &[String]| texts.iter().map(|text| parse_range(text)).collect::<Result<_>>();
        Ok(Rules {
            allow: ranges(&self.allow)?,
            deny: ranges(&self.deny)?,
            allow_countries: self.allow_countries.clone(),
            deny_countries: self.deny_countries.clone(),
        })
    }
}

fn parse_range(text: &str) -> Result<IpNet> {
    let invalid = || Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid address range: \"{text}\""));
    let range = text.parse::<IpNet>().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from));
    let range = range.ok_or_else(|| invalid().hint("Write an address, or a range such as 10.0.0.0/8."))?;
    if range != range.trunc() {
        return Err(invalid().detail("Value has bits set to right of mask."));
    }
    // Clients are compared in their IPv4 form, so this entry would never match.
    if range.addr() != range.addr().to_canonical() {
        return Err(invalid().hint("Write an IPv4-mapped range in IPv4 notation."));
    }
    Ok(range)
}

fn parse_country(text: &str) -> Result<String> {
    if text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        return Ok(text.to_ascii_uppercase());
    }
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid country code: \"{text}\""))
        .hint("Use the two letters of ISO 3166-1, such as CN."))
}

/// A policy with its ranges parsed.
pub(super) struct Rules {
    allow: Vec<IpNet>,
    deny: Vec<IpNet>,
    allow_countries: Vec<String>,
    deny_countries: Vec<String>,
}

impl Rules {
    /// Whether an address may log in. If the decision needs a country that cannot be looked up, it may not.
    pub(super) fn admit<'a>(&self, address: IpAddr, find_country: impl Fn() -> Option<&'a str>) -> bool {
        let is_within = |ranges: &[IpNet]| ranges.iter().any(|range| range.contains(&address));
        let is_among = |countries: &[String]| match countries {
            [] => Some(false),
            _ => find_country().map(|country| countries.iter().any(|listed| listed == country)),
        };
        if is_within(&self.deny) || is_among(&self.deny_countries) != Some(false) {
            return false;
        }
        (self.allow.is_empty() && self.allow_countries.is_empty())
            || is_within(&self.allow)
            || is_among(&self.allow_countries) == Some(true)
    }
}
