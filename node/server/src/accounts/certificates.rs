//! The rows that hold the cluster's certificates and ACME orders, and the endpoints of the registry with which nodes
//! use them. No client can reach these endpoints. Private keys are encrypted.
//!
//! An *order* lasts until the authority has issued or refused a certificate. An *attempt* is one node's work on it. A
//! new attempt continues the stored order and fences the previous attempt, so a node failure causes no second order.

use crate::released_text;
use sdk::prelude::*;
use std::time::Duration;

// `frees` lets a command run on a full disk, where a certificate must still be renewed.
endpoints! { account:
    Query ListCertificates(ListCertificatesRequest) -> ListCertificatesResponse, key(entity, "the certificates");
    sensitive Query ReadCertificate(ReadCertificateRequest) -> KeyedChain, key(entity, "the certificates");
    Query ReadChallenge(ReadChallengeRequest) -> Challenge, key(entity, "the certificates");
    sensitive frees Command BeginAttempt(BeginAttemptRequest) -> BeginAttemptResponse, key(entity, "the certificates");
    frees Command SaveOrder(SaveOrderRequest) -> Saved, key(entity, "the certificates");
    frees Command EndAttempt(EndAttemptRequest) -> Saved, key(entity, "the certificates");
}

/// Returns the key of the entity that holds the certificates. No account can have this name.
fn entity<R>(_: &R) -> String {
    "_certificates".into()
}

/// The attempt to get a certificate was replaced by a later attempt.
pub const SUPERSEDED: Reason = Reason::conflict("superseded");

/// The certificates by host name. A row is kept after its domain is removed, so that adding the domain again does not
/// order a new certificate.
static CERTIFICATES: Table<String, Stored> = Table::new("certificates").expiring();
/// The number of orders in each [`Budget`]. A row expires at the end of its period.
static SPENT: Table<String, u64> = Table::new("certificate_orders").expiring();
static ACCOUNT_KEY: Row<Bytes> = Row::new("acme_account_key");
/// A random number that is replaced whenever a [`Summary`] changes.
static REVISION: Row<u64> = Row::new("certificates_revision");

const PAGE: usize = 200;
const HOUR: Duration = Duration::from_hours(1);
const DAY: Duration = Duration::from_hours(24);
/// The seconds to wait after consecutive failures. Let's Encrypt allows five failed validations of a name in an hour.
const WAITS_S: [u64; 7] = [10, 60, 300, 1200, 3600, 3 * 3600, 6 * 3600];
/// The longest `Retry-After` that is followed, so that one odd reply cannot stop renewals for weeks.
const RETRY_AFTER_MAX: Duration = Duration::from_hours(48);
/// Let's Encrypt advises renewing a certificate with a shorter life than this after half of it.
const SHORT_LIFE: Duration = Duration::from_hours(240);
/// The limit on new orders of all accounts together. Let's Encrypt allows 300 orders in three hours. The remaining 100
/// are left for renewals and for the cluster's own host names.
const ALL_ACCOUNTS: (u64, Duration) = (200, Duration::from_hours(3));
/// The label under which the ACME account's key is encrypted. A certificate's key uses its host name as the label.
const ACCOUNT_LABEL: &str = "acme account";

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    summary: Summary,
    chain: String,
    /// The encrypted key of `chain`.
    key: Bytes,
    order: Option<Order>,
    attempt: u64,
    failures: u32,
}

#[derive(Default, Serialize, Deserialize)]
struct Order {
    /// Whether the order is for one of the cluster's own host names, and not for an account's domain.
    is_own: bool,
    /// The encrypted key of the new certificate.
    key: Bytes,
    url: String,
    key_authorization: String,
}

/// A limit on the orders in a period.
struct Budget {
    key: String,
    limit: u64,
    period: Duration,
    exceeded: &'static str,
}

