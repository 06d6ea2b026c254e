//! `chart((SELECT …), x => day, …)` in FROM: a relation of one row.
//!
//! ```text
//! Chart: mark=line [x=day …]        node.rs: lays out and draws, off the async threads, the columns that are asked for
//!   Aggregate: m4(day, revenue)     sketch.rs: one for each layer; thins rows in all partitions as they stream by
//!     the query
//! ```
//! Below the top all is DataFusion's own, so rights, push-down, memory and the caches are those of any query. `call` is the
//! syntax; a chart that has a name is read as a view is (`named`). `measure` finds out which columns may be summed,
//! `rollup` removes the rows that hold totals, and `paging` numbers the rows of a table.

mod measure;
pub mod named;
mod node;
mod paging;
mod rollup;
mod sketch;

use std::fmt;
use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::{Column, DFSchema, Result, ScalarValue, TableReference, internal_datafusion_err};
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning};
use datafusion::logical_expr::{
    Expr, ExprFunctionExt, ExprSchemable, LogicalPlan, LogicalPlanBuilder, SortExpr, cast, lit,
};
use sightline_chart::infer::{self, Asked};
use sightline_chart::options::{self, Owner};
use sightline_chart::spec::{Field, Kind, LabelOrder, Mark, Note, Spec};
use sightline_context::chart_call::{self, Call, Source, constant};
use sightline_context::collation::Collation;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::coerce::unknown_literals::cast_to;
use sightline_passes::lower::subquery_order;
use sightline_syntax::column_names::{column_name, unhide};
use sightline_types::chart_words::Channel;
use sightline_types::error::{Error, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;
use sightline_types::zone::Zone;
use sqlparser::ast::{self, TableFactor};

use self::measure::{Origin, Tracer};
pub(crate) use self::node::Planner;
pub use self::node::{count_drawings, drawing, find_spec};
use crate::collation;

/// The column that numbers the rows of a query that has an ORDER BY.
const RANK: &str = "\u{1}rank";

/// Plans the calls of one statement.
pub(crate) struct Charts {
    pub ctx: Arc<QueryContext>,
    /// How many views deep.
    pub depth: usize,
    pub search_path: Vec<String>,
    pub collations: collation::Usage,
}

impl fmt::Debug for Charts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Charts").finish_non_exhaustive()
    }
}

impl RelationPlanner for Charts {
    fn plan_relation(
        &self,
        relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        let Some(call) = Call::of(&relation).map_err(to_datafusion)? else {
            return Ok(RelationPlanning::Original(Box::new(relation)));
        };
        let plan = match &call.source {
            Source::Name(name) => {
                let view = context.context_provider().get_table_source(TableReference::bare(name.as_str()))?;
                view.get_logical_plan().ok_or_else(|| internal_datafusion_err!("a chart has no plan"))?.into_owned()
            }
            Source::Query(query) => {
                let alias = Some(chart_call::alias("data"));
                let input = context.plan(TableFactor::Derived {
                    lateral: false,
                    subquery: query.clone(),
                    alias,
                    sample: None,
                })?;
                // The chart must see how each measure is computed.
                let input = crate::metrics::expand_metrics(&self.ctx, input)?;
                Lowering::new(input, context).plan(&call, self)?
            }
        };
        Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, Some(call.alias)))))
    }
}

/// A call on its way to be a plan.
struct Lowering<'a> {
    input: LogicalPlan,
    context: &'a mut dyn RelationPlannerContext,
    spec: Spec,
    /// What fields stand for: the columns of the input, then other expressions.
    sources: Vec<(Expr, Field)>,
    /// What is said before the first `draw`, and behind each.
    whole: Asked,
    drawn: Vec<Asked>,
    filters: Vec<(Owner, Expr)>,
    options: Vec<(Owner, String, ast::Expr)>,
}

