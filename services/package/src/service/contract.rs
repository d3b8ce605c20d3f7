//! Holds an endpoint's requests, replies and refusals to its declaration.

use super::undeclared::SideSchema;
use super::{nulls, trimming};
use crate::api::*;
use guest::endpoint::{Contract, REFUSED};
use guest::http::HttpResponse;
use guest::reader::Reader;
use guest::reasons::FAILED;
use lru::LruCache;
use sdk::EndUser;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_db::json_schema::{Defaults, Validator, fill_defaults};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use wire::endpoint::{decode, encode};
use wire::error::reasons::{BAD_FIELD, UNKNOWN_FIELD};
use wire::{BadField, exact};

const CACHED_MAX: NonZeroUsize = NonZeroUsize::new(1024).unwrap();
/// The statuses that an endpoint passes on from its own calls, whatever it declares.
const TEMPORARY: [u16; 3] = [429, 503, 504];

/// A node's compiled declarations, by their text.
struct Cache(Mutex<LruCache<String, Arc<Compiled>>>);

impl Default for Cache {
    fn default() -> Cache {
        Cache(Mutex::new(LruCache::new(CACHED_MAX)))
    }
}

/// Compiles a declaration, unless the node has done so recently.
pub fn compiled(cx: &Cx, declaration: String) -> Result<Arc<Compiled>> {
    let cache = cx.node_context().resources().get_or_default::<Cache>();
    let lock = || cache.0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(compiled) = lock().get(&declaration) {
        return Ok(compiled.clone());
    }
    let compiled = Arc::new(Compiled::new(&declaration)?);
    lock().put(declaration, compiled.clone());
    Ok(compiled)
}

/// Prints a declaration so that neither its summary nor the order of its keys matters.
pub fn comparable(declared: &Declaration) -> String {
    let mut json = serde_json::json!(declared.clone().summary(String::new()));
    json.sort_all_objects();
    json.to_string()
}

/// A declaration with its schemas compiled.
pub struct Compiled {
    pub comparable: String,
    pub reads: bool,
    pub limit: Vec<String>,
    pub end_users: bool,
    pub visitors: bool,
    pub stream: bool,
    request_schema: SideSchema,
    request: Validator,
    pub response_schema: SideSchema,
    response: Validator,
    pub errors: BTreeMap<String, u16>,
}

impl Compiled {
    /// Compiles the result of [`Declaration::to_text`].
    pub fn new(text: &str) -> Result<Compiled> {
        let bad = |why: String| BAD_INTERFACE.refuse(format!("declaration: {why}"));
        let declared: Declaration = serde_json::from_str(text).map_err(|why| bad(why.to_string()))?;
        let comparable = comparable(&declared);
        let request_schema = Value::Object(declared.request.0);
        let response_schema = Value::Object(declared.response.0);
        Ok(Compiled {
            comparable,
            reads: declared.reads,
            limit: declared.limit,
            end_users: declared.end_users,
            visitors: declared.visitors,
            stream: declared.stream,
            request: Validator::new(&request_schema).map_err(bad)?,
            // A reply may hold a stored value that is older than its format.
            response: Validator::without_formats(&response_schema).map_err(bad)?,
            request_schema: SideSchema::new(request_schema).map_err(bad)?,
            response_schema: SideSchema::new(response_schema).map_err(bad)?,
            errors: declared.errors,
        })
    }

    /// Refuses a request with a field that its schema does not declare.
    pub fn check_declared(&self, request: &Map<String, Value>) -> Result<()> {
        let Some(path) = self.request_schema.undeclared_field(request) else { return Ok(()) };
        Err(UNKNOWN_FIELD.refuse(format!("unknown field `{path}`: the endpoint's schema does not declare it")))
    }

    /// Returns the request with its defaults, if it then fits its schema. As for built-in endpoints, a null stands for a
    /// missing value, unless the schema admits it.
    pub fn admit(&self, request: Map<String, Value>) -> Result<Value> {
        match nulls::without_refused(&self.request_schema.root, &request) {
            Some(without_nulls) => self.admit_as_given(request).or_else(|_| self.admit_as_given(without_nulls)),
            None => self.admit_as_given(request),
        }
    }

    fn admit_as_given(&self, mut request: Map<String, Value>) -> Result<Value> {
        fill_defaults(&self.request_schema.root, &mut request, Defaults::All);
        let request = Value::Object(request);
        let Some(problem) = self.request.problem(request.clone()) else { return Ok(request) };
        Err(BAD_FIELD.refuse(problem).with_failed_at(|at| at.fields = self.request.bad_fields(request)))
    }

