//! Finds the paths in expressions, and records what a node therefore demands of its inputs.

use arrow::datatypes::FieldRef;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, DFSchemaRef, HashSet, Result, ScalarValue, TableReference};
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::utils::{conjunction, split_conjunction_owned};
use datafusion::logical_expr::{Expr, LogicalPlan, lit, when};
use sightline_functions::json::{Extraction, LeafTest};
use sightline_passes::walk::{Walk, WalkNested};

use super::documents::{find_among, list_documents, parse_path, read_constant};

/// A scan computes all its paths for a whole batch. So further paths of a statement remain calls.
const PATHS_MAX: usize = 64;
const CONTAINS: &str = "jsonb_contains";

/// A column that a plan is to add.
#[derive(Clone)]
pub(super) struct Request {
    /// The position of the document among the plan's columns.
    pub(super) source: usize,
    pub(super) extraction: Extraction,
    pub(super) name: String,
}

/// How the columns of a plan are to change.
#[derive(Default)]
pub(super) struct Demand {
    pub(super) requests: Vec<Request>,
    /// The positions of the documents that nothing above reads.
    pub(super) unused: Vec<usize>,
}

impl Demand {
    pub(super) fn is_empty(&self) -> bool {
        self.requests.is_empty() && self.unused.is_empty()
    }

    pub(super) fn list_kept_fields(&self, schema: &DFSchema) -> Vec<(Option<TableReference>, FieldRef)> {
        let kept = schema.iter().enumerate().filter(|(position, _)| !self.unused.contains(position));
        kept.map(|(_, (qualifier, field))| (qualifier.cloned(), field.clone())).collect()
    }
}

/// An input of the node that is being rewritten.
pub(super) struct Input {
    pub(super) schema: DFSchemaRef,
    /// The positions of the columns whose paths it can return.
    pub(super) documents: Vec<usize>,
    pub(super) demand: Demand,
}

impl Input {
    /// Its documents count as unused until they are [kept](Input::keep).
    pub(super) fn new(plan: &LogicalPlan) -> Input {
        let all = list_documents(plan);
        let documents = all.iter().filter(|document| !document.is_limited).map(|document| document.position).collect();
        let unused = all.iter().map(|document| document.position).collect();
        Input { schema: plan.schema().clone(), documents, demand: Demand { requests: Vec::new(), unused } }
    }

    /// Takes its share of the demand on a node that returns its columns from position `first` on. Returns their number.
    pub(super) fn inherit(&mut self, demand: &Demand, first: usize) -> usize {
        let count = self.schema.fields().len();
        let own = demand.requests.iter().filter(|request| (first..first + count).contains(&request.source));
        self.demand.requests.extend(own.map(|request| Request { source: request.source - first, ..request.clone() }));
        self.demand.unused.retain(|position| demand.unused.contains(&(first + position)));
        count
    }

    pub(super) fn find_document(&self, column: &Column) -> Option<usize> {
        find_among(&self.schema, self.documents.iter().copied(), column)
    }

    /// Notes that the node reads a column, which may be of another input.
    pub(super) fn keep(&mut self, column: &Column) {
        if let Some(position) = find_among(&self.schema, self.demand.unused.iter().copied(), column) {
            self.demand.unused.retain(|other| *other != position);
        }
    }

    /// The name of the column with this path.
    pub(super) fn request(&mut self, source: usize, extraction: Extraction, name: impl FnOnce() -> String) -> String {
        let requests = &mut self.demand.requests;
        if let Some(known) = requests.iter().find(|known| known.source == source && known.extraction == extraction) {
            return known.name.clone();
        }
        let name = name();
        requests.push(Request { source, extraction, name: name.clone() });
        name
    }
}

/// Gives each new column a name that is unique in the whole plan, so that it needs no qualifier.
pub(super) struct Names {
    taken: HashSet<String>,
    created: usize,
}

