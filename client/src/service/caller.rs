//! Typed calls of declared endpoints.

use crate::call::decode_json;
use crate::{Client, Error};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The request of a declared endpoint. It is sent as a JSON object.
pub trait Endpoint {
    /// The endpoint's name, as it is declared.
    const NAME: &'static str;
    /// What the endpoint returns.
    type Reply;
}

/// An installed package, or a project's own endpoints. [`Client::service`] returns it.
#[derive(Clone)]
pub struct Service {
    pub(super) client: Client,
    pub(super) name: String,
}

/// The error of [`Service::call`]. The operator `?` turns it into an [`Error`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{error}")]
#[non_exhaustive]
pub struct CallError {
    /// Why the call failed, and whether it ran.
    pub error: Error,
    /// The object that the endpoint has added to its refusal, or else null.
    pub data: Value,
}

impl Client {
    /// Returns the service of this name. Its calls have this client's request id and deadline.
    pub fn service(&self, name: impl Into<String>) -> Service {
        Service { client: self.clone(), name: name.into() }
    }
}

impl Service {
    /// Calls the endpoint that the request's type belongs to, with the same retries as [`Client::call`].
    pub async fn call<E>(&self, request: E) -> Result<E::Reply, CallError>
    where
        E: Endpoint<Reply: DeserializeOwned> + Serialize,
    {
        let request =
            to_object(request).map_err(|why| Error::Unsendable(format!("the request does not encode: {why}")))?;
        let envelope = self.client.by_name(&self.name, E::NAME, &request);
        let reply = self.client.run(&envelope, false).await?;
        Ok(from_object(&decode_json(reply)?).map_err(|why| Error::Unreadable(why.to_string()))?)
    }
}

impl CallError {
    /// Returns the reason that the endpoint or a node has given, such as `unknown_item`.
    pub fn reason(&self) -> Option<&str> {
        self.error.answer().map(|answer| &*answer.reason)
    }
}

impl From<Error> for CallError {
    fn from(error: Error) -> CallError {
        let data = error.answer().and_then(|answer| answer.data.as_deref().cloned()).unwrap_or_default();
        CallError { error, data }
    }
}

impl From<CallError> for Error {
    fn from(failed: CallError) -> Error {
        failed.error
    }
}

/// Encodes a request or a reply. A unit type stands for the empty object.
pub(super) fn to_object(value: impl Serialize) -> serde_json::Result<Value> {
    match serde_json::to_value(value)? {
        Value::Null => Ok(Value::Object(Default::default())),
        object @ Value::Object(_) => Ok(object),
        _ => Err(serde::ser::Error::custom("it must be a struct or a map")),
    }
}

/// Decodes a request or a reply. A unit type ignores all fields.
pub(super) fn from_object<T: DeserializeOwned>(object: &Value) -> serde_json::Result<T> {
    T::deserialize(object).or_else(|why| if size_of::<T>() == 0 { T::deserialize(Value::Null) } else { Err(why) })
}
