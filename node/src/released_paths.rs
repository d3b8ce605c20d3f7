//! Every public path of the first release still resolves. This file is checked by compiling it.
#![allow(deprecated, unused_imports)]

use crate::accounts::{LOCAL, SERVICE, api::CreateRequest, private::SnapshotRequest, service};
use crate::assembly::{Assembled, AssemblyError, Materials, Opened};
use crate::cli::{main as _, main_with};
use crate::dev::{Node, Plan, run as _};
use crate::door::Answered::{Items as _, Reply, Stale};
use crate::door::access::Access as _;
use crate::door::catalogue::{Catalogue as _, Known as _, did_you_mean};
use crate::door::gate::{Bounds, Counted, Gate as _, Pass, full};
use crate::door::json::{body, parse, text};
use crate::door::stop::{Stop as _, Stopper as _, channel};
use crate::door::token::{FILE, adopt, load_or_create};
use crate::door::{
    Access, Answered, Caller, Catalogue, DEADLINE_DEFAULT, DEADLINE_GRACE, DEADLINE_MAX, DRAIN, Doors, Entering, Gate,
    Identity, Items, Known, MEDIA, METHOD, NO_SUCH_PATH, Status, Stop, Stopper, TEXT_BYTES_MAX, TOO_SLOW, VERSION,
    check_request_id, check_size, text_bytes_max, time_for, too_large, too_late,
};
use crate::http::{Peer, serve as _, tls::Files, tls::Tls, visit::Routes};
use crate::observe::api::{SpanShown, SpansResponse};
use crate::observe::{Calls, LEVELS, Logs, Observer, Settings, endpoints};
use crate::outbound::{Client, Names, Own, Reach, SystemNames, of, reached_at};
use crate::repair::repair;
use crate::rpc::{Limits, Nodes, Trust, serve, serve_waiting, serve_with, serve_within};
use crate::start::{Mode, Start, StartError, advertised, run};

#[test]
fn the_former_names_are_the_same_types() {
    let gate = Gate::new(Bounds { calls: 1, ..Bounds::default() });
    let _pass: Pass = gate.enter(Counted::Call, 0).unwrap();
    assert_eq!(crate::ingress::limiter::AdmissionLimiter::inside(&gate, Counted::Call), 1);
}
