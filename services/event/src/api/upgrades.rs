//! The message with which `db` tells a topic that the fields of a table have changed.

use super::TOPIC;
use wire::limits::Bound;

const TABLE: Bound = Bound::bytes(0, 64);
const ALTERATION: Bound = Bound::bytes(0, 512 << 10);

wire::api_types! {
    /// Gives the records in a table's earlier events their new form, whenever they are delivered.
    pub struct UpgradeEventsRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The changes, as JSON.
        #[schemars(transform = ALTERATION.on())]
        pub alteration: String,
    }
}