impl<'a> Lowering<'a> {
    fn new(input: LogicalPlan, context: &'a mut dyn RelationPlannerContext) -> Lowering<'a> {
        let zone = context.context_provider().options().execution.time_zone.as_deref().and_then(Zone::of_setting);
        let column = |(source, (table, field)): (usize, (Option<&TableReference>, &FieldRef))| {
            (
                cast_money(Expr::Column(Column::from((table, field))), field),
                Field { source, name: unhide(field.name()).to_string(), kind: kind(field) },
            )
        };
        let (sources, (whole, drawn, filters, options)) =
            (input.schema().iter().enumerate().map(column).collect(), Default::default());
        Lowering { input, context, spec: Spec::new(zone.unwrap_or(Zone::UTC)), sources, whole, drawn, filters, options }
    }

    fn plan(mut self, call: &Call, charts: &Charts) -> Result<LogicalPlan> {
        let mut tracer = Tracer::new(&charts.ctx, charts.depth);
        let columns = Vec::from_iter(self.sources.iter().map(|(_, field)| field.clone()));
        call.arguments.iter().try_fold(Owner::Chart, |owner, (name, value)| self.argument(owner, name, value))?;
        let (asked, selected) = (self.layers(), tracer.trace_plan(&self.input));
        let origins = Vec::from_iter(
            self.sources.iter().map(|(expr, _)| tracer.trace_expr(expr, self.input.schema(), &selected)),
        );
        self.spec.measures = origins.iter().map(|origin| origin.measure()).collect();
        infer::layers(&mut self.spec, asked, &columns, self.input.max_rows() == Some(1))?;
        self.spec.label_order = self.find_label_order(charts);
        self.spec.set_brand(charts.ctx.settings.get("chart.palette").unwrap_or_default());
        let late = self.set_options()?;
        self.spec.check_size()?;
        let has_levels = self.exclude_totals(&origins)?;
        self.narrow()?;
        if self.spec.is_paged() { self.rank_table() } else { self.rank() }?;
        if has_levels {
            self.input = rollup::keep_finest_level(self.input)?;
        }
        let spec = Arc::new(self.spec.clone());
        let sketches = (0..spec.layers.len()).map(|n| self.sketch(&spec, n)).collect::<Result<Vec<_>>>()?;
        let mut plan = LogicalPlanBuilder::from(self.input).aggregate(Vec::<Expr>::new(), sketches)?;
        if !late.is_empty() {
            let values =
                late.iter().enumerate().map(|(n, (_, name, value))| value.clone().alias(format!("{name} {n}")));
            let all = Vec::from_iter(plan.schema().columns().into_iter().map(Expr::Column).chain(values));
            plan = plan.project(all)?;
        }
        node::over(plan.build()?, spec, late.into_iter().map(|(owner, name, _)| (owner, name)).collect(), call.lines)
    }

    /// The order of the first category that has the collation of a language. The pass over the whole plan reports errors.
    fn find_label_order(&self, charts: &Charts) -> Option<LabelOrder> {
        if !charts.collations.is_used() {
            return None;
        }
        let fields = self.spec.layers.iter().flat_map(|layer| &layer.fields).map(|(_, field)| field);
        let labels = fields.filter(|field| field.kind == Kind::Category).enumerate();
        let labels = labels.map(|(n, field)| self.sources[field.source].0.clone().alias(format!("label {n}")));
        let plan = LogicalPlanBuilder::from(self.input.clone()).project(labels).ok()?.build().ok()?;
        let (_, collations) = collation::apply_collations(&charts.ctx, &charts.search_path, plan).ok()?;
        collations.into_iter().flatten().find_map(|oid| {
            let collation = Collation::get(&charts.ctx.snapshot.catalog, oid).ok()?;
            let collator = collation.open_collator().ok()??;
            Some(LabelOrder { locale: collation.locale, build_key: Arc::new(move |label| collator.build_key(label)) })
        })
    }

    /// Takes an argument, and answers whose the next one is.
    fn argument(&mut self, owner: Owner, name: &str, value: &ast::Expr) -> Result<Owner> {
        let word = || constant(value).ok_or_else(|| refused(format!("{name} of a chart must be a string literal")));
        let channel = Channel::named(name).ok();
        let maps = !matches!(owner, Owner::Place(_)) && (channel.is_some() || matches!(name, "value" | "y2"));
        match (name, constant(value).filter(|text| self.column(text).is_none())) {
            ("draw", _) => {
                self.drawn.push(Asked { mark: Some(Mark::named(&word()?)?), ..Asked::default() });
                return Ok(Owner::Layer(self.drawn.len() - 1));
            }
            ("place", _) => return Ok(self.spec.place(Note::named(&word()?)?)?),
            ("mark", _) => self.asked(owner).mark = Some(Mark::named(&word()?)?),
            ("filter", _) => self.filters.push((owner, self.context.sql_to_expr(value.clone(), self.input.schema())?)),
            ("facet", _) => self.field(value).map(|field| self.whole.fields.push((Channel::Facet, field)))?,
            (_, Some(text)) if channel == Some(Channel::Color) && options::is_color(&text) => {
                self.option(owner, "color", value)?
            }
            ("size", Some(text)) if text.parse::<f64>().is_ok() => self.option(owner, name, value)?,
            _ if maps => match (self.field(value)?, self.asked(owner), channel) {
                (field, asked, Some(channel)) => asked.fields.push((channel, field)),
                (field, asked, None) => {
                    *(if name == "value" { &mut asked.value } else { &mut asked.second }) = Some(field)
                }
            },
            _ => self.option(owner, name, value)?,
        }
        Ok(owner)
    }

    fn asked(&mut self, owner: Owner) -> &mut Asked {
        if let Owner::Layer(n) = owner { &mut self.drawn[n] } else { &mut self.whole }
    }

    /// What is said last holds.
    fn option(&mut self, owner: Owner, name: &str, value: &ast::Expr) -> Result<()> {
        options::check_name(owner, name)?;
        let owner = if options::is_of_chart(name) { Owner::Chart } else { owner };
        self.options.retain(|(whose, known, _)| (*whose, known.as_str()) != (owner, name));
        self.options.push((owner, name.to_string(), value.clone()));
        Ok(())
    }

    fn column(&self, name: &str) -> Option<Field> {
        self.sources
            .iter()
            .take(self.input.schema().fields().len())
            .map(|(_, field)| field)
            .find(|field| field.name == name)
            .cloned()
    }

    /// A column, also by its name as a string; or an expression over the columns.
    fn field(&mut self, value: &ast::Expr) -> Result<Field> {
        let name = if let ast::Expr::Identifier(name) = value {
            Some(sightline_syntax::words::fold(name))
        } else {
            chart_call::string(value)
        };
        if let Some(name) = name {
            let known =
                Vec::from_iter(self.input.schema().fields().iter().map(|field| unhide(field.name()))).join(", ");
            let missing = Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"));
            return self
                .column(&name)
                .ok_or_else(|| to_datafusion(missing.hint(format!("The query of the chart has {known}."))));
        }
        let expr = self.context.sql_to_expr(value.clone(), self.input.schema())?;
        if !datafusion::logical_expr::utils::find_aggregate_exprs([&expr]).is_empty() {
            let error =
                Error::new(SqlState::GROUPING_ERROR, "aggregate functions are not allowed in the channels of a chart");
            return Err(to_datafusion(error.hint("Aggregate in its query.")));
        }
        // `revenue / 1e4` is still the revenue.
        let name = match Vec::from_iter(expr.column_refs())[..] {
            [only] => unhide(&only.name).to_string(),
            _ => column_name(value),
        };
        let field = expr.to_field(self.input.schema())?.1;
        Ok(self.source(cast_money(expr, &field), name, kind(&field)))
    }

    fn source(&mut self, expr: Expr, name: String, kind: Kind) -> Field {
        let field = Field { source: self.sources.len(), name, kind };
        self.sources.push((expr, field.clone()));
        field
    }

    fn layers(&mut self) -> Vec<Asked> {
        let (mut whole, drawn) = (std::mem::take(&mut self.whole), std::mem::take(&mut self.drawn));
        if drawn.is_empty() {
            return vec![whole];
        }
        let inheriting = |own: Asked| Asked {
            shared: whole.fields.clone(),
            value: own.value.or(whole.value.clone()),
            second: own.second.or_else(|| whole.second.take()),
            ..own
        };
        drawn.into_iter().map(inheriting).collect()
    }

    /// Sets those that are literals, and answers the others as texts that are yet to be computed.
    fn set_options(&mut self) -> Result<Vec<(Owner, String, Expr)>> {
        let mut late = Vec::new();
        for (owner, name, value) in self.options.clone() {
            match constant(&value) {
                Some(text) => self.spec.set(owner, &name, &text)?,
                None if options::is_of_table(&name) => {
                    return Err(refused(format!("{name} of a chart must be a literal")));
                }
                None => late.push((
                    owner,
                    name,
                    cast(self.context.sql_to_expr(value, &DFSchema::empty())?, DataType::Utf8View),
                )),
            }
        }
        Ok(late)
    }

    /// Leaves out the totals of ROLLUP, CUBE and GROUPING SETS. Returns true if the input got a level column that is still to be filtered:
    /// that filter would hide the query's order from [`rank`](Self::rank).
    fn exclude_totals(&mut self, origins: &[Origin]) -> Result<bool> {
        let (mark, fields) = (self.spec.mark(), self.spec.layers.iter().flat_map(|layer| &layer.fields));
        if mark == Mark::Table {
            return Ok(false);
        }
        let keys = fields.map(|(_, field)| field.source).filter(|source| origins[*source] == Origin::RollupKey);
        let all_present = keys.map(|source| self.sources[source].0.clone().is_not_null()).reduce(Expr::and);
        if let Some((input, keys)) = rollup::add_level(&self.input)? {
            // A total that the query has labelled is a bar or a figure of its own, as long as nothing is stacked on it.
            let has_series = self.spec.layers[0].field(Channel::Color).is_some();
            let labelled = keys == 1 && all_present.is_none() && origins.contains(&Origin::Key);
            if labelled && (mark == Mark::Kpi || mark == Mark::Bar && !has_series) {
                return Ok(false);
            }
            self.input = input;
            self.spec.warnings.push("the totals of ROLLUP, CUBE or GROUPING SETS are left out".to_string());
            return Ok(true);
        }
        // Below a join or a materialized view only NULL can identify them.
        if let Some(all_present) = all_present {
            self.input = LogicalPlanBuilder::from(self.input.clone()).filter(all_present)?.build()?;
            let warning = "rows with a NULL key are left out: they may be totals of ROLLUP, CUBE or GROUPING SETS";
            self.spec.warnings.push(warning.to_string());
        }
        Ok(false)
    }

    /// Limits of x are a filter, so that a zoom reads little, and is thinned for the range that it shows.
    fn narrow(&mut self) -> Result<()> {
        let Some((x, limits)) = self.spec.window() else { return Ok(()) };
        let x = self.sources[x.source].0.clone();
        let ty = x.get_type(self.input.schema())?;
        let bound = |limit: f64| match &ty {
            DataType::Date32 => (x.clone(), lit(ScalarValue::Date32(Some((limit / sketch::DAY_US) as i32)))),
            DataType::Timestamp(_, zone) => {
                (x.clone(), lit(ScalarValue::TimestampMicrosecond(Some(limit as i64), zone.clone())))
            }
            _ if ty.is_integer() => (x.clone(), lit(limit as i64)),
            _ => (cast(x.clone(), DataType::Float64), lit(limit)),
        };
        let tests =
            [limits[0].map(bound).map(|(x, low)| x.gt_eq(low)), limits[1].map(bound).map(|(x, high)| x.lt_eq(high))];
        if let Some(within) = tests.into_iter().flatten().reduce(Expr::and) {
            self.input = LogicalPlanBuilder::from(self.input.clone()).filter(within)?.build()?;
        }
        Ok(())
    }

    /// The order of the query becomes a column: an aggregate takes rows as they come.
    fn rank(&mut self) -> Result<()> {
        self.spec.ordered = is_listed(&self.input) || self.spec.layers[0].field(Channel::Order).is_some();
        let Some((input, keys)) =
            subquery_order::carried(&self.input)?.filter(|_| self.spec.minds_order() && !self.spec.ordered)
        else {
            return Ok(());
        };
        self.number_rows(input, keys)
    }

    fn number_rows(&mut self, input: LogicalPlan, keys: Vec<SortExpr>) -> Result<()> {
        let number = self.context.context_provider().get_window_meta("row_number");
        let number = number.ok_or_else(|| internal_datafusion_err!("row_number is missing"))?.call(Vec::new());
        self.input = LogicalPlanBuilder::from(input).window([number.order_by(keys).build()?.alias(RANK)])?.build()?;
        let field = self.source(Expr::Column(Column::from_name(RANK)), "ORDER BY".to_string(), Kind::Number);
        self.spec.layers.iter_mut().for_each(|layer| layer.map(Channel::Order, field.clone()));
        self.spec.ordered = true;
        Ok(())
    }

    fn sketch(&self, spec: &Arc<Spec>, n: usize) -> Result<Expr> {
        let layer = &spec.layers[n];
        let argument = |(_, field): &(Channel, Field)| {
            let expr = self.sources[field.source].0.clone();
            let needs_words = field.kind == Kind::Category && expr.get_type(self.input.schema())? != DataType::Utf8View;
            Ok(if needs_words { cast(expr, DataType::Utf8View) } else { expr })
        };
        let call = sketch::function(spec, n).call(layer.fields.iter().map(argument).collect::<Result<_>>()?);
        let filters =
            self.filters.iter().filter(|(owner, _)| [Owner::Chart, Owner::Layer(layer.origin)].contains(owner));
        let call = match filters.map(|(_, filter)| filter.clone()).reduce(Expr::and) {
            Some(filter) => call.filter(filter).build()?,
            None => call,
        };
        Ok(call.alias(format!("layer {}", n + 1)))
    }
}

fn kind(field: &FieldRef) -> Kind {
    match (field.data_type(), SqlType::of_field(field)) {
        (DataType::Timestamp(_, Some(_)), _) => Kind::Instant,
        (DataType::Timestamp(..) | DataType::Date32, _) => Kind::Local,
        (DataType::Interval(_) | DataType::Duration(_), _) => Kind::Duration,
        (DataType::Null, _)
        | (
            _,
            SqlType::SmallInt
            | SqlType::Integer
            | SqlType::BigInt
            | SqlType::Real
            | SqlType::Double
            | SqlType::Numeric(_),
        ) => Kind::Number,
        _ if is_money(field) => Kind::Number,
        _ => Kind::Category,
    }
}

fn is_money(field: &FieldRef) -> bool {
    SqlType::of_field(field).extension() == Some(ExtensionType::Money)
}

/// Money is stored in cents.
fn cast_money(value: Expr, field: &FieldRef) -> Expr {
    if is_money(field) { cast_to(value, &SqlType::Numeric(None)) } else { value }
}

/// Whether its rows are those of a VALUES, which come as they are written.
fn is_listed(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Filter(_) => {
            is_listed(plan.inputs()[0])
        }
        other => matches!(other, LogicalPlan::Values(_)),
    }
}

fn refused(message: String) -> datafusion::error::DataFusionError {
    to_datafusion(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
}
