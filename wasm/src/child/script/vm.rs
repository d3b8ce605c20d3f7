//! Wraps the calls to QuickJS's C interface for one instance.

use super::host::State;
use crate::child::wasi::Memory;
use service_support_guest::engine::Failure;
use wasmtime::{Instance, Result, StoreContextMut, WasmParams, WasmResults, ensure, format_err};

/// The address of a JavaScript value in the instance's memory. Most are never freed, because the instance is dropped
/// after one call.
pub type Value = u32;

/// The flags of `JS_Eval`.
pub const GLOBAL: u32 = 0;
pub const MODULE: u32 = 1;

pub struct Vm<'a> {
    pub store: StoreContextMut<'a, State>,
    instance: Instance,
    memory: wasmtime::Memory,
}

impl<'a> Vm<'a> {
    pub fn new(store: StoreContextMut<'a, State>) -> Result<Vm<'a>> {
        let (instance, memory) = store.data().extra.instance.ok_or_else(|| format_err!("QuickJS has not started"))?;
        Ok(Vm { store, instance, memory })
    }

    pub fn export<P: WasmParams, R: WasmResults>(&mut self, name: &str, params: P) -> Result<R> {
        self.instance.get_typed_func(&mut self.store, name)?.call(&mut self.store, params)
    }

    pub fn memory(&mut self) -> Memory<'_> {
        Memory(self.memory.data_mut(&mut self.store))
    }

    /// Copies bytes and a final NUL into a new allocation.
    pub fn allocate(&mut self, bytes: &[u8]) -> Result<u32> {
        let at: u32 = self.export("wasm_malloc", bytes.len() as u32 + 1)?;
        ensure!(at != 0, "out of memory");
        self.memory().put(at, bytes)?;
        self.memory().put(at + bytes.len() as u32, &[0])?;
        Ok(at)
    }

    /// Calls an export that takes an address and a length, and returns a value.
    pub fn value_from(&mut self, export: &str, bytes: &[u8]) -> Result<Value> {
        let at = self.allocate(bytes)?;
        let value = self.export(export, (at, bytes.len() as u32))?;
        self.export::<_, ()>("wasm_free", at)?;
        Ok(value)
    }

    pub fn c_string(&mut self, at: u32) -> Result<String> {
        let memory = self.memory();
        let text = std::ffi::CStr::from_bytes_until_nul(memory.0.get(at as usize..).unwrap_or_default())?;
        Ok(text.to_string_lossy().into_owned())
    }

    /// Returns the content of an `ArrayBuffer`, or any other value as UTF-8 text.
    pub fn bytes(&mut self, value: Value) -> Result<Vec<u8>> {
        let length_at = self.store.data().extra.scratch;
        let is_buffer = self.export::<_, u32>("qjs_is_array_buffer", value)? != 0;
        let at =
            self.export(if is_buffer { "qjs_get_array_buffer" } else { "qjs_get_string_len" }, (value, length_at))?;
        ensure!(at != 0, "cannot read the bytes of a JavaScript value");
        let length = self.memory().u32(length_at)?;
        let bytes = self.memory().slice(at, length as usize)?.to_vec();
        if !is_buffer {
            self.export::<_, ()>("qjs_free_cstring", at)?;
        }
        Ok(bytes)
    }

    pub fn text(&mut self, value: Value) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.bytes(value)?).into_owned())
    }

    pub fn property(&mut self, object: Value, name: &str) -> Result<Value> {
        let name = self.allocate(name.as_bytes())?;
        self.export("qjs_get_prop_string", (object, name))
    }

    pub fn eval(&mut self, source: &str, file: &str, flags: u32) -> Result<Value> {
        let (at, file) = (self.allocate(source.as_bytes())?, self.allocate(file.as_bytes())?);
        let value = self.export("qjs_eval", (at, source.len() as u32, file, flags))?;
        self.export::<_, ()>("wasm_free", at)?;
        self.checked(value)
    }

    /// Returns the bytecode of `source`, or the text of its syntax error.
    pub fn compile(&mut self, source: &str, file: &str, flags: u32) -> Result<Result<Vec<u8>, String>> {
        let (at, file) = (self.allocate(source.as_bytes())?, self.allocate(file.as_bytes())?);
        let length_at = self.store.data().extra.scratch;
        let bytecode: u32 = self.export("qjs_compile", (at, source.len() as u32, file, flags, 0, length_at))?;
        if bytecode == 0 {
            return self.exception().map(Err);
        }
        let length = self.memory().u32(length_at)?;
        Ok(Ok(self.memory().slice(bytecode, length as usize)?.to_vec()))
    }

    /// Calls a function with one argument, which is also its `this`.
    pub fn call(&mut self, function: Value, argument: Value) -> Result<Value> {
        let arguments = self.store.data().extra.scratch;
        self.memory().put(arguments, &argument.to_le_bytes())?;
        let value = self.export("qjs_call", (function, argument, 1, arguments))?;
        self.checked(value)
    }

    /// Runs promise callbacks until none is left.
    pub fn run_jobs(&mut self) -> Result<()> {
        let run = self.instance.get_typed_func::<(), i32>(&mut self.store, "qjs_execute_pending_job")?;
        loop {
            match run.call(&mut self.store, ())? {
                0 => return Ok(()),
                1.. => {}
                _ => return Err(Failure::Threw(self.exception()?).into()),
            }
        }
    }

    /// Turns a thrown exception into an error.
    pub fn checked(&mut self, value: Value) -> Result<Value> {
        match self.export::<_, u32>("qjs_is_exception", value)? {
            0 => Ok(value),
            _ => Err(Failure::Threw(self.exception()?).into()),
        }
    }

    /// Takes the pending exception, and returns its message and stack.
    fn exception(&mut self) -> Result<String> {
        let exception = self.export("qjs_get_exception", ())?;
        let Some(describe) = self.store.data().extra.entries.map(|entries| entries.describe) else {
            return self.text(exception);
        };
        let arguments = self.allocate(&Value::to_le_bytes(exception))?;
        let text = self.export("qjs_call", (describe, exception, 1, arguments))?;
        self.text(text)
    }
}
