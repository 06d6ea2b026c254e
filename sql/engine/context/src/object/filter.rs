//! The column filters of a dashboard: which charts they reach, and how they narrow a chart's query.
//!
//! A filter's condition is added to each SELECT that names its relation. It never enters a view: the view's owner may see rows and
//! values that the dashboard's owner may not, and a condition on them would reveal them.

mod condition;
mod rewrite;

use sightline_syntax::parser;
use sightline_syntax::parser::object::{BindingKind, FilterColumn, Parameter, Source, literal, written};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::Query;

pub use self::condition::Condition;
pub use self::rewrite::list_named_relations;
use super::Object;
use crate::authorize::privileges::unreadable;
use crate::authorize::{Action, authorize};
use crate::derived::list_inputs;
use crate::query::{QueryContext, Relation};
use crate::resolve::find_known;

/// A column filter whose names are resolved.
#[derive(Debug)]
pub struct ColumnFilter<'a> {
    pub parameter: &'a Parameter,
    pub scale: Scale,
    pub columns: Vec<BoundColumn<'a>>,
}

/// What the value of a filter is compared as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scale {
    Values,
    Times,
    Numbers,
}

impl Scale {
    /// The type for which a page shows a control.
    pub const fn name_type(self) -> &'static str {
        match self {
            Scale::Values => "text",
            Scale::Times => "date",
            Scale::Numbers => "number",
        }
    }
}

/// One column of a [`ColumnFilter`].
#[derive(Debug)]
pub struct BoundColumn<'a> {
    pub name: &'a FilterColumn,
    /// Of the table or view.
    pub oid: u32,
    relation: Relation,
    id: ColumnId,
    /// Compared as a double, its 0.3 would be above 0.3.
    is_real: bool,
}

impl Object {
    /// The column filters among a dashboard's parameters.
    ///
    /// # Errors
    /// 42P01, 42703, 42809; 42804 for a range of the wrong type.
    pub fn list_column_filters(&self, ctx: &QueryContext) -> Result<Vec<ColumnFilter<'_>>> {
        let mut filters = Vec::new();
        for parameter in self.parameters() {
            let Some(binding) = &parameter.binding else { continue };
            let (mut scale, mut columns) = (None, Vec::new());
            for name in &binding.columns {
                let (column, ty) = resolve_column(ctx, &self.def.search_path, name)?;
                let own = find_scale(binding.kind, &ty).filter(|own| scale.is_none_or(|scale| scale == *own));
                let refuse = || {
                    let message = format!("filter \"{}\" cannot take a range of {name}", parameter.name);
                    Error::new(SqlState::DATATYPE_MISMATCH, message)
                        .detail(format!("The column has type {ty}."))
                        .hint("The columns of RANGE OF must all be dates and timestamps, or all be numbers.")
                };
                scale = Some(own.ok_or_else(refuse)?);
                columns.push(column);
            }
            filters.extend(scale.map(|scale| ColumnFilter { parameter, scale, columns }));
        }
        Ok(filters)
    }

    /// The names of the parameters whose values change a chart when this dashboard, or the chart itself, is shown.
    ///
    /// # Errors
    /// Those of [`list_column_filters`](Self::list_column_filters).
    pub fn list_reaching<'a>(&'a self, ctx: &QueryContext, chart: &'a Object) -> Result<Vec<&'a str>> {
        let (filters, mut names) = (self.list_column_filters(ctx)?, chart.list_read_parameters()?);
        names.retain(|name| filters.iter().all(|filter| filter.parameter.name != *name));
        if let Some(Source::Query(text)) = &chart.clauses.source
            && !filters.is_empty()
        {
            let named = list_named_relations(ctx, &chart.def, &parser::query(text)?)?;
            let reaching =
                filters.iter().filter(|filter| filter.columns.iter().any(|column| named.contains(&column.oid)));
            names.extend(reaching.map(|filter| filter.parameter.name.as_str()));
        }
        Ok(names)
    }

    /// The column filters that narrow only a part of a chart, because it also reads their rows through another view or a function.
    ///
    /// # Errors
    /// Those of [`list_column_filters`](Self::list_column_filters).
    pub fn list_partly_reaching(&self, ctx: &QueryContext, chart: &Object) -> Result<Vec<&str>> {
        let list_tables = |oids: &[u32]| {
            Vec::from_iter(list_inputs(&ctx.snapshot.catalog, oids, |_| false).iter().map(|table| table.id))
        };
        let is_partial = |filter: &ColumnFilter<'_>| {
            let is_bound = |oid: &u32| filter.columns.iter().any(|column| column.oid == *oid);
            let (bound, others): (Vec<u32>, Vec<u32>) = chart.def.reads.iter().copied().partition(is_bound);
            let narrowed = list_tables(&bound);
            list_tables(&others).iter().any(|table| narrowed.contains(table))
        };
        let filters = self.list_column_filters(ctx)?.into_iter().filter(is_partial);
        Ok(filters.map(|filter| filter.parameter.name.as_str()).collect())
    }

    /// Checks that this dashboard's owner may narrow a chart by a column. Leaving the filter out instead would show all rows to a
    /// link that is fixed to it.
    ///
    /// # Errors
    /// 42501.
    pub fn authorize_filter(&self, ctx: &QueryContext, chart: &Object, column: &BoundColumn<'_>) -> Result<()> {
        let owner = ctx.identity_of(self.def.owner)?;
        authorize(&owner, Action::Read(&column.relation))?;
        let reason = if unreadable(&owner, &column.relation).contains(&column.id) {
            "its owner may not read that column"
        } else if chart.says("policies", "owner") && !owner.superuser && !owner.is(ctx.identity.tenant, chart.def.owner)
        {
            // Such a chart ignores the masks of the dashboard's owner, who could then probe a masked column.
            "the chart publishes what another role sees"
        } else {
            return Ok(());
        };
        let message = format!(
            "dashboard \"{}\" cannot filter chart \"{}\" by {}: {reason}",
            self.def.name, chart.def.name, column.name
        );
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message))
    }

    /// Narrows the query of one of this dashboard's charts by the filters that have a value.
    ///
    /// # Errors
    /// 22023 for a value; those of [`authorize_filter`](Self::authorize_filter).
    pub fn apply_filters(
        &self,
        ctx: &QueryContext,
        chart: &Object,
        values: &[(String, String)],
        query: &mut Query,
    ) -> Result<()> {
        if values.is_empty() {
            return Ok(());
        }
        let filters = self.list_column_filters(ctx)?;
        let (named, conditions) = (list_named_relations(ctx, &chart.def, query)?, parse_conditions(&filters, values)?);
        let mut reaching =
            conditions.iter().flat_map(|(filter, _)| &filter.columns).filter(|column| named.contains(&column.oid));
        reaching.try_for_each(|column| self.authorize_filter(ctx, chart, column))?;
        rewrite::add_conditions(ctx, &chart.def, query, &conditions)
    }
}

