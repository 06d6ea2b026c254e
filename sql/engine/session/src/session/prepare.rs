//! What a statement's parameters and columns are, found before it runs.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast::Query;
use sightline_analysis::{check_change, check_index, check_merge, check_query, check_table};
use sightline_context::query::Relation;
use sightline_context::resolve::resolve_relation;
use sightline_context::session_handle::{NOTICES_MAX, PreparedStatementInfo};
use sightline_macros::boxed;
use sightline_plan::{PlanCache, plan_query};
use sightline_syntax::parser::copy::CopySource;
use sightline_syntax::parser::function::FunctionStatement;
use sightline_syntax::parser::index::IndexStatement;
use sightline_syntax::parser::{Body, Statement, chain};
use sightline_syntax::statement_cache::SharedText;
use sightline_system::Lookup;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::{FirstPlan, Prepared, Session};
use crate::answer::Answer;
use crate::exec::point::{Known, Point};
use crate::hooks::{FeatureStatements, ObjectStatements};
use crate::statement;

/// Types of parameters, and the columns if there are any.
pub(crate) type Described = (Vec<SqlType>, Option<Arc<[Column]>>);

/// Checks that a statement still answers what it was described to.
///
/// # Errors
/// 0A000, after which clients prepare it again.
pub(crate) fn check_unchanged(described: &Prepared, now: &[Column]) -> Result<()> {
    let equal =
        |(a, b): (&Column, &Column)| a.name == b.name && (a.ty.oid(), a.ty.typmod()) == (b.ty.oid(), b.ty.typmod());
    let same = described
        .columns
        .as_deref()
        .is_none_or(|then| std::ptr::eq(then, now) || then.len() == now.len() && then.iter().zip(now).all(equal));
    if same { Ok(()) } else { Err(Error::unsupported("cached plan must not change result type")) }
}

impl Session {
    /// Keeps a statement under a name, for the wire layer's named statements and for PREPARE (with the query string it
    /// came in), which share the names.
    ///
    /// # Errors
    /// 42P05 if the name is taken.
    pub fn keep_prepared(&mut self, name: &str, prepared: Prepared, from_sql: Option<&Arc<str>>) -> Result<()> {
        let mut shown = self.registered.shown.lock();
        if shown.prepared.contains_key(name) {
            let text = format!("prepared statement \"{name}\" already exists");
            return Err(Error::new(SqlState::DUPLICATE_PREPARED_STATEMENT, text));
        }
        let reads_tables = matches!(
            prepared.statement.body,
            Body::Query(_) | Body::Insert(_) | Body::Change(_) | Body::Merge(_) | Body::Chain(_)
        );
        if reads_tables
            && prepared.columns.is_some()
            && let Some(version) = self.read_catalog_version()
        {
            self.validated.insert(name.to_string(), version);
        }
        let source = from_sql.unwrap_or(&prepared.statement.source).clone();
        let prepared_us = self.database.engine.clock().now_us();
        let (parameters, prepared) = (prepared.parameters.clone(), Arc::new(prepared));
        let kept =
            PreparedStatementInfo { prepared, parameters, source, from_sql: from_sql.is_some(), prepared_us, runs: 0 };
        shown.prepared.insert(name.to_string(), kept);
        Ok(())
    }

    /// The statement kept under this name.
    ///
    /// # Errors
    /// 26000 if there is none.
    pub fn find_prepared(&self, name: &str) -> Result<Prepared> {
        let shown = self.registered.shown.lock();
        shown.prepared.get(name).and_then(|kept| kept.prepared.downcast_ref().cloned()).ok_or_else(|| {
            Error::new(SqlState::INVALID_STATEMENT_NAME, format!("prepared statement \"{name}\" does not exist"))
        })
    }

    fn read_catalog_version(&self) -> Option<u64> {
        self.database.engine.snapshot(self.identity.tenant).ok().map(|snapshot| snapshot.catalog.version)
    }

    /// Whether DDL has committed since the columns of a kept statement were last checked.
    pub fn needs_validation(&self, name: &str) -> bool {
        self.validated.get(name).is_some_and(|version| self.read_catalog_version().is_some_and(|now| now != *version))
    }

    /// Checks the columns of a kept statement before Bind. Some drivers prepare it again only if that message fails.
    ///
    /// # Errors
    /// 0A000 if they have changed, and those of [`prepare`](Session::prepare).
    #[boxed]
    pub async fn validate_prepared(&mut self, name: &str) -> Result<()> {
        let (kept, version) = (self.find_prepared(name)?, self.read_catalog_version());
        let declared = kept.parameters.iter().cloned().map(Some).collect::<Vec<_>>();
        let now = self.prepare(kept.statement.clone(), &declared).await?;
        check_unchanged(&kept, now.columns.as_deref().unwrap_or_default())?;
        self.validated.extend(version.map(|version| (name.to_string(), version)));
        Ok(())
    }

