//! Authenticates requests with a fixed header or an OAuth 2 access token, and removes credentials from errors.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use reqwest::header::{ACCEPT, AUTHORIZATION, HeaderName, HeaderValue, USER_AGENT};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use sightline_connectors::Context;
use sightline_connectors::failure::{REMOTE_ERROR, report_bad_response};
use sightline_connectors::options::{Options, refuse_option};
use sightline_connectors::stream::RotatedSecrets;
use sightline_types::error::{Error, Result, SqlState};
use tokio::time::Instant;
use url::Url;
use url::form_urlencoded::byte_serialize;

use crate::settings::parse_header_name;
use crate::template::parse_url;
use crate::{http, jwt};

const TOKEN_RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Salesforce accepts no longer one.
const ASSERTION_SECONDS: i64 = 180;
const TOKEN_SECONDS_MAX: u64 = 86_400;
/// A shorter secret, such as the dummy password "x", occurs in URLs by chance.
const DISTINCT_SECRET_BYTES: usize = 8;
const EXCERPT_CHARS: usize = 300;

#[derive(Clone)]
pub(crate) enum Credentials {
    None,
    Token { token: String, header: Option<HeaderName> },
    Basic { user: String, password: String },
    OAuth(Box<OAuthClient>),
}

#[derive(Clone)]
pub(crate) struct OAuthClient {
    token_url: Url,
    id: String,
    secret: Option<String>,
    sends_secret_in_body: bool,
    scope: Option<String>,
    grant: Grant,
}

#[derive(Clone)]
enum Grant {
    ClientCredentials,
    RefreshToken(String),
    Jwt { private_key: String, subject: Option<String>, audience: Option<String> },
}

impl Credentials {
    /// The secrets that are set choose the method.
    pub(crate) fn parse(options: &Options, url: &Url) -> Result<Credentials> {
        let get = |name: &str| options.get(name).map(str::to_string);
        let has_user = get("user").or(get("password")).is_some();
        let has_client = get("client_secret").or(get("refresh_token")).is_some();
        let methods = [get("token").is_some(), has_user, has_client, get("private_key").is_some()];
        if methods.into_iter().filter(|is_set| *is_set).count() > 1 {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "the options name several ways to authenticate")
                .hint("Set one of token, password, client_secret (with or without refresh_token) and private_key."));
        }
        if get("token").or(get("token_header")).is_some() {
            let header = options.get("token_header").map(|name| parse_header_name("token_header", name)).transpose()?;
            return Ok(Credentials::Token { token: options.require("token")?.trim().to_string(), header });
        }
        if has_user {
            let (user, password) = (options.require("user")?.to_string(), options.require("password")?.to_string());
            return Ok(Credentials::Basic { user, password });
        }
        let grant = match (get("private_key"), get("refresh_token")) {
            (Some(private_key), _) => {
                Grant::Jwt { private_key, subject: get("jwt_subject"), audience: get("jwt_audience") }
            }
            (None, Some(token)) => Grant::RefreshToken(token),
            (None, None) if has_client => Grant::ClientCredentials,
            (None, None) if get("client_id").is_some() => {
                return Err(refuse_option(
                    "client_id",
                    "set together with client_secret, refresh_token or private_key",
                ));
            }
            (None, None) => return Ok(Credentials::None),
        };
        Ok(Credentials::OAuth(Box::new(OAuthClient {
            token_url: parse_url("token_url", Some(url), options.require("token_url")?)?,
            id: options.require("client_id")?.to_string(),
            secret: get("client_secret"),
            sends_secret_in_body: options.choose("client_auth", &["basic", "body"])? == Some("body"),
            scope: get("scope"),
            grant,
        })))
    }
}

#[derive(Clone)]
pub(crate) struct Authenticator {
    credentials: Credentials,
    header: Option<(HeaderName, HeaderValue)>,
    renew_at: Option<Instant>,
    /// Everything that was sent or received as a credential, since the other side may repeat it.
    secrets: Vec<String>,
}

impl Authenticator {
    pub(crate) fn new(credentials: &Credentials) -> Result<Authenticator> {
        let mut this =
            Authenticator { credentials: credentials.clone(), header: None, renew_at: None, secrets: Vec::new() };
        match credentials {
            Credentials::None => {}
            Credentials::Token { token, header: Some(name) } => this.set_header(name.clone(), "", token)?,
            Credentials::Token { token, header: None } => this.set_header(AUTHORIZATION, "Bearer ", token)?,
            Credentials::Basic { user, password } => {
                this.set_header(AUTHORIZATION, "Basic ", &BASE64.encode(format!("{user}:{password}")))?;
                this.add_secret(password);
            }
            Credentials::OAuth(client) => {
                this.add_secret(client.secret.as_deref().unwrap_or_default());
                if let Grant::RefreshToken(token) = &client.grant {
                    this.add_secret(token);
                }
            }
        }
        Ok(this)
    }

    pub(crate) fn uses_oauth(&self) -> bool {
        matches!(self.credentials, Credentials::OAuth(_))
    }

    pub(crate) fn needs_token(&self) -> bool {
        self.uses_oauth() && (self.header.is_none() || self.renew_at.is_some_and(|time| time <= Instant::now()))
    }

    pub(crate) fn discard_token(&mut self) {
        self.header = None;
    }

    pub(crate) fn authorize(&self, request: RequestBuilder) -> RequestBuilder {
        match &self.header {
            Some((name, value)) => request.header(name.clone(), value.clone()),
            None => request,
        }
    }

