//! Builds the catalog that a dump sees.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sightline_alerts::alert::silence::{ALL, Silence, list_silences};
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize, privileges};
use sightline_context::catalog::dump::{DumpCatalog, DumpStatements, DumpViewStatements, DumpedStatement};
use sightline_context::catalog::{access, history, objects, relation_shown};
use sightline_context::object::{Object, primary_key};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::{derived, registry};
use sightline_lifecycle::dump::build_warning;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::kind::find_handler;
use sightline_lifecycle::record::state;
use sightline_lifecycle::statement::show_definition;
use sightline_plan::plan_query;
use sightline_segments::refresh::Refreshed;
use sightline_storage::catalog::access::{Acl, AclItem, list_of};
use sightline_storage::catalog::{
    AccessDef, History, JobOptions, ObjectDef, SchemaDef, TableDef, TableKind, TenantCatalog, Trigger, ViewDef,
};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::Source;
use sightline_syntax::parser::restore::MARKER;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{SUPERUSER, SchemaId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::{Grantable, Privileges};
use sightline_types::secret::Secret;
use sightline_types::sql_type::SqlType;

use crate::label::{
    Contents, Grants, Header, ObjectHeader, Pause, TenantHeader, encode_label, name_carrier_table, name_manual_table,
    name_stand_in,
};
use crate::qualify::qualify_literals;
use crate::roles;

/// The dump catalog under construction.
struct Export {
    /// The real state, with a search path under which every name is printed with its schema.
    ctx: QueryContext,
    snapshot: TenantSnapshot,
    catalog: TenantCatalog,
    labels: Vec<(u32, String)>,
    /// Pairs of dependent and dependency, using the OIDs of the real objects.
    dependencies: Vec<(u32, u32)>,
    /// Maps the OID of an object to the OID of its stand-in view.
    stand_ins: BTreeMap<u32, u32>,
    /// Dump programs hide warnings unless they are verbose, so the restore repeats them.
    omitted_objects: Vec<String>,
}

/// A query that may rely on a primary key, which lets it select columns that it does not group by.
struct GroupedQuery<'a> {
    text: String,
    search_path: &'a [String],
    reads: &'a [u32],
}

pub(crate) fn build_catalog(ctx: &Arc<QueryContext>, warnings: &mut Vec<Notice>) -> Result<Option<DumpCatalog>> {
    let source = &ctx.snapshot.catalog;
    let mut export = Export {
        ctx: set_search_path(ctx, &["pg_catalog".to_string()])?,
        snapshot: TenantSnapshot::clone(&ctx.snapshot),
        catalog: TenantCatalog::clone(source),
        labels: Vec::new(),
        dependencies: Vec::new(),
        stand_ins: BTreeMap::new(),
        omitted_objects: Vec::new(),
    };
    let has_literals = export.qualify_queries()?;
    let (grouped, silences) = (find_grouped_queries(source)?, list_silences(ctx, ALL)?);
    let (statements, has_table_statements) = (list_statements(&export.ctx, None)?, export.add_table_statements()?);
    let has_view_statements = export.add_view_statements()?;
    // A tenant that PostgreSQL can describe gets a dump that PostgreSQL can restore.
    let is_plain = !has_literals
        && !has_table_statements
        && !has_view_statements
        && statements.is_empty()
        && source.roles.is_empty()
        && silences.is_empty()
        && source.objects.values().all(|def| is_plain_view(ctx, def))
        && !rely_on_keys(ctx, &grouped)?;
    if is_plain {
        return Ok(None);
    }
    let omitted = find_omitted(ctx);
    for def in source.objects.values() {
        if omitted.contains(&def.id.0) || def.user.is_some() {
            export.omit_object(def, warnings);
        } else {
            export.add_object(def)?;
            export.add_hidden_tables(def, warnings)?;
        }
    }
    let keyed = grouped.iter().flat_map(|query| query.reads).collect::<BTreeSet<_>>();
    keyed.into_iter().filter_map(|oid| source.table(TableId(*oid))).for_each(|table| export.add_primary_key(table));
    Ok(Some(export.finish(silences, statements, warnings)))
}

impl Export {
    fn allocate_oid(&mut self) -> u32 {
        self.catalog.next_oid += 1;
        self.catalog.next_oid - 1
    }

