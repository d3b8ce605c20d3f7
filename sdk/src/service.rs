//! [`Service`], the builder that collects a service's functions, tables and examples.

use crate::job::{self, Job};
use crate::provider::{self, Allowance, CheckRequest, Provider};
use crate::read::{View, page_limit};
use crate::runtime::portable::TableType;
use crate::runtime::{Gathered, ItemJson, JobFn, PageRequest, Run};
use crate::settings::Setting;
use crate::table::Stored;
use crate::tx::Declared;
use crate::{Cx, Listing, NodeContext, Page, Request, Result, Row, Sink, Table, TableKey, Tx};
use serde::Serialize;
use serde_json::Value;
use std::future::Future;
use std::sync::{Arc, OnceLock};
use wire::endpoint::property::Property;
use wire::endpoint::{decode, encode, kind};
use wire::error::reasons;
use wire::{Endpoint, Reason};

/// The largest `offset` of a gather. Every group has to read all skipped items.
const SKIP_MAX: usize = 10_000;

/// Rewrites an encoded request. See [`Service::ignore_in_retries`].
type ClearFields = dyn Fn(&[u8]) -> Result<Vec<u8>> + Send + Sync;

/// The definition of a service, which is built once at startup. The `wallet` service is a good example.
#[derive(Clone)]
pub struct Service {
    name: &'static str,
    summary: &'static str,
    pub(crate) category: &'static str,
    pub(crate) display_name: &'static str,
    entries: Vec<(Endpoint, Run)>,
    refusals: Vec<(&'static str, &'static [Reason])>,
    ignored_in_retries: Vec<(&'static str, Arc<ClearFields>)>,
    hints: &'static [(Reason, &'static str)],
    tables: Vec<Declared>,
    pub(crate) types: Vec<TableType>,
    /// The names of the entity indexes that are declared on the service's rows.
    orders: Vec<&'static str>,
    pub(crate) routes: Vec<crate::public::Routed>,
    /// The examples are serialized on first use, because that would be half the work of building a service.
    make_examples: Vec<Arc<dyn Fn() -> Example + Send + Sync>>,
    examples: OnceLock<Vec<Example>>,
    jobs: Vec<(Endpoint, Arc<JobFn>)>,
    settings: Vec<&'static Setting>,
    pub(crate) user_entries: Vec<crate::end_user::UserEntry>,
    pub(crate) shortcuts: Vec<crate::shortcut::Shortcut>,
    pub(crate) screen: Option<&'static crate::screen::Screen>,
    pub(crate) audited: Vec<crate::audit::Audited>,
    pub(crate) reconciliation: Vec<crate::reconcile::Step>,
    pub(crate) restore: crate::restore::Hooks,
    pub(crate) probes: Vec<crate::survey::Probe>,
    pub(crate) retain_hooks: Vec<crate::retain::Hook>,
    pub(crate) migration: Option<&'static crate::migration::Migration>,
    pub(crate) inspector: Option<&'static dyn crate::records::Inspector>,
}

/// A request and its reply, which serve as a test and are shown in the docs.
#[derive(Clone, Debug)]
pub struct Example {
    pub title: &'static str,
    /// The endpoint's name.
    pub endpoint: &'static str,
    pub request: Value,
    /// The reply or, for a stream, an array of its items.
    pub response: Value,
    pub(crate) body: Vec<u8>,
}

impl Example {
    fn of<R: Request>(title: &'static str, request: &R, response: Value) -> Example {
        let body = encode(request).expect("an example can be serialized");
        Example { title, endpoint: R::ENDPOINT, request: json(request), response, body }
    }
}

