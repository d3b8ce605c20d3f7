use super::*;
use crate::Time;
use proptest::prelude::*;

const OPEN: Route = Route::owned("open");
const GET: Route = Route::signed("get");
const PUT: Route = Route::upload("put");
const END: Time = Time(60_000_000_000);

fn site(key: u8) -> Site {
    Site::new([key; 32], "".into())
}

/// Returns the part of a URL after the route's name.
fn rest(url: &str) -> String {
    url.splitn(3, '/').nth(2).unwrap().into()
}

fn signed(account: &str, route: &Route, path: &str) -> String {
    rest(&site(1).links(account.into()).signed(route, path, END))
}

proptest! {
    #[test]
    fn a_link_parses_back_to_the_values_it_was_built_from(account in "[a-z]{8,30}", path in "[a-c%?#&+ /\\\\é2F]{0,20}") {
        let url = site(1).links(account.as_str().into()).to(&OPEN, &path);
        prop_assert!(!url.contains(&account));
        let (whose, visit) = site(1).open(&OPEN, &(rest(&url) + "?a=b+%26"), END).unwrap();
        prop_assert_eq!((&*whose, &visit.path, visit.param("a")), (&*account, &path, "b &"));
    }
}

#[test]
fn changing_or_removing_any_character_invalidates_a_signed_link() {
    let link = signed("ann", &GET, "a/b");
    site(1).open(&GET, &link, Time(0)).unwrap();
    for at in 0..link.len() {
        for other in ["", "7", "A", "/"].into_iter().filter(|other| **other != link[at..=at]) {
            let bent = format!("{}{other}{}", &link[..at], &link[at + 1..]);
            assert!(site(1).open(&GET, &bent, Time(0)).unwrap_err().is(&LINK_EXPIRED), "{bent}");
        }
    }
}

#[test]
fn a_signature_is_valid_only_for_its_account_route_path_and_cluster() {
    let link = signed("ann", &GET, "a");
    let (_, query) = link.split_once('?').unwrap();
    let opens = |account, route, path| {
        let bent = format!("{}?{query}", signed(account, route, path).split_once('?').unwrap().0);
        site(1).open(route, &bent, Time(0)).is_ok()
    };
    assert!(opens("ann", &GET, "a"));
    assert!(!opens("bob", &GET, "a") && !opens("ann", &PUT, "a") && !opens("ann", &GET, "b"));
    assert!(site(2).open(&GET, &link, Time(0)).is_err() && site(1).open(&OPEN, &link, Time(0)).is_err());
}

#[test]
fn a_signed_link_expires_on_time_and_passes_no_unsigned_parameters() {
    let link = signed("ann", &GET, "a") + "&width=9&expires=99";
    assert_eq!(site(1).open(&GET, &link, Time(END.0 - 1)).unwrap().1.param("width"), "");
    assert!(site(1).open(&GET, &link, END).unwrap_err().is(&LINK_EXPIRED));
}

#[test]
fn path_traversal_attempts_never_reach_a_service() {
    let root = rest(&site(1).links("ann".into()).to(&OPEN, ""));
    for trick in ["..", "a/../b", "%2e%2E/b", "a%2F..%2Fb", "./a", "a%00", "a%0d%0a", "%ff"] {
        assert!(site(1).open(&OPEN, &format!("{root}{trick}"), END).unwrap_err().is(&NO_SUCH_LINK), "{trick}");
    }
}
