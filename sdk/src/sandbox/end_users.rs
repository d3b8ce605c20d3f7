//! Calls in a sandbox that are made as an end user.

use super::Sandbox;
use crate::end_user::{self, EndUser, UserEntry};
use crate::{Endpoint, Request, Result};
use bytes::Bytes;
use wire::endpoint::{decode, encode};

impl Sandbox {
    /// Calls an endpoint as a node does for an end user. `EndUser::default()` is a caller who is not signed in.
    pub fn call_as_user<R: Request>(&self, user: &EndUser, request: R) -> Result<R::Response> {
        let (entry, body) = self.user_call(user, request)?;
        let reply = self.call_raw(entry.internal.name, body).map_err(wire::Error::without_details)?;
        decode(&reply)
    }

    /// Reads a stream as an end user. See [`Sandbox::items`].
    pub fn items_as_user<R: Request>(&self, user: &EndUser, request: R) -> Result<Vec<R::Response>> {
        let (entry, body) = self.user_call(user, request)?;
        self.items_raw(entry.internal.name, body, usize::MAX)?.iter().map(|item| decode(item)).collect()
    }

    fn user_call<R: Request>(&self, user: &EndUser, request: R) -> Result<(UserEntry, Bytes)> {
        let (public, body) = (Endpoint::of::<R>(), encode(&request)?);
        let entry = self.lock().service.user_entry(public.name).cloned();
        let entry = entry.ok_or_else(|| end_user::closed(&public))?;
        entry.admit(user)?;
        public.check(&body)?;
        let body = (entry.wrap)(user.clone(), &body)?;
        Ok((entry, body.into()))
    }
}
