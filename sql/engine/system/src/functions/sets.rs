//! Functions that answer rows of several columns: each is a function that answers a list of records, which the planner
//! unnests (`plan/src/rewrite/from_functions.rs`). Some answer what a relation of the system has, and are read as that relation.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int32Array, ListArray, StructArray};
use arrow::buffer::OffsetBuffer;
use arrow::datatypes::{DataType, Field, Fields};
use datafusion::common::Result;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility};
use sightline_context::catalog::rows::{Value, array};
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_types::error::{Error, SqlState};
use sightline_types::ids::SequenceId;
use sightline_types::sql_type::SqlType;

use super::{Arg, access, coerced, identity, returns, undefined};
use crate::pg_catalog::pg_extension::EXTENSIONS;

/// Makes the rows of a function from its arguments.
type Rows = fn(&QueryContext, &[Value]) -> sightline_types::error::Result<Vec<Vec<Value>>>;

/// A column of its result: the name, and what gives the type.
type Column = (&'static str, fn() -> SqlType);

/// One function: its columns, and its rows.
pub struct Set {
    pub name: &'static str,
    pub args: &'static [Arg],
    pub columns: &'static [Column],
    pub rows: Rows,
}

/// Those of a feature.
pub(super) struct FeatureSets(pub(super) &'static [Set]);

impl ExtensionPoint for FeatureSets {}

fn find_set(name: &str) -> Option<&'static Set> {
    SETS.iter().chain(registry::entries::<FeatureSets>().iter().flat_map(|sets| sets.0)).find(|set| set.name == name)
}

static SETS: [Set; 9] = [
    Set {
        name: "aclexplode",
        args: &[Arg::Texts],
        columns: &[
            ("grantor", returns::oid),
            ("grantee", returns::oid),
            ("privilege_type", returns::text),
            ("is_grantable", returns::bool),
        ],
        rows: access::exploded,
    },
    Set {
        name: "pg_options_to_table",
        args: &[Arg::Texts],
        columns: &[("option_name", returns::text), ("option_value", returns::text)],
        rows: options,
    },
    Set {
        name: "pg_get_keywords",
        args: &[],
        columns: &[
            ("word", returns::text),
            ("catcode", returns::char),
            ("barelabel", returns::bool),
            ("catdesc", returns::text),
            ("baredesc", returns::text),
        ],
        rows: keywords,
    },
    Set {
        name: "ts_token_type",
        args: &[Arg::Named],
        columns: &[("tokid", returns::int4), ("alias", returns::text), ("description", returns::text)],
        rows: token_types,
    },
    Set {
        name: "pg_sequence_parameters",
        args: &[Arg::Oid],
        columns: &[
            ("start_value", returns::int8),
            ("minimum_value", returns::int8),
            ("maximum_value", returns::int8),
            ("increment", returns::int8),
            ("cycle_option", returns::bool),
            ("cache_size", returns::int8),
            ("data_type", returns::oid),
        ],
        rows: sequence,
    },
    Set {
        name: "pg_identify_object",
        args: &[Arg::Oid, Arg::Oid, Arg::Int],
        columns: &[
            ("type", returns::text),
            ("schema", returns::text),
            ("name", returns::text),
            ("identity", returns::text),
        ],
        rows: identity::identify,
    },
    Set {
        name: "pg_partition_tree",
        args: &[Arg::Named],
        columns: &[
            ("relid", returns::regclass),
            ("parentrelid", returns::regclass),
            ("isleaf", returns::bool),
            ("level", returns::int4),
        ],
        rows: crate::partition::list_tree,
    },
    Set {
        name: "pg_available_extensions",
        args: &[],
        columns: &[("name", returns::name), ("default_version", returns::text), ("comment", returns::text)],
        rows: extensions,
    },
    Set {
        name: "pg_extension_update_paths",
        args: &[Arg::Text],
        columns: &[("source", returns::text), ("target", returns::text), ("path", returns::text)],
        rows: |_, _| Ok(Vec::new()),
    },
];

/// Functions without arguments that answer what a relation of `pg_catalog` has.
static RELATIONS: [(&str, &str); 10] = [
    ("pg_config", "pg_config"),
    ("pg_cursor", "pg_cursors"),
    ("pg_hba_file_rules", "pg_hba_file_rules"),
    ("pg_ident_file_mappings", "pg_ident_file_mappings"),
    ("pg_lock_status", "pg_locks"),
    ("pg_prepared_statement", "pg_prepared_statements"),
    ("pg_show_all_file_settings", "pg_file_settings"),
    ("pg_show_all_settings", "pg_settings"),
    ("pg_timezone_abbrevs", "pg_timezone_abbrevs"),
    ("pg_timezone_names", "pg_timezone_names"),
];

/// The relation of `pg_catalog` that a function without arguments stands for in FROM.
pub(crate) fn relation_of(function: &str) -> Option<&'static str> {
    RELATIONS.iter().find(|(name, _)| *name == function).map(|(_, relation)| *relation)
}

