//! The unsubscribe link of a delivery. It is sealed with the server's key and stored nowhere, and can only drop that delivery.

use std::sync::Arc;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use sightline_context::database::{Database, find_tenant};
use sightline_context::query::QueryContext;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::words::qualified_ident;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::object_kind::ObjectKind;

use crate::address::write_public_url;

/// No other sealed value opens as such a link.
const SEAL_PURPOSE: &[u8] = b"unsubscribe link of a delivery";

/// None without `public_url`.
pub(super) fn write_url(ctx: &QueryContext, delivery: &ObjectDef) -> Result<Option<String>> {
    let fields = encode_value(&(ctx.identity.tenant.0, delivery.id.0, delivery.created_at));
    let token = BASE64_URL_SAFE_NO_PAD.encode(ctx.database.options.secret_key.sealed(SEAL_PURPOSE, fields.to_vec())?);
    Ok(write_public_url(&ctx.database, &["unsubscribe", &ctx.identity.tenant_name, &token]).map(String::from))
}

/// What a valid link stands for.
#[derive(Debug)]
pub struct DeliveryLink {
    tenant: TenantId,
    delivery: ObjectId,
    /// An OID can be given out again after a restore.
    created_at: i64,
}

impl DeliveryLink {
    /// None unless the token is one of this tenant's deliveries, which may be gone by now.
    pub fn open(database: &Database, tenant: &str, token: &str) -> Option<DeliveryLink> {
        let bytes = database.options.secret_key.opened(SEAL_PURPOSE, BASE64_URL_SAFE_NO_PAD.decode(token).ok()?)?;
        let (sealed_tenant, delivery, created_at): (u32, u32, i64) = decode_value(&bytes).ok()?;
        let tenant = find_tenant(&database.engine.meta(), tenant)?.id;
        (tenant.0 == sealed_tenant).then_some(DeliveryLink { tenant, delivery: ObjectId(delivery), created_at })
    }

    /// A session of the tenant's owner, and the delivery's qualified name. None if the delivery is gone.
    async fn find_delivery(&self, database: &Arc<Database>) -> Result<Option<(Session, String)>> {
        // The subscriber may have lost the right to use the schema, which the tenant's owner keeps.
        let Some(owner) = database.engine.meta().tenant(self.tenant).map(|tenant| tenant.owner) else {
            return Ok(None);
        };
        let mut session = Session::open_internal(database, self.tenant, owner, Vec::new())?;
        session.pass_barrier().await?;
        let catalog = database.engine.snapshot(self.tenant)?.catalog.clone();
        let is_meant = |def: &&Arc<ObjectDef>| def.kind == ObjectKind::Delivery && def.created_at == self.created_at;
        let Some(def) = catalog.object(self.delivery).filter(is_meant) else { return Ok(None) };
        Ok(Some((session, qualified_ident(catalog.schema(def.schema).map_or("", |schema| &schema.name), &def.name))))
    }

    /// # Errors
    /// Those of a consistent read.
    #[boxed]
    pub async fn is_dropped(&self, database: &Arc<Database>) -> Result<bool> {
        Ok(self.find_delivery(database).await?.is_none())
    }

    /// Drops the delivery, unless it is gone.
    ///
    /// # Errors
    /// Those of a commit.
    #[boxed]
    pub async fn drop_delivery(&self, database: &Arc<Database>) -> Result<()> {
        let Some((mut session, name)) = self.find_delivery(database).await? else { return Ok(()) };
        session.run_simple(&format!("DROP DELIVERY IF EXISTS {name}")).await.map(drop)
    }
}
