mod content_cache;
mod end_users;

use rand::{Rng, SeedableRng, rngs::SmallRng};
use sdk::blob::PIECE_BYTES;
use sdk::fetch::{ANSWER_TOO_LARGE, FORBIDDEN_ADDRESS, Fetched, UNREACHABLE};
use sdk::public::Served;
use sdk::{Bytes, Result, Sandbox, Service};
use serde_json::{Value, json};
use service_image::internals::{DOT, edit};
use service_image::*;
use service_support_picture::{BYTES_MAX, Format, Picture, from_base64};
use std::collections::BTreeMap;
use std::time::Duration;

/// Returns a picture of 12 × 6 pixels in which each pixel's colour encodes its position.
fn grid(format: Format) -> Bytes {
    Bytes(Picture::from_fn(12, 6, &|x, y| [x as u8, y as u8, 200, 255]).encode(format, 75).unwrap())
}

fn upload(name: &str, padding: usize) -> UploadRequest {
    let file = Bytes([grid(Format::Png).0, vec![padding as u8; padding]].concat());
    UploadRequest { name: name.into(), file, ..Default::default() }
}

fn resize(request: &Value) -> Result<Picture> {
    let request = ResizeRequest { file: grid(Format::Png), ..serde_json::from_value(request.clone()).unwrap() };
    let made = Sandbox::new(service()).call(request)?;
    Ok(Picture::decode(&from_base64(&made.base64).unwrap()).unwrap().0)
}

#[test]
fn edits_give_the_expected_size_and_top_left_pixel() {
    let crop = |anchor| json!({"cropOptions": {"width": 2, "height": 2, "anchor": anchor}});
    for (request, size, corner) in [
        (json!({"width": 24}), (24, 12), [0, 0]),
        (json!({"height": 12}), (24, 12), [0, 0]),
        (json!({"width": 24, "height": 24}), (24, 24), [0, 0]),
        (json!({"width": 24, "height": 24, "fit": "contain"}), (24, 12), [0, 0]),
        (json!({"width": 24, "height": 24, "fit": "cover"}), (24, 24), [3, 0]),
        (json!({"width": 24, "cropOptions": {"width": 16, "height": 99}}), (16, 12), [2, 0]),
        (crop("top left"), (2, 2), [0, 0]),
        (crop("right"), (2, 2), [10, 2]),
        (crop("bottom"), (2, 2), [5, 4]),
        (crop("sideways"), (2, 2), [5, 2]),
        (json!({"rotate": 90}), (6, 12), [0, 5]),
        (json!({"rotate": 270, "flip": "horizontal"}), (6, 12), [11, 5]),
        (json!({"flip": "vertical"}), (12, 6), [0, 5]),
        (json!({"blur": 50}), (12, 6), [5, 2]),
        (json!({"grayscale": true}), (12, 6), [14, 14]),
    ] {
        let made = resize(&request).unwrap();
        assert_eq!(((made.width, made.height), &made.rgba[..2]), (size, &corner[..]), "{request}");
    }
}

#[test]
fn invalid_edits_are_rejected() {
    for (request, reason, field) in [
        (json!({"width": 10_001}), wire::error::reasons::BAD_FIELD, "width"),
        (json!({}), BAD_EDIT, "width"),
        (json!({"rotate": 45}), BAD_EDIT, "rotate"),
        (json!({"width": 1, "name": "a/b.png"}), BAD_NAME, "name"),
        (json!({"width": 1, "name": ".."}), BAD_NAME, "name"),
        (json!({"width": 1, "name": "a.avif"}), BAD_FORMAT, "name"),
        (json!({"height": 5001}), BAD_EDIT, "height"),
        (json!({"width": 10_000, "height": 6501}), TOO_LARGE, "megapixels"),
    ] {
        let error = resize(&request).unwrap_err();
        assert!(error.is(&reason) && error.detail.contains(field), "{request}: {error}");
    }
}

