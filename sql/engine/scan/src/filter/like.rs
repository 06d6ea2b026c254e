//! `LIKE` with a constant pattern: searches for the pattern's longest literal piece, and matches only the strings that contain it.

use arrow::array::{ArrayRef, AsArray};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::{DataType, Schema};
use datafusion::common::Result;
use datafusion::physical_expr::expressions::{Column, LikeExpr, Literal};
use sightline_functions::text::substring_search::Needle;
use sightline_storage::column_cache::Values;

use super::Expr;
use super::lookup::Evaluate;
use super::range::without_nulls;
use super::selection::Selection;

const WILDCARDS: [char; 2] = ['%', '_'];

#[derive(Debug)]
pub(super) struct LikeSearch {
    needle: Needle,
    /// Whether containing the needle is all that the pattern requires.
    is_exact: bool,
    negated: bool,
}

impl LikeSearch {
    /// None for other expressions, and for a prefix or suffix, which needs no search.
    pub(super) fn new(expr: &Expr, schema: &Schema) -> Option<LikeSearch> {
        let like = expr.downcast_ref::<LikeExpr>().filter(|like| !like.case_insensitive())?;
        let column = like.expr().downcast_ref::<Column>()?;
        let pattern = like.pattern().downcast_ref::<Literal>()?.value().try_as_str()??;
        let is_text = *schema.fields().get(column.index())?.data_type() == DataType::Utf8View;
        if !is_text || pattern.contains('\\') || pattern.matches(WILDCARDS).count() < 2 {
            return None;
        }
        let piece = pattern.split(WILDCARDS).max_by_key(|piece| piece.len()).filter(|piece| !piece.is_empty())?;
        let is_exact = pattern.strip_prefix('%').and_then(|rest| rest.strip_suffix('%')) == Some(piece);
        Some(LikeSearch { needle: Needle::new(piece), is_exact, negated: like.negated() })
    }

    /// A bit for each string. `like` evaluates the whole expression.
    pub(super) fn evaluate(&self, strings: ArrayRef, like: Evaluate<'_>) -> Result<BooleanBuffer> {
        let found = self.needle.find_in(strings.as_string_view());
        let matches = if self.is_exact || found.count_set_bits() == 0 {
            found
        } else {
            let candidates = Selection::new(found.len(), Some(found));
            let passed = like(candidates.gather(&[Values::Plain(strings.clone())], &[0])?.remove(0))?;
            candidates.scatter(if self.negated { !&passed } else { passed })
        };
        Ok(without_nulls(if self.negated { !&matches } else { matches }, &strings))
    }
}
