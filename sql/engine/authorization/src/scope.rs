//! What the scope of an API key takes away from its role. A session also checks the kind of each statement.

use sightline_credentials::login::Scope;
use sightline_types::error::Result;

use super::Action;
use crate::relation::Relation;

/// The relations of `pg_catalog` that show values, statements or verifiers rather than definitions.
const REVEALING: [&str; 4] = ["pg_stat", "pg_authid", "pg_shadow", "pg_seclabel"];

/// # Errors
/// 42501 if the scope excludes the action.
pub(super) fn check_scope(scope: Scope, action: Action) -> Result<()> {
    let (read_only, ingests) = (scope.is_read_only(), scope == Scope::Ingest);
    let refused = match action {
        Action::CreateIn(_) | Action::CreateTemporary => "creating a relation",
        Action::WriteFiles => "writing a file",
        Action::Insert(_) | Action::InsertColumns(..) if read_only => "inserting rows",
        Action::Draw(_) if read_only => "changing a sequence",
        Action::SetSequence(_) if read_only || ingests => "changing a sequence",
        Action::UpdateColumns(..) | Action::Delete(_) | Action::Truncate(_) if read_only || ingests => "changing rows",
        Action::Read(Relation::System(schema, name)) if holds_definitions(schema, name) => return Ok(()),
        Action::ReadColumns(_, []) => return Ok(()),
        Action::Read(_) | Action::ReadColumns(..) | Action::UseObject(_) | Action::SeeObject(_) if ingests => "reading",
        Action::ReadFiles(_) if ingests => "reading a file",
        _ => return Ok(()),
    };
    Err(scope.refuse(refused))
}

/// Drivers read these relations before they insert.
fn holds_definitions(schema: &str, name: &str) -> bool {
    matches!(schema, "pg_catalog" | "information_schema") && !REVEALING.iter().any(|prefix| name.starts_with(prefix))
}
