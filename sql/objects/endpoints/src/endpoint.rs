//! Finds an endpoint, and writes the query that calls it. A door runs that query like any other, with bound parameters.

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::schema_name;
use sightline_context::object::Object;
use sightline_context::object::endpoint::EndpointCall;
use sightline_context::query::QueryContext;
use sightline_context::settings::Settings;
use sightline_macros::boxed;
use sightline_plan::plan_query;
use sightline_session::chart::{build_address_name, full_name};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser;
use sightline_syntax::parser::object::written;
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Expr, Value};

use crate::address::build_signed_request;

/// An endpoint that a role may call. Each call checks that again.
#[derive(Clone, Debug)]
pub struct Endpoint {
    object: Object,
    /// With its schema, as SQL writes it.
    sql_name: String,
    path_name: String,
}

/// A range of an endpoint's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    pub limit: u64,
    pub offset: u64,
}

/// What an endpoint takes and returns.
#[derive(Clone, Debug)]
pub struct Signature {
    pub parameters: Vec<ParameterInfo>,
    pub columns: Arc<[Column]>,
}

#[derive(Clone, Debug)]
pub struct ParameterInfo {
    pub name: String,
    pub ty: SqlType,
    /// An SQL expression; none if the parameter is required.
    pub default: Option<String>,
}

impl Endpoint {
    /// Finds `name` or `schema.name`, whose case counts. The session must be outside a transaction.
    ///
    /// # Errors
    /// 42704, 42501; those of [`Session::pass_barrier`].
    #[boxed]
    pub async fn find(session: &mut Session, name: &str) -> Result<Endpoint> {
        session.pass_barrier().await?;
        let load = |ctx: Arc<QueryContext>| Endpoint::load(&ctx, &build_signed_request(name, &[]).object(&ctx)?);
        let found = session.context().and_then(load);
        session.end_implicit(true).await?;
        found
    }

    /// Those that the role may call, by name.
    ///
    /// # Errors
    /// 42601 if a later version has written one.
    pub fn list(ctx: &QueryContext) -> Result<Vec<Endpoint>> {
        let catalog = &ctx.snapshot.catalog;
        let may_call = |def: &&Arc<ObjectDef>| {
            def.kind == ObjectKind::Endpoint
                && authorize(&ctx.identity, Action::UseObject(def)).is_ok()
                && catalog
                    .schema(def.schema)
                    .is_some_and(|schema| authorize(&ctx.identity, Action::UseSchema(schema)).is_ok())
        };
        let all = catalog.objects.values().filter(may_call).map(|def| Endpoint::load(ctx, def));
        let mut all = all.collect::<Result<Vec<_>>>()?;
        all.sort_by(|a, b| a.path_name.cmp(&b.path_name));
        Ok(all)
    }

    pub(crate) fn load(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Result<Endpoint> {
        let name = full_name(ctx, def);
        let is_plain = schema_name(ctx, def.schema.0) == Some("public") && !def.name.contains('.');
        let path_name = if is_plain { def.name.clone() } else { build_address_name(ctx, def).join(".") };
        Ok(Endpoint { object: Object::load(def)?, sql_name: written(&name), path_name })
    }

    /// The last segment of its address, not yet encoded.
    pub fn path_name(&self) -> &str {
        &self.path_name
    }

    pub fn comment(&self) -> Option<&str> {
        self.object.def.comment.as_deref()
    }

    pub(crate) fn object(&self) -> &Object {
        &self.object
    }

    /// Makes the session read-only, with the time zone and the search path that the endpoint was written for.
    ///
    /// # Errors
    /// 22023 if the time zone is no longer known.
    pub fn apply_settings(&self, session: &mut Session) -> Result<()> {
        let (def, mut settings) = (&self.object.def, Settings::clone(&session.settings));
        settings.set("default_transaction_read_only", Some(&["on".to_string()]))?;
        settings.set("TimeZone", Some(std::slice::from_ref(&def.time_zone)))?;
        settings.set("search_path", Some(&def.search_path))?;
        session.settings = Arc::new(settings);
        Ok(())
    }

    /// Returns the query that calls the endpoint, and the values in the order of its placeholders. The text depends only on which
    /// parameters are given, so that calls share a cached plan.
    ///
    /// # Errors
    /// 22023 if a parameter is unknown, missing or repeated.
    pub fn build_call<V>(&self, arguments: Vec<(String, V)>, window: Option<Window>) -> Result<(String, Vec<V>)> {
        let (relation, values) = self.build_relation(arguments)?;
        let range = window.map(|Window { limit, offset }| format!(" LIMIT {limit} OFFSET {offset}"));
        Ok((format!("SELECT * FROM {relation}{}", range.unwrap_or_default()), values))
    }

    /// As [`build_call`](Endpoint::build_call), but only the relation, for a query around it.
    ///
    /// # Errors
    /// As for [`build_call`](Endpoint::build_call).
    pub fn build_relation<V>(&self, mut arguments: Vec<(String, V)>) -> Result<(String, Vec<V>)> {
        self.object.check_arguments(&Vec::from_iter(arguments.iter().map(|(name, _)| name.as_str())))?;
        arguments.sort_by(|a, b| a.0.cmp(&b.0));
        let (names, values): (Vec<_>, Vec<_>) = arguments.into_iter().unzip();
        let placeholders = (1..).map(|number| Expr::value(Value::Placeholder(format!("${number}"))));
        let call = EndpointCall::new(self.sql_name.clone(), names.into_iter().zip(placeholders).collect());
        Ok((call.into_factor().to_string(), values))
    }

    /// Plans a call, to find the types of the parameters and the columns.
    ///
    /// # Errors
    /// Those of planning, such as 42501 if the owner can no longer read a table.
    pub fn describe(&self, ctx: &Arc<QueryContext>) -> Result<Signature> {
        let declared = self.object.parameters();
        let (sql, positions) = self.build_call(declared.iter().map(|p| p.name.clone()).zip(0..).collect(), None)?;
        let planned = plan_query(ctx, &parser::query(&sql)?, &[])?;
        let mut typed: Vec<(usize, SqlType)> = positions.into_iter().zip(planned.parameters).collect();
        typed.sort_by_key(|(position, _)| *position);
        let parameters = declared.iter().zip(typed).map(|(parameter, (_, ty))| ParameterInfo {
            name: parameter.name.clone(),
            ty,
            default: parameter.default.clone(),
        });
        Ok(Signature { parameters: parameters.collect(), columns: planned.columns })
    }
}
