//! Walks over syntax trees.
//!
//! sqlparser's walk is generic over its visitor, and reaches every type of the tree: thousands of functions are compiled for
//! each visitor, also for each closure. Here all visitors go behind `dyn`, so that the walk is compiled once for reading and
//! once for changing. `clippy.toml` keeps sqlparser's own entry points out of the rest of the crate.

use std::ops::ControlFlow;

use sqlparser::ast::{
    Expr, ObjectName, Query, Select, Statement, TableFactor, ValueWithSpan, Visit, VisitMut, Visitor, VisitorMut,
};

/// Shows the visitor all of a tree, until it breaks.
#[expect(clippy::disallowed_methods, reason = "the one walk that reads")]
pub fn tree<V: Visitor>(tree: &impl Visit, visitor: &mut V) -> ControlFlow<V::Break> {
    let mut keeping = Keeping { visitor, flow: ControlFlow::Continue(()) };
    let _: ControlFlow<()> = tree.visit(&mut Erased::<dyn Visitor<Break = ()>>(&mut keeping));
    keeping.flow
}

/// Lets the visitor change all of a tree, until it breaks.
#[expect(clippy::disallowed_methods, reason = "the one walk that changes")]
pub fn tree_mut<V: VisitorMut>(tree: &mut impl VisitMut, visitor: &mut V) -> ControlFlow<V::Break> {
    let mut keeping = Keeping { visitor, flow: ControlFlow::Continue(()) };
    let _: ControlFlow<()> = tree.visit(&mut Erased::<dyn VisitorMut<Break = ()>>(&mut keeping));
    keeping.flow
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