impl Names {
    pub(super) fn collect(plan: &LogicalPlan) -> Result<Names> {
        let mut taken = HashSet::new();
        plan.apply_nested(|node| {
            let schema = if let LogicalPlan::TableScan(scan) = node {
                scan.source.schema()
            } else {
                node.schema().inner().clone()
            };
            // The name of a path has one of these.
            let names = schema.fields().iter().map(|field| field.name());
            taken.extend(names.filter(|name| name.contains(['>', '?', '('])).cloned());
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(Names { taken, created: 0 })
    }

    fn create(&mut self, document: &str, extraction: &Extraction) -> String {
        self.created += 1;
        let mut name = format!("{document}{extraction}");
        while !self.taken.insert(name.clone()) {
            name = format!("{name}#{}", self.created);
        }
        name
    }
}

/// Replaces the paths in the expressions of one node.
pub(super) struct Paths<'a> {
    pub(super) inputs: &'a mut [Input],
    pub(super) names: &'a mut Names,
}

/// An input, and the position of a document in it.
type Origin = (usize, usize);

impl Paths<'_> {
    pub(super) fn replace_in(&mut self, expr: Expr) -> Result<Transformed<Expr>> {
        expr.transform_down(|mut expr| {
            if let Expr::ScalarFunction(call) = &mut expr
                && let Some(members) = self.select_members(call)
            {
                call.args[0] = members;
                return Ok(Transformed::yes(expr));
            }
            let replacement = match self.split_containment(&expr) {
                // A missing member is false, and only a missing document is NULL.
                Some((origin, path, tests)) => {
                    let has_document = self.request(origin, path.to_type_name()).is_not_null();
                    Some(when(has_document, tests.is_true()).end()?)
                }
                None if matches!(expr, Expr::ScalarFunction(_)) => {
                    let found = self.find_path(&expr).filter(|(_, path)| !path.is_whole());
                    found.map(|(origin, path)| self.request(origin, path))
                }
                None => None,
            };
            Ok(replacement.map_or(Transformed::no(expr), |expr| Transformed::new(expr, true, TreeNodeRecursion::Jump)))
        })
    }

    /// As [`replace_in`](Paths::replace_in), where NULL counts as false.
    pub(super) fn replace_in_condition(&mut self, condition: Expr) -> Result<Expr> {
        if !condition.exists(|expr| Ok(matches!(expr, Expr::ScalarFunction(call) if call.name() == CONTAINS)))? {
            return Ok(self.replace_in(condition)?.data);
        }
        let replace = |conjunct| match self.split_containment(&conjunct) {
            Some((_, _, tests)) => Ok(tests),
            None => Ok(self.replace_in(conjunct)?.data),
        };
        let conjuncts = split_conjunction_owned(condition).into_iter().map(replace).collect::<Result<Vec<_>>>()?;
        Ok(conjunction(conjuncts).unwrap_or_else(|| lit(true)))
    }

    /// For `path @> constant`: the path, and a condition on the constant's leaves that is true for the same rows.
    fn split_containment(&mut self, expr: &Expr) -> Option<(Origin, Extraction, Expr)> {
        let Expr::ScalarFunction(call) = expr else { return None };
        let (CONTAINS, [document, pattern]) = (call.name(), &call.args[..]) else { return None };
        let (origin, path) = self.find_path(document)?;
        let tests = path.split_containment(read_constant(pattern)?.try_as_str()??)?;
        let equals = sightline_functions::scalar("jsonb_eq")?;
        let to_text = |text| lit(ScalarValue::Utf8View(Some(text)));
        let build = |test| match test {
            LeafTest::HasText(leaf, text) => self.request(origin, leaf).eq(to_text(text)),
            LeafTest::HasNumber(leaf, number) => equals.call(vec![self.request(origin, leaf), to_text(number)]),
            LeafTest::Contains(leaf, value) => call.func.call(vec![self.request(origin, leaf), to_text(value)]),
        };
        Some((origin, path, conjunction(tests.into_iter().map(build))?))
    }

    /// For a function of a path and a constant `jsonpath`: a column with only the members that it reads.
    fn select_members(&mut self, call: &ScalarFunction) -> Option<Expr> {
        let [document, jsonpath, ..] = &call.args[..] else { return None };
        let jsonpath = read_constant(jsonpath)?.try_as_str()??;
        let (origin, path) = self.find_path(document)?;
        Some(self.request(origin, path.select_members(call.name(), jsonpath)?))
    }

    fn find_path(&self, expr: &Expr) -> Option<(Origin, Extraction)> {
        let (column, path) = parse_path(expr).filter(|_| self.names.created < PATHS_MAX)?;
        let find = |(side, input): (usize, &Input)| Some((side, input.find_document(column)?));
        Some((self.inputs.iter().enumerate().find_map(find)?, path))
    }

    fn request(&mut self, (side, source): Origin, path: Extraction) -> Expr {
        let (input, names) = (&mut self.inputs[side], &mut *self.names);
        let document = input.schema.field(source).name().clone();
        Expr::Column(Column::new_unqualified(input.request(source, path.clone(), || names.create(&document, &path))))
    }
}