impl Service {
    /// Creates a service. `name` is in lower case, as in its paths, and `summary` is a one-line description.
    pub fn new(name: &'static str, summary: &'static str) -> Service {
        Service {
            name,
            summary,
            category: "",
            display_name: "",
            entries: vec![],
            refusals: vec![],
            ignored_in_retries: vec![],
            hints: &[],
            tables: vec![],
            types: vec![],
            orders: vec![],
            routes: vec![],
            make_examples: vec![],
            examples: OnceLock::new(),
            jobs: vec![],
            settings: vec![],
            user_entries: vec![],
            shortcuts: vec![],
            screen: None,
            audited: vec![],
            reconciliation: vec![],
            restore: Default::default(),
            probes: vec![],
            retain_hooks: vec![],
            migration: None,
            inspector: None,
        }
    }

    /// Sets the service's category in the catalogue, such as `storage` or `messaging`.
    pub fn category(self, category: &'static str) -> Service {
        Service { category, ..self }
    }

    /// Sets the name for headings, such as `Hello World`. The default is the capitalised name.
    pub fn display_name(self, display_name: &'static str) -> Service {
        Service { display_name, ..self }
    }

    /// Declares a row. A service can access only the rows and tables that it declares.
    pub fn row<V: Stored>(self, row: &'static Row<V>) -> Service {
        let mut service = self.declare(Declared::row(row));
        service.types.push(TableType::row(row));
        for index in row.layout.indexes() {
            service.check_name(index.name());
            service.orders.push(index.name());
        }
        service
    }

    /// Declares a table.
    pub fn table<K: TableKey, V: Stored>(mut self, table: &'static Table<K, V>) -> Service {
        self.types.push(TableType::table(table));
        let indexes = table.layout.indexes().map(|index| index.name().into());
        indexes.fold(self.declare(table.name().into()), Service::declare)
    }

    fn declare(mut self, table: Declared) -> Service {
        self.check_name(table.name);
        self.tables.push(table);
        self
    }

    fn check_name(&self, name: &str) {
        let mut names = self.tables.iter().map(|table| table.name).chain(self.orders.iter().copied());
        assert!(names.all(|known| known != name), "table {name} is there twice");
        assert!(!name.is_empty() && !name.contains(['\0', '~']), "{name:?} is not a valid table name");
    }

    /// Registers the function of a command, which reads and writes one entity.
    pub fn command<R: Request<Kind = kind::Command>>(self, f: fn(&mut Tx, R) -> Result<R::Response>) -> Service {
        self.entry::<R>(Run::Command(Arc::new(move |tx, body| {
            // The node that accepted the call checked that the format which this endpoint needs is active. This node
            // may not have learned that yet.
            tx.format = tx.format.max(R::SINCE);
            let reply = f(tx, decode(body)?);
            match tx.failed.take() {
                Some(error) => Err(error),
                None => encode(&reply?),
            }
        })))
    }

    /// Lets a retry of the command `R` differ from its first attempt in the fields that `clear` resets, and still get
    /// the stored reply. Use it for what a handler adds to the caller's request, such as a user's current address.
    pub fn ignore_in_retries<R: Request<Kind = kind::Command>>(mut self, clear: fn(&mut R)) -> Service {
        let rewrite = move |body: &[u8]| -> Result<Vec<u8>> {
            let mut request: R = decode(body)?;
            clear(&mut request);
            encode(&request)
        };
        self.ignored_in_retries.push((R::ENDPOINT, Arc::new(rewrite)));
        self
    }

    /// Returns a command's request without the fields that retries may change, if the endpoint has such fields.
    #[doc(hidden)]
    pub fn without_ignored_fields(&self, endpoint: &str, body: &[u8]) -> Option<Vec<u8>> {
        self.ignored_in_retries.iter().find(|(name, _)| *name == endpoint).and_then(|(_, clear)| clear(body).ok())
    }

    /// Registers the function of a query, which reads one entity.
    pub fn query<R: Request<Kind = kind::Query>>(self, f: fn(&View, R) -> Result<R::Response>) -> Service {
        self.entry::<R>(Run::Query(Arc::new(move |view, body| encode(&f(view, decode(body)?)?))))
    }

