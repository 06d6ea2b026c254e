//! One client's way through the door, whichever listener it uses: from a password, key or token to a role and its session.

use std::net::SocketAddr;
use std::sync::Arc;

use sightline_auth::oidc::{self, ExternalUser};
use sightline_auth::sessions::{SessionIssuer, Tokens};
use sightline_auth::{Proof, Realm, delegated, factor, keys, network, report_login, revocation, tokens};
use sightline_macros::boxed;
use sightline_sql::chart::Request;
use sightline_sql::chart::pass::{open_pass, refuse_pass};
use sightline_sql::database::Database;
use sightline_sql::login::{External, Login, LoginAction, LoginEvent, Method, Scope};
use sightline_sql::parser::cut_name;
use sightline_sql::password::Verifier;
use sightline_sql::session::{Session, Startup};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::RoleId;
use tracing::info;

use super::throttle::Account;
use super::{Demand, Door, wrong_password};

/// Characters of a user agent or device name that are stored.
pub const DEVICE_CHARS_MAX: usize = 200;

/// A client of one tenant. Each method that refuses it also reports that.
pub struct Visit<'a> {
    pub door: &'a Door,
    pub database: &'a Database,
    pub tenant: &'a str,
    pub peer: SocketAddr,
    pub user_agent: Option<&'a str>,
    pub action: LoginAction,
}

/// A client whose credential is accepted.
pub struct Verified {
    pub user: String,
    /// None for a trusted client whose role does not exist.
    pub role: Option<RoleId>,
    pub login: Login,
}

/// What a client that has named itself must prove.
pub struct Challenge {
    /// None if it is trusted.
    pub verifier: Option<Verifier>,
    /// No password is accepted, and the client must not learn that.
    pub hopeless: bool,
    /// The password is accepted only with a code.
    needs_code: bool,
    account: Account,
    /// Who the client is if it succeeds.
    outcome: Verified,
}

impl Challenge {
    /// Whether the right password opens the door by itself.
    pub fn accepts_password(&self) -> bool {
        !self.hopeless && !self.needs_code
    }

    /// Checks a password that was sent as it is.
    pub(crate) async fn check_password(&self, password: String) -> Result<bool> {
        let Some(verifier) = self.verifier.clone() else { return Ok(false) };
        // It takes thousands of hashes.
        let knows = tokio::task::spawn_blocking(move || verifier.knows(&password));
        let knows = knows.await.map_err(|e| Error::internal(format!("a check of a password ended early: {e}")))?;
        Ok(knows && !self.hopeless)
    }

    /// As [`check_password`](Challenge::check_password), and fast for a password that was right a moment ago.
    #[boxed]
    pub async fn check_repeated_password(&self, door: &Door, password: String) -> Result<bool> {
        // Where the right password does not suffice, the time of the refusal must not reveal that it was right.
        let Some(verifier) = self.verifier.as_ref().filter(|_| self.accepts_password()) else {
            return self.check_password(password).await;
        };
        let digest = door.accepted.hash(verifier, &password);
        if door.accepted.contains(&digest) {
            return Ok(true);
        }
        let is_right = self.check_password(password).await?;
        if is_right {
            door.accepted.insert(digest);
        }
        Ok(is_right)
    }
}

/// 28000 for every token that is not accepted, whatever its kind and the reason.
pub fn refuse_token() -> Error {
    refuse_pass(None)
}

