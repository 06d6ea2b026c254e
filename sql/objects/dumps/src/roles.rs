//! A tenant's own roles in a dump. A dump of a whole server lists only the roles that its first connection sees, so
//! each tenant's dump carries its own.

use std::fmt::Write;

use sightline_context::answer::Notice;
use sightline_context::catalog::objects;
use sightline_context::protect::policy::has_bypass;
use sightline_context::query::QueryContext;
use sightline_context::settings::Settings;
use sightline_lifecycle::dump::{build_warning, invalid_label};
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_session::statement::restore::run_nested;
use sightline_storage::catalog::RoleDef;
use sightline_syntax::parser::definition::Kind;
use sightline_syntax::parser::object::literal;
use sightline_syntax::parser::tenant::RoleStatement;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::codec::Style;
use sightline_types::codec::datetime::write_timestamp;
use sightline_types::error::{Result, SqlState};

/// Returns the statements that create the tenant's roles. Only a superuser gets the password verifiers.
pub(crate) fn write_roles(ctx: &QueryContext) -> String {
    let roles = &ctx.snapshot.catalog.roles;
    let mut statements = Vec::new();
    for role in roles.values() {
        let name = ident(&role.name);
        let bypass = if has_bypass(&ctx.meta, &ctx.snapshot.catalog, role.id) { " BYPASSRLS" } else { "" };
        statements.push(format!("CREATE ROLE {name}{bypass}{}", write_attributes(role, ctx.identity.superuser)));
        for (setting, value) in &role.settings {
            let values = if setting == "search_path" { Settings::names(value) } else { vec![value.clone()] };
            let values = values.iter().map(|value| literal(value)).collect::<Vec<_>>().join(", ");
            let setting = setting.split('.').map(ident).collect::<Vec<_>>().join(".");
            let values = if values.is_empty() { "''" } else { &values };
            statements.push(format!("ALTER ROLE {name} SET {setting} TO {values}"));
        }
        statements.extend(role.comment.as_ref().map(|text| format!("COMMENT ON ROLE {name} IS {}", literal(text))));
    }
    for member in roles.values() {
        for role in member.member_of.iter().filter_map(|id| objects::role(ctx, id.0)) {
            let admin = if member.admin_of.contains(&role.id) { " WITH ADMIN OPTION" } else { "" };
            statements.push(format!("GRANT {} TO {}{admin}", ident(&role.name), ident(&member.name)));
        }
    }
    statements.join(";\n")
}

fn write_attributes(role: &RoleDef, with_password: bool) -> String {
    let flags = [(role.login, " LOGIN"), (role.create_role, " CREATEROLE"), (!role.inherit, " NOINHERIT")];
    let mut text = flags.into_iter().filter_map(|(is_set, word)| is_set.then_some(word)).collect::<String>();
    if role.connection_limit != -1 {
        let _ = write!(text, " CONNECTION LIMIT {}", role.connection_limit);
    }
    if let Some(verifier) = role.verifier.as_ref().filter(|_| with_password) {
        let _ = write!(text, " PASSWORD {}", literal(verifier.reveal()));
    }
    if let Some(until) = role.valid_until {
        let mut moment = Vec::new();
        write_timestamp(&mut moment, until, true, &Style::default());
        let _ = write!(text, " VALID UNTIL {}", literal(&String::from_utf8_lossy(&moment)));
    }
    text
}

/// Runs the statements of [`write_roles`], and returns the names of the created roles. Existing roles are left
/// unchanged.
pub(crate) async fn restore_roles(session: &mut Session, sql: &str) -> Result<Vec<String>> {
    let mut created = Vec::new();
    for statement in parser::parse(sql)? {
        let (role, creates) = match &statement.body {
            Body::Role(role) => match role.as_ref() {
                RoleStatement::Create { name, .. } => (name.clone(), true),
                RoleStatement::Set { name, .. } => (name.clone(), false),
                RoleStatement::Grant { grant: true, members, .. } if members.len() == 1 => (members[0].clone(), false),
                _ => return Err(invalid_label()),
            },
            Body::Comment(comment) if comment.kind == Kind::Role => (names::last(&comment.name), false),
            _ => return Err(invalid_label()),
        };
        if creates && names::owner(&*session.write_context()?, &role).is_ok() {
            let text = format!("role \"{role}\" already exists, skipping");
            session.notice(Notice::new(SqlState::DUPLICATE_OBJECT, text));
        } else if creates || created.contains(&role) {
            match run_nested(session, &statement).await {
                Ok(()) if creates => created.push(role),
                Ok(()) => {}
                Err(e) if matches!(e.code(), SqlState::INSUFFICIENT_PRIVILEGE | SqlState::UNDEFINED_OBJECT) => {
                    let text = format!("role \"{role}\" is not fully restored: {}", e.message());
                    session.notice(build_warning(text, "Restore the dump as a superuser."));
                }
                Err(e) => return Err(e),
            }
        }
    }
    Ok(created)
}
