//! TEMPORARY-ALIAS: former module paths and names that other crates still use. Delete this file with its last user.

pub mod host {
    pub use crate::driver::Committed; // TEMPORARY-ALIAS
    pub use crate::driver::EventCallback as Post; // TEMPORARY-ALIAS
    pub use crate::driver::Inbox; // TEMPORARY-ALIAS
    pub use crate::driver::ProposalOutcome as Ended; // TEMPORARY-ALIAS
    pub use crate::driver::ShardConfig as Place; // TEMPORARY-ALIAS
    pub use crate::driver::ShardDriver as Host; // TEMPORARY-ALIAS
    pub use crate::driver::ShardEvent as Word;
    pub use crate::driver::group_time; // TEMPORARY-ALIAS
    pub use crate::driver::has_work; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
}

pub mod leaving {
    pub use crate::system::account_data::ACCOUNT_SERVICE as STAYS;
    pub use crate::system::account_data::*; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
}

pub mod machine {
    pub use crate::node_services::NodeConfig as Me; // TEMPORARY-ALIAS
}

pub mod outcome {
    pub use crate::system::SERVICE; // TEMPORARY-ALIAS
    pub use crate::system::outcome::*; // TEMPORARY-ALIAS
}

pub mod parcel {
    pub use crate::messaging::Ack as Receipt; // TEMPORARY-ALIAS
    pub use crate::messaging::AckCallback as ReceiptTo; // TEMPORARY-ALIAS
    pub use crate::messaging::IncomingBatch as Arrived; // TEMPORARY-ALIAS
    pub use crate::messaging::Invocation as Letter; // TEMPORARY-ALIAS
    pub use crate::messaging::Launch; // TEMPORARY-ALIAS
    pub use crate::messaging::Message; // TEMPORARY-ALIAS
    pub use crate::messaging::MessageBatch as Parcel; // TEMPORARY-ALIAS
    pub use crate::messaging::MessageKind as What; // TEMPORARY-ALIAS
    pub use crate::messaging::OutboxRelay as Carrier; // TEMPORARY-ALIAS
    pub use crate::messaging::ShardAddress as End; // TEMPORARY-ALIAS
    pub use crate::messaging::TimerBlockers as Hinders; // TEMPORARY-ALIAS
}

pub mod parked {
    pub use crate::system::parked::*;
    pub use crate::system::{LIMIT, PAGE, PAGE_MAX}; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
}

pub mod surroundings {
    pub use crate::env::Env as Surroundings; // TEMPORARY-ALIAS
    pub use crate::env::SystemEnv as Real; // TEMPORARY-ALIAS
}

pub mod sys {
    pub use crate::system::backlog::Backlog; // TEMPORARY-ALIAS
    pub use crate::system::tables::ChannelInfo as LaneShown; // TEMPORARY-ALIAS
    pub use crate::system::tables::JobInfo as JobShown; // TEMPORARY-ALIAS
    pub use crate::system::tables::TimerInfo as TimerShown;
    pub use crate::system::tables::*; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
}

pub mod tree {
    pub use crate::system::hot::HotEntity; // TEMPORARY-ALIAS
    pub use crate::system::tree::QuarantinedEntity as RestingEntity; // TEMPORARY-ALIAS
    pub use crate::system::tree::ServiceInfo as ServiceShown; // TEMPORARY-ALIAS
    pub use crate::system::tree::ShardInfo as ShardShown;
    pub use crate::system::tree::*; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
}
