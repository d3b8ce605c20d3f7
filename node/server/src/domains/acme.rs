//! Gets one certificate from an ACME authority (RFC 8555), with an HTTP challenge.

use super::validity::Validity;
use super::{Node, deadline};
use crate::accounts::ask;
use crate::accounts::certificates::{Attempt, SaveOrderRequest};
use crate::released_text::RATE_LIMITED;
use axum::http::{Request, Response, header};
use bytes::Bytes;
use futures::future::BoxFuture;
use http_body_util::BodyExt;
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeStatus, ChallengeType, Error as AcmeError,
    HttpClient, Identifier, Key, NewOrder, Order, OrderStatus, RetryPolicy,
};
use sdk::fetch::{ChosenBy, Fetch, FetchOptions, Fetched, Method, Url};
use sdk::runtime::Outbound;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::sync::watch;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, pem::PemObject};
use tokio_rustls::rustls::sign::CertifiedKey;

const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(90));
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The size limit of the authority's responses. It ensures that a certificate chain fits into a row.
const RESPONSE_BYTES_MAX: usize = 48 << 10;

/// Why an attempt failed.
pub struct Failure {
    pub why: String,
    /// Whether the order is of no further use. Otherwise the next attempt continues it.
    pub is_final: bool,
    /// Whether the authority has asked for fewer requests (RFC 8555, section 6.6).
    is_rate_limit: bool,
    /// The shortest wait before the next attempt.
    pub retry_after: Duration,
}

impl Failure {
    fn refused(why: impl ToString) -> Failure {
        Failure { is_final: true, ..Failure::temporary(why) }
    }

    fn temporary(why: impl ToString) -> Failure {
        Failure { why: why.to_string(), is_final: false, is_rate_limit: false, retry_after: Duration::ZERO }
    }

    /// Adds what the head of the authority's last response says about the failure.
    fn after(self, last: LastResponse) -> Failure {
        let is_rate_limit = self.is_rate_limit || last.status == 429;
        let is_final = self.is_final && !is_rate_limit && last.status < 500;
        let why = if is_rate_limit { format!("{RATE_LIMITED}{}", self.why) } else { self.why };
        Failure { why, is_final, is_rate_limit, retry_after: if is_final { Duration::ZERO } else { last.retry_after } }
    }
}

/// The parts of a response that the ACME library leaves out of its errors.
#[derive(Clone, Copy, Default)]
struct LastResponse {
    status: u16,
    retry_after: Duration,
}

impl LastResponse {
    fn of(response: &Fetched) -> LastResponse {
        // `Retry-After` is a number of seconds or a date.
        let text = response.header("retry-after").unwrap_or_default().trim();
        let until_date = || httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok();
        let retry_after = text.parse().map(Duration::from_secs).ok().or_else(until_date).unwrap_or_default();
        LastResponse { status: response.status, retry_after }
    }
}

