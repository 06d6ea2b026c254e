//! Parses the JSON of a rule and enforces its limits. Names and values are checked later, against the catalog.

use serde_json::{Map, Value};
use sightline_types::error::{Result, SqlState};

use crate::place::Place;

const BYTES_MAX: usize = 256 << 10;
/// Of `all` and `any`. A `not` is free, so every rule can be negated.
const DEPTH_MAX: usize = 5;
const CONDITIONS_MAX: usize = 100;
/// Each of these conditions is a join.
const JOINS_MAX: usize = 20;
const STEPS_MAX: usize = 10;
const VALUES_MAX: usize = 1000;

/// Conditions combined by `all`, `any` and `not`.
pub(crate) struct Tree<T> {
    pub(crate) place: Place,
    pub(crate) node: Node<T>,
}

pub(crate) enum Node<T> {
    All(Vec<Tree<T>>),
    Any(Vec<Tree<T>>),
    Not(Box<Tree<T>>),
    Leaf(T),
}

impl<T> Tree<T> {
    /// The same tree with other leaves.
    pub(crate) fn map<U>(&self, convert: &mut impl FnMut(&T, &Place) -> Result<U>) -> Result<Tree<U>> {
        let node = match &self.node {
            Node::All(trees) => Node::All(trees.iter().map(|tree| tree.map(convert)).collect::<Result<_>>()?),
            Node::Any(trees) => Node::Any(trees.iter().map(|tree| tree.map(convert)).collect::<Result<_>>()?),
            Node::Not(tree) => Node::Not(Box::new(tree.map(convert)?)),
            Node::Leaf(leaf) => Node::Leaf(convert(leaf, &self.place)?),
        };
        Ok(Tree { place: self.place.clone(), node })
    }

    /// Writes the tree as a condition. `write_leaf` is told whether to write the complement.
    ///
    /// Negations move down to the leaves, so a leaf that is NULL always counts as false, and `NOT EXISTS` can become an anti join.
    pub(crate) fn write(&self, negated: bool, write_leaf: &impl Fn(&T, bool) -> String) -> String {
        let (trees, is_conjunction) = match &self.node {
            Node::All(trees) => (trees, !negated),
            Node::Any(trees) => (trees, negated),
            Node::Not(tree) => return tree.write(!negated, write_leaf),
            Node::Leaf(leaf) => return write_leaf(leaf, negated),
        };
        let parts = Vec::from_iter(trees.iter().map(|tree| tree.write(negated, write_leaf)));
        match parts.as_slice() {
            [] => is_conjunction.to_string(),
            [only] => only.clone(),
            _ => format!("({})", parts.join(if is_conjunction { " AND " } else { " OR " })),
        }
    }

    /// This tree and all trees in it, parents first.
    pub(crate) fn list_subtrees(&self) -> Vec<&Tree<T>> {
        let children = match &self.node {
            Node::All(trees) | Node::Any(trees) => trees.as_slice(),
            Node::Not(tree) => std::slice::from_ref(&**tree),
            Node::Leaf(_) => &[],
        };
        std::iter::once(self).chain(children.iter().flat_map(Tree::list_subtrees)).collect()
    }
}

/// A condition on an entity.
pub(crate) enum Condition {
    Attribute(Attribute),
    Behaviour(Box<Behaviour>),
    Segment(String),
}

/// A condition on a column.
pub(crate) struct Attribute {
    pub(crate) column: String,
    pub(crate) comparison: Comparison,
}

pub(crate) struct Comparison {
    pub(crate) operator: String,
    pub(crate) operand: Operand,
}

pub(crate) enum Operand {
    None,
    One(String),
    List(Vec<String>),
}

/// A condition on the rows of a related table.
pub(crate) struct Behaviour {
    pub(crate) table: String,
    pub(crate) via: Option<Vec<String>>,
    pub(crate) time: Option<String>,
    pub(crate) within: Option<String>,
    pub(crate) since: Option<String>,
    pub(crate) until: Option<String>,
    pub(crate) filter: Option<Tree<Attribute>>,
    pub(crate) measure: Measure,
}