/// The columns of what a function answers, if it is one of these. None as the type: that of an argument's elements.
pub(crate) fn columns(function: &str) -> Option<Vec<(&'static str, Option<SqlType>)>> {
    if function == EXPAND {
        return Some(vec![("x", None), ("n", Some(SqlType::Integer))]);
    }
    let set = find_set(function)?;
    Some(set.columns.iter().map(|(name, ty)| (*name, Some(ty()))).collect())
}

/// The names of all functions here.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    SETS.iter().map(|s| s.name).chain(RELATIONS.iter().map(|(name, _)| *name)).chain([EXPAND])
}

/// The function of this name, bound to the statement.
pub(super) fn find(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    if name == EXPAND {
        let signature = Signature::any(1, Volatility::Immutable);
        return Some(Arc::new(ScalarUDF::new_from_impl(ExpandArray { signature })));
    }
    let set = find_set(name)?;
    let signature = match set.args {
        [] => Signature::nullary(Volatility::Stable),
        _ => Signature::user_defined(Volatility::Stable),
    };
    Some(Arc::new(ScalarUDF::new_from_impl(Bound { ctx: ctx.clone(), set, signature })))
}

/// A function with its statement.
struct Bound {
    ctx: Arc<QueryContext>,
    set: &'static Set,
    signature: Signature,
}

impl Bound {
    fn fields(&self) -> Fields {
        self.set.columns.iter().map(|(name, ty)| ty().field(name, true)).collect()
    }
}

impl std::fmt::Debug for Bound {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.set.name)
    }
}

impl PartialEq for Bound {
    fn eq(&self, other: &Bound) -> bool {
        self.set.name == other.set.name && Arc::ptr_eq(&self.ctx, &other.ctx)
    }
}

impl Eq for Bound {}

impl Hash for Bound {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.set.name.hash(state);
    }
}

/// The field of the records in a list.
fn record(fields: Fields) -> Arc<Field> {
    Arc::new(Field::new("item", DataType::Struct(fields), true))
}

impl ScalarUDFImpl for Bound {
    fn name(&self) -> &str {
        self.set.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::List(record(self.fields())))
    }

    fn coerce_types(&self, given: &[DataType]) -> Result<Vec<DataType>> {
        if given.len() != self.set.args.len() {
            return Err(to_datafusion(undefined(self.set.name, given)));
        }
        Ok(self.set.args.iter().zip(given).map(|(arg, given)| coerced(*arg, given)).collect())
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let constant = args.args.iter().all(|a| matches!(a, ColumnarValue::Scalar(_)));
        let count = if constant { 1 } else { args.number_rows };
        let arrays = args.args.iter().map(|a| a.to_array(count)).collect::<Result<Vec<_>>>()?;
        let mut columns = vec![Vec::new(); self.set.columns.len()];
        let mut lengths = Vec::with_capacity(count);
        for row in 0..count {
            let given = arrays.iter().map(|a| Value::of(a, row)).collect::<Vec<_>>();
            // All are strict.
            let made = match given.contains(&Value::Null) {
                true => Vec::new(),
                false => (self.set.rows)(&self.ctx, &given).map_err(to_datafusion)?,
            };
            lengths.push(made.len());
            for values in made {
                columns.iter_mut().zip(values).for_each(|(column, value)| column.push(value));
            }
        }
        let types = self.set.columns.iter().map(|(_, ty)| ty());
        let arrays = types.zip(&columns).map(|(ty, values)| array(&ty, values).map_err(to_datafusion));
        let records = StructArray::try_new(self.fields(), arrays.collect::<Result<Vec<_>>>()?, None)?;
        let offsets = OffsetBuffer::from_lengths(lengths);
        let list: ArrayRef = Arc::new(ListArray::try_new(record(self.fields()), offsets, Arc::new(records), None)?);
        Ok(if constant { ColumnarValue::Scalar(only_scalar(&list)?) } else { ColumnarValue::Array(list) })
    }
}

/// `information_schema._pg_expandarray(array)`: the elements, counted from 1.
const EXPAND: &str = "_pg_expandarray";

#[derive(Debug, PartialEq, Eq, Hash)]
struct ExpandArray {
    signature: Signature,
}

impl ExpandArray {
    fn fields(given: &DataType) -> Result<Fields> {
        let DataType::List(item) = given else {
            return Err(to_datafusion(undefined(EXPAND, std::slice::from_ref(given))));
        };
        let x = item.as_ref().clone().with_name("x").with_nullable(true);
        Ok(Fields::from(vec![x, Field::new("n", DataType::Int32, true)]))
    }
}

