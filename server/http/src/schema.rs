//! JSON schemas for the OpenAPI document: short forms, and the components that routes share.

use serde_json::{Value, json};

use crate::envelope::JSON;

pub fn string() -> Value {
    json!({"type": "string"})
}

pub fn integer() -> Value {
    json!({"type": "integer"})
}

pub fn boolean() -> Value {
    json!({"type": "boolean"})
}

pub fn choice(words: &[&str]) -> Value {
    json!({"type": "string", "enum": words})
}

pub fn array(items: Value) -> Value {
    json!({"type": "array", "items": items})
}

/// An object of a request, which can have no other members.
pub fn object(properties: Value, required: &[&str]) -> Value {
    let mut schema = open_object(properties, required);
    schema["additionalProperties"] = false.into();
    schema
}

/// An object of a response, to which later versions may add members.
pub fn open_object(properties: Value, required: &[&str]) -> Value {
    json!({"type": "object", "properties": properties, "required": required})
}

/// One of the schemas of [`describe_components`].
pub fn reference(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

/// A parameter of a path.
pub(crate) fn describe_segment(name: &str) -> Value {
    let description = match name {
        "table" | "chart" | "dashboard" | "alert" | "source" => {
            "The name, or schema.name. Its case counts.".to_string()
        }
        "file" => "The name, or schema.name, and optionally an extension such as .png or .svg.".to_string(),
        _ => format!("The {}.", name.replace('_', " ")),
    };
    json!({"name": name, "in": "path", "required": true, "schema": {"type": "string", "minLength": 1}, "description": description})
}

/// An envelope with these members besides the common ones.
pub fn envelope(mut properties: Value, required: &[&str]) -> Value {
    properties["success"] = boolean();
    properties["request_id"] = string();
    properties["timestamp"] = json!({"type": "string", "format": "date-time"});
    open_object(properties, &[required, &["success", "request_id", "timestamp"]].concat())
}

pub fn describe_components() -> Value {
    let error = json!({
        "status": integer(),
        "code": {"type": "string", "description": "The SQLSTATE."},
        "message": string(),
        "detail": string(),
        "hint": string(),
        "context": string(),
        "field": {"type": "string", "description": "The part of the request, or the column, that is wrong."},
        "position": {"type": "integer", "description": "The character of sql at which the error is, from 1."},
        "table": string(),
        "constraint": string(),
        "retry_after": {"type": "integer", "description": "The seconds until the request may succeed."},
        "reset_at": {"type": "string", "format": "date-time"},
    });
    let notice =
        json!({"severity": string(), "code": string(), "message": string(), "detail": string(), "hint": string()});
    let notices = array(open_object(notice, &["severity", "code", "message"]));
    let pagination = json!({"page": integer(), "limit": integer(), "has_more": boolean(), "total": integer()});
    let result = json!({
        "columns": array(open_object(json!({"name": string(), "type": string()}), &["name", "type"])),
        "data": array(json!({"type": ["object", "array"]})),
        "command": {"type": "string", "description": "The kind of statement, such as SELECT or INSERT."},
        "row_count": {"type": "integer", "description": "The rows that it returned or changed."},
        "pagination": open_object(pagination, &["page", "limit", "has_more"]),
        "notices": notices,
        "error": reference("Error"),
    });
    let plain = json!({"status": integer(), "code": string(), "message": string(), "detail": string()});
    let respond = |description: &str, name: &str| json!({"description": description, "content": {JSON: {"schema": reference(name)}}});
    json!({
        "schemas": {
            "Result": envelope(result, &["columns", "data"]),
            "Item": envelope(json!({"data": {"type": "object"}, "notices": notices}), &["data"]),
            "Failure": envelope(json!({"error": reference("Error")}), &["error"]),
            "Error": open_object(error, &["status", "code", "message"]),
            "PlainError": open_object(json!({"error": open_object(plain, &["status", "message"])}), &["error"]),
        },
        "responses": {
            "Failure": respond("An error. 429 and some 503 have Retry-After.", "Failure"),
            "PlainError": respond("An error.", "PlainError"),
        },
        "securitySchemes": {
            "bearer": {"type": "http", "scheme": "bearer", "description": "An API key or an access token."},
            "basic": {"type": "http", "scheme": "basic", "description": "A role and its password."},
        },
    })
}
