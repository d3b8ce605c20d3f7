//! The API of `routing`: endpoints, request and response types, and error reasons.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { routing [BuiltIn]:
    [Grantable] reads sensitive Handler Route(RouteRequest) -> RouteResponse;
    [Grantable] reads sensitive Handler Eta(EtaRequest) -> EtaResponse;
    [Grantable] reads sensitive Handler Directions(DirectionsRequest) -> DirectionsResponse;
}

/// The origin, the destination or one of their coordinates is absent.
pub const MISSING_POINT: Reason = Reason::bad_request("missing_point");
/// `type` is neither empty nor `car`.
pub const UNKNOWN_TYPE: Reason = Reason::bad_request("unknown_type");
/// No road connects the points, or one of them is more than 5 km from any road on the map.
pub const NO_ROUTES: Reason = Reason::not_found("no_routes");

const TYPE: Bound = Bound::bytes(0, 32);

api_types! {
    /// Finds the fastest route by car.
    pub struct RouteRequest {
        /// Where the route starts.
        pub origin: Point,
        /// Where it ends.
        pub destination: Point,
    }

    /// A route.
    pub struct RouteResponse {
        /// The length in metres.
        pub distance: f64,
        /// The travel time in seconds, without traffic.
        pub duration: f64,
        /// The intersections on the way.
        pub waypoints: Vec<Waypoint>,
        /// Whether this is an estimate from the straight line, because no routing server can be asked.
        pub estimated: bool,
        /// `osrm` or `estimate`.
        pub source: String,
        /// When the route was computed.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// Finds the travel time between two points.
    pub struct EtaRequest {
        /// Where the route starts.
        pub origin: Point,
        /// Where it ends.
        pub destination: Point,
        /// The means of transport. Only `car` is supported, which is the default.
        #[schemars(transform = TYPE.on())]
        pub r#type: String,
        /// An average speed in km/h, to use in place of the roads' speeds.
        #[schemars(range(min = 0, max = 1000))]
        pub speed: f64,
    }

    /// The travel time.
    pub struct EtaResponse {
        /// The time in seconds, without traffic.
        pub duration: f64,
        /// Whether this is an estimate from the straight line, because no routing server can be asked.
        pub estimated: bool,
        /// `osrm` or `estimate`.
        pub source: String,
        /// When the route was computed.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// Finds turn-by-turn directions for a car.
    pub struct DirectionsRequest {
        /// Where the route starts.
        pub origin: Point,
        /// Where it ends.
        pub destination: Point,
    }

    /// A route with its steps.
    pub struct DirectionsResponse {
        /// The steps in order.
        pub directions: Vec<Direction>,
        /// The intersections on the way.
        pub waypoints: Vec<Waypoint>,
        /// The length in metres.
        pub distance: f64,
        /// The travel time in seconds, without traffic.
        pub duration: f64,
        /// Whether this is an estimate from the straight line, because no routing server can be asked.
        pub estimated: bool,
        /// `osrm` or `estimate`.
        pub source: String,
        /// When the route was computed.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// A point in WGS 84.
    pub struct Point {
        /// The latitude in degrees north. It is required.
        #[schemars(range(min = -90, max = 90))]
        pub latitude: Option<f64>,
        /// The longitude in degrees east. It is required.
        #[schemars(range(min = -180, max = 180))]
        pub longitude: Option<f64>,
    }

    /// A point on the route.
    pub struct Waypoint {
        /// The name of the street.
        pub name: String,
        /// Its position.
        pub location: Point,
    }

    /// A maneuver and the stretch of road that follows it.
    pub struct Direction {
        /// The name of the street.
        pub name: String,
        /// The number of the road, such as `A4`.
        pub reference: String,
        /// The action, a space and the direction, such as `turn left`.
        pub instruction: String,
        /// The length in metres.
        pub distance: f64,
        /// The travel time in seconds.
        pub duration: f64,
        /// What to do at the start of this step.
        pub maneuver: Maneuver,
        /// The intersections that this step passes.
        pub intersections: Vec<Intersection>,
    }

    /// A turn or another action of the driver.
    pub struct Maneuver {
        /// The heading before it, in degrees clockwise from north.
        pub bearing_before: f64,
        /// The heading after it.
        pub bearing_after: f64,
        /// Its position.
        pub location: Point,
        /// The action, such as `depart`, `turn`, `continue`, `roundabout` or `arrive`.
        pub action: String,
        /// The direction, such as `left` or `slight right`. It can be empty.
        pub direction: String,
    }

    /// A place where roads meet.
    pub struct Intersection {
        /// Its position.
        pub location: Point,
        /// The heading of each road, in degrees clockwise from north.
        pub bearings: Vec<f64>,
    }
}

impl Point {
    /// Returns the point with these coordinates.
    pub fn new(latitude: f64, longitude: f64) -> Point {
        Point { latitude: Some(latitude), longitude: Some(longitude) }
    }
}
