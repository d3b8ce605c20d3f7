//! A `Debug` implementation for types that hold a secret, which keeps it out of logs, panics and failed assertions.

/// Implements `Debug` without showing any field.
#[macro_export]
macro_rules! hidden {
    ($($type:ident),*) => {$(
        impl std::fmt::Debug for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_struct(stringify!($type)).finish_non_exhaustive()
            }
        }
    )*};
}
