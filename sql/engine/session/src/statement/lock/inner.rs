//! Queries that lock rows inside of an UPDATE or DELETE, as workers say it that take a job off a table by one statement: they
//! run first, and what they have found stands in their place.

use std::borrow::Cow;
use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::{self, Visitor, VisitorMut};
use futures::TryStreamExt;
use sightline_context::transient_relation::TransientRelation;
use sightline_syntax::parser::change::Change;
use sightline_syntax::words::given_name;
use sightline_syntax::{parser, walk};
use sightline_types::error::Result;

use super::read;
use crate::session::{Prepared, Session};
use crate::statement::returning::Returned;

/// A change whose inner queries are done: the first reads the first rows at hand, and so on.
pub(crate) struct Resolved {
    pub(crate) change: Change,
    pub(crate) given: Vec<Arc<TransientRelation>>,
}

/// Runs the inner queries of a change that lock rows; none if it has none.
///
/// # Errors
/// As for a query by itself; 42703 and the like if it needs columns of the statement around it.
pub(crate) async fn resolved(
    session: &mut Session,
    prepared: &Prepared,
    change: &Change,
    parameters: &[ScalarValue],
) -> Result<Option<Resolved>> {
    if !has_locks(change) {
        return Ok(None);
    }
    let (mut change, mut queries, mut given) = (change.clone(), Vec::new(), Vec::new());
    each(&mut change, |query| {
        let at_hand = format!("SELECT * FROM \"{}\"", given_name(queries.len()));
        if let Ok(at_hand) = parser::query(&at_hand) {
            queries.push(std::mem::replace(query, at_hand));
        }
    });
    for query in &queries {
        given.push(at_hand(session, prepared, query, parameters).await?);
    }
    Ok(Some(Resolved { change, given }))
}

/// The rows of a query that locks them, as a relation.
pub(crate) async fn at_hand(
    session: &mut Session,
    prepared: &Prepared,
    query: &ast::Query,
    parameters: &[ScalarValue],
) -> Result<Arc<TransientRelation>> {
    let (columns, mut rows, _) = Box::pin(read(session, prepared, query, parameters.to_vec())).await?;
    let mut found = Returned::new(session.context()?.as_ref(), columns);
    while let Some(batch) = rows.try_next().await? {
        found.push(batch)?;
    }
    Ok(Arc::new(found.given("locked rows")?))
}

/// A change whose inner queries lock nothing, for who wants to know what it answers.
pub(crate) fn without_inner_locks(change: &Change) -> Cow<'_, Change> {
    if !has_locks(change) {
        return Cow::Borrowed(change);
    }
    let mut plain = change.clone();
    each(&mut plain, |query| query.locks.clear());
    Cow::Owned(plain)
}

fn has_locks(change: &Change) -> bool {
    struct Locks;
    impl Visitor for Locks {
        type Break = ();

        fn pre_visit_query(&mut self, query: &ast::Query) -> ControlFlow<()> {
            if query.locks.is_empty() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        }
    }
    walk::tree(&change.with, &mut Locks).is_break()
        || walk::tree(&change.from, &mut Locks).is_break()
        || walk::tree(&change.selection, &mut Locks).is_break()
        || walk::tree(&change.assignments, &mut Locks).is_break()
}

/// Does something with each query of a change that locks rows.
fn each(change: &mut Change, work: impl FnMut(&mut ast::Query)) {
    struct Each<F>(F);
    impl<F: FnMut(&mut ast::Query)> VisitorMut for Each<F> {
        type Break = ();

        fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<()> {
            if !query.locks.is_empty() {
                (self.0)(query);
            }
            ControlFlow::Continue(())
        }
    }
    let mut each = Each(work);
    let _: ControlFlow<()> = walk::tree_mut(&mut change.with, &mut each);
    let _: ControlFlow<()> = walk::tree_mut(&mut change.from, &mut each);
    let _: ControlFlow<()> = walk::tree_mut(&mut change.selection, &mut each);
    let _: ControlFlow<()> = walk::tree_mut(&mut change.assignments, &mut each);
}
