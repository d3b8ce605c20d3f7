//! Downloads the archive of a branch from a git host.

use crate::archive::{self, Files};
use guest::gateway::Context;
use guest::settings::Settings;
use guest::site::{BAD_ARCHIVE, BAD_REPO, BYTES_MAX, DOWNLOAD_FAILED};
use sdk::fetch::{ANSWER_TOO_LARGE, ChosenBy, FetchOptions, Url};
use sdk::provider::encode;
use sdk::settings::Setting;
use sdk::{Cx, Error, Fetch, Result, Service};
use service_github::{TokenRequest, is_name};
use std::time::Duration;

static GITLAB: Setting =
    Setting::url("app.gitlab", "The base URL of the GitLab server that apps and functions come from.")
        .default("https://gitlab.com");
static BITBUCKET: Setting = Setting::url("app.bitbucket", "The base URL of Bitbucket Cloud, for apps and functions.")
    .default("https://bitbucket.org");
static GIT_HOSTS: Setting = Setting::text(
    "app.git_hosts",
    "The URLs of Gitea or Forgejo servers that apps and functions may come from, separated by commas.",
)
.validated(|list| bases(list).try_for_each(|base| Url::parse(base).map(drop)));

/// The branch that is tried first if none is given.
pub const DEFAULT_BRANCH: &str = "master";
const DOWNLOAD_TIME: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    GitHub,
    GitLab,
    Bitbucket,
    Gitea,
}

/// A folder of a branch on one of the allowed hosts.
pub struct Repo {
    kind: Kind,
    base: String,
    /// The repository's path on the host, such as `owner/name`.
    project: String,
    branch: String,
    folder: String,
}

/// Declares the settings that downloads read.
pub fn declare(service: Service) -> Service {
    [&service_github::API, &GITLAB, &BITBUCKET, &GIT_HOSTS].into_iter().fold(service, Service::setting)
}

/// Returns whether the caller may use the account's linked GitHub credentials. This is restricted because a deployment
/// can publish any code that the credentials give access to.
pub fn may_use_links(cx: &Cx, caller: &Context) -> bool {
    Settings::default().authorize(cx, caller, &["github:read"]).is_ok()
}

impl Repo {
    /// Validates the repository, branch and folder that the caller supplied.
    pub fn parse(cx: &Cx, repo: &str, branch: &str, folder: &str) -> Result<Repo> {
        let repo = repo.trim().split_once("://").map_or(repo.trim(), |(_, rest)| rest).trim_end_matches('/');
        let (host, project) = repo.strip_suffix(".git").unwrap_or(repo).split_once('/').unwrap_or((repo, ""));
        let (kind, base) = server(cx, &host.to_ascii_lowercase())?;
        let depth = project.split('/').count();
        if !project.split('/').all(is_name) || depth < 2 || depth > 2 && kind != Kind::GitLab {
            return Err(BAD_REPO.because("repo: expected HOST/OWNER/NAME, such as github.com/example/site"));
        }
        let branch = if branch.trim().is_empty() { DEFAULT_BRANCH } else { branch.trim() };
        if archive::relative(branch).as_deref() != Some(branch) {
            return Err(BAD_REPO.because("branch: this is not the name of a branch"));
        }
        let folder = archive::relative(folder.trim());
        let folder = folder.ok_or_else(|| BAD_REPO.because("the folder must be inside the repository"))?;
        Ok(Repo { kind, base, project: project.into(), branch: branch.into(), folder })
    }

