//! The endpoints, errors, requests and responses of the `ping` service.

use wire::limits::Bound;
use wire::{Reason, api_types, endpoints};

endpoints! { ping [BuiltIn]:
    [ContactsAnyServer] reads Handler Ip(IpRequest) -> IpResponse;
    [ContactsAnyServer] Handler Tcp(TcpRequest) -> TcpResponse;
    [ContactsAnyServer] Handler Url(UrlRequest) -> UrlResponse;
}

/// No address was given.
pub const MISSING_ADDRESS: Reason = Reason::bad_request("missing_address");
/// The address is malformed, or lacks the port that `Tcp` needs.
pub const BAD_ADDRESS: Reason = Reason::bad_request("bad_address");
/// The HTTP method is not supported.
pub const BAD_METHOD: Reason = Reason::bad_request("bad_method");
/// Data may not be sent to a mail server's port.
pub const FORBIDDEN_PORT: Reason = Reason::forbidden("forbidden_port");

const ADDRESS: Bound = Bound::bytes(1, 2048).missing(MISSING_ADDRESS, "missing address");
const DATA: Bound = Bound::bytes(0, 4096);
const METHOD: Bound = Bound::bytes(0, 16);

api_types! {
    /// Send four ICMP echo requests to a host.
    pub struct IpRequest {
        /// A host name or an IP address.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
    }

    /// Whether the host answered.
    pub struct IpResponse {
        /// `OK`, or the reason for the failure, such as `timeout` or `no such host`. It is `OK (tcp)` if the node may not
        /// send ICMP and reached port 443 or 80 instead.
        pub status: String,
        /// The mean round trip, such as `10.5ms`. It is empty if the host did not answer.
        pub latency: String,
        /// The number of echo requests that were sent.
        pub sent: i32,
        /// The number of echo requests that were answered.
        pub received: i32,
    }

    /// Connect to a TCP port.
    pub struct TcpRequest {
        /// The host and port, as `host:port`.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
        /// Text to send exactly as given. If it is not empty, the first line of the reply is read.
        #[schemars(transform = DATA.on())]
        pub data: String,
    }

    /// Whether the port accepted the connection.
    pub struct TcpResponse {
        /// `OK`, or the reason for the failure, such as `connection refused`, `timeout` or `no such host`.
        pub status: String,
        /// The first line of the reply with its line ending, or what arrived in 3 seconds, up to 4 KiB.
        pub data: String,
    }

    /// Request a URL and follow up to 10 redirects.
    pub struct UrlRequest {
        /// The URL. The default scheme is https.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
        /// The HTTP method. The default is GET.
        #[schemars(transform = METHOD.on())]
        pub method: String,
    }

    /// The status of the URL.
    pub struct UrlResponse {
        /// The HTTP status, such as `200 OK`, or the reason why there is none.
        pub status: String,
        /// The HTTP status code, or 0 if there is none.
        pub code: i32,
    }
}