    /// Registers the listing of a gather, which reads all entities in pages.
    pub fn gather<R: Page, V: Stored>(self, listing: Listing<R, V>) -> Service {
        let run = Run::Gather {
            order: listing.order(),
            part: Arc::new(move |scope, body| listing.part(scope, &decode::<R>(body)?)),
            wanted: wanted::<R>,
            page: page::<R>,
            item: ItemJson { to: item_to_json::<R>, from: item_from_json::<R> },
        };
        self.add(Endpoint::paged::<R>(), run)
    }

    /// Registers the function of a stateless endpoint, which gets its request and the node's clock and randomness.
    pub fn local<R: Request<Kind = kind::Local>>(self, f: fn(&NodeContext, R) -> Result<R::Response>) -> Service {
        self.entry::<R>(Run::Local(Arc::new(move |node, body| encode(&f(node, decode(body)?)?))))
    }

    /// Registers the async function of a handler, which can call other endpoints.
    pub fn handler<R, F, Fut>(self, f: F) -> Service
    where
        R: Request<Kind = kind::Handler>,
        F: Fn(Cx, R) -> Fut + Copy + Send + Sync + 'static,
        Fut: Future<Output = Result<R::Response>> + Send + 'static,
    {
        self.entry::<R>(Run::Handler(Arc::new(move |cx, body| {
            Box::pin(async move { encode(&f(cx, decode(&body)?).await?) })
        })))
    }

    /// Registers the async function of a job, which [`Tx::start`] starts. The job runs on some node, is retried
    /// according to its [`Retry`](crate::Retry), and moves to another node if its node dies.
    pub fn job<R, F, Fut>(self, f: F) -> Service
    where
        R: Request<Kind = kind::Handler>,
        F: Fn(Job, R) -> Fut + Copy + Send + Sync + 'static,
        Fut: Future<Output = Result<()>> + Send + 'static,
    {
        let mut service = self.entry::<R>(Run::Handler(Arc::new(job::not_called)));
        service.jobs.push(job::erased::<R, F, Fut>(f));
        let own = job::add(service.name, service.jobs.clone());
        service.entries.retain(|(endpoint, _)| own.iter().all(|(own, _)| own.name != endpoint.name));
        own.into_iter().fold(service, |service, (endpoint, run)| service.add(endpoint, run))
    }

    /// Registers the async function of a stream. The endpoint's response type is the type of each item.
    pub fn stream<R, F, Fut>(self, f: F) -> Service
    where
        R: Request<Kind = kind::Stream>,
        F: Fn(Cx, R, Sink<R::Response>) -> Fut + Copy + Send + Sync + 'static,
        Fut: Future<Output = Result<()>> + Send + 'static,
    {
        self.entry::<R>(Run::Stream(Arc::new(move |cx, body, out| {
            Box::pin(async move { f(cx, decode(&body)?, Sink::new(out)).await })
        })))
    }

    /// Declares a cluster setting that the service reads. Several services may declare the same one.
    pub fn setting(mut self, setting: &'static Setting) -> Service {
        if let Some(default) = setting.default {
            assert_eq!(setting.parse(default).as_deref(), Ok(default), "the default of {} is invalid", setting.key);
        }
        if self.settings.iter().all(|known| known.key != setting.key) {
            self.settings.push(setting);
        }
        self
    }

    /// Declares the settings of a provider that the service calls.
    pub fn provider(self, provider: &'static Provider) -> Service {
        provider.settings().fold(self, Service::setting)
    }

    /// Declares an allowance, which limits what one account may spend in a period, and the setting that holds the
    /// limit.
    pub fn allowance(mut self, allowance: &'static Allowance) -> Service {
        assert_eq!(allowance.service, self.name, "the allowance belongs to another service");
        let (endpoint, run) = provider::spend_endpoint(self.name);
        if self.run(endpoint.name).is_none() {
            self = self.row(&provider::COUNTER).row(&provider::USED_UP).table(&provider::SHARES).add(endpoint, run);
            self = self.surveyed(provider::USED_UP_NAME, provider::observe_used_up);
        }
        self.setting(allowance.limit)
    }

