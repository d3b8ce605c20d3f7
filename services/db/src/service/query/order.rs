//! Sort orders: up to four keys, as in `status, due desc`.
//!
//! Ties are sorted by id, in the direction of the last key. Steps receive an order whose last key ascends, together
//! with a direction for the whole order. An order with one key is therefore encoded as in earlier releases, which
//! allowed only one key.

use crate::api::BAD_ORDER;
use crate::service::record::document::Document;
use crate::service::record::keys::{self, KEYS_MAX, Key};
use sdk::Result;
use service_support_query::sort_key::{Direction, SortKey};

/// Converts the `order_by` and `order` of a request to the canonical form, in which the last key ascends.
pub fn requested(order_by: &str, order: &str) -> Result<(String, String)> {
    let mut is_descending = Direction::named(order)? == Direction::Descending;
    let mut list = vec![];
    if !order_by.is_empty() {
        let invalid = |why: &str| BAD_ORDER.because(format!("invalid ordering: {order_by}{why}"));
        list = keys::parse(order_by).ok().filter(|list| list.iter().all(|key| !key.has_items)).ok_or(invalid(""))?;
        if list.len() > KEYS_MAX {
            return Err(invalid(&format!(" has more than {KEYS_MAX} keys")));
        }
        is_descending ^= keys::end_ascending(&mut list);
    }
    Ok((keys::text(&list), if is_descending { "desc".into() } else { String::new() }))
}

/// Returns the position of a record in an order that has at least one key.
pub fn position(order: &[Key], document: &Document, id: &str) -> SortKey {
    let keys = order.iter().map(|key| document.key(&key.field).directed(key.direction()));
    SortKey(keys.chain([SortKey::text(id)]).flat_map(|key| key.0).collect())
}
