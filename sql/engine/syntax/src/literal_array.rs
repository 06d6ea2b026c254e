//! Packs many literals into one array literal, so that later steps handle one node instead of thousands.

use sightline_types::codec::array::PACKED_NULL;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, CastKind, Expr, UnaryOperator, Value};

use crate::type_names::{encode_type_name, sql_type};

/// The function that marks the packed items of a list: `x IN ("list items"('{1,2}'::int4[]))`.
pub const LIST_ITEMS: &str = "list items";

/// The alias of the `unnest` call that holds the packed columns of a VALUES list.
pub const VALUES_ALIAS: &str = "packed values";

/// The types that a packed literal may be cast to. The first five are numbers, narrowest first.
static TYPES: [(SqlType, &[&str]); 11] = [
    (SqlType::SmallInt, &["int2", "smallint"]),
    (SqlType::Integer, &["int4", "int", "integer"]),
    (SqlType::BigInt, &["int8", "bigint"]),
    (SqlType::Numeric(None), &["numeric", "decimal"]),
    (SqlType::Double, &["float8", "float"]),
    (SqlType::Text, &["text"]),
    (SqlType::Boolean, &["bool", "boolean"]),
    (SqlType::Date, &["date"]),
    (SqlType::Timestamp, &["timestamp"]),
    (SqlType::TimestampTz, &["timestamptz"]),
    (SqlType::Uuid, &["uuid"]),
];

/// One of [`TYPES`]. Of two number types the greater can hold the values of the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ItemType(usize);

impl ItemType {
    const SMALLINT: ItemType = ItemType(0);
    const INTEGER: ItemType = ItemType(1);
    const BIGINT: ItemType = ItemType(2);
    const NUMERIC: ItemType = ItemType(3);
    const DOUBLE: ItemType = ItemType(4);
    pub const TEXT: ItemType = ItemType(5);
    const BOOLEAN: ItemType = ItemType(6);

    pub(crate) fn from_name(name: &str) -> Option<ItemType> {
        TYPES.iter().position(|(_, names)| names.iter().any(|known| known.eq_ignore_ascii_case(name))).map(ItemType)
    }

    fn from_syntax(data_type: &ast::DataType) -> Option<ItemType> {
        let ty = sql_type(data_type).ok()?;
        TYPES.iter().position(|(known, _)| *known == ty).map(ItemType)
    }

    pub fn is(self, ty: &SqlType) -> bool {
        TYPES[self.0].0 == *ty
    }

    pub(crate) fn name(self) -> &'static str {
        TYPES[self.0].1[0]
    }
}

/// A constant as written.
#[derive(Clone, Copy, Debug)]
pub enum Constant<'a> {
    Null,
    Boolean(bool),
    Number { digits: &'a str, is_negative: bool },
    String(&'a str),
}

/// A constant with its cast, if it has one.
#[derive(Clone, Copy, Debug)]
pub struct Literal<'a> {
    pub constant: Constant<'a>,
    pub cast: Option<ItemType>,
}

impl<'a> Literal<'a> {
    /// The literal that an expression is, if it is one.
    pub fn from_expr(expr: &'a Expr) -> Option<Literal<'a>> {
        let uncast = |constant| Some(Literal { constant, cast: None });
        let with_cast = |literal: Literal<'a>, data_type| match literal.cast {
            None => Some(Literal { cast: Some(ItemType::from_syntax(data_type)?), ..literal }),
            Some(_) => None,
        };
        match expr {
            Expr::Nested(inner) => Literal::from_expr(inner),
            Expr::Value(value) => uncast(read_constant(&value.value)?),
            Expr::UnaryOp { op: UnaryOperator::Minus, expr } => match Literal::from_expr(expr)? {
                Literal { constant: Constant::Number { digits, is_negative: false }, cast } => {
                    Some(Literal { constant: Constant::Number { digits, is_negative: true }, cast })
                }
                _ => None,
            },
            Expr::Cast { kind: CastKind::Cast | CastKind::DoubleColon, expr, data_type, .. } => {
                with_cast(Literal::from_expr(expr)?, data_type)
            }
            Expr::TypedString(typed) => with_cast(uncast(read_constant(&typed.value.value)?)?, &typed.data_type),
            _ => None,
        }
    }
}

fn read_constant(value: &Value) -> Option<Constant<'_>> {
    Some(match value {
        Value::Null => Constant::Null,
        Value::Boolean(truth) => Constant::Boolean(*truth),
        Value::Number(digits, false) => Constant::Number { digits, is_negative: false },
        Value::SingleQuotedString(text) | Value::EscapedStringLiteral(text) => Constant::String(text),
        _ => return None,
    })
}

/// Collects literals.
#[derive(Debug, Default)]
pub struct LiteralArray {
    /// The items, each behind a comma.
    text: String,
    cast: Option<ItemType>,
    /// The narrowest type that holds all numbers.
    widest: Option<ItemType>,
    has_uncast_number: bool,
    has_boolean: bool,
    has_uncast_string: bool,
    /// A string could be an array or a row, and an array of those is written differently.
    has_nested_string: bool,
    mentions_clock: bool,
}

/// The text of an array, and the type of its items unless that depends on the context.
#[derive(Debug)]
pub struct PackedArray {
    pub text: String,
    pub item_type: Option<ItemType>,
}

