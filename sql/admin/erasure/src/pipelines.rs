//! Recognises erased keys in the rows of a pipeline, whose source may still have them.

use std::collections::BTreeSet;

use arrow::array::{BooleanArray, RecordBatch};
use sightline_context::query::{QueryContext, run_blocking};
use sightline_storage::catalog::TableDef;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use crate::key::read_keys;
use crate::ledger::{Entry, Header};
use crate::rules::Rules;
use crate::scope::{Scope, name_columns};

/// `targets` are the positions of the table's columns that the rows fill.
pub fn find_erased_rows(
    ctx: &QueryContext,
    table: &TableDef,
    targets: &[usize],
    rows: &RecordBatch,
) -> Result<Option<BooleanArray>> {
    let Some(header) = Header::find(&ctx.snapshot)? else { return Ok(None) };
    let (catalog, mut erased) = (&ctx.snapshot.catalog, vec![false; rows.num_rows()]);
    let (root, filled) =
        (catalog.find_root(table.id), name_columns(table, targets.iter().map(|at| &table.columns[*at].id)));
    let types = Vec::from_iter(rows.schema_ref().fields().iter().map(|field| SqlType::of_field(field)));
    for (table, key, domain) in BTreeSet::from_iter(header.rules.iter().map(|r| (r.table, r.key.clone(), r.domain))) {
        // Only the entity is taken from the ledger. Which tables refer to it is a matter of the current catalog.
        let rules = Rules { table, key, domain, ..Rules::default() };
        let Some(scope) = Scope::of_tables(catalog, &rules)? else { continue };
        let own = (scope.root.id == root).then(|| name_columns(&scope.root, &scope.key));
        let links = scope.list_key_links().filter(|(link, _)| link.table == root && link.cleared.is_none());
        for values in own.into_iter().chain(links.map(|(_, values)| values)) {
            let find = |value| filled.iter().position(|name| name == value).map(|at| (rows.column(at), &types[at]));
            let Some(columns) = values.iter().map(find).collect::<Option<Vec<_>>>() else { continue };
            let name = header.build_namer(&rules);
            run_blocking(true, || {
                for (is_erased, key) in erased.iter_mut().zip(read_keys(&columns, &scope.key_types)?) {
                    *is_erased |= key.is_some_and(|key| Entry::exists(&ctx.snapshot, &name(&key)));
                }
                Ok::<_, Error>(())
            })?;
        }
    }
    Ok(erased.contains(&true).then(|| erased.into()))
}
