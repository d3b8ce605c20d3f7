//! The texts of the hints, by error reason.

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
        "This request id (Idempotency-Key) was already used for a different request. Use a new id for each action.",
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
        "This node's clock differs too much from the other nodes' clocks. Synchronise it with NTP, and use another \
         node meanwhile.",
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
        "The call was to set the key only if it had no value. Delete the key first, or drop that condition.",
    ),
    (
        "unrecognised_image",
        "The content is not a picture in a supported format. Send a JPEG, PNG, GIF, WebP, BMP or TIFF file.",
    ),
];

/// The service, the reason and the hint of errors whose `detail` is terse, mostly because it is M3O's.
pub const SERVICES: &[(&str, &str, &str)] = &[
    ("analytics", "not_found", "No event with this name has been tracked. analytics.List shows the names."),
    (
        "cache",
        "not_an_integer",
        "The stored value is not a whole number, so it cannot be counted. Replace it with cache.Set.",
    ),
    ("cache", "out_of_range", "The result would not fit into a 64-bit integer. Reset the counter with cache.Set."),
    ("chat", "group_not_found", "No group has this id. chat.List shows the existing ones."),
    ("chat", "not_a_member", "Only members can do this. Add the user with chat.Join or chat.Invite."),
    ("chat", "private_group", "Users cannot join a private group by themselves. Add the user with chat.Invite."),
    ("comments", "comment_not_found", "No comment has this id. comments.List shows the existing ones."),
    ("comments", "missing_id", "Set the comment's `id`, which comments.Create returned."),
    ("contact", "contact_not_found", "No contact has this id. contact.List shows the existing ones."),
    ("cron", "already_exists", "A job with this id exists. Choose another id, or delete the job with cron.Delete."),
    ("cron", "not_found", "No job has this id. cron.Jobs shows the existing ones."),
    (
        "db",
        "already_exists",
        "The table has a record with this id. Change it with db.Update, or leave the id out to get a new one.",
    ),
    ("db", "not_found", "The record or index does not exist in this table. Check `table` and the id or name."),
    ("emoji", "not_found", "No emoji matches. Look for one with emoji.Search."),
    (
        "file",
        "file_changed",
        "The file is not at the version that the call requires. Read it again and retry with its current version.",
    ),
    ("file", "file_not_found", "The project has no file at this path. file.List shows its files."),
    ("holidays", "unknown_country", "holidays.Countries lists the supported country codes."),
    (
        "image",
        "foreign_url",
        "The URL is not that of a picture of this account. Use the URL that image.Upload returned.",
    ),
    ("image", "not_found", "The account has no such picture. image.List shows its pictures."),
    ("joke", "unknown_category", "joke.Categories lists the categories."),
    ("lists", "list_not_found", "No list has this id. lists.List shows the existing ones."),
    ("lists", "missing_id", "Set the list's `id`, which lists.Create returned."),
    ("location", "not_found", "Nothing is saved under this id. Save a position with location.Save."),
    ("notes", "missing_id", "Set the note's `id`, which notes.Create returned."),
    ("notes", "note_not_found", "No note has this id. notes.List shows the existing ones."),
    ("otp", "missing_id", "Set `id` to the user, email address or phone number that the code is for."),
    (
        "search",
        "already_exists",
        "An index with this name exists. Use it as it is, or delete it with search.DeleteIndex.",
    ),
    ("search", "not_found", "The index or the record does not exist. search.ListIndexes shows the indexes."),
    (
        "secret",
        "not_found",
        "No secret has this key, or its value has nothing at this path. secret.List shows the keys.",
    ),
    ("space", "already_exists", "An object with this name exists. Replace it with space.Update."),
    ("space", "object_not_found", "No object has this name. space.List shows the existing ones."),
    ("time", "invalid_location", "Set `location` to a city or to a time zone such as Europe/London."),
    ("time", "location_not_found", "Use a larger city nearby, or a time zone such as Europe/London."),
    (
        "url",
        "already_exists",
        "A short link with this id exists. Choose another id, or change the link with url.Update.",
    ),
    ("url", "not_found", "There is no such short link. url.List shows the existing ones."),
    ("user", "bad_token", "A code works once and for a limited time. Request a new email and use the code in it."),
    ("user", "email_taken", "Another user has this email address. Log in with user.Login, or reset the password."),
    ("user", "id_taken", "Another user has this id. Leave `id` out to get a new one."),
    ("user", "mail_not_configured", "Add a mail server with `commons config set email.smtp_url`."),
    (
        "user",
        "not_found",
        "The user or session does not exist. A session also disappears when it expires or its user logs out.",
    ),
    ("user", "user_suspended", "The user is suspended. Lift the suspension with user.Suspend."),
    ("user", "username_taken", "Another user has this username. Choose a different one."),
    ("wallet", "already_exists", "A wallet with this id exists. Use it, or choose another id."),
    ("wallet", "has_holds", "The wallet has open holds. End them with wallet.Capture or wallet.Void first."),
    (
        "wallet",
        "insufficient_credit",
        "The wallet's available balance is below the amount. Add to it with wallet.Credit, or release holds with \
         wallet.Void.",
    ),
    ("wallet", "invalid_account", "No wallet has this id. Create it with wallet.Create."),
    (
        "wallet",
        "invalid_amount",
        "The amount must be at least 1, must keep the balance within 64 bits, and cannot exceed the hold that it \
         captures.",
    ),
    (
        "wallet",
        "invalid_hold",
        "The hold does not exist, or it was captured, voided or has expired. wallet.Holds lists the open ones.",
    ),
    (
        "wallet",
        "key_reused",
        "This `idempotency_key` was already used for a different request. Use a new key for each payment.",
    ),
    ("wallet", "missing_reference", "Set `reference` to a note on what the payment is for."),
    ("wallet", "total_out_of_range", "A total does not fit into a 64-bit integer. Ask for a shorter period."),
    ("wordle", "invalid_guess", "Set `word` to a five-letter word."),
];
