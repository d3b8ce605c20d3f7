//! Runs a component that exports `wasi:http/incoming-handler`. It has no files and no sockets. Its outgoing HTTP requests
//! become host calls, and those to `http://commons/v1/SERVICE/ENDPOINT` call the catalogue.

use super::call::{self, CANCEL_CHECKED_EVERY, Call, Log, check_size, for_calls, json_of_call, too_long};
use super::held::Share;
use super::link::Link;
use bytes::Bytes;
use guest::engine::{CONCURRENT_CALLS_MAX, Failure, HostCall, Invocation, Limits};
use guest::http::{Header, HttpRequest, HttpResponse};
use http_body_util::{BodyExt, Full};
use hyper::HeaderMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::sync::{Semaphore, oneshot};
use wasmtime::component::{Component, Linker, ResourceTable};
use wasmtime::{Result, Store, bail, format_err};
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamError, StreamResult};
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};
use wasmtime_wasi_http::p2::bindings::ProxyPre;
use wasmtime_wasi_http::p2::bindings::http::types::Scheme;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody, WasiHttpCtx, WasiHttpCtxView, WasiHttpHooks, WasiHttpView};

/// The host name under which a component calls the catalogue.
const CATALOGUE_HOST: &str = "commons";
/// With [`FIELD_BYTES_MAX`], this bounds the memory that a guest can make the host hold for it.
const RESOURCES_MAX: usize = 512;
const FIELD_BYTES_MAX: usize = 32 << 10;
const CHUNK_BYTES: usize = 64 << 10;

pub struct HttpComponent(ProxyPre<State>);

struct State {
    call: Call,
    wasi: WasiCtx,
    http: WasiHttpCtx,
    table: ResourceTable,
    outgoing: Outgoing,
}

impl HttpComponent {
    pub fn link(component: &Component) -> Result<HttpComponent> {
        let mut linker = Linker::new(component.engine());
        wasmtime_wasi::p2::add_to_linker_async(&mut linker)?;
        wasmtime_wasi_http::p2::add_only_http_to_linker_async(&mut linker)?;
        let linked = linker.instantiate_pre(component).and_then(ProxyPre::new).map_err(|why| {
            Failure::Invalid(format!(
                "a component must export wasi:http/incoming-handler and import only WASI 0.2: {why:#}"
            ))
        });
        Ok(HttpComponent(linked?))
    }

    pub fn run(&self, call: Call, invocation: Invocation) -> Result<HttpResponse> {
        let (link, started, limits) = (call.link.clone(), call.started, call.limits);
        let mut wasi = WasiCtx::builder();
        wasi.envs(&invocation.env.into_iter().collect::<Vec<_>>()).max_random_size(CHUNK_BYTES as u64);
        wasi.stdout(Output(call.log.clone(), "info")).stderr(Output(call.log.clone(), "error"));
        wasi.allow_tcp(false).allow_udp(false).allow_ip_name_lookup(false);
        super::component_tape::connect(&mut wasi, &link);
        let outgoing = Outgoing { link: link.clone(), limits, slots: Arc::new(Semaphore::new(CONCURRENT_CALLS_MAX)) };
        let mut state =
            State { call, wasi: wasi.build(), http: WasiHttpCtx::new(), table: ResourceTable::new(), outgoing };
        state.table.set_max_capacity(RESOURCES_MAX);
        state.http.set_field_size_limit(FIELD_BYTES_MAX);
        let serving = self.serve(call::store(self.0.engine(), state), invocation.request.unwrap_or_default());
        // A waiting guest is not interrupted by epoch ticks, so this future watches for its deadline and for
        // cancellation.
        let timing = async {
            loop {
                match call::time_left(&link, started, limits) {
                    // tidy: sleep because a deadline and a flag are being watched
                    Ok(left) => tokio::time::sleep(left.min(CANCEL_CHECKED_EVERY)).await,
                    Err(failure) => break failure,
                }
            }
        };
        tokio::runtime::Handle::current().block_on(async {
            tokio::select! {
                biased;
                failure = timing => Err(failure.into()),
                response = serving => response,
            }
        })
    }

    async fn serve(&self, mut store: Store<State>, request: HttpRequest) -> Result<HttpResponse> {
        let limits = store.data().call.limits;
        let held = store.data().call.link.held.clone();
        let scheme = if request.url.starts_with("https:") { Scheme::Https } else { Scheme::Http };
        let incoming = hyper::Request::builder().method(request.method.as_str()).uri(request.url);
        let incoming = request.headers.iter().fold(incoming, |built, header| built.header(&header.name, &header.value));
        let incoming = store.data_mut().http().new_incoming_request(scheme, incoming.body(full(request.body.0))?)?;
        let (respond, responded) = oneshot::channel();
        let outparam = store.data_mut().http().new_response_outparam(respond)?;
        // The store is dropped when the handler returns, which ends a response that the guest left open.
        let handling = async move {
            let proxy = self.0.instantiate_async(&mut store).await?;
            proxy.wasi_http_incoming_handler().call_handle(&mut store, incoming, outparam).await
        };
        let reading = async {
            let Ok(response) = responded.await else { return Ok(None) };
            let (head, body) =
                response.map_err(|code| format_err!("the component responded with {code:?}"))?.into_parts();
            let body = collect("the response", body, limits, &mut held.share(0)).await?;
            let response = HttpResponse::default().status(head.status.as_u16()).headers(headers(&head.headers));
            Ok::<_, wasmtime::Error>(Some(response.body(wire::Bytes(body))))
        };
        match futures::try_join!(handling, reading)? {
            ((), Some(response)) => Ok(response),
            ((), None) => bail!("the component returned without a response"),
        }
    }
}

