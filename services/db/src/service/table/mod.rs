//! The entities that store tables: the directory of names, the head that numbers every write, and the parts that hold
//! the records.

pub mod directory;
pub mod head;
pub mod history;
pub mod jump;
pub mod kind;
pub mod losses;
pub mod part;
pub mod restore;
pub mod rules;
