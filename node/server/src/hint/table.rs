//! The hints that belong to no single service, by error reason.

/// The hint for any other error whose outcome is unknown.
pub const OUTCOME_UNKNOWN: &str = "The call may or may not have run. Retry with the same request id (Idempotency-Key).";

/// The reason and the hint of errors that the cluster returns, or that several services share.
pub const GENERAL: &[(&str, &str)] = &[
    (
        "bad_body",
        "The request could not be read. `commons describe SERVICE ENDPOINT` shows the fields, their types and an \
         example.",
    ),
    ("bad_field", "A field is outside its limits. `commons describe SERVICE ENDPOINT` lists them."),
    (
        "upgrade_pending",
        "This feature becomes available when every node runs the new release. `commons nodes` shows their versions.",
    ),
    (
        "foreign_origin",
        "Dev mode accepts calls without a token only from this machine. Send a token, or open the page on \
         localhost.",
    ),
    ("no_such_setting", "`commons config list` lists the settings."),
    ("not_configured", "`commons config list SERVICE` describes the settings that a service needs."),
    ("no_such_service", "`commons services` lists the services."),
    ("no_such_endpoint", "`commons describe SERVICE` lists the endpoints of a service."),
    (
        "too_large",
        "The request or its reply is over a size limit. Split it, or upload large content as a file with PUT \
         /v1/file/PROJECT/PATH.",
    ),
    (
        "request_id_reused",
        "This request id (Idempotency-Key) was already used for a different request. Repeat that request \
         unchanged to get its reply, at a public URL with the same cookies and other headers. Use a new id only for a \
         separate action. If the detail names a restore, no retry helps: check what remains of the call, and do the \
         rest yourself.",
    ),
    (
        "request_id_given_up",
        "This request id was fenced by an outcome lookup, so it will never run. Send the call with a new id.",
    ),
    (
        "overloaded",
        "The node has too much work queued. Wait a moment and retry; if it persists, send fewer calls at once or \
         add a node.",
    ),
    (
        "backlog",
        "Too many messages are waiting for delivery. Wait and retry; `commons doctor` shows what holds them up.",
    ),
    ("panicked", "This is a bug in Commons or in the service. `commons logs` shows the cause."),
    (
        "storage",
        "The node could not read or write its disk. Check the disk and the node's log, and run `commons doctor`.",
    ),
    (
        "cannot_decrypt",
        "The value was encrypted with another cluster secret, or it is damaged. Restore the original secret, or \
         store the value again.",
    ),
    ("not_yet", "This endpoint is declared but not implemented in this release."),
    (
        "no_leader",
        "A leader is being elected, which takes a few seconds. Retry with the same request id (Idempotency-Key); if \
         it persists, run `commons doctor`.",
    ),
    (
        "no_meta_leader",
        "The cluster's metadata group has no leader. Retry in a few seconds; if it persists, start the nodes that \
         are down.",
    ),
    (
        "no_quorum",
        "This node cannot reach a majority of the cluster. Try another node, and start or reconnect the nodes that \
         are down.",
    ),
    (
        "disk_full",
        "A node's disk is full, so only reads and deletes are accepted. Delete data, enlarge the disk or add a \
         node.",
    ),
    ("not_run", "No reachable node runs this service. Start a node whose --services includes it."),
    (
        "clock_off",
        "This node's clock differs too much from the other nodes' clocks, or has just jumped. Synchronise it with NTP, \
         and use another node meanwhile.",
    ),
    (
        "leader_lost",
        "The leader changed during the call, so it may or may not have run. Retry with the same request id \
         (Idempotency-Key).",
    ),
    ("stopping", "This node is shutting down. Retry with the same request id (Idempotency-Key) on another node."),
    (
        "deadline",
        "The call did not finish in time, and a write may still take effect. Retry with the same request id \
         (Idempotency-Key), or allow more time with Commons-Timeout-Ms.",
    ),
    (
        "settling",
        "The call ran, but its follow-up steps have not finished. Retry with the same request id (Idempotency-Key) \
         to get the reply.",
    ),
    ("request_too_slow", "The request did not arrive in time. Check the connection and send it again."),
    (
        "insufficient_scope",
        "The token's scopes do not allow this call. Create a token with the named scope: `commons token create`.",
    ),
    (
        "account_suspended",
        "The account is suspended or deleted. An operator can lift a suspension with account.Update.",
    ),
    (
        "storage_quota",
        "The account stores more than its quota. Delete data, or ask an operator to raise the quota with \
         account.Update.",
    ),
    (
        "rate_limited",
        "The account is over its call quota. Wait and retry, or ask an operator to raise the quota with \
         account.Update.",
    ),
    ("slow_reader", "The stream was closed because its reader fell behind. Reconnect and read faster."),
    (
        "forbidden_address",
        "The node does not call private or local addresses. Use a public address, or start the node with --outbound \
         private.",
    ),
    ("outbound_off", "The node was started with --outbound off, so it calls no other server."),
    ("outbound_paused", "An operator has paused calls to other servers. Retry after they are resumed."),
    ("outbound_busy", "Too many calls to other servers are in progress. Wait a moment and retry."),
    ("no_such_link", "The link is incomplete, or what it points to no longer exists. Ask for a new link."),
    ("link_expired", "The link has expired. Ask for a new link."),
    ("stale_version", "The record changed after you read it. Read it again and retry with its current version."),
    (
        "other_version",
        "The key changed or was deleted after you read it. Read it again and retry with its current version.",
    ),
    (
        "not_absent",
        "The call sets the key only if it is absent, but the key exists. Delete it first, or drop that condition.",
    ),
    (
        "unrecognised_image",
        "The content is not a picture in a supported format. Send a JPEG, PNG, GIF, WebP, BMP or TIFF file.",
    ),
];