    /// Counts an execution, for `pg_prepared_statements`.
    pub fn count_run(&self, name: &str) {
        if let Some(kept) = self.registered.shown.lock().prepared.get_mut(name) {
            kept.runs += 1;
        }
    }

    /// Forgets the statement of this name, if there is one.
    pub fn forget_prepared(&mut self, name: &str) {
        self.registered.shown.lock().prepared.remove(name);
        self.validated.remove(name);
    }

    /// Forgets all kept statements.
    pub(crate) fn forget_all_prepared(&mut self) {
        self.registered.shown.lock().prepared.clear();
        self.validated.clear();
    }

    /// Finds out the types of parameters and columns. `declared` are the types the client gave (None: find out).
    ///
    /// # Errors
    /// Whatever analysis finds wrong; 25P02 in a failed block; 26000 for EXECUTE of an unknown name.
    #[boxed]
    pub async fn prepare(&mut self, statement: Arc<Statement>, declared: &[Option<SqlType>]) -> Result<Prepared> {
        self.prepare_text(statement, declared, None).await
    }

    /// Finds the columns of what [`share`](Session::share) returned. The result must not be stored under a name.
    ///
    /// # Errors
    /// As for [`prepare`](Session::prepare).
    #[boxed]
    pub async fn prepare_shared(&mut self, shared: Prepared) -> Result<Prepared> {
        self.prepare_text(shared.statement, &[], shared.shared).await
    }

    async fn prepare_text(
        &mut self,
        statement: Arc<Statement>,
        declared: &[Option<SqlType>],
        shared: Option<Arc<SharedText>>,
    ) -> Result<Prepared> {
        self.adopt_configuration();
        self.take_requested();
        self.text_bytes = statement.text.len();
        self.meter().set_timed(false);
        let mut span = self.start_span("plan", &statement);
        let error = match self.look_at(&statement, declared, shared.as_ref()).await {
            Ok(prepared) => return Ok(prepared),
            Err(error) => Box::pin(self.count_failure(&statement.body, error)).await,
        };
        span.fail(Some(error.code()));
        self.report_refusal(&statement, &error);
        // It was begun, and it will not be executed.
        self.end_statement();
        Err(sightline_plan::attach_position(error, &statement).moved(statement.offset))
    }

    async fn look_at(
        &mut self,
        statement: &Arc<Statement>,
        declared: &[Option<SqlType>],
        shared: Option<&Arc<SharedText>>,
    ) -> Result<Prepared> {
        self.refuse_in_failed_block(&statement.body)?;
        if !self.is_active() {
            // A Parse message starts no statement, and must not inherit the previous one's cancel, deadline or time.
            self.resume_statement();
            self.registered.running.lock().started_us = self.database.engine.clock().now_us();
        }
        self.collect_arrived().await?;
        if self.needs_barrier(&statement.body) {
            // A simple query is executed next, and nothing of a plain INSERT is described to its client.
            if self.may_speculate(statement) && self.is_active() {
                let described = self.describe(statement, declared);
                self.drop_transaction().await;
                if described.is_ok() {
                    return described;
                }
            }
            self.pass_barrier().await.inspect_err(|_| self.fail_transaction())?;
        }
        let idle = self.transaction.is_none();
        if !idle {
            self.settle().await?;
        }
        let described = match shared {
            Some(text) => crate::exec::shared::describe(self, text),
            None => self.describe(statement, declared),
        };
        if described.is_err() {
            self.fail_transaction();
        }
        // Looking at it began a transaction; it has done nothing, and the next statement begins its own.
        if idle && self.transaction.as_ref().is_some_and(|t| !t.explicit) {
            self.drop_transaction().await;
        }
        described
    }

    /// Runs all statements of a query string one after another, as the simple protocol does, and answers what each
    /// answered. For tests and internal use; rows of earlier answers must be read before their streams are dropped.
    ///
    /// # Errors
    /// That of the first statement that fails; what ran before it in the same string is undone.
    #[boxed]
    pub async fn run_simple(&mut self, sql: &str) -> Result<Vec<Answer>> {
        let statements = self.parse_for_client(sql, true)?;
        let implicit = statements.len() > 1;
        if implicit {
            self.begin_implicit(true);
        }
        let mut answers = Vec::with_capacity(statements.len());
        for statement in statements {
            match self.prepare_and_execute(statement).await {
                Ok(answer) => answers.push(answer),
                Err(e) => {
                    self.end_implicit(true).await?;
                    return Err(e);
                }
            }
        }
        if implicit {
            self.end_implicit(false).await?;
        }
        Ok(answers)
    }