impl Visit<'_> {
    fn describe(&self, login: Login) -> Login {
        let user_agent = self.user_agent.map(|agent| agent.chars().take(DEVICE_CHARS_MAX).collect());
        Login { address: Some(self.peer.ip().to_canonical()), user_agent, ..login }
    }

    pub fn describe_method(&self, method: Method) -> Login {
        self.describe(Login { method, ..Login::default() })
    }

    /// Tells the observers of a login or refusal.
    pub fn report(&self, user: &str, login: &Login, refusal: Option<&Error>) {
        // The client is sent to another node, which decides.
        if refusal.is_some_and(|e| matches!(e.code(), SqlState::CANNOT_CONNECT_NOW | SqlState::ADMIN_SHUTDOWN)) {
            return;
        }
        let user = cut_name(keys::strip_secret(user));
        report_login(
            self.database,
            self.tenant,
            LoginEvent { action: self.action, tenant: None, user, login, refusal },
        );
    }

    /// Reports a refusal, and returns it.
    pub fn refuse(&self, user: &str, method: Method, error: Error) -> Error {
        self.report(user, &self.describe_method(method), Some(&error));
        error
    }

    fn check_address(&self, user: &str) -> Result<()> {
        network::check_address(self.database, self.tenant, Some(user), self.peer.ip())
    }

    /// Finds what the client must prove for this user name, which is a role or the id of an API key.
    ///
    /// # Errors
    /// 28000 if its address is not admitted.
    pub fn challenge(&self, user: &str) -> Result<Challenge> {
        let realm = Realm::find(self.database, self.tenant)?;
        self.build_challenge(realm.as_ref(), user).map_err(|e| self.refuse(user, Method::Password, e))
    }

    fn build_challenge(&self, realm: Option<&Realm>, user: &str) -> Result<Challenge> {
        let role = match realm {
            Some(realm) => realm.find_role(user),
            None => self.database.engine.meta().roles.get(user).cloned(),
        };
        let role = role.map(|role| role.id);
        let tenant = realm.map(Realm::tenant).filter(|_| !role.is_some_and(RoleId::is_operator));
        let account = (tenant, cut_name(user).to_string());
        let mut outcome = Verified { user: user.to_string(), role, login: self.describe_method(Method::Password) };
        let mut needs_code = false;
        let demand = if role.is_none() && keys::is_id(user) {
            outcome.login.method = Method::ApiKey;
            match realm.map(|realm| keys::find_verifier(realm, user)).transpose()?.flatten() {
                Some((verifier, proof)) => {
                    outcome = self.accept(proof);
                    Demand::Password { verifier, hopeless: false }
                }
                None => self.door.demand_impossible(user),
            }
        } else {
            self.check_address(user)?;
            needs_code = role.map_or(Ok(false), |role| factor::is_required(self.database, realm, role))?;
            let startup = Startup { user: user.to_string(), database: self.tenant.to_string(), ..Startup::default() };
            match self.door.demand(self.peer, user, self.tenant, self.database.credential(&startup)?)? {
                Demand::Trust if needs_code => self.door.demand_impossible(user),
                demand => demand,
            }
        };
        let (verifier, hopeless) = match demand {
            Demand::Password { verifier, hopeless } => (Some(verifier), hopeless),
            Demand::Trust => {
                outcome.login.method = Method::Trust;
                (None, false)
            }
        };
        Ok(Challenge { verifier, hopeless, needs_code, account, outcome })
    }

    /// Admits a trusted client, or one that has `proved` its password.
    ///
    /// # Errors
    /// 28P01 after a delay; 28000 if the address is not admitted for a key's role.
    #[boxed]
    pub async fn conclude(&self, challenge: Challenge, proved: bool) -> Result<Verified> {
        if challenge.verifier.is_none() {
            return Ok(challenge.outcome);
        }
        self.settle(&challenge, proved && challenge.accepts_password()).await?;
        match challenge.outcome.login.method {
            Method::ApiKey => self.check_verified(challenge.outcome),
            _ => Ok(challenge.outcome),
        }
    }

    /// Counts the attempt, and waits as long as earlier failures demand.
    async fn settle(&self, challenge: &Challenge, accepted: bool) -> Result<()> {
        let (throttle, user) = (&self.door.throttle, keys::strip_secret(&challenge.account.1));
        if accepted {
            self.door.succeeded(self.peer);
            let delay = throttle.find_account_delay(&challenge.account);
            if !delay.is_zero() {
                tokio::time::sleep(delay).await;
            }
            return Ok(());
        }
        info!(user, peer = %self.peer, hopeless = challenge.hopeless, "password authentication failed");
        // Before the delay, which a client need not wait for.
        let refusal = self.refuse(user, challenge.outcome.login.method, wrong_password(user));
        throttle.count_account(&challenge.account);
        tokio::join!(self.door.failed(self.peer), tokio::time::sleep(throttle.find_account_delay(&challenge.account)));
        Err(refusal)
    }

    /// Opens a login session for a password and, if the role has a second factor, a code.
    ///
    /// # Errors
    /// 28P01, whichever of them is wrong; those of LOGIN, CONNECT and network policies.
    #[boxed]
    pub async fn log_in(
        &self,
        issuer: &SessionIssuer<'_>,
        user: &str,
        password: String,
        code: Option<&str>,
        device: Option<String>,
    ) -> Result<Tokens> {
        let realm = Realm::find(self.database, self.tenant)?;
        let challenge = self.build_challenge(realm.as_ref(), user);
        let mut challenge = challenge.map_err(|e| self.refuse(user, Method::Password, e))?;
        // Tokens would outlive trust, and would turn a key into a session without its scope.
        if challenge.outcome.login.method != Method::Password {
            (challenge.verifier, challenge.hopeless) = (Some(self.door.make_impossible_verifier(user)), true);
        }
        let role = realm.as_ref().and_then(|realm| Some((realm, realm.find_role(user)?)));
        let mut accepted = challenge.check_password(password).await? && role.is_some();
        if let Some((realm, role)) = role.as_ref().filter(|_| accepted && challenge.needs_code) {
            accepted = self.consume_code(realm, role.id, code).await?;
        }
        self.settle(&challenge, accepted).await?;
        let (realm, role) = role.ok_or_else(|| wrong_password(user))?;
        let proof = Proof { role, login: challenge.outcome.login.clone() };
        self.open_login_session(issuer, realm, proof, device).await
    }

    async fn consume_code(&self, realm: &Realm, role: RoleId, code: Option<&str>) -> Result<bool> {
        let Some(code) = code else { return Ok(false) };
        let (throttle, tenant) = (&self.door.throttle, (!role.is_operator()).then_some(realm.tenant()));
        throttle.wait_for_code_turn(tenant, role).await;
        let accepted = factor::consume_code(self.database, realm.tenant(), role, code).await?;
        if accepted {
            throttle.forget_codes(tenant, role);
        }
        Ok(accepted)
    }

    pub fn issuer(&self) -> SessionIssuer<'_> {
        SessionIssuer { database: self.database, signer: &self.door.signer, lifetimes: *self.door.lifetimes.lock() }
    }

    /// Opens a login session for a user whom an identity provider has authenticated.
    ///
    /// # Errors
    /// Those of CONNECT and of network policies.
    #[boxed]
    pub async fn log_in_external(&self, user: ExternalUser, issuer: &SessionIssuer<'_>) -> Result<Tokens> {
        let Proof { role, login } = describe_external(user);
        let realm = Realm::find(self.database, self.tenant)?.ok_or_else(refuse_token)?;
        self.open_login_session(issuer, &realm, Proof { role, login: self.describe(login) }, None).await
    }

    async fn open_login_session(
        &self,
        issuer: &SessionIssuer<'_>,
        realm: &Realm,
        mut proof: Proof,
        device: Option<String>,
    ) -> Result<Tokens> {
        let opening = async {
            self.check_address(&proof.role.name)?;
            realm.admit(&proof)?;
            issuer.open(realm, &proof, device).await
        };
        let tokens = opening.await;
        proof.login.session = tokens.as_ref().ok().map(|tokens| tokens.session.clone());
        self.report(&proof.role.name, &proof.login, tokens.as_ref().err());
        tokens
    }

    /// Exchanges a refresh token for new tokens.
    ///
    /// # Errors
    /// That of [`refuse_token`]; those of CONNECT and of network policies.
    #[boxed]
    pub async fn refresh(&self, token: &str) -> Result<Tokens> {
        let mut replayed_role = String::new();
        let refreshing = async {
            let tenant = Realm::find(self.database, self.tenant)?.ok_or_else(refuse_token)?.tenant();
            let admit =
                |realm: &Realm, proof: &Proof| self.check_address(&proof.role.name).and(realm.admit(proof).map(drop));
            let on_replay = |proof: &Proof| replayed_role.clone_from(&proof.role.name);
            let address = self.peer.ip().to_canonical();
            self.issuer().refresh(tenant, token, address, admit, on_replay).await?.ok_or_else(refuse_token)
        };
        let refreshed = refreshing.await;
        let (proof, tokens) = refreshed.map_err(|e| self.refuse(&replayed_role, Method::Token, e))?;
        self.report(&proof.role.name, &self.describe(proof.login), None);
        Ok(tokens)
    }

    /// Verifies an API key, an access token, a token with given claims, or a token of an identity provider. None of them can be guessed, so a wrong one is
    /// not delayed.
    ///
    /// # Errors
    /// That of [`refuse_token`]; 28000 if the address is not admitted.
    #[boxed]
    pub async fn verify_token(&self, token: &str) -> Result<Verified> {
        let is_delegated = delegated::read_tenant(token).is_some();
        let method = match (keys::read_tenant(token), tokens::read_tenant(token)) {
            _ if is_delegated => Method::Token,
            (Some(_), _) => Method::ApiKey,
            (None, None) if token.contains('.') => Method::Provider,
            _ => Method::Token,
        };
        let proof = match (Realm::find(self.database, self.tenant)?, method) {
            (None, _) => None,
            (Some(realm), _) if is_delegated => delegated::verify(self.database, &realm, token)?,
            (Some(realm), Method::ApiKey) => keys::verify(&realm, token)?,
            (Some(realm), Method::Token) => self.issuer().verify(&realm, token)?,
            (Some(_), _) => match oidc::verify_token(self.database, self.tenant, token).await {
                Err(e) if e.code().as_str().starts_with("28") => None,
                verified => Some(describe_external(verified?)),
            },
        };
        let claimed = if method == Method::ApiKey { keys::strip_secret(token) } else { "" };
        self.check_verified(self.accept(proof.ok_or_else(|| self.refuse(claimed, method, refuse_token()))?))
    }

    /// Verifies a chart token, or with a request the signature of its address.
    ///
    /// # Errors
    /// 28000.
    pub fn verify_pass(&self, pass: &str, request: Option<&Request>) -> Result<Verified> {
        let open = || {
            let (user, login) = open_pass(self.database, self.tenant, pass, request)?;
            let realm = Realm::find(self.database, self.tenant)?.ok_or_else(|| refuse_pass(request))?;
            let is_current = revocation::is_current(&realm, &login)?;
            let role = realm.find_role(&user).filter(|_| is_current).ok_or_else(|| refuse_pass(request))?;
            let key_name = login.key.as_ref().map_or(Ok(None), |id| keys::find_name(&realm, id))?;
            Ok(Proof { role, login: Login { key_name, ..login } })
        };
        self.check_verified(self.accept(open().map_err(|e| self.refuse("", Method::ChartPass, e))?))
    }

    fn accept(&self, Proof { role, login }: Proof) -> Verified {
        Verified { user: role.name.clone(), role: Some(role.id), login: self.describe(login) }
    }

    fn check_verified(&self, verified: Verified) -> Result<Verified> {
        self.check_address(&verified.user).inspect_err(|e| self.report(&verified.user, &verified.login, Some(e)))?;
        Ok(verified)
    }

    /// As [`open_session`](Visit::open_session), for a client that will send statements of its own.
    #[boxed]
    pub async fn open_sql_session(&self, startup: Startup, verified: Verified) -> Result<Session> {
        self.check_sql(&verified)?;
        self.open_session(startup, verified).await
    }

    /// # Errors
    /// 42501 unless the credential may send statements of its own.
    pub fn check_sql(&self, verified: &Verified) -> Result<()> {
        if verified.login.scope == Scope::Endpoints {
            let refusal = Scope::Endpoints.refuse("running SQL");
            self.report(&verified.user, &verified.login, Some(&refusal));
            return Err(refusal);
        }
        Ok(())
    }

    /// Opens the session of a verified client, whatever user `startup` names.
    ///
    /// # Errors
    /// Those of [`Database::connect`].
    #[boxed]
    pub async fn open_session(&self, startup: Startup, verified: Verified) -> Result<Session> {
        let Verified { user, role, login } = verified;
        let login = Arc::new(login);
        let session = self.database.connect_with(Startup { user: user.clone(), ..startup }, Arc::clone(&login)).await;
        // During a slow exchange the name may have passed to another role, or the key may have been dropped.
        let session = session.and_then(|session| {
            let is_current = !revocation::is_revocable(&login)
                || revocation::is_current(&Realm::load(self.database, session.identity().tenant)?, &login)?;
            match is_current && role == Some(session.identity().role) {
                true => Ok(session),
                false => Err(wrong_password(login.key.as_ref().unwrap_or(&user))),
            }
        });
        self.report(&user, &login, session.as_ref().err());
        session
    }
}

fn describe_external(user: ExternalUser) -> Proof {
    let provider = Some(External { provider: user.provider, subject: user.subject });
    let (claims, expires_us) = (user.claims, Some(user.expires_us));
    Proof {
        role: user.role,
        login: Login { method: Method::Provider, provider, claims, expires_us, ..Login::default() },
    }
}
