//! GRANT and REVOKE of privileges, and ALTER DEFAULT PRIVILEGES. Who gives what is worked out as PostgreSQL does it: an owner,
//! whoever may act for him, and superusers give in the owner's name, others in the name of the role that may give most.

use datafusion::sql::sqlparser::ast::{DataType, ObjectName};
use sightline_context::answer::Notice;
use sightline_context::authorize::privileges::Object;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::{is_function, object_view};
use sightline_context::external::Server;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{find_index, resolve_object_view, resolve_relation};
use sightline_context::routine;
use sightline_context::user_types::{sql_type_in, user_type};
use sightline_storage::catalog::AccessDef;
use sightline_storage::catalog::access::{Acl, AclItem, DefaultFor, EVERYBODY, INVALID_GRANT, list_of};
use sightline_storage::command::Op;
use sightline_syntax::parser::grant::{AccessStatement, GrantStatement, On, Privilege};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, RoleId, SchemaId};
use sightline_types::privileges::{Grantable, Privileges};

use super::{done, names, owned, tenant};
use crate::answer::Answer;
use crate::session::Session;

pub(super) async fn run(session: &mut Session, statement: &AccessStatement) -> Result<Answer> {
    match statement {
        AccessStatement::Grant(grant) => {
            if let On::Databases(databases) = &grant.on {
                tenant::grant(session, grant, databases).await?;
            } else {
                change(session, grant)?;
            }
        }
        AccessStatement::Default { roles, schemas, grant } => defaults(session, roles, schemas, grant)?,
        AccessStatement::DropOwned { roles, cascade } => owned::drop(session, roles, *cascade).await?,
        AccessStatement::ReassignOwned { roles, to } => owned::reassign(session, roles, to).await?,
    }
    Ok(done(statement.command()))
}

/// What is given or taken, by names of roles that are known.
pub(super) struct Given {
    pub(super) grant: bool,
    pub(crate) option: bool,
    pub(crate) cascade: bool,
    pub(super) roles: Vec<RoleId>,
}

impl Given {
    /// # Errors
    /// 42704 for a role that does not exist, 0A000 for another grantor than who says it.
    fn of(ctx: &QueryContext, grant: &GrantStatement) -> Result<Given> {
        if let Some(by) = &grant.granted_by
            && names::owner(ctx, by)? != ctx.identity.role
        {
            return Err(Error::unsupported("grantor must be current user"));
        }
        let role = |name: &String| if name == "public" { Ok(EVERYBODY) } else { names::owner(ctx, name) };
        let roles = grant.roles.iter().map(role).collect::<Result<_>>()?;
        Ok(Given { grant: grant.grant, option: grant.option, cascade: grant.cascade, roles })
    }

    /// The list after these privileges were given or taken in the name of a role.
    ///
    /// # Errors
    /// 0LP01, 2BP01.
    pub(crate) fn apply(&self, acl: Acl, owner: RoleId, grantor: RoleId, privileges: Privileges) -> Result<Acl> {
        self.roles.iter().try_fold(acl, |acl, grantee| {
            if self.grant && self.option && *grantee == EVERYBODY {
                return Err(Error::new(INVALID_GRANT, "grant options can only be granted to roles"));
            }
            // GRANT … WITH GRANT OPTION gives both, REVOKE takes both, REVOKE GRANT OPTION FOR only the option.
            let of = |wanted: bool| if wanted { privileges } else { Privileges::NONE };
            let item = AclItem {
                grantee: *grantee,
                grantor,
                privileges: of(self.grant || !self.option),
                grantable: of(!self.grant || self.option),
            };
            if self.grant { acl.grant(item, owner) } else { acl.revoke(item, owner, self.cascade) }
        })
    }
}

/// In whose name the session gives these privileges, and which of them it may give.
fn grantor(ctx: &QueryContext, acl: &Acl, owner: RoleId, wanted: Privileges) -> (RoleId, Privileges) {
    let identity = &ctx.identity;
    if identity.superuser || identity.owner || identity.role == owner {
        return (owner, wanted);
    }
    let mut best = (identity.role, Privileges::NONE);
    for role in identity.roles.iter().copied() {
        let may = acl.held(owner, |r| r == role).1.common(wanted);
        if may.count() > best.1.count() {
            best = (role, may);
        }
    }
    best
}

