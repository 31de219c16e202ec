//! One client's breakpoints and steps: decides where scripts stop, and answers requests.

use std::collections::BTreeMap;
use std::time::Duration;

use emmy_dap_types::events::{ExitedEventBody, OutputEventBody, StoppedEventBody};
use emmy_dap_types::prelude::{Command, Event, Request, ResponseBody};
use emmy_dap_types::requests::SetBreakpointsArguments;
use emmy_dap_types::responses::{ContinueResponse, SetBreakpointsResponse, ThreadsResponse};
use emmy_dap_types::types::{
    Breakpoint, Capabilities, ExceptionBreakpointsFilter, OutputEventCategory, StoppedEventReason, Thread,
};
use marchland_script::debug::{self, Debugger, Location, Stack};
use marchland_types::text::printable;
use serde_json::Value;

use super::breakpoint::{Reaction, Rule};
use super::connection::Connection;
use super::inspection::Inspection;
use super::sources::Sources;

/// All scripts run in one.
const THREAD: i64 = 1;
const ERRORS: &str = "errors";
const REFUSALS: &str = "refusals";
/// Until the work begins. A silent client would otherwise keep all others out.
const CONFIGURE_WITHIN: Duration = Duration::from_secs(60);
/// An editor sends `disconnect` after the end, and shows an error if nothing answers.
const DISCONNECT_WITHIN: Duration = Duration::from_secs(2);
const NOT_STOPPED: &str = "no script is stopped";

enum Mode {
    Running,
    Stopped,
    /// Stops at the next line of any call.
    StoppingNext(StoppedEventReason),
    /// Stops at the next line that has at most so many calls on its stack.
    StoppingWithin(usize),
}

#[derive(Default)]
struct FileBreakpoints {
    script: String,
    /// Each with its hits.
    rules: Vec<(Rule, u64)>,
}

pub(super) struct Session {
    connection: Connection,
    sources: Sources,
    /// By the client's file. Several files can be copies of one script.
    breakpoints: BTreeMap<String, FileBreakpoints>,
    /// The kinds of failures that stop a script.
    filters: Vec<String>,
    mode: Mode,
    /// The numbers of the client's first line and first column.
    first: [i64; 2],
    is_launched: bool,
    is_configured: bool,
    /// For "Run Without Debugging".
    never_stops: bool,
}

impl Session {
    pub(super) fn new(connection: Connection, sources: Sources) -> Self {
        Self {
            connection,
            sources,
            breakpoints: BTreeMap::new(),
            filters: vec![ERRORS.into()],
            mode: Mode::Running,
            first: [1, 1],
            is_launched: false,
            is_configured: false,
            never_stops: false,
        }
    }

    /// Answers requests until the work can begin. Returns false if the client has left.
    pub(super) fn configure(&mut self) -> bool {
        while !(self.is_launched && self.is_configured) {
            let Some(request) = self.connection.receive(CONFIGURE_WITHIN) else { return false };
            self.answer(request, None);
        }
        true
    }

    pub(super) fn output(&mut self, line: &str) {
        let category = Some(OutputEventCategory::Stdout);
        let output = printable(line) + "\n";
        self.connection.notify(Event::Output(OutputEventBody { category, output, ..Default::default() }));
    }

    pub(super) fn finish(&mut self, has_succeeded: bool) {
        self.connection.notify(Event::Exited(ExitedEventBody { exit_code: (!has_succeeded).into() }));
        self.connection.notify(Event::Terminated(Some(Default::default())));
        while let Some(request) = self.connection.receive(DISCONNECT_WITHIN) {
            self.answer(request, None);
        }
    }

    fn can_stop(&self) -> bool {
        !self.never_stops && self.connection.is_open()
    }

    /// Decides whether a script stops before a line.
    fn reach(&mut self, at: Location<'_>, stack: &Stack<'_>) {
        let files = self.breakpoints.values_mut().filter(|file| file.script == at.path);
        let rules = files.flat_map(|file| &mut file.rules).filter(|(rule, _)| rule.line == at.line);
        let mut is_hit = at.is_breakpoint;
        let mut problem = None;
        for reaction in Vec::from_iter(rules.map(|(rule, hits)| rule.reach(hits, stack))) {
            match reaction {
                Ok(Reaction::Pass) => {}
                Ok(Reaction::Stop) => is_hit = true,
                Ok(Reaction::Log(line)) => self.output(&line),
                Err(why) => {
                    // Some editors show the text of a stop only for exceptions.
                    self.output(&why);
                    problem = Some(printable(&why));
                }
            }
        }
        let reason = match &self.mode {
            _ if is_hit || problem.is_some() => StoppedEventReason::Breakpoint,
            Mode::StoppingNext(reason) => reason.clone(),
            Mode::StoppingWithin(depth) if stack.depth() <= *depth => StoppedEventReason::Step,
            Mode::StoppingWithin(_) | Mode::Running | Mode::Stopped => return,
        };
        self.stop(reason, problem, stack);
    }

