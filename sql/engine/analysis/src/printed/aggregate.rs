//! What stands behind a call: WITHIN GROUP, FILTER and OVER.

use datafusion::sql::sqlparser::ast::{
    Expr, Function, OrderByExpr, WindowFrame, WindowFrameBound, WindowSpec, WindowType,
};
use sightline_syntax::parser::EXCLUDE;
use sightline_syntax::words::fold;

use super::{Kind, Node, Reader, called, given, node};
use crate::call::HYPOTHETICAL;
use crate::grouping::plain_arguments;
use crate::overload::{Found, choose};
use crate::types::OPEN;
use crate::view::{digits, direction};

fn words(text: impl Into<String>) -> Node {
    Node { kind: Kind::Plain(text.into()), ty: OPEN }
}

/// Some lists of pieces as one.
fn joined(lead: &str, items: Vec<Vec<Node>>, between: &str) -> Vec<Node> {
    [vec![words(lead)], items.join(&words(between))].concat()
}

fn ordered(keys: &[OrderByExpr], values: Vec<Node>) -> Vec<Node> {
    let keys = keys.iter().zip(values).map(|(key, value)| {
        let ty = value.ty;
        vec![Node { kind: Kind::Key(Box::new(value)), ty }, words(direction(&key.options))]
    });
    joined("ORDER BY ", keys.collect(), ", ")
}

impl Reader<'_> {
    pub(super) fn call_with_clauses(&self, call: &Function) -> Option<Node> {
        let mut pieces = if call.within_group.is_empty() { vec![self.call(call)?] } else { self.ordered_set(call)? };
        if let Some(filter) = &call.filter {
            pieces.extend([words(" FILTER (WHERE "), self.boolean(filter)?, words(")")]);
        }
        match &call.over {
            Some(WindowType::WindowSpec(spec)) if spec.window_name.is_none() => pieces.extend(self.window(spec)?),
            Some(_) => return None,
            None => {}
        }
        let ty = pieces.first()?.ty;
        if pieces.len() == 1 { pieces.pop() } else { node(Kind::Clauses(pieces), ty) }
    }

    fn ordered_set(&self, call: &Function) -> Option<Vec<Node>> {
        let name = fold(call.name.0.last()?.as_ident()?);
        let all = plain_arguments(call).chain(call.within_group.iter().map(|key| &key.expr));
        let mut all = all.map(|e| self.read(e)).collect::<Option<Vec<_>>>()?;
        let direct = all.len() - call.within_group.len();
        let ty = if HYPOTHETICAL.contains(&name.as_str()) {
            for n in 0..direct {
                all[n] = given(all[n].clone(), all.get(direct + n)?.ty)?;
            }
            let Found::One(chosen) = choose(&name, &[]) else { return None };
            chosen.result
        } else {
            let Node { kind: Kind::Call(_, cast), ty } = called(&name, all)? else { return None };
            all = cast;
            ty
        };
        let keys = ordered(&call.within_group, all.split_off(direct));
        Some([vec![node(Kind::Call(name, all), ty)?, words(" WITHIN GROUP (")], keys, vec![words(")")]].concat())
    }

    fn window(&self, spec: &WindowSpec) -> Option<Vec<Node>> {
        let excluded = match spec.order_by.last().map(|key| &key.expr) {
            Some(Expr::Identifier(mark)) => mark.value.strip_prefix(EXCLUDE),
            _ => None,
        };
        let keys = &spec.order_by[..spec.order_by.len() - usize::from(excluded.is_some())];
        let mut clauses = Vec::new();
        if !spec.partition_by.is_empty() {
            let items = spec.partition_by.iter().map(|e| Some(vec![node(Kind::Key(Box::new(self.read(e)?)), OPEN)?]));
            clauses.push(joined("PARTITION BY ", items.collect::<Option<_>>()?, ", "));
        }
        if !keys.is_empty() {
            clauses.push(ordered(keys, keys.iter().map(|key| self.read(&key.expr)).collect::<Option<_>>()?));
        }
        if let Some(frame) = &spec.window_frame {
            clauses.push(vec![words(frame_text(frame)?)]);
        }
        if let Some(what) = excluded {
            let row = if what == "current" { " ROW" } else { "" };
            clauses.push(vec![words(format!("EXCLUDE {}{row}", what.to_uppercase()))]);
        }
        Some([joined(" OVER (", clauses, " "), vec![words(")")]].concat())
    }
}

/// None for offsets that are no whole numbers.
fn frame_text(WindowFrame { units, start_bound, end_bound }: &WindowFrame) -> Option<String> {
    for bound in end_bound.iter().chain([start_bound]) {
        if let WindowFrameBound::Preceding(Some(offset)) | WindowFrameBound::Following(Some(offset)) = bound {
            digits(offset)?;
        }
    }
    Some(match end_bound {
        Some(end) => format!("{units} BETWEEN {start_bound} AND {end}"),
        None => format!("{units} {start_bound}"),
    })
}
