//! Authenticates callers. A caller has the cluster token (P23), a token of an account or a user's access token. In dev
//! mode, a caller on loopback needs no token (P21).

use super::api::{IssuedToken, STORAGE_QUOTA};
use super::caller::{Caller, Guest, Proof, ROOT};
use super::end_users::UserProof;
use super::end_users::limits::Limits;
use super::end_users::sessions::{Session, Sessions};
use super::installations::{Installations, Installed, Route};
use super::meter::Meter;
use super::refusals::unauthorized;
use super::restores::accounts::ReadSuccessorRequest;
use super::tenant::{Tenant, Tenants};
use super::trust::{LOOKUP_TIMEOUT, TRUSTED};
use super::workers::{WorkerAccess, is_about_workers};
use super::{ask, scope, secret, storage};
use crate::log_throttle::LogThrottle;
use actors::call::Dispatch;
use guest::gateway::{GuestCall, Invoker};
use ipnet::IpNet;
use sdk::EndUser;
use sdk::runtime::OnceEffects;
use sdk::settings::Settings;
use std::net::IpAddr;
use std::sync::{Arc, Once};
use std::time::{Duration, Instant};
use subtle::ConstantTimeEq;
use wire::{Error, installation};

/// How often an account can be deleted and restored before its first public links stop working.
const SUCCESSORS_MAX: usize = 16;

/// This node's rules for authenticating callers.
pub struct Access {
    /// The SHA-256 of the cluster token. Comparing digests keeps the token's length and content from leaking through
    /// timing.
    token: [u8; 32],
    account: Arc<str>,
    /// Whether callers on loopback need no token, as in dev mode.
    keyless: bool,
    /// Ensures that dev mode warns only once about ignoring a token that is not a Commons token.
    ignored_token_logged: Once,
    /// The origins whose pages may read responses. Empty means all.
    allowed_origins: Vec<String>,
    trusted_proxies: Vec<IpNet>,
    refusals_logged: LogThrottle,
    tenants: Option<Arc<Tenants>>,
    once_effects: Arc<OnceEffects>,
    sessions: Sessions,
    user_limits: Arc<Limits>,
    pub(crate) meter: Arc<Meter>,
}

impl Access {
    /// Creates rules under which a caller who presents `token` acts for `account` and has full access.
    pub fn with_token(token: &str, account: &str) -> Access {
        Access {
            token: secret::digest(token),
            account: account.into(),
            keyless: false,
            ignored_token_logged: Once::new(),
            allowed_origins: vec![],
            trusted_proxies: vec![],
            refusals_logged: LogThrottle::default(),
            tenants: None,
            once_effects: Arc::default(),
            sessions: Sessions::default(),
            user_limits: Arc::default(),
            meter: Arc::default(),
        }
    }

    /// Like `with_token`, but callers without a token also get full access, as in dev mode. Use it only for nodes that
    /// listen on loopback alone.
    pub fn dev(token: &str, account: &str) -> Access {
        Access { keyless: true, ..Access::with_token(token, account) }
    }

    /// Also accepts the tokens of accounts, which are looked up by calling the `account` service through `inside`.
    pub fn with_accounts(self, inside: Arc<dyn Dispatch>) -> Access {
        Access { tenants: Some(Tenants::new(inside)), ..self }
    }

    /// Lets the steps that are running in `once_effects` finish when their account is paused.
    pub(crate) fn with_once_effects(self, once_effects: Arc<OnceEffects>) -> Access {
        Access { once_effects, ..self }
    }

    /// Takes the rate limits of end users from the cluster's settings.
    pub(crate) fn with_settings(self, settings: Arc<Settings>) -> Access {
        Access { user_limits: Arc::new(Limits::new(settings)), ..self }
    }

    /// Lets only pages of these origins read responses. An empty list allows every origin.
    pub fn with_allowed_origins(self, allowed_origins: Vec<String>) -> Access {
        Access { allowed_origins, ..self }
    }

    pub(crate) fn allowed_origins(&self) -> &[String] {
        &self.allowed_origins
    }

    /// Takes client addresses from the `X-Forwarded-For` header of these proxies.
    pub(crate) fn with_trusted_proxies(self, trusted_proxies: Vec<IpNet>) -> Access {
        Access { trusted_proxies, ..self }
    }

