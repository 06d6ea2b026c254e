//! The kinds of personal data: their built-in masks, and how values and column names of each are recognized.

use std::net::IpAddr;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, StringViewArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use chrono::NaiveDate;

/// What stands for the hidden part of a value, whatever its length.
const STARS: &str = "***";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PiiKind {
    Email,
    /// The 18-character number of a Chinese resident identity card.
    ResidentId,
    Iban,
    Card,
    Ip,
    Phone,
    Name,
    Address,
    Other,
}

impl PiiKind {
    /// The more specific kinds come first: detection takes the first that fits.
    pub(super) const ALL: [PiiKind; 9] = [
        PiiKind::Email,
        PiiKind::ResidentId,
        PiiKind::Iban,
        PiiKind::Card,
        PiiKind::Ip,
        PiiKind::Phone,
        PiiKind::Name,
        PiiKind::Address,
        PiiKind::Other,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            PiiKind::Email => "email",
            PiiKind::ResidentId => "resident_id",
            PiiKind::Iban => "iban",
            PiiKind::Card => "card",
            PiiKind::Ip => "ip",
            PiiKind::Phone => "phone",
            PiiKind::Name => "name",
            PiiKind::Address => "address",
            PiiKind::Other => "other",
        }
    }

    pub(super) fn find(name: &str) -> Option<PiiKind> {
        PiiKind::ALL.into_iter().find(|kind| kind.name() == name)
    }

    pub(super) fn mask_values(self, values: &ArrayRef) -> datafusion::common::Result<ArrayRef> {
        let texts = cast(values, &DataType::Utf8View)?;
        let masked = texts.as_string_view().iter().map(|text| text.map(|text| self.mask_text(text.trim())));
        Ok(Arc::new(masked.collect::<StringViewArray>()))
    }

    /// A value that is too short, or not of the expected form, is hidden completely.
    fn mask_text(self, text: &str) -> String {
        let masked = match self {
            PiiKind::Email => split_email(text).map(|(local, domain)| format!("{}@{domain}", keep_initial(local))),
            PiiKind::Phone | PiiKind::Card | PiiKind::Iban | PiiKind::ResidentId => {
                let symbols = Vec::from_iter(text.chars().filter(char::is_ascii_alphanumeric));
                (symbols.len() >= 8).then(|| format!("{STARS}{}", String::from_iter(&symbols[symbols.len() - 4..])))
            }
            PiiKind::Ip => text.parse().ok().map(|address| match address {
                IpAddr::V4(v4) => format!("{}.{}.*.*", v4.octets()[0], v4.octets()[1]),
                IpAddr::V6(v6) => format!("{:x}:{:x}:*", v6.segments()[0], v6.segments()[1]),
            }),
            PiiKind::Name => Some(keep_initial(text)),
            PiiKind::Address | PiiKind::Other => None,
        };
        masked.unwrap_or_else(|| STARS.to_string())
    }

    /// Whether a value has the form of this kind, and the right check digits if the kind has any.
    pub(super) fn matches_value(self, text: &str) -> bool {
        match self {
            PiiKind::Email => split_email(text).is_some(),
            PiiKind::ResidentId => is_resident_id(text),
            PiiKind::Iban => is_iban(text),
            PiiKind::Card => is_card(text),
            PiiKind::Ip => text.parse::<IpAddr>().is_ok(),
            PiiKind::Phone => is_phone(text),
            PiiKind::Name | PiiKind::Address | PiiKind::Other => false,
        }
    }

    /// Whether a column's name ends in a word for this kind, such as `contact_email` but not `email_count`.
    pub(super) fn matches_name(self, column: &str) -> bool {
        let words: &[&str] = match self {
            PiiKind::Email => &["email", "mail", "email_address", "邮箱", "邮件", "邮箱地址", "邮件地址"],
            PiiKind::ResidentId => {
                &["resident_id", "id_card", "idcard", "id_card_no", "身份证", "身份证号", "身份证号码"]
            }
            PiiKind::Iban => &["iban"],
            PiiKind::Card => &["card_number", "card_no", "credit_card", "卡号"],
            PiiKind::Ip => &["ip", "ip_address", "ip_addr", "ip地址"],
            PiiKind::Phone => &[
                "phone",
                "mobile",
                "tel",
                "telephone",
                "phone_number",
                "电话",
                "电话号码",
                "手机",
                "手机号",
                "手机号码",
            ],
            PiiKind::Name => &["first_name", "last_name", "full_name", "given_name", "family_name", "surname", "姓名"],
            PiiKind::Address => &["address", "street", "地址", "住址"],
            PiiKind::Other => {
                &["birthday", "birth_date", "date_of_birth", "passport", "ssn", "生日", "出生日期", "护照号"]
            }
        };
        let column = column.to_lowercase();
        words.iter().any(|word| {
            let is_whole = |before: &str| !word.is_ascii() || !before.ends_with(|c: char| c.is_ascii_alphanumeric());
            column.strip_suffix(word).is_some_and(is_whole)
        })
    }
}

