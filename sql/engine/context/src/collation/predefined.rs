//! The collations of `pg_catalog`: PostgreSQL's, and names such as `de_DE.utf8`, which it imports from its host.
//!
//! Columns store these OIDs, so the rows of `pg_collation.tsv` must keep theirs.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::LazyLock;

use super::{Collation, Provider};
use crate::catalog::fixed;

/// The OIDs of `pg_catalog` and of the role that owns it.
const SCHEMA: u32 = 11;
const OWNER: u32 = 10;
/// As in PostgreSQL 16.
const UNICODE: u32 = 963;
const FIRST_ICU: u32 = 12342;
/// PostgreSQL's releases assign no OID from 8000 to 9999. Each ICU locale has two of them for its libc names.
const FIRST_LIBC: u32 = 8000;

static BY_OID: LazyLock<BTreeMap<u32, Collation>> = LazyLock::new(|| {
    let mut all = Vec::from_iter(fixed::lines("pg_collation").filter_map(|fields| parse_row(&Vec::from_iter(fields))));
    all.extend(list_libc_names(&all));
    all.push(define_collation(UNICODE, "unicode", Provider::Icu, "und"));
    all.into_iter().map(|collation| (collation.id, collation)).collect()
});

static BY_NAME: LazyLock<HashMap<&str, &Collation>> =
    LazyLock::new(|| list_predefined().map(|collation| (collation.name.as_str(), collation)).collect());

pub fn list_predefined() -> impl Iterator<Item = &'static Collation> {
    BY_OID.values()
}

pub(super) fn get_predefined(oid: u32) -> Option<&'static Collation> {
    BY_OID.get(&oid)
}

/// Hosts spell the encoding of a libc locale in many ways, and it does not affect the order.
pub fn find_predefined(name: &str) -> Option<&'static Collation> {
    let find_respelled = || BY_NAME.get(format!("{}.utf8", name.split_once(['.', '@'])?.0).as_str()).copied();
    BY_NAME.get(name).copied().or_else(find_respelled)
}

fn define_collation(id: u32, name: &str, provider: Provider, locale: &str) -> Collation {
    let (name, locale) = (name.to_owned(), locale.to_owned());
    let ctype = (provider == Provider::Libc).then(|| locale.clone());
    Collation { id, schema: SCHEMA, name, owner: OWNER, provider, locale, ctype, comment: None }
}

fn parse_row(fields: &[&str]) -> Option<Collation> {
    let &[oid, name, provider, _encoding, libc_locale, _ctype, icu_locale, ..] = fields else { return None };
    let (provider, locale) = match provider {
        "c" => (Provider::Libc, libc_locale),
        "i" => (Provider::Icu, icu_locale),
        _ => (Provider::Default, ""),
    };
    Some(define_collation(oid.parse().ok()?, name, provider, locale))
}

/// `zh_CN` and `zh_CN.utf8` for `zh-Hans-CN`, and so for each locale with a country.
fn list_libc_names(known: &[Collation]) -> Vec<Collation> {
    let (mut seen, mut made) = (HashSet::new(), Vec::new());
    for icu in known.iter().filter(|collation| collation.provider == Provider::Icu) {
        if let [language, .., country] = Vec::from_iter(icu.locale.split('-'))[..]
            && country.len() == 2
            && seen.insert((language, country))
        {
            let (oid, name) = (FIRST_LIBC + 2 * (icu.id - FIRST_ICU), format!("{language}_{country}"));
            let locale = format!("{name}.utf8");
            made.push(define_collation(oid, &name, Provider::Libc, &locale));
            made.push(define_collation(oid + 1, &locale, Provider::Libc, &locale));
        }
    }
    made
}
