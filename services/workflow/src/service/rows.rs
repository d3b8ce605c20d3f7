//! The rows of a workflow's entity. Its code and its runs are stored by `actor`.

use crate::api::Triggers;
use sdk::Row;

pub static TRIGGERS: Row<Triggers> = Row::new("triggers");