api_types! {
    /// What every node knows of a host name's certificate.
    pub struct Summary {
        pub name: String,
        /// A random number that identifies the certificate, or 0 if there is none.
        pub id: u64,
        /// The directory URL of the authority that issued it.
        pub issuer: String,
        pub expires: Time,
        pub renew_at: Time,
        /// The ACME directory URL that the last attempt used. `tried` is when that attempt began.
        pub authority: String,
        pub tried: Time,
        pub retry_at: Time,
        /// Why the last attempt failed, if it did.
        pub error: String,
    }

    /// Reads a page of certificate summaries.
    pub struct ListCertificatesRequest {
        /// The revision that the node has. If it is the current one, the page is empty.
        pub revision: Option<u64>,
        /// The last name of the previous page.
        pub after: String,
    }

    /// Summaries in the order of their names.
    pub struct ListCertificatesResponse {
        pub revision: u64,
        pub summaries: Vec<Summary>,
    }

    /// Reads a certificate with its key.
    pub struct ReadCertificateRequest {
        pub name: String,
    }

    /// A certificate chain in PEM, and its key in PKCS #8. Both are empty if there is no certificate.
    pub struct KeyedChain {
        pub chain: String,
        pub key: Bytes,
    }

    /// Reads the answer to the ACME challenge of a host name's current order.
    pub struct ReadChallengeRequest {
        pub name: String,
    }

    /// The answer to an HTTP challenge, which is its token, a dot and a digest. It is empty if there is none.
    pub struct Challenge {
        pub key_authorization: String,
    }

    /// Begins an attempt to get a certificate for a host name, if an attempt is due.
    pub struct BeginAttemptRequest {
        pub name: String,
        /// The account that has the domain. It is empty for the cluster's own names, whose orders are not limited.
        pub account: String,
        /// When that account last proved that it controls the domain.
        pub verified: Time,
        pub orders_per_day: u64,
        /// The directory URL of the authority.
        pub authority: String,
        /// New private keys for the ACME account and for the certificate. Each is used only if none is stored yet.
        pub account_key: Bytes,
        pub key: Bytes,
    }

    /// The attempt, if one has begun.
    pub struct BeginAttemptResponse {
        pub attempt: Option<Attempt>,
    }

    /// What a node needs to work on an order.
    pub struct Attempt {
        pub id: u64,
        pub account_key: Bytes,
        pub key: Bytes,
        /// The order's URL, if the authority has it already.
        pub url: String,
    }

    /// Stores an order's URL and its challenge.
    pub struct SaveOrderRequest {
        pub name: String,
        pub attempt: u64,
        pub url: String,
        pub key_authorization: String,
    }

    /// Ends an attempt with a certificate or an error.
    pub struct EndAttemptRequest {
        pub name: String,
        pub attempt: u64,
        pub chain: String,
        pub not_before: Time,
        pub not_after: Time,
        pub error: String,
        /// Whether the next attempt continues the order, because the authority has not refused it.
        pub keeps_order: bool,
        /// How long the authority has asked the cluster to wait.
        pub retry_after_s: u64,
    }

    /// The change is stored.
    pub struct Saved {}
}

impl Summary {
    /// Returns whether an attempt should begin. The wait after a failure ends early if the authority has changed, or if
    /// the domain has been verified again and the failure was not a rate limit.
    pub fn is_due(&self, now: Time, authority: &str, verified: Time) -> bool {
        let is_needed = self.issuer != authority || now >= self.renew_at;
        let is_corrected = verified > self.tried && !self.is_rate_limited();
        is_needed && (now >= self.retry_at || self.authority != authority || is_corrected)
    }

    /// Returns whether the last attempt failed because of the authority's rate limits.
    pub fn is_rate_limited(&self) -> bool {
        released_text::is_rate_limit(&self.error)
    }
}

/// Adds the rows and endpoints to the registry.
pub fn declare(registry: Service) -> Service {
    let registry = registry.table(&CERTIFICATES).table(&SPENT).row(&ACCOUNT_KEY).row(&REVISION);
    registry.query(list).query(read).query(challenge).command(begin).command(save).command(end)
}

fn list(view: &View, req: ListCertificatesRequest) -> Result<ListCertificatesResponse> {
    let revision = view.get_or_default(&REVISION)?;
    let page =
        if req.revision == Some(revision) { vec![] } else { view.scan(&CERTIFICATES).after(&req.after).take(PAGE)? };
    Ok(ListCertificatesResponse { revision, summaries: page.into_iter().map(|(_, stored)| stored.summary).collect() })
}

fn read(view: &View, req: ReadCertificateRequest) -> Result<KeyedChain> {
    match view.get_at(&CERTIFICATES, &req.name)?.filter(|stored| stored.summary.id != 0) {
        Some(Stored { chain, key, .. }) => Ok(KeyedChain { chain, key: Bytes(view.open(&req.name, &key)?) }),
        None => Ok(KeyedChain::default()),
    }
}

