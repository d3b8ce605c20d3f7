//! The responses of an operation: its reply, and the error object under each status that it can return.

use crate::describe::DescribedEndpoint;
use serde_json::{Map, Value, json};
use wire::Kind;

/// The status, component name and description of each error response.
const ERRORS: &[(u16, &str, &str)] = &[
    (400, "BadRequest", "A field or header is missing or invalid, or the service refused the call. See `detail`."),
    (401, "Unauthorized", "The token is missing or invalid."),
    (403, "Forbidden", "The token does not allow this call or, in dev mode, a page of another origin sent it."),
    (404, "NotFound", "What the request refers to does not exist."),
    (408, "RequestTimeout", "The request did not arrive in time."),
    (409, "Conflict", "The resource already exists, or its state does not allow this call."),
    (410, "Gone", "What the request refers to, such as a position in a change feed, is no longer stored."),
    (413, "TooLarge", "The request, or a value in it, is too large."),
    (415, "UnsupportedMediaType", "The content type or content encoding is not supported."),
    (422, "IdReused", "The `Idempotency-Key` was used before with a different request."),
    (429, "TooManyRequests", "A queue is full or a limit has been reached. Retry after `Retry-After`."),
    (431, "HeadersTooLarge", "The query and headers are too long. This response has no error object."),
    (500, "Internal", "The node or the service failed. `outcome` says whether the call ran."),
    (501, "NotImplemented", "The endpoint is declared but not implemented yet."),
    (502, "BadGateway", "Another server that this call needs was unreachable or gave an invalid response."),
    (503, "Unavailable", "The cluster cannot serve the call at the moment. Retry after `Retry-After`."),
    (504, "DeadlineOver", "The call's deadline has passed. `outcome` says whether the call ran."),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    Get,
    Post,
}

/// Returns the `responses` of an operation. `reply` is a reference to the schema of the reply or of a stream's item.
pub fn of(endpoint: &DescribedEndpoint, method: Method, reply: &Value) -> Value {
    let mut all = Map::new();
    all.insert("200".into(), done(endpoint, method, reply));
    for (code, name, _) in ERRORS {
        if can_be(*code, endpoint, method) {
            all.insert(code.to_string(), json!({"$ref": format!("#/components/responses/{name}")}));
        }
    }
    // A service may declare a status that has no shared component.
    for error in &endpoint.errors {
        let described = || error_response(error.code, "The service refused the call. `reason` says why.");
        all.entry(error.code.to_string()).or_insert_with(described);
    }
    all.sort_keys();
    Value::Object(all)
}

fn done(endpoint: &DescribedEndpoint, method: Method, reply: &Value) -> Value {
    let examples: Map<String, Value> = endpoint
        .examples
        .iter()
        .enumerate()
        .map(|(n, example)| {
            (super::operation::example_name(n), json!({"summary": example.title, "value": example.response}))
        })
        .collect();
    let is_stream = endpoint.kind == Kind::Stream;
    let mut content = match is_stream {
        // Newline-delimited JSON is not one JSON value, so OpenAPI 3.1 has no schema for it. An extension field gives
        // the schema of each line.
        true => json!({"x-commons-item-schema": reply}),
        false => json!({"schema": reply}),
    };
    if !examples.is_empty() && !is_stream {
        content["examples"] = Value::Object(examples);
    }
    let description = match is_stream {
        true => format!(
            "{}\n\nThe body has one JSON object on each line, sent as it becomes available. Blank lines are \
             keep-alives. An error after the first item is sent as the last line.",
            endpoint.reply
        ),
        false => endpoint.reply.clone(),
    };
    let headers = [
        ("Commons-Idempotency-Kept-Seconds", takes_request_id(endpoint) && method == Method::Post),
        ("Commons-Stale", may_be_stale(endpoint)),
    ];
    let headers: Map<String, Value> = headers
        .into_iter()
        .filter(|(_, is_sent)| *is_sent)
        .map(|(name, _)| (name.to_string(), json!({"$ref": format!("#/components/headers/{name}")})))
        .collect();
    json!({"description": description, "content": {"application/json": content}, "headers": headers})
}

/// Returns whether the endpoint can be answered from a node's local rows, which may be stale.
pub fn may_be_stale(endpoint: &DescribedEndpoint) -> bool {
    matches!(endpoint.kind, Kind::Query | Kind::Gather)
}

