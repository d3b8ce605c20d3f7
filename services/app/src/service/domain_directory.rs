//! The directory of custom domains: one shared entity that maps every domain to its app.
//!
//! It belongs to the cluster, so an export leaves it out and an import cannot claim a domain without a TXT record. Each
//! node polls `ReadDomains`, and the node that orders certificates detaches the domains of deleted accounts.

use crate::api::*;
use sdk::prelude::*;

static BY_OWNER: Index<Entry, Bytes> = Index::new("domains_by_owner", |entry: &Entry| Some(entry.owner.clone()));
pub static DOMAINS: Table<String, Entry> = Table::new("domains").index(&BY_OWNER);
/// A random value that is replaced at every change. An empty directory has none.
pub static REVISION: Row<String> = Row::new("domains_revision");

#[derive(Serialize, Deserialize)]
pub struct Entry {
    /// The encoded [`sdk::Owner`]. It identifies the account's domains when an app's entity sends a message to the
    /// directory.
    owner: Bytes,
    attachment: Attachment,
}

pub fn attach(tx: &mut Tx, AttachRequest { attachment, named, limit }: AttachRequest) -> Result<Done> {
    let domain = &attachment.domain;
    match tx.get_at(&DOMAINS, domain)?.map(|entry| entry.attachment) {
        Some(old) if old.account == attachment.account && old.name == attachment.name => {}
        Some(old) if old.account == attachment.account => {
            return Err(DOMAIN_TAKEN.because(format!("your app {} has {domain}; remove it there first", old.name)));
        }
        Some(old) if named.contains(&old.account) => {
            let detail = format!("another account has {domain}; delete the TXT record that names that account");
            return Err(DOMAIN_TAKEN.because(detail));
        }
        _ if of_caller(tx)?.len() >= limit as usize => {
            let detail = format!("an account may have at most {limit} domains (setting app.domains_per_account)");
            return Err(TOO_MANY_DOMAINS.because(detail));
        }
        _ => {}
    }
    let entry = Entry { owner: owner(tx)?, attachment: attachment.verified(tx.now()) };
    tx.put_at(&DOMAINS, &entry.attachment.domain, &entry)?;
    revise(tx)
}

pub fn detach(tx: &mut Tx, req: DetachRequest) -> Result<Done> {
    let mut attachments = of_caller(tx)?;
    attachments.retain(|one| {
        (req.name.is_empty() || one.name == req.name)
            && (req.domain.is_empty() || one.domain == req.domain)
            && req.app_created.is_none_or(|latest| one.app_created <= latest)
    });
    attachments.iter().try_for_each(|one| tx.delete_at(&DOMAINS, &one.domain))?;
    if attachments.is_empty() { Ok(Done {}) } else { revise(tx) }
}

pub fn attached(view: &View, _: AttachedRequest) -> Result<Attachments> {
    Ok(Attachments::default().attachments(of_caller(view)?))
}

pub fn read(view: &View, req: ReadDomainsRequest) -> Result<Attachments> {
    let revision = view.get_or_default(&REVISION)?;
    let page =
        if revision == req.revision { vec![] } else { view.scan(&DOMAINS).after(&req.after).take(DOMAINS_MAX)? };
    Ok(Attachments { attachments: page.into_iter().map(|(_, entry)| entry.attachment).collect(), revision })
}

fn owner(rows: &impl Read) -> Result<Bytes> {
    wire::endpoint::encode(&rows.caller()).map(Bytes)
}

fn of_caller(rows: &impl Read) -> Result<Vec<Attachment>> {
    let found = rows.scan_by(&DOMAINS, &BY_OWNER).only(&owner(rows)?).take(DOMAINS_MAX)?;
    Ok(found.into_iter().map(|(_, entry)| entry.attachment).collect())
}

fn revise(tx: &mut Tx) -> Result<Done> {
    if tx.scan(&DOMAINS).take(1)?.is_empty() {
        return tx.delete(&REVISION).map(|()| Done {});
    }
    let revision = tx.new_id();
    tx.put(&REVISION, &revision).map(|()| Done {})
}
