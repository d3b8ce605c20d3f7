//! The endpoint table. Each endpoint is defined once, and its route, schema, CLI command, form and client method are
//! derived from that definition.

mod convert;
mod macros;
#[doc(hidden)]
pub mod property;

use crate::codec;
use crate::coerce::Coercer;
use crate::error::{Error, reasons};
use crate::format::Format;
use crate::limits::{self, Limits};
use crate::names::has_destructive_verb;
use convert::{bad_body, from_json, to_json};
use property::Property;
use schemars::{JsonSchema, generate::SchemaSettings};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::sync::{Arc, OnceLock};

/// What an endpoint may do, and where it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Reads and writes one entity on its group's leader. The commands of an entity run one at a time.
    Command,
    /// Reads one entity, linearizably.
    Query,
    /// Queries all groups and merges the results in order, one page at a time (scatter-gather).
    Gather,
    /// Runs async code on the node that received the call. It reaches state through commands and queries.
    Handler,
    /// Runs async code that yields items as fast as the reader takes them.
    Stream,
    /// Has no state. It uses only its request and the clock and randomness of the node that received the call.
    Local,
}

/// The endpoint kinds as types, so that registering the wrong kind of function does not compile.
pub mod kind {
    /// Implemented by the six types of this module.
    pub trait EndpointKind: 'static {
        const KIND: super::Kind;
    }
    macro_rules! kinds {
        ($($name:ident),*) => {$(
            #[doc = concat!("[`super::Kind::", stringify!($name), "`] as a type.")]
            #[derive(Debug)]
            pub enum $name {}
            impl EndpointKind for $name {
                const KIND: super::Kind = super::Kind::$name;
            }
        )*};
    }
    kinds!(Command, Query, Gather, Handler, Stream, Local);
}

/// The entity that a request is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Key {
    /// The request has no entity. Any node answers it, or all groups do.
    None,
    /// The entity with this id.
    Entity(String),
    /// A new entity. The node that receives the call chooses its id, and chooses the same id on every retry (P12).
    New,
}

impl Key {
    /// Implements `key field` in the endpoint table.
    #[doc(hidden)]
    pub fn of(field: &str) -> Key {
        Key::Entity(field.to_string())
    }

    #[doc(hidden)]
    pub fn or_default(field: &str, default: &str) -> Key {
        Key::of(if field.is_empty() { default } else { field })
    }

    #[doc(hidden)]
    pub fn or_new(field: &str) -> Key {
        if field.is_empty() { Key::New } else { Key::of(field) }
    }
}

/// The default limit on the size of a request in the binary encoding.
pub const BODY_BYTES_MAX: usize = 1 << 20;

/// The request type of an endpoint, which also determines its response type and properties. The
/// [`endpoints!`](crate::endpoints) macro implements this trait.
pub trait Request: Serialize + DeserializeOwned + JsonSchema + Default + Clone + Send + Sync + 'static {
    /// The type of the reply, or of each item of a stream.
    type Response: Serialize + DeserializeOwned + JsonSchema + Send + Sync + 'static;
    /// The kind of the endpoint.
    type Kind: kind::EndpointKind;
    /// The name of the service, in lower case.
    const SERVICE: &'static str;
    /// The name of the endpoint as it appears in its path, such as `Credit`.
    const ENDPOINT: &'static str;
    /// A description of how the entity id is found, such as `id or "default"`.
    const KEY: &'static str = "";
    /// Whether only other services can call the endpoint.
    const INTERNAL: bool = false;
    /// Whether the request and reply are secret. They are then never traced or logged, and a stored reply is encrypted.
    const SENSITIVE: bool = false;
    /// Whether the endpoint only deletes data. It is then allowed on a full disk, so that users can free space.
    const FREES: bool = false;
    /// Whether the endpoint can delete data. The console then asks for confirmation. `FREES` implies this, and so does
    /// a name with a verb such as `Delete`.
    const DESTRUCTIVE: bool = false;
    /// Whether the endpoint changes nothing, so that a read-only token may call it. A handler or stream must declare
    /// this.
    const READS: bool = matches!(<Self::Kind as kind::EndpointKind>::KIND, Kind::Query | Kind::Gather | Kind::Local);
    /// Whether the reply waits until the command's messages, and any messages that they cause in turn, have been
    /// processed (P9).
    const SETTLES: bool = false;
    /// Whether the entities belong to the whole cluster, so that an id means the same entity for every account.
    const SHARED: bool = false;
    /// The limit on the size of the request in the binary encoding.
    const BODY_BYTES_MAX: usize = BODY_BYTES_MAX;
    /// The format that must be active before this endpoint can be called.
    const SINCE: Format = Format(0);
    #[doc(hidden)]
    const TEXT: TextCodec = TextCodec::NONE;
    #[doc(hidden)]
    const SET_CONTEXT: Option<SetContext> = None;
    /// The properties that the table declares for all of its endpoints.
    #[doc(hidden)]
    const TABLE_PROPERTIES: &'static [Property] = &[];
    /// The properties that the endpoint's own line declares.
    #[doc(hidden)]
    const PROPERTIES: &'static [Property] = &[];

    /// Returns the entity that this request is about.
    fn key(&self) -> Key {
        Key::None
    }
}

