//! A compiler process. It reads a module or component from its standard input, in binary or as text, and writes native
//! code to its standard output.

use rustix::process::{Resource, Rlimit, setrlimit};
use std::io::{Read, Write};
use wasmtime::{Result, bail};

const CPU_SECS_MAX: u64 = 600;
const MEMORY_BYTES_MAX: u64 = 4 << 30;
/// The bytes after the magic number that distinguish a component from a core module.
const COMPONENT_LAYER: [u8; 2] = [1, 0];

pub fn main() -> Result<()> {
    for (resource, max) in [(Resource::Cpu, CPU_SECS_MAX), (Resource::Data, MEMORY_BYTES_MAX)] {
        // This fails only if the limit is lower already.
        let _ = setrlimit(resource, Rlimit { current: Some(max), maximum: Some(max) });
    }
    let engine = super::engine()?;
    confine::this_process(None)?;
    let mut code = Vec::new();
    std::io::stdin().read_to_end(&mut code)?;
    let code = match wat::parse_bytes(&code) {
        Ok(binary) => binary,
        Err(error) => bail!("the code is neither a binary module nor valid WebAssembly text: {error}"),
    };
    let is_component = code.get(6..8) == Some(&COMPONENT_LAYER);
    let compiled = if is_component { engine.precompile_component(&code)? } else { engine.precompile_module(&code)? };
    let mut output = std::io::stdout();
    output.write_all(&compiled)?;
    Ok(output.flush()?)
}
