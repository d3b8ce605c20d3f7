//! The migration from formats 3 to 7.
//!
//! Those formats stored an *edition* with each schema, each version of code and each run. A missing edition meant 2026,
//! which had lenient rules, and 2027 had the rules that format 8 applies to everything.

mod background;
mod commands;
mod databases;
mod functions;
mod notes;
mod pushes;
mod runs;
mod search;
mod sign_in;
mod tables;

pub use pushes::upgrade_saved_release;

use sdk::Format;
use sdk::migration::Migration;

/// The migration to format 8.
pub static TO_FORMAT_8: Migration = Migration {
    format: Format::V8,
    steps: &[
        databases::STEPS,
        tables::STEPS,
        functions::STEPS,
        sign_in::STEPS,
        search::STEPS,
        runs::STEPS,
        background::STEPS,
        notes::STEPS,
    ],
    merged: commands::MERGED,
    reviews: runs::reviews,
};