impl From<AcmeError> for Failure {
    fn from(error: AcmeError) -> Failure {
        match error {
            AcmeError::Api(problem) => Failure {
                is_final: problem.status.is_none_or(|status| status < 500),
                is_rate_limit: problem.r#type.as_deref() == Some("urn:ietf:params:acme:error:rateLimited"),
                why: format!("the authority answered: {}", problem.detail.or(problem.r#type).unwrap_or_default()),
                retry_after: Duration::ZERO,
            },
            AcmeError::Json(_) => Failure::temporary("the authority's answer is not ACME"),
            AcmeError::Other(_) | AcmeError::Timeout(_) => Failure::temporary(error),
            error => Failure::refused(error),
        }
    }
}

/// Returns a new P-256 key in PKCS #8.
pub fn new_key() -> Vec<u8> {
    rcgen::KeyPair::generate().expect("the OS should provide random bytes").serialize_der()
}

/// Parses a certificate chain, and checks that it belongs to the key.
pub fn parse(chain: &str, key: Vec<u8>) -> Result<(CertifiedKey, Validity), String> {
    let chain = CertificateDer::pem_slice_iter(chain.as_bytes()).collect::<Result<Vec<_>, _>>().unwrap_or_default();
    let validity = chain.first().and_then(|own| Validity::of(own)).ok_or("the authority sent no certificate")?;
    let certified = CertifiedKey::from_der(chain, PrivatePkcs8KeyDer::from(key).into(), &ring::default_provider());
    Ok((certified.map_err(|why| format!("the authority sent an unusable certificate: {why}"))?, validity))
}

/// Places or continues an attempt's order, and returns the certificate chain.
pub async fn order(node: &Node, authority: &str, name: &str, attempt: &Attempt) -> Result<(String, Validity), Failure> {
    let (responses, last) = watch::channel(LastResponse::default());
    let ordered = match account(node, authority, attempt.account_key.0.clone(), responses).await {
        Ok(account) => order_as(node, &account, name, attempt).await,
        Err(failure) => Err(failure),
    };
    ordered.map_err(|failure| failure.after(*last.borrow()))
}

async fn order_as(
    node: &Node,
    account: &Account,
    name: &str,
    attempt: &Attempt,
) -> Result<(String, Validity), Failure> {
    let mut order = match attempt.url.as_str() {
        "" => account.new_order(&NewOrder::new(&[Identifier::Dns(name.into())])).await?,
        url => account.order(url.into()).await?,
    };
    let save = SaveOrderRequest::default().name(name.into()).attempt(attempt.id).url(order.url().into());
    if attempt.url.is_empty() {
        store(node, &save).await?;
    }
    if order.state().status == OrderStatus::Pending {
        answer_challenge(node, &mut order, save).await?;
        // An invalid order is reported below, with the more exact error of its challenge.
        let polled = order.poll_ready(&POLLING).await;
        if order.state().status != OrderStatus::Invalid {
            polled?;
        }
    }
    let status = order.state().status;
    match status {
        OrderStatus::Invalid => return Err(why_invalid(&mut order).await),
        OrderStatus::Ready => {
            order.finalize_csr(&signing_request(name, &attempt.key.0).map_err(Failure::refused)?).await?
        }
        _ => {}
    }
    let chain = order.poll_certificate(&POLLING).await?;
    let (_, validity) = parse(&chain, attempt.key.0.clone()).map_err(Failure::refused)?;
    Ok((chain, validity))
}

/// Returns the cluster's ACME account. The authority creates an account for an unknown key, and otherwise returns the
/// existing account.
async fn account(
    node: &Node,
    authority: &str,
    key: Vec<u8>,
    responses: watch::Sender<LastResponse>,
) -> Result<Account, Failure> {
    let client = node.resources.get::<node_egress::Client>();
    let client = client.ok_or_else(|| Failure::refused("this node makes no calls to other servers"))?;
    let transport = Transport { client, responses, directory: Url::parse(authority).map_err(Failure::refused)? };
    let key = PrivatePkcs8KeyDer::from(key);
    let keys = (Key::from_pkcs8_der(key.clone_key())?, key.into());
    Ok(Account::builder_with_http(Box::new(transport)).create_from_key(keys, authority.into()).await?.0)
}

/// Stores the challenge, so that every node answers it, and then asks the authority to check it.
async fn answer_challenge(node: &Node, order: &mut Order, save: SaveOrderRequest) -> Result<(), Failure> {
    let mut authorizations = order.authorizations();
    let Some(mut authorization) = authorizations.next().await.transpose()? else { return Ok(()) };
    if authorization.status != AuthorizationStatus::Pending {
        return Ok(());
    }
    let challenge = authorization.challenge(ChallengeType::Http01);
    let mut challenge = challenge.ok_or_else(|| Failure::refused("the authority offers no http-01 challenge"))?;
    store(node, &save.key_authorization(challenge.key_authorization().as_str().into())).await?;
    if challenge.status == ChallengeStatus::Pending {
        challenge.set_ready().await?;
    }
    Ok(())
}

async fn store(node: &Node, save: &SaveOrderRequest) -> Result<(), Failure> {
    let saved = ask(&*node.router, save, deadline()).await;
    saved.map(drop).map_err(|error| Failure::temporary(format!("cannot store the order: {}", error.reason)))
}

async fn why_invalid(order: &mut Order) -> Failure {
    let mut problem = order.state().error.clone();
    let mut authorizations = order.authorizations();
    if let Some(Ok(mut authorization)) = authorizations.next().await
        && let Ok(state) = authorization.refresh().await
    {
        problem = state.challenges.iter().find_map(|challenge| challenge.error.clone()).or(problem);
    }
    let detail = problem.and_then(|problem| problem.detail).unwrap_or_else(|| "it gave no reason".into());
    Failure::refused(format!("the authority refused the order: {detail}"))
}

fn signing_request(name: &str, key: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
    let mut parameters = rcgen::CertificateParams::new([name.to_string()])?;
    parameters.distinguished_name = rcgen::DistinguishedName::new();
    Ok(parameters.serialize_request(&rcgen::KeyPair::try_from(key)?)?.der().to_vec())
}

/// Sends ACME requests under the node's rules for outbound calls.
#[derive(Clone)]
struct Transport {
    client: Arc<node_egress::Client>,
    responses: watch::Sender<LastResponse>,
    directory: Url,
}

impl HttpClient for Transport {
    fn request(&self, request: Request<BodyWrapper<Bytes>>) -> BoxFuture<'static, Result<BytesResponse, AcmeError>> {
        Box::pin(self.clone().send(request))
    }
}

impl Transport {
    async fn send(self, request: Request<BodyWrapper<Bytes>>) -> Result<BytesResponse, AcmeError> {
        let (parts, body) = request.into_parts();
        let method = [Method::Head, Method::Post].into_iter().find(|method| parts.method == method.name());
        let content_type = parts.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let fetch = Fetch {
            method: method.unwrap_or(Method::Get),
            url: parts.uri.to_string(),
            headers: content_type.map(|value| ("content-type".to_string(), value.to_string())).into_iter().collect(),
            body: body.collect().await.map(|body| body.to_bytes().to_vec()).unwrap_or_default(),
            timeout: REQUEST_TIMEOUT,
            max_body: RESPONSE_BYTES_MAX,
        };
        // Accounts can read this error, so it leaves out the detail, which may name a private address.
        let failed = |error: wire::Error| {
            tracing::warn!(%error, "cannot reach the ACME authority");
            AcmeError::Other(format!("the authority cannot be reached ({})", error.reason).into())
        };
        let url = fetch.check().map_err(failed)?;
        let chosen_by = if url.is_same_server(&self.directory) { ChosenBy::Operator } else { ChosenBy::Caller };
        let opened = self.client.open(fetch, url, FetchOptions::default().chosen_by(chosen_by)).await;
        let fetched = opened.map_err(failed)?.read().await.map_err(failed)?;
        self.responses.send_replace(LastResponse::of(&fetched));
        let mut response = Response::builder().status(fetched.status);
        for (name, value) in &fetched.headers {
            response = response.header(name, value);
        }
        Ok(BytesResponse { parts: response.body(())?.into_parts().0, body: Box::new(Bytes::from(fetched.body)) })
    }
}
