//! A view that reports damage to the engine's callback as well as to the reader, so that the node can react to it.

use super::{Error, OnDamage, OnRow, Order, View};
use bytes::Bytes;
use std::ops::Range;
use std::sync::OnceLock;

/// Wraps a view and reports each damage error to the callback.
pub struct ReportingView<'a, V> {
    pub view: V,
    pub callback: &'a OnceLock<OnDamage>,
}

impl<V> ReportingView<'_, V> {
    fn report<T>(&self, result: Result<T, Error>) -> Result<T, Error> {
        if let (Err(error), Some(callback)) = (&result, self.callback.get())
            && error.is_damage()
        {
            callback(error);
        }
        result
    }
}

impl<V: View> View for ReportingView<'_, V> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.report(self.view.get(key))
    }

    fn visit(&self, range: Range<&[u8]>, order: Order, row: OnRow) -> Result<(), Error> {
        self.report(self.view.visit(range, order, row))
    }
}
