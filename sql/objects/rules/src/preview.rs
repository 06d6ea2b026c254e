//! `segment_preview`: the size of a rule and of each of its parts, some members, and the difference from a saved segment.
//!
//! One query computes a flag for each entity and condition, so each related table is read once per condition.

use serde_json::{Map, json};
use sightline_context::catalog::rows::Value;
use sightline_context::masking::list_hidden;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ColumnDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result};

use crate::comparison::Kind;
use crate::entity::{Entity, find_segment, write_column};
use crate::nested::fetch_rows;
use crate::resolve::{Leaf, Related, resolve_rule};
use crate::tree::{Tree, parse_rule};

const SAMPLE_ROWS: usize = 10;
const SAMPLE_COLUMNS: usize = 6;
const SAMPLE_VALUE_CHARS: usize = 200;

pub(crate) fn preview_rule(
    ctx: &QueryContext,
    entity: &Entity,
    rule: &str,
    saved: Option<&str>,
) -> Result<serde_json::Value> {
    let (mut flags, mut named) = (Flags::default(), Vec::new());
    let tree = resolve_rule(ctx, entity, &parse_rule(rule)?)?.map(&mut |leaf, _| {
        Ok(match leaf {
            Leaf::Column(name, predicate) => {
                named.push(name.clone());
                flags.add(&predicate.write(false))
            }
            Leaf::Related(related) => flags.add_related(related),
        })
    })?;
    // They become the columns `c0`, `c1` …, of which the first is the whole rule.
    let subtrees = tree.list_subtrees();
    let mut results = Vec::from_iter(subtrees.iter().map(|tree| write_flags(tree)));
    let mut counted = vec![("total", "true".to_string()), ("members", "c0".to_string())];
    if let Some(name) = saved {
        let (member, overridden) = (results.len(), results.len() + 1);
        results.extend(flags.add_saved(ctx, entity, name)?);
        counted.push(("entering", format!("c0 AND NOT c{member} AND NOT c{overridden}")));
        counted.push(("leaving", format!("NOT c0 AND c{member} AND NOT c{overridden}")));
    }
    let conditions = counted.iter().map(|(_, sql)| sql.clone()).chain((0..subtrees.len()).map(|n| format!("c{n}")));
    let counts = Vec::from_iter(conditions.map(|sql| format!("(count(*) FILTER (WHERE {sql}))::text")));

    // Each list has a number, which orders its rows, and the condition for them.
    let lists = Vec::from_iter(counted.iter().enumerate().skip(1));
    let columns = choose_columns(ctx, entity, &named);
    let mut sql = format!("WITH results AS ({})\n", write_results(entity, &results, &flags));
    sql += &format!("SELECT 0 AS list, 0::bigint AS n, ARRAY[{}] AS cells FROM results", counts.join(", "));
    for (number, (_, condition)) in &lists {
        sql += &format!("\nUNION ALL ({})", write_sample(entity, &columns, *number, condition));
    }
    let rows = fetch_rows(ctx, &format!("{sql}\nORDER BY list, n"))?;

    let list_cells = |number: usize| {
        let of_list = rows.iter().filter(move |row| row[0].int() == i64::try_from(number).ok());
        of_list.map(|row| match &row[2] {
            Value::List(cells) => Vec::from_iter(cells.iter().map(Value::text)),
            _ => Vec::new(),
        })
    };
    let counts = list_cells(0).next().ok_or_else(|| Error::internal("a preview has no counts"))?;
    let mut counts = counts.into_iter().map(|text| json!(text.and_then(|text| text.parse::<i64>().ok())));
    let mut result = Map::from_iter(counted.iter().map(|(name, _)| (*name).to_string()).zip(&mut counts));
    let by_place = Map::from_iter(subtrees.iter().map(|tree| tree.place.path().to_string()).zip(counts));
    let samples =
        lists.iter().map(|(number, (name, _))| ((*name).to_string(), json!(Vec::from_iter(list_cells(*number)))));
    result.insert("samples".to_string(), Map::from_iter(samples).into());
    result.insert("conditions".to_string(), by_place.into());
    result.insert("columns".to_string(), columns.iter().map(|column| column.name.as_str()).collect());
    Ok(result.into())
}

fn write_flags(tree: &Tree<String>) -> String {
    tree.write(false, &|flag, negated| if negated { format!("NOT {flag}") } else { flag.clone() })
}

fn write_key_names(entity: &Entity) -> String {
    Vec::from_iter((0..entity.key.len()).map(|index| format!("k{index}"))).join(", ")
}

/// One row for each key. A key that has several rows meets a condition if any of them does.
fn write_results(entity: &Entity, results: &[String], flags: &Flags) -> String {
    let keys = write_key_names(entity);
    let (function, groups) =
        if entity.has_unique_key() { ("", String::new()) } else { ("bool_or", format!(" GROUP BY {keys}")) };
    let list = String::from_iter(results.iter().enumerate().map(|(n, sql)| format!(", {function}({sql}) AS c{n}")));
    format!("SELECT {keys}{list} FROM ({}) AS flags{groups}", flags.write_query(entity))
}

