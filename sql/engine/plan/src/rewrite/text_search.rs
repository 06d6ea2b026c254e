//! The configuration argument of the text search functions, and the dictionary of `unaccent`.

use datafusion::sql::sqlparser::ast::{Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments};
use sightline_syntax::type_names::sql_type;
use sightline_types::sql_type::{RegKind, SqlType};

use super::calls::plain_name;

/// Removes the cast from `to_tsvector('english'::regconfig, …)`, as dumps and ORMs write it. The functions look up the
/// name themselves, and the cast would make the call stable, which a generated column or an index refuses.
pub(super) fn strip_configuration_cast(f: &mut Function) {
    let FunctionArguments::List(list) = &f.args else { return };
    let Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Cast { expr, data_type, .. }))) = list.args.first()
    else {
        return;
    };
    if !matches!(sql_type(data_type), Ok(SqlType::Reg(RegKind::Config | RegKind::Dictionary)))
        || !matches!(**expr, Expr::Value(_))
    {
        return;
    }
    let (name, value) = (plain_name(f), (**expr).clone());
    if (name.ends_with("to_tsvector") || name.ends_with("to_tsquery") || matches!(&*name, "ts_headline" | "unaccent"))
        && let FunctionArguments::List(list) = &mut f.args
    {
        list.args[0] = FunctionArg::Unnamed(FunctionArgExpr::Expr(value));
    }
}
