//! Runs a WASI command. The request's body is its standard input, its standard output is the response, and its standard
//! error is the log.

use super::call::{self, Call};
use super::wasi::{self, Core, Exit};
use guest::engine::{Failure, Invocation};
use guest::http::HttpResponse;
use wasmtime::{ExternType, InstancePre, Module, Result};

pub struct Command(InstancePre<Core<()>>);

impl Command {
    pub fn link(module: &Module) -> Result<Command> {
        if !matches!(module.get_export("_start"), Some(ExternType::Func(_))) {
            let why = "the module exports no _start function: build a WASI command or a wasi:http component";
            return Err(Failure::Invalid(why.into()).into());
        }
        let linked = wasi::linker(module)?.instantiate_pre(module);
        Ok(Command(linked.map_err(|why| Failure::Invalid(format!("the module may import only WASI: {why:#}")))?))
    }

    pub fn run(&self, call: Call, invocation: Invocation) -> Result<HttpResponse> {
        let core = Core {
            args: vec!["function".into(), invocation.entrypoint],
            env: invocation.env.iter().map(|(name, value)| format!("{name}={value}")).collect(),
            stdin: invocation.request.unwrap_or_default().body.0.into(),
            ..Core::new(call, ())
        };
        let mut store = call::store(self.0.module().engine(), core);
        let start = self.0.instantiate(&mut store)?.get_typed_func::<(), ()>(&mut store, "_start")?;
        match start.call(&mut store, ()) {
            Err(error) if !matches!(error.downcast_ref(), Some(Exit(0))) => Err(error),
            _ => Ok(HttpResponse::json(200, store.into_data().stdout)),
        }
    }
}
