//! What services do differently for a preview, which is an account that expires and must not affect anybody outside it.

use sdk::{Cx, Result};
use std::pin::Pin;
use std::sync::Arc;

/// The most bytes of a label in a host name.
const ID_BYTES_MAX: usize = 63;

/// Whether an account is a preview, once the node has read it.
pub type Answer = Pin<Box<dyn Future<Output = Result<bool>> + Send>>;

/// The resource with which a node tells whether an account is a preview.
pub struct Previews(pub Box<dyn Fn(Arc<str>) -> Answer + Send + Sync>);

/// Returns whether the calling account, or the host of a calling installation, is a preview.
pub async fn is_preview(cx: &Cx) -> Result<bool> {
    match cx.node_context().resource::<Previews>() {
        Some(previews) => previews.0(wire::installation::host(&cx.account()).into()).await,
        None => Ok(false),
    }
}

/// Returns the public id that an app or a function should claim. That of a preview ends in the random part of its
/// account's name, so that it takes no address that production may want, and leaves no service worker there.
pub async fn public_id(cx: &Cx, wanted: &str) -> Result<String> {
    if !is_preview(cx).await? {
        return Ok(wanted.into());
    }
    let account = cx.account();
    let suffix = wire::installation::host(&account).rsplit('-').next().unwrap_or_default();
    Ok(format!("{}-{suffix}", &wanted[..wanted.floor_char_boundary(ID_BYTES_MAX - suffix.len() - 1)]))
}
