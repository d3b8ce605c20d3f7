//! Wraps the functions of `wasm/quickjs/interface.c` for one instance.

use super::exports::{Exports, Span, Value};
use super::session::State;
use crate::child::wasi::Memory;
use guest::engine::Failure;
use std::sync::Arc;
use wasmtime::{Result, StoreContextMut, ensure, format_err};

pub const UNDEFINED: Value = 3 << 32;
const EXCEPTION: Value = 6 << 32;

/// The flags of `JS_Eval`.
pub const GLOBAL: u32 = 0;
pub const MODULE: u32 = 1;

pub struct Vm<'a> {
    pub store: StoreContextMut<'a, State>,
    exports: Arc<Exports>,
}

impl<'a> Vm<'a> {
    pub fn new(store: StoreContextMut<'a, State>) -> Result<Vm<'a>> {
        let exports = store.data().extra.exports.clone().ok_or_else(|| format_err!("QuickJS has not started"))?;
        Ok(Vm { store, exports })
    }

    pub fn start(&mut self, stack_bytes: u32) -> Result<()> {
        self.exports.start.call(&mut self.store, stack_bytes)
    }

    pub fn memory(&mut self) -> Memory<'_> {
        Memory(self.exports.memory.data_mut(&mut self.store))
    }

    /// Copies bytes and a final NUL into a new allocation.
    pub fn write(&mut self, bytes: &[u8]) -> Result<Span> {
        let at = self.exports.allocate.call(&mut self.store, bytes.len() as u32 + 1)?;
        ensure!(at != 0, "out of memory");
        self.memory().put(at, bytes)?;
        self.memory().put(at + bytes.len() as u32, &[0])?;
        Ok(((bytes.len() as u64) << 32) | u64::from(at))
    }

    pub fn read(&mut self, span: Span) -> Result<Vec<u8>> {
        ensure!(span as u32 != 0, "cannot read the bytes of a JavaScript value");
        Ok(self.memory().slice(span as u32, (span >> 32) as usize)?.to_vec())
    }

    pub fn read_text(&mut self, span: Span) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.read(span)?).into_owned())
    }

    pub fn new_text(&mut self, text: &str) -> Result<Value> {
        let text = self.write(text.as_bytes())?;
        self.exports.new_text.call(&mut self.store, text)
    }

    pub fn new_buffer(&mut self, bytes: &[u8]) -> Result<Value> {
        let bytes = self.write(bytes)?;
        self.exports.new_buffer.call(&mut self.store, bytes)
    }

    pub fn text(&mut self, value: Value) -> Result<String> {
        let span = self.exports.bytes_of.call(&mut self.store, value)?;
        self.read_text(span)
    }

    /// Returns the value of a script, or the promise of a module's exports.
    pub fn eval(&mut self, source: &str, file: &str, flags: u32) -> Result<Value> {
        let arguments = (self.write(source.as_bytes())?, self.write(file.as_bytes())?, flags);
        let value = self.exports.evaluate.call(&mut self.store, arguments)?;
        self.checked(value)
    }

    /// Returns the bytecode of `source`, or the text of its syntax error.
    pub fn compile(&mut self, source: &str, file: &str, flags: u32) -> Result<Result<Vec<u8>, String>> {
        let arguments = (self.write(source.as_bytes())?, self.write(file.as_bytes())?, flags);
        let bytecode = self.exports.compile.call(&mut self.store, arguments)?;
        if bytecode == EXCEPTION {
            return self.exception().map(Err);
        }
        let span = self.exports.bytes_of.call(&mut self.store, bytecode)?;
        self.read(span).map(Ok)
    }

    /// Like [`Vm::eval`], for the result of [`Vm::compile`].
    pub fn run_bytecode(&mut self, bytecode: &[u8]) -> Result<Value> {
        let bytecode = self.write(bytecode)?;
        let value = self.exports.run_bytecode.call(&mut self.store, bytecode)?;
        self.checked(value)
    }

    /// Returns an export of the module whose promise has settled.
    pub fn exported(&mut self, promise: Value, name: &str) -> Result<Value> {
        let name = self.write(name.as_bytes())?;
        let value = self.exports.exported.call(&mut self.store, (promise, name))?;
        self.checked(value)
    }

    /// Calls a function, and frees its arguments.
    pub fn call(&mut self, function: Value, first: Value, second: Value) -> Result<Value> {
        let value = self.exports.call.call(&mut self.store, (function, first, second))?;
        self.checked(value)
    }

    /// Calls a function with the head of a message as JSON, and its body.
    pub fn pass(&mut self, function: Value, head: &str, body: &[u8]) -> Result<()> {
        let (head, body) = (self.new_text(head)?, self.new_buffer(body)?);
        self.call(function, head, body).map(drop)
    }

    /// Runs promise callbacks until none is left.
    pub fn run_jobs(&mut self) -> Result<()> {
        let value = self.exports.run_jobs.call(&mut self.store, ())?;
        self.checked(value).map(drop)
    }

    pub fn track_rejections(&mut self, function: Value) -> Result<()> {
        self.exports.track_rejections.call(&mut self.store, function)
    }

    /// Collects garbage, and returns the part of the memory that is in use.
    pub fn prepare_snapshot(&mut self, gc_after_bytes: u32) -> Result<&[u8]> {
        let end = self.exports.prepare_snapshot.call(&mut self.store, gc_after_bytes)?;
        self.memory().0.get(..end as usize).ok_or_else(|| format_err!("the heap ends outside the memory"))
    }

    /// Turns a thrown exception into an error.
    fn checked(&mut self, value: Value) -> Result<Value> {
        if value == EXCEPTION { Err(Failure::Threw(self.exception()?).into()) } else { Ok(value) }
    }

    /// Takes the pending exception, and returns its message and stack.
    fn exception(&mut self) -> Result<String> {
        let mut value = self.exports.take_exception.call(&mut self.store, ())?;
        if let Some(entries) = self.store.data().extra.entries {
            value = self.exports.call.call(&mut self.store, (entries.describe, value, UNDEFINED))?;
        }
        self.text(value)
    }
}
