//! An authenticated caller. A connection or stream outlives its authentication, so every call checks the token again.

use super::api::{Actor, IssuedToken, SUSPENDED};
use super::end_users::UserProof;
use super::end_users::sessions::{Session, SessionWatch};
use super::installations::Route;
use super::quota::{Share, charged_as};
use super::refusals::{unauthorized, unverified};
use super::tenant::{Growth, Snapshot, Tenant};
use super::trust::{LOOKUP_TIMEOUT, TRUSTED, TRUSTED_STALE};
use super::{pause, scope};
use actors::call::Call;
use sdk::EndUser;
use sdk::screen::Sender;
use std::borrow::Cow;
use std::net::IpAddr;
use std::sync::{Arc, LazyLock};
use std::time::Instant;
use wire::endpoint::property::Property;
use wire::{Endpoint, Error, Kind};

/// The id of the cluster token.
pub(super) const ROOT: &str = "root";

/// An authenticated caller. It is cheap to clone.
#[derive(Clone)]
pub struct Caller(pub(super) Proof, Client, Route, Option<Arc<Sender>>);

/// Where a call comes from. It grants nothing.
#[derive(Clone, Copy, Default)]
struct Client {
    address: Option<IpAddr>,
    tool: Option<&'static str>,
}

#[derive(Clone)]
pub(super) enum Proof {
    /// A caller with the cluster token, or without a token in dev mode. It is authenticated without reading any stored
    /// account, so that operators can access an unhealthy cluster.
    Root {
        account: Arc<str>,
        keyless: bool,
    },
    Token {
        tenant: Arc<Tenant>,
        digest: [u8; 32],
        token: Arc<IssuedToken>,
    },
    /// An anonymous caller on a public route of this account. The route determines the endpoint.
    Anonymous {
        tenant: Arc<Tenant>,
    },
    /// A function or app of this account.
    Guest {
        tenant: Arc<Tenant>,
        guest: Arc<Guest>,
    },
    /// Somebody with a publishable token or a user's access token of this account.
    EndUser {
        tenant: Arc<Tenant>,
        user: Arc<UserProof>,
        /// The code that makes the call through `asUser`. Its scopes and quotas apply in place of the user's.
        guest: Option<Arc<Guest>>,
    },
}

/// The identity of a guest, which is a deployed function or app, when it calls the cluster's endpoints.
pub(super) struct Guest {
    /// Its name in the audit log.
    pub name: String,
    pub scopes: Vec<String>,
    pub depth: u32,
    /// Whether the call is admitted although the account is paused, so that a step that runs only once can finish.
    pub may_finish: bool,
    /// The visitor for whom the code runs.
    pub visitor: Option<Arc<str>>,
}

impl Caller {
    pub(super) fn new(proof: Proof) -> Caller {
        Caller(proof, Client::default(), Route::default(), None)
    }

    pub(crate) fn with_address(self, address: Option<IpAddr>) -> Caller {
        Caller(self.0, Client { address, ..self.1 }, self.2, self.3)
    }

    /// Names the tool that makes the calls for its own work. End users cannot hide their calls that way.
    pub(crate) fn with_tool(mut self, tool: Option<&'static str>) -> Caller {
        self.1.tool = tool.filter(|_| !self.is_end_user());
        self
    }

