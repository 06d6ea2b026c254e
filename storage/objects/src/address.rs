//! The URL of a bucket, from the endpoint, the region and the addressing style.

use url::{Host, Url};

use super::S3Options;

impl S3Options {
    /// The URL that object keys are appended to.
    pub(super) fn bucket_url(&self, bucket: &str) -> String {
        let amazon = format!("https://s3.{}.{}", self.region, self.amazon_domain());
        let endpoint = self.endpoint.as_deref().unwrap_or(&amazon).trim_end_matches('/');
        let host = Url::parse(endpoint).ok().and_then(|url| url.host().map(|host| host.to_owned()));
        match host {
            _ if self.path_style => format!("{endpoint}/{bucket}"),
            _ if self.remove_bucket(bucket).is_some() => endpoint.to_string(),
            Some(Host::Domain(_)) => endpoint.replacen("://", &format!("://{bucket}."), 1),
            // An IP address cannot have a bucket in front of it.
            _ => format!("{endpoint}/{bucket}"),
        }
    }

    pub(super) fn amazon_domain(&self) -> &'static str {
        if self.region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" }
    }

    /// These options without the bucket that a virtual-hosted endpoint names; none if it does not name `bucket`.
    /// Other buckets are addressed with the result.
    pub fn remove_bucket(&self, bucket: &str) -> Option<S3Options> {
        let endpoint = self.endpoint.as_deref().filter(|_| !self.path_style)?.trim_end_matches('/');
        let (scheme, rest) = endpoint.split_once("://")?;
        let (rest, path_style) = match rest.strip_suffix(&format!("/{bucket}")) {
            Some(rest) => (rest, true),
            None => (rest.strip_prefix(&format!("{bucket}."))?, false),
        };
        Some(S3Options { endpoint: Some(format!("{scheme}://{rest}")), path_style, ..self.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(endpoint: Option<&str>, region: &str, path_style: bool) -> S3Options {
        S3Options {
            endpoint: endpoint.map(str::to_string),
            region: region.to_string(),
            access_key: None,
            secret_key: None,
            path_style,
            allow_http: true,
            timeout: std::time::Duration::from_secs(1),
        }
    }

    #[test]
    fn every_address_names_its_bucket() {
        for (endpoint, region, path_style, expected) in [
            (None, "eu-west-1", true, "https://s3.eu-west-1.amazonaws.com/data"),
            (None, "cn-north-1", false, "https://data.s3.cn-north-1.amazonaws.com.cn"),
            (Some("https://oss.example.com/"), "x", false, "https://data.oss.example.com"),
            (Some("https://data.oss.example.com"), "x", false, "https://data.oss.example.com"),
            (Some("http://127.0.0.1:9000"), "x", false, "http://127.0.0.1:9000/data"),
            (Some("http://127.0.0.1:9000/data"), "x", false, "http://127.0.0.1:9000/data"),
        ] {
            assert_eq!(options(endpoint, region, path_style).bucket_url("data"), expected);
        }
        let general = options(Some("https://data.oss.example.com"), "x", false).remove_bucket("data").unwrap();
        assert_eq!(general.bucket_url("second"), "https://second.oss.example.com");
    }
}
