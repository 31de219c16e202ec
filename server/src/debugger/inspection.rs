//! Answers the requests that look at a stopped script.

use emmy_dap_types::requests::{EvaluateArguments, StackTraceArguments, VariablesArguments};
use emmy_dap_types::responses::{EvaluateResponse, ScopesResponse, StackTraceResponse, VariablesResponse};
use emmy_dap_types::types::{Scope, StackFrame, Variable, VariablesArgumentsFilter};
use marchland_script::debug::{self, Inspector};
use marchland_types::text::printable;

use super::sources::Sources;

/// In one response. It matters only to a client that asks for no pages.
const VARIABLES_MAX: usize = 10_000;

/// A stopped script. The id of a frame is its distance from the innermost one, plus 1.
pub(super) struct Inspection<'a>(pub(super) Inspector<'a>);

fn index(number: Option<i64>) -> usize {
    number.and_then(|number| usize::try_from(number).ok()).unwrap_or(0)
}

/// The protocol's 0 stands for all.
fn count(number: Option<i64>) -> usize {
    if index(number) == 0 { usize::MAX } else { index(number) }
}

fn frame_index(id: i64) -> usize {
    index(Some(id)).wrapping_sub(1)
}

impl Inspection<'_> {
    /// `first` has the numbers of the client's first line and first column.
    pub(super) fn stack(&self, asked: &StackTraceArguments, sources: &Sources, first: [i64; 2]) -> StackTraceResponse {
        let all = self.0.frames();
        let page = (1..).zip(all).skip(index(asked.start_frame)).take(count(asked.levels));
        let frames = page.map(|(id, frame)| StackFrame {
            id,
            name: frame.function.clone(),
            source: Some(sources.source(&frame.path)),
            line: i64::from(frame.line) - 1 + first[0],
            column: first[1],
            ..StackFrame::default()
        });
        StackTraceResponse { stack_frames: frames.collect(), total_frames: Some(all.len() as i64) }
    }

    pub(super) fn scopes(&mut self, frame_id: i64) -> ScopesResponse {
        let scopes = self.0.scopes(frame_index(frame_id)).into_iter().map(|(title, reference)| Scope {
            name: title.to_owned(),
            variables_reference: reference as i64,
            ..Scope::default()
        });
        ScopesResponse { scopes: scopes.collect() }
    }

    pub(super) fn variables(&mut self, asked: &VariablesArguments) -> Result<VariablesResponse, String> {
        let reference = index(Some(asked.variables_reference));
        let items = self.0.item_count(reference);
        let wanted = match asked.filter {
            Some(VariablesArgumentsFilter::Named) if items.is_some() => 0,
            Some(VariablesArgumentsFilter::Indexed) if items.is_none() => 0,
            Some(_) | None => count(asked.count),
        };
        let start = index(asked.start);
        let end = start.saturating_add(wanted.min(VARIABLES_MAX));
        let found = self.0.variables(reference, start..end).ok_or("this value is from an earlier stop")?;
        let mut variables = Vec::from_iter(found.into_iter().map(|variable| self.describe(variable)));
        let left = items.unwrap_or(0).saturating_sub(end);
        if wanted > VARIABLES_MAX && left > 0 {
            variables.push(Variable { name: "...".into(), value: format!("{left} more"), ..Variable::default() });
        }
        Ok(VariablesResponse { variables })
    }

    pub(super) fn evaluate(&mut self, asked: &EvaluateArguments) -> Result<EvaluateResponse, String> {
        let found = self.0.evaluate(asked.frame_id.map_or(0, frame_index), &asked.expression)?;
        let Variable { value, type_field, variables_reference, indexed_variables, .. } = self.describe(found);
        Ok(EvaluateResponse { result: value, type_field, variables_reference, indexed_variables, ..Default::default() })
    }

    /// Many clients run in a terminal.
    fn describe(&mut self, debug::Variable { name, value, type_name, parts }: debug::Variable) -> Variable {
        Variable {
            name: printable(&name),
            value: printable(&value),
            type_field: Some(printable(&type_name)),
            variables_reference: parts.unwrap_or(0) as i64,
            indexed_variables: parts.and_then(|parts| self.0.item_count(parts)).map(|count| count as i64),
            ..Variable::default()
        }
    }
}