    pub(crate) fn trusted_proxies(&self) -> &[IpNet] {
        &self.trusted_proxies
    }

    /// Logs that a client's token was refused, at most once a minute for each address.
    pub(crate) fn log_refused(&self, client: IpAddr) {
        if self.refusals_logged.is_due(client, Instant::now()) {
            tracing::warn!(%client, "refused a token");
        }
    }

    /// Returns whether callers on this machine need no token.
    pub fn is_keyless(&self) -> bool {
        self.keyless
    }

    /// Returns whether `key` is the cluster token.
    pub fn is_root(&self, key: &str) -> bool {
        secret::digest(key).ct_eq(&self.token).into()
    }

    /// Authenticates a caller. `key` is the token that it presented, and `from_loopback` is whether the connection came
    /// from this machine. Every invalid token gets the same 401. Returns 503 if the registry cannot be read.
    pub async fn check(&self, key: Option<&str>, from_loopback: bool) -> Result<Caller, Error> {
        let root = |keyless| Ok(Caller::new(Proof::Root { account: self.account.clone(), keyless }));
        // Some client libraries insist on a token, so their users pass an empty or made-up one. That counts as no
        // token.
        let Some(key) = key.filter(|key| secret::is_commons_token(key)) else {
            if !(self.keyless && from_loopback) {
                return Err(unauthorized());
            }
            if key.is_some_and(|key| !key.is_empty()) {
                self.ignored_token_logged.call_once(|| {
                    tracing::warn!(
                        "a client sent a token that does not start with cmn_; dev mode runs such calls as the \
                         operator, and `commons dev --require-token` refuses them"
                    );
                });
            }
            return root(true);
        };
        let digest = secret::digest(key);
        if digest.ct_eq(&self.token).into() {
            return root(false);
        }
        if let Some((account, credential)) = sdk::end_user::parse_access_token(key) {
            return self.signed_in(account, credential, digest).await;
        }
        let tenant = self.tenant(secret::account_of(key).ok_or_else(unauthorized)?).await?;
        let mut snapshot = tenant.latest();
        if snapshot.token(&digest).is_none() {
            // The token may have just been created through another node.
            snapshot = tenant.within(Duration::ZERO, Instant::now() + LOOKUP_TIMEOUT).await?;
        }
        let token = snapshot.token(&digest).ok_or_else(unauthorized)?.clone();
        if secret::is_publishable(key) {
            let user = UserProof { token, digest: Some(digest), session: None, limits: self.user_limits.clone() };
            return Ok(Caller::new(Proof::EndUser { tenant, user: Arc::new(user), guest: None }));
        }
        Ok(Caller::new(Proof::Token { tenant, digest, token }))
    }

    /// Authenticates an access token. It is valid only as long as the token under which the user signed in.
    async fn signed_in(&self, account: &str, credential: &str, digest: [u8; 32]) -> Result<Caller, Error> {
        if !secret::is_name(account) {
            return Err(unauthorized());
        }
        let tenant = self.tenant(account).await?;
        let session = self.sessions.find(&tenant, credential, digest).await?;
        let user = self.user_proof(&tenant, &session.user().token, Some(session)).await?;
        Ok(Caller::new(Proof::EndUser { tenant, user, guest: None }))
    }

    /// Fails with 401 unless the token with this id is valid.
    async fn user_proof(
        &self,
        tenant: &Arc<Tenant>,
        id: &str,
        session: Option<Arc<Session>>,
    ) -> Result<Arc<UserProof>, Error> {
        let (token, digest) = if id == ROOT {
            (Arc::new(IssuedToken { id: ROOT.into(), scopes: vec![scope::ANY.into()], ..IssuedToken::default() }), None)
        } else {
            let mut snapshot = tenant.latest();
            if snapshot.digest_of(id).is_none() {
                snapshot = tenant.within(Duration::ZERO, Instant::now() + LOOKUP_TIMEOUT).await?;
            }
            let digest = snapshot.digest_of(id).ok_or_else(unauthorized)?;
            (snapshot.token(&digest).ok_or_else(unauthorized)?.clone(), Some(digest))
        };
        Ok(Arc::new(UserProof { token, digest, session, limits: self.user_limits.clone() }))
    }