fn challenge(view: &View, req: ReadChallengeRequest) -> Result<Challenge> {
    let order = view.get_at(&CERTIFICATES, &req.name)?.and_then(|stored| stored.order);
    Ok(Challenge { key_authorization: order.unwrap_or_default().key_authorization })
}

fn begin(tx: &mut Tx, req: BeginAttemptRequest) -> Result<BeginAttemptResponse> {
    let (mut stored, now) = (tx.get_at(&CERTIFICATES, &req.name)?.unwrap_or_default(), tx.now());
    if !stored.summary.is_due(now, &req.authority, req.verified) {
        return Ok(BeginAttemptResponse::default());
    }
    if stored.summary.authority != req.authority {
        (stored.order, stored.failures) = (None, 0);
    }
    stored.summary = stored.summary.name(req.name.clone()).authority(req.authority.clone()).tried(now).retry_at(now);
    let is_renewal = stored.summary.issuer == req.authority && stored.failures == 0;
    if stored.order.is_none()
        && let Some((why, until)) = spend(tx, &budgets(&req, is_renewal))?
    {
        stored.summary = stored.summary.error(why.into()).retry_at(until);
        return write(tx, &stored).map(|_| BeginAttemptResponse::default());
    }
    if tx.get(&ACCOUNT_KEY)?.is_none() {
        let sealed = tx.seal(ACCOUNT_LABEL, &req.account_key.0);
        tx.put(&ACCOUNT_KEY, &sealed)?;
    }
    stored.attempt = tx.random();
    let order = stored.order.get_or_insert_with(|| Order {
        is_own: req.account.is_empty(),
        key: tx.seal(&req.name, &req.key.0),
        ..Order::default()
    });
    let attempt = Attempt {
        id: stored.attempt,
        account_key: Bytes(tx.open(ACCOUNT_LABEL, &tx.get_or_default(&ACCOUNT_KEY)?)?),
        key: Bytes(tx.open(&req.name, &order.key)?),
        url: order.url.clone(),
    };
    tx.keep_reply_until(now.plus(HOUR));
    write(tx, &stored).map(|_| BeginAttemptResponse { attempt: Some(attempt) })
}

/// Returns the budgets that a new order counts against. Renewals have a separate budget, so that failing orders for new
/// certificates cannot block them.
fn budgets(req: &BeginAttemptRequest, is_renewal: bool) -> Vec<Budget> {
    let exceeded = "the account has reached its daily limit of certificate orders (tls.orders_per_day)";
    let own = |kind: &str| Budget {
        key: format!("{kind} {}", req.account),
        limit: req.orders_per_day,
        period: DAY,
        exceeded,
    };
    let (limit, period) = ALL_ACCOUNTS;
    let all =
        Budget { key: "all".into(), limit, period, exceeded: "the cluster has ordered too many certificates lately" };
    match is_renewal {
        _ if req.account.is_empty() => vec![],
        true => vec![own("renewals")],
        false => vec![own("orders"), all],
    }
}

/// Counts one order in every budget. If any budget is used up, nothing is counted, and the function returns that
/// budget's error message and the end of its period.
fn spend(tx: &mut Tx, budgets: &[Budget]) -> Result<Option<(&'static str, Time)>> {
    let mut counts = vec![];
    for Budget { key, limit, period, exceeded } in budgets {
        let (spent, ends) = (tx.get_at(&SPENT, key)?.unwrap_or(0), tx.due_at(&SPENT, key)?);
        let ends = ends.unwrap_or_else(|| tx.now().plus(*period));
        if spent >= *limit {
            return Ok(Some((exceeded, ends)));
        }
        counts.push((key, spent + 1, ends));
    }
    counts.into_iter().try_for_each(|(key, spent, ends)| tx.put_at_until(&SPENT, key, &spent, ends)).map(|()| None)
}

fn save(tx: &mut Tx, req: SaveOrderRequest) -> Result<Saved> {
    let (stored, order) = current(tx, &req.name, req.attempt)?;
    write(
        tx,
        &Stored { order: Some(Order { url: req.url, key_authorization: req.key_authorization, ..order }), ..stored },
    )
}

