//! `parse_timestamp(text, templates)`: reads a time by the first template of `to_timestamp` that fits.
//!
//! `to_timestamp` ignores separators and whatever is missing or left over, so almost any template would fit. A value must
//! therefore also have the same [`Token`]s as a time that the template has formatted.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, TimestampMicrosecondArray};
use arrow::datatypes::TimestampMicrosecondType;
use datafusion::common::ScalarValue;
use datafusion::common::config::ConfigOptions;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs};
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, Overload};
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use super::text::fold_text;
use crate::row_errors::is_data_error;

/// 2001-11-22 22:44:55.123456 UTC, in which no field has a leading zero.
const SAMPLE_US: i64 = 1_006_469_095_123_456;

pub(super) fn register(registry: &mut Registry) {
    for templates in [SqlType::Text, SqlType::Array(Box::new(SqlType::Text))] {
        let function =
            Overload::function("parse_timestamp", [SqlType::Text, templates], SqlType::TimestampTz, parse_rows);
        registry.add(function.stable().describe("Reads a time by the first template of `to_timestamp` that fits it."));
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Token {
    Digits(usize),
    Letters,
    Other(char),
}

impl Token {
    /// A field may lack leading zeros, but a year of four digits and packed fields must be complete.
    fn accepts(self, given: Token) -> bool {
        match (self, given) {
            (Token::Digits(full @ (1..=3 | 6)), Token::Digits(count)) => count <= full,
            _ => self == given,
        }
    }
}

fn split_tokens(text: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    for c in text.chars() {
        match (tokens.last_mut(), c) {
            (Some(Token::Digits(count)), '0'..='9') => *count += 1,
            (_, '0'..='9') => tokens.push(Token::Digits(1)),
            (Some(Token::Letters), 'a'..='z' | 'A'..='Z') => {}
            (_, 'a'..='z' | 'A'..='Z') => tokens.push(Token::Letters),
            // An offset has either sign.
            (_, '+') => tokens.push(Token::Other('-')),
            _ => tokens.push(Token::Other(c)),
        }
    }
    tokens.retain(|token| *token != Token::Other(' '));
    tokens
}

struct Template {
    text: String,
    tokens: Vec<Token>,
    has_offset: bool,
}

/// Calls `to_char` and `to_timestamp` in UTC.
#[derive(Default)]
struct Formatter {
    config: Arc<ConfigOptions>,
}

impl Formatter {
    fn call_function(&self, name: &str, value: ScalarValue, template: &str, result: &SqlType) -> Result<ArrayRef> {
        let function =
            sightline_functions::scalar(name).ok_or_else(|| Error::internal(format!("{name} is missing")))?;
        let arg_fields = vec![SqlType::from_arrow(&value.data_type()).field_ref(""), SqlType::Text.field_ref("")];
        let args = Vec::from([value, ScalarValue::Utf8View(Some(template.to_string()))].map(ColumnarValue::Scalar));
        let (return_field, config_options) = (result.field_ref(""), self.config.clone());
        let args = ScalarFunctionArgs { args, arg_fields, number_rows: 1, return_field, config_options };
        function.invoke_with_args(args).and_then(|value| value.into_array(1)).map_err(from_datafusion)
    }

    fn prepare_template(&self, text: &str) -> Result<Template> {
        let text = fold_text(text);
        let sample = ScalarValue::TimestampMicrosecond(Some(SAMPLE_US), Some("UTC".into()));
        let formatted = self.call_function("to_char", sample, &text, &SqlType::Text)?;
        let tokens = split_tokens(formatted.as_string_view().iter().flatten().next().unwrap_or_default());
        Ok(Template { tokens, has_offset: text.to_ascii_uppercase().contains("TZH"), text })
    }

    fn parse_value(&self, text: &str, template: &Template) -> Result<Option<i64>> {
        let value = ScalarValue::Utf8View(Some(text.trim().to_string()));
        match self.call_function("to_timestamp", value, &template.text, &SqlType::TimestampTz) {
            Ok(times) => Ok(times.as_primitive::<TimestampMicrosecondType>().iter().flatten().next()),
            Err(error) if is_data_error(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

fn list_templates(call: &Call, row: usize, formatter: &Formatter) -> Result<Vec<Template>> {
    if call.array(1).data_type().is_string() {
        return Ok(vec![formatter.prepare_template(call.text(1, row))?]);
    }
    call.list(1, row).as_string_view().iter().flatten().map(|text| formatter.prepare_template(text)).collect()
}

fn parse_rows(call: &Call) -> Result<ArrayRef> {
    let (formatter, mut templates) = (Formatter::default(), Vec::new());
    call.map::<TimestampMicrosecondArray, i64>(|row| {
        if templates.is_empty() || !call.is_constant(1) {
            templates = list_templates(call, row, &formatter)?;
        }
        let text = fold_text(call.text(0, row));
        let tokens = split_tokens(&text);
        for template in templates.iter().filter(|template| !tokens.is_empty() && template.tokens.len() == tokens.len())
        {
            if template.tokens.iter().zip(&tokens).all(|(wanted, given)| wanted.accepts(*given))
                && let Some(time) = formatter.parse_value(&text, template)?
            {
                return Ok(if template.has_offset { Some(time) } else { call.style.zone.to_utc(time) });
            }
        }
        Ok(None)
    })
    .map(|times| Arc::new(times.as_primitive::<TimestampMicrosecondType>().clone().with_timezone("UTC")) as ArrayRef)
}