/// The filters that have a value, each with its condition. The last value of a name applies.
///
/// # Errors
/// 22023, 54000.
pub fn parse_conditions<'a, 'b>(
    filters: &'b [ColumnFilter<'a>],
    values: &[(String, String)],
) -> Result<Vec<(&'b ColumnFilter<'a>, Condition)>> {
    let mut conditions = Vec::new();
    for filter in filters {
        if let Some((_, value)) = values.iter().rfind(|(name, _)| *name == filter.parameter.name) {
            conditions.extend(Condition::parse(filter, value)?.map(|condition| (filter, condition)));
        }
    }
    Ok(conditions)
}

impl ColumnFilter<'_> {
    /// The query of at most `limit` values that contain `search`. `fixed` has the parameters that a signature fixes; a relation
    /// that one of them does not narrow is left out, since its values would name what the link hides.
    ///
    /// # Errors
    /// Those of [`parse_conditions`].
    pub fn write_options(
        &self,
        filters: &[ColumnFilter<'_>],
        fixed: &[(String, String)],
        search: &str,
        limit: usize,
    ) -> Result<Option<String>> {
        let is_bound = |(name, _): &(String, String)| filters.iter().any(|filter| filter.parameter.name == *name);
        if self.scale != Scale::Values || !fixed.iter().all(is_bound) {
            return Ok(None);
        }
        let narrowing = parse_conditions(filters, fixed)?;
        let write_select = |own: &BoundColumn<'_>| {
            let column = quote_ident(&own.name.column);
            let mut conditions = vec!["true".to_string()];
            if !search.is_empty() {
                conditions.push(format!("strpos(lower({column}::text), lower({})) > 0", literal(search)));
            }
            for (filter, condition) in &narrowing {
                let same = Vec::from_iter(filter.columns.iter().filter(|other| other.oid == own.oid));
                same.first()?;
                conditions.extend(same.iter().map(|other| condition.write_sql("", other)));
            }
            let (relation, conditions) = (written(&own.name.relation), conditions.join(" AND "));
            Some(format!("SELECT {column}::text FROM {relation} WHERE {conditions} GROUP BY {column}"))
        };
        let selects = Vec::from_iter(self.columns.iter().filter_map(write_select)).join(" UNION ");
        // The outer query has no ORDER BY, so the page sorts the values in its own language.
        Ok((!selects.is_empty())
            .then(|| format!("SELECT * FROM ({selects} ORDER BY 1 NULLS FIRST LIMIT {limit}) choices")))
    }
}

fn resolve_column<'a>(
    ctx: &QueryContext,
    path: &[String],
    name: &'a FilterColumn,
) -> Result<(BoundColumn<'a>, SqlType)> {
    let relation = find_known(ctx, path, &name.relation)?;
    let (oid, found) = match &relation {
        Relation::Table(table) => (table.id.0, table.column(&name.column).map(|column| (column.id, column.ty.clone()))),
        Relation::View(view) => {
            let found = (1..).zip(&view.columns).find(|(_, (column, _))| *column == name.column);
            (view.id.0, found.map(|(number, (_, ty))| (ColumnId(number), ty.clone())))
        }
        Relation::Sequence(_) | Relation::System(..) => {
            let message = format!("cannot filter {name}");
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message)
                .hint("A filter takes the columns of your own tables, views and metrics."));
        }
    };
    let missing = || Error::new(SqlState::UNDEFINED_COLUMN, format!("column {name} does not exist"));
    let (id, ty) = found.ok_or_else(missing)?;
    Ok((BoundColumn { name, oid, relation, id, is_real: *find_base(&ty) == SqlType::Real }, ty))
}

fn find_base(ty: &SqlType) -> &SqlType {
    if let SqlType::Domain(domain) = ty { find_base(&domain.base) } else { ty }
}

fn find_scale(kind: BindingKind, ty: &SqlType) -> Option<Scale> {
    use SqlType::{BigInt, Date, Double, Integer, Numeric, Real, SmallInt, Timestamp, TimestampTz};
    match (kind, find_base(ty).plain()) {
        (BindingKind::Values, _) => Some(Scale::Values),
        (BindingKind::Range, Date | Timestamp | TimestampTz) => Some(Scale::Times),
        (BindingKind::Range, SmallInt | Integer | BigInt | Real | Double | Numeric(_)) => Some(Scale::Numbers),
        (BindingKind::Range, _) => None,
    }
}
