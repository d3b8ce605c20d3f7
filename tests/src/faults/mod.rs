//! Fault injection for real nodes: damaged files, failing system calls, full disks, wrong clocks and network
//! partitions.

mod bits;
mod clock;
mod failing;
mod fast_forward;
mod names;
mod network;
mod space;

pub use bits::{crc32, cut, flip, flip_in_largest_table, last_written_page, segments};
pub use clock::Clock;
pub use failing::{Call, Failing, FailingCalls};
pub use fast_forward::FastForward;
pub use names::NameServers;
pub use network::{Cut, Network};
pub use space::Namespace;