    /// Returns the caller for a call that the handler of an endpoint makes as its user.
    pub(crate) async fn guest_for(&self, user: &Arc<EndUser>, call: &GuestCall) -> Result<Caller, Error> {
        let mut caller = self.guest(call).await?;
        let Proof::Guest { tenant, guest } = caller.0 else { unreachable!("the caller is a guest") };
        let session = user.is_signed_in().then(|| self.sessions.of_user(&tenant, user));
        if let Some(session) = &session {
            session.confirm(&tenant).await?;
        }
        let proof = self.user_proof(&tenant, &user.token, session).await?;
        caller.0 = Proof::EndUser { tenant, user: proof, guest: Some(guest) };
        Ok(caller.with_address(user.ip.parse().ok()))
    }

    /// Checks a user's access token, and lets their call of a declared endpoint go on for as long as their session does.
    pub(crate) async fn outlast_access_token(&self, caller: &mut Caller) -> Result<(), Error> {
        if let Proof::EndUser { tenant, user, guest: None } = &mut caller.0
            && let Some(token) = &user.session
        {
            token.confirm(tenant).await?;
            let session = self.sessions.behind(tenant, token);
            Arc::make_mut(user).session = Some(session);
        }
        Ok(())
    }

    /// Returns an anonymous caller for a public route of `account`. Its calls count against that account's quotas.
    /// Fails with 401 if there is no such account. The links of a deleted account lead to the one that it was restored as.
    pub async fn visitor(&self, account: &str) -> Result<Caller, Error> {
        let mut tenant = self.tenant(installation::host(account)).await?;
        for _ in 0..SUCCESSORS_MAX {
            if !tenant.latest().account.deleted {
                break;
            }
            let request = ReadSuccessorRequest { account: tenant.name.to_string() };
            let successor = Box::pin(ask(&*tenant.inside, &request, Instant::now() + LOOKUP_TIMEOUT)).await?.successor;
            if successor.is_empty() {
                break;
            }
            tenant = self.tenant(&successor).await?;
        }
        let mut route = Route::default();
        if let Some((_, id)) = installation::split(account) {
            let installed = tenant.installation(id).await?.filter(|installed| !installed.is_removed);
            route = Route::of_visitor(installed.ok_or_else(unauthorized)?);
        }
        Ok(Caller::new(Proof::Anonymous { tenant }).with_route(route))
    }

    /// Returns the caller for a call that a function or app makes.
    pub(crate) async fn guest(&self, call: &GuestCall) -> Result<Caller, Error> {
        // A call does not name its step. While a step with `once` runs on this node, the exemption therefore covers all
        // of the account's steps here, and the functions that jobs call. A visitor can choose the depth, but not the
        // invoker.
        let is_called_by_job = call.depth > 1 && Invoker::split(&call.request_id).0 == Invoker::Trigger;
        let may_be_of_step = call.guest.starts_with("workflow:") || is_called_by_job;
        // tidy: service because a call carries only the label of its workflow, whose steps are jobs of `actor`
        let may_finish = may_be_of_step && self.once_effects.is_running(&call.account, "actor");
        let tenant = self.tenant(installation::host(&call.account)).await?;
        let (name, route) = match installation::split(&call.account) {
            None => (call.guest.clone(), Route::default()),
            Some((_, id)) => {
                let installed = tenant.installation(id).await?.ok_or_else(Route::removed)?;
                let name = format!("{}.{}", installed.name, call.guest);
                (name, if may_finish { Route::of_finishing_code(installed) } else { Route::of_code(installed)? })
            }
        };
        let guest = Arc::new(Guest {
            name,
            scopes: call.scopes.clone(),
            depth: call.depth,
            may_finish,
            visitor: call.visitor.clone(),
        });
        Ok(Caller::new(Proof::Guest { tenant, guest }).with_route(route))
    }

    /// Finds an installation by its name. If the cached one is missing or not `is_enough`, this reads the current one.
    pub async fn installation(
        &self,
        host: &str,
        name: &str,
        is_enough: impl Fn(&Installed) -> bool,
    ) -> Result<Option<Arc<Installed>>, Error> {
        let cached = self.installations_within(host, TRUSTED).await?;
        if let Some(installed) = cached.named(name).filter(|installed| is_enough(installed)) {
            return Ok(Some(installed.clone()));
        }
        Ok(self.installations(host).await?.named(name).cloned())
    }