impl LiteralArray {
    /// Appends a literal. Returns `None` if the literals cannot be packed.
    pub fn push(&mut self, literal: Literal<'_>) -> Option<()> {
        if let Some(cast) = literal.cast
            && *self.cast.get_or_insert(cast) != cast
        {
            return None;
        }
        self.text.push(',');
        match literal.constant {
            Constant::Null => self.text.push_str(PACKED_NULL),
            Constant::Boolean(truth) => {
                self.has_boolean = true;
                self.text.push(if truth { 't' } else { 'f' });
            }
            Constant::Number { digits, is_negative } => {
                self.has_uncast_number |= literal.cast.is_none();
                self.push_number(digits, is_negative)?;
            }
            Constant::String(text) => {
                self.has_uncast_string |= literal.cast.is_none();
                self.has_nested_string |= text.trim_start().starts_with(['{', '[', '(']);
                self.mentions_clock = self.mentions_clock || mentions_clock(text);
                self.push_string(text);
            }
        }
        Some(())
    }

    fn push_number(&mut self, digits: &str, is_negative: bool) -> Option<()> {
        let start = self.text.len();
        if is_negative {
            // As a float, the text `-0` is not the number `-0`.
            digits.bytes().take_while(|byte| !matches!(byte, b'e' | b'E')).find(|byte| matches!(byte, b'1'..=b'9'))?;
            self.text.push('-');
        }
        self.text.push_str(digits);
        let needed = match self.text[start..].parse::<i64>() {
            Ok(number) if i16::try_from(number).is_ok() => ItemType::SMALLINT,
            Ok(number) if i32::try_from(number).is_ok() => ItemType::INTEGER,
            Ok(_) => ItemType::BIGINT,
            Err(_) => digits.parse::<f64>().ok().map(|_| ItemType::NUMERIC)?,
        };
        self.widest = self.widest.max(Some(needed));
        Some(())
    }

    fn push_string(&mut self, text: &str) {
        self.text.push('"');
        for character in text.chars() {
            if matches!(character, '"' | '\\') {
                self.text.push('\\');
            }
            self.text.push(character);
        }
        self.text.push('"');
    }

    /// The literals as a column of VALUES or the items of `ARRAY[…]`, where they take one common type.
    pub fn into_column(mut self) -> Option<PackedArray> {
        let of_numbers = match self.has_uncast_number {
            true => self.widest.max(Some(ItemType::INTEGER)),
            false => self.widest,
        };
        let of_booleans = self.has_boolean.then_some(ItemType::BOOLEAN);
        let item_type = self.cast.or(of_numbers).or(of_booleans);
        if let Some(ty) = item_type {
            let holds_numbers = of_numbers.is_none_or(|needed| needed <= ty && ty <= ItemType::DOUBLE);
            let holds_booleans = of_booleans.is_none_or(|needed| needed == ty);
            if !holds_numbers || !holds_booleans || (self.mentions_clock && ty != ItemType::TEXT) {
                return None;
            }
        }
        self.text.replace_range(..self.text.len().min(1), "{");
        self.text.push('}');
        Some(PackedArray { text: self.text, item_type })
    }

    /// The literals as operands of comparisons, where a string without a cast takes the type of the other side.
    pub fn into_operands(self) -> Option<PackedArray> {
        let (is_untyped, is_partly_cast) = (self.has_uncast_string, self.has_uncast_number && self.cast.is_some());
        if is_partly_cast || (is_untyped && self.has_nested_string) {
            return None;
        }
        // A date or timestamp that depends on the clock is found among single literals only.
        if is_untyped && self.mentions_clock && self.text.split("\",\"").all(may_be_datetime) {
            return None;
        }
        self.into_column().filter(|packed| packed.item_type.is_none() == is_untyped)
    }
}

fn mentions_clock(text: &str) -> bool {
    let is_clock = |word: &str| ["now", "today", "tomorrow", "yesterday"].iter().any(|w| w.eq_ignore_ascii_case(word));
    text.split(|c: char| !c.is_ascii_alphabetic()).any(is_clock)
}

/// Whether a string could be read as a date or a timestamp. One that cannot proves that its list is of another type.
fn may_be_datetime(text: &str) -> bool {
    let has_word = |word: &str| text.to_ascii_lowercase().contains(word);
    text.bytes().any(|byte| byte.is_ascii_digit())
        || mentions_clock(text)
        || ["infinity", "epoch", "allballs"].into_iter().any(has_word)
}

impl PackedArray {
    /// The array as a string literal, with a cast if its type is known.
    pub fn into_expr(self) -> Expr {
        let literal = Expr::value(Value::SingleQuotedString(self.text));
        let Some(ItemType(index)) = self.item_type else { return literal };
        let item = Box::new(encode_type_name(&TYPES[index].0));
        let data_type = ast::DataType::Array(ast::ArrayElemTypeDef::SquareBracket(item, None));
        Expr::Cast { kind: CastKind::Cast, expr: Box::new(literal), data_type, array: false, format: None }
    }
}

/// The array in a list that consists of one call of [`LIST_ITEMS`].
pub fn find_packed_items(list: &[Expr]) -> Option<&Expr> {
    let [Expr::Function(call)] = list else { return None };
    let ast::FunctionArguments::List(arguments) = &call.args else { return None };
    let [ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(array))] = &arguments.args[..] else { return None };
    call.name.0.first()?.as_ident().filter(|name| name.value == LIST_ITEMS).map(|_| array)
}
