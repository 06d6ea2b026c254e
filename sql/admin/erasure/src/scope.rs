//! The tables that an erasure changes in one catalog: those of its rules, and those of the segments, campaigns and
//! consent logs that are keyed by them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sightline_context::catalog::history::OVERRIDES;
use sightline_context::object::Object;
use sightline_context::resolve::CHANGES;
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::kind::find_handler;
use sightline_segments::entity::CONSENT_LOG;
use sightline_session::session::subscribed::SUBSCRIBED_KIND;
use sightline_storage::catalog::{ObjectDef, TableDef, TenantCatalog};
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ColumnId, ObjectId, SchemaId, TableId};
use sightline_types::sql_type::SqlType;

use crate::key::KeyType;
use crate::rules::{Action, Reference, Rules, map_to_root};

pub(crate) type Columns = BTreeSet<ColumnId>;

/// How the rows of a table refer to those of another.
pub(crate) struct Link {
    pub(crate) table: TableId,
    /// SQL expressions over `table`, which is called `t`.
    pub(crate) values: Vec<String>,
    /// The columns that they are. Empty unless it is a foreign key.
    pub(crate) columns: Vec<ColumnId>,
    pub(crate) parent: TableId,
    pub(crate) parent_columns: Vec<ColumnId>,
    /// If set, the rows are not erased but lose these columns.
    pub(crate) cleared: Option<Columns>,
}

impl Link {
    fn new(catalog: &TenantCatalog, reference: &Reference, cleared: Option<Columns>) -> Option<Link> {
        let (table, columns) = (catalog.table(TableId(reference.table))?, convert_ids(&reference.columns));
        let (parent, parent_columns) = (TableId(reference.parent), convert_ids(&reference.parent_columns));
        Some(Link { table: table.id, values: name_columns(table, &columns), columns, parent, parent_columns, cleared })
    }
}

pub(crate) struct Scope {
    pub(crate) rules: Rules,
    pub(crate) root: Arc<TableDef>,
    pub(crate) key: Vec<ColumnId>,
    pub(crate) key_types: Vec<KeyType>,
    /// The tables whose rows are erased, each after those that it refers to.
    pub(crate) tables: Vec<TableId>,
    pub(crate) links: Vec<Link>,
    /// The tables whose erased rows stay, without these columns.
    pub(crate) nulled: BTreeMap<TableId, Columns>,
    /// What results call the hidden tables.
    pub(crate) labels: BTreeMap<TableId, String>,
    /// The segments and campaigns that are keyed by these tables.
    pub(crate) objects: Vec<Arc<ObjectDef>>,
    /// The pipelines, subscriptions and expectations on these tables, each with its table.
    pub(crate) writers: Vec<(Arc<ObjectDef>, TableId)>,
    /// Those on other tables.
    pub(crate) other_writers: Vec<(Arc<ObjectDef>, TableId)>,
    /// The keys of the entities on these tables, by which consent is given.
    entity_keys: BTreeSet<(TableId, Vec<ColumnId>)>,
}

impl Scope {
    /// None if the catalog lacks the entity's table or key.
    pub(crate) fn new(catalog: &TenantCatalog, rules: &Rules) -> Result<Option<Scope>> {
        let Some(mut scope) = Scope::of_tables(catalog, rules)? else { return Ok(None) };
        for def in catalog.objects.values() {
            match find_personal_data(def)? {
                PersonalData::Members => scope.add_object(catalog, def, def.id, true)?,
                PersonalData::KeyedBy(keyed) => scope.add_object(catalog, def, keyed, false)?,
                PersonalData::Loads(table) | PersonalData::Screens(table) => {
                    let target = catalog.find_root(table);
                    let writers = if scope.changes(target) { &mut scope.writers } else { &mut scope.other_writers };
                    writers.push((def.clone(), target));
                }
                PersonalData::Subscribes => {
                    let marks = catalog.definitions.list_subject(SUBSCRIBED_KIND, def.id.0);
                    let tables = marks.filter_map(|mark| Some(catalog.find_root(TableId(mark.name.parse().ok()?))));
                    let tables = Vec::from_iter(tables.filter(|table| scope.changes(*table)));
                    scope.writers.extend(tables.into_iter().map(|table| (def.clone(), table)));
                }
                PersonalData::None | PersonalData::Copied | PersonalData::Rendered | PersonalData::Refreshed { .. } => {
                }
            }
        }
        Ok(Some(scope))
    }

