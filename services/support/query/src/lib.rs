//! Query syntax, sort keys and cursors, shared by `db` and `search`, and the field types of tables.
//!
//! The error reasons are always compiled. The rest needs the feature `implementation`.

#[cfg(feature = "implementation")]
pub mod by_json;
#[cfg(feature = "implementation")]
pub mod field_types;
#[cfg(feature = "implementation")]
pub mod lint;
#[cfg(feature = "implementation")]
pub mod sort_key;
#[cfg(feature = "implementation")]
pub mod syntax;

use sdk::Reason;

/// The query is invalid. The detail gives the position and what was expected there.
pub const BAD_QUERY: Reason = Reason::bad_request("bad_query");
/// The cursor did not come from a page with this sort order.
pub const BAD_CURSOR: Reason = Reason::bad_request("bad_cursor");
/// `order` is neither `asc` nor `desc`, or the field to sort by is not a valid field name.
pub const BAD_ORDER: Reason = Reason::bad_request("bad_order");