/// Takes an encoded request and an encoded context, and returns the request with that context in place of its own.
#[doc(hidden)]
pub type SetContext = fn(&[u8], &[u8]) -> Result<Vec<u8>, Error>;

/// Converts between callers' JSON text and the binary encoding without building a tree of the whole value. Each
/// function returns exactly what the general conversion would, or `None` to leave the work to that.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct TextCodec {
    /// Encodes a request that [`Endpoint::check_json`] accepts. It keeps big integers, and does not check limits.
    pub request: fn(&str) -> Option<Vec<u8>>,
    pub reply: fn(&[u8]) -> Option<String>,
}

impl TextCodec {
    pub const NONE: TextCodec = TextCodec { request: |_| None, reply: |_| None };
}

/// A [`Kind::Gather`] endpoint whose results come in pages. The runtime handles the limit, the cursor and the merge.
pub trait Page: Request<Kind = kind::Gather> {
    /// The type of one result.
    type Item: Serialize + DeserializeOwned + Send + 'static;
    /// The default and maximum page size.
    const LIMIT: Limit;

    /// Returns the request's `limit` and `cursor`. A limit of 0 or less means the default, and an empty cursor the
    /// start.
    fn wanted(&self) -> (i64, &str);
    /// Returns how many items to skip. This is the request's `offset`, for endpoints that have one.
    fn skip(&self) -> i64 {
        0
    }
    /// Builds the response from one page of items and the cursor of the next page.
    fn page(items: Vec<Self::Item>, cursor: String) -> Self::Response;
}

/// The default and maximum number of items on a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    pub default: u32,
    pub max: u32,
}

/// An endpoint with its types erased, which the ingress, CLI, console and docs iterate over. It is cheap to clone.
#[derive(Clone)]
pub struct Endpoint(Arc<Erased>);

impl std::ops::Deref for Endpoint {
    type Target = Erased;

    fn deref(&self) -> &Erased {
        &self.0
    }
}

/// A mutation affects only this value and none of its clones.
impl std::ops::DerefMut for Endpoint {
    fn deref_mut(&mut self) -> &mut Erased {
        Arc::make_mut(&mut self.0)
    }
}