#[test]
fn the_output_format_comes_from_the_name_or_else_from_the_source() {
    let convert = |from, name: &str, quality| {
        let request = ConvertRequest { file: grid(from), name: name.into(), quality, ..Default::default() };
        Sandbox::new(service()).call(request).unwrap().base64
    };
    assert!(convert(Format::Png, "a.JPG", 0).starts_with("data:image/jpg;base64, /9j/"));
    assert!(convert(Format::Jpeg, "a", 0).starts_with("data:image/jpg;base64, /9j/"));
    assert!(convert(Format::Webp, "", 0).starts_with("data:image/png;base64, iVBOR"));
    assert!(convert(Format::Jpeg, "a.webp", 0).starts_with("data:image/webp;base64, UklGR"));
    let [default, same, worse] = [0, 75, 5].map(|quality| convert(Format::Png, "a.jpg", quality));
    assert!(default == same && same != worse);
}

#[test]
fn sources_are_chosen_in_order_of_precedence_and_report_their_errors() {
    let sandbox = Sandbox::new(service());
    sandbox.answer_fetches(|fetch| match fetch.url.as_str() {
        "https://a.example/cat.png" => Ok(Fetched { status: 200, body: grid(Format::Webp).0, ..Default::default() }),
        "http://huge.example" => Err(ANSWER_TOO_LARGE.refuse("")),
        "http://down.example" => Err(UNREACHABLE.refuse("")),
        "http://10.0.0.1" => Err(FORBIDDEN_ADDRESS.refuse("")),
        _ => Ok(Fetched { status: 404, ..Default::default() }),
    });
    let keep = |file: &[u8], base64: &str, url: &str| {
        sandbox.call(UploadRequest {
            file: Bytes(file.into()),
            base64: base64.into(),
            url: url.into(),
            ..Default::default()
        })
    };
    for (refused, reason) in [
        (keep(b"", "", ""), MISSING_SOURCE),
        (keep(b"", "data:image/png", ""), BAD_DATA_URL),
        (keep(b"", "?", ""), BAD_DATA_URL),
        (keep(b"<html>", "", ""), UNRECOGNISED),
        (keep(&vec![0; BYTES_MAX + 1], "", ""), TOO_LARGE),
        (keep(b"", "", "http://huge.example"), TOO_LARGE),
        (keep(b"", "", "http://down.example"), FETCH_FAILED),
        (keep(b"", "", "a.example/gone"), FETCH_FAILED),
        (keep(b"", "", "http://10.0.0.1"), FORBIDDEN_ADDRESS),
    ] {
        assert!(refused.unwrap_err().is(&reason), "{reason:?}");
    }
    assert_eq!(sandbox.row_count(), 0);
    let (bare, cat) = (DOT.split_once(',').unwrap().1.trim_end_matches('='), "a.example/cat.png");
    assert!(keep(&grid(Format::Jpeg).0, bare, cat).unwrap().url.ends_with(".jpeg?v=0"));
    assert!(keep(b"", bare, cat).unwrap().url.ends_with(".gif?v=0"));
    assert!(keep(b"", "", cat).unwrap().url.ends_with(".webp?v=0"));
}

#[test]
fn only_its_owner_deletes_a_picture_and_a_private_one_needs_a_signature() {
    let sandbox = Sandbox::new(service());
    let public = sandbox.call(upload("a 100%.html", 0)).unwrap().url;
    assert!(sandbox.account("other").call(DeleteRequest { url: public.clone() }).unwrap_err().is(&FOREIGN_URL));
    assert!(sandbox.call(DeleteRequest::default()).unwrap_err().is(&MISSING_URL));
    let served = sandbox.public_get(&public).unwrap();
    assert_eq!((&*served.content_type, served.max_age), ("image/png", 3600));

    let signed = sandbox.call(UploadRequest { private: true, variants: true, ..upload("a 100%.html", 0) }).unwrap().url;
    assert!(
        ["", "&w=1"].iter().all(|query| sandbox.public_get(&format!("{public}{query}")).unwrap_err().is(&NOT_FOUND))
    );
    assert_eq!(sandbox.public_get(&signed).unwrap().max_age, 0);
    let link = LinkRequest { name: "a 100%.html".into(), ttl: 7200 };
    let longer = sandbox.call(link.clone()).unwrap().url;
    sandbox.advance(Duration::from_hours(1));
    assert_eq!(
        (sandbox.public_get(&signed).unwrap_err().code, sandbox.public_get(&longer).unwrap().content),
        (403, served.content)
    );
    sandbox.call(DeleteRequest { url: signed.replace("localhost", "another.node") }).unwrap();
    assert!(sandbox.call(link).unwrap_err().is(&NOT_FOUND));
}

