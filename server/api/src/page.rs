//! Renders an OpenAPI document as one page of HTML, without scripts.

use serde_json::Value;

const STYLE: &str = "body{font:15px/1.5 system-ui,sans-serif;max-width:62em;margin:2em auto;padding:0 1em;color-scheme:light dark;\
    background:Canvas;color:CanvasText}html{color-scheme:light dark}nav a{margin-right:1em;display:inline-block}\
    details{border:1px solid #8885;border-radius:6px;margin:.4em 0;padding:.4em .8em}summary{cursor:pointer;overflow-wrap:anywhere}\
    summary b{display:inline-block;min-width:4.5em}summary span{opacity:.75;margin-left:1em}h4{margin:.8em 0 .2em}\
    table{border-collapse:collapse;width:100%}td{border-top:1px solid #8883;padding:.25em .8em .25em 0;vertical-align:top}\
    td:first-child{white-space:nowrap}";

/// The sections are the document's tags.
pub(crate) fn render_document(document: &Value) -> String {
    let mut operations = Vec::new();
    for (path, item) in list_members(&document["paths"]) {
        for method in ["get", "post", "put", "patch", "delete"] {
            operations.extend(item.get(method).map(|operation| (method, path, operation)));
        }
    }
    let tag_of = |operation: &Value| operation["tags"][0].as_str().unwrap_or("Other").to_string();
    let declared = list_items(&document["tags"]).filter_map(|tag| tag["name"].as_str().map(String::from));
    let mut tags = Vec::new();
    for tag in declared.chain(operations.iter().map(|(_, _, operation)| tag_of(operation))) {
        if !tags.contains(&tag) {
            tags.push(tag);
        }
    }
    let info = &document["info"];
    let (title, version) = (escape_value(&info["title"]), escape_value(&info["version"]));
    let mut out = format!(
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
         <title>{title} API</title><style>{STYLE}</style><h1>{title} API <small>{version}</small></h1>\
         <p>{} For programs: <a href=\"openapi.json\">openapi.json</a>.</p><nav>",
        escape_value(&info["description"]),
    );
    out.extend(tags.iter().enumerate().map(|(n, tag)| format!("<a href=\"#tag-{n}\">{}</a>", escape(tag))));
    out.push_str("<a href=\"#schemas\">Schemas</a></nav>");
    for (n, tag) in tags.iter().enumerate() {
        out += &format!("<h2 id=\"tag-{n}\">{}</h2>\n", escape(tag));
        let section = operations.iter().filter(|(_, _, operation)| tag_of(operation) == *tag);
        out.extend(section.map(|(method, path, operation)| render_operation(document, method, path, operation)));
    }
    out.push_str("<h2 id=\"schemas\">Schemas</h2>");
    for (name, schema) in list_members(&document["components"]["schemas"]) {
        out += &format!("<h3 id=\"schema-{0}\">{0}</h3>{1}\n", escape(name), render_schema(schema));
    }
    out + "</html>\n"
}

fn render_operation(document: &Value, method: &str, path: &str, operation: &Value) -> String {
    let mut out = format!(
        "<details><summary><b>{}</b> <code>{}</code> <span>{}</span></summary><p>{}</p>",
        method.to_ascii_uppercase(),
        escape(path),
        escape_value(&operation["summary"]),
        escape_value(&operation["description"]),
    );
    let parameters = list_items(&operation["parameters"]).map(|parameter| {
        let kind = format!("{}, {}", escape_value(&parameter["in"]), render_schema(&parameter["schema"]));
        [render_name(&parameter["name"], parameter["required"] == true), kind, escape_value(&parameter["description"])]
    });
    let bodies = list_members(&operation["requestBody"]["content"])
        .map(|(media_type, content)| [escape(media_type), render_schema(&content["schema"]), String::new()]);
    let responses = list_members(&operation["responses"]).map(|(status, response)| {
        let shared = response["$ref"].as_str().and_then(|pointer| document.pointer(pointer.strip_prefix('#')?));
        let response = shared.unwrap_or(response);
        let contents = list_members(&response["content"]).map(|(media_type, content)| {
            format!("<div>{} {}</div>", escape(media_type), render_schema(&content["schema"]))
        });
        [escape(status), contents.collect(), escape_value(&response["description"])]
    });
    for (heading, table) in [
        ("Parameters", render_table(parameters)),
        ("Body", render_table(bodies)),
        ("Responses", render_table(responses)),
    ] {
        if !table.is_empty() {
            out += &format!("<h4>{heading}</h4>{table}");
        }
    }
    out + "</details>\n"
}

fn render_table(rows: impl Iterator<Item = [String; 3]>) -> String {
    let rows = rows.map(|cells| format!("<tr><td>{}</td></tr>", cells.join("</td><td>"))).collect::<String>();
    if rows.is_empty() { rows } else { format!("<table>{rows}</table>") }
}

fn render_name(name: &Value, is_required: bool) -> String {
    format!("<code>{}</code>{}", escape_value(name), if is_required { " (required)" } else { "" })
}

fn render_schema(schema: &Value) -> String {
    if let Some(name) = schema["$ref"].as_str().and_then(|pointer| pointer.rsplit('/').next()) {
        return format!("<a href=\"#schema-{0}\">{0}</a>", escape(name));
    }
    if let Some(choices) = ["oneOf", "anyOf", "allOf"].into_iter().find_map(|key| schema.get(key)) {
        let separator = if schema.get("allOf").is_some() { " and " } else { " or " };
        return list_items(choices).map(render_schema).collect::<Vec<_>>().join(separator);
    }
    if let Some(items) = schema.get("items") {
        return format!(
            "array of {}",
            Some(render_schema(items)).filter(|kind| !kind.is_empty()).unwrap_or("values".into())
        );
    }
    if let Some(properties) = schema.get("properties") {
        return render_table(list_members(properties).map(|(name, property)| {
            let is_required = list_items(&schema["required"]).any(|required| required == name);
            [
                render_name(&name.as_str().into(), is_required),
                render_schema(property),
                escape_value(&property["description"]),
            ]
        }));
    }
    let kinds = schema.get("enum").unwrap_or(&schema["type"]);
    let kind = if kinds.is_array() {
        list_items(kinds).map(escape_value).collect::<Vec<_>>().join(" | ")
    } else {
        escape_value(kinds)
    };
    kind + &schema.get("default").map(|value| format!(", by default {}", escape_value(value))).unwrap_or_default()
}

fn list_members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn list_items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn escape_value(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => escape(text),
        other => escape(&other.to_string()),
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
