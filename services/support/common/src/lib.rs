//! Code that several services share: change feeds, dates, lifetimes, record versions, embedded data sets and text.
//!
//! Modules with heavy dependencies need the feature `implementation`.

pub mod changes;
pub mod csv;
pub mod day;
#[cfg(feature = "implementation")]
pub mod embedded;
mod hidden;
pub mod inner;
pub mod lifetime;
#[cfg(feature = "implementation")]
pub mod media;
pub mod numbered;
pub mod preview;
#[cfg(feature = "implementation")]
pub mod prose;
pub mod records;
#[doc(hidden)]
pub mod test_limits;
#[doc(hidden)]
pub mod user_tables;
pub mod versions;
pub mod workbook;
