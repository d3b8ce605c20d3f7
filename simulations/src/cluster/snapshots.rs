//! Snapshot transfer between nodes. A consistent view of the rows is split into chunks that travel separately, and the
//! production receiver stages them as they arrive. The receiver blocks, so it has its own thread, which runs only while
//! the world waits for it.

use super::events::Event;
use super::streams::{Incoming, SnapshotData, Stream};
use super::world::World;
use cluster::consensus::{Input, SnapshotHandle, SnapshotId};
use cluster::runtime::{LoopRequest, SnapshotHead, SnapshotJob, SnapshotName, members};
use std::ops::ControlFlow;
use wire::codec;

impl World {
    pub(super) fn snapshot_job(&mut self, machine: usize, job: SnapshotJob) -> Result<(), String> {
        let chunk_bytes = self.plan.chunk_bytes;
        let life = self.process_mut(machine);
        match job {
            SnapshotJob::Build { group, .. } => {
                let Some(store) = life.slots.get(&group).and_then(|slot| slot.get()) else { return Ok(()) };
                life.built += 1;
                let id = SnapshotId(life.built);
                let mut chunks = Vec::new();
                let built = store.view(|rows| {
                    rows.snapshot(chunk_bytes, 0, &mut |chunk| {
                        chunks.push(chunk);
                        ControlFlow::Continue(())
                    })?;
                    Ok(rows.state().clone())
                });
                let state = built.map_err(|error| error.to_string())?;
                let (_, conf) = members(&state).map_err(|error| error.to_string())?;
                life.held.insert(id, SnapshotData { name: SnapshotName::of(&state, chunk_bytes), chunks });
                let handle = SnapshotHandle { group, id, index: state.applied, term: state.applied_term, conf };
                life.asks.put(LoopRequest::Input(Input::SnapshotBuilt(handle)));
            }
            SnapshotJob::Release { snapshot } => drop(life.held.remove(&snapshot)),
            SnapshotJob::Stream { group, to, snapshot, message } => {
                let held = life.held.get(&snapshot).cloned();
                let node = self.machines[machine].node_of(group, to).and_then(|node| self.book.get(&node).copied());
                let (Some(SnapshotData { name, chunks }), Some(peer)) = (held, node) else {
                    let ended = Input::SnapshotSent { group, to, ok: false };
                    self.process_mut(machine).asks.put(LoopRequest::Input(ended));
                    return Ok(());
                };
                let bytes = chunks.iter().map(|chunk| chunk.len() as u64).sum();
                let head = SnapshotHead { group, to, name, bytes, message: wire::Bytes(message.to_vec()) };
                let head = codec::encode(&head).map_err(|error| error.to_string())?.into();
                let from = (machine, self.machines[machine].lives);
                let stream = Stream {
                    from,
                    to: (peer, self.machines[peer].lives),
                    group,
                    replica: to,
                    head,
                    chunks,
                    next: 0,
                    incoming: None,
                };
                self.streams_made += 1;
                self.streams.insert(self.streams_made, stream);
                self.counts.snapshots += 1;
                self.trace.line(self.now, format_args!("machine {machine} sends a snapshot of {group} to {to}"));
                self.at(self.plan.chunk_us.0, Event::Chunk(self.streams_made));
            }
        }
        Ok(())
    }

    pub(super) fn send_chunk(&mut self, number: u64) -> Result<(), String> {
        let Some(mut stream) = self.streams.remove(&number) else { return Ok(()) };
        let is_running = |(machine, life): (usize, u64)| {
            let host = &self.machines[machine];
            host.life.is_some() && host.lives == life
        };
        let ((from, _), (to, _)) = (stream.from, stream.to);
        let cut = self.wires.is_cut(from, to, self.now) || self.wires.is_cut(to, from, self.now);
        let broken = self.faulty && self.rng.chance(self.plan.break_chunk_pm);
        if !is_running(stream.from) || !is_running(stream.to) || cut || broken {
            self.counts.broken_snapshots += 1;
            return self.end_stream(stream, Err("broken off".into()));
        }
        let (next_delay, view) =
            (self.delay(self.plan.chunk_us), self.process_mut(from).ready_loop.core().view(stream.group));
        // As in production, throttling stops once the log has reached its retention limit during the transfer.
        // Otherwise the next snapshot would be outdated by new writes too, before its transfer ends.
        let next_delay = if view.is_some_and(|view| view.pressure == 8) { self.plan.chunk_us.0 } else { next_delay };
        if self.machines[from].paused || self.machines[to].paused {
            self.streams.insert(number, stream);
            self.at(next_delay.max(20_000), Event::Chunk(number));
            return Ok(());
        }
        let receiver = self.process_mut(to).receiver.clone();
        let head = stream.head.clone();
        let ended = match &mut stream.incoming {
            None => {
                let incoming = stream.incoming.insert(Incoming::begin(receiver, head));
                let ended = incoming.wait();
                stream.next = incoming.from.unwrap_or_default() as usize;
                if stream.next > 0 {
                    self.counts.resumed_snapshots += 1;
                    self.trace.line(self.now, format_args!("a snapshot goes on with chunk {}", stream.next));
                }
                ended
            }
            Some(incoming) => {
                stream.next += 1;
                let Some(chunk) = stream.chunks.get(stream.next - 1).cloned() else {
                    return self.end_stream(stream, Err("no chunk is left and the receiver wants more".into()));
                };
                // The send cannot fail, because the receiver has asked for this chunk and is waiting.
                let _ = incoming.feed.as_ref().map(|feed| feed.send(chunk));
                incoming.wait()
            }
        };
        match ended {
            Some(ended) => self.end_stream(stream, ended)?,
            None => {
                let (group, to) = (stream.group, stream.replica);
                self.process_mut(from).asks.put(LoopRequest::Input(Input::SnapshotMoved { group, to }));
                self.schedule_components(from);
                self.streams.insert(number, stream);
                self.at(next_delay, Event::Chunk(number));
            }
        }
        self.pick_up(to)
    }

    fn end_stream(&mut self, mut stream: Stream, ended: Result<(), String>) -> Result<(), String> {
        stream.incoming = None;
        let Stream { from: (from, life), group, replica: to, .. } = stream;
        self.trace.line(self.now, format_args!("a snapshot of {group} for {to} ends: {ended:?}"));
        if self.machines[from].lives == life
            && let Some(life) = &self.machines[from].life
        {
            life.asks.put(LoopRequest::Input(Input::SnapshotSent { group, to, ok: ended.is_ok() }));
            self.schedule_components(from);
        }
        Ok(())
    }
}