/// The key, then the columns that the rule names, then others.
fn choose_columns<'a>(ctx: &QueryContext, entity: &'a Entity, named: &[String]) -> Vec<&'a ColumnDef> {
    let (table, hidden) = (&entity.table, list_hidden(ctx, &entity.table.def));
    let is_shown = |c: &ColumnDef| !hidden.contains(&c.id) && table.is_filterable(c) && Kind::of(&c.ty) != Kind::Other;
    let mut columns = Vec::from_iter(table.def.columns.iter().filter(|c| entity.key.contains(&c.name) || is_shown(c)));
    columns.sort_by_key(|column| (!entity.key.contains(&column.name), !named.contains(&column.name)));
    columns.truncate(SAMPLE_COLUMNS.max(entity.key.len()));
    columns.sort_by_key(|column| (!entity.key.contains(&column.name), column.id));
    columns
}

/// The entities with the smallest keys that meet a condition on the results.
fn write_sample(entity: &Entity, columns: &[&ColumnDef], number: usize, condition: &str) -> String {
    let keys = write_key_names(entity);
    let write_cell = |c: &&ColumnDef| format!("left({}::text, {SAMPLE_VALUE_CHARS})", write_column("e", &c.name));
    format!(
        "SELECT {number}, row_number() OVER (ORDER BY {}) AS n, ARRAY[{}] \
         FROM (SELECT {keys} FROM results WHERE {condition} ORDER BY {keys} LIMIT {SAMPLE_ROWS}) AS s \
         JOIN {} AS e ON {} ORDER BY n LIMIT {SAMPLE_ROWS}",
        entity.write_key().join(", "),
        Vec::from_iter(columns.iter().map(write_cell)).join(", "),
        entity.table.name,
        write_equalities("s", &entity.write_key()),
    )
}

/// Equates the columns `k0`, `k1` … of a relation with expressions.
fn write_equalities(alias: &str, keys: &[String]) -> String {
    Vec::from_iter(keys.iter().enumerate().map(|(index, key)| format!("{alias}.k{index} = {key}"))).join(" AND ")
}

/// Names expressions `k0`, `k1` ….
fn write_numbered(keys: &[String]) -> String {
    Vec::from_iter(keys.iter().enumerate().map(|(index, key)| format!("{key} AS k{index}"))).join(", ")
}

/// A query with the key of each entity and boolean columns that are never NULL.
#[derive(Default)]
struct Flags {
    conditions: Vec<String>,
    joins: Vec<String>,
}

impl Flags {
    /// Returns the name of the new column.
    fn add(&mut self, condition: &str) -> String {
        self.conditions.push(format!("({condition}) IS TRUE"));
        format!("f{}", self.conditions.len() - 1)
    }

    /// Joins a query of distinct keys. Returns the condition that it has the entity's.
    fn join(&mut self, query: &str, keys: &[String]) -> String {
        let alias = format!("j{}", self.joins.len());
        self.joins.push(format!("\nLEFT JOIN ({query}) AS {alias} ON {}", write_equalities(&alias, keys)));
        format!("{alias}.k0 IS NOT NULL")
    }

    fn add_related(&mut self, related: &Related) -> String {
        let (own, keys): (Vec<_>, Vec<_>) =
            related.link.iter().map(|(own, key)| (write_column("r", own), write_column("e", key))).unzip();
        let filter = if related.filters.is_empty() { "true".to_string() } else { related.filters.join(" AND ") };
        let (list, table, groups) = (write_numbered(&own), &related.table, own.join(", "));
        let query = format!("SELECT {list} FROM {table} AS r WHERE {filter} GROUP BY {groups}");
        let Some(aggregate) = &related.aggregate else {
            let found = self.join(&query, &keys);
            return self.add(&found);
        };
        // Only the keys whose result differs from that of an entity without rows are joined.
        let write_test = |value: &str| format!("(({}) IS TRUE)", aggregate.write_test(value, false));
        let (value, default) = match aggregate.empty {
            "NULL" => (aggregate.sql.clone(), write_test("NULL::numeric")),
            empty => (format!("coalesce({}, {empty})", aggregate.sql), write_test(empty)),
        };
        let found = self.join(&format!("{query} HAVING {} <> {default}", write_test(&value)), &keys);
        self.add(&format!("({found}) <> {default}"))
    }

    /// Returns the flags that an entity is in a saved segment, and that it is included or excluded manually.
    fn add_saved(&mut self, ctx: &QueryContext, entity: &Entity, name: &str) -> Result<[String; 2]> {
        let segment = find_segment(ctx, name)?;
        let (table, link) = entity.link_segment(ctx, &segment)?;
        let columns = link.iter().filter_map(|(own, _)| table.def.column(own));
        let keys = Vec::from_iter(columns.map(|column| format!("(key ->> {})::{}", literal(&column.name), column.ty)));
        let (list, id) = (write_numbered(&keys), segment.def.id);
        let overrides = format!("SELECT DISTINCT {list} FROM sys.segment_overrides WHERE segment_id = {id}");
        let overridden = self.join(&overrides, &entity.write_key());
        let members = Related { table: table.name, link, filters: Vec::new(), aggregate: None };
        Ok([self.add_related(&members), self.add(&overridden)])
    }

    fn write_query(&self, entity: &Entity) -> String {
        let (keys, checks) = (entity.write_key(), entity.write_key_checks());
        let flags = self.conditions.iter().enumerate().map(|(index, sql)| format!(", {sql} AS f{index}"));
        let filter = if checks.is_empty() { String::new() } else { format!(" WHERE {}", checks.join(" AND ")) };
        let (table, joins) = (&entity.table.name, self.joins.concat());
        format!("SELECT {}{} FROM {table} AS e{joins}{filter}", write_numbered(&keys), String::from_iter(flags))
    }
}
