//! The elements of CREATE SCHEMA. They run as the schema's owner, with the schema first in the search path.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast::{Ident, ObjectNamePart};
use sightline_plan::attach_position;
use sightline_syntax::parser::index::IndexStatement;
use sightline_syntax::parser::utility::Set;
use sightline_syntax::parser::{Body, Statement};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

use crate::session::Session;
use crate::statement::set::set_role;

/// `owner` is given if it is not the current role.
pub(super) async fn create_all(
    session: &mut Session,
    schema: &str,
    owner: Option<String>,
    elements: &[Arc<Statement>],
) -> Result<()> {
    let settings = session.settings.clone();
    let result = async {
        enter_schema(session, schema, owner)?;
        for element in elements {
            let answer = session.run_nested(qualify_element(element, schema)?).await;
            answer.map_err(|error| attach_position(error, element).moved(element.offset))?;
        }
        Ok(())
    };
    let result: Result<()> = result.await;
    session.settings = settings;
    // A new context gives the session its own identity back.
    result.and(session.write_context().map(drop))
}

fn enter_schema(session: &mut Session, schema: &str, owner: Option<String>) -> Result<()> {
    if let Some(owner) = owner {
        let set = Set { name: "role".to_string(), values: Some(vec![owner]), local: true };
        session.check_narrowing(&Body::Set(set.clone()))?;
        set_role(session, &set)?;
    }
    let path = [vec![schema.to_string()], session.settings.search_path()].concat();
    session.change_settings(true, |settings| settings.set("search_path", Some(&path)))
}

/// Puts the schema before the name of the element's relation.
fn qualify_element(element: &Statement, schema: &str) -> Result<Statement> {
    let mut element = element.clone();
    let name = match &mut element.body {
        Body::CreateSequence(sequence) => &mut sequence.name,
        Body::CreateTable(table) => &mut table.name,
        Body::CreateView(view) => &mut view.name,
        Body::Index(index) => match index.as_mut() {
            IndexStatement::Create(index) => &mut index.table,
            _ => return Ok(element),
        },
        _ => return Ok(element),
    };
    match name.0.iter().rev().nth(1).and_then(|part| part.as_ident()).map(fold) {
        None => name.0.insert(0, ObjectNamePart::Identifier(Ident::with_quote('"', schema))),
        Some(given) if given == schema => {}
        Some(given) => {
            let text = format!("CREATE specifies a schema ({given}) different from the one being created ({schema})");
            return Err(Error::new(SqlState::new("42P15"), text));
        }
    }
    Ok(element)
}