    pub(crate) fn tool(&self) -> Option<&'static str> {
        self.1.tool
    }

    /// Returns the same caller, with the same quotas, for a call that takes `route`.
    pub fn with_route(self, route: Route) -> Caller {
        Caller(self.0, self.1, route, self.3)
    }

    /// Returns the same caller, for a call that a page or code of this release makes.
    pub(crate) fn with_sender(self, sender: Sender) -> Caller {
        Caller(self.0, self.1, self.2, (sender != Sender::default()).then(|| Arc::new(sender)))
    }

    pub(crate) fn sender(&self) -> &Sender {
        static UNKNOWN: Sender = Sender { release: None };
        self.3.as_deref().unwrap_or(&UNKNOWN)
    }

    pub fn route(&self) -> &Route {
        &self.2
    }

    /// Returns the client's address, for logs and the audit log. It grants nothing.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.1.address
    }

    /// Returns the account whose rows the caller's calls read and write.
    pub fn account(&self) -> &Arc<str> {
        self.2.account().unwrap_or_else(|| self.host())
    }

    /// Returns the real account, which differs from [`Caller::account`] in a call to an installation.
    pub fn host(&self) -> &Arc<str> {
        match &self.0 {
            Proof::Root { account, .. } => account,
            Proof::Token { tenant, .. }
            | Proof::Anonymous { tenant }
            | Proof::Guest { tenant, .. }
            | Proof::EndUser { tenant, .. } => &tenant.name,
        }
    }

    /// Returns whether dev mode admitted the caller without a token. The listener must then check its origin (P21).
    pub fn is_keyless(&self) -> bool {
        matches!(self.0, Proof::Root { keyless: true, .. })
    }

    /// Returns the id of the caller's token, if that token is in the registry.
    pub fn token_id(&self) -> Option<&str> {
        match &self.0 {
            Proof::Token { token, .. } => Some(&token.id),
            Proof::EndUser { user, .. } if user.digest.is_some() => Some(&user.token.id),
            _ => None,
        }
    }

    /// Returns whether the caller has a publishable token or an access token.
    pub(crate) fn is_end_user(&self) -> bool {
        matches!(self.0, Proof::EndUser { .. })
    }

    /// Returns whether an end user has chosen the call's request id. Code derives its ids from one that is already
    /// separate for each user.
    pub(crate) fn has_id_of_end_user(&self) -> bool {
        self.is_end_user() && !self.is_guest()
    }

    /// Returns the caller's identity in the form that is passed to a service's functions for end users.
    pub(crate) fn end_user(&self) -> Arc<EndUser> {
        match &self.0 {
            Proof::EndUser { user, .. } => user.user(),
            Proof::Root { .. } => Arc::new(EndUser::default().token(ROOT.into()).is_server(true)),
            Proof::Token { token, .. } => Arc::new(EndUser::default().token(token.id.clone()).is_server(true)),
            Proof::Guest { .. } => Arc::new(EndUser::default().is_server(true)),
            Proof::Anonymous { .. } => Arc::default(),
        }
    }

    /// Works like [`Caller::end_user`], and adds the IP address that rate limits count by.
    pub(crate) fn end_user_with_ip(&self) -> EndUser {
        let user = Arc::unwrap_or_clone(self.end_user());
        match self.address() {
            Some(address) => user.ip(address.to_string()),
            None => user,
        }
    }

    /// Returns whether a user or an anonymous visitor has caused the call, also through deployed code.
    pub(crate) fn is_for_visitor(&self) -> bool {
        match &self.0 {
            Proof::Root { .. } | Proof::Token { .. } => false,
            Proof::Guest { guest, .. } => guest.visitor.is_some(),
            Proof::Anonymous { .. } | Proof::EndUser { .. } => true,
        }
    }

    /// Names that user, or the network of a visitor who is not signed in.
    pub(crate) fn visitor(&self) -> Option<Arc<str>> {
        if !self.is_for_visitor() {
            return None;
        }
        if let Some(visitor) = self.guest().and_then(|guest| guest.visitor.clone()) {
            return Some(visitor);
        }
        let name = match self.session() {
            Some(session) => format!("user {}", session.user().id),
            None => format!("network {:?}", self.address().map(guest::limit::network)),
        };
        Some(name.into())
    }

    /// Returns the nesting depth of this caller's calls, which is the number of function invocations that are waiting
    /// for them.
    pub(super) fn depth(&self) -> u32 {
        self.guest().map_or(0, |guest| guest.depth)
    }

    /// Returns the caller's identity as the registry and its audit log record it.
    pub fn actor(&self) -> Actor {
        let (token, scopes, expires) = match &self.0 {
            Proof::Root { .. } => (ROOT, vec![scope::ADMIN.into()], None),
            Proof::Token { token, .. } => (token.id.as_str(), token.scopes.clone(), token.expires),
            Proof::Anonymous { .. } => ("public", Vec::new(), None),
            Proof::Guest { guest, .. } | Proof::EndUser { guest: Some(guest), .. } => {
                (guest.name.as_str(), guest.scopes.clone(), None)
            }
            Proof::EndUser { user, .. } => (user.token.id.as_str(), user.scopes().into_owned(), user.token.expires),
        };
        Actor { account: self.host().to_string(), token: token.into(), scopes, expires }
    }

    /// Returns the caller's token as [`Caller::actor`] names it, and the user who is signed in, if any.
    pub(crate) fn names(&self) -> (&str, Option<Arc<EndUser>>) {
        let token = match &self.0 {
            Proof::Root { .. } => ROOT,
            Proof::Token { token, .. } => &token.id,
            Proof::Anonymous { .. } => "public",
            Proof::Guest { guest, .. } | Proof::EndUser { guest: Some(guest), .. } => &guest.name,
            Proof::EndUser { user, .. } => &user.token.id,
        };
        (token, self.session().map(Session::user))
    }

    /// Returns whether the caller is deployed code.
    pub(crate) fn is_guest(&self) -> bool {
        self.guest().is_some()
    }

    fn guest(&self) -> Option<&Guest> {
        match &self.0 {
            Proof::Guest { guest, .. } | Proof::EndUser { guest: Some(guest), .. } => Some(guest),
            _ => None,
        }
    }

    /// Fails with 403 unless the caller's scopes allow the endpoint.
    pub fn may(&self, endpoint: &Endpoint) -> Result<(), Error> {
        if self.is_end_user() && self.2.opened().is_some() {
            return Err(sdk::end_user::closed(endpoint).at("v1.blocked"));
        }
        self.2.allow(&self.scopes(), endpoint)
    }

    /// Returns the scopes that the caller's calls are checked against.
    pub fn scopes(&self) -> Cow<'_, [String]> {
        static OF_ROOT: LazyLock<[String; 1]> = LazyLock::new(|| [scope::ADMIN.into()]);
        static OF_VISITORS: LazyLock<[String; 1]> = LazyLock::new(|| [scope::ANY.into()]);
        Cow::Borrowed(match &self.0 {
            Proof::Root { .. } => OF_ROOT.as_slice(),
            Proof::Token { token, .. } => token.scopes.as_slice(),
            Proof::Anonymous { .. } => OF_VISITORS.as_slice(),
            Proof::Guest { guest, .. } | Proof::EndUser { guest: Some(guest), .. } => guest.scopes.as_slice(),
            Proof::EndUser { user, .. } => return user.scopes(),
        })
    }

    /// Fails unless the caller has the `admin` scope. It is for operator requests that are not endpoint calls.
    pub fn need_admin(&self) -> Result<(), Error> {
        self.check_now().and_then(|()| scope::need(&self.actor().scopes, scope::ADMIN))
    }

    /// Checks that the caller is still authenticated, using only cached data so that it never waits.
    pub fn check_now(&self) -> Result<(), Error> {
        let Some(snapshot) = self.tenant().map(|tenant| tenant.latest()) else { return Ok(()) };
        let is_trusted = snapshot.asked.elapsed() <= TRUSTED && self.session().is_none_or(Session::is_trusted);
        if is_trusted { self.check(&snapshot) } else { Err(unverified()) }
    }

    /// Admits a call, waiting until the account's quotas allow it. The cluster token is subject only to the node's
    /// limits. `runs_as` is the kind of the function that will run. It can differ from the endpoint's kind, because a
    /// separate function serves end users.
    pub(crate) async fn admit(&self, call: &Call, runs_as: Kind) -> Result<Option<Share>, Error> {
        let Some(tenant) = self.tenant() else { return Ok(None) };
        let mut share = self.take_share(tenant, call).await?;
        share.take_turn(runs_as, call.deadline).await;
        // Check the token again, because the call may have waited a long time for admission.
        self.check(&tenant.latest()).map(|()| Some(share))
    }

    async fn take_share(&self, tenant: &Arc<Tenant>, call: &Call) -> Result<Share, Error> {
        let mut open = None;
        // An endpoint counts as one call, however many its code makes. It gives nobody more tries at a password.
        if let Proof::EndUser { user, guest, .. } = &self.0
            && (guest.is_none() || call.endpoint.has(Property::SignsIn) && !call.endpoint.reads)
        {
            open = Some(user.limits.admit(
                &tenant.name,
                (&user.user().id, self.address()),
                &call.endpoint,
                Instant::now(),
            )?);
        }
        if let Some(session) = self.session() {
            session.confirm(tenant).await?;
        }
        let is_metrics = (call.endpoint.service, call.endpoint.name) == (actors::system::SERVICE, "Metrics");
        let stale_ok = call.stale_ok && (is_metrics || matches!(call.endpoint.kind, Kind::Query | Kind::Gather));
        let mut snapshot = tenant.within(if stale_ok { TRUSTED_STALE } else { TRUSTED }, call.deadline).await?;
        self.check(&snapshot)?;
        let endpoint = charged_as(call)?;
        let mut growth = None;
        if !endpoint.reads && !endpoint.frees && snapshot.account.quotas.iter().any(|quota| quota.bytes > 0) {
            growth = Some(Box::pin(Growth::admit(tenant, call.body.len(), call.deadline)).await?);
            snapshot = tenant.latest();
        }
        let quotas = match self.0 {
            // Calls that wait for a worker may have used up the quotas of tokens.
            Proof::Token { .. } if self.2.code().is_some() => &tenant.guests,
            Proof::Token { .. } => &tenant.own,
            Proof::Guest { .. } | Proof::EndUser { guest: Some(_), .. } => &tenant.guests,
            Proof::EndUser { .. } => &tenant.end_users,
            Proof::Root { .. } | Proof::Anonymous { .. } => &tenant.visitors,
        };
        let lifted = self.may_finish().then(|| Box::new(pause::for_finishing_step(&snapshot.account)));
        let account = lifted.as_deref().unwrap_or(&snapshot.account);
        let mut share = Share::take(tenant, quotas, account, &endpoint, call.deadline).await?;
        (share.of_end_user, share.growth) = (open, growth);
        Ok(share)
    }

    /// Checks that the caller is still authenticated, and returns when the next check is due. `None` means never.
    pub(crate) async fn confirm(&self) -> Result<Option<Instant>, Error> {
        let Some(tenant) = self.tenant() else { return Ok(None) };
        let snapshot = tenant.within(TRUSTED, Instant::now() + LOOKUP_TIMEOUT).await?;
        self.check(&snapshot)?;
        let until = snapshot.asked + TRUSTED;
        match self.session() {
            Some(session) => Ok(Some(until.min(session.confirm(tenant).await?))),
            None => Ok(Some(until)),
        }
    }

    /// Works like [`Caller::confirm`] for a stream, which repeats the check for as long as it is open.
    pub(crate) async fn confirm_stream(&self, watch: &mut SessionWatch) -> Result<Option<Instant>, Error> {
        if let (Some(session), Some(tenant)) = (self.session(), self.tenant()) {
            session.extend(tenant, watch).await?;
        }
        self.confirm().await
    }

    fn may_finish(&self) -> bool {
        matches!(&self.0, Proof::Guest { guest, .. } if guest.may_finish)
    }

    fn session(&self) -> Option<&Session> {
        if let Proof::EndUser { user, .. } = &self.0 { user.session.as_deref() } else { None }
    }

    pub(super) fn tenant(&self) -> Option<&Arc<Tenant>> {
        match &self.0 {
            Proof::Root { .. } => None,
            Proof::Token { tenant, .. }
            | Proof::Anonymous { tenant }
            | Proof::Guest { tenant, .. }
            | Proof::EndUser { tenant, .. } => Some(tenant),
        }
    }

    fn check(&self, snapshot: &Snapshot) -> Result<(), Error> {
        let digest = match &self.0 {
            Proof::Token { digest, .. } => Some(digest),
            Proof::EndUser { user, .. } => user.digest.as_ref(),
            _ => None,
        };
        if digest.is_some_and(|digest| snapshot.token(digest).is_none()) {
            return Err(unauthorized());
        }
        match (snapshot.account.suspended && !self.may_finish()) || snapshot.account.deleted {
            true => Err(SUSPENDED.refuse("Request blocked. The account is suspended").at("v1.blocked")),
            false => Ok(()),
        }
    }
}
