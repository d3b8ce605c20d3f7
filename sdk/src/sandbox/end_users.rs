//! Calls in a sandbox that are made as an end user.

use super::Sandbox;
use crate::end_user::{self, EndUser, UserEntry};
use crate::{Endpoint, Request, Result};
use bytes::Bytes;
use wire::endpoint::{decode, encode};
use wire::failed_at::FailedAt;

impl Sandbox {
    /// Calls an endpoint as a node does for an end user. `EndUser::default()` is a caller who is not signed in.
    pub fn call_as_user<R: Request>(&self, user: &EndUser, request: R) -> Result<R::Response> {
        let (entry, body) = self.user_call(user, request)?;
        let reply = self.call_raw(entry.internal.name, body).map_err(FailedAt::strip)?;
        if entry.public.name == R::ENDPOINT {
            return decode(&reply);
        }
        decode(&(Endpoint::of::<R>().response_from_json)((entry.public.response_to_json)(&reply)?)?)
    }

    /// Reads a stream as an end user. See [`Sandbox::items`].
    pub fn items_as_user<R: Request>(&self, user: &EndUser, request: R) -> Result<Vec<R::Response>> {
        let (entry, body) = self.user_call(user, request)?;
        assert_eq!(entry.public.name, R::ENDPOINT, "pass the request that the end-user function takes");
        self.items_raw(entry.internal.name, body, usize::MAX)?.iter().map(|item| decode(item)).collect()
    }

    fn user_call<R: Request>(&self, user: &EndUser, request: R) -> Result<(UserEntry, Bytes)> {
        let (public, mut body) = (Endpoint::of::<R>(), encode(&request)?);
        let entry = self.lock().service.user_entry_of(&public).cloned();
        let entry = entry.ok_or_else(|| end_user::closed(&public))?;
        entry.admit(user)?;
        public.check(&body)?;
        // The function may take a newer version of the request, which has every field of the older ones.
        if entry.public.name != public.name {
            body = (entry.public.request_from_json)((public.request_to_json)(&body)?)?;
        }
        let body = (entry.wrap)(user.clone(), &body)?;
        Ok((entry, body.into()))
    }
}