/// What PostgreSQL tells of privileges that were not given or taken.
fn tell(session: &mut Session, grant: bool, wanted: (Privileges, bool), now: Privileges, name: &str) {
    let (wanted, all) = wanted;
    let done = if grant { "were granted" } else { "could be revoked" };
    let text = match now.is_empty() {
        true => format!("no privileges {done} for {name}"),
        false if now != wanted && !all => format!("not all privileges {done} for {name}"),
        false => return,
    };
    session.notice(Notice::warning(SqlState::new(if grant { "01007" } else { "01006" }), text));
}

/// The privileges of these names on a kind of object, and whether ALL was said; those of columns are left out.
fn wanted(privileges: &[Privilege], kind: Privileges, noun: &str) -> Result<(Privileges, bool)> {
    let mut all = (Privileges::NONE, false);
    for privilege in privileges.iter().filter(|p| p.columns.is_empty()) {
        if privilege.name == "all" {
            return Ok((kind, true));
        }
        all.0 = all.0.and(one(&privilege.name, kind, noun)?);
    }
    Ok(all)
}

fn one(name: &str, kind: Privileges, noun: &str) -> Result<Privileges> {
    let upper = name.to_uppercase();
    let Some(privilege) = Privileges::named(&upper) else {
        return Err(Error::new(SqlState::SYNTAX_ERROR, format!("unrecognized privilege type \"{name}\"")));
    };
    if kind.has(privilege) {
        return Ok(privilege);
    }
    Err(Error::new(INVALID_GRANT, format!("invalid privilege type {upper} for {noun}")))
}

/// Refuses columns of what has none.
fn no_columns(privileges: &[Privilege]) -> Result<()> {
    match privileges.iter().any(|p| !p.columns.is_empty()) {
        true => Err(Error::new(INVALID_GRANT, "column privileges are only valid for relations")),
        false => Ok(()),
    }
}

/// ALL TABLES means the objects that are listed as views, too. It gives nothing on those that run: who may read them sees their commands.
fn of_object_views(
    session: &mut Session,
    ctx: &QueryContext,
    given: &Given,
    privileges: &[Privilege],
    schema: SchemaId,
) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let (said, all) = wanted(privileges, Grantable::Refreshed.all().and(Privileges::USAGE), "relation")?;
    let listed = catalog.objects.values().filter(|def| def.schema == schema && object_view::of(catalog, def).is_some());
    for def in listed.filter(|def| said.has(Privileges::SELECT) && !(given.grant && def.kind.runs())) {
        let meant = if all { def.kind.grantable().all() } else { Privileges::SELECT };
        of_object(session, ctx, given, (meant, all), &Object::of(def))?;
    }
    Ok(())
}

