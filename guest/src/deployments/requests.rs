//! The internal requests that are the same for every kind of guest.

/// Declares the internal requests that `app` and `function` have in common. Each service needs types of its own,
/// because a request's type determines its service and endpoint.
///
/// The caller must have the bounds `ID`, `LINES`, `VERSION` and `WORD` and the type `Context` in scope.
#[doc(hidden)]
#[macro_export]
macro_rules! deployment_requests {
    () => {
        ::wire::api_types! {
            /// The empty reply of an internal endpoint.
            pub struct Done {}

            /// Reads a guest with one of its versions.
            pub struct LoadRequest {
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
                /// The version, or 0 for the one in use. If none is in use, 0 means the newest.
                #[schemars(transform = VERSION.on())]
                pub version: i32,
            }

            /// Switches a guest to another stored version.
            pub struct SwitchRequest {
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
                /// The version.
                #[schemars(transform = VERSION.on())]
                pub version: i32,
                /// The revision that the change is based on.
                #[schemars(transform = WORD.on())]
                pub revision: String,
                /// The request id of the change.
                #[schemars(transform = WORD.on())]
                pub request_id: String,
            }

            /// Deletes the uploads that were not deployed in time.
            pub struct SweepRequest {
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
            }

            /// Adds lines to the runtime log.
            pub struct AppendRequest {
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
                /// The lines.
                #[schemars(transform = LINES.on())]
                pub lines: Vec<$crate::logs::LogLine>,
            }

            /// Claims a public id.
            pub struct ClaimRequest {
                /// The public id.
                #[schemars(transform = ID.on())]
                pub id: String,
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
                /// The name of the calling account.
                #[schemars(transform = WORD.on())]
                pub account: String,
            }

            /// Confirms the claim of a public id if its guest exists, and otherwise frees the id.
            pub struct BindRequest {
                /// The public id.
                #[schemars(transform = ID.on())]
                pub id: String,
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
                /// The name of the calling account.
                #[schemars(transform = WORD.on())]
                pub account: String,
                /// Whether the guest exists.
                pub is_used: bool,
            }

            /// Reserves a name as a public id.
            pub struct HoldRequest {
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
                /// The name of the calling account.
                #[schemars(transform = WORD.on())]
                pub account: String,
            }

            /// Answers a visitor's request.
            pub struct ServeRequest {
                /// The public id.
                #[schemars(transform = ID.on())]
                pub id: String,
                /// The guest's name.
                #[schemars(transform = ID.on())]
                pub name: String,
                /// The request.
                pub request: $crate::http::HttpRequest,
                /// Set by the server.
                #[serde(skip_serializing_if = "Context::is_empty")]
                #[schemars(skip)]
                pub context: Context,
            }
        }
    };
}