    /// Qualifies the names in string literals of views and materialized views. Returns whether there are any.
    fn qualify_queries(&mut self) -> Result<bool> {
        let (source, mut found) = (self.ctx.snapshot.catalog.clone(), false);
        for (key, view) in &source.views {
            self.dependencies.extend(view.depends_on.iter().map(|on| (view.id.0, *on)));
            if let Some((query, oids)) = qualify_literals(&self.ctx, &view.search_path, &view.query) {
                self.catalog.views.insert(key.clone(), Arc::new(ViewDef { query, ..ViewDef::clone(view) }));
                self.dependencies.extend(oids.into_iter().map(|on| (view.id.0, on)));
                found = true;
            }
        }
        for def in source.objects.values().filter(|def| def.kind.runs() || def.kind.has_parameters()) {
            let mut clauses = Object::load(def)?.clauses;
            let (Some(Source::Query(text)) | Some(Source::Where(text))) = &mut clauses.source else { continue };
            let Some((query, oids)) = qualify_literals(&self.ctx, &def.search_path, text) else { continue };
            self.dependencies.extend(oids.into_iter().map(|on| (def.id.0, on)));
            if def.kind == ObjectKind::MaterializedView {
                (*text, found) = (query, true);
                let def = ObjectDef { clauses: clauses.written(def.kind), ..ObjectDef::clone(def) };
                self.catalog.objects.insert(def.id, Arc::new(def));
            }
        }
        Ok(found)
    }

    /// Labels ordinary tables with the statements that features store for them. Returns whether any table has such
    /// statements or is a source.
    fn add_table_statements(&mut self) -> Result<bool> {
        let mut found = false;
        for table in objects::tables(&self.ctx) {
            let statements = list_statements(&self.ctx, Some(table))?;
            found |= !statements.is_empty();
            // A dump must not read from a source, so it sees an empty table.
            if table.kind == TableKind::Source {
                let empty = TableDef { kind: TableKind::Ordinary, ..TableDef::clone(table) };
                self.catalog.tables.insert((table.schema, table.name.clone()), Arc::new(empty));
                found = true;
            }
            if !statements.is_empty() && !table.kind.is_materialized() {
                self.labels.push((table.id.0, encode_label(&Header::Table { statements }, "")));
            }
        }
        Ok(found)
    }

    /// Labels views with the statements that features store for them. Returns whether any view has some.
    fn add_view_statements(&mut self) -> Result<bool> {
        let count = self.labels.len();
        for view in objects::views(&self.ctx) {
            let lists = registry::entries::<DumpViewStatements>().iter().map(|hook| (hook.0)(&self.ctx, view));
            let statements = lists.collect::<Result<Vec<_>>>()?.concat();
            if !statements.is_empty() {
                self.labels.push((view.id.0, encode_label(&Header::Table { statements }, "")));
            }
        }
        Ok(self.labels.len() > count)
    }

    fn omit_object(&mut self, def: &ObjectDef, warnings: &mut Vec<Notice>) {
        // A role that can read a segment still gets its members, as a table.
        if def.kind == ObjectKind::Segment && authorize(&self.ctx.identity, Action::SeeObject(def)).is_ok() {
            self.show_as_table(def);
        }
        let schema = objects::schema_name(&self.ctx, def.schema.0).unwrap_or_default();
        let title = format!("{} {schema}.{}", def.kind.noun(), def.name);
        let text = format!("the dump leaves out the definition of {title}");
        self.omitted_objects.push(title);
        // Restored without its user's claims, it would send other rows.
        if def.user.is_some() {
            let warning = build_warning(text, "BACKUP includes it.");
            return warnings.push(warning.detail("It belongs to a user of an identity provider."));
        }
        let warning = build_warning(text, "Take the dump as the owner of the database or as a superuser.");
        warnings.push(warning.detail("The role has no privilege on it, or on an object that it needs."));
    }

    fn add_object(&mut self, def: &Arc<ObjectDef>) -> Result<()> {
        let manual = if def.kind == ObjectKind::Segment {
            self.show_as_table(def);
            self.add_manual_table(def)?
        } else {
            0
        };
        let oid = if def.kind.is_relation() { def.id.0 } else { self.add_stand_in(def) };
        let ctx = &self.ctx;
        let contents = match ctx.snapshot.tables.get(&def.table()).filter(|_| def.kind.is_relation()) {
            Some(table) => state::<Refreshed>(&ctx.snapshot, def.id)?.map(|refreshed| Contents {
                version: refreshed.version,
                rows: table.rows(),
                manual,
            }),
            None => None,
        };
        let table = ctx.snapshot.catalog.table(def.table());
        let header = ObjectHeader {
            statements: table.map_or(Ok(Vec::new()), |table| list_statements(ctx, Some(table)))?,
            search_path: def.search_path.clone(),
            time_zone: def.time_zone.clone(),
            paused: def
                .paused
                .as_ref()
                .map(|paused| Pause { at: paused.at, reason: derived::show_pause_reason(ctx, def) }),
            grants: list_grants(ctx, def),
            contents,
            state: find_handler(def.kind).export_state(ctx, &Object::load(def)?)?,
        };
        self.labels.push((oid, encode_label(&Header::Object(header), &show_definition(ctx, def)?.to_string())));
        self.dependencies.extend(def.depends_on().map(|on| (def.id.0, on)));
        // The locales of one name are listed in the order of their creation.
        let locales = ctx.snapshot.catalog.objects_named(def.kind, def.schema, &def.name);
        self.dependencies.extend(locales.iter().filter(|other| other.id < def.id).map(|other| (def.id.0, other.id.0)));
        Ok(())
    }