#[test]
fn variants_are_served_only_for_pictures_that_opted_in() {
    let sandbox = Sandbox::new(service());
    let url = sandbox.call(upload("a", 0)).unwrap().url;
    let visit = |query: &str| sandbox.public_get(&format!("{url}&{query}"));
    assert!(visit("w=4").unwrap_err().is(&BAD_EDIT));
    sandbox.call(UploadRequest { variants: true, ..upload("a", PIECE_BYTES) }).unwrap();
    let (picture, format) = Picture::decode(&visit("w=4&h=4&fit=contain&format=webp").unwrap().content.0).unwrap();
    assert_eq!((picture.width, picture.height, format), (4, 2, "webp"));
    assert!(["w=x", "w=2049", "h=-1", "fit=x", "format=svg"].iter().all(|query| visit(query).unwrap_err().code == 400));
}

#[test]
fn a_variant_never_mixes_pieces_of_two_different_pictures() {
    /// Behaves as if the picture were replaced between any two reads.
    fn replaced_between_reads(_: &sdk::View, req: PieceRequest) -> Result<Piece> {
        let served = Served { size: 2, ..Served::content("image/png", vec![req.at as u8]) };
        Ok(Piece { served, details: Details { variants: true, ..Default::default() }, ..Default::default() })
    }
    fn no_rules(_: &sdk::View, _: ReadRulesRequest) -> Result<ReadRulesResponse> {
        Ok(ReadRulesResponse::default())
    }
    let rows = Sandbox::new(Service::new("image", "For tests").query(replaced_between_reads).query(no_rules));
    let variant = ServeRequest { name: "a".into(), w: 4, ..Default::default() };
    let error = Sandbox::new(service()).beside(&rows).call(variant).unwrap_err();
    assert!(error.is(&REPLACED) && error.code == 503, "{error}");
}

#[test]
fn a_url_serves_the_last_complete_upload_and_no_rows_are_left_over() {
    for seed in 0..4 {
        let (sandbox, mut random) = (Sandbox::new(service()), SmallRng::seed_from_u64(seed));
        let urls = ["0", "1"].map(|name| sandbox.call(UploadRequest { ttl: 1, ..upload(name, 0) }).unwrap().url);
        let mut model = BTreeMap::new();
        for hour in 0..40 {
            sandbox.advance(Duration::from_hours(1));
            model.retain(|_, (_, end)| *end != hour);
            let (n, hours) = (random.random_range(0..2), random.random_range(0..3));
            assert_eq!(sandbox.call(ListRequest::default()).unwrap().images.len(), model.len());
            let shown = sandbox.public_get(&urls[n]).ok().map(|served| served.content);
            assert!(shown.as_ref() == model.get(&n).map(|(file, _)| file), "seed {seed}, hour {hour}");
            match random.random_range(0..4) {
                0 => drop((sandbox.call(DeleteRequest { url: urls[n].clone() }).unwrap(), model.remove(&n))),
                // Start an upload and never finish it, as if its node had crashed.
                1 => drop(
                    sandbox
                        .call(PutRequest { name: n.to_string(), part: Bytes(vec![1]), ..Default::default() })
                        .unwrap(),
                ),
                _ => {
                    let request = upload(&n.to_string(), random.random_range(0..2 * PIECE_BYTES));
                    model.insert(n, (request.file.clone(), hour + hours));
                    sandbox.call(UploadRequest { ttl: hours * 3600, ..request }).unwrap();
                }
            }
        }
        model.keys().for_each(|n| assert!(sandbox.call(DeleteRequest { url: urls[*n].clone() }).is_ok()));
        sandbox.advance(Duration::from_hours(25));
        sandbox.sweep().unwrap();
        assert_eq!(sandbox.row_count(), 0, "seed {seed}");
    }
}