    /// Downloads the folder and passes its files to `then` in the CPU pool. It also returns the branch that it used. If
    /// the branch is `master` and does not exist, it uses `main`.
    pub async fn files_with<T: Send + 'static>(
        &self,
        cx: &Cx,
        uses_links: bool,
        then: impl FnOnce(Files) -> Result<T> + Send + 'static,
    ) -> Result<(T, String)> {
        let token = if uses_links && self.kind == Kind::GitHub { self.token(cx).await? } else { None };
        let fallback = (self.branch == DEFAULT_BRANCH).then_some("main");
        for branch in [Some(self.branch.as_str()), fallback].into_iter().flatten() {
            let Some(archive) = self.download(cx, branch, token.as_deref()).await? else { continue };
            let folder = self.folder.clone();
            let select = move |files| match archive::below(archive::without_top_folder(files), &folder) {
                files if files.is_empty() => {
                    Err(BAD_ARCHIVE.because(format!("the repository has no files in /{folder}")))
                }
                files => then(files),
            };
            return Ok((archive::unpack_with(cx, archive, select).await?, branch.into()));
        }
        Err(DOWNLOAD_FAILED.because(format!(
            "Failed to download source: {} has no branch {}, does not exist or is private. A private repository on \
             GitHub needs github.Authorize and the scope github:read",
            self.project, self.branch
        )))
    }

    async fn token(&self, cx: &Cx) -> Result<Option<String>> {
        match cx.call(TokenRequest::default().repo(self.project.clone())).await {
            Ok(reply) => Ok(Some(reply.token)),
            Err(error) if error.code == 404 => Ok(None),
            Err(error) if error.code == 403 => {
                Err(DOWNLOAD_FAILED.because(format!("Failed to download source: {}", error.detail)))
            }
            Err(error) => Err(Error { id: String::new(), ..error }),
        }
    }

    /// Returns `None` if the host does not know the repository or the branch.
    async fn download(&self, cx: &Cx, branch: &str, token: Option<&str>) -> Result<Option<Vec<u8>>> {
        let (base, project) = (&self.base, &self.project);
        let path = branch.split('/').map(encode).collect::<Vec<_>>().join("/");
        let url = match self.kind {
            Kind::GitHub => format!("{base}/repos/{project}/tarball/{path}"),
            Kind::GitLab => {
                format!("{base}/api/v4/projects/{}/repository/archive.tar.gz?sha={}", encode(project), encode(branch))
            }
            Kind::Bitbucket => format!("{base}/{project}/get/{path}.tar.gz"),
            Kind::Gitea => format!("{base}/{project}/archive/{path}.tar.gz"),
        };
        let mut fetch = Fetch { timeout: DOWNLOAD_TIME, max_body: BYTES_MAX as usize, ..Fetch::get(url) };
        fetch.headers.extend(token.map(|token| ("authorization".into(), format!("Bearer {token}"))));
        let options = FetchOptions::default().chosen_by(ChosenBy::Operator);
        let fetched = async { cx.open(fetch, options).await?.read().await }.await.map_err(without_url)?;
        let failed = format!("Failed to download source: the git host answered with status {}", fetched.status);
        match fetched.status {
            200 => Ok(Some(fetched.body)),
            404 => Ok(None),
            500.. => Err(DOWNLOAD_FAILED.refuse(failed)),
            _ => Err(DOWNLOAD_FAILED.because(failed)),
        }
    }
}

/// Replaces an error's text, because it may quote the URL of a redirect, and GitHub puts a token into that URL.
fn without_url(error: Error) -> Error {
    match error.code {
        _ if error.is(&ANSWER_TOO_LARGE) => {
            BAD_ARCHIVE.because(format!("the repository's archive has more than {} MiB", BYTES_MAX >> 20))
        }
        429 | 503 => error,
        _ => DOWNLOAD_FAILED.refuse(format!("Failed to download source: {}", error.reason.replace('_', " "))),
    }
}

fn server(cx: &Cx, host: &str) -> Result<(Kind, String)> {
    let settings = cx.settings();
    let is_at = |base: &str| Url::parse(base).is_ok_and(|url| url.authority() == host);
    let more = settings.get(&GIT_HOSTS)?.unwrap_or_default();
    if let Some(base) = bases(&more).find(|base| is_at(base)) {
        return Ok((Kind::Gitea, base.into()));
    }
    let known = [
        (Kind::GitHub, "github.com", &service_github::API),
        (Kind::GitLab, "gitlab.com", &GITLAB),
        (Kind::Bitbucket, "bitbucket.org", &BITBUCKET),
    ];
    for (kind, name, setting) in known {
        let base = settings.require(setting)?;
        if host.strip_prefix("www.").unwrap_or(host) == name || is_at(&base) {
            return Ok((kind, base));
        }
    }
    Err(BAD_REPO.because("repo: the host must be github.com, gitlab.com, bitbucket.org or one of app.git_hosts"))
}

fn bases(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ' ', '\n']).map(|base| base.trim_end_matches('/')).filter(|base| !base.is_empty())
}
