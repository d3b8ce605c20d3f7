//! What every request passes, whoever answers it: CORS, the count, compression.
//!
//! Plain calls, not axum's layers: each of those boxes the request anew, and four cost a tenth of a write.

use super::compress::Compressor;
use super::visit::{Routes, Visits};
use super::{call, cors, routes};
use crate::door::Doors;
use axum::Router;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use tower::ServiceExt;

/// The door without its socket.
pub struct Front {
    doors: Arc<Doors>,
    own: Router,
    visits: Option<Visits>,
    compressor: Compressor,
}

impl Front {
    /// `public`: the services' routes, which come before the node's own paths.
    pub fn new(doors: Arc<Doors>, public: Option<Routes>) -> Arc<Front> {
        let visits = public.map(|public| Visits::new(public, doors.clone()));
        Arc::new(Front { own: routes::router(doors.clone()), doors, visits, compressor: Compressor::new() })
    }

    pub async fn answer(&self, request: Request) -> Response {
        let (asked, coding) = (cors::Asked::of(&request), Compressor::wanted(request.headers()));
        let (mut parts, body) = request.into_parts();
        let visited = self.visits.as_ref().and_then(|visits| visits.divert(&mut parts));
        let request = Request::from_parts(parts, body);
        let mut response = if asked.is_question {
            ().into_response()
        } else if let Some(known) = routes::plain_call(&self.doors, &request).filter(|_| visited.is_none()) {
            call::to(&self.doors, Ok(known), request).await
        } else {
            visited.unwrap_or(&self.own).clone().oneshot(request).await.into_response()
        };
        asked.answer(response.headers_mut());
        if visited.is_none() {
            self.doors.calls.responded(response.status().as_u16());
        }
        self.compressor.compress(coding, response).await
    }
}
