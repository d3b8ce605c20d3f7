//! The public endpoints for custom domains, and the check of their TXT records.

use crate::api::*;
use guest::directory::normal;
use guest::site::{self, NodeHosts};
use hickory_proto::op::ResponseCode;
use hickory_proto::rr::{Name, RData, RecordType};
use sdk::fetch::{Host, Url};
use sdk::prelude::*;
use sdk::settings::Setting;
use service_support_common::inner;
use service_support_network::dns;

pub static PER_ACCOUNT: Setting =
    Setting::number("app.domains_per_account", "The most custom domains of one account, up to 1,000.")
        .default("20")
        .validated(|limit| match limit.parse() {
            Ok(0..=DOMAINS_MAX) => Ok(()),
            _ => Err(format!("expected at most {DOMAINS_MAX}")),
        });

/// The subdomain whose TXT records say which accounts may use a domain, as in `_commons.example.com`.
const RECORD_LABEL: &str = "_commons";

pub async fn add(cx: Cx, req: AddDomainRequest) -> Result<AddDomainResponse> {
    let (domain, account, node) = (parse(&req.domain)?, cx.account().to_string(), cx.node_context());
    let routes = node.resource::<NodeHosts>().map(|hosts| hosts.routes.clone()).unwrap_or_default();
    if let Some(why) = site::reserved(&cx.settings(), node.public_url(), &routes, &domain)? {
        return Err(BAD_DOMAIN.because(format!("{domain} {why}")));
    }
    let app = inner::call(&cx, LoadRequest::default().name(normal(&req.name))).await?.app;
    let named = named_accounts(&cx, &domain).await?;
    if !named.contains(&account) {
        return Err(DOMAIN_NOT_VERIFIED.because(format!(
            "to prove that you control {domain}, create a TXT record {RECORD_LABEL}.{domain} with the value \
             account={account}. A new record can take some minutes to become visible"
        )));
    }
    let attachment = Attachment::default().domain(domain.clone()).account(account).name(app.name).id(app.id);
    let limit = cx.settings().number(&PER_ACCOUNT)? as u32;
    inner::call(&cx, AttachRequest { attachment: attachment.app_created(app.created), named, limit }).await?;
    Ok(AddDomainResponse { url: url(&cx, &domain), domain })
}

pub async fn list(cx: Cx, req: DomainsRequest) -> Result<DomainsResponse> {
    let (name, node) = (normal(&req.name), cx.node_context());
    let (is_managed, hosts) = (!site::tls_domains(&cx.settings())?.is_empty(), node.resource::<NodeHosts>());
    let shown = |Attachment { domain, name: app, .. }| {
        let state = hosts.as_ref().filter(|_| is_managed).and_then(|hosts| (hosts.certificate)(&domain));
        let site::CertificateState { expires, error } = state.unwrap_or_default();
        let certificate = match expires {
            _ if !is_managed => "unmanaged",
            None => "pending",
            Some(expires) if expires < node.now() => "expired",
            Some(_) => "valid",
        };
        Domain { url: url(&cx, &domain), domain, app, certificate: certificate.into(), expires, error }
    };
    let wanted = of_account(&cx).await?.into_iter().filter(|one| name.is_empty() || one.name == name);
    Ok(DomainsResponse { domains: wanted.map(shown).collect() })
}

pub async fn remove(cx: Cx, req: RemoveDomainRequest) -> Result<RemoveDomainResponse> {
    let detach = DetachRequest::default().domain(parse(&req.domain)?);
    // An empty name would match every app.
    let name = Some(normal(&req.name)).filter(|name| !name.is_empty());
    let name = name.ok_or_else(|| MISSING_NAME.because("missing app name"))?;
    inner::call(&cx, detach.name(name)).await.map(|_| RemoveDomainResponse {})
}

/// Returns the domains of the calling account.
pub async fn of_account(cx: &Cx) -> Result<Vec<Attachment>> {
    Ok(inner::call(cx, AttachedRequest {}).await?.attachments)
}

/// Converts a domain as it was typed to lower-case ASCII.
fn parse(typed: &str) -> Result<String> {
    let ascii = idna::domain_to_ascii(typed.trim()).unwrap_or_default();
    match ascii.strip_suffix('.').unwrap_or(&ascii) {
        domain if site::is_domain(domain) => Ok(domain.into()),
        _ if typed.contains('*') => Err(BAD_DOMAIN.because("a domain cannot be a wildcard; add each name")),
        _ => Err(BAD_DOMAIN.because("expected a host name such as www.example.com, without a scheme, port or path")),
    }
}

/// Returns the accounts that the domain's TXT records name.
async fn named_accounts(cx: &Cx, domain: &str) -> Result<Vec<String>> {
    let name = Name::from_labels([RECORD_LABEL].into_iter().chain(domain.split('.')).map(str::as_bytes));
    let name = name.map_err(|_| BAD_DOMAIN.because("the domain is too long to have a TXT record below it"))?;
    let (answer, _) = dns::query(cx, name, RecordType::TXT).await?;
    let code = answer.metadata.response_code;
    if !matches!(code, ResponseCode::NoError | ResponseCode::NXDomain) {
        let detail = format!("the TXT record {RECORD_LABEL}.{domain} cannot be read: the resolver answered \"{code}\"");
        return Err(DOMAIN_NOT_VERIFIED.because(detail));
    }
    let account = |data: &RData| {
        let RData::TXT(record) = data else { return None };
        // Some DNS providers store the quotes that are typed around a value.
        let text = String::from_utf8_lossy(&record.txt_data.concat()).to_ascii_lowercase();
        let (key, value) = text.trim().trim_matches('"').split_once('=')?;
        (key.trim() == "account" && value.len() <= 128).then(|| value.trim().to_string())
    };
    let mut named: Vec<String> = answer.answers.iter().filter_map(|record| account(&record.data)).collect();
    // Sort the names, because resolvers shuffle records and a retry of this handler must send the same request.
    named.sort();
    Ok(named)
}

/// Returns the URL of a domain, with the scheme and port of the public URL.
fn url(cx: &Cx, domain: &str) -> String {
    let at_domain = |public| Url { host: Host::Name(domain.into()), path: "/".into(), ..public }.to_string();
    Url::parse(cx.node_context().public_url()).map_or_else(|_| format!("https://{domain}/"), at_domain)
}