    fn add_stand_in(&mut self, def: &ObjectDef) -> u32 {
        let (oid, mut name) = (self.allocate_oid(), name_stand_in(def));
        while self.catalog.has_relation(def.schema, &name) {
            name = format!("{} {}", def.kind.noun(), self.allocate_oid());
        }
        let view = ViewDef {
            id: ViewId(oid),
            schema: def.schema,
            name: name.clone(),
            owner: def.owner,
            query: "SELECT true AS stand_in".to_string(),
            search_path: def.search_path.clone(),
            columns: vec![("stand_in".to_string(), SqlType::Boolean)],
            depends_on: Vec::new(),
            comment: None,
            column_comments: Vec::new(),
        };
        self.catalog.views.insert((def.schema, name), Arc::new(view));
        self.stand_ins.insert(def.id.0, oid);
        oid
    }

    /// Shows a segment as an ordinary table, without the properties that its definition adds.
    fn show_as_table(&mut self, segment: &ObjectDef) {
        let Some(table) = self.catalog.tables.get_mut(&(segment.schema, segment.name.clone())) else { return };
        let table = Arc::make_mut(table);
        (table.kind, table.history) = (TableKind::Ordinary, History::default());
        table.indexes.retain(|index| index.constraint.is_none());
        table.columns.iter_mut().for_each(|column| column.default = None);
    }

    /// Shows the hidden table of a segment's manual members next to the segment, unless it is empty. Returns the row
    /// count.
    fn add_manual_table(&mut self, segment: &ObjectDef) -> Result<u64> {
        let hidden = self.catalog.hidden_table(&segment.hidden_name(history::OVERRIDES.name)).cloned();
        let acl = list_of(&self.catalog.access, segment.id.0, segment.owner);
        self.add_carrier_table(segment, hidden, name_manual_table(segment), acl)
    }

    /// Shows the hidden tables of an object next to it, if the session's role may read them.
    fn add_hidden_tables(&mut self, def: &ObjectDef, warnings: &mut Vec<Notice>) -> Result<()> {
        for hidden in HiddenTable::list(def) {
            let Some(table) = hidden.find(&self.catalog, def).cloned() else { continue };
            let name = name_carrier_table(def, hidden);
            let owned = Relation::Table(Arc::new(TableDef { owner: def.owner, ..TableDef::clone(&table) }));
            if hidden.is_derived {
                if let Some(acl) = self.list_readers(def) {
                    self.add_carrier_table(def, Some(table), name, Some(acl))?;
                }
            } else if authorize(&self.ctx.identity, Action::Read(&owned)).is_ok() {
                self.add_carrier_table(def, Some(table), name, None)?;
            } else {
                let text = format!("the dump leaves out the {} of {} {}", hidden.noun, def.kind.noun(), def.name);
                warnings.push(build_warning(text, "Take the dump as the owner of the database or as a superuser."));
            }
        }
        Ok(())
    }

    /// A table ACL that grants SELECT to the roles that may read an object. `None` unless the session's role is one of
    /// them.
    fn list_readers(&self, def: &ObjectDef) -> Option<Acl> {
        let (ctx, select) = (&self.ctx, Privileges::SELECT);
        if !privileges::has(&ctx.identity, &privileges::Object::of(def), select)
            || derived::check_session(ctx, def.id.0).is_err()
        {
            return None;
        }
        let mut acl = Acl::usual(Grantable::Table, def.owner);
        let items = list_of(&self.catalog.access, def.id.0, def.owner).unwrap_or_default().0.into_iter();
        let readers = items.filter(|item| item.grantee != def.owner && item.privileges.has(select));
        acl.0.extend(readers.map(|i| AclItem { privileges: select, grantable: i.grantable.common(select), ..i }));
        Some(acl)
    }

