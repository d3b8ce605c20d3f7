//! The trace context, which links all work to the request that caused it.
//!
//! The runtime sets the context while it runs a command or polls a handler. Calls, messages and jobs inherit it, so
//! most services never use this module. A service with a queue of its own [saves](save) the context with each item.
//! Nothing but telemetry depends on the context.

mod reads;
mod span;
mod stored;

pub use reads::{Reads, note_rows, note_table};
pub use span::{Ended, Kind, Span, Subject};
pub use stored::{of_body, parse, save};
pub(crate) use stored::{stamp, stamp_message, unstamp};
pub use wire::frame::Trace;

use std::cell::Cell;
use std::pin::Pin;

/// The context of work that belongs to no trace.
pub const NONE: Trace = Trace { trace: [0; 16], span: [0; 8] };

/// The position in a span id of its *lineage*, which every span inherits. `event` uses it to report loops of triggers.
#[doc(hidden)]
pub const LINEAGE_AT: usize = 7;

thread_local! {
    static CURRENT: Cell<Trace> = const { Cell::new(NONE) };
}

/// Returns the context of the running code.
#[inline]
pub fn current() -> Trace {
    CURRENT.get()
}

/// Returns whether the context belongs to a trace.
#[inline]
pub fn is_on(trace: &Trace) -> bool {
    trace.trace != NONE.trace
}

/// Runs `code` in the context `trace`.
#[inline]
pub fn with<T>(trace: Trace, code: impl FnOnce() -> T) -> T {
    struct Restore(Trace);
    impl Drop for Restore {
        #[inline]
        fn drop(&mut self) {
            CURRENT.set(self.0);
        }
    }
    let _restore = Restore(CURRENT.replace(trace));
    code()
}

/// Polls a pinned future in the context `trace`.
pub fn within<F: Future + Unpin>(trace: Trace, mut future: F) -> impl Future<Output = F::Output> + Unpin {
    std::future::poll_fn(move |waker| with(trace, || Pin::new(&mut future).poll(waker)))
}

/// The options of a trace. Frames have no field for them, so they are the first byte of each span id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Flags {
    /// The runtime also records its own steps, and exports the spans.
    pub is_sampled: bool,
    /// The request came with a trace context, which its fetches pass on.
    pub is_propagated: bool,
}

impl Flags {
    const MARK: u8 = 0xb0;

    /// Reads the flags of a context. One whose span id has none comes from a client, and is sampled.
    #[inline]
    pub fn of(trace: &Trace) -> Flags {
        match trace.span[0] ^ Flags::MARK {
            bits @ 0..4 => Flags { is_sampled: bits & 1 != 0, is_propagated: bits & 2 != 0 },
            _ => Flags { is_sampled: is_on(trace), is_propagated: false },
        }
    }

    /// Returns the first byte of a span id with these flags.
    #[inline]
    pub fn byte(self) -> u8 {
        Flags::MARK | u8::from(self.is_sampled) | (u8::from(self.is_propagated) << 1)
    }
}
