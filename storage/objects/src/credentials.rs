//! Where the credentials for S3 come from: the settings, the standard `AWS_*` variables, or the role of an EC2 instance.

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};

use super::S3Options;

/// Variables that select a source of credentials.
const SOURCES: [(&str, Key); 6] = [
    ("AWS_ACCESS_KEY_ID", Key::AccessKeyId),
    ("AWS_WEB_IDENTITY_TOKEN_FILE", Key::WebIdentityTokenFile),
    ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", Key::ContainerCredentialsRelativeUri),
    ("AWS_CONTAINER_CREDENTIALS_FULL_URI", Key::ContainerCredentialsFullUri),
    ("AWS_EC2_METADATA_SERVICE_ENDPOINT", Key::MetadataEndpoint),
    ("AWS_METADATA_ENDPOINT", Key::MetadataEndpoint),
];

/// Variables that complete a source. Others, such as `AWS_ENDPOINT_URL`, must not override the settings.
const DETAILS: [(&str, Key); 6] = [
    ("AWS_SECRET_ACCESS_KEY", Key::SecretAccessKey),
    ("AWS_SESSION_TOKEN", Key::Token),
    ("AWS_ROLE_ARN", Key::RoleArn),
    ("AWS_ROLE_SESSION_NAME", Key::RoleSessionName),
    ("AWS_ENDPOINT_URL_STS", Key::StsEndpoint),
    ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", Key::ContainerAuthorizationTokenFile),
];

/// Adds credentials to the builder. Also returns whether there are any: without them requests are unsigned.
pub(super) fn add_credentials(builder: AmazonS3Builder, options: &S3Options) -> (AmazonS3Builder, bool) {
    let settings = select_credentials(options, |name| std::env::var(name).ok().filter(|value| !value.is_empty()));
    match settings {
        Some(settings) => (settings.into_iter().fold(builder, |b, (key, value)| b.with_config(key, value)), true),
        None => (builder.with_skip_signature(true), false),
    }
}

fn select_credentials(options: &S3Options, variable: impl Fn(&str) -> Option<String>) -> Option<Vec<(Key, String)>> {
    if let (Some(access), Some(secret)) = (&options.access_key, &options.secret_key) {
        let mut settings =
            vec![(Key::AccessKeyId, access.reveal().into()), (Key::SecretAccessKey, secret.reveal().into())];
        // A token belongs to one key.
        if variable("AWS_ACCESS_KEY_ID").is_none_or(|other| other == access.reveal()) {
            settings.extend(variable("AWS_SESSION_TOKEN").map(|token| (Key::Token, token)));
        }
        return Some(settings);
    }
    let host =
        options.endpoint.as_deref().and_then(|endpoint| Some(url::Url::parse(endpoint).ok()?.host_str()?.to_string()));
    let is_amazon =
        host.is_none_or(|host| [".amazonaws.com", ".amazonaws.com.cn", ".api.aws"].iter().any(|d| host.ends_with(d)));
    // The credentials of an EC2 instance must not go to another vendor's store unless the operator asks for it.
    if !is_amazon && SOURCES.iter().all(|(name, _)| variable(name).is_none()) {
        return None;
    }
    let sts = (Key::StsEndpoint, format!("https://sts.{}.{}", options.region, options.amazon_domain()));
    let set = SOURCES.iter().chain(&DETAILS).filter_map(|(name, key)| Some((*key, variable(name)?)));
    Some([sts].into_iter().chain(set).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_vendors_store_gets_only_configured_credentials() {
        let mut options = S3Options {
            endpoint: Some("https://s3.example.com".to_string()),
            region: "cn-north-1".to_string(),
            access_key: None,
            secret_key: None,
            path_style: true,
            allow_http: false,
            timeout: std::time::Duration::from_secs(1),
        };
        assert_eq!(select_credentials(&options, |_| None), None);
        let web_identity =
            |name: &str| matches!(name, "AWS_ROLE_ARN" | "AWS_WEB_IDENTITY_TOKEN_FILE").then(|| "x".to_string());
        let keys = select_credentials(&options, web_identity).unwrap().into_iter().map(|(key, _)| key);
        assert_eq!(keys.collect::<Vec<_>>(), [Key::StsEndpoint, Key::WebIdentityTokenFile, Key::RoleArn]);
        options.endpoint = None;
        let sts = (Key::StsEndpoint, "https://sts.cn-north-1.amazonaws.com.cn".to_string());
        assert_eq!(select_credentials(&options, |_| None), Some(vec![sts]));
    }
}
