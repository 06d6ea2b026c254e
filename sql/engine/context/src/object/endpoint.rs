//! A call of `endpoint('name', parameter => value, …)` in FROM, as syntax, and the rules for an endpoint's query.

use std::ops::ControlFlow;

use sightline_storage::catalog::TenantCatalog;
use sightline_syntax::parser::object::Parameter;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{
    self, Expr, FunctionArg, FunctionArgExpr, Ident, Query, Select, SelectItem, TableFactor, VisitorMut,
};

use crate::chart_call::{self, Source};

const FUNCTION: &str = "endpoint";

/// The names that have their own meaning in the address of an endpoint.
pub const RESERVED_NAMES: [&str; 11] =
    ["page", "limit", "count", "select", "sort", "order", "filter", "format", "numbers", "shape", "signature"];

/// One call.
#[derive(Clone, Debug)]
pub struct EndpointCall {
    pub name: String,
    pub arguments: Vec<(String, Expr)>,
    pub alias: ast::TableAlias,
}

/// Whether a name is that of the function, with or without `sys.` in front.
pub fn is_function(name: &ast::ObjectName) -> bool {
    let is =
        |part: &ast::ObjectNamePart, word| part.as_ident().is_some_and(|part| part.value.eq_ignore_ascii_case(word));
    name.0.split_last().is_some_and(|(last, schema)| is(last, FUNCTION) && schema.iter().all(|part| is(part, "sys")))
}

impl EndpointCall {
    pub fn new(name: String, arguments: Vec<(String, Expr)>) -> EndpointCall {
        EndpointCall { name, arguments, alias: chart_call::alias(FUNCTION) }
    }

    /// The call that a relation is, if it is one.
    ///
    /// # Errors
    /// 42883 for arguments of another form.
    pub fn of(factor: &TableFactor) -> Result<Option<EndpointCall>> {
        let (given, alias) = match factor {
            TableFactor::Table { name, args: Some(args), alias, .. } if is_function(name) => (&args.args, alias),
            TableFactor::Function { name, args, alias, .. } if is_function(name) => (args, alias),
            _ => return Ok(None),
        };
        let name = match given.first() {
            Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(name))) => chart_call::string(name),
            _ => None,
        };
        let arguments = given.iter().skip(1).map(chart_call::argument).collect::<Option<_>>();
        let (name, arguments) = name.zip(arguments).ok_or_else(report_usage)?;
        let call = EndpointCall::new(name, arguments);
        Ok(Some(EndpointCall { alias: alias.clone().unwrap_or(call.alias), ..call }))
    }

    /// As a relation.
    pub fn into_factor(self) -> TableFactor {
        let EndpointCall { name, arguments, alias } = self;
        let mut factor = chart_call::Call { source: Source::Name(name), arguments, lines: false, alias }.factor();
        if let TableFactor::Table { name, .. } = &mut factor {
            *name = vec![Ident::new(FUNCTION)].into();
        }
        factor
    }
}

/// 42883 for a call of another form.
pub fn report_usage() -> Error {
    Error::new(SqlState::UNDEFINED_FUNCTION, "function endpoint cannot be called like that")
        .hint("Use SELECT … FROM endpoint('name', parameter => value, …); the name is a string literal.")
}

/// 0A000. A stored query would break whenever the endpoint is replaced by one with other columns.
pub fn refuse_stored_call() -> Error {
    Error::unsupported("a stored query cannot call an endpoint").hint("Put the shared query in a view.")
}

/// Refuses a stored query that reads these objects, if one of them is an endpoint or a report.
///
/// # Errors
/// 0A000.
pub fn check_stored_reads(catalog: &TenantCatalog, reads: &[u32]) -> Result<()> {
    if reads.iter().any(|oid| catalog.object(ObjectId(*oid)).is_some_and(|def| def.kind == ObjectKind::Report)) {
        return Err(super::report::refuse_stored_call());
    }
    let is_endpoint = |oid: &u32| catalog.object(ObjectId(*oid)).is_some_and(|def| def.kind == ObjectKind::Endpoint);
    if reads.iter().any(is_endpoint) { Err(refuse_stored_call()) } else { Ok(()) }
}

/// Gives a parameter in a select list its name as an alias, so that the column keeps it when the value takes its place.
pub(super) fn alias_parameters(query: &mut Query, parameters: &[Parameter]) {
    struct Aliases<'a>(&'a [Parameter]);
    impl VisitorMut for Aliases<'_> {
        type Break = ();

        fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
            for item in &mut select.projection {
                if let SelectItem::UnnamedExpr(Expr::Identifier(name)) = item
                    && self.0.iter().any(|parameter| parameter.name == fold(name))
                {
                    *item = SelectItem::ExprWithAlias { expr: Expr::Identifier(name.clone()), alias: name.clone() };
                }
            }
            ControlFlow::Continue(())
        }
    }
    let _: ControlFlow<()> = walk::tree_mut(query, &mut Aliases(parameters));
}