fn full(bytes: impl AsRef<[u8]> + Send + 'static) -> WasiBody {
    Full::new(Bytes::from_owner(bytes)).map_err(|never| match never {}).boxed_unsync()
}

async fn collect(what: &str, mut body: WasiBody, limits: Limits, share: &mut Share) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| Failure::Threw(format!("{what} is incomplete: {error}")))?;
        bytes.extend_from_slice(&frame.into_data().unwrap_or_default());
        share.resize(bytes.len());
        if bytes.len() > limits.body_bytes {
            return Err(too_long(what, limits));
        }
    }
    Ok(bytes)
}

fn headers(map: &HeaderMap) -> Vec<Header> {
    map.iter().map(|(name, value)| Header::new(name.as_str(), String::from_utf8_lossy(value.as_bytes()))).collect()
}

/// Sends a component's HTTP requests to the node.
#[derive(Clone)]
struct Outgoing {
    link: Arc<Link>,
    limits: Limits,
    slots: Arc<Semaphore>,
}

type Finished = Box<dyn Future<Output = Result<(), Error>> + Send>;

impl Outgoing {
    async fn send(self, request: hyper::Request<WasiBody>) -> Result<hyper::Response<WasiBody>, Error> {
        let internal = |why: String| Error::InternalError(Some(why));
        let slot = self.slots.acquire_owned().await;
        let (head, body) = request.into_parts();
        let (url, sent) = (head.uri.to_string(), headers(&head.headers));
        let is_catalogue = head.uri.host() == Some(CATALOGUE_HOST);
        let limits = if is_catalogue { for_calls(self.limits) } else { self.limits };
        let mut share = self.link.held.share(0);
        let body = collect("a request", body, limits, &mut share).await.map_err(|why| internal(why.to_string()))?;
        check_size("a request", limits, &url, &sent, &body).map_err(|why| internal(why.to_string()))?;
        let turn = self.link.tape().map(|mut tape| tape.key_of_request(&[url.as_bytes(), &body]));
        let call = if is_catalogue {
            let names = head.uri.path().strip_prefix("/v1/").and_then(|rest| rest.split_once('/'));
            let (service, endpoint) = names.ok_or(Error::HttpRequestUriInvalid)?;
            let key = sent.into_iter().find(|header| header.name == "idempotency-key").unwrap_or_default().value;
            let json = json_of_call(limits, "", &body).map_err(|why| internal(why.to_string()))?;
            share.resize(json.len());
            HostCall::Call { service: service.into(), endpoint: endpoint.into(), json, key }
        } else {
            let request = HttpRequest::default().method(head.method.to_string()).url(url).headers(sent);
            HostCall::Fetch(request.body(wire::Bytes(body)))
        };
        let (reply, replied) = oneshot::channel();
        self.link.call(call, move |result| drop((slot, share, reply.send(result))));
        let reply = replied.await.map_err(|_| Error::ConnectionTerminated)?;
        if let Some((mut tape, key)) = self.link.tape().zip(turn) {
            tape.begin_turn(key, !reply.as_ref().is_ok_and(|response| response.status < 400), false);
        }
        let response = match reply {
            Ok(response) => response,
            Err(error) if is_catalogue => HttpResponse::json(error.code, serde_json::json!(error).to_string()),
            Err(error) => return Err(internal(error.detail)),
        };
        let built = hyper::Response::builder().status(response.status);
        let built = response.headers.iter().fold(built, |built, header| built.header(&header.name, &header.value));
        built.body(full(self.link.held.body(response.body.0))).map_err(|error| internal(error.to_string()))
    }
}

impl WasiHttpHooks for Outgoing {
    fn send_request(
        &mut self,
        request: hyper::Request<WasiBody>,
        _: Option<RequestOptions>,
        _: Finished,
    ) -> Box<dyn Future<Output = Result<(hyper::Response<WasiBody>, Finished), Error>> + Send> {
        let sending = self.clone().send(request);
        Box::new(async { Ok((sending.await?, Box::new(async { Ok(()) }) as Finished)) })
    }

    fn p2_outgoing_body_chunk_size(&mut self) -> usize {
        CHUNK_BYTES
    }
}

/// A standard stream that writes to the log at one level.
#[derive(Clone)]
struct Output(Log, &'static str);

impl IsTerminal for Output {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for Output {
    fn async_stream(&self) -> Box<dyn tokio::io::AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }
}

impl OutputStream for Output {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.0.write(self.1, &bytes).map_err(|failure| StreamError::Trap(failure.into()))
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(CHUNK_BYTES)
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Output {
    async fn ready(&mut self) {}
}

impl tokio::io::AsyncWrite for Output {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<std::io::Result<usize>> {
        Poll::Ready(self.0.write(self.1, bytes).map(|()| bytes.len()).map_err(std::io::Error::other))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsMut<Call> for State {
    fn as_mut(&mut self) -> &mut Call {
        &mut self.call
    }
}

impl WasiView for State {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView { ctx: &mut self.wasi, table: &mut self.table }
    }
}

impl WasiHttpView for State {
    fn http(&mut self) -> WasiHttpCtxView<'_> {
        WasiHttpCtxView { ctx: &mut self.http, table: &mut self.table, hooks: &mut self.outgoing }
    }
}