/// What a behaviour requires of the matching rows.
pub(crate) enum Measure {
    Exists,
    Count(Comparison),
    /// `sum`, `avg`, `min`, `max` or `count_distinct`.
    Aggregate {
        function: String,
        column: String,
        comparison: Comparison,
    },
    /// The earliest row (`min`) or the latest (`max`) is in the period.
    Boundary(&'static str),
    Sequence {
        steps: Vec<Tree<Attribute>>,
        window: String,
    },
}

/// # Errors
/// 22P02 for invalid JSON, 22023 for another form than a rule's, 54000 past a limit.
pub(crate) fn parse_rule(text: &str) -> Result<Tree<Condition>> {
    let root = Place::root();
    if text.len() > BYTES_MAX {
        return Err(root.refuse_size(&format!("a rule may have at most {BYTES_MAX} bytes")));
    }
    let json = serde_json::from_str(text)
        .map_err(|e| root.build_error(SqlState::INVALID_TEXT_REPRESENTATION, &format!("not JSON: {e}")))?;
    Parser::default().parse_tree(&json, root, 0, Parser::parse_condition)
}

#[derive(Default)]
struct Parser {
    conditions: usize,
    joins: usize,
}

type ParseLeaf<T> = fn(&mut Parser, &Fields<'_>) -> Result<T>;

impl Parser {
    fn parse_tree<T>(&mut self, json: &Value, place: Place, depth: usize, leaf: ParseLeaf<T>) -> Result<Tree<T>> {
        let map = json.as_object().ok_or_else(|| place.refuse("a condition must be a JSON object"))?;
        let fields = Fields { map, place: &place };
        if let Some(inner) = map.get("not") {
            fields.check_keys(&["not"])?;
            let tree = self.parse_tree(inner, place.key("not"), depth, leaf)?;
            // A double negation cancels out, which bounds the size of the tree.
            return Ok(match tree.node {
                Node::Not(inner) => *inner,
                _ => Tree { place, node: Node::Not(Box::new(tree)) },
            });
        }
        self.conditions += 1;
        if self.conditions > CONDITIONS_MAX {
            return Err(place.refuse_size(&format!("a rule may have at most {CONDITIONS_MAX} conditions and groups")));
        }
        let node = match ["all", "any"].into_iter().find(|key| map.contains_key(*key)) {
            None => Node::Leaf(leaf(self, &fields)?),
            Some(_) if depth == DEPTH_MAX => {
                return Err(place.refuse_size(&format!("groups may be nested at most {DEPTH_MAX} deep")));
            }
            Some(key) => {
                fields.check_keys(&[key])?;
                let trees = self.parse_list(&fields, key, depth + 1, leaf)?;
                if key == "all" { Node::All(trees) } else { Node::Any(trees) }
            }
        };
        Ok(Tree { place, node })
    }

    fn parse_list<T>(
        &mut self,
        fields: &Fields<'_>,
        key: &str,
        depth: usize,
        leaf: ParseLeaf<T>,
    ) -> Result<Vec<Tree<T>>> {
        let place = fields.place.key(key);
        let items = fields.map.get(key).and_then(Value::as_array);
        let items = items.ok_or_else(|| place.refuse("expected an array of conditions"))?;
        items.iter().enumerate().map(|(index, item)| self.parse_tree(item, place.index(index), depth, leaf)).collect()
    }

    fn parse_condition(&mut self, fields: &Fields<'_>) -> Result<Condition> {
        if fields.map.contains_key("column") {
            return self.parse_attribute(fields).map(Condition::Attribute);
        }
        self.joins += 1;
        if self.joins > JOINS_MAX {
            let message = format!("a rule may have at most {JOINS_MAX} conditions with \"did\" or \"segment\"");
            return Err(fields.place.refuse_size(&message));
        }
        if let Some(name) = fields.find_text("segment")? {
            fields.check_keys(&["segment"])?;
            return Ok(Condition::Segment(name));
        }
        match fields.find_text("did")? {
            Some(table) => Ok(Condition::Behaviour(Box::new(self.parse_behaviour(fields, table)?))),
            None => {
                Err(fields.place.refuse("a condition needs one of the keys all, any, not, column, did and segment"))
            }
        }
    }

    fn parse_attribute(&mut self, fields: &Fields<'_>) -> Result<Attribute> {
        let column = fields.require_text("column")?;
        fields.check_keys(&["column", "op", "value"])?;
        Ok(Attribute { column, comparison: fields.parse_comparison()? })
    }

    fn parse_behaviour(&mut self, fields: &Fields<'_>, table: String) -> Result<Behaviour> {
        let name = fields.find_text("measure")?;
        let (measure, keys): (_, &[&str]) = match name.as_deref() {
            None if fields.map.contains_key("sequence") => (self.parse_sequence(fields)?, &["sequence", "window"]),
            None if !fields.map.contains_key("op") => (Measure::Exists, &["measure", "op", "sequence"]),
            None | Some("count") => (Measure::Count(fields.parse_comparison()?), &["measure", "op", "value"]),
            Some(function @ ("sum" | "avg" | "min" | "max" | "count_distinct")) => {
                let (column, comparison) = (fields.require_text("of")?, fields.parse_comparison()?);
                let measure = Measure::Aggregate { function: function.to_string(), column, comparison };
                (measure, &["measure", "of", "op", "value"])
            }
            Some("first") => (Measure::Boundary("min"), &["measure"]),
            Some("last") => (Measure::Boundary("max"), &["measure"]),
            Some(other) => {
                let error = fields.place.key("measure").refuse(&format!("unrecognized measure \"{other}\""));
                return Err(error.hint("Valid measures are count, count_distinct, sum, avg, min, max, first, last."));
            }
        };
        fields.check_keys(&[&["did", "via", "time", "within", "since", "until", "where"][..], keys].concat())?;
        let parse_filter = |json| self.parse_tree(json, fields.place.key("where"), 0, Parser::parse_attribute);
        Ok(Behaviour {
            table,
            filter: fields.map.get("where").map(parse_filter).transpose()?,
            via: match fields.parse_operand("via")? {
                Operand::None => None,
                Operand::One(column) => Some(vec![column]),
                Operand::List(columns) => Some(columns),
            },
            time: fields.find_text("time")?,
            within: fields.find_text("within")?,
            since: fields.find_text("since")?,
            until: fields.find_text("until")?,
            measure,
        })
    }

    fn parse_sequence(&mut self, fields: &Fields<'_>) -> Result<Measure> {
        let steps = self.parse_list(fields, "sequence", 0, Parser::parse_attribute)?;
        let (place, message) = (fields.place.key("sequence"), format!("a sequence has 2 to {STEPS_MAX} steps"));
        match steps.len() {
            0 | 1 => Err(place.refuse(&message)),
            2..=STEPS_MAX => Ok(Measure::Sequence { steps, window: fields.require_text("window")? }),
            _ => Err(place.refuse_size(&message)),
        }
    }
}

/// A JSON object and its place.
struct Fields<'a> {
    map: &'a Map<String, Value>,
    place: &'a Place,
}

impl Fields<'_> {
    fn check_keys(&self, valid: &[&str]) -> Result<()> {
        self.map.keys().find(|key| !valid.contains(&key.as_str())).map_or(Ok(()), |key| {
            let error = self.place.refuse(&format!("unexpected key \"{}\"", key.escape_debug()));
            Err(error.hint(format!("Valid keys here are {}.", valid.join(", "))))
        })
    }