    fn stop_at_failure(&mut self, filter: &str, text: &str, stack: &Stack<'_>) {
        if self.filters.iter().any(|own| own == filter) {
            self.stop(StoppedEventReason::Exception, Some(printable(text)), stack);
        }
    }

    /// Answers requests until the client continues or leaves.
    fn stop(&mut self, reason: StoppedEventReason, text: Option<String>, stack: &Stack<'_>) {
        if !self.can_stop() {
            return;
        }
        let mut inspection = Inspection(stack.inspect());
        self.mode = Mode::Stopped;
        self.connection.notify(Event::Stopped(StoppedEventBody {
            reason,
            description: text.clone(),
            thread_id: Some(THREAD),
            preserve_focus_hint: Some(false),
            text,
            all_threads_stopped: Some(true),
            hit_breakpoint_ids: Some(Vec::new()),
        }));
        while let Mode::Stopped = self.mode
            && let Some(request) = self.connection.receive(Duration::MAX)
        {
            self.answer(request, Some(&mut inspection));
        }
    }

    fn answer(&mut self, request: Request, inspection: Option<&mut Inspection<'_>>) {
        let is_first = matches!(request.command, Command::Initialize(_));
        let is_last = matches!(request.command, Command::Disconnect(_));
        let response = match self.execute(&request.command, inspection) {
            Ok(body) => request.success(body),
            Err(error) => match empty_body(&request.command) {
                Some(body) => request.error_with_body(&printable(&error), body),
                None => request.error(&printable(&error)),
            },
        };
        self.connection.respond(response);
        if is_first {
            self.connection.notify(Event::Initialized);
        } else if is_last {
            self.connection.close();
        }
    }

    fn execute(&mut self, command: &Command, stopped: Option<&mut Inspection<'_>>) -> Result<ResponseBody, String> {
        let stopped = stopped.ok_or(NOT_STOPPED);
        Ok(match command {
            Command::Initialize(client) => {
                self.first = [client.lines_start_at1, client.columns_start_at1].map(|it| it.unwrap_or(true).into());
                ResponseBody::Initialize(capabilities())
            }
            Command::Launch(arguments) => {
                self.never_stops = arguments.no_debug == Some(true);
                self.launch(arguments.additional_data.as_ref());
                ResponseBody::Launch
            }
            Command::Attach(arguments) => {
                self.launch(arguments.additional_data.as_ref());
                ResponseBody::Attach
            }
            Command::SetBreakpoints(arguments) => ResponseBody::SetBreakpoints(self.set_breakpoints(arguments)),
            Command::SetExceptionBreakpoints(arguments) => {
                self.filters.clone_from(&arguments.filters);
                ResponseBody::SetExceptionBreakpoints(Default::default())
            }
            Command::ConfigurationDone => {
                self.is_configured = true;
                ResponseBody::ConfigurationDone
            }
            Command::Disconnect(_) => ResponseBody::Disconnect,
            Command::Threads => {
                ResponseBody::Threads(ThreadsResponse { threads: vec![Thread { id: THREAD, name: "rules".into() }] })
            }
            Command::Pause(_) => {
                if stopped.is_err() {
                    self.mode = Mode::StoppingNext(StoppedEventReason::Pause);
                }
                ResponseBody::Pause
            }
            Command::Continue(_) => {
                self.mode = Mode::Running;
                ResponseBody::Continue(ContinueResponse { all_threads_continued: Some(true) })
            }
            Command::Next(_) => {
                self.mode = Mode::StoppingWithin(stopped?.0.frames().len());
                ResponseBody::Next
            }
            Command::StepIn(_) => {
                self.mode = stopped.map(|_| Mode::StoppingNext(StoppedEventReason::Step))?;
                ResponseBody::StepIn
            }
            Command::StepOut(_) => {
                self.mode = Mode::StoppingWithin(stopped?.0.frames().len().saturating_sub(1));
                ResponseBody::StepOut
            }
            Command::StackTrace(asked) => ResponseBody::StackTrace(stopped?.stack(asked, &self.sources, self.first)),
            Command::Scopes(asked) => ResponseBody::Scopes(stopped?.scopes(asked.frame_id)),
            Command::Variables(asked) => ResponseBody::Variables(stopped?.variables(asked)?),
            Command::Evaluate(asked) => ResponseBody::Evaluate(stopped?.evaluate(asked)?),
            _ => return Err("this debugger does not support the request".into()),
        })
    }