impl ScalarUDFImpl for ExpandArray {
    fn name(&self) -> &str {
        EXPAND
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, given: &[DataType]) -> Result<DataType> {
        Ok(DataType::List(record(ExpandArray::fields(given.first().unwrap_or(&DataType::Null))?)))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let constant = args.args.iter().all(|a| matches!(a, ColumnarValue::Scalar(_)));
        let given = args.args[0].to_array(if constant { 1 } else { args.number_rows })?;
        let fields = ExpandArray::fields(given.data_type())?;
        let lists = given.as_list::<i32>();
        let mut numbers = vec![0; lists.values().len()];
        for ends in lists.offsets().windows(2) {
            let (start, end) = (ends[0] as usize, ends[1] as usize);
            (1..).zip(&mut numbers[start..end]).for_each(|(n, number)| *number = n);
        }
        let columns: Vec<ArrayRef> = vec![lists.values().clone(), Arc::new(Int32Array::from(numbers))];
        let records = Arc::new(StructArray::try_new(fields.clone(), columns, None)?);
        let nulls = lists.nulls().cloned();
        let list: ArrayRef = Arc::new(ListArray::try_new(record(fields), lists.offsets().clone(), records, nulls)?);
        Ok(if constant { ColumnarValue::Scalar(only_scalar(&list)?) } else { ColumnarValue::Array(list) })
    }
}

/// `name=value` as two columns; NULL for what has no value.
fn options(_: &QueryContext, args: &[Value]) -> sightline_types::error::Result<Vec<Vec<Value>>> {
    let Value::List(options) = &args[0] else { return Ok(Vec::new()) };
    let split = |option: &Value| {
        let Some(text) = option.text() else {
            return Err(Error::new(SqlState::new("22004"), "null array element not allowed in this context"));
        };
        Ok(match text.split_once('=') {
            Some((name, value)) => vec![name.to_string().into(), value.to_string().into()],
            None => vec![text.to_string().into(), Value::Null],
        })
    };
    options.iter().map(split).collect()
}

/// PostgreSQL's key words: the word, what it can be (`U`, `C`, `T`, `R`), and whether it can stand behind a column without AS.
const KEYWORDS: &str = include_str!("../pg_catalog/keywords.tsv");

fn keywords(_: &QueryContext, _: &[Value]) -> sightline_types::error::Result<Vec<Vec<Value>>> {
    let row = |line: &'static str| {
        let mut fields = line.split('\t');
        let (word, code, bare) = (fields.next()?, fields.next()?, fields.next()? == "t");
        let category = match code {
            "U" => "unreserved",
            "C" => "unreserved (cannot be function or type name)",
            "T" => "reserved (can be function or type name)",
            _ => "reserved",
        };
        let label = if bare { "can be bare label" } else { "requires AS" };
        let values: [Value; 5] = [word.into(), code.into(), bare.into(), category.into(), label.into()];
        Some(values.to_vec())
    };
    Ok(KEYWORDS.lines().filter_map(row).collect())
}

/// The types of tokens that PostgreSQL's only parser of text search knows.
const TOKEN_TYPES: &str = include_str!("../pg_catalog/token_types.tsv");

fn token_types(_: &QueryContext, args: &[Value]) -> sightline_types::error::Result<Vec<Vec<Value>>> {
    let refused = match &args[0] {
        Value::Text(name) if !matches!(&**name, "default" | "pg_catalog.default") => {
            format!("\"{name}\" does not exist")
        }
        Value::Int(oid) if *oid != DEFAULT_PARSER => format!("with OID {oid} does not exist"),
        _ => {
            let row = |line: &'static str| {
                let mut fields = line.split('\t');
                let number = fields.next()?.parse::<i32>().ok()?;
                let values: [Value; 3] = [number.into(), fields.next()?.into(), fields.next()?.into()];
                Some(values.to_vec())
            };
            return Ok(TOKEN_TYPES.lines().filter_map(row).collect());
        }
    };
    Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("text search parser {refused}")))
}

/// `pg_ts_parser.oid` of `default`.
const DEFAULT_PARSER: i64 = 3722;

fn extensions(_: &QueryContext, _: &[Value]) -> sightline_types::error::Result<Vec<Vec<Value>>> {
    Ok(EXTENSIONS.iter().map(|e| vec![e.name.into(), e.version.into(), e.comment.into()]).collect())
}

fn sequence(ctx: &QueryContext, args: &[Value]) -> sightline_types::error::Result<Vec<Vec<Value>>> {
    let oid = args[0].oid().unwrap_or_default();
    let Some(s) = ctx.snapshot.catalog.sequence(SequenceId(oid)) else {
        let text = format!("could not open relation with OID {oid}");
        return Err(Error::new(SqlState::UNDEFINED_TABLE, text));
    };
    Ok(vec![vec![
        s.start.into(),
        s.min.into(),
        s.max.into(),
        s.increment.into(),
        s.cycle.into(),
        s.cache.into(),
        s.ty.oid().into(),
    ]])
}