/// The properties of an [`Endpoint`].
#[derive(Clone)]
pub struct Erased {
    /// See [`Request::SERVICE`].
    pub service: &'static str,
    /// See [`Request::ENDPOINT`].
    pub name: &'static str,
    pub kind: Kind,
    /// See [`Request::KEY`].
    pub key: &'static str,
    /// See [`Request::INTERNAL`].
    pub internal: bool,
    /// See [`Request::SENSITIVE`].
    pub sensitive: bool,
    /// See [`Request::FREES`].
    pub frees: bool,
    /// Whether [`Request::DESTRUCTIVE`] is declared or implied.
    pub destructive: bool,
    /// See [`Request::READS`].
    pub reads: bool,
    /// See [`Request::SETTLES`].
    pub settles: bool,
    /// See [`Request::SHARED`].
    pub shared: bool,
    /// See [`Request::BODY_BYTES_MAX`].
    pub body_bytes_max: usize,
    /// See [`Request::SINCE`].
    pub since: Format,
    /// The default and maximum page size of a [`Kind::Gather`] endpoint.
    pub limit: Option<Limit>,
    /// Returns the JSON Schema (draft 2020-12) of the request, including its doc comments.
    pub request: fn() -> Value,
    /// Returns the JSON Schema of the response.
    pub response: fn() -> Value,
    /// Returns a hash of the structure of both schemas. Two peers may use the binary encoding if their hashes are
    /// equal.
    pub schema_hash: fn() -> u64,
    /// Returns the entity that a binary request is about.
    pub key_of: fn(&[u8]) -> Result<Key, Error>,
    /// Converts a request from strict JSON to binary. For a caller's JSON, use [`Endpoint::read_json`].
    pub request_from_json: fn(Value) -> Result<Vec<u8>, Error>,
    pub request_to_json: fn(&[u8]) -> Result<Value, Error>,
    pub response_from_json: fn(Value) -> Result<Vec<u8>, Error>,
    pub response_to_json: fn(&[u8]) -> Result<Value, Error>,
    #[doc(hidden)]
    pub text: TextCodec,
    #[doc(hidden)]
    pub set_context: Option<SetContext>,
    #[doc(hidden)]
    pub table_properties: &'static [Property],
    line_properties: &'static [Property],
    check: fn(&[u8], &Limits) -> Result<Key, Error>,
    compiled: Arc<Compiled>,
}

/// What is compiled from the request's schema on first use, and shared between clones.
#[derive(Default)]
struct Compiled {
    limits: OnceLock<Limits>,
    schema: OnceLock<Coercer>,
}

impl Erased {
    #[inline(never)]
    fn shared(self) -> Endpoint {
        Endpoint(Arc::new(self))
    }

    fn of<R: Request>() -> Erased {
        Erased {
            service: R::SERVICE,
            name: R::ENDPOINT,
            kind: <R::Kind as kind::EndpointKind>::KIND,
            key: R::KEY,
            internal: R::INTERNAL,
            sensitive: R::SENSITIVE,
            frees: R::FREES,
            destructive: R::DESTRUCTIVE || R::FREES || has_destructive_verb(R::ENDPOINT),
            reads: R::READS,
            settles: R::SETTLES,
            shared: R::SHARED,
            body_bytes_max: R::BODY_BYTES_MAX,
            since: R::SINCE,
            limit: None,
            request: schema_of::<R>,
            response: schema_of::<R::Response>,
            schema_hash: schema_hash::<R>,
            key_of: |bytes| Ok(decode::<R>(bytes)?.key()),
            request_from_json: from_json::<R>,
            request_to_json: to_json::<R>,
            response_from_json: from_json::<R::Response>,
            response_to_json: to_json::<R::Response>,
            text: R::TEXT,
            set_context: R::SET_CONTEXT,
            table_properties: R::TABLE_PROPERTIES,
            line_properties: R::PROPERTIES,
            check: check::<R>,
            compiled: Arc::default(),
        }
    }
}

impl Endpoint {
    /// Returns the endpoint of the request type `R`.
    pub fn of<R: Request>() -> Endpoint {
        Erased::of::<R>().shared()
    }

    /// Returns the [`Kind::Gather`] endpoint of the request type `R`, including its page sizes.
    pub fn paged<R: Page>() -> Endpoint {
        Erased { limit: Some(R::LIMIT), request: page_schema_of::<R>, ..Erased::of::<R>() }.shared()
    }