fn end(tx: &mut Tx, req: EndAttemptRequest) -> Result<Saved> {
    let ((stored, order), now) = (current(tx, &req.name, req.attempt)?, tx.now());
    let summary = stored.summary.error(req.error);
    if req.chain.is_empty() {
        let wait = Duration::from_secs(WAITS_S[(stored.failures as usize).min(WAITS_S.len() - 1)]);
        // An account can end the wait by adding its domain again. An operator cannot do that for the cluster's own host
        // names, so their wait is capped.
        let wait = if order.is_own { wait.min(HOUR) } else { wait };
        let wait = wait.max(Duration::from_secs(req.retry_after_s).min(RETRY_AFTER_MAX));
        let (summary, order) = (summary.retry_at(now.plus(wait)), req.keeps_order.then_some(order));
        return write(tx, &Stored { summary, order, attempt: 0, failures: stored.failures + 1, ..stored });
    }
    let life = req.not_before.until(req.not_after);
    let age = if life < SHORT_LIFE { life / 2 } else { life / 3 * 2 };
    // The lower bound prevents constant renewals if the cluster's clock is ahead.
    let renew_at = req.not_before.plus(age).max(now.plus((life / 3).min(DAY)));
    let issuer = summary.authority.clone();
    let summary = summary.id(tx.random().max(1)).issuer(issuer).expires(req.not_after).renew_at(renew_at);
    write(tx, &Stored { summary, chain: req.chain, key: order.key, ..Stored::default() })
}

/// Returns a name's row and its order, unless the attempt has been superseded.
fn current(tx: &Tx, name: &String, attempt: u64) -> Result<(Stored, Order)> {
    let stored = tx.get_at(&CERTIFICATES, name)?.filter(|stored| stored.attempt == attempt);
    let found = stored.and_then(|mut stored| stored.order.take().map(|order| (stored, order)));
    found.ok_or_else(|| SUPERSEDED.because("another node has taken over the order"))
}