    fn find_text(&self, key: &str) -> Result<Option<String>> {
        match self.map.get(key) {
            None => Ok(None),
            Some(json @ Value::String(_)) => parse_scalar(json, &self.place.key(key)).map(Some),
            Some(_) => Err(self.place.key(key).refuse("expected a string")),
        }
    }

    fn require_text(&self, key: &str) -> Result<String> {
        self.find_text(key)?.ok_or_else(|| self.place.refuse(&format!("the key \"{key}\" is missing")))
    }

    fn parse_comparison(&self) -> Result<Comparison> {
        Ok(Comparison { operator: self.require_text("op")?, operand: self.parse_operand("value")? })
    }

    fn parse_operand(&self, key: &str) -> Result<Operand> {
        let place = self.place.key(key);
        match self.map.get(key) {
            None => Ok(Operand::None),
            Some(Value::Array(items)) if items.len() > VALUES_MAX => {
                let error = place.refuse_size(&format!("a list may have at most {VALUES_MAX} values"));
                Err(error.hint("Put the keys into a static segment, and name that."))
            }
            Some(Value::Array(items)) => {
                let values = items.iter().enumerate().map(|(index, item)| parse_scalar(item, &place.index(index)));
                values.collect::<Result<_>>().map(Operand::List)
            }
            Some(json) => parse_scalar(json, &place).map(Operand::One),
        }
    }
}

fn parse_scalar(json: &Value, place: &Place) -> Result<String> {
    match json {
        Value::String(text) if text.contains('\0') => Err(place.refuse("a string cannot contain the character U+0000")),
        Value::String(text) => Ok(text.clone()),
        Value::Bool(value) => Ok(value.to_string()),
        // Unlike JSON, Rust prints a float without an exponent.
        Value::Number(number) => {
            Ok(number.as_f64().filter(|_| number.is_f64()).map_or_else(|| number.to_string(), |n| n.to_string()))
        }
        Value::Null => Err(place.refuse("a value cannot be null").hint("Use the operator is_not_set.")),
        Value::Array(_) | Value::Object(_) => Err(place.refuse("expected a string, number or boolean")),
    }
}