    /// The command line has already chosen the work, so `launch` and `attach` are the same.
    fn launch(&mut self, options: Option<&Value>) {
        self.is_launched = true;
        if options.is_some_and(|options| options["stopOnEntry"] == true) {
            self.mode = Mode::StoppingNext(StoppedEventReason::Entry);
        }
    }

    fn set_breakpoints(&mut self, arguments: &SetBreakpointsArguments) -> SetBreakpointsResponse {
        let file = arguments.source.path.clone().unwrap_or_default();
        let script = self.sources.script_of(&file);
        let offset = 1 - self.first[0];
        // A client sends all of a file's breakpoints when one of them changes.
        let earlier = self.breakpoints.remove(&file).unwrap_or_default().rules;
        let mut rules = Vec::new();
        let mut breakpoints = Vec::new();
        for asked in arguments.breakpoints.iter().flatten() {
            let found = script.clone().and_then(|script| {
                let line = u32::try_from(asked.line.saturating_add(offset)).unwrap_or(0);
                self.sources.pack.line_with_code(&script, line).ok_or("no function has code here".into())
            });
            if let Ok(line) = found {
                let rule = Rule::new(line, asked);
                let hits = earlier.iter().find(|(own, _)| *own == rule).map_or(0, |(_, hits)| *hits);
                rules.push((rule, hits));
            }
            breakpoints.push(Breakpoint {
                verified: found.is_ok(),
                line: Some(found.as_ref().map_or(asked.line, |line| i64::from(*line) - offset)),
                message: found.err(),
                ..Breakpoint::default()
            });
        }
        if let Ok(script) = script {
            self.breakpoints.insert(file, FileBreakpoints { script, rules });
        }
        SetBreakpointsResponse { breakpoints }
    }
}

impl Debugger for Session {
    fn observe(&mut self, event: debug::Event<'_>, stack: &Stack<'_>) {
        match event {
            debug::Event::Line(at) => {
                while let Some(request) = self.connection.poll() {
                    self.answer(request, None);
                }
                if self.can_stop() {
                    self.reach(at, stack);
                }
            }
            // A step beyond the end of a call leads to its caller, not to the next call of the same depth.
            debug::Event::Return => {
                if let Mode::StoppingWithin(depth) = &mut self.mode {
                    *depth = stack.depth().saturating_sub(1).min(*depth);
                }
            }
            debug::Event::Error(text) => self.stop_at_failure(ERRORS, text, stack),
            debug::Event::Refusal(text) => self.stop_at_failure(REFUSALS, text, stack),
            debug::Event::Printed(line) => self.output(line),
        }
    }
}

fn capabilities() -> Capabilities {
    let filter = |filter: &str, label: &str| ExceptionBreakpointsFilter {
        filter: filter.into(),
        label: label.into(),
        default: Some(filter == ERRORS),
        ..Default::default()
    };
    Capabilities {
        supports_configuration_done_request: Some(true),
        supports_conditional_breakpoints: Some(true),
        supports_hit_conditional_breakpoints: Some(true),
        supports_log_points: Some(true),
        supports_evaluate_for_hovers: Some(true),
        supports_delayed_stack_trace_loading: Some(true),
        exception_breakpoint_filters: Some(vec![filter(ERRORS, "Errors"), filter(REFUSALS, "Refusals")]),
        ..Capabilities::default()
    }
}

/// The library names the command of a response only through its body, so a failure needs one too.
fn empty_body(command: &Command) -> Option<ResponseBody> {
    match command {
        Command::StackTrace(_) => Some(ResponseBody::StackTrace(Default::default())),
        Command::Scopes(_) => Some(ResponseBody::Scopes(Default::default())),
        Command::Variables(_) => Some(ResponseBody::Variables(Default::default())),
        Command::Evaluate(_) => Some(ResponseBody::Evaluate(Default::default())),
        _ => None,
    }
}
