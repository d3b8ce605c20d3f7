//! Previews: accounts that expire, and whose mail and text messages stay in the outbox.
//!
//! The account that asks for a preview is its *owner*. The owner's entity chooses the preview's account and token, and
//! the node then [opens](open) that account. A deleted account's name cannot be used again, so each preview gets a new one.

use super::api::*;
use super::audit::Action;
use super::private::{EndPreviewRequest, Hashed, OpenPreviewRequest};
use super::rows::{ACCOUNT, IS_PREVIEW, TOKENS, check_free, live};
use super::tenant::Tenants;
use super::{SERVICE, ask, registry, scope, secret};
use actors::call::Dispatch;
use sdk::prelude::*;
use service_support_common::preview::Previews;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The name of each preview that this account owns, by the preview's account.
static PREVIEWS: Table<String, String> = Table::new("previews").expiring();

const LIFE_DEFAULT: Duration = Duration::from_secs(7 * 86_400);
/// An account's name has at most 32 characters, of which a hyphen and 8 random digits are added.
const STEM_CHARS_MAX: usize = 23;
const TIMER: &str = "end of preview";

pub fn declare(service: Service) -> Service {
    service.table(&PREVIEWS).command(create).command(delete).command(store).command(end)
}

fn create(tx: &mut Tx, req: CreatePreviewRequest) -> Result<CreatePreviewResponse> {
    let action = Action::of(tx, &req, &req.by)?;
    live(tx)?;
    let (all, earlier) = (tx.scan(&PREVIEWS).take(PREVIEWS_MAX + 1)?, accounts_of(tx, &req.name)?);
    if all.len() >= PREVIEWS_MAX + earlier.len().min(1) {
        let advice = format!("delete one of {}", Vec::from_iter(all.into_iter().map(|(_, name)| name)).join(", "));
        return Err(TOO_MANY_PREVIEWS.because(format!("the account has {PREVIEWS_MAX} previews: {advice}")));
    }
    let account = format!("{}-{:08x}", stem(&req.name), tx.random() as u32);
    let expires = tx.now().plus(if req.ttl > 0 { Duration::from_secs(req.ttl.unsigned_abs()) } else { LIFE_DEFAULT });
    tx.put_at_until(&PREVIEWS, &account, &req.name, expires)?;
    let mut random = [0; 20];
    tx.fill(&mut random);
    tx.keep_reply_until(tx.now().plus(registry::SECRET_KEPT));
    action.record(tx, &format!(" name={:?} preview={account}", req.name))?;
    Ok(CreatePreviewResponse { secret: secret::mint(&account, &random), account, expires, earlier })
}

fn accounts_of(tx: &Tx, name: &str) -> Result<Vec<String>> {
    let all = tx.scan(&PREVIEWS).take(PREVIEWS_MAX + 1)?;
    Ok(all.into_iter().filter(|(_, own)| own == name).map(|(account, _)| account).collect())
}

/// Returns what an account's name can hold of a preview's name.
fn stem(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut stem = Vec::from_iter(words).join("-").to_lowercase();
    stem.truncate(STEM_CHARS_MAX);
    if stem.is_empty() { "preview".into() } else { stem.trim_end_matches('-').into() }
}

fn delete(tx: &mut Tx, req: DeletePreviewRequest) -> Result<Done> {
    let action = Action::of(tx, &req, &req.by)?;
    for account in accounts_of(tx, &req.name)? {
        if req.preview.is_empty() || req.preview == account {
            tx.delete_at(&PREVIEWS, &account)?;
            tx.send(EndPreviewRequest { account, by: req.by.clone() })?.or_parked();
        }
    }
    action.record(tx, &format!(" name={:?} preview={}", req.name, req.preview)).map(|()| Done {})
}

/// Creates the account that a call of `CreatePreview` has chosen. A retry of that call runs this again.
pub async fn open(inside: &dyn Dispatch, request: &[u8], reply: &[u8], deadline: Instant) -> Result<()> {
    let CreatePreviewRequest { account: owner, name, .. } = wire::endpoint::decode(request)?;
    let CreatePreviewResponse { account, secret, expires, .. } = wire::endpoint::decode(reply)?;
    let description = format!("The preview {name} of {owner}");
    let quotas = ask(inside, &ReadRequest { account: owner }, deadline).await?.quotas;
    let request = OpenPreviewRequest { account, description, quotas, digest: secret::digest(&secret), expires };
    ask(inside, &request, deadline).await.map(drop)
}