    /// Fails unless a reply fits its schema.
    pub fn check_reply(&self, reply: Value) -> Result<()> {
        if !reply.is_object() || exact::digits(&reply).is_some() {
            return Err(misfit("it must be an object"));
        }
        self.response.problem(reply).map_or(Ok(()), |problem| Err(misfit(&problem)))
    }

    /// Turns a refusal into the response that is stored for it. It fails if the refusal is not declared, and with the
    /// error itself if that is a limit or an outage, so that nothing is stored.
    pub fn refused(&self, body: &[u8], has_acted: bool) -> Result<HttpResponse> {
        let mut refusal = self.refusal(body)?;
        if has_acted {
            // This tells the journal of a calling trigger or step not to repeat the call under a new request id.
            let status = Some(refusal.code);
            refusal = refusal.with_failed_at(|at| at.status = status);
        }
        Ok(HttpResponse::default().status(REFUSED).body(Bytes(encode(&refusal)?)))
    }

    fn refusal(&self, body: &[u8]) -> Result<Error> {
        let unreadable = |_| FAILED.because("the endpoint's refusal cannot be read");
        let (reason, detail, options): (String, String, Value) = serde_json::from_slice(body).map_err(unreadable)?;
        let undeclared =
            || FAILED.because(format!("the endpoint's errors do not declare the refusal {reason}: {detail}"));
        // The detail may quote the caller, and a control character could disturb a log or a terminal.
        let printable = detail.replace(|c: char| c.is_control() && c != '\n', " ");
        let error = with_options(Error { reason: reason.clone().into(), ..FAILED.because(printable) }, &options);
        if let Some(code) = TEMPORARY.into_iter().find(|code| options["temporaryStatus"] == *code) {
            let error = Error { code, ..error }.with_failed_at(|at| at.status = Some(code));
            return Err(if options["source"] == "cluster" { error.by_cluster() } else { error });
        }
        Ok(Error { code: *self.errors.get(&reason).ok_or_else(undeclared)?, ..error })
    }
}

fn misfit(problem: &str) -> Error {
    FAILED.because(format!("the endpoint's reply does not fit its schema: {problem}"))
}

/// Adds the options `retryAfterMs` and `data` of a script's `Refusal`, which the engine has checked, and the `fields`
/// of a refusal that it passes on.
fn with_options(mut refusal: Error, options: &Value) -> Error {
    // The cast turns a time that has already passed into 0, and limits a wait to 49 days.
    refusal.retry_after_ms = options["retryAfterMs"].as_f64().unwrap_or_default().ceil() as u32;
    let fields = Vec::<BadField>::deserialize(&options["fields"]).unwrap_or_default();
    refusal.with_data(options.get("data").cloned()).with_failed_at(|at| at.fields = fields)
}

/// The declarations that apply to one call.
pub struct Declared {
    /// The one in the active interface, under which the caller was admitted.
    pub active: Arc<Compiled>,
    /// The one that the code was written for, if it differs.
    pub of_code: OnceLock<Arc<Compiled>>,
    pub user: Option<Arc<EndUser>>,
    pub reader: Option<Reader>,
}

impl Declared {
    /// Returns the declaration to which the code is held.
    pub fn for_code(&self) -> &Compiled {
        self.of_code.get().unwrap_or(&self.active)
    }
}

impl Contract for Declared {
    fn only_reads(&self) -> bool {
        self.active.reads
    }

    fn check(&self, mut response: HttpResponse, has_acted: bool) -> Result<HttpResponse> {
        if response.status != 200 {
            return self.for_code().refused(&response.body.0, has_acted);
        }
        // The response of a stream only says that it is complete.
        if self.reader.is_none() {
            self.check_item(&mut response.body.0)?;
        }
        Ok(response.headers(vec![]))
    }

    fn user(&self) -> Option<&Arc<EndUser>> {
        self.user.as_ref()
    }

    fn reader(&self) -> Option<&Reader> {
        self.reader.as_ref()
    }

    fn check_item(&self, json: &mut Vec<u8>) -> Result<()> {
        let text = str::from_utf8(json).map_err(|why| misfit(&why.to_string()))?;
        let mut item = exact::parse(text).map_err(|why| misfit(&why.to_string()))?;
        let declared = self.for_code();
        if trimming::remove_undeclared(&declared.response_schema, &mut item) {
            *json = exact::print(item.to_string()).into_bytes();
        }
        declared.check_reply(item)
    }
}

/// Turns a response that [`Contract::check`] has returned, now or in an earlier attempt, into the call's result.
pub fn result_of(response: HttpResponse) -> Result<CallResponse> {
    match response.status {
        REFUSED => Err(decode::<Error>(&response.body.0)?),
        _ => Ok(CallResponse { json: String::from_utf8_lossy(&response.body.0).into() }),
    }
}
