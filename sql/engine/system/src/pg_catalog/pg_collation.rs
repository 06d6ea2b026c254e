//! `pg_collation`: PostgreSQL's rows, the other predefined collations, and those of users.

use std::collections::HashSet;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use sightline_context::catalog::fixed;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::collation::{Collation, Provider, list_predefined};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

/// `pg_class.oid` of `pg_collation`.
pub(crate) const PG_COLLATION: u32 = 3456;

const ANY_ENCODING: i32 = -1;
const UTF8: i32 = 6;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = [
        "oid",
        "collname",
        "collnamespace",
        "collowner",
        "collprovider",
        "collisdeterministic",
        "collencoding",
        "collcollate",
        "collctype",
        "colliculocale",
    ];
    let mut rows = Rows::new(relation, columns);
    let exported = fixed::lines(relation.name).filter_map(|mut fields| fields.nth(1)).collect::<HashSet<_>>();
    let added = list_predefined().filter(|collation| !exported.contains(collation.name.as_str())).cloned();
    for collation in added.chain(Collation::list(&ctx.snapshot.catalog)?) {
        let (provider, encoding, libc_locale, icu_locale) = match collation.provider {
            Provider::Icu => ("i", ANY_ENCODING, None, Some(collation.locale)),
            Provider::Libc | Provider::Default => ("c", UTF8, Some(collation.locale), None),
        };
        rows.push([
            collation.id.into(),
            collation.name.into(),
            collation.schema.into(),
            collation.owner.into(),
            provider.into(),
            true.into(),
            encoding.into(),
            libc_locale.into(),
            collation.ctype.into(),
            icu_locale.into(),
        ]);
    }
    Ok(concat_batches(&relation.arrow, [&fixed::rows(relation)?, &rows.finish()?])?)
}
