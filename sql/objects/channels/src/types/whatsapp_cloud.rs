//! Meta's WhatsApp Cloud API. It takes the lasting token of a system user, so there is none to fetch.

use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::{Addressing, ChannelType};
use crate::outbox::Failure;
use crate::sending::api::{Call, Refusal, extend_url};
use crate::sending::gateway::WHATSAPP_BUSY_CODES;
use crate::sending::join_subject;
use crate::sending::vendor::{Draft, MAX_LENGTH, PARAMETERS, RECIPIENTS, Vendor, fail_format, is_number, write_text};

pub(super) const TYPE: ChannelType = ChannelType::of_vendor(
    "whatsapp_cloud",
    OPTIONS,
    Addressing { contacts: &["whatsapp", "phone", "mobile"], is_address: is_number },
    Vendor { credentials: &["phone_number_id", "access_token"], fetch_token: None, build_call, judge },
);

const OPTIONS: &[OptionSpec] = &[
    ("url", Takes::Url, Omitted::Is("https://graph.facebook.com/v25.0")),
    ("phone_number_id", Takes::Text, Omitted::Refused),
    ("access_token", Takes::Secret, Omitted::Refused),
    ("template_id", Takes::Text, Omitted::Unset),
    ("template_language", Takes::Text, Omitted::Is("en_US")),
    PARAMETERS,
    RECIPIENTS,
    MAX_LENGTH,
];

fn build_call(draft: &Draft<'_>) -> Result<Call, Failure> {
    let content = draft.content;
    let defaults = match &content.template_id {
        _ if content.members.get("type").is_some_and(|kind| kind != "template") => json!({}),
        Some(name) => {
            let mut template = json!({"name": name, "language": {"code": draft.option("template_language")}});
            let parameters = build_parameters(draft)?;
            if !parameters.is_empty() {
                template["components"] = json!([{"type": "body", "parameters": parameters}]);
            }
            json!({"type": "template", "template": template})
        }
        None if content.members.contains_key("template") => json!({"type": "template"}),
        None if draft.message.format == "json" => {
            return Err(fail_format("the message has neither a template_id nor a type"));
        }
        None => json!({"type": "text", "text": {"body": join_subject(draft.message)}}),
    };
    let fixed = json!({"messaging_product": "whatsapp", "recipient_type": "individual", "to": draft.write_number()});
    let url = extend_url(draft.channel, &[draft.option("phone_number_id"), "messages"])?;
    let call = Call::post_json(url, &content.build_body(defaults, fixed));
    Ok(call.with_header("Authorization", format!("Bearer {}", draft.option("access_token"))))
}

fn build_parameters(draft: &Draft<'_>) -> Result<Vec<Value>, Failure> {
    // WhatsApp refuses line breaks, tabs and runs of spaces in a parameter.
    let flatten = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    Ok(match draft.content.parameters.as_object() {
        Some(named) => named
            .iter()
            .map(|(name, value)| json!({"type": "text", "parameter_name": name, "text": flatten(&write_text(value))}))
            .collect(),
        None => {
            draft.content.list_parameters()?.iter().map(|text| json!({"type": "text", "text": flatten(text)})).collect()
        }
    })
}

fn judge(_: u16, answer: &Value) -> Option<Result<(), Refusal>> {
    if answer["messages"][0]["id"].is_string() {
        return Some(Ok(()));
    }
    Some(Err(match answer["error"]["code"].as_i64()? {
        code if WHATSAPP_BUSY_CODES.contains(&code) => Refusal::Busy,
        1 | 2 | 4 | 131_000 => Refusal::Busy,
        // The sender is restricted for a while.
        368 | 131_048 => Refusal::Suspended,
        // The token, its permissions, the payment, or the sender's number.
        0 | 3 | 10 | 33 | 190 | 200..=299 | 131_005 | 131_031 | 131_042 | 131_045 | 133_010 => Refusal::Channel,
        // Missing, paused or disabled, or it has other parameters.
        132_000 | 132_001 | 132_015 | 132_016 => Refusal::Template,
        _ => Refusal::Message,
    }))
}
