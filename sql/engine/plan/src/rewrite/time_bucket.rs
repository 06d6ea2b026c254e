//! The arguments of `time_bucket`: puts named ones in order, and gives literals the type that selects the right overload.

use datafusion::sql::sqlparser::ast::{Expr, FunctionArg, FunctionArgExpr, Value};
use sightline_functions::error::undefined_function;
use sightline_passes::coerce::unknown_literals::BESIDE;
use sightline_syntax::inspect::{call, placeholder};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::zone::Zone;

use super::named_arguments::given;

pub(super) const NAME: &str = "time_bucket";
const PARAMETERS: [&str; 5] = ["bucket_width", "ts", "timezone", "origin", "offset"];

/// Rewrites the arguments to positional ones.
///
/// # Errors
/// 42883 for names that no overload has, 42601 for a wrong order or a repeated name.
pub(super) fn order_arguments(args: &mut Vec<FunctionArg>) -> Result<()> {
    let Some(all) = args.iter().map(given).collect::<Option<Vec<_>>>() else { return Ok(()) };
    let positional = all.iter().take_while(|(name, _)| name.is_none()).count();
    let mut slots: [Option<Expr>; 5] = Default::default();
    for (n, (name, value)) in all.iter().enumerate() {
        let slot = match name.map(fold) {
            None if n == 2 && all.len() == 3 && positional == 3 && is_origin(value) => 3,
            None if n < positional => n,
            None => return Err(Error::new(SqlState::SYNTAX_ERROR, "positional argument cannot follow named argument")),
            Some(name) => {
                let slot = PARAMETERS.iter().position(|known| *known == name).filter(|slot| *slot >= positional);
                let slot = slot.ok_or_else(|| undefined_function(NAME))?;
                if slots[slot].is_some() {
                    let message = format!("argument name \"{name}\" used more than once");
                    return Err(Error::new(SqlState::SYNTAX_ERROR, message));
                }
                slot
            }
        };
        *slots.get_mut(slot).ok_or_else(|| undefined_function(NAME))? = Some((*value).clone());
    }
    let [Some(width), Some(time), zone, origin, offset] = slots else { return Err(undefined_function(NAME)) };
    let null = || Expr::value(Value::Null);
    let rest = match (zone, origin, offset) {
        (None, None, None) => vec![],
        // Its type says whether it is a zone, an origin or an offset.
        (Some(third), None, None) if positional == 3 => vec![third],
        (Some(zone), origin, offset) => vec![zone, origin.unwrap_or_else(null), offset.unwrap_or_else(null)],
        (None, Some(origin), None) if !is_untyped(&origin) => vec![origin],
        (None, Some(origin), None) if is_untyped(&time) => vec![cast(origin, "timestamp")?],
        (None, Some(origin), None) => vec![call(BESIDE, vec![time.clone(), origin])],
        (None, None, Some(offset)) if !is_untyped(&offset) => vec![offset],
        (None, None, Some(offset)) => vec![cast(offset, if is_number(&width) { "bigint" } else { "interval" })?],
        (None, Some(_), Some(_)) => {
            let hint = "To use both origin and offset, also pass a time zone.";
            return Err(undefined_function(NAME).hint(hint));
        }
    };
    *args = [width, time].into_iter().chain(rest).map(|e| FunctionArg::Unnamed(FunctionArgExpr::Expr(e))).collect();
    Ok(())
}

fn string(expr: &Expr) -> Option<String> {
    if let Expr::Value(value) = expr { value.clone().into_string() } else { None }
}

fn is_untyped(expr: &Expr) -> bool {
    string(expr).is_some() || placeholder(expr).is_some() || matches!(expr, Expr::Value(v) if v.value == Value::Null)
}

fn is_number(expr: &Expr) -> bool {
    matches!(expr, Expr::Value(value) if matches!(value.value, Value::Number(..)))
}

/// Whether a third argument is a literal that is a time and not a time zone.
fn is_origin(expr: &Expr) -> bool {
    string(expr).is_some_and(|text| {
        let text = text.trim().to_lowercase();
        let special = ["epoch", "now", "today", "yesterday", "tomorrow"].contains(&text.as_str());
        let has_year = text.split(|c: char| !c.is_ascii_digit()).any(|digits| digits.len() >= 4);
        special || has_year && (text.starts_with(|c: char| c.is_ascii_digit()) || Zone::of_operator(&text).is_err())
    })
}

fn cast(value: Expr, ty: &str) -> Result<Expr> {
    sightline_context::object::chart::cast_argument(value, ty)
}