    /// Registers the function that `commons config check` uses to test the service's provider. It makes one cheap,
    /// uncached request without side effects, and returns a sentence that describes what worked.
    pub fn provider_check<F, Fut>(self, check: F) -> Service
    where
        F: Fn(Cx) -> Fut + Copy + Send + Sync + 'static,
        Fut: Future<Output = Result<String>> + Send + 'static,
    {
        let (endpoint, run) = provider::check::endpoint(self.name, check);
        self.add(endpoint, run)
    }

    /// Returns the endpoint of [`Service::provider_check`], if the service has one.
    pub fn check_endpoint(&self) -> Option<&Endpoint> {
        self.run(CheckRequest::ENDPOINT).map(|(endpoint, _)| endpoint)
    }

    /// Returns the settings that the service declares, in the order of their declaration.
    pub fn settings(&self) -> &[&'static Setting] {
        &self.settings
    }

    /// Registers an endpoint that is not implemented yet. Calls fail with 501, and `why` says what is missing.
    pub fn not_yet<R: Request>(self, why: &'static str) -> Service {
        self.entry::<R>(Run::NotYet(why))
    }

    /// Lists the reasons with which an endpoint can refuse a call, for the docs. If an endpoint has such a list, the
    /// [`Sandbox`](crate::Sandbox) panics on a refusal that is not in it.
    pub fn refuses<R: Request>(mut self, reasons: &'static [Reason]) -> Service {
        assert!(self.refusals(R::ENDPOINT).is_none(), "the refusals of {} are there twice", R::ENDPOINT);
        self.refusals.push((R::ENDPOINT, reasons));
        self
    }

