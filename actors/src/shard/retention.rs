//! The command that extends one idempotency record, with the rows on which its reply depends. See [`sdk::retain`].

use super::RunCommand;
use super::cipher::ReplyCipher;
use super::idempotency::{self, ANY_PAYLOAD, CommandResult, FIXED_EXPIRY, IdempotencyRecord, StoredReply};
use crate::call_id::CallId;
use bytes::Bytes;
use sdk::retain::{Retained, unmarked};
use sdk::runtime::{Op, Order, keys, value::Value};
use sdk::{Error, Read, Service, Time, Tx};
use std::sync::Arc;
use wire::endpoint::encode;

/// Returns the entity on which the command of a stored record ran, or `None` if the record must not be extended.
pub(crate) fn entity_of(key: &[u8], stored: Bytes) -> Result<Option<String>, Error> {
    let record = idempotency::decode(&Value::decode("~once", stored)?)?;
    if !is_extensible(&record) {
        return Ok(None);
    }
    Ok(record.hashed.map(|hashed| hashed.entity).or_else(|| Some(keys::parse_once(key)?.2)))
}

fn is_extensible(record: &IdempotencyRecord) -> bool {
    record.low & FIXED_EXPIRY == 0 && record.reply != StoredReply::Never
}

/// How a record is extended.
#[derive(Clone, Copy)]
pub(crate) struct Terms {
    pub until: Time,
    pub has_new_input: bool,
    /// Whether another write has followed the record's call, so that a refusal in that call must stay too.
    pub keeps_refusals: bool,
}

/// Builds the command. Without a `record`, it only runs the service's hooks. Its reply lists the further prefixes.
pub(crate) fn command(
    service: Arc<Service>,
    record: Option<Bytes>,
    terms: Terms,
    cluster_key: &[u8; 32],
) -> RunCommand {
    let cipher = ReplyCipher::new(cluster_key);
    let Terms { until, has_new_input, keeps_refusals } = terms;
    Arc::new(move |tx, _| {
        let Some(key) = &record else {
            return encode(&service.retain(tx, &Retained { until, has_new_input, ..Retained::default() })?);
        };
        let result = extend(tx, service.name(), key, terms, &cipher)?;
        let mut further = match (&result, keys::parse_once(key)) {
            (Some(Ok(reply)), Some((_, endpoint, _))) => {
                service.retain(tx, &Retained { endpoint: &endpoint, reply, until, has_new_input, keeps_refusals })?
            }
            _ => vec![],
        };
        if keeps_refusals {
            further = further.iter().map(|prefix| unmarked(prefix).into()).collect();
        } else if !result.as_ref().is_some_and(is_refusal) {
            further.extend(CallId::parse(&keys::once_id(key).unwrap_or_default()).earlier_calls());
        }
        encode(&further)
    })
}

fn is_refusal(result: &CommandResult) -> bool {
    result.as_ref().is_err_and(|error| error.code < 500) && !idempotency::is_claim(result)
}

/// Extends the record at `key`, and returns its result if it has one.
fn extend(
    tx: &mut Tx,
    service: &str,
    key: &Bytes,
    terms: Terms,
    cipher: &ReplyCipher,
) -> Result<Option<CommandResult>, Error> {
    let Some((_, stored)) = tx.raw_scan(key, &keys::successor(key), Order::Ascending, 1)?.pop() else {
        return Ok(None);
    };
    let stored = Value::decode("~once", stored)?;
    let old = idempotency::decode(&stored)?;
    if !is_extensible(&old) {
        return Ok(None);
    }
    let result = old.clone().result(key, cipher)?;
    let may_expire = !terms.keeps_refusals && result.as_ref().is_some_and(is_refusal);
    let mut record = old.clone();
    if terms.has_new_input && !result.as_ref().is_some_and(idempotency::is_claim) {
        record.low |= ANY_PAYLOAD;
    }
    let mut due_ns = stored.due_ns;
    match record.saga() {
        // A pending record has no expiry. Its retention begins when its saga ends.
        Some(saga) if record.settled_due(key, tx.now()) < Some(terms.until) => {
            record.reply = StoredReply::PendingFor { saga, retention: tx.now().until(terms.until) };
        }
        None if due_ns < terms.until.0 && !may_expire => {
            tx.stage(Op::Delete { key: keys::due(service, due_ns, key) });
            due_ns = terms.until.0;
        }
        _ => {}
    }
    if record != old || due_ns != stored.due_ns {
        let due = (due_ns != 0).then_some(wire::Rfc3339(due_ns));
        idempotency::store(service, key.clone(), &record, due)?.into_iter().for_each(|op| tx.stage(op));
    }
    Ok(result)
}
