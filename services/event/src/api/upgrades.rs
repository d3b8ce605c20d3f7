//! The messages with which `db` tells a topic that the fields of a table have changed, or that records are erased.

use super::TOPIC;
use wire::limits::Bound;

const TABLE: Bound = Bound::bytes(0, 64);
const ID: Bound = Bound::bytes(0, 256);
const VERSION: Bound = Bound::range(0, i64::MAX);
const RECORDS: Bound = Bound::items(0, 1000);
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

    /// Hides erased records in a table's earlier events.
    pub struct EraseEventsRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The records.
        #[schemars(transform = RECORDS.on())]
        pub records: Vec<ErasedRecord>,
    }

    /// A record that has been erased.
    pub struct ErasedRecord {
        /// Its id. An empty id stands for every record of the table.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// Its first version. Earlier events with its id are those of another record.
        #[schemars(transform = VERSION.on())]
        pub created: i64,
        /// Its last version. Later events with its id are those of another record.
        #[schemars(transform = VERSION.on())]
        pub version: i64,
    }
}
