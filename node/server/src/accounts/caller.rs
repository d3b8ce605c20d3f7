//! An authenticated caller. A connection or stream outlives its authentication, so every call checks the token again.

use super::api::{Actor, SUSPENDED, Token};
use super::guest::Guest;
use super::quota::Share;
use super::tenant::{LOOKUP_TIMEOUT, Snapshot, TRUSTED, TRUSTED_STALE, Tenant, unverified};
use super::{interceptor, scope};
use actors::call::Call;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;
use wire::error::reasons;
use wire::unknown::Strictness;
use wire::{Endpoint, Error, Kind};

/// Cheap to clone.
#[derive(Clone)]
pub struct Caller(pub(super) Proof, Option<IpAddr>);

#[derive(Clone)]
pub(super) enum Proof {
    /// The cluster's own token, or none in dev mode. It needs no row, so that operators get into a cluster that is ill.
    Root {
        account: Arc<str>,
        keyless: bool,
    },
    Token {
        tenant: Arc<Tenant>,
        digest: [u8; 32],
        token: Arc<Token>,
    },
    /// Anybody, on a public route of this account: the route chooses the endpoint.
    Anonymous {
        tenant: Arc<Tenant>,
    },
    /// A function or app of this account.
    Guest {
        tenant: Arc<Tenant>,
        guest: Arc<Guest>,
    },
}

pub(super) fn unauthorized() -> Error {
    reasons::UNAUTHORIZED.refuse("Unauthorized").at("v1")
}

impl Caller {
    pub(super) fn new(proof: Proof) -> Caller {
        Caller(proof, None)
    }

    pub(crate) fn with_address(self, address: Option<IpAddr>) -> Caller {
        Caller(self.0, address)
    }

    /// Returns the client's address, for logs and the audit log. It grants nothing.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.1
    }

    /// Whose rows its calls are about.
    pub fn account(&self) -> &Arc<str> {
        match &self.0 {
            Proof::Root { account, .. } => account,
            Proof::Token { tenant, .. } | Proof::Anonymous { tenant } | Proof::Guest { tenant, .. } => &tenant.name,
        }
    }

    /// Returns whether dev mode admitted the caller without a token. The listener must then check its origin (P21).
    pub fn is_keyless(&self) -> bool {
        matches!(self.0, Proof::Root { keyless: true, .. })
    }

    /// Of a token of the registry.
    pub fn token_id(&self) -> Option<&str> {
        if let Proof::Token { token, .. } = &self.0 { Some(&token.id) } else { None }
    }

    /// Returns how many functions are waiting for this caller's call.
    pub(super) fn depth(&self) -> u32 {
        if let Proof::Guest { guest, .. } = &self.0 { guest.depth } else { 0 }
    }

    /// Returns whether the caller's token was created in strict mode.
    pub(crate) fn strictness(&self) -> Strictness {
        match &self.0 {
            Proof::Token { tenant, token, .. } if tenant.latest().is_strict(&token.id) => Strictness::Strict,
            _ => Strictness::Lenient,
        }
    }

    /// As the registry and its audit log name it.
    pub fn actor(&self) -> Actor {
        let (token, scopes, expires) = match &self.0 {
            Proof::Root { .. } => ("root", vec![scope::ADMIN.into()], None),
            Proof::Token { token, .. } => (token.id.as_str(), token.scopes.clone(), token.expires),
            Proof::Anonymous { .. } => ("public", Vec::new(), None),
            Proof::Guest { guest, .. } => (guest.name.as_str(), guest.scopes.clone(), None),
        };
        Actor { account: self.account().to_string(), token: token.into(), scopes, expires }
    }

    /// 403 unless its scopes allow the endpoint.
    pub fn may(&self, endpoint: &Endpoint) -> Result<(), Error> {
        match &self.0 {
            Proof::Root { .. } => Ok(()),
            Proof::Token { token, .. } => scope::allow(&token.scopes, endpoint),
            Proof::Anonymous { .. } => scope::allow(&["*".into()], endpoint),
            Proof::Guest { guest, .. } => scope::allow(&guest.scopes, endpoint),
        }
    }

    /// For what operators ask outside of endpoints.
    pub fn need_admin(&self) -> Result<(), Error> {
        self.check_now().and_then(|()| scope::need(&self.actor().scopes, scope::ADMIN))
    }

    /// It is still let in, as far as can be said without waiting.
    pub fn check_now(&self) -> Result<(), Error> {
        let Some(snapshot) = self.tenant().map(|tenant| tenant.latest()) else { return Ok(()) };
        if snapshot.asked.elapsed() > TRUSTED { Err(unverified()) } else { self.check(&snapshot) }
    }

    /// Lets a call in, once it is its turn. The cluster's own token has no limits but the node's.
    pub(crate) async fn admit(&self, call: &Call) -> Result<Option<Share>, Error> {
        let Some(tenant) = self.tenant() else { return Ok(None) };
        // Boxed: its timers would be copied with every future around it.
        Box::pin(self.admit_of(tenant, call)).await
    }

    async fn admit_of(&self, tenant: &Arc<Tenant>, call: &Call) -> Result<Option<Share>, Error> {
        let is_metrics = (call.endpoint.service, call.endpoint.name) == (actors::system::SERVICE, "Metrics");
        let stale_ok = call.stale_ok && (is_metrics || matches!(call.endpoint.kind, Kind::Query | Kind::Gather));
        let snapshot = tenant.within(if stale_ok { TRUSTED_STALE } else { TRUSTED }, call.deadline).await?;
        self.check(&snapshot)?;
        let quotas = match self.0 {
            Proof::Token { .. } => &tenant.own,
            Proof::Guest { .. } => &tenant.guests,
            Proof::Root { .. } | Proof::Anonymous { .. } => &tenant.visitors,
        };
        let endpoint = interceptor::charged_as(call)?;
        let share = Share::take(tenant, quotas, &snapshot.account, &endpoint, call.deadline).await?;
        // Its turn may have been long in coming.
        self.check(&tenant.latest()).map(|()| Some(share))
    }

    /// It is still let in, and until when that needs no other look; `None` = for ever.
    pub(crate) async fn confirm(&self) -> Result<Option<Instant>, Error> {
        let Some(tenant) = self.tenant() else { return Ok(None) };
        let snapshot = tenant.within(TRUSTED, Instant::now() + LOOKUP_TIMEOUT).await?;
        self.check(&snapshot).map(|()| Some(snapshot.asked + TRUSTED))
    }

    fn tenant(&self) -> Option<&Arc<Tenant>> {
        match &self.0 {
            Proof::Root { .. } => None,
            Proof::Token { tenant, .. } | Proof::Anonymous { tenant } | Proof::Guest { tenant, .. } => Some(tenant),
        }
    }

    fn check(&self, snapshot: &Snapshot) -> Result<(), Error> {
        if matches!(&self.0, Proof::Token { digest, .. } if snapshot.token(digest).is_none()) {
            return Err(unauthorized());
        }
        match snapshot.account.suspended || snapshot.account.deleted {
            true => Err(SUSPENDED.refuse("Request blocked. The account is suspended").at("v1.blocked")),
            false => Ok(()),
        }
    }
}