fn keep_initial(text: &str) -> String {
    let mut characters = text.chars();
    match (characters.next(), characters.next()) {
        (Some(initial), Some(_)) => format!("{initial}{STARS}"),
        _ => STARS.to_string(),
    }
}

/// The parts before and after the `@` of a single address.
fn split_email(text: &str) -> Option<(&str, &str)> {
    let (local, domain) = text.split_once('@')?;
    let is_label = |label: &str| !label.is_empty() && label.chars().all(|c| c.is_alphanumeric() || c == '-');
    let is_local = !local.is_empty() && !local.contains(|c: char| c.is_whitespace() || "<>(),:;".contains(c));
    (is_local && domain.contains('.') && domain.split('.').all(is_label)).then_some((local, domain))
}

/// The digits of a text that has nothing but digits and these separators.
fn list_digits(text: &str, separators: &str) -> Option<Vec<u32>> {
    text.chars().filter(|c| !separators.contains(*c)).map(|c| c.to_digit(10)).collect()
}

/// The Luhn check. Payment cards begin with 2 to 6, which excludes timestamps in milliseconds or microseconds.
fn is_card(text: &str) -> bool {
    let weigh = |(place, digit): (usize, &u32)| if place % 2 == 0 { *digit } else { digit * 2 % 10 + digit * 2 / 10 };
    list_digits(text, " -").is_some_and(|digits| {
        (13..=19).contains(&digits.len())
            && (2..=6).contains(&digits[0])
            && digits.iter().rev().enumerate().map(weigh).sum::<u32>() % 10 == 0
    })
}

/// With its first four characters moved to the end and letters as 10 to 35, an IBAN leaves 1 when divided by 97.
fn is_iban(text: &str) -> bool {
    let values: Option<Vec<u32>> = text.chars().filter(|c| *c != ' ').map(|c| c.to_digit(36)).collect();
    values.filter(|values| (15..=34).contains(&values.len())).is_some_and(|values| {
        let (head, rest) = values.split_at(4);
        let append = |remainder: u32, value: &u32| (remainder * if *value < 10 { 10 } else { 100 } + value) % 97;
        matches!(head, [10..=35, 10..=35, 0..=9, 0..=9]) && rest.iter().chain(head).fold(0, append) == 1
    })
}

/// Six digits of the region, the date of birth, three more digits, and a check character by ISO 7064 MOD 11-2.
fn is_resident_id(text: &str) -> bool {
    let value =
        |(place, c): (usize, char)| if place == 17 && matches!(c, 'X' | 'x') { Some(10) } else { c.to_digit(10) };
    let values: Option<Vec<u32>> = text.chars().enumerate().map(value).collect();
    values.filter(|values| values.len() == 18).is_some_and(|values| {
        NaiveDate::parse_from_str(&text[6..14], "%Y%m%d").is_ok()
            && values.iter().fold(0, |sum, value| (sum * 2 + value) % 11) == 1
    })
}

/// An international number, a Chinese mobile number, or ten to twelve digits in groups. Other digits may be any identifier.
fn is_phone(text: &str) -> bool {
    let (is_international, number) = text.strip_prefix('+').map_or((false, text), |number| (true, number));
    let Some(digits) = list_digits(number, " -()") else { return false };
    let is_date = number.get(..10).is_some_and(|start| start.parse::<NaiveDate>().is_ok());
    match digits.as_slice() {
        _ if is_international => (8..=15).contains(&digits.len()),
        [1, 3..=9, ..] if digits.len() == 11 => true,
        _ => (10..=12).contains(&digits.len()) && digits.len() < number.len() && !number.starts_with('-') && !is_date,
    }
}
