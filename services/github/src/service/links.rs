//! Creates, stores and removes an account's links.

use super::client::{self, GITHUB, User};
use super::installation;
use crate::api::*;
use sdk::prelude::*;
use service_support_common::inner;

pub static LINKS: Table<String, StoredLink> = Table::new("links").large();
const LINKS_MAX: usize = 20;
const LABEL: &str = "link";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredLink {
    shown: Installation,
    /// The encrypted [`Link`].
    sealed: Bytes,
}

pub async fn authorize(cx: Cx, req: AuthorizeRequest) -> Result<AuthorizeResponse> {
    let link = match (req.token.trim(), req.code.trim(), req.installation_id.trim()) {
        ("", "", _) => return Err(BAD_AUTHORIZATION.because("Missing code param")),
        ("", _, "") => return Err(BAD_AUTHORIZATION.because("Missing installation_id param")),
        ("", code, id) => {
            let id = id.parse().map_err(|_| BAD_AUTHORIZATION.because("installation_id: expected a number"))?;
            installation::verify(&cx, id, code).await?
        }
        (token, "", "") if token.bytes().all(|c| c.is_ascii_graphic()) => {
            let user: User = client::json(&cx, GITHUB.get("/user"), token).await?;
            Link { id: TOKEN_LINK.into(), owner: user.login, token: token.into(), ..Link::default() }
        }
        (_, "", "") => return Err(BAD_AUTHORIZATION.because("token: must be printable ASCII without spaces")),
        _ => return Err(BAD_AUTHORIZATION.because("give either token, or code and installation_id")),
    };
    inner::call(&cx, link).await
}

pub fn store(tx: &mut Tx, link: Link) -> Result<AuthorizeResponse> {
    if tx.get_at(&LINKS, &link.id)?.is_none() && tx.scan(&LINKS).take(LINKS_MAX)?.len() == LINKS_MAX {
        return Err(TOO_MANY_LINKS.because(format!("an account may have at most {LINKS_MAX} links")));
    }
    let sealed = tx.seal(LABEL, &wire::endpoint::encode(&link)?);
    let shown = Installation { installation_id: link.id.clone(), owner: link.owner, created: tx.now() };
    tx.put_at(&LINKS, &link.id, &StoredLink { shown, sealed }).map(|()| AuthorizeResponse {})
}

pub fn load(view: &View, _: LoadRequest) -> Result<Links> {
    let open = |(_, stored): (String, StoredLink)| wire::endpoint::decode(&view.open(LABEL, &stored.sealed)?);
    Ok(Links { links: view.scan(&LINKS).take(LINKS_MAX)?.into_iter().map(open).collect::<Result<_>>()? })
}

pub fn installations(view: &View, _: InstallationsRequest) -> Result<InstallationsResponse> {
    let stored = view.scan(&LINKS).take(LINKS_MAX)?;
    Ok(InstallationsResponse { installations: stored.into_iter().map(|(_, stored)| stored.shown).collect() })
}

pub fn unlink(tx: &mut Tx, req: UnlinkRequest) -> Result<UnlinkResponse> {
    tx.delete_at(&LINKS, &req.installation_id.trim().to_string()).map(|()| UnlinkResponse {})
}
