//! The WITH in front of a view's query.

use datafusion::sql::sqlparser::ast::{Cte, SelectItem, SetExpr, With};
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser::clause::with::references;
use sightline_syntax::parser::{clauses, parse_expr};
use sightline_syntax::words::fold;
use sightline_types::keywords::quote_ident;

use super::{Columns, Source, Writer};

const LINE: &str = "\n        ";

impl Writer<'_> {
    /// The clause; its queries are known from then on.
    pub(super) fn with(&mut self, with: &With) -> Option<String> {
        let all = &with.cte_tables;
        let named_before = |n: usize| all[..n].iter().any(|cte| references(cte, &fold(&all[n].alias.name)) > 0);
        // The lines of a string must not be indented.
        if with.to_string().contains('\n') || (0..all.len()).any(named_before) {
            return None;
        }
        let queries = all.iter().map(|cte| self.named_query(cte, with.recursive)).collect::<Option<Vec<_>>>()?;
        Some(format!(" WITH {}{}\n", if with.recursive { "RECURSIVE " } else { "" }, queries.join(", ")))
    }

    fn named_query(&mut self, cte: &Cte, recursive: bool) -> Option<String> {
        let quoted = |name: &str| quote_ident(name).into_owned();
        let (name, clauses) = (fold(&cte.alias.name), clauses(cte));
        let given = &cte.alias.columns[..cte.alias.columns.len() - usize::from(clauses.is_some())];
        let own = self.columns(&cte.query.body)?;
        let mut source = Source { name: name.clone(), columns: own.clone() };
        source.columns.iter_mut().zip(given).for_each(|(column, given)| column.0 = fold(&given.name));
        let mut source = Some(source);
        self.named.extend(source.take_if(|_| recursive));
        self.has_types(&cte.query.body, &own)?;
        let names = own.into_iter().map(|(name, _)| name).collect::<Vec<_>>();
        let query = self.query(&cte.query, &names)?.replace('\n', LINE);
        self.named.extend(source);
        let mut clauses = clauses.unwrap_or_default();
        if let Some((to, default)) = clauses.cycle.as_mut().and_then(|cycle| cycle.values.as_mut()) {
            for value in [to, default] {
                *value = self.item(&parse_expr(value).ok()?, &[])?.text;
            }
        }
        let list = given.iter().map(|c| quoted(&fold(&c.name))).collect::<Vec<_>>().join(", ");
        let list = if list.is_empty() { list } else { format!("({list})") };
        let how = cte.materialized.as_ref().map(|how| format!("{how} ")).unwrap_or_default();
        Some(format!("{}{list} AS {how}({LINE}{query}{LINE}){}", quoted(&name), clauses.written(quoted)))
    }

    /// Those of the first SELECT.
    pub(super) fn columns(&self, body: &SetExpr) -> Option<Columns> {
        let select = match body {
            SetExpr::Select(select) => select,
            SetExpr::SetOperation { left, .. } => return self.columns(left),
            _ => return None,
        };
        let (sources, mut columns) = (self.from(&select.from)?.1, Vec::new());
        for written in &select.projection {
            for item in self.items(std::slice::from_ref(written), &sources)? {
                let name = match written {
                    SelectItem::ExprWithAlias { alias, .. } => fold(alias),
                    SelectItem::UnnamedExpr(expr) => column_name(expr),
                    _ => item.column?,
                };
                columns.push((name, item.ty?));
            }
        }
        Some(columns)
    }

    /// None if a further SELECT has other types than the first: their common ones are not known here.
    pub(super) fn has_types(&self, body: &SetExpr, first: &Columns) -> Option<()> {
        let SetExpr::SetOperation { left, right, .. } = body else { return Some(()) };
        self.has_types(left, first)?;
        self.columns(right)?.iter().map(|c| &c.1).eq(first.iter().map(|c| &c.1)).then_some(())
    }
}
