//! Finds the node's engine and gateway.

use crate::engine::{Engine, SharedEngine};
use crate::gateway::{Gateway, SharedGateway};
use crate::reasons::ENGINE_DOWN;
use sdk::{Cx, Error, Result};
use std::sync::Arc;

pub(crate) fn engine(cx: &Cx) -> Result<Arc<dyn Engine>> {
    cx.node_context().resource::<SharedEngine>().map(|shared| shared.0.clone()).ok_or_else(no_engine)
}

pub(crate) fn gateway(cx: &Cx) -> Result<Arc<dyn Gateway>> {
    cx.node_context().resource::<SharedGateway>().map(|shared| shared.0.clone()).ok_or_else(no_engine)
}

fn no_engine() -> Error {
    ENGINE_DOWN.refuse("this node cannot run functions, because it was not started by the `commons` program")
}
