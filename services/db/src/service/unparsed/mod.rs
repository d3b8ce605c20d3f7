//! The requests and replies that carry records, in a form that keeps each record as its JSON text.
//!
//! The binary encoding of a [`JsonObject`] is its text, so these types have the same bytes as those of the API. Callers
//! and payload hashes cannot tell them apart. The service registers its functions with these types, and
//! parses a record only when it needs its values, one record at a time.

pub mod bodies;
mod replies;
mod requests;

use crate::api::{inner::*, *};
use schemars::{Schema, SchemaGenerator};
use sdk::prelude::*;
use serde::de::DeserializeOwned;
use serde::{Deserializer, Serializer, de, ser};
use std::borrow::Cow;
use std::marker::PhantomData;
use wire::endpoint::property::Property;
use wire::endpoint::{TextCodec, decode, encode};
use wire::{Format, Key, Request};

/// A `Body` that has the binary encoding of the API's type `Declared`, and takes its JSON and its schema from that.
#[derive(Clone, Default)]
pub struct Unparsed<Declared, Body> {
    pub body: Body,
    declared: PhantomData<Declared>,
}

impl<Declared, Body> From<Body> for Unparsed<Declared, Body> {
    fn from(body: Body) -> Self {
        Unparsed { body, declared: PhantomData }
    }
}

/// Converts a value to another type with the same binary encoding.
pub fn recode<T: DeserializeOwned>(value: &impl Serialize) -> Result<T> {
    decode(&encode(value)?)
}

impl<Declared: Serialize + DeserializeOwned, Body: Serialize> Serialize for Unparsed<Declared, Body> {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return self.body.serialize(serializer);
        }
        recode::<Declared>(&self.body).map_err(<S::Error as ser::Error>::custom)?.serialize(serializer)
    }
}

impl<'de, Declared: Serialize + DeserializeOwned, Body: DeserializeOwned> Deserialize<'de>
    for Unparsed<Declared, Body>
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            return Body::deserialize(deserializer).map(Self::from);
        }
        let body = recode::<Body>(&Declared::deserialize(deserializer)?);
        body.map(Self::from).map_err(|error| de::Error::custom(error.detail))
    }
}

impl<Declared: JsonSchema, Body> JsonSchema for Unparsed<Declared, Body> {
    fn schema_name() -> Cow<'static, str> {
        Declared::schema_name()
    }

    fn schema_id() -> Cow<'static, str> {
        Declared::schema_id()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Declared::json_schema(generator)
    }
}

pub type Page = Unparsed<ReadResponse, bodies::Page>;
pub type OneRecord = Unparsed<GetResponse, bodies::OneRecord>;
pub type SearchPage = Unparsed<SearchResponse, bodies::SearchPage>;

/// Declares requests of the same endpoints as their declared types. `request` and `reply` are their [`TextCodec`].
macro_rules! same_endpoints {
    ($(
        $name:ident($declared:ty, $body:ty) -> $response:ty {$($codec:ident: $convert:expr),*}
        $(key |$request:ident| $key:expr)?;
    )+) => {$(
        pub type $name = Unparsed<$declared, $body>;

        impl Request for $name {
            type Response = $response;
            type Kind = <$declared as Request>::Kind;
            const SERVICE: &'static str = <$declared>::SERVICE;
            const ENDPOINT: &'static str = <$declared>::ENDPOINT;
            const KEY: &'static str = <$declared>::KEY;
            const INTERNAL: bool = <$declared>::INTERNAL;
            const SENSITIVE: bool = <$declared>::SENSITIVE;
            const FREES: bool = <$declared>::FREES;
            const DESTRUCTIVE: bool = <$declared>::DESTRUCTIVE;
            const READS: bool = <$declared>::READS;
            const SETTLES: bool = <$declared>::SETTLES;
            const SHARED: bool = <$declared>::SHARED;
            const BODY_BYTES_MAX: usize = <$declared>::BODY_BYTES_MAX;
            const SINCE: Format = <$declared>::SINCE;
            const TABLE_PROPERTIES: &'static [Property] = <$declared>::TABLE_PROPERTIES;
            const PROPERTIES: &'static [Property] = <$declared>::PROPERTIES;
            #[allow(clippy::needless_update, reason = "not every endpoint has both functions")]
            const TEXT: TextCodec = TextCodec { $($codec: $convert,)* ..TextCodec::NONE };

            $(fn key(&self) -> Key {
                let $request = &self.body;
                Key::Entity($key)
            })?
        }
    )+};
}

same_endpoints! {
    Get(GetRequest, GetRequest) -> OneRecord { reply: replies::one_record };
    Read(ReadRequest, ReadRequest) -> Page { request: requests::read, reply: replies::page };
    WatchPage(WatchPageRequest, WatchPageRequest) -> Page { reply: replies::page };
    Search(SearchRequest, SearchRequest) -> SearchPage { reply: replies::search_page };
    Create(CreateRequest, bodies::Create) -> CreateResponse { request: requests::create, reply: replies::created };
    Update(UpdateRequest, bodies::Update) -> UpdateResponse { request: requests::update };
    Batch(BatchRequest, bodies::Batch) -> BatchResponse { request: requests::batch };
    Transact(TransactRequest, bodies::Transact) -> TransactResponse { request: requests::transact }
        key |req| database_key(&req.database);
    FinishRead(FinishReadRequest, FinishReadRequest) -> Page {};
    Apply(ApplyRequest, bodies::Apply) -> TransactResponse {} key |req| database_key(&req.transaction.database);
}