    /// Shows a hidden table of an object as an ordinary table, unless it is empty. Returns the row count.
    fn add_carrier_table(
        &mut self,
        object: &ObjectDef,
        hidden: Option<Arc<TableDef>>,
        name: String,
        acl: Option<Acl>,
    ) -> Result<u64> {
        let stored = hidden.as_ref().and_then(|def| self.snapshot.tables.get_mut(&def.id));
        let (Some(hidden), Some(stored)) = (hidden, stored.filter(|table| table.rows() > 0)) else { return Ok(0) };
        let (schema, owner, noun) = (object.schema, object.owner, object.kind.noun());
        if self.catalog.has_relation(schema, &name) {
            let text = format!("cannot dump {noun} \"{}\": relation \"{name}\" exists", object.name);
            return Err(Error::new(SqlState::DUPLICATE_TABLE, text)
                .hint("If a restore has left it, run CALL sys.finish_restore(). Otherwise rename it."));
        }
        let comment = Some(format!("CALL sys.finish_restore() moves these rows into the {noun}."));
        let def = Arc::new(TableDef { schema, owner, name: name.clone(), comment, ..TableDef::clone(&hidden) });
        Arc::make_mut(stored).def = def.clone();
        self.catalog.tables.remove(&(hidden.schema, hidden.name.clone()));
        self.catalog.tables.insert((schema, name), def);
        if let Some(acl) = acl {
            let access = AccessDef { object: hidden.id.0, acl: Some(acl), ..AccessDef::default() };
            Arc::make_mut(&mut self.catalog.access).insert(hidden.id.0, Arc::new(access));
        }
        Ok(stored.rows())
    }

    fn add_primary_key(&mut self, table: &TableDef) {
        let Some(key) = table.primary_key().filter(|_| table.kind == TableKind::Ordinary) else { return };
        let list = |names: Vec<String>| names.iter().map(|name| ident(name)).collect::<Vec<_>>().join(", ");
        let (name, columns) = (relation_shown(&self.ctx, table.id.0), list(primary_key(table)));
        let mut sql = format!("ALTER TABLE {name} ADD CONSTRAINT {} PRIMARY KEY ({columns})", ident(&key.name));
        if !key.include.is_empty() {
            let included = key.include.iter().filter_map(|id| table.column_by_id(*id)).map(|c| c.name.clone());
            sql = format!("{sql} INCLUDE ({})", list(included.collect()));
        }
        self.labels.push((table.id.0, encode_label(&Header::PrimaryKey {}, &sql)));
    }

    /// Adds the marker schema with the roles.
    fn finish(
        mut self,
        silences: Vec<Silence>,
        statements: Vec<DumpedStatement>,
        warnings: &mut Vec<Notice>,
    ) -> DumpCatalog {
        let id = SchemaId(self.allocate_oid());
        let marker = || Arc::new(SchemaDef { id, name: MARKER.to_string(), owner: SUPERUSER, comment: None });
        let marker = self.catalog.schemas.entry(MARKER.to_string()).or_insert_with(marker);
        // A marker left by an unfinished restore lists OIDs of this database in its comment.
        Arc::make_mut(marker).comment = None;
        let marker = marker.id;
        let (ctx, sql) = (&self.ctx, roles::write_roles(&self.ctx));
        let own_roles = || ctx.snapshot.catalog.roles.values();
        let hidden = own_roles().filter(|role| role.verifier.is_some() && !ctx.identity.superuser);
        let omitted_passwords = hidden.map(|role| role.name.clone()).collect::<Vec<_>>();
        if !omitted_passwords.is_empty() {
            let text = "the dump leaves out the passwords of roles".to_string();
            warnings.push(build_warning(text, "Take the dump as a superuser to include them."));
        }
        let owner = ctx.meta.tenant(ctx.identity.tenant).and_then(|tenant| own_roles().find(|r| r.id == tenant.owner));
        let encode = |owner, silences, omitted_objects, statements| {
            let header = TenantHeader {
                owner,
                omitted_passwords: omitted_passwords.clone(),
                omitted_objects,
                statements,
                silences,
            };
            Secret::new(encode_label(&Header::Tenant(header), &sql))
        };
        let database_label = owner.map(|owner| encode(Some(owner.name.clone()), Vec::new(), Vec::new(), Vec::new()));
        let marker = (marker, encode(None, silences, self.omitted_objects, statements));
        let map_oid = |oid: u32| self.stand_ins.get(&oid).copied().unwrap_or(oid);
        let dependencies = self.dependencies.iter().map(|(later, earlier)| (map_oid(*later), map_oid(*earlier)));
        let dependencies = dependencies.filter(|(later, earlier)| later != earlier).collect();
        self.snapshot.catalog = Arc::new(self.catalog);
        DumpCatalog { snapshot: Arc::new(self.snapshot), marker, database_label, labels: self.labels, dependencies }
    }
}

fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    let lists = registry::entries::<DumpStatements>().iter().map(|hook| (hook.0)(ctx, table));
    Ok(lists.collect::<Result<Vec<_>>>()?.concat())
}

fn set_search_path(ctx: &QueryContext, path: &[String]) -> Result<QueryContext> {
    let mut settings = (*ctx.settings).clone();
    settings.set("search_path", Some(path))?;
    Ok(QueryContext { settings: Arc::new(settings), ..ctx.with_snapshot(ctx.snapshot.clone(), None) })
}

/// Whether the object is a materialized view that uses only PostgreSQL features.
fn is_plain_view(ctx: &QueryContext, def: &Arc<ObjectDef>) -> bool {
    def.kind == ObjectKind::MaterializedView
        && (&def.trigger, &def.options, &def.paused) == (&Trigger::Manual, &JobOptions::default(), &None)
        && list_grants(ctx, def).is_none()
        && Object::load(def).is_ok_and(|view| view.clauses.mode.is_none() && view.clauses.options.is_empty())
}

/// The OIDs of the objects that the role may not see, and of those that cannot be restored without them.
fn find_omitted(ctx: &QueryContext) -> BTreeSet<u32> {
    let catalog = &ctx.snapshot.catalog;
    let hidden = catalog.objects.values().filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_err());
    let (mut pending, mut omitted) = (hidden.collect::<Vec<_>>(), BTreeSet::new());
    while let Some(def) = pending.pop() {
        // A materialized view can be restored even without its label.
        if omitted.insert(def.id.0) && def.kind != ObjectKind::MaterializedView {
            pending.extend(catalog.needing(def.id.0));
        }
    }
    omitted
}

/// The full ACL of an object or, for a relation, only its MAINTAIN grants.
fn list_grants(ctx: &QueryContext, def: &ObjectDef) -> Option<Grants> {
    let mut acl = list_of(&ctx.snapshot.catalog.access, def.id.0, def.owner)?;
    if def.kind.is_relation() {
        let only = Privileges::MAINTAIN;
        acl.0.retain(|item| item.grantee != def.owner && item.privileges.has(only));
        acl.0.iter_mut().for_each(|i| *i = AclItem { privileges: only, grantable: i.grantable.common(only), ..*i });
        acl.0.first()?;
    }
    Some(Grants { owner: objects::role_name(ctx, def.owner.0).into_owned(), items: access::shown(ctx, &acl) })
}

fn find_grouped_queries(catalog: &TenantCatalog) -> Result<Vec<GroupedQuery<'_>>> {
    let views = catalog.views.values();
    let mut all = views
        .map(|view| GroupedQuery { text: view.query.clone(), search_path: &view.search_path, reads: &view.depends_on })
        .collect::<Vec<_>>();
    for def in catalog.objects.values() {
        if let Some(Source::Query(text) | Source::Where(text)) = Object::load(def)?.clauses.source {
            all.push(GroupedQuery { text, search_path: &def.search_path, reads: &def.reads });
        }
    }
    let has_key = |oid: &u32| catalog.table(TableId(*oid)).is_some_and(|table| table.primary_key().is_some());
    all.retain(|query| query.text.to_lowercase().contains("group") && query.reads.iter().any(has_key));
    Ok(all)
}

/// Whether one of the queries is invalid without primary keys.
fn rely_on_keys(ctx: &QueryContext, queries: &[GroupedQuery]) -> Result<bool> {
    if queries.is_empty() {
        return Ok(false);
    }
    let mut snapshot = TenantSnapshot::clone(&ctx.snapshot);
    for table in Arc::make_mut(&mut snapshot.catalog).tables.values_mut() {
        Arc::make_mut(table).indexes.clear();
        if let Some(stored) = snapshot.tables.get_mut(&table.id) {
            Arc::make_mut(stored).def = table.clone();
        }
    }
    let keyless = ctx.with_snapshot(Arc::new(snapshot), None);
    for query in queries {
        let (ctx, statement) = (Arc::new(set_search_path(&keyless, query.search_path)?), parser::parse(&query.text)?);
        if let [statement] = statement.as_slice()
            && let Body::Query(query) = &statement.body
            && sightline_analysis::check_query(&ctx, statement, query, &[])
                .and_then(|_| plan_query(&ctx, query, &[]))
                .is_err_and(|e| e.code() == SqlState::new("42803"))
        {
            return Ok(true);
        }
    }
    Ok(false)
}
