//! The endpoints. A node holds all sites in memory and scans them, which takes a few milliseconds.

use super::import::{Connector, DATA, REFERENCE, Site};
use crate::api::*;
use crate::types::*;
use sdk::{Bytes, Cx, Result};
use serde_json::Value;
use service_support_data::{Found, Loaded};
use std::collections::BTreeMap;
use std::sync::Arc;

const EARTH_RADIUS_METRES: f64 = 6_371_008.8;

struct Map {
    reference: ReferenceDataResponse,
    /// The sites, ordered by id.
    sites: Vec<Site>,
}

async fn map(cx: &Cx) -> Result<Found<Arc<Map>>> {
    Loaded::get(cx, &DATA, build).await?.ok_or_else(|| DATA.missing())
}

fn build(records: Vec<(String, Bytes)>) -> Result<Map> {
    let (mut lists, mut sites) = (BTreeMap::<String, Vec<Value>>::new(), vec![]);
    for (key, value) in records {
        if key.starts_with(REFERENCE) {
            let (name, part): (String, Vec<Value>) = DATA.parse(&value)?;
            lists.entry(name).or_default().extend(part);
        } else {
            sites.push(DATA.parse(&value)?);
        }
    }
    Ok(Map { reference: serde_json::from_value(Value::from_iter(lists)).map_err(|_| DATA.damaged())?, sites })
}

pub async fn reference_data(cx: Cx, _: ReferenceDataRequest) -> Result<ReferenceDataResponse> {
    let Found { value: map, source, updated } = map(&cx).await?;
    Ok(map.reference.clone().source(source).updated(updated))
}

pub async fn search(cx: Cx, request: SearchRequest) -> Result<SearchResponse> {
    let (area, filter) = (Area::new(&request)?, Filter::new(&request)?);
    let limit = if request.max_results > 0 { request.max_results as usize } else { 100 };
    let Found { value: map, source, updated } = map(&cx).await?;
    let scan = move || {
        let admitted = map.sites.iter().filter(|site| filter.admits(site));
        let mut found: Vec<(f64, &Site)> = admitted.filter_map(|site| Some((area.rank(site)?, site))).collect();
        found.sort_by(|a, b| a.0.total_cmp(&b.0));
        found.iter().take(limit).map(|(_, site)| poi(site, &map.reference)).collect()
    };
    Ok(SearchResponse { pois: cx.compute(scan).await?, source, updated })
}

/// A latitude and a longitude in degrees.
type Point = (f64, f64);

enum Area {
    Circle(Point, f64),
    Box(Point, Point),
    Everywhere,
}

impl Area {
    fn new(request: &SearchRequest) -> Result<Area> {
        let point = |field: &str, given: &Option<Coordinates>| match given {
            Some(at) => Ok((at.latitude.into(), at.longitude.into())),
            _ => Err(INVALID_SEARCH.because(format!("{field}: this corner is missing"))),
        };
        if request.location.is_some() {
            let metres = if request.distance > 0 { request.distance } else { 5000 };
            return Ok(Area::Circle(point("location", &request.location)?, metres as f64));
        }
        let Some(area) = &request.r#box else { return Ok(Area::Everywhere) };
        let (low, high): (Point, Point) =
            (point("box.bottom_left", &area.bottom_left)?, point("box.top_right", &area.top_right)?);
        if low.0 > high.0 {
            return Err(INVALID_SEARCH.because("box: bottom_left is north of top_right"));
        }
        Ok(Area::Box(low, high))
    }

