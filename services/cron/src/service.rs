//! The definition of the `cron` service: its rows, endpoints, errors and examples.

use super::api::*;
use super::commands::{delete, delivered, failed, fire, jobs, pause, resume, runs, schedule, trigger};
use super::deliver::deliver;
use super::rows::{JOB, RUNS};
use sdk::Service;
use wire::Rfc3339;

/// What `commons services` lists as `cron`.
pub fn service() -> Service {
    let report = || "report".to_string();
    let job = |next: &str, paused| Job {
        id: report(),
        name: "Daily report".into(),
        description: "Mails the numbers of yesterday".into(),
        interval: "CRON_TZ=Europe/Berlin 30 7 * * MON-FRI".into(),
        callback: "https://example.com/report".into(),
        next: next.into(),
        paused,
    };
    let next = "1970-01-01T06:30:00Z";
    Service::new("cron", "Call a URL on a schedule")
        .category("utility")
        .row(&JOB)
        .table(&RUNS)
        .command(schedule)
        .command(delete)
        .gather(jobs())
        .query(runs)
        .command(trigger)
        .command(pause)
        .command(resume)
        .command(fire)
        .command(delivered)
        .command(failed)
        .job(deliver)
        .refuses::<ScheduleRequest>(&[MISSING_FIELD, BAD_INTERVAL, BAD_CALLBACK, ALREADY_EXISTS])
        .refuses::<DeleteRequest>(&[MISSING_FIELD])
        .refuses::<RunsRequest>(&[MISSING_FIELD, NOT_FOUND])
        .refuses::<TriggerRequest>(&[MISSING_FIELD, NOT_FOUND, STILL_RUNNING])
        .refuses::<PauseRequest>(&[MISSING_FIELD, NOT_FOUND])
        .refuses::<ResumeRequest>(&[MISSING_FIELD, NOT_FOUND])
        .example("List the jobs", JobsRequest::default(), JobsResponse::default())
        .example("Delete by id", DeleteRequest { id: report() }, DeleteResponse {})
        .example(
            "Call a URL each working day",
            ScheduleRequest {
                id: report(),
                name: "Daily report".into(),
                description: "Mails the numbers of yesterday".into(),
                interval: "CRON_TZ=Europe/Berlin 30 7 * * MON-FRI".into(),
                callback: "https://example.com/report".into(),
            },
            ScheduleResponse { job: job(next, false), secret: SECRET.into() },
        )
        .example("Hold it", PauseRequest { id: report() }, PauseResponse { job: job("", true) })
        .example("Let it run again", ResumeRequest { id: report() }, ResumeResponse { job: job(next, false) })
        .example("See how it ran", RunsRequest { id: report() }, RunsResponse::default())
        .example("Run it now", TriggerRequest { id: report() }, TriggerResponse { fire: Rfc3339(0) })
}

/// The Sandbox's, of the job in the examples.
const SECRET: &str = "e1e6f3365ac0884d12380db9aaf55ddb21d7c0ef6e46c522073accec1beda999";
