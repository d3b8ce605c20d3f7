//! Keeps a cursor from outliving the meaning of its order, which the field types can change.
//!
//! If a request has an order, each position that leaves the database ends in a mark of how its keys are compared. No
//! position is a prefix of another, so the mark does not affect their order.

use crate::api::BAD_CURSOR;
use crate::api::inner::{Hit, StepRequest};
use crate::service::query::order;
use crate::service::record::{field, keys};
use sdk::Result;
use sha2::{Digest, Sha256};

/// The end of every mark. A position without one ends in the terminator of an id, which is `00` or `ff`.
const MARK_END: &[u8] = b"typed";

pub struct Mark(Vec<u8>);

impl Mark {
    /// Returns the mark for a [typed request](crate::service::database::schema::typed_request). It has no field names, so a cursor survives a
    /// rename.
    pub fn of(req: &StepRequest) -> Mark {
        if req.want == 0 || req.order_by.is_empty() || field::is_search(&req.order_by) {
            return Mark(vec![]);
        }
        let function = |key: &keys::Key| field::function(order::source(key)).map_or("", field::Function::name);
        let functions: Vec<&str> = keys::of(&req.order_by).iter().map(function).collect();
        Mark([&Sha256::digest(functions.join(","))[..4], MARK_END].concat())
    }

    /// Removes the mark from the position after which a request continues. Fails if that has another.
    pub fn remove(&self, req: &mut StepRequest) -> Result<()> {
        let after = &mut req.after.0;
        let fits = if self.0.is_empty() { !after.ends_with(MARK_END) } else { after.ends_with(&self.0) };
        if !fits && !after.is_empty() && !req.order_by.is_empty() {
            return Err(BAD_CURSOR.because("cursor: another field type has changed this order: start again"));
        }
        after.truncate(after.len().saturating_sub(self.0.len()));
        Ok(())
    }

    pub fn add(&self, hits: &mut [Hit]) {
        hits.iter_mut().for_each(|hit| hit.key.0.extend(&self.0));
    }
}