/// Returns whether the endpoint can have effects, so that it takes a request id.
pub fn takes_request_id(endpoint: &DescribedEndpoint) -> bool {
    matches!(endpoint.kind, Kind::Command | Kind::Handler)
}

fn can_be(code: u16, endpoint: &DescribedEndpoint, method: Method) -> bool {
    let refuses = |code: u16| endpoint.errors.iter().any(|error| error.code == code);
    // A service that does not list its errors may return any of the usual statuses.
    let unlisted = !endpoint.lists_errors && endpoint.kind != Kind::Gather;
    match code {
        400 | 401 | 403 | 429 | 431 | 500 | 503 | 504 => true,
        404 | 409 => refuses(code) || unlisted,
        408 | 415 => method == Method::Post,
        410 => refuses(code) || unlisted && endpoint.kind == Kind::Stream,
        502 => refuses(code) || unlisted && matches!(endpoint.kind, Kind::Handler | Kind::Stream),
        413 => method == Method::Post || refuses(code),
        422 => refuses(code) || takes_request_id(endpoint) && method == Method::Post,
        501 => refuses(code) || !endpoint.not_yet.is_empty(),
        _ => refuses(code),
    }
}

/// Returns `components.responses`.
pub fn components() -> Value {
    Value::Object(ERRORS.iter().map(|(code, name, text)| (name.to_string(), error_response(*code, text))).collect())
}

fn error_response(code: u16, description: &str) -> Value {
    if code == 431 {
        return json!({"description": description});
    }
    let mut headers = json!({
        "Commons-Outcome": {"$ref": "#/components/headers/Commons-Outcome"},
        "Commons-Source": {"$ref": "#/components/headers/Commons-Source"},
    });
    if matches!(code, 429 | 503) {
        headers["Retry-After"] = json!({"$ref": "#/components/headers/Retry-After"});
    }
    let schema = json!({"$ref": "#/components/schemas/Error"});
    json!({"description": description, "headers": headers, "content": {"application/json": {"schema": schema}}})
}

/// Returns `components.headers`.
pub fn headers() -> Value {
    json!({
        "Commons-Outcome": {
            "description": "The `outcome` of the error.",
            "schema": {"type": "string", "enum": ["not_run", "ran", "unknown"]},
        },
        "Commons-Source": {
            "description": "The `source` of the error.",
            "schema": {"type": "string", "enum": ["cluster", "service"]},
        },
        "Retry-After": {
            "description": "The number of seconds after which a retry may succeed.",
            "schema": {"type": "integer", "minimum": 1},
        },
        "Commons-Stale": {
            "description": "This header is `true` if the reply may be stale, as `Commons-Stale-Ok` allowed. It is \
                absent otherwise.",
            "schema": {"type": "boolean"},
        },
        "Commons-Idempotency-Kept-Seconds": {
            "description": "How long the reply is stored under the `Idempotency-Key`, counted from the first request.",
            "schema": {"type": "integer"},
        },
    })
}

pub fn error_schema() -> Value {
    let text = |description: &str| json!({"type": "string", "description": description});
    json!({
        "type": "object",
        "description": "A failed call.",
        "properties": {
            "id": text("The endpoint as `service.endpoint` in lower case, or `v1` for errors of the API itself."),
            "code": {"type": "integer", "format": "int32", "description": "The HTTP status."},
            "detail": text("A message for people, which names the field and the rule."),
            "status": text("The standard reason phrase of the HTTP status."),
            "reason": text("A stable code for programs."),
            "outcome": {
                "type": "string",
                "enum": ["not_run", "ran", "unknown"],
                "description": "Whether the call ran. After `unknown`, retry only with the same `Idempotency-Key`.",
            },
            "source": {
                "type": "string",
                "enum": ["cluster", "service"],
                "description": "Whether the error comes from the service's own rules or from the cluster.",
            },
            "retry_after_ms": {
                "type": "integer",
                "format": "uint32",
                "minimum": 0,
                "description": "The milliseconds after which a retry may succeed, or 0 if that is unknown.",
            },
            "failed_at": {
                "type": "object",
                "description": "The part of the request that was refused: the index of a `write` or a `check`, a `rule`, and the bad `fields` of a record. Not every error has it.",
            },
            "data": {
                "type": "object",
                "description": "The object that the endpoint of a package has added to its refusal. Not every error has it.",
            },
            "hint": text("Advice for people on how to fix the error. Not every error has it, and its text may change."),
        },
        "required": ["id", "code", "detail", "status", "reason", "outcome", "source", "retry_after_ms"],
    })
}
