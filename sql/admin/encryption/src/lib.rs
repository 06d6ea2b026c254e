//! The SQL side of encryption: rotation of the master key and of tenants' keys, `sys.encryption`, and encrypted columns.
//! Storage encrypts the files.

mod columns;
mod keyring;
mod master;
mod remote;
mod reseal;
mod tenant;

use sightline_context::registry::{NodeState, Registry};
use sightline_context::stored::StoredKind;
use sightline_session::answer::Answer;
use sightline_session::hooks::FeatureStatements;
use sightline_session::session::Session;
use sightline_session::statement::{changes_node, done};
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::encryption::RotateKey;
use sightline_types::error::{Error, Result};

pub use self::keyring::{KeyHost, Keyring, attach_node, follow_rotations};
pub use self::remote::{SERVICE, serve_request};

pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(keyring::NodeKeys::default())));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<RotateKey>().is_some(),
        run: |session, statement| Box::pin(run_statement(session, statement)),
        columns: |_| None,
    });
    registry.add(StoredKind::of::<keyring::KeyHistory>());
    registry.add(StoredKind::of::<tenant::Rotation>());
    registry.add(tenant::RELATION);
    columns::register(registry);
}

async fn run_statement(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let rotation = statement.downcast::<RotateKey>().ok_or_else(|| Error::internal("not a ROTATE KEY"))?;
    changes_node(session, statement.command())?;
    let ctx = session.write_context()?;
    match &rotation.tenant {
        Some(name) => tenant::rotate_keys(&ctx, name).await?,
        None => session.notice(master::rotate_key(&ctx).await?),
    }
    Ok(done(statement.command()))
}