    /// The scope of an export. It also has the rows that an erasure finds and leaves as they are.
    pub(crate) fn widen(self, catalog: &TenantCatalog) -> Result<Scope> {
        let (mut rules, mut tables) = (self.rules, Vec::from_iter(self.tables.iter().map(|table| table.0)));
        while let Some(kept) = rules.references.iter_mut().find(|reference| reference.action == Action::Keep) {
            // In a table that is reached by another way, such rows are somebody else's.
            kept.action = match tables.contains(&kept.table) {
                true => Action::Clear(kept.columns.iter().copied().collect()),
                false => Action::Follow,
            };
            (rules, tables) = rules.complete(catalog)?;
        }
        let mut scope = Scope::new(catalog, &rules)?.ok_or_else(|| Error::internal("a scope has lost its entity"))?;
        scope.links.retain(|link| link.cleared.is_none());
        for reference in scope.rules.references.iter().filter(|reference| reference.action != Action::Follow) {
            let columns = Columns::from_iter(convert_ids(&reference.columns));
            scope.links.extend(Link::new(catalog, reference, Some(columns)));
        }
        Ok(scope)
    }

    /// As [`new`](Scope::new), without the objects.
    pub(crate) fn of_tables(catalog: &TenantCatalog, rules: &Rules) -> Result<Option<Scope>> {
        let (Some(root), key) = (catalog.table(TableId(rules.table)), convert_ids(&rules.key)) else { return Ok(None) };
        let key_types = key.iter().map(|id| KeyType::of(&root.column_by_id(*id)?.ty)).collect::<Option<_>>();
        let Some(key_types) = key_types else { return Ok(None) };
        let (rules, order) = rules.clone().complete(catalog)?;
        let mut nulled = BTreeMap::new();
        for (table, ids) in rules.nulled.iter().filter(|(_, ids)| !ids.is_empty()) {
            let Some(def) = catalog.table(TableId(*table)) else { continue };
            nulled.insert(
                def.id,
                ids.iter().map(|id| ColumnId(*id)).filter(|id| def.column_by_id(*id).is_some()).collect(),
            );
        }
        let mut scope = Scope {
            root: root.clone(),
            key,
            key_types,
            tables: order.into_iter().map(TableId).collect(),
            links: Vec::new(),
            nulled,
            labels: BTreeMap::new(),
            objects: Vec::new(),
            writers: Vec::new(),
            other_writers: Vec::new(),
            entity_keys: BTreeSet::new(),
            rules,
        };
        scope.links = scope.list_foreign_keys(catalog);
        Ok(Some(scope))
    }

    fn list_foreign_keys(&self, catalog: &TenantCatalog) -> Vec<Link> {
        let links = self.rules.references.iter().filter_map(|reference| {
            let (table, parent) = (catalog.table(TableId(reference.table))?, TableId(reference.parent));
            let parent_columns = convert_ids(&reference.parent_columns);
            let cleared = match &reference.action {
                Action::Follow => None,
                Action::Keep => return None,
                Action::Clear(ids) => {
                    // A reference stays valid if its target survives with the referenced columns intact.
                    let is_lost = self.loses(parent, &parent_columns);
                    let nullable = table.columns.iter().filter(|c| is_lost && !c.not_null && ids.contains(&c.id.0));
                    let marked = self.find_marked(table.id);
                    let cleared =
                        Columns::from_iter(nullable.map(|c| c.id).chain(marked.into_iter().flatten().copied()));
                    Some(Some(cleared).filter(|cleared| !cleared.is_empty())?)
                }
            };
            Link::new(catalog, reference, cleared)
        });
        links.collect()
    }