    /// Returns what admits a call of this endpoint, if it concerns the workers of an installation.
    pub(crate) fn for_workers(&self, endpoint: &wire::Endpoint) -> Option<WorkerAccess> {
        is_about_workers(endpoint).then(|| WorkerAccess(self.tenants.clone()))
    }

    /// Returns the current installations of an account.
    pub async fn installations(&self, host: &str) -> Result<Arc<Installations>, Error> {
        self.installations_within(host, Duration::ZERO).await
    }

    async fn installations_within(&self, host: &str, age: Duration) -> Result<Arc<Installations>, Error> {
        if self.tenants.is_none() {
            return Ok(Arc::default());
        }
        self.tenant(host).await?.installations(age).await
    }

    /// Fails unless `account` is that of an installation which has `grant` and is not removed. Returns its name.
    pub async fn check_grant(&self, account: &str, grant: &str) -> Result<String, Error> {
        let installed = self.tenants.as_ref().ok_or_else(unauthorized)?.installation(account).await?;
        let installed = installed.filter(|installed| !installed.is_removed).ok_or_else(Route::removed)?;
        installed.need(grant).map(|()| installed.name.clone())
    }

    /// Counts the bytes that a call writes for a visitor, or refuses the call with 429. The size of an upload through a
    /// link is up to whoever has issued the link.
    pub(crate) fn count_written(&self, caller: &Caller, bytes: usize) -> Result<(), Error> {
        match caller.visitor().filter(|_| !matches!(caller.0, Proof::Anonymous { .. })) {
            Some(visitor) => self.user_limits.count_written(caller.host(), visitor, bytes, Instant::now()),
            None => Ok(()),
        }
    }

    /// Fails if the account has reached any of its storage quotas.
    pub(crate) async fn check_room(&self, account: &str) -> Result<(), Error> {
        let tenant = self.tenant(installation::host(account)).await?;
        let snapshot = tenant.within(TRUSTED, Instant::now() + LOOKUP_TIMEOUT).await?;
        if snapshot.account.quotas.iter().any(|quota| storage::is_full(&snapshot.account, quota)) {
            return Err(STORAGE_QUOTA.refuse("the account has reached a storage quota: delete some data"));
        }
        Ok(())
    }

    async fn tenant(&self, account: &str) -> Result<Arc<Tenant>, Error> {
        let tenants = self.tenants.as_ref().ok_or_else(unauthorized)?;
        tenants.find(account).await?.ok_or_else(unauthorized)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the account that the caller acts for, and whether it was admitted without a token.
    fn check(access: &Access, key: Option<&str>, from_loopback: bool) -> Result<(String, bool), Error> {
        let caller = futures::executor::block_on(access.check(key, from_loopback))?;
        Ok((caller.account().to_string(), caller.is_keyless()))
    }

    #[test]
    fn outside_dev_mode_only_the_exact_token_is_accepted() {
        let access = Access::with_token("cmn_secret", "local");
        assert_eq!(check(&access, Some("cmn_secret"), false).unwrap(), ("local".into(), false));
        for key in [None, Some(""), Some("cmn_secre"), Some("cmn_secret "), Some("other")] {
            let error = check(&access, key, true).unwrap_err();
            assert_eq!((error.code, error.id.as_str(), error.detail.as_str()), (401, "v1", "Unauthorized"), "{key:?}");
        }
    }

    #[test]
    fn dev_mode_accepts_a_missing_token_but_not_a_wrong_one() {
        let access = Access::dev("cmn_secret", "local");
        for key in [None, Some(""), Some("M3O_TOKEN")] {
            assert_eq!(check(&access, key, true).unwrap(), ("local".into(), true), "{key:?}");
            assert_eq!(check(&access, key, false).unwrap_err().code, 401, "{key:?} from another machine");
        }
        assert_eq!(check(&access, Some("cmn_secret"), false).unwrap(), ("local".into(), false));
        assert_eq!(check(&access, Some("cmn_wrong"), true).unwrap_err().code, 401);
    }
}
