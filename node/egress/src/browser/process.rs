//! Starts one browser, and removes its processes and files afterwards.

use rustix::process::{Pid, Signal, geteuid, kill_process_group};
use sdk::Result;
use service_support_network::browser::NO_BROWSER;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use tempfile::TempDir;
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

const NAMES: &[&str] = &["chromium", "chromium-browser", "google-chrome", "chrome-headless-shell"];
/// Chromium reads commands from descriptor 3 and answers on 4. Only a shell can arrange that without unsafe code.
const CONNECT_PIPES: &str = r#"exec "$0" "$@" 3<&0 4>&1 </dev/null >&2"#;
/// The id of the user and of the group that own no files.
const NOBODY: u32 = 65_534;
const OUTPUT_FILE: &str = "output";
const OUTPUT_CHARS_MAX: usize = 2000;

/// With `--proxy-server`, these leave the browser no other way to the network.
const NETWORK_FLAGS: &[&str] = &[
    // Loopback and link-local addresses bypass a proxy by default.
    "--proxy-bypass-list=<-loopback>",
    // The browser resolves no name itself, not even to prefetch it.
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--disable-quic",
    // Chrome and its headless shell have different names for this flag.
    "--webrtc-ip-handling-policy=disable_non_proxied_udp",
    "--force-webrtc-ip-handling-policy=disable_non_proxied_udp",
    // The first two features use multicast, and the others contact the browser's vendor.
    "--disable-features=WebRtcHideLocalIpsWithMdns,MediaRouter,OptimizationHints,Translate,AutofillServerCommunication,\
     NetworkTimeServiceQuerying",
];
const OTHER_FLAGS: &[&str] = &[
    "--headless",
    "--remote-debugging-pipe",
    "--block-new-web-contents",
    "--deny-permission-prompts",
    "--disable-background-networking",
    "--disable-breakpad",
    "--disable-component-update",
    "--disable-default-apps",
    "--disable-dev-shm-usage",
    "--disable-domain-reliability",
    "--disable-extensions",
    "--disable-gpu",
    "--disable-sync",
    "--hide-scrollbars",
    "--js-flags=--max-old-space-size=512",
    "--mute-audio",
    "--no-first-run",
    "--no-startup-window",
    "--password-store=basic",
];

/// Returns the path of the configured browser, or else of the first well-known browser that is found in `PATH`.
pub(super) fn find(configured: Option<&str>) -> Result<PathBuf> {
    let folders: Vec<PathBuf> = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
    let is_program =
        |path: &PathBuf| path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0);
    let in_path = |name: &str| folders.iter().map(|folder| folder.join(name)).find(is_program);
    match configured {
        Some(name) => Some(PathBuf::from(name))
            .filter(|path| path.is_absolute() && is_program(path))
            .or_else(|| in_path(name))
            .ok_or_else(|| NO_BROWSER.refuse("the program that thumbnail.browser names is not on this node")),
        None => NAMES.iter().find_map(|name| in_path(name)).ok_or_else(|| {
            NO_BROWSER.refuse("this node has no browser: an operator can install Chromium or set thumbnail.browser")
        }),
    }
}

/// A running browser and the temporary directory that holds all of its files. Dropping it kills the browser.
pub(super) struct Process(Option<(Child, TempDir)>);

impl Process {
    pub(super) async fn start(program: &Path, proxy_port: u16) -> io::Result<(Process, ChildStdin, ChildStdout)> {
        let private = std::fs::Permissions::from_mode(0o700);
        let folder = tempfile::Builder::new().prefix("commons-browser-").permissions(private).tempdir()?;
        let output = tokio::fs::File::create(folder.path().join(OUTPUT_FILE)).await?.into_std().await;
        let mut command = Command::new("/bin/sh");
        command.args(["-c", CONNECT_PIPES]).arg(program).args(NETWORK_FLAGS).args(OTHER_FLAGS);
        command.arg(format!("--proxy-server=socks5://127.0.0.1:{proxy_port}"));
        command.arg(format!("--user-data-dir={}", folder.path().join("profile").display()));
        // Chromium has no sandbox as root.
        if geteuid().is_root() {
            std::os::unix::fs::chown(folder.path(), Some(NOBODY), Some(NOBODY))?;
            command.uid(NOBODY).gid(NOBODY);
        }
        // The node's own environment may hold secrets.
        command
            .env_clear()
            .env("PATH", "/usr/local/bin:/usr/bin:/bin")
            .env("HOME", folder.path())
            .env("TMPDIR", folder.path());
        command.current_dir(folder.path()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(output).process_group(0);
        let mut child = command.spawn()?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).expect("stdin and stdout are piped");
        Ok((Process(Some((child, folder))), input, output))
    }

    /// Returns the start of what the browser has printed.
    pub(super) async fn output(&self) -> String {
        let Some((_, folder)) = &self.0 else { return String::new() };
        let output = tokio::fs::read(folder.path().join(OUTPUT_FILE)).await.unwrap_or_default();
        String::from_utf8_lossy(&output).chars().take(OUTPUT_CHARS_MAX).collect()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let Some((mut child, folder)) = self.0.take() else { return };
        // The child has not been waited for, so its id cannot belong to another process yet.
        if let Some(group) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            let _ = kill_process_group(group, Signal::KILL);
        }
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(async move {
                let _ = child.wait().await;
                tokio::task::spawn_blocking(move || drop(folder));
            });
        }
    }
}