    async fn prepare_and_execute(&mut self, statement: Arc<Statement>) -> Result<Answer> {
        let prepared = self.prepare(statement, &[]).await?;
        self.execute(&prepared, Vec::<ScalarValue>::new()).await
    }

    /// As [`prepare`](Session::prepare), for a statement that is a part of the running one: an error does not fail the transaction.
    ///
    /// # Errors
    /// Whatever analysis finds wrong; 0A000 for what cannot be such a part.
    pub(crate) async fn prepare_nested(
        &mut self,
        statement: &Arc<Statement>,
        declared: &[Option<SqlType>],
    ) -> Result<Prepared> {
        if matches!(statement.body, Body::Transaction(_) | Body::Do { .. }) {
            return Err(Error::unsupported("DO and transaction commands are not supported inside of DO"));
        }
        if matches!(statement.body, Body::Function(FunctionStatement::Call { .. })) {
            return Err(Error::unsupported("a function of pg_temp cannot be called inside of PL/pgSQL"));
        }
        self.take_arrived()?;
        self.take_requested();
        self.notices.truncate(NOTICES_MAX);
        self.command = statement.body.command();
        Box::pin(self.settle()).await?;
        self.describe(statement, declared)
    }

    /// Runs a statement as part of the running one, with its usual checks and audit event.
    ///
    /// # Errors
    /// Those of the statement.
    #[boxed]
    pub async fn run_nested(&mut self, statement: Statement) -> Result<Answer> {
        let outer = (self.command, std::mem::replace(&mut self.nested, true));
        let prepared = self.prepare_nested(&Arc::new(statement), &[]).await;
        let answer = match prepared {
            Ok(prepared) => Box::pin(statement::run(self, &prepared, Vec::new())).await,
            Err(error) => Err(error),
        };
        (self.command, self.nested) = outer;
        answer
    }

    pub(crate) fn describe(&mut self, statement: &Arc<Statement>, declared: &[Option<SqlType>]) -> Result<Prepared> {
        if let Body::Query(query) = &statement.body
            && Point::is_like(query)
            && let Some(point) = Point::of(self.context()?.as_ref(), query, declared)
        {
            let (parameters, columns) = (point.parameters.clone(), Some(point.shown.clone()));
            return Ok(Prepared {
                statement: statement.clone(),
                parameters,
                columns,
                point: Known::new(point),
                lookup: None,
                shared: None,
            });
        }
        let lookup = match &statement.body {
            Body::Query(query) if declared.is_empty() && Lookup::is_like(query) => Lookup::of(&self.context()?, query),
            _ => None,
        };
        let (parameters, columns) = match &lookup {
            Some(lookup) => (Vec::new(), Some(lookup.columns.clone())),
            None => self.types(statement, &statement.body, declared)?,
        };
        Ok(Prepared {
            statement: statement.clone(),
            parameters,
            columns,
            point: Known::default(),
            lookup: lookup.map(Arc::new),
            shared: None,
        })
    }

    /// Looks at a statement that is to run later: what it names must be there.
    ///
    /// # Errors
    /// Whatever analysis finds wrong.
    pub fn check_later(&mut self, statement: &Arc<Statement>) -> Result<()> {
        let described = self.types(statement, &statement.body, &[]);
        self.first_plan = None;
        described.map(drop)
    }

    /// Those of a query with FOR UPDATE or FOR SHARE.
    fn locking_types(
        &mut self,
        statement: &Statement,
        query: &Query,
        declared: &[Option<SqlType>],
    ) -> Result<Described> {
        let (ctx, plain) = (self.context()?, statement::lock::without_locks(query));
        let known = check_query(&ctx, statement, &plain, declared)?;
        let planned = plan_query(&ctx, &plain, &known)?;
        statement::lock::check(&ctx, query, &planned.plan)?;
        Ok((planned.parameters, Some(planned.columns)))
    }

