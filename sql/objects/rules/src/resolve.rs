//! Looks up the names of a rule, checks privileges, and turns each condition into pieces of SQL.
//!
//! The pieces call the entity's table `e`, and a related table `r`.

use sightline_context::duration::parse_duration_us;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ColumnDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::comparison::{Kind, Predicate, Subject, check_interval};
use crate::entity::{Entity, Link, Table, find_segment, write_column};
use crate::place::Place;
use crate::tree::{Attribute, Behaviour, Comparison, Condition, Measure, Tree};

/// Stands for the aggregate in [`Aggregate::test`]. No name or value has this character.
const AGGREGATE: &str = "\0";

pub(crate) enum Leaf {
    /// A condition on the named column of the entity.
    Column(String, Predicate),
    Related(Related),
}

/// A condition on the rows of another table that belong to the entity.
pub(crate) struct Related {
    pub(crate) table: String,
    pub(crate) link: Link,
    pub(crate) filters: Vec<String>,
    /// Without one, the condition is that a row exists.
    pub(crate) aggregate: Option<Aggregate>,
}

pub(crate) struct Aggregate {
    pub(crate) sql: String,
    /// The value for an entity without rows.
    pub(crate) empty: &'static str,
    test: Predicate,
}

impl Aggregate {
    /// The condition, or its complement, on an expression that has the aggregate's value.
    pub(crate) fn write_test(&self, value: &str, negated: bool) -> String {
        self.test.write(negated).replace(AGGREGATE, value)
    }
}

pub(crate) fn resolve_rule(ctx: &QueryContext, entity: &Entity, rule: &Tree<Condition>) -> Result<Tree<Leaf>> {
    rule.map(&mut |condition, place| match condition {
        Condition::Attribute(attribute) => {
            let scope = Scope { ctx, table: &entity.table, alias: "e" };
            Ok(Leaf::Column(attribute.column.clone(), scope.resolve_attribute(attribute, place)?))
        }
        Condition::Behaviour(behaviour) => {
            let table = Table::find(ctx, &behaviour.table).map_err(|e| place.key("did").locate(&e))?;
            Scope { ctx, table: &table, alias: "r" }.resolve_behaviour(entity, behaviour, place).map(Leaf::Related)
        }
        Condition::Segment(name) => {
            let linked = find_segment(ctx, name).and_then(|segment| entity.link_segment(ctx, &segment));
            let (table, link) = linked.map_err(|e| place.key("segment").locate(&e))?;
            Ok(Leaf::Related(Related { table: table.name, link, filters: Vec::new(), aggregate: None }))
        }
    })
}

/// The table whose columns conditions name.
struct Scope<'a> {
    ctx: &'a QueryContext,
    table: &'a Table,
    alias: &'static str,
}

