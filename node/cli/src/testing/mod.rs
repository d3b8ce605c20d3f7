//! Test fixtures: a real node, and the demo service of `node-server`. That service is included as a file, because a
//! cargo feature for it would compile the server a second time for tests.

#[path = "../../../server/src/testing/demo.rs"]
mod demo;
pub mod live_node;

pub use demo::*;

/// Registers the whole catalogue, as `main` does.
pub fn link_services() {
    node_command::linked::register(crate::Linked {
        services: services::all,
        services_with_mail: |_| services::all(),
        engine: None,
        sql_engine: None,
        open_sqlite: None,
        workbook_reader: None,
        unzip: None,
        data_sets: services::data_sets,
        upgrade_saved_release: None,
        commit: None,
    });
}