    /// Returns what a site is sorted by, or `None` if it is outside the area.
    fn rank(&self, &Site { latitude, longitude, .. }: &Site) -> Option<f64> {
        match *self {
            Area::Everywhere => Some(0.0),
            Area::Box((south, west), (north, east)) => {
                let is_between = if west <= east {
                    west <= longitude && longitude <= east
                } else {
                    west <= longitude || longitude <= east
                };
                (is_between && (south..=north).contains(&latitude)).then_some(0.0)
            }
            Area::Circle(centre, radius) => {
                let (north, east) = ((latitude - centre.0).to_radians(), (longitude - centre.1).to_radians());
                // Most sites are excluded by their latitude alone.
                if north.abs() * EARTH_RADIUS_METRES > radius {
                    return None;
                }
                let widths = latitude.to_radians().cos() * centre.0.to_radians().cos();
                let haversine = (north / 2.0).sin().powi(2) + widths * (east / 2.0).sin().powi(2);
                Some(2.0 * EARTH_RADIUS_METRES * haversine.sqrt().min(1.0).asin()).filter(|metres| *metres <= radius)
            }
        }
    }
}

/// The ids that each filter accepts. An empty list accepts every id.
struct Filter {
    countries: Vec<u32>,
    operators: Vec<u32>,
    usage_types: Vec<u32>,
    plugs: Vec<u32>,
    levels: Vec<u32>,
    power: f32,
}

impl Filter {
    fn new(request: &SearchRequest) -> Result<Filter> {
        let ids = |field: &str, given: &[String]| -> Result<Vec<u32>> {
            let parse = |id: &str| {
                id.parse().map_err(|_| INVALID_SEARCH.because(format!("{field}: {id:?} is not a numeric id")))
            };
            given.iter().map(|id| id.trim()).filter(|id| !id.is_empty()).map(parse).collect()
        };
        Ok(Filter {
            countries: ids("country_id", std::slice::from_ref(&request.country_id))?,
            operators: ids("operators", &request.operators)?,
            usage_types: ids("usage_types", &request.usage_types)?,
            plugs: ids("connection_types", &request.connection_types)?,
            levels: ids("levels", &request.levels)?,
            power: request.min_power as f32,
        })
    }

    fn admits(&self, site: &Site) -> bool {
        let passes = |ids: &[u32], id: u32| ids.is_empty() || ids.contains(&id);
        let fits = |one: &Connector| {
            passes(&self.plugs, one.plug) && passes(&self.levels, one.level) && one.power >= self.power
        };
        passes(&self.countries, site.country)
            && passes(&self.operators, site.operator)
            && passes(&self.usage_types, site.usage_type)
            && (self.plugs.is_empty() && self.levels.is_empty() && self.power == 0.0
                || site.connectors.iter().any(fits))
    }
}

fn poi(site: &Site, reference: &ReferenceDataResponse) -> Poi {
    let id = |id: u32| if id == 0 { String::new() } else { id.to_string() };
    macro_rules! find {
        ($list:ident, $id:expr) => {{
            let id = $id.to_string();
            reference.$list.iter().find(|item| item.id == id).cloned().unwrap_or_default()
        }};
    }
    let connection = |connector: &Connector| Connection {
        connection_type_id: id(connector.plug),
        reference: connector.reference.to_string(),
        level_id: id(connector.level),
        amps: connector.amps,
        voltage: connector.voltage,
        power: connector.power,
        current: id(connector.current),
        connection_type: find!(connection_types, connector.plug),
        level: (connector.level != 0).then(|| find!(charger_types, connector.level)),
        status: find!(status_types, connector.status),
    };
    let [cost, title, address_line_1, address_line_2, town, state_or_province, access_comments, postcode] =
        site.texts.clone().map(String::from);
    Poi {
        id: id(site.id),
        data_provider_id: id(site.data_provider),
        operator_id: id(site.operator),
        usage_type_id: id(site.usage_type),
        address: Address {
            location: Coordinates { latitude: site.latitude as f32, longitude: site.longitude as f32 },
            title,
            address_line_1,
            address_line_2,
            town,
            state_or_province,
            access_comments,
            postcode,
            country_id: id(site.country),
            country: find!(countries, site.country),
            lat_lng: format!("{:.6}, {:.6}", site.latitude, site.longitude),
        },
        connections: site.connectors.iter().map(connection).collect(),
        num_points: site.points.into(),
        cost,
        operator: find!(operators, site.operator),
        usage_type: find!(usage_types, site.usage_type),
    }
}
