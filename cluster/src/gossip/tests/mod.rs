mod liveness;
mod loopback;
mod sessions;
