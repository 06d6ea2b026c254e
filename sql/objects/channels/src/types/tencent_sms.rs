//! Tencent Cloud's SendSms, with its signature TC3. Every refusal has status 200.

use chrono::DateTime;
use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};
use sightline_types::hex::encode_hex;

use super::{Addressing, ChannelType};
use crate::outbox::Failure;
use crate::sending::api::{Call, JSON, Refusal, extend_url};
use crate::sending::signing::{compute_hmac, find_host, hash};
use crate::sending::vendor::{
    Draft, MAX_LENGTH, PARAMETERS, RECIPIENTS, TEMPLATE_ID, Vendor, classify_code, is_number,
};

pub(super) const TYPE: ChannelType = ChannelType::of_vendor(
    "tencent_sms",
    OPTIONS,
    Addressing { contacts: &["sms", "phone", "mobile"], is_address: is_number },
    Vendor { credentials: &["secret_id", "secret_key", "app_id"], fetch_token: None, build_call, judge },
);

const OPTIONS: &[OptionSpec] = &[
    ("url", Takes::Url, Omitted::Is("https://sms.tencentcloudapi.com")),
    ("secret_id", Takes::Text, Omitted::Refused),
    ("secret_key", Takes::Secret, Omitted::Refused),
    ("app_id", Takes::Text, Omitted::Refused),
    ("region", Takes::Text, Omitted::Is("ap-guangzhou")),
    // Only messages to mainland China have one.
    ("sign_name", Takes::Text, Omitted::Unset),
    TEMPLATE_ID,
    PARAMETERS,
    RECIPIENTS,
    MAX_LENGTH,
];

const ALGORITHM: &str = "TC3-HMAC-SHA256";

const REFUSALS: &[(Refusal, &[&str])] = &[
    (Refusal::Message, &["LimitExceeded.AppCountryOrRegionInBlacklist"]),
    (Refusal::Suspended, &["LimitExceeded.AppDailyLimit", "AuthFailure.SignatureExpire"]),
    (Refusal::Busy, &["LimitExceeded", "RequestLimitExceeded", "InternalError", "ServiceUnavailable"]),
    (Refusal::Template, &["FailedOperation.Template", "FailedOperation.Signature", "FailedOperation.Missing"]),
    (Refusal::Channel, &["AuthFailure", "UnauthorizedOperation", "FailedOperation.InsufficientBalance"]),
    (Refusal::Channel, &["InvalidParameterValue.SdkAppIdNotExist", "UnsupportedRegion", "InvalidAction"]),
];

fn build_call(draft: &Draft<'_>) -> Result<Call, Failure> {
    let content = draft.content;
    let body = content.build_body(
        json!({"TemplateId": content.template_id, "TemplateParamSet": content.list_parameters()?}),
        json!({
            "PhoneNumberSet": [draft.write_number()],
            "SmsSdkAppId": draft.option("app_id"),
            "SignName": draft.channel.reveal("sign_name"),
        }),
    );
    let call = Call::post_json(extend_url(draft.channel, &[])?, &body);
    let key = (draft.option("secret_id"), draft.option("secret_key"));
    let authorization = sign(key, "sms", find_host(&call.url), &call.body, draft.now_s);
    Ok(call
        .with_header("Authorization", authorization)
        .with_header("X-TC-Action", "SendSms")
        .with_header("X-TC-Version", "2021-01-11")
        .with_header("X-TC-Region", draft.option("region"))
        .with_header("X-TC-Timestamp", draft.now_s.to_string()))
}

/// The `Authorization` header.
fn sign((id, secret): (&str, &str), service: &str, host: &str, body: &str, now_s: i64) -> String {
    const NAMES: &str = "content-type;host";
    let request = format!("POST\n/\n\ncontent-type:{JSON}\nhost:{host}\n\n{NAMES}\n{}", hash(body));
    let date = DateTime::from_timestamp(now_s, 0).unwrap_or_default().date_naive().to_string();
    let scope = format!("{date}/{service}/tc3_request");
    let key = scope.split('/').fold(format!("TC3{secret}").into_bytes(), |key, part| compute_hmac(&key, part));
    let signature = encode_hex(&compute_hmac(&key, &format!("{ALGORITHM}\n{now_s}\n{scope}\n{}", hash(&request))));
    format!("{ALGORITHM} Credential={id}/{scope}, SignedHeaders={NAMES}, Signature={signature}")
}

fn judge(_: u16, answer: &Value) -> Option<Result<(), Refusal>> {
    let response = &answer["Response"];
    let code = response["Error"]["Code"].as_str().or(response["SendStatusSet"][0]["Code"].as_str())?;
    Some(if code.eq_ignore_ascii_case("ok") { Ok(()) } else { Err(classify_code(code, REFUSALS)) })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of "Signature v3" in Tencent Cloud's manual.
    #[test]
    fn the_published_example_has_its_signature() {
        let body = r#"{"Limit": 1, "Filters": [{"Values": ["\u672a\u547d\u540d"], "Name": "instance-name"}]}"#;
        let signed =
            sign(("id", "Gu5t9xGARNpq86cd98joQYCN3EXAMPLE"), "cvm", "cvm.tencentcloudapi.com", body, 1_551_113_065);
        assert!(signed.ends_with("=72e494ea809ad7a8c8f7a4507b9bddcbaa8e581f516e8da2f66e2c5a96525168"), "{signed}");
    }
}
