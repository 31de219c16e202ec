//! A service's job runs again whenever it has missed a read. People must see only its last run: an earlier one lacks
//! data or its random numbers, so it can fail where the job does not.

use std::cell::RefCell;

#[derive(Default)]
struct Run {
    reports: Vec<Box<dyn FnOnce()>>,
    /// An earlier run with the same reads has missed none.
    is_last: bool,
    wants_last: bool,
}

thread_local! {
    static RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
}

/// Logs or prints something. Within a service's job, it waits for the end of the run, and is dropped if that has missed
/// a read.
pub fn unless_repeated(report: impl FnOnce() + 'static) {
    let unheld = RUN.with_borrow_mut(|run| {
        let Some(run) = run else { return Some(report) };
        run.reports.push(Box::new(report));
        None
    });
    if let Some(report) = unheld {
        report();
    }
}

/// For a debugger: whether the running code is sure not to be repeated for a read. If not, such a run follows.
#[must_use]
pub fn ask_for_last_run() -> bool {
    RUN.with_borrow_mut(|run| {
        let Some(run) = run else { return true };
        run.wants_last = !run.is_last;
        run.is_last
    })
}

/// Runs a job, and makes its reports unless it returns the reads that it has missed.
pub(crate) fn run_job<T, Missed>(job: impl Fn() -> Result<T, Missed>) -> Result<T, Missed> {
    let mut is_last = false;
    loop {
        RUN.set(Some(Run { is_last, ..Run::default() }));
        let result = job();
        let run = RUN.take().unwrap_or_default();
        let output = result?;
        if !run.wants_last {
            run.reports.into_iter().for_each(|report| report());
            return Ok(output);
        }
        is_last = true;
    }
}
