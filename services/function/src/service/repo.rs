//! Takes a function's code from a git repository.

use crate::api::*;
use guest::engine::Language;
use guest::gateway::Context;
use sdk::prelude::*;
use service_support_source::archive::{self, Files};
use service_support_source::repo::{self, Repo};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Manifest {
    module: String,
}

/// Downloads the code, and records the branch that it came from.
pub async fn code(cx: &Cx, caller: &Context, change: &mut StoreRequest, language: Language) -> Result<Vec<u8>> {
    let (origin, entrypoint) = (&mut change.origin, change.settings.entrypoint.clone());
    let repo = Repo::parse(cx, &origin.repo, &origin.branch, &origin.subfolder)?;
    let choose = move |files| choose(files, &entrypoint, language);
    let (code, branch) = repo.files_with(cx, repo::may_use_links(cx, caller), choose).await?;
    origin.branch = branch;
    Ok(code)
}

fn choose(mut files: Files, entrypoint: &str, language: Language) -> Result<Vec<u8>> {
    let extension = match language {
        Language::JavaScript => ".js",
        Language::TypeScript => ".ts",
        Language::Wasm => ".wasm",
    };
    let named = [entrypoint, "index", "function"].map(|stem| format!("{stem}{extension}"));
    let path = match archive::take_manifest::<Manifest>(&mut files, "function.toml")? {
        Some(manifest) => archive::relative(&manifest.module),
        None => {
            let all: Vec<_> = files.keys().filter(|path| path.ends_with(extension) && !path.contains('/')).collect();
            named.iter().find(|path| all.contains(path)).or(all.first().copied().filter(|_| all.len() == 1)).cloned()
        }
    };
    path.and_then(|path| files.remove(&path)).filter(|code| !code.is_empty()).ok_or_else(|| {
        BAD_SOURCE.because(format!(
            "repo: the folder must contain one of {}, or a function.toml whose `module` names the file to run",
            named.join(", ")
        ))
    })
}
