//! The requests and responses of previews.

use super::{Actor, GIVEN, NAME};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time};

/// The account has [`PREVIEWS_MAX`] previews.
pub const TOO_MANY_PREVIEWS: Reason = Reason::conflict("too_many_previews");

/// The most previews that an account can have at a time. There can be one more while it replaces another.
pub const PREVIEWS_MAX: usize = 20;
/// The longest life of a preview.
pub const PREVIEW_DAYS_MAX: i64 = 30;

const TTL: Bound = Bound::range(0, PREVIEW_DAYS_MAX * 86_400);

/// Creates a preview, which is an empty account that expires and keeps its mail and text messages in the outbox. It gets
/// the quotas of its owner. Earlier previews of this name stay until they are deleted or expire. Needs the scope `account:preview`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreatePreviewRequest {
    /// The account that owns the preview. Empty means the caller's own.
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// The preview's name, such as that of a branch.
    #[schemars(transform = GIVEN.on())]
    pub name: String,
    /// The seconds after which the preview is deleted. 0 means a week.
    #[schemars(transform = TTL.on())]
    pub ttl: i64,
    /// The caller. The node sets this field and ignores the value that is sent.
    pub by: Option<Actor>,
}

/// A new preview.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreatePreviewResponse {
    /// The name of the preview's own account.
    pub account: String,
    /// A token of that account with the scopes `*`, `account` and `package`. It is shown only once.
    pub secret: String,
    /// When the preview is deleted.
    pub expires: Time,
    /// The accounts of the earlier previews of this name.
    pub earlier: Vec<String>,
}

/// Deletes the previews of one name with their data, if there are any. Needs the scope `account:preview`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeletePreviewRequest {
    /// The account that owns the preview. Empty means the caller's own.
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// The preview's name.
    #[schemars(transform = GIVEN.on())]
    pub name: String,
    /// The account of one preview of that name, to delete only that one.
    #[schemars(transform = NAME.on())]
    pub preview: String,
    /// The caller. The node sets this field and ignores the value that is sent.
    pub by: Option<Actor>,
}
