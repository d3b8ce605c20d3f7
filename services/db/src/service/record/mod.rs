//! One record: its stored form, its parsed document, the fields that name its values, and its words.

pub mod comparison;
pub mod decimal;
pub mod document;
pub mod field;
pub mod keys;
pub mod mark;
pub mod outline;
pub mod selection;
pub mod stored;
pub mod text;
pub mod upgrades;
