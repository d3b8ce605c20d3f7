//! The endpoints, errors, requests and responses of the `minecraft` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { minecraft [BuiltIn]:
    [ContactsAnyServer] reads Handler Ping(PingRequest) -> PingResponse;
}

/// No address was given.
pub const MISSING_ADDRESS: Reason = Reason::bad_request("missing_address");
/// The address is not `host` or `host:port`.
pub const BAD_ADDRESS: Reason = Reason::bad_request("bad_address");
/// The server did not answer as a Java Edition server does.
pub const NOT_MINECRAFT: Reason = Reason { code: 502, word: "not_minecraft" };

const ADDRESS: Bound = Bound::bytes(1, 512).missing(MISSING_ADDRESS, "missing address");

api_types! {
    /// Ask a Minecraft Java Edition server for its status.
    pub struct PingRequest {
        /// The server, as `host` or `host:port`. Without a port, its SRV record is used, or else port 25565.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
    }

    /// The server's status.
    pub struct PingResponse {
        /// The round trip in milliseconds, at least 1.
        pub latency: u32,
        /// The number of players online.
        pub players: i32,
        /// The most players that the server admits.
        pub max_players: i32,
        /// The protocol version.
        pub protocol: i32,
        /// The server's icon as a PNG data URL, if it has one.
        pub favicon: String,
        /// The message of the day, without formatting.
        pub motd: String,
        /// The name of the server's version.
        pub version: String,
        /// Up to 100 of the players online, as the server chooses them.
        pub sample: Vec<PlayerSample>,
        /// When the server answered. An answer is reused for 10 seconds.
        pub updated: Rfc3339,
    }

    /// A player who is online.
    pub struct PlayerSample {
        /// The player's UUID.
        pub uuid: String,
        /// The player's name.
        pub name: String,
    }
}
