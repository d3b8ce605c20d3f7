//! What end users may read and write: a table's rules, and the writes that are checked against them.

pub mod checked;
pub mod rules;