fn change(session: &mut Session, grant: &GrantStatement) -> Result<()> {
    let ctx = session.write_context()?;
    let given = Given::of(&ctx, grant)?;
    let catalog = &ctx.snapshot.catalog;
    let privileges = grant.privileges.as_slice();
    match &grant.on {
        On::Tables(tables) => {
            for name in tables {
                if let Some(def) = resolve_object_view(&ctx, name) {
                    let wanted = plain(privileges, def.kind.grantable(), def.kind.noun())?;
                    of_object(session, &ctx, &given, wanted, &Object::of(&def))?;
                    continue;
                }
                let relation = relation(&ctx, name)?;
                of_relation(session, &ctx, &given, privileges, &relation, false)?;
            }
            Ok(())
        }
        On::Sequences(sequences) => {
            no_columns(privileges)?;
            for name in sequences {
                let relation = relation(&ctx, name)?;
                of_relation(session, &ctx, &given, privileges, &relation, true)?;
            }
            Ok(())
        }
        On::TablesIn(schemas) => {
            for schema in known_schemas(&ctx, schemas)? {
                let tables = catalog.tables_of(schema).map(|t| Relation::Table(t.clone()));
                let views = catalog.views.values().filter(|v| v.schema == schema).map(|v| Relation::View(v.clone()));
                for relation in tables.chain(views) {
                    of_relation(session, &ctx, &given, privileges, &relation, false)?;
                }
                of_object_views(session, &ctx, &given, privileges, schema)?;
            }
            Ok(())
        }
        On::SequencesIn(schemas) => {
            no_columns(privileges)?;
            for schema in known_schemas(&ctx, schemas)? {
                for sequence in catalog.sequences.values().filter(|s| s.schema == schema) {
                    of_relation(session, &ctx, &given, privileges, &Relation::Sequence(sequence.clone()), true)?;
                }
            }
            Ok(())
        }
        On::Schemas(schemas) => {
            let wanted = plain(privileges, Grantable::Schema, "schema")?;
            for id in known_schemas(&ctx, schemas)? {
                let schema = names::schema_by_id(&ctx, id)?;
                of_object(session, &ctx, &given, wanted, &Object::schema(&schema))?;
            }
            Ok(())
        }
        On::Types(types) | On::Domains(types) => {
            let domains = matches!(grant.on, On::Domains(_));
            let wanted = plain(privileges, Grantable::Type, if domains { "domain" } else { "type" })?;
            for name in types {
                // Everybody may use the types of the system.
                let built_in = || sql_type_in(&ctx, &DataType::Custom(name.clone(), Vec::new())).is_ok();
                match user_type(&ctx, name) {
                    Ok(def) => of_object(session, &ctx, &given, wanted, &Object::of_type(&def))?,
                    Err(_) if given.grant && built_in() => {}
                    Err(e) => return Err(e),
                }
            }
            Ok(())
        }
        On::Objects(kind, names) => {
            let wanted = plain(privileges, kind.grantable(), kind.noun())?;
            for name in names {
                for def in sightline_context::object::find_all(&ctx, *kind, name)? {
                    of_object(session, &ctx, &given, wanted, &Object::of(&def))?;
                }
            }
            Ok(())
        }
        On::Functions(functions) => {
            let wanted = plain(privileges, Grantable::Function, "function")?;
            for (name, types) in functions {
                if routine::list_candidates(&ctx, &routine::Lookup::Session, name)?.is_empty() {
                    function(&ctx, &given, name, types.as_deref())?;
                    continue;
                }
                let resolve = |types: &Vec<DataType>| types.iter().map(|ty| routine::resolve_type(&ctx, ty)).collect();
                let types: Option<Vec<u32>> = types.as_ref().map::<Result<_>, _>(resolve).transpose()?;
                let found = routine::find_signature(&ctx, name, types.as_deref())?;
                of_object(session, &ctx, &given, wanted, &found.to_object())?;
            }
            Ok(())
        }
        On::FunctionsIn(schemas) => {
            let wanted = plain(privileges, Grantable::Function, "function")?;
            let schemas = known_schemas(&ctx, schemas)?;
            for found in
                routine::Routine::list(catalog)?.iter().filter(|found| schemas.contains(&SchemaId(found.schema)))
            {
                of_object(session, &ctx, &given, wanted, &found.to_object())?;
            }
            Ok(())
        }
        On::Servers(servers) => {
            no_columns(privileges)?;
            let wanted = wanted(privileges, Privileges::USAGE, "foreign server")?;
            for name in servers {
                of_object(session, &ctx, &given, wanted, &Server::find_named(catalog, name)?.to_object())?;
            }
            Ok(())
        }
        On::Languages(languages) => {
            plain(privileges, Grantable::Type, "language")?;
            match languages.iter().find(|l| !matches!(l.as_str(), "sql" | "internal" | "c" | "plpgsql" | "wasm")) {
                Some(name) => {
                    Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("language \"{name}\" does not exist")))
                }
                None if given.grant => Ok(()),
                None => Err(Error::unsupported("REVOKE ON LANGUAGE is not supported")),
            }
        }
        On::Databases(_) | On::New(_) => Err(Error::internal("privileges of another kind of object")),
    }
}

/// The privileges on a kind of object that has no columns.
pub(super) fn plain(privileges: &[Privilege], kind: Grantable, noun: &str) -> Result<(Privileges, bool)> {
    no_columns(privileges)?;
    wanted(privileges, kind.all(), noun)
}

/// Everybody may call the built-in functions.
fn function(ctx: &QueryContext, given: &Given, name: &ObjectName, types: Option<&[DataType]>) -> Result<()> {
    let last = names::last(name);
    if !is_function(&last) {
        let text = match types {
            None => format!("could not find a function named \"{last}\""),
            Some(types) => {
                let shown = types.iter().map(|ty| sql_type_in(ctx, ty).map(|ty| ty.to_string()));
                format!("function {last}({}) does not exist", shown.collect::<Result<Vec<_>>>()?.join(", "))
            }
        };
        return Err(Error::new(SqlState::UNDEFINED_FUNCTION, text));
    }
    if given.grant { Ok(()) } else { Err(Error::unsupported("REVOKE ON FUNCTION is not supported")) }
}

/// The tenant's schemas of these names; those of the system are for everybody and are left out.
fn known_schemas(ctx: &QueryContext, schemas: &[String]) -> Result<Vec<SchemaId>> {
    let own = schemas.iter().filter(|name| !matches!(name.as_str(), "pg_catalog" | "information_schema" | "sys"));
    own.map(|name| names::schema(ctx, name).map(|schema| schema.id)).collect()
}