impl Scope<'_> {
    fn find_column(&self, name: &str, place: &Place) -> Result<&ColumnDef> {
        self.table.find_column(self.ctx, name).map_err(|e| place.locate(&e))
    }

    fn find_filterable(&self, name: &str, place: &Place) -> Result<&ColumnDef> {
        let column = self.find_column(name, place)?;
        if !self.table.is_filterable(column) {
            return Err(place.refuse(&format!("column \"{name}\" is not filterable")));
        }
        Ok(column)
    }

    fn resolve_attribute(&self, attribute: &Attribute, place: &Place) -> Result<Predicate> {
        let column = self.find_filterable(&attribute.column, &place.key("column"))?;
        Subject { sql: &write_column(self.alias, &column.name), ty: &column.ty }.compare(&attribute.comparison, place)
    }

    fn write_filter(&self, filter: &Tree<Attribute>) -> Result<String> {
        let resolved = filter.map(&mut |attribute, place| self.resolve_attribute(attribute, place))?;
        Ok(resolved.write(false, &Predicate::write))
    }

    fn resolve_behaviour(&self, entity: &Entity, behaviour: &Behaviour, place: &Place) -> Result<Related> {
        let link = self.find_link(entity, behaviour.via.as_deref(), place)?;
        let mut filters = Vec::from_iter(behaviour.filter.as_ref().map(|tree| self.write_filter(tree)).transpose()?);
        if !matches!(behaviour.measure, Measure::Boundary(_)) {
            filters.extend(self.write_period(behaviour, None, place)?);
        }
        let aggregate = match &behaviour.measure {
            Measure::Exists => None,
            Measure::Count(comparison) => {
                let test = Subject { sql: AGGREGATE, ty: &SqlType::BigInt }.compare(comparison, place)?;
                Some(Aggregate { sql: "count(*)".to_string(), empty: "0", test })
            }
            Measure::Aggregate { function, column, comparison } => {
                Some(self.resolve_aggregate(function, column, comparison, place)?)
            }
            Measure::Boundary(function) => {
                let period = self.write_period(behaviour, Some(function), place)?;
                if period.is_empty() {
                    return Err(place.refuse("the measures first and last need \"within\", \"since\" or \"until\""));
                }
                // The time is compared inside the subquery, where an incremental refresh can follow it.
                Some(Aggregate { sql: period.join(" AND "), empty: "false", test: Predicate::new(AGGREGATE.into()) })
            }
            Measure::Sequence { steps, window } => {
                let time = self.find_time(behaviour, place)?;
                let steps = steps.iter().map(|step| self.write_filter(step)).collect::<Result<Vec<_>>>()?;
                Some(self.resolve_sequence(time, &steps, window, &place.key("window"))?)
            }
        };
        Ok(Related { table: self.table.name.clone(), link, filters, aggregate })
    }

    fn resolve_aggregate(&self, function: &str, of: &str, comparison: &Comparison, place: &Place) -> Result<Aggregate> {
        let column = self.find_filterable(of, &place.key("of"))?;
        let (argument, kind) = (write_column(self.alias, of), Kind::of(&column.ty));
        let (sql, empty, ty) = match (function, kind) {
            ("count_distinct", Kind::Text | Kind::Label | Kind::Number | Kind::Boolean | Kind::Time) => {
                (format!("count(DISTINCT {argument})"), "0", &SqlType::BigInt)
            }
            ("sum", Kind::Number) => (format!("sum({argument})"), "0", &column.ty),
            (_, Kind::Number) => (format!("{function}({argument})"), "NULL", &column.ty),
            _ => {
                let message = format!("measure \"{function}\" does not apply to type {}", column.ty);
                return Err(place.key("of").build_error(SqlState::DATATYPE_MISMATCH, &message));
            }
        };
        Ok(Aggregate { sql, empty, test: Subject { sql: AGGREGATE, ty }.compare(comparison, place)? })
    }

    fn resolve_sequence(&self, time: &ColumnDef, steps: &[String], window: &str, place: &Place) -> Result<Aggregate> {
        check_interval(window, place)?;
        parse_duration_us(window).map_err(|e| place.locate(&e))?;
        let (window, time) = (literal(window), write_column(self.alias, &time.name));
        Ok(Aggregate {
            sql: format!("window_funnel(interval {window}, 'strict_once', {time}, {})", steps.join(", ")),
            empty: "0",
            test: Predicate::new(format!("{AGGREGATE} = {}", steps.len())),
        })
    }

    fn find_link(&self, entity: &Entity, via: Option<&[String]>, place: &Place) -> Result<Link> {
        let (table, mut links) = (&self.table.def, entity.list_links(&self.table.def));
        links.retain(|link| via.is_none_or(|via| link.iter().map(|(own, _)| own).eq(via)));
        let link = match (links.len(), via) {
            (0, Some(via)) => {
                via.iter().try_for_each(|name| self.find_column(name, &place.key("via")).map(drop))?;
                entity.link_columns(table, via).map_err(|e| place.key("via").locate(&e))?
            }
            (1, _) | (_, Some(_)) => links.remove(0),
            (count, None) => {
                let amount = if count == 0 { "no foreign key" } else { "several foreign keys" };
                let message = format!("table \"{}\" has {amount} to \"{}\"", table.name, entity.table.def.name);
                return Err(place.key("did").refuse(&message).hint("Name the column that holds the key in \"via\"."));
            }
        };
        link.iter().try_for_each(|(own, _)| self.find_column(own, &place.key("did")).map(drop))?;
        Ok(link)
    }

    fn find_time(&self, behaviour: &Behaviour, place: &Place) -> Result<&ColumnDef> {
        let default = self.table.find_default_time().map(|column| &column.name);
        let name = behaviour.time.as_ref().or(default).ok_or_else(|| {
            let error = place.refuse(&format!("table \"{}\" has no single time column", self.table.def.name));
            error.hint("Name a date or timestamp column in \"time\".")
        })?;
        let column = self.find_column(name, &place.key("time"))?;
        if Kind::of(&column.ty) != Kind::Time {
            let message = format!("column \"{name}\" is not a date or timestamp");
            return Err(place.key("time").build_error(SqlState::DATATYPE_MISMATCH, &message));
        }
        Ok(column)
    }

    /// The conditions that the time of a row, or an aggregate of it, is in the behaviour's period.
    fn write_period(&self, behaviour: &Behaviour, function: Option<&str>, place: &Place) -> Result<Vec<String>> {
        let Behaviour { time, within, since, until, .. } = behaviour;
        if [time, within, since, until].into_iter().all(Option::is_none) {
            return Ok(Vec::new());
        }
        let column = self.find_time(behaviour, place)?;
        let time = write_column(self.alias, &column.name);
        let sql = function.map(|function| format!("{function}({time})")).unwrap_or(time);
        let subject = Subject { sql: &sql, ty: &column.ty };
        let conditions = [
            // No upper bound: an event from a clock that is ahead must count at once.
            within.as_ref().map(|text| subject.compare_to_age(text, &place.key("within"))),
            since.as_ref().map(|text| subject.compare_one(">=", text, &place.key("since"))),
            until.as_ref().map(|text| subject.compare_one("<=", text, &place.key("until"))),
        ];
        conditions.into_iter().flatten().collect()
    }
}
