//! Addresses and passwords that can be written in more than one way, and hashes from other systems.

use super::*;
use service_user::internals::InsertRequest;

fn stored_hash(on: &Sandbox) -> String {
    on.view(&keys::of_id("1"), |view| view.get(&credentials::PASSWORD).unwrap().unwrap().hash)
}

fn with_bcrypt_of(password: &str) -> Sandbox {
    let on = Sandbox::new(service());
    let password_hash = bcrypt::hash_with_salt(password, 4, [7; 16]).unwrap().to_string();
    on.call(CreateRequest { password_hash, ..imported("1", "joe", JOE) }).unwrap();
    on
}

#[test]
fn all_spellings_of_an_address_belong_to_one_user() {
    for (given, stored, other) in [
        ("niamh.o'dwyer@example.org", "niamh.o'dwyer@example.org", "Niamh.O’Dwyer@example.org"),
        ("D’Arcy@example.org", "d'arcy@example.org", "d'arcy@example.org"),
        ("r&d=eu/1@example.org", "r&d=eu/1@example.org", "R&D=EU/1@example.org"),
        ("lena@GÄRTNEREI.example", "lena@gärtnerei.example", "lena@xn--grtnerei-0za.example"),
        ("jo@xn--bcher-kva.example", "jo@xn--bcher-kva.example", "jo@bu\u{308}cher.example"),
        ("ivan@пример.рф", "ivan@пример.рф", "ivan@xn--e1afmkfd.xn--p1ai"),
    ] {
        let on = Sandbox::new(service());
        assert_eq!(on.call(imported("1", "joe", given)).unwrap().account.email, stored);
        refused(on.call(imported("2", "ann", other)), EMAIL_TAKEN);
        update(&on, "1", "", other).unwrap();
        assert_eq!(read(&on, "", "", other).unwrap().email, stored);
        on.call(SendMagicLinkRequest { email: other.into(), ..magic_link() }).unwrap();
        assert_eq!(on.call(OutboxRequest { to: given.into() }).unwrap().mails.len(), 1);
        on.call(DeleteRequest { id: "1".into() }).unwrap();
        on.call(imported("2", "ann", other)).unwrap();
    }
}

#[test]
fn a_malformed_address_is_refused_unless_the_user_already_has_it() {
    for address in [".a..b.@example.com", "a.@example.com", "a..b@example.com", "a@-example.com"] {
        let on = with_joe(service());
        refused(on.call(imported("2", "ann", address)), BAD_EMAIL);
        refused(update(&on, "1", "", address), BAD_EMAIL);
        let [id, username, email, hash] = ["2", "ann", address, BCRYPT].map(String::from);
        on.call(InsertRequest { id, username, email, hash, ..Default::default() }).unwrap();
        on.call(LoginRequest { email: address.into(), password: "U*U".into(), ..Default::default() }).unwrap();
        on.call(SendMagicLinkRequest { email: address.into(), ..magic_link() }).unwrap();
        update(&on, "2", "anna", address).unwrap();
    }
    for address in ["a b@x.org", "a,b@x.org", "<a@x.org>", "a@bü cher.de", "a@ü＠x.org", "a@ü/x.org"] {
        refused(email::parse_existing(address), BAD_EMAIL);
    }
}

#[test]
fn the_email_prefix_ignores_case_accents_and_punycode() {
    let on = with_joe(service());
    on.call(imported("2", "lena", "lena@gärtnerei.example")).unwrap();
    on.call(imported("3", "niamh", "o'dwyer@xn--bcher-kva.example")).unwrap();
    for (prefix, id) in
        [("LENA@GART", "2"), ("lena@ga\u{308}r", "2"), ("lena@xn--", "2"), ("O’Dwyer@büch", "3"), ("ｊｏé", "1")]
    {
        let users = on.call(ListRequest { email_prefix: prefix.into(), ..Default::default() }).unwrap().users;
        assert_eq!(users.iter().map(|user| user.id.as_str()).collect::<Vec<_>>(), [id], "{prefix}");
    }
}

#[test]
fn a_password_logs_in_whatever_its_unicode_form() {
    let (composed, decomposed) = ("grüne Äpfel 27", "gru\u{308}ne A\u{308}pfel 27");
    for (is_of_format_3, stored, typed) in [
        (true, composed, decomposed),
        (true, decomposed, composed),
        (false, "grüne A\u{308}pfel 27", composed),
        (false, "ｐａｓｓｗｏｒｄ１", "password1"),
    ] {
        let on = Sandbox::new(service());
        let request =
            CreateRequest { password: stored.into(), password_hash: String::new(), ..imported("1", "joe", JOE) };
        on.call(request).unwrap();
        if is_of_format_3 {
            // Format 3 hashed a password as it was typed.
            let store = |tx: &mut sdk::Tx| {
                let mut password = tx.get(&credentials::PASSWORD)?.unwrap();
                password.hash = hashes::make(stored, "a salt for this test");
                tx.put(&credentials::PASSWORD, &password)
            };
            on.change(&keys::of_id("1"), store).unwrap();
        }
        login(&on, "joe", stored).unwrap();
        login(&on, "joe", typed).unwrap();
        refused(login(&on, "joe", "grune Apfel 27"), WRONG_CREDENTIALS);
        change_password(&on, typed, composed, decomposed).unwrap();
    }
    let on = with_bcrypt_of(decomposed);
    login(&on, "joe", composed).unwrap();
    login(&on, "joe", decomposed).unwrap();
}

#[test]
fn a_bcrypt_match_that_ignored_part_of_the_password_is_not_rehashed() {
    let (start, long) = ("x".repeat(72), "x".repeat(72) + "right");
    for (password, typo) in
        [(&*long, start.clone() + "wrong"), (&long, start.clone()), ("secret", "secret\0secret".into())]
    {
        let on = with_bcrypt_of(password);
        login(&on, "joe", &typo).unwrap();
        assert!(stored_hash(&on).starts_with("$2"));
        login(&on, "joe", password).unwrap();
    }
    let on = with_bcrypt_of(&start[1..]);
    login(&on, "joe", &start[1..]).unwrap();
    assert!(stored_hash(&on).starts_with("$argon2id$"));
}

#[test]
fn a_hash_that_no_password_can_match_is_not_imported() {
    let short_salt = "$argon2i$v=19$m=256,t=2,p=1$c29tZQ$iekCn0Y3spW+sCcFanM2xBT63UP2sghkUoHLIUpWRS8".to_string();
    let damaged = [("CC.", "C+."), ("E5Y", "E!Y"), ("CC.", "CCC"), ("OeW", "OeX"), ("OeW", "Oe ")];
    for hash in damaged.map(|(from, to)| BCRYPT.replace(from, to)).iter().chain([&short_salt]) {
        refused(hashes::check_import(hash), BAD_HASH);
    }
}