    /// Sets the hints for the service's errors. A hint is a sentence or two that tells a person how to fix the error.
    /// The HTTP listener and the CLI add it to every error of this service with the matching reason.
    pub fn hints(self, hints: &'static [(Reason, &'static str)]) -> Service {
        Service { hints, ..self }
    }

    /// Adds an example. Tests run the examples in order on a new [`Sandbox`](crate::Sandbox) and compare each whole
    /// reply.
    pub fn example<R: Request>(self, title: &'static str, request: R, response: R::Response) -> Service {
        self.add_example(Arc::new(move || Example::of(title, &request, json(&response))))
    }

    /// Adds an example of a stream, with all of its items. See [`Service::example`].
    pub fn stream_example<R>(self, title: &'static str, request: R, items: Vec<R::Response>) -> Service
    where
        R: Request<Kind = kind::Stream>,
    {
        self.add_example(Arc::new(move || Example::of(title, &request, json(&items))))
    }

    fn add_example(mut self, make: Arc<dyn Fn() -> Example + Send + Sync>) -> Service {
        self.make_examples.push(make);
        self.examples.take();
        self
    }

    /// Returns the service's name.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns the service's one-line description.
    pub fn summary(&self) -> &'static str {
        self.summary
    }

    /// Returns all endpoints in the order of their registration, including internal ones.
    pub fn endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        self.entries.iter().map(|(endpoint, _)| endpoint)
    }

    /// Returns the endpoint `name`, unless it is internal.
    pub fn public_endpoint(&self, name: &str) -> Option<&Endpoint> {
        self.endpoints().find(|endpoint| endpoint.name == name && !endpoint.internal)
    }

    /// Returns the examples in the order in which they run.
    pub fn examples(&self) -> &[Example] {
        self.examples.get_or_init(|| self.make_examples.iter().map(|make| make()).collect())
    }

    /// Returns the reasons that [`Service::refuses`] lists for an endpoint, or `None` if it has no list.
    pub fn refusals(&self, endpoint: &str) -> Option<&'static [Reason]> {
        self.refusals.iter().find(|(name, _)| *name == endpoint).map(|(_, reasons)| *reasons)
    }

    #[doc(hidden)]
    pub fn declared_hints(&self) -> &'static [(Reason, &'static str)] {
        self.hints
    }

    #[doc(hidden)]
    pub fn tables(&self) -> &[Declared] {
        &self.tables
    }

    #[doc(hidden)]
    pub fn run(&self, endpoint: &str) -> Option<&(Endpoint, Run)> {
        self.entries.iter().find(|(known, _)| known.name == endpoint)
    }

    /// Returns the properties that the service's table declares for all of its endpoints.
    #[doc(hidden)]
    pub fn properties(&self) -> &'static [Property] {
        self.entries.first().map_or(&[], |(endpoint, _)| endpoint.table_properties)
    }

    /// Gives the table's properties also to the endpoints that are declared outside the table, such as those of jobs,
    /// whichever are added first.
    fn share_properties(&mut self, added: &mut Endpoint) {
        if added.table_properties.is_empty() {
            added.table_properties = self.properties();
        } else if self.properties().is_empty() {
            self.entries.iter_mut().for_each(|(known, _)| known.table_properties = added.table_properties);
        }
        assert!(
            self.entries.is_empty() || added.table_properties == self.properties(),
            "{}: the tables of one service declare different properties",
            added.name
        );
    }

    fn entry<R: Request>(self, run: Run) -> Service {
        self.build_and_add(Endpoint::of::<R>, run)
    }

    /// This is not generic, because the code that moves and drops a service is large.
    fn build_and_add(self, endpoint: fn() -> Endpoint, run: Run) -> Service {
        self.add(endpoint(), run)
    }

    pub(crate) fn add(mut self, mut endpoint: Endpoint, run: Run) -> Service {
        assert_eq!(endpoint.service, self.name, "endpoint {} belongs to another service", endpoint.name);
        assert!(self.run(endpoint.name).is_none(), "endpoint {} is there twice", endpoint.name);
        let is_one = matches!(endpoint.kind, wire::Kind::Command | wire::Kind::Query);
        assert!(is_one || !endpoint.shared, "{}: only commands and queries have an entity to share", endpoint.name);
        assert!(
            !(endpoint.settles && endpoint.sensitive),
            "{}: `settles` cannot be combined with `sensitive`, because a reply that is held back is not encrypted",
            endpoint.name
        );
        self.share_properties(&mut endpoint);
        self.entries.push((endpoint, run));
        self
    }
}

fn json<T: Serialize>(value: &T) -> Value {
    serde_json::to_value(value).expect("an example can be serialized")
}

fn wanted<R: Page>(body: &[u8]) -> Result<PageRequest> {
    let request: R = decode(body)?;
    let (limit, cursor) = request.wanted();
    let skip = usize::try_from(request.skip()).unwrap_or(0);
    if skip > SKIP_MAX {
        return Err(reasons::BAD_BODY.refuse(format!("offset: {skip} is over {SKIP_MAX}: continue with the cursor")));
    }
    Ok(PageRequest { limit: page_limit(R::LIMIT, limit)?, skip, cursor: cursor.to_string() })
}

fn page<R: Page>(lines: Vec<Gathered>, cursor: String) -> Result<Vec<u8>> {
    let items = lines.iter().map(|line| decode::<R::Item>(&line.item.0)).collect::<Result<Vec<_>>>()?;
    encode(&R::page(items, cursor))
}

fn item_to_json<R: Page>(item: &[u8]) -> Result<Value> {
    serde_json::to_value(decode::<R::Item>(item)?).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))
}

fn item_from_json<R: Page>(item: Value) -> Result<Vec<u8>> {
    encode(&serde_json::from_value::<R::Item>(item).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?)
}
