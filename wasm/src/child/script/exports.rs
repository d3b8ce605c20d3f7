//! The functions that `wasm/quickjs/interface.c` exports, and the types of their arguments.

use wasmtime::{Global, Instance, Result, Store, TypedFunc, format_err};

/// A JavaScript value. Most are never freed, because the instance is reset after one call.
pub type Value = u64;

/// Bytes in the instance's memory, with their address in the low half and their length in the high half.
pub type Span = u64;

macro_rules! exports {
    ($($name:ident: $params:ty => $result:ty,)*) => {
        /// The exports of an instance, which are looked up once.
        pub struct Exports {
            pub memory: wasmtime::Memory,
            pub stack_pointer: Global,
            $(pub $name: TypedFunc<$params, $result>,)*
        }

        impl Exports {
            pub fn of<T>(instance: Instance, store: &mut Store<T>) -> Result<Exports> {
                let missing = || format_err!("QuickJS must export its memory and its stack pointer");
                Ok(Exports {
                    memory: instance.get_memory(&mut *store, "memory").ok_or_else(missing)?,
                    stack_pointer: instance.get_global(&mut *store, "__stack_pointer").ok_or_else(missing)?,
                    $($name: instance.get_typed_func(&mut *store, stringify!($name))?,)*
                })
            }
        }
    };
}

exports! {
    allocate: u32 => u32,
    new_text: Span => Value,
    new_buffer: Span => Value,
    bytes_of: Value => Span,
    start: u32 => (),
    evaluate: (Span, Span, u32) => Value,
    compile: (Span, Span, u32) => Value,
    run_bytecode: Span => Value,
    exported: (Value, Span) => Value,
    call: (Value, Value, Value) => Value,
    run_jobs: () => Value,
    take_exception: () => Value,
    track_rejections: Value => (),
    prepare_snapshot: u32 => u32,
}