#[test]
fn the_blurhash_matches_the_python_package() {
    let file = Bytes(include_bytes!("../../../support/picture/src/processing/tests/files/square.png").into());
    let found = Sandbox::new(service()).call(DetectRequest { file, ..Default::default() }).unwrap();
    assert_eq!(found.blurhash, "L~LN[Jl}jHpYoU[=o1J*o0o1fQa|");
}

#[test]
fn ordinary_file_names_are_served_listed_and_deleted() {
    let sandbox = Sandbox::new(service());
    for name in [
        "photo (1).png",
        "Screenshot 2026-11-03 at 9.41.07\u{202f}AM.png",
        "Zoë's café & bar, 9 p.m..png",
        "写真 #2?[a+b]@2x%20.png",
        &"n".repeat(NAME_BYTES_MAX),
    ] {
        for private in [false, true] {
            let url = sandbox.call(UploadRequest { private, ..upload(name, 0) }).unwrap().url;
            assert!(url.bytes().all(|byte| byte.is_ascii_graphic()), "{url}");
            assert_eq!(sandbox.public_get(&url).unwrap().content, grid(Format::Png), "{name}");
            assert_eq!(sandbox.call(ListRequest::default()).unwrap().images[0].name, name);
            sandbox.call(DeleteRequest { url }).unwrap();
            assert_eq!(sandbox.row_count(), 0, "{name}");
        }
    }
    for name in [".", "..", "../a", "a\\b", "a\r\nb", "a\0"] {
        assert!(sandbox.call(upload(name, 0)).unwrap_err().is(&BAD_NAME), "{name:?}");
    }
}

#[test]
fn a_private_picture_has_variants_only_if_it_was_uploaded_with_them() {
    let sandbox = Sandbox::new(service());
    let request = ServeLinkRequest::default().visit(ServeRequest { name: "a".into(), w: 4, ..Default::default() });
    sandbox.call(UploadRequest { private: true, ..upload("a", 0) }).unwrap();
    assert!(sandbox.call(request.clone()).unwrap_err().is(&BAD_EDIT));
    sandbox.call(UploadRequest { private: true, variants: true, ..upload("a", PIECE_BYTES) }).unwrap();
    let served = sandbox.call(request).unwrap();
    assert_eq!((Picture::decode(&served.content.0).unwrap().0.width, served.max_age), (4, 0));
}

#[test]
fn a_servers_metadata_is_stripped_only_on_request() {
    let (sandbox, photo) =
        (Sandbox::new(service()), include_bytes!("../../../support/picture/src/processing/tests/files/gps.jpeg"));
    let stored = |strip: bool| {
        let reply = sandbox.call_json("Upload", json!({"file": Bytes(photo.into()), "strip_metadata": strip})).unwrap();
        sandbox.public_get(reply["url"].as_str().unwrap()).unwrap().content.0
    };
    assert_eq!(stored(false), photo);
    assert!(!stored(true).windows(6).any(|bytes| bytes == b"SECRET"));
    assert_eq!(Picture::decode(&stored(true)).unwrap(), Picture::decode(photo).unwrap());
}

#[test]
fn resize_convert_and_detect_apply_the_colour_profile() {
    let sandbox = Sandbox::new(service());
    let file = Bytes(include_bytes!("../../../support/picture/src/processing/tests/files/linear.png").into());
    let resized = sandbox.call(ResizeRequest { file: file.clone(), width: 4, ..Default::default() }).unwrap().base64;
    let converted = sandbox.call(ConvertRequest { file: file.clone(), ..Default::default() }).unwrap().base64;
    for (file, base64) in [(file, String::new()), (Bytes::default(), resized), (Bytes::default(), converted)] {
        assert_eq!(sandbox.call(DetectRequest { file, base64, ..Default::default() }).unwrap().color, "#a8a8a8");
    }
}

