//! The registry: the commands and queries on accounts and tokens. Each change sends its audit entry in the same
//! commit.

use super::api::*;
use super::audit::{self, Action};
use super::private::*;
use super::rows::{ACCOUNT, BUILT_IN, IS_PREVIEW, TOKENS, absent, check_free, find, live};
use super::{LOCAL, SERVICE, scope, secret, settings, sweep, usage};
use sdk::prelude::*;
use std::time::Duration;

/// The ids of the publishable tokens, for listings. Nodes recognise such a token by its text.
static PUBLISHABLE: Table<String, bool> = Table::new("publishable_tokens").expiring();
/// A counter that increases when a token is created or revoked.
static REVISION: Row<u64> = Row::new("revision");
/// Formats before 8 marked some suspensions with this row. Nothing reads it.
static TIMERS_STOPPED: Row<bool> = Row::new("timers_stopped");

/// How long a new token's secret is stored, encrypted, for a caller that lost the reply and retries.
pub(super) const SECRET_KEPT: Duration = Duration::from_secs(600);

/// Returns the registry without its [previews](super::previews), which build on it.
pub(super) fn service() -> Service {
    let listed = |name: &str, account: Account, _: &ListRequest| {
        (!account.erased).then(|| Account { account: name.into(), ..account })
    };
    let service = Service::new(SERVICE, "Accounts, tokens, quotas and usage")
        .row(&ACCOUNT)
        .row(&IS_PREVIEW)
        .row(&REVISION)
        .row(&TIMERS_STOPPED)
        .table(&TOKENS)
        .table(&PUBLISHABLE)
        .command(create)
        .command(update)
        .query(|view, _: ReadRequest| live(view))
        .gather(Listing::of(&ACCOUNT, listed).implicit(LOCAL))
        .command(delete)
        .command(erased)
        .command(create_token)
        .command(create_publishable_token)
        .query(list_tokens)
        .command(revoke_token)
        .query(snapshot)
        .command(measured);
    let service = settings::declare(sweep::declare(usage::declare(audit::declare(service))));
    let service = super::erasures::declare(super::certificates::declare(service));
    service_support_data::store::declare(super::restores::declare(service))
}

fn create(tx: &mut Tx, req: CreateRequest) -> Result<Account> {
    let action = Action::of(tx, &req, &req.by)?;
    check_free(tx)?;
    let mut account =
        Account { account: req.account, description: req.description, created: Some(tx.now()), ..Account::default() };
    let quotas = set_quotas(&mut account, req.quotas);
    tx.put(&ACCOUNT, &account)?;
    action.record(tx, &quotas)?;
    Ok(account)
}

fn update(tx: &mut Tx, req: UpdateRequest) -> Result<Account> {
    let action = Action::of(tx, &req, &req.by)?;
    let mut account = live(tx)?;
    let mut changes = set_quotas(&mut account, req.quotas);
    if let Some(description) = req.description {
        changes += &format!(" description={description:?}");
        account.description = description;
    }
    if let Some(suspended) = req.suspended {
        changes += &format!(" suspended={suspended}");
        account.suspended = suspended;
    }
    tx.put(&ACCOUNT, &account)?;
    action.record(tx, &changes)?;
    Ok(account)
}

/// Applies the quotas, and returns a description of the changes for the audit log.
fn set_quotas(account: &mut Account, quotas: Vec<Quota>) -> String {
    let mut changes = String::new();
    for quota in quotas {
        changes += &format!(" quota={}", serde_json::json!(quota));
        account.quotas.retain(|held| held.service != quota.service);
        if (quota.calls_per_second, quota.in_flight, quota.bytes) != (0, 0, 0) {
            account.quotas.push(quota);
        }
    }
    if account.quotas.iter().all(|quota| quota.bytes == 0) {
        account.stored.clear();
    }
    changes
}

/// Replaces the account with a tombstone that holds only its name. The node that received the call erases the account's
/// data, and [`sweep`] erases it again later.
pub(super) fn delete(tx: &mut Tx, req: DeleteRequest) -> Result<Account> {
    let action = Action::of(tx, &req, &req.by)?;
    if BUILT_IN.contains(&tx.key()) {
        return Err(BAD_NAME.because(format!("account: {} is built in and cannot be deleted", req.account)));
    }
    let tombstone = Account { account: req.account, deleted: true, ..Account::default() };
    if !find(tx)?.ok_or_else(|| absent(tx))?.deleted {
        let revision = tx.get_or_default(&REVISION)?;
        tx.delete_all()?;
        tx.put(&ACCOUNT, &tombstone)?;
        tx.put(&REVISION, &(revision + 1))?;
        sweep::schedule(tx)?;
        action.record(tx, "")?;
    }
    Ok(tombstone)
}

fn erased(tx: &mut Tx, req: ErasedRequest) -> Result<Account> {
    let tombstone = Account { account: req.account, deleted: true, erased: true, ..Account::default() };
    tx.put(&ACCOUNT, &tombstone)?;
    Ok(tombstone)
}

