//! `sys.verify_audit()` and `sys.compliance_report()`, which expand to queries. As a query, verification streams, spills and can be
//! cancelled.

use std::ops::ControlFlow;

use sightline_context::query::QueryContext;
use sightline_context::registry::{FunctionDescriptions, find_macro};
use sightline_storage::audit::{Link, TEXT_COLUMNS};
use sightline_syntax::parser::object::literal;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Expr, FunctionArg, FunctionArgExpr, TableFactor, VisitorMut};

use crate::log::may_read;
use crate::retention::Start;

pub(crate) const NAMES: [&str; 2] = ["verify_audit", "compliance_report"];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    (
        "verify_audit([seq, hash])",
        "In FROM: [verifies](audit.md#verification) the audit log, and optionally a link that was saved elsewhere. \
         Returns `ok`, `seq`, `hash` and `problem`: a row for each problem, or else one for the newest event.",
    ),
    (
        "compliance_report()",
        "In FROM: the [weak points](audit.md#compliance-report) of the tenant's configuration, with the columns of \
         `sys.compliance_findings`.",
    ),
]);

/// Replaces the calls in FROM. They read no object.
///
/// # Errors
/// 42883 for wrong arguments, 42501.
pub(crate) fn expand_calls(ctx: &QueryContext, _path: &[String], query: &mut ast::Query) -> Result<Vec<u32>> {
    walk::tree_mut(query, &mut Expander(ctx)).break_value().map_or(Ok(Vec::new()), Err)
}

struct Expander<'a>(&'a QueryContext);

impl VisitorMut for Expander<'_> {
    type Break = Error;

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        expand_factor(self.0, factor).err().map_or(ControlFlow::Continue(()), ControlFlow::Break)
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<Error> {
        match expr {
            Expr::Function(call) if let Some(name) = find_own(&call.name) => ControlFlow::Break(refuse_call(name)),
            _ => ControlFlow::Continue(()),
        }
    }
}

fn find_own(name: &ast::ObjectName) -> Option<&'static str> {
    find_macro(name).filter(|name| NAMES.contains(name))
}

fn refuse_call(name: &str) -> Error {
    let arguments = if name == "verify_audit" { "[seq, hash]" } else { "" };
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name} cannot be called like this"))
        .hint(format!("Use SELECT * FROM sys.{name}({arguments})."))
}

fn expand_factor(ctx: &QueryContext, factor: &mut TableFactor) -> Result<()> {
    let (name, arguments, alias) = match factor {
        TableFactor::Table { name, args: Some(args), alias, .. } => (name, &args.args, alias),
        TableFactor::Function { name, args, alias, .. } => (name, &*args, alias),
        _ => return Ok(()),
    };
    let Some(name) = find_own(name) else { return Ok(()) };
    if !may_read(&ctx.identity) {
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("permission denied for function {name}"))
            .hint("It is for the database's owner and for members of sl_read_audit."));
    }
    let sql = match (name, arguments.as_slice()) {
        ("compliance_report", []) => "SELECT * FROM sys.compliance_findings".to_owned(),
        ("verify_audit", []) => build_verification(ctx, None)?,
        (
            "verify_audit",
            [FunctionArg::Unnamed(FunctionArgExpr::Expr(seq)), FunctionArg::Unnamed(FunctionArgExpr::Expr(hash))],
        ) => build_verification(ctx, Some((seq, hash)))?,
        _ => return Err(refuse_call(name)),
    };
    let alias = alias.as_ref().map_or_else(|| name.to_owned(), ToString::to_string);
    let ast::SetExpr::Select(mut select) = *parser::query(&format!("SELECT * FROM ({sql}) {alias}"))?.body else {
        return Err(Error::internal("a SELECT was parsed as something else"));
    };
    *factor = select.from.remove(0).relation;
    Ok(())
}

/// One row for each problem, or else one row with the head. `known` is a link that was saved elsewhere.
fn build_verification(ctx: &QueryContext, known: Option<(&Expr, &Expr)>) -> Result<String> {
    let (start, head) = (Start::load(&ctx.snapshot.records)?, Link::find_head(&ctx.snapshot.records)?);
    let (start_seq, start_hash, head_seq, head_hash) = (start.seq, literal(&start.hash), head.seq, literal(&head.hash));
    let numbers = ["seq::text", "(extract(epoch FROM at) * 1000000)::bigint::text"];
    let fields = numbers.into_iter().chain(TEXT_COLUMNS).chain(["rows::text"]);
    let fields = fields.map(|field| format!("coalesce(octet_length({field}), 0), ':', {field}"));
    let content = fields.collect::<Vec<_>>().join(", ");
    // A last row without content stands for the head, so that missing events at the end leave a gap too.
    let mut problems = format!(
        "SELECT least(seq, previous_seq + 1) AS seq, CASE
           WHEN seq = previous_seq + 2 THEN format('event %s is missing', seq - 1)
           WHEN seq > previous_seq + 2 THEN format('events %s to %s are missing', previous_seq + 1, seq - 1)
           WHEN content IS NULL THEN CASE WHEN previous_hash <> hash THEN 'the last event is not the head of the chain' END
           WHEN seq = previous_seq THEN format('event %s occurs more than once', seq)
           WHEN hash IS DISTINCT FROM encode(sha256(convert_to(previous_hash || content, 'UTF8')), 'hex')
             THEN format('event %s does not match its hash', seq)
         END AS problem
         FROM (SELECT seq, hash, content, coalesce(lag(seq) OVER (ORDER BY seq), {start_seq}) AS previous_seq,
                      coalesce(lag(hash) OVER (ORDER BY seq), {start_hash}) AS previous_hash
               FROM (SELECT seq, hash, concat({content}) AS content FROM sys.audit_log
                     UNION ALL SELECT {head_seq}::bigint + 1, {head_hash}::text, NULL::text) events) linked"
    );
    if let Some((seq, hash)) = known {
        problems += &format!(
            " UNION ALL SELECT known.seq, CASE
                WHEN known.seq < {start_seq} THEN format('event %s has expired', known.seq)
                WHEN stored.seq IS NULL THEN format('event %s does not exist', known.seq)
                WHEN stored.hash IS DISTINCT FROM known.hash THEN format('event %s does not have the given hash', known.seq)
              END
              FROM (SELECT ({seq})::bigint AS seq, ({hash})::text AS hash) known
              LEFT JOIN (SELECT seq, hash FROM sys.audit_log UNION ALL SELECT {start_seq}::bigint, {start_hash}::text) stored
                ON stored.seq = known.seq"
        );
    }
    Ok(format!(
        "SELECT problem IS NULL AS ok, CASE WHEN problem IS NULL THEN head.seq ELSE problems.seq END AS seq,
                CASE WHEN problem IS NULL THEN head.hash END AS hash, problem
         FROM (SELECT {head_seq}::bigint AS seq, {head_hash}::text AS hash) head
         LEFT JOIN (SELECT * FROM ({problems}) checked WHERE problem IS NOT NULL) problems ON true"
    ))
}