fn write(tx: &mut Tx, stored: &Stored) -> Result<Saved> {
    let Summary { name, expires, renew_at, retry_at, .. } = &stored.summary;
    // Keep the row at least until its renewal. If the cluster's clock is far ahead, a valid certificate can look
    // expired before then.
    let needed_until = tx.now().max(*expires).max(*renew_at).max(*retry_at);
    tx.put_at_until(&CERTIFICATES, name, stored, needed_until.plus(DAY))?;
    let revision = tx.random();
    tx.put(&REVISION, &revision).map(|()| Saved {})
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::Sandbox;

    const KEY: &[u8] = b"a private key";

    fn sandbox() -> Sandbox {
        Sandbox::new(declare(Service::new("account", "Certificates")))
    }

    fn request(name: &str, account: &str) -> BeginAttemptRequest {
        let request = BeginAttemptRequest::default().name(name.into()).account(account.into()).orders_per_day(2);
        request.authority("https://ca.test".into()).key(Bytes(KEY.into())).account_key(Bytes(KEY.into()))
    }

    /// Runs an attempt if one is due, and ends it with a certificate of 90 days or with a refusal.
    fn order(sandbox: &Sandbox, request: &BeginAttemptRequest, succeeds: bool) -> bool {
        let Some(attempt) = sandbox.call(request.clone()).unwrap().attempt else { return false };
        let (end, now) = (EndAttemptRequest::default(), sandbox.cx().node_context().now());
        let end = end.name(request.name.clone()).attempt(attempt.id).not_before(now).not_after(now.plus(90 * DAY));
        sandbox.call(if succeeds { end.chain("chain".into()) } else { end.error("refused".into()) }).is_ok()
    }

    #[test]
    fn a_new_attempt_continues_the_order_and_fences_the_old_one() {
        let (sandbox, name) = (sandbox(), || "a.test".to_string());
        let first = sandbox.call(request("a.test", "")).unwrap().attempt.unwrap();
        let save = SaveOrderRequest::default().name(name()).attempt(first.id).url("order".into());
        sandbox.call(save.clone().key_authorization("token.digest".into())).unwrap();
        let second = sandbox.call(request("a.test", "").key(Bytes(vec![1])).account_key(Bytes(vec![2]))).unwrap();
        let second = second.attempt.unwrap();
        assert_eq!(second, first.url("order".into()).id(second.id));
        assert!(sandbox.call(save).unwrap_err().is(&SUPERSEDED));
        assert_eq!(sandbox.call(ReadChallengeRequest { name: name() }).unwrap().key_authorization, "token.digest");
        assert!(order(&sandbox, &request("a.test", ""), true));
        assert_eq!(sandbox.call(ReadCertificateRequest { name: name() }).unwrap().key.0, KEY);
        assert_eq!(sandbox.call(ReadChallengeRequest { name: name() }).unwrap().key_authorization, "");
        assert!(!sandbox.dump().concat().contains(&sdk::hex(KEY)));
    }

    #[test]
    fn renewal_starts_at_two_thirds_of_the_lifetime_and_backs_off_without_losing_the_certificate() {
        let (sandbox, request) = (sandbox(), request("a.test", ""));
        assert!(order(&sandbox, &request, true));
        sandbox.advance(59 * DAY);
        assert!(!order(&sandbox, &request.clone().verified(sandbox.cx().node_context().now()), true));
        sandbox.advance(DAY);
        let each_second = (0..3600).filter(|_| (order(&sandbox, &request, false), sandbox.advance(HOUR / 3600)).0);
        assert_eq!(each_second.count(), 5);
        for _ in 0..3 {
            sandbox.advance(HOUR);
            assert!(order(&sandbox, &request, false));
        }
        assert_eq!(sandbox.call(ReadCertificateRequest { name: "a.test".into() }).unwrap().chain, "chain");
        assert!(order(&sandbox, &request.authority("https://other.test".into()), true));
    }

    #[test]
    fn a_rate_limit_is_waited_out_and_a_short_certificate_is_renewed_after_half_its_life() {
        let (sandbox, request) = (sandbox(), request("a.test", "acme"));
        let now = || sandbox.cx().node_context().now();
        let begin = || sandbox.call(request.clone().verified(now())).unwrap().attempt;
        let end = || EndAttemptRequest::default().name("a.test".into()).attempt(begin().unwrap().id);
        // The account may place only two orders a day.
        for _ in 0..3 {
            sandbox
                .call(end().error(released_text::RATE_LIMITED.into()).keeps_order(true).retry_after_s(7200))
                .unwrap();
            sandbox.advance(HOUR);
            assert!(begin().is_none());
            sandbox.advance(HOUR);
        }
        sandbox.call(end().chain("chain".into()).not_before(now()).not_after(now().plus(6 * DAY))).unwrap();
        sandbox.advance(71 * HOUR);
        assert!(begin().is_none());
        sandbox.advance(HOUR);
        assert!(begin().is_some());
    }

    #[test]
    fn an_account_at_its_order_limit_can_still_renew_and_does_not_block_other_accounts() {
        let sandbox = sandbox();
        assert!(order(&sandbox, &request("old.test", "acme"), true));
        sandbox.advance(60 * DAY);
        let ordered = ["a.test", "b.test", "c.test"].map(|name| order(&sandbox, &request(name, "acme"), false));
        assert_eq!(ordered, [true, true, false]);
        assert!(order(&sandbox, &request("old.test", "acme"), true));
        let others =
            (0..300).filter(|n| order(&sandbox, &request(&format!("{n}.test"), &format!("account-{n}")), true));
        assert_eq!(others.count(), 198);
        assert!(order(&sandbox, &request("api.test", ""), true));
        sandbox.advance(DAY);
        assert!(order(&sandbox, &request("c.test", "acme"), true));
    }

    #[test]
    fn a_certificate_outlasts_its_renewal_time_if_the_clock_is_far_ahead() {
        let (sandbox, name) = (sandbox(), || "a.test".to_string());
        let real = sandbox.cx().node_context().now();
        sandbox.advance(100 * DAY);
        let attempt = sandbox.call(request("a.test", "")).unwrap().attempt.unwrap();
        let end = EndAttemptRequest::default().name(name()).attempt(attempt.id).chain("chain".into());
        sandbox.call(end.not_before(real).not_after(real.plus(90 * DAY))).unwrap();
        sandbox.advance(DAY + HOUR);
        assert_eq!(sandbox.call(ReadCertificateRequest { name: name() }).unwrap().chain, "chain");
        assert!(order(&sandbox, &request("a.test", ""), true));
    }

    #[test]
    fn an_unused_certificate_is_deleted_a_day_after_it_expires() {
        let sandbox = sandbox();
        order(&sandbox, &request("a.test", ""), true);
        let count = || sandbox.call(ListCertificatesRequest::default()).unwrap().summaries.len();
        sandbox.advance(91 * DAY - Duration::from_secs(1));
        assert_eq!(count(), 1);
        sandbox.advance(Duration::from_secs(1));
        assert_eq!(count(), 0);
    }
}