    /// Gets an access token. Returns the refresh token if the issuer replaced it.
    pub(crate) async fn fetch_token(&mut self, context: &Context, timeout: Duration) -> Result<RotatedSecrets> {
        let mut rotated = RotatedSecrets::default();
        let Credentials::OAuth(mut client) = self.credentials.clone() else { return Ok(rotated) };
        let request = context.network.start_request(Method::POST, client.token_url.clone()).await?;
        let request = self.add_grant(request.timeout(timeout), &client, (context.clock)() / 1_000_000)?;
        let response = http::send(context, request, TOKEN_RESPONSE_BYTES_MAX).await?;
        let fields: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        if !response.status.is_success() || fields["error"].is_string() {
            let code = if response.is_transient() { REMOTE_ERROR } else { SqlState::INVALID_AUTHORIZATION };
            let error = Error::new(code, format!("the token endpoint refused the request with {}", response.status));
            let reason: Vec<&str> =
                ["error", "error_description"].iter().filter_map(|name| fields[*name].as_str()).collect();
            return Err(self.attach_excerpt(error, &reason.join(": ")));
        }
        let access_token = fields["access_token"].as_str().filter(|token| !token.is_empty());
        let access_token =
            access_token.ok_or_else(|| report_bad_response("the token endpoint returned no access_token"))?;
        self.set_header(AUTHORIZATION, "Bearer ", access_token)?;
        let seconds = fields["expires_in"].as_u64().or_else(|| fields["expires_in"].as_str()?.parse().ok());
        let lifetime = seconds.map(|seconds| Duration::from_secs(seconds.clamp(1, TOKEN_SECONDS_MAX)));
        self.renew_at = lifetime.map(|lifetime| Instant::now() + lifetime * 9 / 10);
        if let Grant::RefreshToken(current) = &mut client.grant
            && let Some(new) =
                fields["refresh_token"].as_str().filter(|new| !new.is_empty() && *new != current.as_str())
        {
            *current = new.to_string();
            self.add_secret(new);
            rotated.set_secret("refresh_token", new);
            self.credentials = Credentials::OAuth(client);
        }
        Ok(rotated)
    }

    fn add_grant(&mut self, request: RequestBuilder, client: &OAuthClient, now_seconds: i64) -> Result<RequestBuilder> {
        let mut request = request.header(ACCEPT, "application/json").header(USER_AGENT, "sightline");
        let mut form = match &client.grant {
            Grant::ClientCredentials => vec![("grant_type", "client_credentials")],
            Grant::RefreshToken(token) => vec![("grant_type", "refresh_token"), ("refresh_token", token.as_str())],
            Grant::Jwt { private_key, subject, audience } => {
                let audience = audience.as_deref().unwrap_or(client.token_url.as_str());
                let expiry = now_seconds + ASSERTION_SECONDS;
                let mut claims = json!({"iss": client.id, "aud": audience, "iat": now_seconds, "exp": expiry});
                for (name, value) in [("sub", subject), ("scope", &client.scope)] {
                    if let Some(value) = value {
                        claims[name] = Value::from(value.as_str());
                    }
                }
                let assertion = jwt::sign_claims(&claims, private_key)?;
                self.add_secret(&assertion);
                let grant_type = "urn:ietf:params:oauth:grant-type:jwt-bearer";
                return Ok(request.form(&[("grant_type", grant_type), ("assertion", assertion.as_str())]));
            }
        };
        form.extend(client.scope.as_deref().map(|scope| ("scope", scope)));
        match client.secret.as_deref() {
            Some(secret) if !client.sends_secret_in_body => {
                // RFC 6749 encodes both parts before they are joined.
                let login = BASE64.encode(format!("{}:{}", encode_form_value(&client.id), encode_form_value(secret)));
                request = request.header(AUTHORIZATION, format!("Basic {login}"));
                self.add_secret(&login);
            }
            secret => {
                form.push(("client_id", client.id.as_str()));
                form.extend(secret.map(|secret| ("client_secret", secret)));
            }
        }
        Ok(request.form(&form))
    }

    fn set_header(&mut self, name: HeaderName, prefix: &str, secret: &str) -> Result<()> {
        let refuse =
            |_| Error::new(SqlState::INVALID_AUTHORIZATION, "the token contains characters that a header cannot have");
        let mut value = HeaderValue::from_str(&format!("{prefix}{secret}")).map_err(refuse)?;
        value.set_sensitive(true);
        self.header = Some((name, value));
        self.add_secret(secret);
        Ok(())
    }

    fn add_secret(&mut self, secret: &str) {
        let quoted = Value::from(secret).to_string();
        for form in [secret.to_string(), encode_form_value(secret), quoted[1..quoted.len() - 1].to_string()] {
            if !form.is_empty() && !self.secrets.contains(&form) {
                self.secrets.push(form);
            }
        }
    }

    pub(crate) fn contains_secret(&self, text: &str) -> bool {
        self.secrets.iter().any(|secret| secret.len() >= DISTINCT_SECRET_BYTES && text.contains(secret))
    }

    pub(crate) fn conceal(&self, text: &str) -> String {
        self.secrets.iter().fold(text.to_string(), |text, secret| text.replace(secret, "***"))
    }

    /// Adds the beginning of what the other side said. Secrets are removed first, so that none is cut in two.
    pub(crate) fn attach_excerpt(&self, error: Error, text: &str) -> Error {
        let text = self.conceal(text);
        let excerpt = text.trim().chars().take(EXCERPT_CHARS).map(|c| if c.is_control() { ' ' } else { c });
        match excerpt.collect::<String>() {
            excerpt if excerpt.is_empty() => error,
            excerpt => error.detail(format!("The response was: {excerpt}")),
        }
    }
}

fn encode_form_value(text: &str) -> String {
    byte_serialize(text.as_bytes()).collect()
}
