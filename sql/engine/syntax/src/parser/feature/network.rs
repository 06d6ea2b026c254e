//! NETWORK POLICY and IDENTITY PROVIDER, and the assignment of a network policy to the server, a tenant or a role.

use std::sync::Arc;

use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::OptionValue;
use crate::parser::object::clauses::options;
use crate::parser::tokens::{expect, is_word, name, one_of, string, words};

/// The addresses of a policy, as written.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AddressRules {
    pub allow: Vec<String>,
    pub deny: Vec<String>,
    pub allow_countries: Vec<String>,
    pub deny_countries: Vec<String>,
}

/// CREATE, ALTER or DROP NETWORK POLICY.
#[derive(Clone, Debug, PartialEq)]
pub struct NetworkPolicyStatement {
    pub name: String,
    /// FOR SERVER.
    pub server_wide: bool,
    /// IF EXISTS, or IF NOT EXISTS.
    pub conditional: bool,
    pub action: PolicyAction,
}

#[derive(Clone, Debug, PartialEq)]
pub enum PolicyAction {
    Create(AddressRules),
    Replace(AddressRules),
    Rename(String),
    Drop,
}

/// `ALTER … SET network_policy` and `ALTER … RESET network_policy`.
#[derive(Clone, Debug, PartialEq)]
pub struct PolicyAssignment {
    pub target: Target,
    pub policy: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Target {
    Server,
    /// `noun` is TENANT or DATABASE, for the command tag. CURRENT_CATALOG has no name.
    Tenant {
        noun: &'static str,
        name: Option<String>,
    },
    Role(String),
}

/// CREATE, ALTER or DROP IDENTITY PROVIDER.
#[derive(Clone, Debug, PartialEq)]
pub struct IdentityProviderStatement {
    pub name: String,
    /// IF EXISTS, or IF NOT EXISTS.
    pub conditional: bool,
    pub action: ProviderAction,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ProviderAction {
    Create { of_type: String, options: Vec<(String, OptionValue)> },
    Set(Vec<(String, OptionValue)>),
    Reset(Vec<String>),
    Rename(String),
    Drop,
}

impl FeatureStatement for NetworkPolicyStatement {
    fn command(&self) -> &'static str {
        match self.action {
            PolicyAction::Create(_) => "CREATE NETWORK POLICY",
            PolicyAction::Replace(_) | PolicyAction::Rename(_) => "ALTER NETWORK POLICY",
            PolicyAction::Drop => "DROP NETWORK POLICY",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

impl FeatureStatement for PolicyAssignment {
    fn command(&self) -> &'static str {
        match self.target {
            Target::Server => "ALTER SYSTEM",
            Target::Tenant { noun: "TENANT", .. } => "ALTER TENANT",
            Target::Tenant { .. } => "ALTER DATABASE",
            Target::Role(_) => "ALTER ROLE",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always(match self.target {
            Target::Role(_) => "role",
            Target::Server | Target::Tenant { .. } => "ddl",
        })
    }
}

impl FeatureStatement for IdentityProviderStatement {
    fn command(&self) -> &'static str {
        match self.action {
            ProviderAction::Create { .. } => "CREATE IDENTITY PROVIDER",
            ProviderAction::Drop => "DROP IDENTITY PROVIDER",
            _ => "ALTER IDENTITY PROVIDER",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }

    /// A secret in clear text is refused, but only after the statement has been shown.
    fn redact(&self) -> Option<String> {
        let (ProviderAction::Create { options, .. } | ProviderAction::Set(options)) = &self.action else { return None };
        let has_secret =
            options.iter().any(|(key, value)| key.contains("secret") && matches!(value, OptionValue::Text(_)));
        has_secret
            .then(|| format!("{} {} (client_secret = '********')", self.command(), crate::words::ident(&self.name)))
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let Some(verb) = ["CREATE", "ALTER", "DROP"].into_iter().find(|verb| is_word(p, 0, verb)) else { return Ok(None) };
    if words(p, &[verb, "NETWORK", "POLICY"]) {
        return Ok(Some(Arc::new(parse_policy(p, verb)?)));
    }
    if words(p, &[verb, "IDENTITY", "PROVIDER"]) {
        return Ok(Some(Arc::new(parse_provider(p, verb)?)));
    }
    if verb == "ALTER" && is_assignment(p) {
        return Ok(Some(Arc::new(parse_assignment(p)?)));
    }
    Ok(None)
}

fn parse_condition(p: &mut Parser, verb: &str) -> bool {
    words(p, if verb == "CREATE" { &["IF", "NOT", "EXISTS"] } else { &["IF", "EXISTS"] })
}

fn parse_list(
    p: &mut Parser,
    item: fn(&mut Parser) -> Result<String, ParserError>,
) -> Result<Vec<String>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let items = p.parse_comma_separated(item)?;
    p.expect_token(&Token::RParen)?;
    Ok(items)
}

fn parse_policy(p: &mut Parser, verb: &str) -> Result<NetworkPolicyStatement, ParserError> {
    let conditional = parse_condition(p, verb);
    let (policy, server_wide) = (name(p)?, words(p, &["FOR", "SERVER"]));
    let action = match verb {
        "CREATE" => PolicyAction::Create(parse_rules(p)?),
        "DROP" => PolicyAction::Drop,
        _ if words(p, &["RENAME", "TO"]) => PolicyAction::Rename(name(p)?),
        _ => PolicyAction::Replace(parse_rules(p)?),
    };
    Ok(NetworkPolicyStatement { name: policy, server_wide, conditional, action })
}

fn parse_rules(p: &mut Parser) -> Result<AddressRules, ParserError> {
    let mut rules = AddressRules::default();
    loop {
        // After a DENY, COUNTRIES alone could mean either list.
        let has_denials = !rules.deny.is_empty() || !rules.deny_countries.is_empty();
        let list = if words(p, &["ALLOW", "COUNTRIES"]) || (!has_denials && words(p, &["COUNTRIES"])) {
            &mut rules.allow_countries
        } else if words(p, &["DENY", "COUNTRIES"]) {
            &mut rules.deny_countries
        } else if words(p, &["ALLOW"]) {
            &mut rules.allow
        } else if words(p, &["DENY"]) {
            &mut rules.deny
        } else if rules == AddressRules::default() {
            return p.expected("ALLOW or DENY", p.peek_token());
        } else {
            return Ok(rules);
        };
        list.extend(parse_list(p, string)?);
    }
}

fn is_assignment(p: &Parser) -> bool {
    let verb_at = match ["SYSTEM", "ROLE", "USER", "TENANT", "DATABASE"].iter().position(|noun| is_word(p, 1, noun)) {
        Some(0) => 2,
        Some(_) => 3,
        None => return false,
    };
    let is_setting =
        |token: &Token| matches!(token, Token::Word(word) if word.value.eq_ignore_ascii_case("network_policy"));
    (is_word(p, verb_at, "SET") || is_word(p, verb_at, "RESET"))
        && is_setting(&p.peek_nth_token_ref(verb_at + 1).token)
        // `network_policy.x` is a custom setting.
        && p.peek_nth_token_ref(verb_at + 2).token != Token::Period
}

fn parse_assignment(p: &mut Parser) -> Result<PolicyAssignment, ParserError> {
    expect(p, "ALTER")?;
    let target = match one_of(p, &["SYSTEM", "ROLE", "USER", "TENANT", "DATABASE"]) {
        Some("SYSTEM") => Target::Server,
        Some(noun @ ("TENANT" | "DATABASE")) => {
            Target::Tenant { noun, name: if words(p, &["CURRENT_CATALOG"]) { None } else { Some(name(p)?) } }
        }
        _ => Target::Role(name(p)?),
    };
    let is_reset = one_of(p, &["SET", "RESET"]) == Some("RESET");
    p.advance_token();
    if is_reset {
        return Ok(PolicyAssignment { target, policy: None });
    }
    if !p.consume_token(&Token::Eq) {
        expect(p, "TO")?;
    }
    let policy = match p.peek_token_ref().token {
        Token::Word(_) if is_word(p, 0, "DEFAULT") => {
            p.advance_token();
            None
        }
        Token::Word(_) => Some(name(p)?),
        _ => Some(string(p)?),
    };
    Ok(PolicyAssignment { target, policy })
}

fn parse_provider(p: &mut Parser, verb: &str) -> Result<IdentityProviderStatement, ParserError> {
    let conditional = parse_condition(p, verb);
    let provider = name(p)?;
    let action = match verb {
        "CREATE" => {
            expect(p, "TYPE")?;
            let of_type = name(p)?;
            expect(p, "WITH")?;
            ProviderAction::Create { of_type, options: options(p)? }
        }
        "DROP" => ProviderAction::Drop,
        _ if words(p, &["RENAME", "TO"]) => ProviderAction::Rename(name(p)?),
        _ if words(p, &["SET"]) => ProviderAction::Set(options(p)?),
        _ if words(p, &["RESET"]) => ProviderAction::Reset(parse_list(p, name)?),
        _ => return p.expected("SET, RESET or RENAME TO", p.peek_token()),
    };
    Ok(IdentityProviderStatement { name: provider, conditional, action })
}
