//! COMMENT ON.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{resolve_object_view, resolve_relation};
use sightline_context::user_types;
use sightline_storage::catalog::{ObjectDef, TypeBody};
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::{CommentOn, Kind};
use sightline_types::error::{Error, Result, SqlState};

use super::{done, names, role, sequence, tenant, user_type};
use crate::answer::Answer;
use crate::session::Session;

pub(super) async fn run(session: &mut Session, on: &CommentOn) -> Result<Answer> {
    let ctx = session.write_context()?;
    let text = on.text.clone();
    match on.kind {
        Kind::Table => {
            let old = names::table(&ctx, &on.name)?;
            let allowed = authorize(&ctx.identity, Action::ChangeTable(&old))?;
            let mut table = (*old).clone();
            table.comment = text;
            session.apply(allowed, vec![Op::PutTable(table)])?;
        }
        Kind::View if let Some(old) = resolve_object_view(&ctx, &on.name) => {
            let allowed = authorize(&ctx.identity, Action::ChangeObject(&old))?;
            session.apply(allowed, vec![Op::PutObject(ObjectDef { comment: text, ..ObjectDef::clone(&old) })])?;
        }
        Kind::View => {
            let old = names::view(&ctx, &on.name)?;
            let allowed = authorize(&ctx.identity, Action::ChangeView(&old))?;
            let mut view = (*old).clone();
            view.comment = text;
            session.apply(allowed, vec![Op::PutView(view)])?;
        }
        Kind::Sequence => sequence::comment(session, &ctx, on)?,
        Kind::Schema => {
            let old = names::schema(&ctx, &names::single(&on.name, &ctx.identity)?)?;
            let allowed = authorize(&ctx.identity, Action::ChangeSchema(&old))?;
            let mut schema = (*old).clone();
            schema.comment = text;
            session.apply(allowed, vec![Op::PutSchema(schema)])?;
        }
        Kind::Type | Kind::Domain => user_type::comment(session, &ctx, on, text)?,
        Kind::Extension => super::extension::check_comment(&names::last(&on.name))?,
        Kind::Column => column(session, &ctx, &on.name, text)?,
        Kind::Database => tenant::comment(session, &ctx, &names::last(&on.name), text).await?,
        Kind::Role => role::comment(session, &ctx, &names::last(&on.name), text).await?,
    }
    Ok(done("COMMENT"))
}

fn column(session: &mut Session, ctx: &Arc<QueryContext>, name: &ast::ObjectName, text: Option<String>) -> Result<()> {
    let column = names::last(name);
    let mut relation = name.clone();
    relation.0.pop();
    if relation.0.is_empty() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "column name must be qualified"));
    }
    let missing = |relation: &str| {
        let text = format!("column \"{column}\" of relation \"{relation}\" does not exist");
        Error::new(SqlState::UNDEFINED_COLUMN, text)
    };
    let found = resolve_relation(ctx, &relation);
    if found.is_err()
        && let Ok(composite) = user_types::user_type(ctx, &relation)
        && let TypeBody::Composite(fields) = &composite.body
    {
        authorize(&ctx.identity, Action::ChangeType(&composite))?;
        fields.iter().find(|(name, _)| *name == column).ok_or_else(|| missing(&composite.name))?;
        if text.is_some() {
            session.notice(Notice::warning(SqlState::new("01000"), "comments on the fields of a type are not stored"));
        }
        return Ok(());
    }
    match found? {
        Relation::Table(old) => {
            let allowed = authorize(&ctx.identity, Action::ChangeTable(&old))?;
            let mut table = (*old).clone();
            let found = table.columns.iter_mut().find(|c| c.name == column).ok_or_else(|| missing(&old.name))?;
            found.comment = text;
            session.apply(allowed, vec![Op::PutTable(table)])
        }
        Relation::View(old) => {
            let allowed = authorize(&ctx.identity, Action::ChangeView(&old))?;
            let mut view = (*old).clone();
            let at = view.columns.iter().position(|(n, _)| *n == column).ok_or_else(|| missing(&old.name))?;
            let number = u16::try_from(at + 1).unwrap_or(u16::MAX);
            view.column_comments.retain(|(n, _)| *n != number);
            view.column_comments.extend(text.map(|t| (number, t)));
            session.apply(allowed, vec![Op::PutView(view)])
        }
        Relation::Sequence(old) => {
            let text = format!("cannot set comment on relation \"{}\"", old.name);
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text).detail("This operation is not supported for sequences."))
        }
        Relation::System(_, name) => Err(Error::new(
            SqlState::INSUFFICIENT_PRIVILEGE,
            format!("permission denied: \"{name}\" is a system catalog"),
        )),
    }
}