    /// Adds the tables of an object, if the ON of `keyed` names a table of the scope.
    fn add_object(
        &mut self,
        catalog: &TenantCatalog,
        def: &Arc<ObjectDef>,
        keyed: ObjectId,
        has_members: bool,
    ) -> Result<()> {
        let object = Object::by_oid(catalog, keyed.0)?;
        let Some((table, names)) = object.entity(catalog)? else { return Ok(()) };
        let (parent, key) = (catalog.find_root(table.id), Vec::from_iter(names.iter().filter_map(|n| table.column(n))));
        if !self.tables.contains(&parent) || key.is_empty() {
            return Ok(());
        }
        let keyed = match (has_members, &key[..]) {
            (true, _) if object.key().len() == key.len() => list_segment_tables(catalog, def, key.len()),
            (false, [column]) if let Some(ty) = KeyType::of(&column.ty) => {
                let values = vec![format!("t.entity_key::{}", ty.name())];
                let find = |table: &HiddenTable| Some((table.find(catalog, def)?.id, Some(table.noun), values.clone()));
                let is_keyed = |table: &&HiddenTable| table.columns.iter().any(|(name, _)| *name == "entity_key");
                HiddenTable::list(def).filter(is_keyed).filter_map(find).collect()
            }
            _ => return Ok(()),
        };
        let parent_columns = convert_ids(&map_to_root(catalog, table.id, &Vec::from_iter(key.iter().map(|c| c.id))));
        for (table, label, values) in keyed {
            self.labels
                .extend(label.map(|label| (table, format!("{} ({label})", qualify(catalog, def.schema, &def.name)))));
            let (columns, parent_columns) = (Vec::new(), parent_columns.clone());
            self.links.push(Link { table, values, columns, parent, parent_columns, cleared: None });
            self.tables.push(table);
        }
        self.entity_keys.extend((!has_members).then_some((parent, parent_columns)));
        // An entry of the consent log only loses its key, since the log's length numbers the next entry.
        match CONSENT_LOG.find(catalog, def) {
            Some(log) => drop(self.nulled.insert(log.id, log.column("entity_key").iter().map(|c| c.id).collect())),
            None => self.objects.push(def.clone()),
        }
        Ok(())
    }

    pub(crate) fn changes(&self, table: TableId) -> bool {
        self.tables.contains(&table) || self.links.iter().any(|link| link.table == table)
    }

    /// Whether the erased rows of a table no longer have their values in these columns.
    pub(crate) fn loses(&self, table: TableId, columns: &[ColumnId]) -> bool {
        self.nulled.get(&table).is_none_or(|nulled| columns.iter().any(|id| nulled.contains(id)))
    }

    /// The marked columns that a row loses together with a cleared reference. In a table that is erased by another way,
    /// they describe somebody else.
    pub(crate) fn find_marked(&self, table: TableId) -> Option<&Columns> {
        self.nulled.get(&table).filter(|_| !self.tables.contains(&table))
    }

    /// Where these columns have the entity's key, if they do.
    pub(crate) fn locate_key(&self, table: TableId, columns: &[ColumnId]) -> Option<Vec<usize>> {
        let places = self.key.iter().map(|id| columns.iter().position(|other| other == id));
        places.collect::<Option<_>>().filter(|_| table == self.root.id)
    }

    /// The primary key of a table whose erased rows may arrive again without their reference, or with another key of the entity.
    pub(crate) fn find_identity(&self, table: &TableDef) -> Option<Vec<ColumnId>> {
        let links = self.links.iter().filter(|link| link.table == table.id && link.cleared.is_none());
        let mut references = links.flat_map(|link| &link.columns);
        let may_lose = table.id == self.root.id
            || self.nulled.contains_key(&table.id)
            || references.any(|id| table.column_by_id(*id).is_some_and(|column| !column.not_null));
        let key = table.primary_key()?.key_columns()?;
        (may_lose && self.changes(table.id) && self.locate_key(table.id, &key).is_none()).then_some(key)
    }

    /// Whether a load may need the values of a column to tell whose a row is.
    pub(crate) fn is_compared(&self, table: &TableDef, column: ColumnId) -> bool {
        let is_linked = |link: &Link| {
            link.table == table.id && link.columns.contains(&column)
                || link.parent == table.id && link.parent_columns.contains(&column)
        };
        table.id == self.root.id && self.key.contains(&column)
            || self.links.iter().any(is_linked)
            || self.find_identity(table).is_some_and(|key| key.contains(&column))
    }