    /// Types of parameters and, if it answers rows, of columns.
    fn types(&mut self, statement: &Arc<Statement>, body: &Body, declared: &[Option<SqlType>]) -> Result<Described> {
        let as_declared = || declared.iter().map(|t| t.clone().unwrap_or(SqlType::Text)).collect::<Vec<_>>();
        match body {
            Body::Query(query) if !query.locks.is_empty() => self.locking_types(statement, query, declared),
            Body::Query(query) => {
                let ctx = self.context()?;
                let plan = || {
                    let known = check_query(&ctx, statement, query, declared)?;
                    plan_query(&ctx, query, &known)
                };
                // Of EXPLAIN it is another query than the statement's own.
                let planned = match &statement.body {
                    Body::Query(own) if std::ptr::eq(own, query) => {
                        PlanCache::of(statement).planned(&ctx, query, declared, plan)?
                    }
                    _ => plan()?,
                };
                let types = (planned.parameters.clone(), Some(planned.columns.clone()));
                self.first_plan = Some(FirstPlan::new(statement, ctx, planned));
                Ok(types)
            }
            Body::Insert(insert) => {
                if insert.head().returning.is_none()
                    && declared.is_empty()
                    && statement::insert::without_parameters(insert)
                {
                    return Ok((Vec::new(), None));
                }
                let ctx = self.write_context()?;
                if !statement::insert::is_plain(insert) {
                    statement::insert::check(&ctx, statement, insert, declared)?;
                }
                statement::insert::describe(&ctx, insert, declared)
            }
            Body::Change(change) => {
                let ctx = self.context()?;
                let known = check_change(&ctx, statement, change, declared)?;
                statement::change::describe(&ctx, change, &known)
            }
            Body::Merge(merge) => {
                let ctx = self.context()?;
                let known = check_merge(&ctx, statement, merge, declared)?;
                statement::merge::describe(&ctx, merge, &known)
            }
            Body::Chain(chain) => {
                let ctx = self.context()?;
                statement::chain::describe(&ctx, statement, chain, declared)
            }
            Body::Function(FunctionStatement::Call { name, query }) => {
                statement::function::describe(self, statement, (name, query), declared)
            }
            Body::Explain(explain) => {
                let (parameters, _) = self.types(statement, &explain.statement.body, declared)?;
                Ok((parameters, Some(statement::explain::columns(explain))))
            }
            Body::CreateTable(table) => match &table.query {
                Some(query) => {
                    let ctx = self.context()?;
                    let known = check_query(&ctx, statement, query, declared)?;
                    if declared.is_empty() {
                        return Ok((Vec::new(), None));
                    }
                    Ok((plan_query(&ctx, query, &known)?.parameters, None))
                }
                None if table.execute.is_none() && table.unsupported.is_none() => {
                    let ctx = self.write_context()?;
                    check_table(&ctx, statement, table)?;
                    Ok((as_declared(), None))
                }
                None => Ok((as_declared(), None)),
            },
            Body::Index(index) => {
                if let IndexStatement::Create(create) = index.as_ref() {
                    let ctx = self.write_context()?;
                    if let Ok(Relation::Table(table)) = resolve_relation(&ctx, &create.table) {
                        check_index(&ctx, statement, create, &table)?;
                    }
                }
                Ok((as_declared(), None))
            }
            Body::Copy(copy) => {
                if let CopySource::Query(query) = &copy.source {
                    if !query.locks.is_empty() {
                        self.locking_types(statement, query, declared)?;
                    }
                    let ctx = self.context()?;
                    check_query(&ctx, statement, query, declared)?;
                }
                Ok((as_declared(), None))
            }
            Body::CreateView(view) => {
                if chain::writes(view.query.with.as_ref()) {
                    let text = "views must not contain data-modifying statements in WITH";
                    return Err(Error::unsupported(text));
                }
                let ctx = self.context()?;
                check_query(&ctx, statement, &view.query, declared)?;
                Ok((as_declared(), None))
            }
            Body::Object(about) => Ok((as_declared(), (ObjectStatements::find(about.kind)?.columns)(about))),
            Body::Feature(feature) => {
                let mut types = as_declared();
                types.resize(types.len().max(feature.count_parameters()), SqlType::Text);
                Ok((types, (FeatureStatements::find(feature.as_ref())?.columns)(feature.as_ref())))
            }
            Body::Show(name) => Ok((as_declared(), Some(statement::set::show_columns(&self.settings, name)?))),
            Body::Execute { name, .. } => Ok((as_declared(), self.find_prepared(name)?.columns)),
            Body::Declare(declare) => {
                statement::cursor::check(declare)?;
                if !declare.query.locks.is_empty() {
                    return Ok((self.locking_types(statement, &declare.query, declared)?.0, None));
                }
                let ctx = self.context()?;
                let known = check_query(&ctx, statement, &declare.query, declared)?;
                let planned = plan_query(&ctx, &declare.query, &known)?;
                let parameters = planned.parameters.clone();
                self.first_plan = Some(FirstPlan::new(statement, ctx, planned));
                Ok((parameters, None))
            }
            // PostgreSQL leaves it to the execution to say that there is no such cursor.
            Body::Fetch(fetch) if fetch.moves => Ok((as_declared(), None)),
            Body::Fetch(fetch) => Ok((as_declared(), self.portal_columns(&fetch.name))),
            _ => Ok((as_declared(), None)),
        }
    }
}
