//! A view that reports damage to the engine's callback as well as to the reader, so that the node can react to it.

use super::{Error, OnDamage, Order, View};
use bytes::Bytes;
use std::ops::{ControlFlow, Range};
use std::sync::OnceLock;

/// Wraps a view and reports each damage error to the callback.
pub struct Told<'a, V> {
    pub view: V,
    pub tell: &'a OnceLock<OnDamage>,
}

impl<V> Told<'_, V> {
    fn told<T>(&self, found: Result<T, Error>) -> Result<T, Error> {
        if let (Err(error), Some(tell)) = (&found, self.tell.get())
            && error.is_damage()
        {
            tell(error);
        }
        found
    }
}

impl<V: View> View for Told<'_, V> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.told(self.view.get(key))
    }

    fn visit(
        &self,
        range: Range<&[u8]>,
        order: Order,
        row: &mut dyn FnMut(Bytes, Bytes) -> ControlFlow<()>,
    ) -> Result<(), Error> {
        self.told(self.view.visit(range, order, row))
    }
}
