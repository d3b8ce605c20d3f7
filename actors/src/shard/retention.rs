//! The command that extends one idempotency record, with the rows on which its reply depends. See [`sdk::retain`].

use super::RunCommand;
use super::cipher::ReplyCipher;
use super::idempotency::{self, FIXED_EXPIRY, IdempotencyRecord, StoredReply};
use bytes::Bytes;
use sdk::retain::Retained;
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

/// Builds the command. Without a `record`, it only runs the service's hooks. Its reply lists the further prefixes.
pub(crate) fn command(service: Arc<Service>, record: Option<Bytes>, until: Time, cluster_key: &[u8; 32]) -> RunCommand {
    let cipher = ReplyCipher::new(cluster_key);
    Arc::new(move |tx, _| {
        let Some(key) = &record else {
            return encode(&service.retain(tx, &Retained { endpoint: "", reply: &[], until })?);
        };
        let extended = extend(tx, service.name(), key, until)?;
        let result = extended.map_or(Ok(None), |record| record.result(key, &cipher))?;
        let further = match (result, keys::parse_once(key)) {
            (Some(Ok(reply)), Some((_, endpoint, _))) => {
                service.retain(tx, &Retained { endpoint: &endpoint, reply: &reply, until })?
            }
            _ => vec![],
        };
        encode(&further)
    })
}

/// Makes the record at `key` last at least until `until`, and returns it.
fn extend(tx: &mut Tx, service: &str, key: &Bytes, until: Time) -> Result<Option<IdempotencyRecord>, Error> {
    let Some((_, stored)) = tx.raw_scan(key, &keys::successor(key), Order::Ascending, 1)?.pop() else {
        return Ok(None);
    };
    let stored = Value::decode("~once", stored)?;
    let mut record = idempotency::decode(&stored)?;
    if !is_extensible(&record) {
        return Ok(None);
    }
    let due = match record.saga() {
        // A pending record has no expiry. Its retention begins when its saga ends.
        Some(saga) if record.settled_due(key, tx.now()) < Some(until) => {
            record.reply = StoredReply::PendingFor { saga, retention: tx.now().until(until) };
            None
        }
        None if stored.due_ns < until.0 => {
            tx.stage(Op::Delete { key: keys::due(service, stored.due_ns, key) });
            Some(until)
        }
        _ => return Ok(Some(record)),
    };
    idempotency::store(service, key.clone(), &record, due)?.into_iter().for_each(|op| tx.stage(op));
    Ok(Some(record))
}