/// Returns a PNG whose top half is black and whose bottom half is white. Both sides must be multiples of 8.
fn large_png(width: u32, height: u32) -> Bytes {
    let (mut file, half) = (vec![], (width / 8 * height / 2) as usize);
    let mut encoder = png::Encoder::new(&mut file, width, height);
    encoder.set_depth(png::BitDepth::One);
    encoder.write_header().unwrap().write_image_data(&[vec![0; half], vec![255; half]].concat()).unwrap();
    Bytes(file)
}

#[test]
fn the_photos_of_50_and_64_megapixel_phones_are_resized() {
    let sandbox = Sandbox::new(service());
    for (source, request, size, corner) in [
        ((8160, 6144), json!({"width": 340}), (340, 256), 0),
        ((8192, 6144), json!({"width": 30, "rotate": 90}), (30, 40), 255),
        ((9280, 6944), json!({"width": 20, "height": 20, "fit": "cover"}), (20, 20), 0),
    ] {
        let request = ResizeRequest { file: large_png(source.0, source.1), ..serde_json::from_value(request).unwrap() };
        let made = Picture::decode(&from_base64(&sandbox.call(request).unwrap().base64).unwrap()).unwrap().0;
        let corners = [made.at(0, 0)[0], made.at(made.width - 1, made.height - 1)[0]];
        assert_eq!(((made.width, made.height), corners), (size, [corner, 255 - corner]));
    }
    let error = sandbox.call(DetectRequest { file: large_png(8064, 8064), ..Default::default() }).unwrap_err();
    assert!(error.is(&TOO_LARGE) && error.detail.contains("65 megapixels"), "{error}");
}

#[test]
fn a_source_of_up_to_50_megapixels_is_not_reduced_if_the_result_is_stored() {
    let factor = |source, is_stored| edit::reduction(source, (400, 300), is_stored);
    assert_eq!([factor((8000, 6000), true), factor((8000, 6000), false), factor((8160, 6144), true)], [1, 13, 13]);
}

#[test]
fn the_largest_file_is_stored_whole() {
    let sandbox = Sandbox::new(service());
    let request = upload("a", BYTES_MAX - grid(Format::Png).0.len());
    let url = sandbox.call(request.clone()).unwrap().url;
    assert!(sandbox.public_get(&url).unwrap().content == request.file);
}

#[test]
fn a_signed_link_takes_the_parameters_of_a_variant() {
    let sandbox = Sandbox::new(service());
    let url = sandbox.call(UploadRequest { private: true, variants: true, ..upload("a", 0) }).unwrap().url;
    for (query, expected) in [("w=4", (4, "png")), ("h=3", (6, "png")), ("format=webp", (12, "webp"))] {
        let served = sandbox.public_get(&format!("{url}&{query}")).unwrap();
        let (picture, format) = Picture::decode(&served.content.0).unwrap();
        assert_eq!((picture.width, format), expected);
    }
}

#[test]
fn caches_keep_a_picture_only_under_the_url_of_its_current_version() {
    let sandbox = Sandbox::new(service());
    let [old, new] = [1, 2].map(|padding| sandbox.call(upload("me.png", padding).variants(true)).unwrap().url);
    assert_ne!(old, new);
    assert_eq!(sandbox.call(ListRequest::default()).unwrap().images[0].url, new);
    let bare = new.split('?').next().unwrap();
    for (url, max_age) in [(&*new, 3600), (&*old, 0), (bare, 0)] {
        let served = sandbox.public_get(url).unwrap();
        assert_eq!((served.content, served.max_age), (upload("", 2).file, max_age), "{url}");
        let variant = sandbox.public_get(&format!("{url}?w=4&format=webp")).unwrap();
        let (picture, format) = Picture::decode(&variant.content.0).unwrap();
        assert_eq!((picture.width, format, variant.max_age), (4, "webp", max_age), "{url}");
    }
}
