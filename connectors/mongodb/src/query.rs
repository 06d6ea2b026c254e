//! Parses a remote query: `{"aggregate": "collection", "pipeline": […]}` in JSON.

use bson::oid::ObjectId;
use bson::{Bson, DateTime, Document, doc};
use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use sightline_types::error::{Error, Result, SqlState};

/// Stages that write or never end. MongoDB allows them only at the top of a pipeline.
const REFUSED_STAGES: &[&str] = &["$out", "$merge", "$changeStream"];

/// Returns the command.
pub(crate) fn parse_aggregation(text: &str) -> Result<Document> {
    let refuse = |problem: String| {
        let error = Error::new(SqlState::SYNTAX_ERROR, format!("invalid MongoDB query: {problem}"));
        error.hint(r#"Write {"aggregate": "collection", "pipeline": [stage, ...]}."#)
    };
    let Value(value) = serde_json::from_str(text).map_err(|cause| refuse(cause.to_string()))?;
    let query = value.as_document().filter(|query| query.len() == 2);
    let fields = query.and_then(|query| query.get_str("aggregate").ok().zip(query.get_array("pipeline").ok()));
    let (collection, stages) =
        fields.ok_or_else(|| refuse("it must have exactly a collection and a pipeline".to_string()))?;
    let mut names = stages.iter().filter_map(Bson::as_document).flat_map(Document::keys);
    if let Some(name) = names.find(|name| REFUSED_STAGES.contains(&name.as_str())) {
        return Err(Error::new(SqlState::new("25006"), format!("a remote query cannot have the stage {name}")));
    }
    Ok(doc! { "aggregate": collection, "pipeline": stages.clone(), "cursor": {} })
}

/// Unlike `serde_json::Value` it preserves the order of keys, which `$sort` needs.
struct Value(Bson);

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Value, D::Error> {
        deserializer.deserialize_any(ValueVisitor).map(Value)
    }
}

struct ValueVisitor;

type Visited<E> = std::result::Result<Bson, E>;

impl<'de> Visitor<'de> for ValueVisitor {
    type Value = Bson;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Visited<E> {
        Ok(Bson::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Visited<E> {
        Ok(Bson::Boolean(flag))
    }

    fn visit_i64<E>(self, number: i64) -> Visited<E> {
        Ok(i32::try_from(number).map_or(Bson::Int64(number), Bson::Int32))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Visited<E> {
        i64::try_from(number).map_or(Ok(Bson::Double(number as f64)), |number| self.visit_i64(number))
    }

    fn visit_f64<E>(self, number: f64) -> Visited<E> {
        Ok(Bson::Double(number))
    }

    fn visit_str<E>(self, text: &str) -> Visited<E> {
        Ok(Bson::String(text.to_string()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Visited<A::Error> {
        let mut array = Vec::new();
        while let Some(Value(item)) = items.next_element()? {
            array.push(item);
        }
        Ok(Bson::Array(array))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Visited<A::Error> {
        let mut document = Document::new();
        while let Some((key, Value(value))) = entries.next_entry::<String, Value>()? {
            document.insert(key, value);
        }
        unwrap_extended(document).ok_or_else(|| de::Error::custom("invalid value of Extended JSON"))
    }
}

/// Converts the common wrappers of Extended JSON, such as `{"$oid": "…"}`.
fn unwrap_extended(document: Document) -> Option<Bson> {
    let entry = document.iter().next().filter(|_| document.len() == 1);
    match entry.and_then(|(key, value)| Some((key.as_str(), value.as_str()?))) {
        Some(("$oid", text)) => ObjectId::parse_str(text).ok().map(Bson::ObjectId),
        Some(("$date", text)) => DateTime::parse_rfc3339_str(text).ok().map(Bson::DateTime),
        Some(("$numberLong", text)) => text.parse().ok().map(Bson::Int64),
        Some(("$numberDecimal", text)) => text.parse().ok().map(Bson::Decimal128),
        _ => Some(Bson::Document(document)),
    }
}
