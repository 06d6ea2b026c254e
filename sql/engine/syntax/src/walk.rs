//! Walks over syntax trees.
//!
//! sqlparser's walk is generic over its visitor, and reaches every type of the tree: thousands of functions are compiled for
//! each visitor, in each crate. Here all visitors go behind `dyn`, and the walk is compiled in this crate, once for reading and
//! once for changing. `clippy.toml` bans sqlparser's own entry points elsewhere.

use std::collections::HashSet;
use std::ops::ControlFlow;

use sqlparser::ast::{
    Assignment, Cte, Distinct, Expr, FunctionArg, FunctionArguments, GroupByExpr, Insert, LimitClause, ObjectName,
    OrderBy, Query, Select, SelectItem, SetExpr, Statement, TableFactor, TableWithJoins, ValueWithSpan, Visit,
    VisitMut, Visitor, VisitorMut, With,
};

/// Shows the visitor all of a tree, until it breaks.
pub fn tree<V: Visitor>(tree: &impl Visit, visitor: &mut V) -> ControlFlow<V::Break> {
    let mut keeping = Keeping { visitor, flow: ControlFlow::Continue(()) };
    read_tree(tree, &mut keeping);
    keeping.flow
}

/// Lets the visitor change all of a tree, until it breaks.
pub fn tree_mut<V: VisitorMut>(tree: &mut impl VisitMut, visitor: &mut V) -> ControlFlow<V::Break> {
    let mut keeping = Keeping { visitor, flow: ControlFlow::Continue(()) };
    change_tree(tree, &mut keeping);
    keeping.flow
}

#[expect(clippy::disallowed_methods, reason = "the one walk that reads")]
#[inline(never)]
fn read_tree<T: Visit>(tree: &T, visitor: &mut dyn Visitor<Break = ()>) {
    let _: ControlFlow<()> = tree.visit(&mut Erased::<dyn Visitor<Break = ()>>(visitor));
}

#[expect(clippy::disallowed_methods, reason = "the one walk that changes")]
#[inline(never)]
fn change_tree<T: VisitMut>(tree: &mut T, visitor: &mut dyn VisitorMut<Break = ()>) {
    let _: ControlFlow<()> = tree.visit(&mut Erased::<dyn VisitorMut<Break = ()>>(visitor));
}

// An optimised crate reuses another's instance of a generic function only if that is `#[inline(never)]`. Add a type here when
// a walk starts at it: a crate that uses any other compiles the whole walk again.
macro_rules! instantiate_walks {
    ($($root:ty,)+) => {$(
        const _: () = {
            #[used]
            static READ: fn(&$root, &mut dyn Visitor<Break = ()>) = read_tree;
            #[used]
            static CHANGE: fn(&mut $root, &mut dyn VisitorMut<Break = ()>) = change_tree;
        };
    )+};
}

instantiate_walks! {
    Assignment, Cte, Expr, FunctionArg, FunctionArguments, GroupByExpr, Insert, Query, Select, SelectItem, SetExpr,
    Statement, TableFactor, TableWithJoins,
    Box<Query>, Box<Select>, Box<SetExpr>,
    Vec<Assignment>, Vec<Cte>, Vec<Expr>, Vec<SelectItem>, Vec<TableWithJoins>,
    Option<Distinct>, Option<Expr>, Option<LimitClause>, Option<OrderBy>, Option<With>,
    Option<Box<Query>>, Option<Vec<Assignment>>, Option<Vec<SelectItem>>,
}

/// Each expression of a tree, before those that it holds.
pub fn expressions<B>(of: &impl Visit, mut each: impl FnMut(&Expr) -> ControlFlow<B>) -> ControlFlow<B> {
    struct Each<'a, B>(&'a mut dyn FnMut(&Expr) -> ControlFlow<B>);
    impl<B> Visitor for Each<'_, B> {
        type Break = B;
        fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<B> {
            self.0(expr)
        }
    }
    tree(of, &mut Each(&mut each))
}

/// As [`expressions`], without the names of arguments.
pub fn operands<B>(of: &impl Visit, mut each: impl FnMut(&Expr) -> ControlFlow<B>) -> ControlFlow<B> {
    let mut names = HashSet::new();
    expressions(of, |expr| {
        names.extend(crate::inspect::list_argument_names(expr).map(std::ptr::from_ref));
        if names.remove(&std::ptr::from_ref(expr)) { ControlFlow::Continue(()) } else { each(expr) }
    })
}

/// Each expression of a tree to be changed, after those that it holds.
pub fn expressions_mut<B>(of: &mut impl VisitMut, mut each: impl FnMut(&mut Expr) -> ControlFlow<B>) -> ControlFlow<B> {
    struct Each<'a, B>(&'a mut dyn FnMut(&mut Expr) -> ControlFlow<B>);
    impl<B> VisitorMut for Each<'_, B> {
        type Break = B;
        fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<B> {
            self.0(expr)
        }
    }
    tree_mut(of, &mut Each(&mut each))
}

/// The name of each relation of a tree.
pub fn relations<B>(of: &impl Visit, mut each: impl FnMut(&ObjectName) -> ControlFlow<B>) -> ControlFlow<B> {
    struct Each<'a, B>(&'a mut dyn FnMut(&ObjectName) -> ControlFlow<B>);
    impl<B> Visitor for Each<'_, B> {
        type Break = B;
        fn pre_visit_relation(&mut self, name: &ObjectName) -> ControlFlow<B> {
            self.0(name)
        }
    }
    tree(of, &mut Each(&mut each))
}

/// The only visitor that sqlparser gets to see.
struct Erased<'a, V: ?Sized>(&'a mut V);

/// Keeps what a visitor broke with, so that the walk need not know its type.
struct Keeping<'a, V, B> {
    visitor: &'a mut V,
    flow: ControlFlow<B>,
}

macro_rules! hooks {
    ($($hook:ident: $node:ty,)+) => {
        hooks!(Visitor; $($hook: &$node,)+);
        hooks!(VisitorMut; $($hook: &mut $node,)+);
    };
    ($visitor:ident; $($hook:ident: $node:ty,)+) => {
        impl $visitor for Erased<'_, dyn $visitor<Break = ()> + '_> {
            type Break = ();
            $(fn $hook(&mut self, node: $node) -> ControlFlow<()> {
                self.0.$hook(node)
            })+
        }

        impl<V: $visitor> $visitor for Keeping<'_, V, V::Break> {
            type Break = ();
            $(fn $hook(&mut self, node: $node) -> ControlFlow<()> {
                self.visitor.$hook(node).map_break(|with| self.flow = ControlFlow::Break(with))
            })+
        }
    };
}

hooks! {
    pre_visit_query: Query,
    post_visit_query: Query,
    pre_visit_select: Select,
    post_visit_select: Select,
    pre_visit_relation: ObjectName,
    post_visit_relation: ObjectName,
    pre_visit_table_factor: TableFactor,
    post_visit_table_factor: TableFactor,
    pre_visit_expr: Expr,
    post_visit_expr: Expr,
    pre_visit_statement: Statement,
    post_visit_statement: Statement,
    pre_visit_value: ValueWithSpan,
    post_visit_value: ValueWithSpan,
}
