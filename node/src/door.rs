//! The former name of [`crate::ingress`], with the former names of its items.

pub use crate::ingress::shutdown::{self as stop, Stop, Stopper};
pub use crate::ingress::*;
// This is a re-export, because callers could not import the enum's variants through a type alias.
pub use crate::ingress::IngressResponse as Answered;

#[deprecated(note = "renamed to `ingress::IngressState`")]
pub type Doors = IngressState;
#[deprecated(note = "renamed to `ingress::IngressRequest`")]
pub type Entering = IngressRequest;
#[deprecated(note = "renamed to `ingress::ResolvedEndpoint`")]
pub type Known = ResolvedEndpoint;
#[deprecated(note = "renamed to `ingress::limiter::AdmissionLimiter`")]
pub type Gate = limiter::AdmissionLimiter;

pub mod access {
    pub use crate::ingress::Access;
}

pub mod catalogue {
    pub use crate::ingress::catalogue::*;

    #[deprecated(note = "renamed to `ingress::ResolvedEndpoint`")]
    pub type Known = ResolvedEndpoint;
}

#[deprecated(note = "renamed to `ingress::limiter`")]
pub mod gate {
    pub use crate::ingress::limiter::*;

    #[deprecated(note = "renamed to `ingress::limiter::AdmissionLimiter`")]
    pub type Gate = AdmissionLimiter;
    #[deprecated(note = "renamed to `ingress::limiter::Permit`")]
    pub type Pass = Permit;
}