fn relation(ctx: &QueryContext, name: &ObjectName) -> Result<Relation> {
    if let Some((table, id)) = find_index(ctx, name)?
        && let Some(index) = table.indexes.iter().find(|i| i.id == id)
    {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is an index", index.name)));
    }
    resolve_relation(ctx, name)
}

/// Changes what was granted of a relation; `sequence` for ON SEQUENCE.
fn of_relation(
    session: &mut Session,
    ctx: &QueryContext,
    given: &Given,
    privileges: &[Privilege],
    relation: &Relation,
    sequence: bool,
) -> Result<()> {
    let both = Grantable::Table.all().and(Grantable::Sequence.all());
    let (object, columns) = match relation {
        Relation::Table(t) => (Object::table(t), t.columns.iter().map(|c| (c.id, c.name.clone())).collect::<Vec<_>>()),
        Relation::View(v) => {
            let columns = (1..).zip(&v.columns).map(|(n, (name, _))| (ColumnId(n), name.clone()));
            (Object::view(v), columns.collect())
        }
        Relation::Sequence(s) => (Object::sequence(s), Vec::new()),
        Relation::System(_, name) => {
            let (wanted, _) = wanted(privileges, both, "relation")?;
            // Everybody may read them.
            return match given.grant && wanted == Privileges::SELECT {
                true => Ok(()),
                false => Err(Error::unsupported(format!("the privileges of \"{name}\" cannot be changed"))
                    .hint("Everybody may read the relations of the system, each what concerns him.")),
            };
        }
    };
    let both = both.and(object.kind.all());
    if sequence && object.kind != Grantable::Sequence {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a sequence", object.name)));
    }
    let named = if sequence {
        wanted(privileges, object.kind.all(), "sequence")?
    } else {
        wanted(privileges, both, "relation")?
    };
    let (mut wanted, all) = (named.0.common(if named.1 { object.kind.all() } else { both }), named.1);
    let beyond = wanted.without(object.kind.all());
    if !beyond.is_empty() && object.kind == Grantable::Sequence {
        let text = format!("sequence \"{}\" only supports USAGE, SELECT, and UPDATE privileges", object.name);
        session.notice(Notice::warning(INVALID_GRANT, text));
        wanted = wanted.without(beyond);
    } else if !beyond.is_empty() {
        return Err(Error::new(INVALID_GRANT, "invalid privilege type USAGE for table"));
    }
    let mut def = ctx.snapshot.catalog.access.get(&object.oid).map(|d| AccessDef::clone(d)).unwrap_or_default();
    def.object = object.oid;
    let mut allowed = None;
    let whole = list(ctx, &object);
    if !wanted.is_empty() {
        allowed = Some(authorize(&ctx.identity, Action::Grant(&object))?);
        let (grantor, may) = grantor(ctx, &whole, object.owner, wanted);
        tell(session, given.grant, (wanted, all), may, &format!("\"{}\"", object.name));
        if !may.is_empty() {
            def.acl = Some(given.apply(whole.clone(), object.owner, grantor, may)?);
        }
    }
    for (column, name, wanted, implied) in of_columns(given, privileges, &object, &columns, &def, wanted)? {
        if !implied {
            allowed = Some(authorize(&ctx.identity, Action::GrantColumn(&object, column))?);
        }
        let acl = def.column(column).cloned().unwrap_or_default();
        // Who may give a privilege on the table may give it on a column.
        let merged = Acl(whole.0.iter().chain(&acl.0).copied().collect());
        let (grantor, may) = grantor(ctx, &merged, object.owner, wanted);
        if !implied {
            let shown = format!("column \"{name}\" of relation \"{}\"", object.name);
            tell(session, given.grant, (wanted, false), may, &shown);
        }
        let acl = given.apply(acl, object.owner, grantor, may)?;
        def.columns.retain(|(id, _)| *id != column);
        if !acl.0.is_empty() {
            def.columns.push((column, acl));
        }
    }
    def.columns.sort_by_key(|(id, _)| *id);
    match allowed {
        Some(allowed) => put(session, allowed, def),
        None => Ok(()),
    }
}

