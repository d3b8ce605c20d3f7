use sdk::{Sandbox, Service};
use service_avatar::*;
use service_image as image;
use service_support_picture::{Picture, from_base64};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;

fn small(username: &str) -> GenerateRequest {
    GenerateRequest { username: username.into(), format: "png".into(), size: 16, ..Default::default() }
}

fn file(request: GenerateRequest) -> Vec<u8> {
    from_base64(&Sandbox::new(service()).call(request).unwrap().base64).unwrap()
}

/// If this test fails, the avatars of existing users have changed.
#[test]
fn avatar_pixels_do_not_change_between_releases() {
    let mut all = Sha256::new();
    for (n, letter) in ('0'..='9').chain('a'..='z').enumerate() {
        for style in [Style::Face, Style::Initials, Style::Identicon, Style::Rings] {
            let request =
                GenerateRequest { style, gender: ["male", "female"][n % 2].into(), ..small(&letter.to_string()) };
            all.update(Picture::decode(&file(request)).unwrap().0.rgba);
        }
    }
    assert_eq!(sdk::hex(&all.finalize()[..8]), "d2ec7bfa54a37816");
}

#[test]
fn an_unknown_gender_defaults_to_male_and_an_unknown_format_to_jpeg() {
    let (picture, format) =
        Picture::decode(&file(GenerateRequest { format: "x".into(), size: 0, ..small("a") })).unwrap();
    assert_eq!((picture.width, picture.height, format), (400, 400, "jpeg"));
    let [other, male, female] =
        ["x", "male", "female"].map(|it| file(GenerateRequest { gender: it.into(), ..small("a") }));
    assert!(other == male && male != female);
}

#[test]
fn names_are_case_sensitive_and_an_empty_name_gives_a_random_picture() {
    let sandbox = Sandbox::new(service());
    let all = ["ada", "ada", "Ada", "", ""].map(|name| sandbox.call(small(name)).unwrap().base64);
    assert_eq!((&all[0], BTreeSet::from_iter(&all).len()), (&all[1], 4));
}

#[test]
fn initials_come_from_the_first_and_last_word() {
    let of = |style, name| file(GenerateRequest { style, background: "#102030".into(), ..small(name) });
    assert_eq!(of(Style::Initials, "Émile de Zola"), of(Style::Initials, "e.z@example.com"));
    assert_ne!(of(Style::Initials, "e z"), of(Style::Initials, "z e"));
    assert_eq!(of(Style::Initials, "世界"), of(Style::Identicon, "世界"));
}

#[test]
fn avatars_of_different_names_are_uploaded_to_different_urls() {
    let images = Sandbox::new(image::service());
    let sandbox = Sandbox::new(service()).beside(&images);
    assert_eq!((sandbox.call(small("a")).unwrap().url, images.row_count()), (String::new(), 0));
    let names = ["a.b", "a.b", "../a", "a.", "a%2E", ".", "", "", &"é".repeat(128), &"é".repeat(127)];
    let made = names.map(|name| sandbox.call(GenerateRequest { upload: true, ..small(name) }).unwrap());
    assert!(made[0].url.ends_with("/a.b.png?v=0"));
    assert!(
        made.iter().all(|made| images.public_get(&made.url).unwrap().content.0 == from_base64(&made.base64).unwrap())
    );
    assert_eq!(images.call(image::ListRequest::default()).unwrap().images.len(), names.len() - 1);
}

#[test]
fn invalid_requests_and_failed_uploads_return_their_reasons() {
    let refuse = |_, _: image::UploadRequest| async { Err(image::TOO_LARGE.because("no")) };
    let sandbox = Sandbox::new(service()).beside(&Sandbox::new(Service::new("image", "").handler(refuse)));
    for (request, reason) in [
        (small(&"a".repeat(257)), LONG_USERNAME),
        (GenerateRequest { upload: true, format: "svg".into(), ..small("a") }, BAD_OPTION),
        (GenerateRequest { background: "red".into(), ..small("a") }, BAD_COLOR),
        (GenerateRequest { upload: true, ..small("a") }, UPLOAD_FAILED),
    ] {
        assert!(sandbox.call(request).unwrap_err().is(&reason), "{reason:?}");
    }
}

#[test]
fn the_public_url_serves_the_same_picture_as_the_call() {
    let visit = |rest: &str| Sandbox::new(service()).public_get(&format!("http://localhost:8080/avatar/{rest}"));
    let served = visit("a.b%20c.png?size=16&style=rings").unwrap();
    assert_eq!(served.content.0, file(GenerateRequest { style: Style::Rings, ..small("a.b c") }));
    for rest in ["a", "a.exe", "a.png?size=1025", "a.png?size=x", "a.png?style=x", "a.svg?background='/>"] {
        assert_eq!(visit(rest).unwrap_err().code, 400, "{rest}");
    }
}
