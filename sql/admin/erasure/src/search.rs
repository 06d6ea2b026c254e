//! Finds every stored version of the rows that belong to some keys, table by table along the links of a scope.
//!
//! Parents come before the tables that refer to them, so each table is visited once. Old versions count, which needs
//! care: a value that the entity once had, such as the number of an order, may now belong to somebody else. A link is
//! therefore followed only for the *owned* values, which no current row outside the search has.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableKind;
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, TableId};

use crate::key::Key;
use crate::query::{Values, Versions, find_matches, find_table, name_values, number_items, provide_keys};
use crate::rows::{add_rows, subtract_rows};
use crate::scope::{Link, Scope, name_columns};

pub(crate) struct Search<'a> {
    ctx: &'a Arc<QueryContext>,
    scope: &'a Scope,
    keys: Values,
    /// For each of [`Scope::tables`].
    pub(crate) found: BTreeMap<TableId, Deletes>,
    /// The owned values of these columns, which several links may refer to.
    owned: HashMap<(TableId, Vec<ColumnId>), Values>,
}

impl<'a> Search<'a> {
    pub(crate) async fn run(ctx: &'a Arc<QueryContext>, scope: &'a Scope, keys: &[Key]) -> Result<Search<'a>> {
        let keys = provide_keys(ctx, keys, &scope.key_types).await?;
        let mut search = Search { ctx, scope, keys, found: BTreeMap::new(), owned: HashMap::new() };
        for table in &scope.tables {
            Box::pin(search.add_table(*table)).await?;
        }
        Ok(search)
    }

    async fn add_table(&mut self, table: TableId) -> Result<()> {
        let (scope, def) = (self.scope, &find_table(self.ctx, table)?.def);
        let mut rows = match table == scope.root.id {
            true => find_matches(self.ctx, table, &name_columns(def, &scope.key), &self.keys).await?,
            false => Deletes::default(),
        };
        for link in &scope.links {
            if link.table == table && link.cleared.is_none() {
                add_rows(&mut rows, &self.follow_link(link).await?);
            }
        }
        // A row may have had versions without the reference, such as an order from before its customer logged in.
        let primary = def.primary_key().and_then(|key| key.key_columns()).filter(|_| def.kind == TableKind::Ordinary);
        if let Some(primary) = primary.filter(|key| !rows.is_empty() && (table, key) != (scope.root.id, &scope.key)) {
            let (values, versions) = self.find_owned(table, &primary, &rows).await?;
            add_rows(&mut rows, &versions);
            self.owned.insert((table, primary), values);
        }
        self.found.insert(table, rows);
        Ok(())
    }

    /// The versions of rows that refer to those found in the link's parent.
    pub(crate) async fn follow_link(&mut self, link: &Link) -> Result<Deletes> {
        let values = self.list_owned(link.parent, &link.parent_columns).await?;
        find_matches(self.ctx, link.table, &link.values, &values).await
    }

    /// The owned values of these columns in the rows that were found.
    pub(crate) async fn list_owned(&mut self, table: TableId, columns: &[ColumnId]) -> Result<Values> {
        let name = (table, columns.to_vec());
        if !self.owned.contains_key(&name) {
            let values = self.list_referenced(table, columns).await?;
            self.owned.insert(name.clone(), values);
        }
        Ok(self.owned[&name].clone())
    }

    async fn list_referenced(&self, table: TableId, columns: &[ColumnId]) -> Result<Values> {
        let (scope, none) = (self.scope, Deletes::default());
        let rows = self.found.get(&table).unwrap_or(&none);
        let places =
            columns.iter().map(|id| scope.key.iter().position(|other| other == id)).collect::<Option<Vec<_>>>();
        let Some(places) = places.filter(|places| table == scope.root.id && places.len() == scope.key.len()) else {
            return Ok(self.find_owned(table, columns, rows).await?.0);
        };
        // The keys count even if the entity's table has no row for them.
        let owned = self.find_owned(table, columns, rows).await?.0;
        let given = number_items(&Vec::from_iter(places.iter().map(|place| format!("k.c{place}"))));
        let versions = Versions::new(self.ctx, table, Some(&none))?.with_values(&self.keys).with_values(&owned);
        let sql = format!("SELECT {given} FROM {} AS k UNION SELECT * FROM {}", name_values(0), name_values(1));
        versions.collect_values(&sql).await
    }

    /// The values of these columns in the rows, except those that a current row of somebody else has, such as the
    /// number of an order that was transferred. Also returns all versions with these values.
    pub(crate) async fn find_owned(
        &self,
        table: TableId,
        columns: &[ColumnId],
        rows: &Deletes,
    ) -> Result<(Values, Deletes)> {
        let stored = find_table(self.ctx, table)?;
        let items = name_columns(&stored.def, columns);
        let versions = Versions::new(self.ctx, table, Some(rows))?;
        let all = versions.write_query(&format!("DISTINCT {}", number_items(&items)), "");
        let values = versions.collect_values(&all).await?;
        let holders = find_matches(self.ctx, table, &items, &values).await?;
        // Only current rows can claim a value for somebody else; old versions outside the search cannot.
        let others = subtract_rows(&subtract_rows(&holders, rows), &stored.list_deleted());
        if others.is_empty() {
            return Ok((values, holders));
        }
        let others = Versions::new(self.ctx, table, Some(&others))?.with_values(&values);
        let sql = format!("SELECT * FROM {} EXCEPT {}", name_values(0), others.write_query(&items.join(", "), ""));
        let values = others.collect_values(&sql).await?;
        let holders = find_matches(self.ctx, table, &items, &values).await?;
        Ok((values, holders))
    }
}
