//! Copies of syntax trees.
//!
//! A derived `Clone` is compiled in each crate that calls it. Nearly any node, even a name, can hold an expression and thus a
//! statement, so one `clone()` costs a crate the copy of sqlparser's whole tree. [`copy_tree`] is compiled here instead.

use sqlparser::ast::{ObjectName, Query, TableAlias};

use crate::parser::Statement;
use crate::parser::definition::CreateTable;

/// As `clone()`. It saves nothing in a crate that also clones a tree, or a DataFusion expression, in another way.
#[inline(never)]
pub fn copy_tree<T: Clone>(tree: &T) -> T {
    tree.clone()
}

// Other crates reuse these instances, as those of `walk`.
macro_rules! instantiate_copies {
    ($($tree:ty),+) => {$(
        const _: () = {
            #[used]
            static COPY: fn(&$tree) -> $tree = copy_tree;
        };
    )+};
}

instantiate_copies!(Box<CreateTable>, Box<Query>, ObjectName, Option<TableAlias>, Query, Statement);
