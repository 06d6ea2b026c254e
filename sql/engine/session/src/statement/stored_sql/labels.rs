//! Carries a renamed enum label into stored SQL.
//!
//! A string's type depends on its context, so the planner is asked: in the old catalog, the new label is refused exactly where
//! the string is a value of that enum.

use std::ops::Range;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::catalog::qualified::replaced;
use sightline_context::query::QueryContext;
use sightline_plan::{build_scope, plan_for_inspection, plan_internal, plan_query};
use sightline_storage::catalog::{TenantCatalog, TypeDef, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::{BuildProbes, Rewriter, Site, list_tokens, rewrite_catalog};

/// The changes of `catalog`, in which the label has its new name. `before` still has the old one.
///
/// # Errors
/// 0A000 if a policy or mask may have the label but cannot be planned.
pub(crate) fn follow_label(
    before: &QueryContext,
    catalog: &TenantCatalog,
    def: &TypeDef,
    (old, new): (&str, &str),
) -> Result<Vec<Op>> {
    rewrite_catalog(catalog, &mut LabelRename { before, ty: catalog.sql_type(def), old, new })
}

struct LabelRename<'a> {
    before: &'a QueryContext,
    ty: SqlType,
    old: &'a str,
    new: &'a str,
}

impl Rewriter for LabelRename<'_> {
    fn rewrite_sql(&mut self, site: &Site<'_>, text: &mut String, probes: BuildProbes<'_>) -> Result<()> {
        let (mut edits, mut has_leftovers) = (Vec::new(), false);
        for TokenWithSpan { token, span } in list_tokens(text) {
            let value = match token {
                Token::SingleQuotedString(value)
                | Token::EscapedStringLiteral(value)
                | Token::UnicodeStringLiteral(value) => value,
                Token::DollarQuotedString(string) => string.value,
                _ => continue,
            };
            let probe = |sql: String| probes(&replaced(text, vec![(span, sql)]));
            let mut renamed = value.clone();
            for (range, label) in self.list_occurrences(&value).into_iter().rev() {
                let trial = literal(&[&value[..range.start], &label, &value[range.end..]].concat());
                // The planner does not read a string in a UNION, but it does check its type.
                let plans_as = |ty: &SqlType| self.can_plan(site, &probe(format!("{}::{ty}", literal(&value))));
                if probe(trial).iter().any(|query| self.refuses_new_label(site, query))
                    || value == self.old && !plans_as(&SqlType::Text) && plans_as(&self.ty)
                {
                    renamed.replace_range(range, &label);
                } else {
                    has_leftovers = true;
                }
                self.before.limits.check()?;
            }
            // The body of a DO block.
            has_leftovers |= value.contains(&literal(self.old));
            edits.extend((renamed != value).then(|| (span, literal(&renamed))));
        }
        if has_leftovers && (site.has_unplanned_text || !self.can_plan(site, &probes(text))) {
            self.report_leftovers(site)?;
        }
        *text = replaced(text, edits);
        Ok(())
    }

    fn rewrite_value(&self, ty: &SqlType, value: &mut String) {
        match ty.base() {
            own if *own == self.ty && value == self.old => *value = self.new.to_string(),
            SqlType::Array(item) if *item.base() == self.ty => {
                for (range, label) in self.list_occurrences(value).into_iter().rev() {
                    value.replace_range(range, &label);
                }
            }
            _ => {}
        }
    }
}

impl LabelRename<'_> {
    /// Where a string is the old label, or has it as an element of an array or row, each with the new text.
    fn list_occurrences(&self, value: &str) -> Vec<(Range<usize>, String)> {
        if value == self.old {
            return vec![(0..value.len(), self.new.to_string())];
        }
        let quote = |label: &str| format!("\"{}\"", label.replace('\\', "\\\\").replace('"', "\\\""));
        let is_plain = !self.new.is_empty() && self.new.chars().all(|c| c.is_alphanumeric() || c == '_');
        let new =
            if is_plain && !self.new.eq_ignore_ascii_case("null") { self.new.to_string() } else { quote(self.new) };
        let quoted = quote(self.old);
        let matches = value.match_indices(self.old).chain(value.match_indices(quoted.as_str()));
        let mut ranges = Vec::from_iter(matches.map(|(start, found)| start..start + found.len()));
        ranges.retain(|range| {
            value[..range.start].trim_end().ends_with(['{', '(', ','])
                && value[range.end..].trim_start().starts_with(['}', ')', ','])
        });
        ranges.sort_by_key(|range| range.start);
        ranges.into_iter().map(|range| (range, new.clone())).collect()
    }

    fn refuses_new_label(&self, site: &Site<'_>, query: &str) -> bool {
        // Unlike a plan that can run, this one has the types of its correlated subqueries checked.
        let planned = self.enter_site(site).and_then(|(ctx, scope)| {
            plan_internal(&ctx, plan_for_inspection(&ctx, &scope, parser::query(query)?, &[])?)
        });
        let expected = format!("invalid input value for enum {}: \"{}\"", self.ty, self.new);
        let is_expected = |error: Error| error.message() == expected;
        planned.is_err_and(is_expected) || self.plan_probe(site, query).is_err_and(is_expected)
    }

    fn can_plan(&self, site: &Site<'_>, probes: &[String]) -> bool {
        !probes.is_empty() && probes.iter().all(|query| self.plan_probe(site, query).is_ok())
    }

    fn plan_probe(&self, site: &Site<'_>, query: &str) -> Result<()> {
        plan_query(&self.enter_site(site)?.0, &parser::query(query)?, &[]).map(drop)
    }

    fn enter_site(&self, site: &Site<'_>) -> Result<(Arc<QueryContext>, ViewDef)> {
        let mut search_path = site.search_path.map_or_else(|| self.before.search_path(), <[String]>::to_vec);
        // Probes name the types of this schema without it.
        search_path.push("public".to_string());
        let scope = build_scope(self.before.identity.role, search_path, Vec::new());
        Ok((Arc::new(self.before.of_view(&scope)?), scope))
    }

    fn report_leftovers(&self, site: &Site<'_>) -> Result<()> {
        let (label, owner) = (self.old, &site.description);
        if site.is_protection {
            return Err(Error::unsupported(format!(
                "cannot rename label \"{label}\" because {owner} may depend on it"
            ))
            .hint("Drop the policy first, and create it again in the same transaction."));
        }
        let warning = Notice::warning(SqlState::new("01000"), format!("{owner} still has the string \"{label}\""));
        self.before.limits.push_notice_once(warning.hint("If it means the renamed label, change it by hand."));
        Ok(())
    }
}
