//! Writes: their validation, and their commit at the head of a standalone table.

pub mod commit;
pub mod positions;
pub mod validation;
