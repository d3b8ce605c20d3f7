//! Asks `db` whether a value is in a lookup, which is a list of values that a database computes for each user.
//!
//! The check is not atomic with the call that it permits, so a change of membership takes effect with the next call.

use sdk::end_user::EndUser;
use sdk::{Cx, Error, Result};
use service_db::{LookupRequest, NO_DATABASE, NOT_FOUND, NoteFilesRequest};
use std::collections::BTreeSet;

/// The longest name of a database or a lookup.
const NAME_BYTES_MAX: usize = 64;

/// A condition to check: `value` is among the values that a database's lookup returns for the caller.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Membership {
    pub database: String,
    pub lookup: String,
    pub value: String,
}

/// Splits `$DATABASE.LOOKUP` into the two names.
pub fn parse(text: &str) -> Option<(&str, &str)> {
    let is_name = |name: &str| {
        (1..=NAME_BYTES_MAX).contains(&name.len())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
    };
    text.strip_prefix('$')?.split_once('.').filter(|(database, lookup)| is_name(database) && is_name(lookup))
}

/// Returns the memberships in `claimed` that `db` confirms. A membership is omitted if its database or lookup does not
/// exist.
pub async fn confirm(cx: &Cx, user: &EndUser, claimed: BTreeSet<Membership>) -> Result<BTreeSet<Membership>> {
    if claimed.is_empty() {
        return Ok(claimed);
    }
    let request = |claim: &Membership| {
        let request = LookupRequest::default().database(claim.database.clone()).lookup(claim.lookup.clone());
        request.user(user.id.clone()).email(user.proved_email.clone()).value(claim.value.clone())
    };
    let requests: Vec<_> = claimed.iter().map(request).collect();
    // These calls get request ids of their own. They would otherwise shift the request ids of the handler's writes if a
    // rule changed before a retry.
    let cx = cx.under(&format!(" lookups {}", sdk::hex(&cx.node_context().random::<16>())));
    let replies = cx.call_all(&requests).await;
    let mut confirmed = BTreeSet::new();
    for (claim, reply) in claimed.into_iter().zip(replies) {
        if reply.as_ref().is_ok_and(|found| found.is_first_use) {
            // An error is ignored: the next call tries again, and the files of a deleted id stay closed either way.
            let note = NoteFilesRequest::default().database(claim.database.clone()).lookup(claim.lookup.clone());
            let _ = cx.call(note).await;
        }
        match reply {
            Ok(found) => confirmed.extend(found.values.contains(&claim.value).then_some(claim)),
            Err(error) if error.is(&NO_DATABASE) || error.is(&NOT_FOUND) => {}
            Err(error) => return Err(Error { id: String::new(), ..error }),
        }
    }
    Ok(confirmed)
}