/// The columns that something is to be done with: their numbers and names, the privileges, and whether only a REVOKE on the
/// whole table implies it.
fn of_columns(
    given: &Given,
    privileges: &[Privilege],
    object: &Object<'_>,
    columns: &[(ColumnId, String)],
    def: &AccessDef,
    whole: Privileges,
) -> Result<Vec<(ColumnId, String, Privileges, bool)>> {
    let mut all: Vec<(ColumnId, String, Privileges, bool)> = Vec::new();
    let implied = whole.common(Grantable::Column.all());
    if !given.grant && !implied.is_empty() {
        let known = columns.iter().filter(|(id, _)| def.column(*id).is_some());
        all.extend(known.map(|(id, name)| (*id, name.clone(), implied, true)));
    }
    for privilege in privileges.iter().filter(|p| !p.columns.is_empty()) {
        let wanted = match privilege.name.as_str() {
            "all" => Grantable::Column.all(),
            name => one(name, Grantable::Column.all(), "column")?,
        };
        for name in &privilege.columns {
            let Some((id, _)) = columns.iter().find(|(_, known)| known == name) else {
                let text = format!("column \"{name}\" of relation \"{}\" does not exist", object.name);
                return Err(Error::new(SqlState::UNDEFINED_COLUMN, text));
            };
            match all.iter_mut().find(|(known, ..)| known == id) {
                Some(known) => (known.2, known.3) = (known.2.and(wanted), false),
                None => all.push((*id, name.clone(), wanted, false)),
            }
        }
    }
    Ok(all)
}

/// The access list of an object as it counts now.
fn list(ctx: &QueryContext, object: &Object<'_>) -> Acl {
    let known = list_of(&ctx.snapshot.catalog.access, object.oid, object.owner);
    known.unwrap_or_else(|| Acl::usual(object.kind, object.owner))
}

fn of_object(
    session: &mut Session,
    ctx: &QueryContext,
    given: &Given,
    (wanted, all): (Privileges, bool),
    object: &Object<'_>,
) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::Grant(object))?;
    let acl = list(ctx, object);
    let (grantor, may) = grantor(ctx, &acl, object.owner, wanted);
    tell(session, given.grant, (wanted, all), may, &format!("\"{}\"", object.name));
    if may.is_empty() {
        return Ok(());
    }
    let acl = Some(given.apply(acl, object.owner, grantor, may)?);
    put(session, allowed, AccessDef { object: object.oid, acl, ..AccessDef::default() })
}

fn put(session: &mut Session, allowed: Allowed, def: AccessDef) -> Result<()> {
    session.apply(allowed, vec![Op::PutAccess(def)])
}

/// ALTER DEFAULT PRIVILEGES.
fn defaults(session: &mut Session, roles: &[String], schemas: &[String], grant: &GrantStatement) -> Result<()> {
    let On::New(kind) = grant.on else { return Err(Error::internal("default privileges of what there is")) };
    let ctx = session.write_context()?;
    let given = Given::of(&ctx, grant)?;
    let noun = match kind {
        Grantable::Sequence => "sequence",
        Grantable::Schema => "schema",
        Grantable::Type => "type",
        Grantable::Function => "function",
        Grantable::Table
        | Grantable::Column
        | Grantable::Database
        | Grantable::Refreshed
        | Grantable::Job
        | Grantable::Resource
        | Grantable::Picture => "relation",
    };
    let (wanted, _) = plain(&grant.privileges, kind, noun)?;
    if kind == Grantable::Schema && !schemas.is_empty() {
        return Err(Error::new(INVALID_GRANT, "cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS"));
    }
    let mut owners = Vec::new();
    for name in roles {
        let owner = names::owner(&ctx, name)?;
        let refusal = format!("must be member of role \"{name}\"");
        owners.push((owner, authorize(&ctx.identity, Action::ActFor(owner, &refusal))?));
    }
    if roles.is_empty() {
        owners.push((ctx.identity.role, authorize(&ctx.identity, Action::OwnSession)?));
    }
    let places = match schemas {
        [] => vec![None],
        schemas => {
            let known = schemas.iter().map(|name| names::schema(&ctx, name).map(|schema| Some(schema.id)));
            known.collect::<Result<Vec<_>>>()?
        }
    };
    for (owner, allowed) in owners {
        for schema in &places {
            let default_for = DefaultFor { owner, schema: *schema, kind };
            let known = ctx.snapshot.catalog.default_access(&default_for);
            let usual = if schema.is_some() { Acl::default() } else { Acl::usual(kind, owner) };
            let before = known.and_then(|def| def.acl.clone()).unwrap_or_else(|| usual.clone());
            let acl = given.apply(before, owner, owner, wanted)?.sorted();
            // What says no more than is usual need not be kept.
            let acl = Some(acl).filter(|acl| *acl != usual.clone().sorted());
            let object = known.map_or(0, |def| def.object);
            if acl.is_some() || object != 0 {
                put(
                    session,
                    allowed,
                    AccessDef { object, acl, default_for: Some(default_for), ..AccessDef::default() },
                )?;
            }
        }
    }
    Ok(())
}
