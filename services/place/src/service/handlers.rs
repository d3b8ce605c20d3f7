//! The endpoints. Nominatim supplies candidates, which are then filtered by distance, type, name and opening hours.

use super::hours::is_open;
use super::types::{self, COMMON_TAGS, Type};
use crate::api::{Result as Place, *};
use places::fold;
use sdk::provider::ProviderRequest;
use sdk::{Cx, Result};
use service_support_geo::nominatim::{self, DAY, Feature, NOMINATIM, join};
use service_support_geo::{LatLng, METRES_PER_DEGREE, local_time};

/// The most results that Nominatim gives for one request.
const CANDIDATES_MAX: usize = 40;

struct Circle {
    centre: LatLng,
    metres: f64,
}

struct Filter {
    circle: Option<Circle>,
    kind: Option<Type>,
    name: String,
    open_now: bool,
    is_nearest_first: bool,
}

pub async fn nearby(cx: Cx, request: NearbyRequest) -> Result<SearchResponse> {
    let (circle, kind) = (Circle::parse(&request.location, request.radius)?, types::named(&request.r#type)?);
    let LatLng(latitude, longitude) = circle.centre;
    let by_tag = |tag: &&str| nominatim::search(&format!("[{tag}] {latitude:.4},{longitude:.4}"), CANDIDATES_MAX);
    let searches = match join(&[&request.name, &request.keyword], " ").as_str() {
        "" => kind.map_or(COMMON_TAGS, |(_, tags)| tags).iter().map(by_tag).collect(),
        text => vec![by_text(text, Some(&circle))],
    };
    let name = fold(&request.name);
    find(&cx, searches, Filter { circle: Some(circle), kind, name, open_now: request.open_now, is_nearest_first: true })
        .await
}

pub async fn search(cx: Cx, request: SearchRequest) -> Result<SearchResponse> {
    if request.query.trim().is_empty() {
        return Err(MISSING_QUERY.because("missing query"));
    }
    let location = Some(request.location.trim()).filter(|location| !location.is_empty());
    let circle = location.map(|location| Circle::parse(location, request.radius)).transpose()?;
    let (searches, kind) = (vec![by_text(request.query.trim(), circle.as_ref())], types::named(&request.r#type)?);
    find(
        &cx,
        searches,
        Filter { circle, kind, name: String::new(), open_now: request.open_now, is_nearest_first: false },
    )
    .await
}

impl Circle {
    fn parse(location: &str, radius: u32) -> Result<Circle> {
        let invalid = || INVALID_LOCATION.because("invalid location: it must be lat,lng, such as 51.5074,-0.1278");
        let metres = if radius == 0 { 1000.0 } else { radius.into() };
        Ok(Circle { centre: LatLng::parse(location).ok_or_else(invalid)?, metres })
    }

    /// Returns the enclosing rectangle, cut off at the poles and the 180th meridian. Its margin allows for rounding.
    fn viewbox(&self) -> String {
        let (LatLng(latitude, longitude), height) = (self.centre, self.metres / METRES_PER_DEGREE + 0.0001);
        let width = height / latitude.to_radians().cos();
        let (west, east) = ((longitude - width).max(-180.0), (longitude + width).min(180.0));
        format!("{west:.4},{:.4},{east:.4},{:.4}", (latitude - height).max(-90.0), (latitude + height).min(90.0))
    }
}

fn by_text(text: &str, circle: Option<&Circle>) -> ProviderRequest {
    let request = nominatim::search(text, CANDIDATES_MAX);
    request.query_if("viewbox", circle.map(Circle::viewbox)).query_if("bounded", circle.map(|_| 1))
}

async fn find(cx: &Cx, searches: Vec<ProviderRequest>, filter: Filter) -> Result<SearchResponse> {
    let mut response = SearchResponse::default().source(NOMINATIM.name().into());
    let (mut found, mut oldest) = (vec![], None);
    for search in searches {
        // Without `dedupe=0`, Nominatim merges the branches of a chain store in the same street into one place.
        let search = search.query("extratags", 1).query("dedupe", u8::from(!filter.is_nearest_first));
        let reply = search.cache(DAY, 7 * DAY).json::<Vec<Feature>>(cx).await?;
        oldest = Some(reply.updated.min(oldest.unwrap_or(reply.updated)));
        response.stale |= reply.stale;
        found.extend(reply.value);
    }
    if let Some(Circle { centre, metres }) = filter.circle {
        found.retain(|feature| centre.metres_to(feature.point) <= metres);
        if filter.is_nearest_first {
            found.sort_by(|a, b| centre.metres_to(a.point).total_cmp(&centre.metres_to(b.point)));
        }
    }
    let is_wanted = |place: &Place| {
        let has_type = filter.kind.is_none_or(|(name, _)| place.types.iter().any(|own| own == name));
        let has_name = filter.name.split_whitespace().all(|word| fold(&place.name).contains(word));
        has_type && has_name && (place.open_now || !filter.open_now)
    };
    let results = found.iter().map(|feature| place(cx, feature)).filter(is_wanted).take(RESULTS_MAX).collect();
    Ok(response.results(results).updated(oldest.unwrap_or_default()))
}

fn place(cx: &Cx, feature: &Feature) -> Place {
    let (types, vicinity) = (types::of(&feature.tag), join(&[&feature.street(), feature.city()], ", "));
    let rules = feature.opening_hours.split(';').map(str::trim).filter(|rule| !rule.is_empty());
    let is_open_now = || is_open(&feature.opening_hours, local_time(cx, &feature.point.zone()?));
    Place {
        name: feature.name.clone(),
        address: join(&[&vicinity, feature.part(&["postcode"]), feature.part(&["country"])], ", "),
        location: format!("{},{}", feature.point.0, feature.point.1),
        r#type: types.first().cloned().unwrap_or_default(),
        vicinity,
        open_now: !feature.opening_hours.is_empty() && is_open_now() == Some(true),
        opening_hours: rules.map(String::from).collect(),
        types,
        ..Place::default()
    }
}