fn create_token(tx: &mut Tx, req: CreateTokenRequest) -> Result<CreateTokenResponse> {
    let action = Action::of(tx, &req, &req.by)?;
    mint(tx, req, action, secret::mint)
}

fn mint(
    tx: &mut Tx,
    req: CreateTokenRequest,
    action: Action,
    text: fn(&str, &[u8; 20]) -> String,
) -> Result<CreateTokenResponse> {
    let by = req.by.unwrap_or_default();
    within(&by, &req.scopes)?;
    live(tx)?;
    if tokens(tx)?.len() >= TOKENS_MAX {
        return Err(TOO_MANY_TOKENS.because(format!("the account has {TOKENS_MAX} tokens: revoke one")));
    }
    let wanted = (req.ttl > 0).then(|| tx.now().plus(Duration::from_secs(req.ttl.unsigned_abs())));
    let token = IssuedToken {
        id: format!("{:016x}", tx.random()),
        description: req.description,
        scopes: req.scopes,
        created: tx.now(),
        expires: wanted.into_iter().chain(by.expires).min(),
        last_used: None,
    };
    let mut random = [0; 20];
    tx.fill(&mut random);
    let secret = text(&req.account, &random);
    let hashed = Hashed { digest: secret::digest(&secret), token: token.clone() };
    tx.put_at_until(&TOKENS, &token.id, &hashed, token.expires)?;
    tx.keep_reply_until(tx.now().plus(SECRET_KEPT));
    revise(tx)?;
    action.record(tx, &format!(" token={} scopes={}", token.id, token.scopes.join(",")))?;
    Ok(CreateTokenResponse { secret, token })
}

fn create_publishable_token(tx: &mut Tx, req: CreatePublishableTokenRequest) -> Result<CreateTokenResponse> {
    let action = Action::of(tx, &req, &req.by)?;
    let CreatePublishableTokenRequest { account, description, scopes, ttl, by } = req;
    if let Some(wanted) = scopes.iter().find(|wanted| scope::is_operators(wanted)) {
        return Err(BAD_SCOPE.because(format!("scopes: a publishable token cannot have the scope {wanted}")));
    }
    let request = CreateTokenRequest { account, description, scopes, ttl, by };
    let created = mint(tx, request, action, secret::mint_publishable)?;
    tx.put_at_until(&PUBLISHABLE, &created.token.id, &true, created.token.expires)?;
    Ok(created)
}

fn revoke_token(tx: &mut Tx, req: RevokeTokenRequest) -> Result<Done> {
    let action = Action::of(tx, &req, &req.by)?;
    let by = req.by.unwrap_or_default();
    let found = tx.get_at(&TOKENS, &req.id)?;
    let found = found.ok_or_else(|| NOT_FOUND.because(format!("id: the account {} has no such token", req.account)))?;
    within(&by, &found.token.scopes)?;
    tx.delete_at(&TOKENS, &req.id)?;
    if tx.get_at(&PUBLISHABLE, &req.id)?.is_some() {
        tx.delete_at(&PUBLISHABLE, &req.id)?;
    }
    revise(tx)?;
    action.record(tx, &format!(" token={}", req.id))?;
    Ok(Done {})
}

/// Checks that a caller does not create or revoke a token that can do more than its own.
fn within(by: &Actor, scopes: &[String]) -> Result<()> {
    scopes
        .iter()
        .try_for_each(|wanted| scope::need(&by.scopes, wanted))
        .map_err(|error| FORBIDDEN.because(error.detail))
}

pub(super) fn revise(tx: &mut Tx) -> Result<()> {
    let revision = tx.get_or_default(&REVISION)?;
    tx.put(&REVISION, &(revision + 1))
}

fn tokens(rows: &impl Read) -> Result<Vec<Hashed>> {
    Ok(rows.scan(&TOKENS).take(TOKENS_MAX)?.into_iter().map(|(_, hashed)| hashed).collect())
}

fn list_tokens(view: &View, _: ListTokensRequest) -> Result<ListTokensResponse> {
    live(view)?;
    let listed = |hashed: Hashed| {
        let IssuedToken { id, description, scopes, created, expires, last_used } = hashed.token;
        let publishable = view.get_at(&PUBLISHABLE, &id)?.is_some();
        Ok(Token { id, description, scopes, created, expires, last_used, publishable })
    };
    let mut tokens = tokens(view)?.into_iter().map(listed).collect::<Result<Vec<_>>>()?;
    tokens.sort_by_key(|token| token.created);
    Ok(ListTokensResponse { tokens })
}

fn snapshot(view: &View, req: SnapshotRequest) -> Result<SnapshotResponse> {
    let account = find(view)?.ok_or_else(|| absent(view))?;
    let revision = view.get_or_default(&REVISION)?;
    let tokens = (revision != req.revision).then(|| tokens(view)).transpose()?;
    Ok(SnapshotResponse { account, now: view.now(), revision, tokens, is_preview: view.get(&IS_PREVIEW)?.is_some() })
}

fn measured(tx: &mut Tx, req: MeasuredRequest) -> Result<Done> {
    let account = Account { stored: req.stored, ..live(tx)? };
    tx.put(&ACCOUNT, &account)?;
    Ok(Done {})
}
