//! Gives the functions, apps and short links of an imported account public addresses that lead to that account.

use super::calls::{concurrently, found, items, text, value_of};
use super::folder::sha256;
use super::installations;
use super::lock::Lock;
use actors::system::account_data::{ImportRequest, Portable};
use node_command::failure::Failure;
use node_server::accounts::api::ReadRequest;
use serde::Serialize;
use serde_json::{Value, json};
use wire::Rfc3339;
use wire::installation::host;

/// The services whose shared rows are public addresses.
pub const SERVICES: [&str; 3] = ["function", "app", "url"];
/// An id must fit into one label of a host name.
const ID_BYTES_MAX: usize = 63;
const PAGE: usize = 1000;

/// A public address.
#[derive(Serialize)]
pub struct Address {
    /// `function`, `app`, `domain` or `link`.
    kind: &'static str,
    /// The name of the function or app, or the id that the link had.
    name: String,
    address: String,
}

impl std::fmt::Display for Address {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{} {}: {}", self.kind, self.name, self.address)
    }
}

/// Binds an id to each function and app, and returns their addresses. Each keeps its id, unless that is taken or the
/// account is a copy. `domains` are attached to their apps again, except those that another account has.
pub async fn bind(
    lock: &Lock,
    has_rows: impl Fn(&str) -> bool,
    is_copy: bool,
    domains: &[Value],
) -> Result<Vec<Address>, Failure> {
    let mut addresses = vec![];
    let installed = installations::list(&lock.client, &lock.account).await?;
    let places = installations::ids(&installed).map(|id| ("function", id)).chain([("app", "")]);
    for (kind, id) in places.filter(|(service, _)| has_rows(service)) {
        let (lock, name) =
            (&lock.inside(id), |guest: &Value| installations::qualified(&installed, id, text(&guest["name"])));
        let wanted_id = |guest: &Value| match is_copy {
            true => with_suffix(&name(guest).replace('.', "-"), host(&lock.account).trim_end_matches('-')),
            false => text(&guest["id"]).to_string(),
        };
        // An installation's private functions have no id.
        let guests = list(lock, kind).await?;
        let with_ids = guests.iter().filter(|guest| !text(&guest["id"]).is_empty());
        concurrently(with_ids.map(|guest| bind_guest(lock, kind, guest, wanted_id(guest)))).await?;
        let guests = list(lock, kind).await?;
        let address = |guest: &Value| Address { kind, name: name(guest), address: text(&guest["url"]).into() };
        addresses.extend(guests.iter().map(address).filter(|public| !public.address.is_empty()));
        if kind == "app" {
            addresses.extend(attach(lock, &guests, domains).await?);
        }
    }
    Ok(addresses)
}

/// Returns the cluster's public URL, which is a part of the address of each app.
pub async fn public_url(lock: &Lock) -> Result<Option<String>, Failure> {
    let apps = list(lock, "app").await?;
    Ok(apps.iter().find_map(|app| text(&app["backend"]).rsplit_once("/apps/")).map(|(url, _)| url.into()))
}

async fn list(lock: &Lock, service: &str) -> Result<Vec<Value>, Failure> {
    let (mut all, mut cursor) = (vec![], String::new());
    loop {
        let page = lock.step(&format!("{service}.List"), json!({ "limit": PAGE, "cursor": cursor })).await?;
        all.extend_from_slice(items(&page[if service == "app" { "services" } else { "functions" }]));
        cursor = text(&page["cursor"]).into();
        if cursor.is_empty() {
            return Ok(all);
        }
    }
}

async fn bind_guest(lock: &Lock, service: &str, guest: &Value, mut id: String) -> Result<(), Failure> {
    let (name, account) = (text(&guest["name"]), &lock.account);
    let call = async |endpoint: &str, request: Value| lock.step(&format!("{service}.{endpoint}"), request).await;
    loop {
        let claimed = call("Claim", json!({ "id": id, "name": name, "account": account })).await?;
        match text(&claimed["instead"]) {
            "" => break,
            instead => id = instead.into(),
        }
    }
    call("SetId", json!({ "id": id, "name": name })).await?;
    call("Bind", json!({ "id": id, "name": name, "account": account, "is_used": true })).await?;
    Ok(())
}

fn with_suffix(name: &str, suffix: &str) -> String {
    format!("{}-{suffix}", &name[..name.floor_char_boundary(ID_BYTES_MAX.saturating_sub(suffix.len() + 1))])
}

/// Points the account's present domains, and those of `earlier` that are free, to the apps as they are now.
async fn attach(lock: &Lock, apps: &[Value], earlier: &[Value]) -> Result<Vec<Address>, Failure> {
    let mut all: Vec<Value> = vec![];
    loop {
        let after = all.last().map_or("", |last| text(&last["domain"]));
        let page = lock.step("app.ReadDomains", json!({ "after": after })).await?;
        match items(&page["attachments"]) {
            [] => break,
            more => all.extend_from_slice(more),
        }
    }
    let mut wanted: Vec<&Value> = all.iter().filter(|one| text(&one["account"]) == lock.account).collect();
    for attachment in earlier {
        let holder = all.iter().find(|one| one["domain"] == attachment["domain"]).map(|one| text(&one["account"]));
        match holder {
            Some(holder) if found(lock.call(ReadRequest { account: holder.into() }).await)?.is_some() => {}
            _ => wanted.push(attachment),
        }
    }
    let mut addresses = vec![];
    for (domain, name) in wanted.into_iter().map(|one| (text(&one["domain"]), text(&one["name"]))) {
        let Some(app) = apps.iter().find(|app| app["name"] == name) else { continue };
        let (account, id, created) = (&lock.account, &app["id"], &app["created"]);
        let attachment =
            json!({ "domain": domain, "account": account, "name": name, "id": id, "app_created": created });
        lock.step("app.Attach", json!({ "attachment": attachment, "limit": PAGE })).await?;
        addresses.push(Address { kind: "domain", name: name.into(), address: domain.into() });
    }
    Ok(addresses)
}

/// Imports the row of a short link under a new id, which is the same whenever the link is restored into this account.
pub async fn move_link(lock: &Lock, link: Portable) -> Result<Address, Failure> {
    let (account, mut id) = (&lock.account, link.entity.clone());
    loop {
        id = with_suffix(&link.entity, &sha256(format!("{account}/{id}").as_bytes())[..8]);
        let rows = vec![Portable { entity: id.clone(), ..link.clone() }];
        let request = ImportRequest { account: account.clone(), service: "url".into(), rows, ..Default::default() };
        if lock.call(request).await?.taken.is_empty() {
            break;
        }
    }
    let created = value_of(&link)["created"].take();
    lock.step("url.Note", json!({ "id": link.entity, "created": created, "gone": true })).await?;
    lock.step("url.Note", json!({ "id": id, "created": created, "expires_at": Rfc3339(link.due_ns) })).await?;
    let listed = lock.step("url.List", json!({ "shortURL": id })).await?;
    Ok(Address { kind: "link", name: link.entity, address: text(&listed["urlPairs"][0]["shortURL"]).into() })
}
