//! `INSERT INTO t (a[1], a[2], c.x)`: the INSERT of whole columns, which are NULL with these parts assigned.

use datafusion::sql::sqlparser::ast::{self, Expr, Ident, ObjectName, SelectItem, SetExpr, TableFactor};
use sightline_context::query::QueryContext;
use sightline_context::subscript_target::Part;
use sightline_context::user_types::cast_to;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser;
use sightline_syntax::parser::insert::Insert;
use sightline_syntax::words::fold;
use sightline_types::error::Result;

use super::{Rows, check_width, columns, rows_of, target};

/// Whether it names a part of a column.
pub(super) fn has_parts(insert: &Insert) -> bool {
    insert.head().columns.iter().any(|name| name.0.len() > 1)
}

/// The same with whole columns; none if it has no others.
pub(super) fn without_parts(ctx: &QueryContext, insert: &Insert) -> Result<Option<Insert>> {
    if !has_parts(insert) {
        return Ok(None);
    }
    let (table, names, mut whole) = (target(ctx, insert)?, &insert.columns, ast::Insert::clone(insert));
    let mut positions = Vec::new();
    for name in names {
        positions.extend(columns(&table, name.0.iter().take(1).filter_map(|p| p.as_ident()).map(fold))?);
    }
    let named = table.columns.iter().enumerate().filter(|(n, _)| positions.contains(n));
    whole.columns = named.map(|(_, column)| vec![Ident::with_quote('"', &column.name)].into()).collect();
    let Some(source) = &mut whole.source else { return Ok(Some(whole.into())) };
    if let (Rows::Values(_), SetExpr::Values(values)) = (rows_of(insert), source.body.as_mut()) {
        for row in &mut values.rows {
            row.content = gathered(&table, names, &positions, std::mem::take(&mut row.content))?;
        }
        return Ok(Some(whole.into()));
    }
    let given = (0..names.len()).map(|n| format!("c{n}")).collect::<Vec<_>>();
    let mut outer = parser::query(&format!("SELECT 1 FROM (SELECT 1) AS s({})", given.join(", ")))?;
    // ON CONFLICT sees these queries, too.
    outer.with = source.with.take();
    if let SetExpr::Select(select) = outer.body.as_mut()
        && let Some(TableFactor::Derived { subquery, .. }) = select.from.first_mut().map(|f| &mut f.relation)
    {
        std::mem::swap(subquery, source);
        let row = given.into_iter().map(|name| Expr::Identifier(Ident::new(name))).collect();
        select.projection =
            gathered(&table, names, &positions, row)?.into_iter().map(SelectItem::UnnamedExpr).collect();
    }
    **source = outer;
    Ok(Some(whole.into()))
}

/// One value for each column that is named, in the order of the table.
fn gathered(table: &TableDef, names: &[ObjectName], positions: &[usize], row: Vec<Expr>) -> Result<Vec<Expr>> {
    check_width(row.len(), positions, true)?;
    let mut values = vec![None; table.columns.len()];
    for ((name, at), value) in names.iter().zip(positions).zip(row) {
        let column = &table.columns[*at];
        let old = values[*at].take().unwrap_or_else(|| cast_to(Expr::value(ast::Value::Null), column.ty.base()));
        values[*at] = Some(if name.0.len() == 1 { value } else { Part::of(column, name)?.assigned(old, value)? });
    }
    Ok(values.into_iter().flatten().collect())
}
