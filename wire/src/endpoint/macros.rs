//! The `endpoints!` macro, which declares the endpoint table at the top of a service's `api.rs`.

/// Implements [`Request`](crate::Request) for each line, and defines `endpoints()`, which lists all of them.
///
/// ```
/// use schemars::JsonSchema;
/// use serde::{Deserialize, Serialize};
///
/// wire::endpoints! { greeter:
///     Command Greet(GreetRequest) -> GreetResponse, key name or "world";
///     Gather  List(ListRequest)   -> ListResponse,  page(names: String, 100..1000);
/// }
/// /// Say hello.
/// #[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
/// #[serde(default)]
/// pub struct GreetRequest { /** whom */ pub name: String }
/// /// The greeting.
/// #[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
/// pub struct GreetResponse { pub message: String }
/// /// Who was greeted.
/// #[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
/// #[serde(default)]
/// pub struct ListRequest { pub limit: i64, pub cursor: String }
/// /// Names in order.
/// #[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
/// pub struct ListResponse { pub names: Vec<String>, pub cursor: String }
///
/// assert_eq!(endpoints().len(), 2);
/// assert_eq!(endpoints()[0].id(), "greeter.greet");
/// ```
///
/// A line has the form `Kind Name(Request) -> Response`. A command or query continues with its key, which is one of
/// `key field`, `key field or "default"`, `key field or new`, `key new` and `key(function, "description")`. A gather
/// continues with `page(field: Item, default..max)`.
///
/// A line can start with these modifiers:
///
/// - `internal`: only services can call the endpoint.
/// - `sensitive`: calls are never logged, and stored replies are encrypted.
/// - `frees`: the endpoint only deletes data, so it is allowed on a full disk.
/// - `destructive`: the endpoint can delete data. See [`Request::DESTRUCTIVE`](crate::Request::DESTRUCTIVE).
/// - `reads`: the handler or stream changes nothing, so the scope `service:read` is enough.
/// - `settles`: the reply waits until the command's messages have finished.
/// - `shared`: the entities belong to the whole cluster and not to the caller's account.
/// - `body(bytes)`: the request may be larger than 1 MiB.
///
/// An endpoint that is added to a running cluster has `since(Format(9))`, which refuses calls until that format is
/// active. A whole table or a block of lines can share one `since`, and the innermost one applies.
///
/// ```text
/// endpoints! { greeter since(Format(9)):
///     Command Greet(GreetRequest) -> GreetResponse, key name;
///     since(Format(10)) {
///         Query Count(CountRequest) -> CountResponse, key name;
///         Command Reset(ResetRequest) -> ResetResponse, key name;
///     }
/// }
/// ```
///
/// The built-in services also declare *properties*, in brackets at the start of a line or before the table's colon.
/// Other services need none. `docs/internals/properties.md` explains them.
#[macro_export]
macro_rules! endpoints {
    ($service:ident $(since($format:expr))? $([$($properties:tt)*])?: $($table:tt)*) => {
        $crate::endpoints!(@lines (($service $([$($properties)*])?) [$($format)?] []) [] $($table)*);
    };
    // The rules below process the table one line at a time. Their first argument holds the service with its
    // properties, the format version of the table or block, and that of the current line. The second accumulates the
    // entries that `endpoints()` returns.
    (@lines $s:tt [$($done:expr,)*]) => {
        /// Every endpoint of this service, in the order of its table.
        pub fn endpoints() -> Vec<$crate::Endpoint> {
            vec![$($done),*]
        }
    };
    (@lines ($service:tt $outer:tt $line:tt) $done:tt since($format:expr) {$($block:tt)*} $($rest:tt)*) => {
        $crate::endpoints!(@lines ($service [$format] []) $done $($block)* @restore $outer $($rest)*);
    };
    (@lines ($service:tt $block:tt $line:tt) $done:tt @restore $outer:tt $($rest:tt)*) => {
        $crate::endpoints!(@lines ($service $outer []) $done $($rest)*);
    };
    (@lines ($service:tt $outer:tt $line:tt) $done:tt [$($property:ident $(($value:expr))?),+] $($rest:tt)*) => {
        $crate::endpoints!(@modifiers ($service $outer $outer) $done {
            const PROPERTIES: &'static [$crate::endpoint::property::Property] =
                &[$($crate::endpoint::property::Property::$property $(($value))?),+];
        } $($rest)*);
    };
    (@lines ($service:tt $outer:tt $line:tt) $done:tt $($rest:tt)*) => {
        $crate::endpoints!(@modifiers ($service $outer $outer) $done {} $($rest)*);
    };
    // The modifiers on a line become associated constants of its request type.
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} internal $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {$($consts)* const INTERNAL: bool = true;} $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} sensitive $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {$($consts)* const SENSITIVE: bool = true;} $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} frees $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {$($consts)* const FREES: bool = true;} $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} destructive $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {$($consts)* const DESTRUCTIVE: bool = true;} $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} reads $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {$($consts)* const READS: bool = true;} $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} settles $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {$($consts)* const SETTLES: bool = true;} $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} shared $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {$($consts)* const SHARED: bool = true;} $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} body($bytes:expr) $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*]
            {$($consts)* const BODY_BYTES_MAX: usize = $bytes;} $($rest)*);
    };
    // `fills(field)` is for the services that run users' code. It names the field in which the server passes the
    // caller's context, so that the server can set it without converting the request to JSON.
    (@modifiers $s:tt [$($done:expr,)*] {$($consts:tt)*} fills($($field:ident).+) $($rest:tt)*) => {
        $crate::endpoints!(@modifiers $s [$($done,)*] {
            $($consts)*
            const SET_CONTEXT: Option<$crate::endpoint::SetContext> = Some(|body, context| {
                let mut request: Self = $crate::endpoint::decode(body)?;
                request.$($field).+ = $crate::endpoint::decode(context)?;
                $crate::endpoint::encode(&request)
            });
        } $($rest)*);
    };
    (@modifiers ($service:tt $outer:tt $line:tt) $done:tt $consts:tt since($format:expr) $($rest:tt)*) => {
        $crate::endpoints!(@modifiers ($service $outer [$format]) $done $consts $($rest)*);
    };
    (@modifiers $s:tt [$($done:expr,)*] $consts:tt $($rest:tt)*) => {
        $crate::endpoints!(@line $s [$($done,)*] $consts $($rest)*);
    };
    (@line $s:tt [$($done:expr,)*] $consts:tt Gather $name:ident($req:ty) -> $resp:ty, page($field:ident: $item:ty, $default:literal..$max:literal $(, $skip:ident)?); $($rest:tt)*) => {
        $crate::endpoints!(@request $s $consts Gather $name $req, $resp, "", {});
        impl $crate::Page for $req {
            type Item = $item;
            const LIMIT: $crate::endpoint::Limit = $crate::endpoint::Limit { default: $default, max: $max };
            fn wanted(&self) -> (i64, &str) {
                (self.limit.into(), &self.cursor)
            }
            $(fn skip(&self) -> i64 {
                self.$skip.into()
            })?
            fn page($field: Vec<$item>, cursor: String) -> $resp {
                Self::Response { $field, cursor }
            }
        }
        impl From<(Vec<$item>, String)> for $resp {
            fn from(($field, cursor): (Vec<$item>, String)) -> $resp {
                Self { $field, cursor }
            }
        }
        $crate::endpoints!(@lines $s [$($done,)* $crate::Endpoint::paged::<$req>(),] $($rest)*);
    };
    (@line $s:tt [$($done:expr,)*] $consts:tt $kind:ident $name:ident($req:ty) -> $resp:ty, key new; $($rest:tt)*) => {
        $crate::endpoints!(@keyed $s [$($done,)*] $consts $kind $name $req, $resp, "new",
            { fn key(&self) -> $crate::Key { $crate::Key::New } }, $($rest)*);
    };
    (@line $s:tt [$($done:expr,)*] $consts:tt $kind:ident $name:ident($req:ty) -> $resp:ty, key $field:ident or new; $($rest:tt)*) => {
        $crate::endpoints!(@keyed $s [$($done,)*] $consts $kind $name $req, $resp, concat!(stringify!($field), " or new"),
            { fn key(&self) -> $crate::Key { $crate::Key::or_new(&self.$field) } }, $($rest)*);
    };
    (@line $s:tt [$($done:expr,)*] $consts:tt $kind:ident $name:ident($req:ty) -> $resp:ty, key $field:ident or $default:literal; $($rest:tt)*) => {
        $crate::endpoints!(@keyed $s [$($done,)*] $consts $kind $name $req, $resp, concat!(stringify!($field), " or ", stringify!($default)),
            { fn key(&self) -> $crate::Key { $crate::Key::or_default(&self.$field, $default) } }, $($rest)*);
    };
    (@line $s:tt [$($done:expr,)*] $consts:tt $kind:ident $name:ident($req:ty) -> $resp:ty, key $field:ident; $($rest:tt)*) => {
        $crate::endpoints!(@keyed $s [$($done,)*] $consts $kind $name $req, $resp, stringify!($field),
            { fn key(&self) -> $crate::Key { $crate::Key::of(&self.$field) } }, $($rest)*);
    };
    (@line $s:tt [$($done:expr,)*] $consts:tt $kind:ident $name:ident($req:ty) -> $resp:ty, key($of:expr, $words:literal); $($rest:tt)*) => {
        $crate::endpoints!(@keyed $s [$($done,)*] $consts $kind $name $req, $resp, $words,
            { fn key(&self) -> $crate::Key { $crate::Key::Entity($of(self)) } }, $($rest)*);
    };
    (@line $s:tt [$($done:expr,)*] $consts:tt $kind:ident $name:ident($req:ty) -> $resp:ty; $($rest:tt)*) => {
        $crate::endpoints!(@unkeyed $kind);
        $crate::endpoints!(@keyed $s [$($done,)*] $consts $kind $name $req, $resp, "", {}, $($rest)*);
    };
    (@keyed $s:tt [$($done:expr,)*] $consts:tt $kind:ident $name:ident $req:ty, $resp:ty, $words:expr, $key:tt, $($rest:tt)*) => {
        $crate::endpoints!(@request $s $consts $kind $name $req, $resp, $words, $key);
        $crate::endpoints!(@lines $s [$($done,)* $crate::Endpoint::of::<$req>(),] $($rest)*);
    };
    (@unkeyed Command) => { compile_error!("a Command needs a key: `, key field`"); };
    (@unkeyed Query) => { compile_error!("a Query needs a key: `, key field` (a pure function is `Local`)"); };
    (@unkeyed Gather) => { compile_error!("a Gather needs a page: `, page(field: Item, default..max)`"); };
    (@unkeyed $kind:ident) => {};
    (@request (($service:ident $([$($property:ident $(($value:expr))?),+])?) $outer:tt [$($since:expr)?])
        {$($consts:tt)*} $kind:ident $name:ident $req:ty, $resp:ty, $words:expr, {$($key:tt)*}) => {
        impl $crate::Request for $req {
            type Response = $resp;
            type Kind = $crate::endpoint::kind::$kind;
            const SERVICE: &'static str = stringify!($service);
            const ENDPOINT: &'static str = stringify!($name);
            const KEY: &'static str = $words;
            $(const SINCE: $crate::Format = $since;)?
            $(const TABLE_PROPERTIES: &'static [$crate::endpoint::property::Property] =
                &[$($crate::endpoint::property::Property::$property $(($value))?),+];)?
            $($consts)*
            $($key)*
        }
    };
}
