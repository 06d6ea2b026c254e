//! Alibaba Cloud's SendSms, with its signature V3.

use chrono::{DateTime, SecondsFormat};
use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};
use sightline_types::hex::encode_hex;
use url::form_urlencoded::byte_serialize;

use super::{Addressing, ChannelType};
use crate::outbox::Failure;
use crate::sending::api::{Call, Refusal, extend_url};
use crate::sending::signing::{compute_hmac, find_host, hash};
use crate::sending::vendor::{
    Draft, MAX_LENGTH, PARAMETERS, RECIPIENTS, TEMPLATE_ID, Vendor, classify_code, is_number, write_text,
};

pub(super) const TYPE: ChannelType = ChannelType::of_vendor(
    "alibaba_sms",
    OPTIONS,
    Addressing { contacts: &["sms", "phone", "mobile"], is_address: is_number },
    Vendor { credentials: &["access_key_id", "access_key_secret"], fetch_token: None, build_call, judge },
);

const OPTIONS: &[OptionSpec] = &[
    ("url", Takes::Url, Omitted::Is("https://dysmsapi.aliyuncs.com")),
    ("access_key_id", Takes::Text, Omitted::Refused),
    ("access_key_secret", Takes::Secret, Omitted::Refused),
    ("sign_name", Takes::Text, Omitted::Refused),
    TEMPLATE_ID,
    PARAMETERS,
    RECIPIENTS,
    MAX_LENGTH,
];

const ALGORITHM: &str = "ACS3-HMAC-SHA256";

const REFUSALS: &[(Refusal, &[&str])] = &[
    (Refusal::Busy, &["isv.BUSINESS_LIMIT_CONTROL", "isp.SYSTEM_ERROR", "Throttling", "SignatureNonceUsed"]),
    (Refusal::Busy, &["ServiceUnavailable", "InternalError", "UnknownError"]),
    (Refusal::Suspended, &["isv.DAY_LIMIT_CONTROL", "isv.MONTH_LIMIT_CONTROL", "InvalidTimeStamp"]),
    (Refusal::Template, &["isv.SMS_TEMPLATE_ILLEGAL", "isv.SMS_SIGN", "isv.TEMPLATE_MISSING_PARAMETERS"]),
    (Refusal::Channel, &["isv.AMOUNT_NOT_ENOUGH", "isv.OUT_OF_SERVICE", "isv.ACCOUNT_", "isv.PRODUCT_UN"]),
    (Refusal::Channel, &["isp.RAM_PERMISSION_DENY", "isv.DENY_IP_RANGE", "Forbidden", "InvalidAccessKeyId"]),
    (Refusal::Channel, &["SignatureDoesNotMatch", "IncompleteSignature", "InvalidAction", "InvalidVersion"]),
];

fn build_call(draft: &Draft<'_>) -> Result<Call, Failure> {
    let mut defaults = json!({"TemplateCode": draft.content.template_id});
    let parameters = draft.content.name_parameters()?;
    if !parameters.is_empty() {
        defaults["TemplateParam"] = parameters.into();
    }
    let fixed = json!({"PhoneNumbers": draft.write_number(), "SignName": draft.option("sign_name")});
    let query = write_query(&draft.content.build_body(defaults, fixed));
    let mut url = extend_url(draft.channel, &[])?;
    url.set_query(Some(&query));

    let date = DateTime::from_timestamp(draft.now_s, 0).unwrap_or_default().to_rfc3339_opts(SecondsFormat::Secs, true);
    let nonce = uuid::Uuid::new_v4().simple().to_string();
    let headers = list_headers(find_host(&url), ("SendSms", "2017-05-25"), &date, &nonce);
    let authorization = sign(draft.option("access_key_id"), draft.option("access_key_secret"), &query, &headers);
    // The client sets `Host` itself.
    let headers = headers.into_iter().skip(1).map(|(name, value)| (name.to_string(), value)).collect();
    let call = Call { headers, ..Call::post(url, String::new()) };
    Ok(call.with_header("Authorization", authorization).with_header("Accept", "application/json"))
}

/// The members in order of their names, encoded by RFC 3986.
fn write_query(members: &Value) -> String {
    let encode = |text: &str| {
        String::from_iter(byte_serialize(text.as_bytes())).replace('+', "%20").replace('*', "%2A").replace("%7E", "~")
    };
    let mut pairs = Vec::from_iter(members.as_object().into_iter().flatten());
    pairs.sort_by_key(|(name, _)| *name);
    Vec::from_iter(pairs.iter().map(|(name, value)| format!("{}={}", encode(name), encode(&write_text(value)))))
        .join("&")
}

/// The headers to sign for a request without a body, in order of their names.
fn list_headers(host: &str, (action, version): (&str, &str), date: &str, nonce: &str) -> [(&'static str, String); 6] {
    [
        ("host", host.to_string()),
        ("x-acs-action", action.to_string()),
        ("x-acs-content-sha256", hash("")),
        ("x-acs-date", date.to_string()),
        ("x-acs-signature-nonce", nonce.to_string()),
        ("x-acs-version", version.to_string()),
    ]
}

/// The `Authorization` header.
fn sign(key_id: &str, secret: &str, query: &str, headers: &[(&str, String)]) -> String {
    let names = Vec::from_iter(headers.iter().map(|(name, _)| *name)).join(";");
    let lines = Vec::from_iter(headers.iter().map(|(name, value)| format!("{name}:{value}"))).join("\n");
    let request = format!("POST\n/\n{query}\n{lines}\n\n{names}\n{}", hash(""));
    let signature = encode_hex(&compute_hmac(secret.as_bytes(), &format!("{ALGORITHM}\n{}", hash(&request))));
    format!("{ALGORITHM} Credential={key_id},SignedHeaders={names},Signature={signature}")
}

fn judge(status: u16, answer: &Value) -> Option<Result<(), Refusal>> {
    match answer["Code"].as_str()? {
        "OK" => Some(Ok(())),
        _ if status >= 500 => None,
        code => Some(Err(classify_code(code, REFUSALS))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of "Request syntax and signature method V3" in Alibaba Cloud's manual.
    #[test]
    fn the_published_example_has_its_signature() {
        let image = "win2019_1809_x64_dtc_zh-cn_40G_alibase_20230811.vhd";
        let query = write_query(&json!({"RegionId": "cn-shanghai", "ImageId": image}));
        let (date, nonce) = ("2023-10-26T10:22:32Z", "3156853299f313e23d1673dc12e1703d");
        let headers = list_headers("ecs.cn-shanghai.aliyuncs.com", ("RunInstances", "2014-05-26"), date, nonce);
        let signed = sign("YourAccessKeyId", "YourAccessKeySecret", &query, &headers);
        assert!(signed.ends_with("=06563a9e1b43f5dfe96b81484da74bceab24a1d853912eee15083a6f0f3283c0"), "{signed}");
    }
}