    /// The columns, other than the entity's key, by which something that comes later can be told to be erased.
    pub(crate) fn list_traced(&self, catalog: &TenantCatalog) -> BTreeSet<(TableId, Vec<ColumnId>)> {
        let foreign_keys = || self.links.iter().filter(|link| !link.columns.is_empty());
        let mut traced = self.entity_keys.clone();
        traced.extend(foreign_keys().map(|link| (link.parent, link.parent_columns.clone())));
        traced.retain(|(table, columns)| self.locate_key(*table, columns).is_none());
        let tables = foreign_keys().map(|link| link.table).chain([self.root.id]).filter_map(|id| catalog.table(id));
        traced.extend(tables.filter_map(|table| Some((table.id, self.find_identity(table)?))));
        traced
    }

    /// The links whose values are keys of the entity, each with its values in the order of the key.
    pub(crate) fn list_key_links(&self) -> impl Iterator<Item = (&Link, Vec<String>)> {
        self.links.iter().filter(|link| link.parent == self.root.id).filter_map(|link| {
            let find = |id| link.values.get(link.parent_columns.iter().position(|other| other == id)?).cloned();
            Some((link, self.key.iter().map(find).collect::<Option<_>>()?))
        })
    }

    /// What results call a table.
    pub(crate) fn name_table(&self, catalog: &TenantCatalog, table: &TableDef) -> String {
        self.labels.get(&table.id).cloned().unwrap_or_else(|| qualify(catalog, table.schema, &table.name))
    }

    pub(crate) fn has_object(&self, id: ObjectId) -> bool {
        self.objects.iter().any(|def| def.id == id)
    }
}

/// The tables of a segment, each with its label and the expressions of its key.
fn list_segment_tables(
    catalog: &TenantCatalog,
    segment: &ObjectDef,
    width: usize,
) -> Vec<(TableId, Option<&'static str>, Vec<String>)> {
    let Some(members) = catalog.table(segment.table()) else { return Vec::new() };
    let (key, find_hidden) = (&members.columns[..width], |name| catalog.hidden_table(&segment.hidden_name(name)));
    let mut tables = vec![(members.id, None, name_columns(members, &Vec::from_iter(key.iter().map(|c| c.id))))];
    let numbered = (0..width).map(|place| format!("t.c{place}")).collect();
    tables.extend(find_hidden(CHANGES).map(|table| (table.id, Some("changes"), numbered)));
    let members = key.iter().map(|column| format!("(t.key ->> {})::{}", literal(&column.name), column.ty.base()));
    tables.extend(find_hidden(OVERRIDES.name).map(|table| (table.id, Some("overrides"), members.collect())));
    tables
}

/// What an object stores of the rows that it reads.
pub(crate) fn find_personal_data(def: &Arc<ObjectDef>) -> Result<PersonalData> {
    find_handler(def.kind).find_personal_data(def)
}

pub(crate) fn convert_ids(ids: &[u16]) -> Vec<ColumnId> {
    ids.iter().copied().map(ColumnId).collect()
}

/// The columns as SQL, for a table that is called `t`.
pub(crate) fn name_columns<'a>(table: &TableDef, ids: impl IntoIterator<Item = &'a ColumnId>) -> Vec<String> {
    ids.into_iter()
        .filter_map(|id| table.column_by_id(*id))
        .map(|column| format!("t.{}", ident(&column.name)))
        .collect()
}

pub(crate) fn list_types(table: &TableDef, ids: &[ColumnId]) -> Vec<SqlType> {
    ids.iter().filter_map(|id| Some(table.column_by_id(*id)?.ty.clone())).collect()
}

/// `schema.name`, without quotes.
pub(crate) fn qualify(catalog: &TenantCatalog, schema: SchemaId, name: &str) -> String {
    format!("{}.{name}", catalog.schema(schema).map_or("sys", |schema| &schema.name))
}
