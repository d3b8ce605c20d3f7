//! The audit log, and the client addresses in it.
//!
//! A client's address cannot travel in the request of a registry command. The request is part of the idempotency
//! record, so a retry from another address would be refused. Instead the node first stores the address in the account's
//! entity under a digest of the request, and the command looks it up there.

use super::api::*;
use super::private::*;
use super::usage::kept_until;
use super::{SERVICE, secret};
use crate::deadline::DEADLINE_MAX;
use sdk::Limit;
use sdk::prelude::*;
use wire::Request;

static AUDIT: Table<u64, StoredEntry> = Table::new("audit").expiring();
/// The client address of each entry that has one.
static ADDRESSES: Table<u64, String> = Table::new("audit_addresses").expiring();
/// The client address of each request that is about to run, by the request's digest.
static ANNOUNCED: Table<String, String> = Table::new("announced").expiring();

/// An entry without its address.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct StoredEntry {
    at: Time,
    by: String,
    action: String,
    detail: String,
}

pub fn declare(service: Service) -> Service {
    let service = service.table(&AUDIT).table(&ADDRESSES).table(&ANNOUNCED);
    service.command(announce).command(log).query(list)
}

/// Returns the key under which the client address of an encoded request is stored in `ANNOUNCED`.
pub fn digest(request: &[u8]) -> String {
    sdk::hex(&secret::digest(&sdk::hex(request)))
}

fn announce(tx: &mut Tx, req: AnnounceRequest) -> Result<Done> {
    tx.put_at_until(&ANNOUNCED, &req.digest, &req.address, tx.now().plus(2 * DEADLINE_MAX))?;
    Ok(Done {})
}

/// An audited command that is running.
pub struct Action {
    endpoint: &'static str,
    by: Actor,
    address: Option<String>,
}

impl Action {
    pub fn of<R: Request>(tx: &Tx, request: &R, by: &Option<Actor>) -> Result<Action> {
        let address = tx.get_at(&ANNOUNCED, &digest(&wire::endpoint::encode(request)?))?;
        Ok(Action { endpoint: R::ENDPOINT, by: by.clone().unwrap_or_default(), address })
    }

    /// Sends the audit entry as part of the command's commit. `changes` is appended to the entry's detail, so it must
    /// be empty or start with a space.
    pub fn record(self, tx: &mut Tx, changes: &str) -> Result<()> {
        let entry = LogRequest::new(&self.by, SERVICE, self.endpoint, format!("account={}{changes}", tx.key()));
        tx.send(LogRequest { address: self.address.unwrap_or_default(), ..entry })?.or_parked();
        Ok(())
    }
}

fn log(tx: &mut Tx, req: LogRequest) -> Result<Done> {
    let LogRequest { by, action, detail, address, entry } = req;
    let StoredLogMessage { by, action, detail } = entry.unwrap_or(StoredLogMessage { by, action, detail });
    let next = tx.scan(&AUDIT).backwards().first()?.map_or(0, |(last, _)| last + 1);
    let (entry, until) = (StoredEntry { at: tx.now(), by, action, detail }, kept_until(tx));
    tx.put_at_until(&AUDIT, &next, &entry, until)?;
    if !address.is_empty() {
        tx.put_at_until(&ADDRESSES, &next, &address, until)?;
    }
    Ok(Done {})
}

fn list(view: &View, req: AuditRequest) -> Result<AuditResponse> {
    let limit = Limit { default: 100, max: 500 };
    let (rows, cursor) = view.scan(&AUDIT).backwards().page(limit, req.limit, &req.cursor)?;
    let with_address = |(number, StoredEntry { at, by, action, detail })| {
        Ok(AuditEntry { at, by, action, detail, address: view.get_at(&ADDRESSES, &number)?.unwrap_or_default() })
    };
    Ok(AuditResponse { entries: rows.into_iter().map(with_address).collect::<Result<_>>()?, cursor })
}