fn store(tx: &mut Tx, req: OpenPreviewRequest) -> Result<Done> {
    let OpenPreviewRequest { account, description, quotas, digest, expires } = req;
    let id = sdk::hex(&digest[..8]);
    if tx.get_at(&TOKENS, &id)?.is_some() {
        return Ok(Done {});
    }
    check_free(tx)?;
    let created = tx.now();
    tx.put(
        &ACCOUNT,
        &Account { account: account.clone(), description, quotas, created: Some(created), ..Account::default() },
    )?;
    tx.put(&IS_PREVIEW, &())?;
    let scopes = [scope::ANY, SERVICE, scope::PACKAGE].map(String::from).into();
    let token =
        IssuedToken { id, description: "preview".into(), scopes, created, expires: Some(expires), last_used: None };
    tx.put_at_until(&TOKENS, &token.id.clone(), &Hashed { digest, token }, expires)?;
    registry::revise(tx)?;
    let by = Actor { account: account.clone(), token: "expiry".into(), ..Actor::default() };
    tx.set_timer(TIMER, expires, EndPreviewRequest { account, by: Some(by) }).map(|()| Done {})
}

/// The account may have been deleted already, or never have been opened.
fn end(tx: &mut Tx, EndPreviewRequest { account, by }: EndPreviewRequest) -> Result<Done> {
    if tx.get(&IS_PREVIEW)?.is_some() {
        registry::delete(tx, DeleteRequest { account, by })?;
    }
    Ok(Done {})
}

/// Lets services ask whether an account is a preview. A deleted account counts as one, because
/// it may have been one, and its queued messages must not go out before they are erased.
pub(crate) fn connect(resources: &sdk::Resources, tenants: &Arc<Tenants>) {
    let tenants = Arc::downgrade(tenants);
    resources.insert(Arc::new(Previews(Box::new(move |account| {
        let tenants = tenants.upgrade();
        Box::pin(async move {
            let tenant = tenants.ok_or_else(super::refusals::unverified)?.find(&account).await?;
            Ok(tenant.map(|tenant| tenant.latest()).is_some_and(|latest| latest.is_preview || latest.account.deleted))
        })
    }))));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::private::SnapshotRequest;

    fn preview(sandbox: &sdk::Sandbox, name: &str, ttl: i64) -> Result<String> {
        let CreatePreviewResponse { account, secret, expires, .. } =
            sandbox.call(CreatePreviewRequest { account: "local".into(), name: name.into(), ttl, by: None })?;
        let request = OpenPreviewRequest { account, digest: secret::digest(&secret), expires, ..Default::default() };
        sandbox.call(request.clone())?;
        sandbox.call(request.clone()).map(|_| request.account)
    }

    fn is_deleted(sandbox: &sdk::Sandbox, account: &str) -> bool {
        sandbox.call(SnapshotRequest { account: account.into(), revision: 0 }).unwrap().account.deleted
    }

    #[test]
    fn a_preview_ends_when_it_expires_or_is_deleted() {
        let sandbox = sdk::Sandbox::new(crate::accounts::service());
        let accounts = [("Fix/Login_2", 0), ("short", 10), ("日本語", 0), ("Fix/Login_2", 0)]
            .map(|(name, ttl)| preview(&sandbox, name, ttl).unwrap());
        assert!(accounts[0].starts_with("fix-login-2-") && accounts[2].starts_with("preview-"), "{accounts:?}");
        let deleted = || accounts.each_ref().map(|account| is_deleted(&sandbox, account));
        let delete = |name: &str, preview: &str| {
            let (account, name, preview) = ("local".into(), name.into(), preview.into());
            sandbox.call(DeletePreviewRequest { account, name, preview, by: None }).unwrap();
        };
        delete("Fix/Login_2", &accounts[0]);
        delete("short", &accounts[3]);
        sandbox.advance(Duration::from_secs(9));
        assert_eq!(deleted(), [true, false, false, false]);
        delete("日本語", "");
        sandbox.advance(Duration::from_secs(1));
        assert_eq!(deleted(), [true, true, true, false]);
    }

    #[test]
    fn an_account_has_a_limited_number_of_previews() {
        let sandbox = sdk::Sandbox::new(crate::accounts::service());
        (0..PREVIEWS_MAX).for_each(|at| drop(preview(&sandbox, &format!("pr-{at}"), 10).unwrap()));
        let error = preview(&sandbox, "more", 0).unwrap_err();
        assert!(error.is(&TOO_MANY_PREVIEWS) && error.detail.contains("pr-7"), "{error:?}");
        preview(&sandbox, "pr-7", 0).unwrap();
        preview(&sandbox, "pr-7", 0).unwrap_err();
        sandbox.advance(Duration::from_secs(10));
        preview(&sandbox, "more", 0).unwrap();
    }
}