    /// Returns the account that owns the entities in a call by `caller`. For shared entities this is the empty string,
    /// which is not the name of any account.
    pub fn space<'a>(&self, caller: &'a str) -> &'a str {
        if self.shared { "" } else { caller }
    }

    /// Returns the limits of the request's fields.
    pub fn limits(&self) -> &Limits {
        self.compiled.limits.get_or_init(|| Limits::of(&(self.request)()))
    }

    /// Returns the compiled schema of the request.
    pub fn request_schema(&self) -> &Coercer {
        self.compiled.schema.get_or_init(|| Coercer::of(&(self.request)()))
    }

    /// Refuses a binary request that does not decode or has a field outside its limits. The ingress calls this once for
    /// every request, and so must any caller that bypasses the ingress.
    pub fn check(&self, request: &[u8]) -> Result<(), Error> {
        self.checked_key(request).map(drop)
    }

    /// Does the work of [`Endpoint::check`] and [`Erased::key_of`], but decodes the request only once.
    pub fn checked_key(&self, request: &[u8]) -> Result<Key, Error> {
        (self.check)(request, self.limits())
    }

    /// Refuses the call with 503 `upgrade_pending` if the endpoint needs a newer format than `active`.
    pub fn check_format(&self, active: Format) -> Result<(), Error> {
        if active >= self.since {
            return Ok(());
        }
        let detail = format!(
            "this call needs {}, and the cluster still works in {active}: upgrade every node, then try again",
            self.since
        );
        Err(reasons::UPGRADE_PENDING.refuse(detail).at(&self.id()))
    }

    /// Returns the id by which errors name the endpoint, such as `wallet.credit`.
    pub fn id(&self) -> String {
        format!("{}.{}", self.service, self.name).to_lowercase()
    }

    /// Returns the first line of the request type's doc comment.
    pub fn summary(&self) -> String {
        let schema = (self.request)();
        schema["description"].as_str().unwrap_or_default().lines().next().unwrap_or_default().to_string()
    }
}

/// Decodes a binary value. Bytes that do not decode are reported as the caller's error, 400 `bad_body`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    codec::decode(bytes).map_err(bad_body)
}

/// Encodes a value in binary.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, Error> {
    codec::encode(value).map_err(bad_body)
}

fn check<R: Request>(bytes: &[u8], limits: &Limits) -> Result<Key, Error> {
    let request = decode::<R>(bytes)?;
    limits.check(&request)?;
    Ok(request.key())
}

fn schema_of<T: JsonSchema>() -> Value {
    SchemaSettings::draft2020_12().into_generator().into_root_schema_for::<T>().to_value()
}

/// Adds two limits to a paged request's schema: the page size from the endpoint table, and the longest possible cursor.
fn page_schema_of<R: Page>() -> Value {
    let mut schema = schema_of::<R>();
    let bounds = [
        ("limit", "maximum", i64::from(R::LIMIT.max)),
        ("cursor", limits::keyword::MAX_BYTES, limits::CURSOR_BYTES_MAX as i64),
    ];
    for (field, word, bound) in bounds {
        if let Some(field) = schema["properties"][field].as_object_mut() {
            field.entry(word).or_insert(bound.into());
        }
    }
    schema
}

/// Hashes both schemas with XXH3. Descriptions and limits are left out, because they do not affect the encoding.
fn schema_hash<R: Request>() -> u64 {
    hash_of([schema_of::<R>, schema_of::<R::Response>])
}

/// This is not generic, so that the binary contains it once and not once for each endpoint.
#[inline(never)]
fn hash_of(schemas: [fn() -> Value; 2]) -> u64 {
    let mut both = schemas.map(|schema| schema());
    both.iter_mut().for_each(strip_prose);
    xxhash_rust::xxh3::xxh3_64(Value::from(both.to_vec()).to_string().as_bytes())
}

fn strip_prose(schema: &mut Value) {
    match schema {
        Value::Object(map) => {
            // The keys of `properties` are field names, so a field called "title" must not be stripped as
            // documentation.
            let prose = |map: &mut serde_json::Map<String, Value>| {
                let words = ["description", "title", "$schema", "default", "examples"];
                words.iter().chain(limits::KEYWORDS).for_each(|k| {
                    map.shift_remove(*k);
                })
            };
            prose(map);
            for (name, part) in map.iter_mut() {
                match (name.as_str(), part) {
                    ("properties" | "$defs", Value::Object(fields)) => fields.values_mut().for_each(strip_prose),
                    (_, part) => strip_prose(part),
                }
            }
        }
        Value::Array(parts) => parts.iter_mut().for_each(strip_prose),
        _ => {}
    }
}

#[cfg(test)]
mod tests;
