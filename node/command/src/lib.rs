//! What the commands of the command line share: their error, their output, their connection to a node and the services
//! of the binary. `node/cli` has the commands, and `node/import`, `node/restore` and `node/test` do the work of the largest.

pub mod connect;
pub mod context_file;
pub mod env;
pub mod failure;
pub mod linked;
pub mod local_nodes;
pub mod output;
pub mod report;
pub mod spinner;
pub mod stops;
pub mod table;
