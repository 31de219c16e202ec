//! Hooks that belong to a moment, such as entering an area or signing out.
//!
//! Running one later could do more harm than leaving it out, so its failure is only listed, until the next patch.
//! `on_left` is the exception: while its character is away, the moment has not passed.

use super::tasks::{HookName, Owed, Task};
use crate::hook::run_hooks;
use crate::{Change, Ctx, Entity, Error, Result};

impl Ctx<'_> {
    /// Like [`Ctx::run_logged`], but also tells an operator of a single failure.
    pub(crate) fn run_moment(
        &mut self,
        name: &'static str,
        subject: Option<Entity>,
        work: impl FnOnce(&mut Self) -> Result,
    ) {
        if let Err(error) = self.timed(name, |ctx| ctx.attempt_as(subject, work)) {
            self.list_failure(name, subject, &error);
        }
    }

    pub(crate) fn list_failure(&mut self, name: &'static str, subject: Option<Entity>, error: &Error) {
        self.log_failure(name, error);
        // No patch could prevent the others.
        if error.is_refusal() || error.is_temporary() || matches!(error, Error::NoEntity(_) | Error::Skipped) {
            return;
        }
        // An instance's resources end with it.
        let owner = subject.filter(|who| self.raw.is_pooled() && self.character_id(*who).is_some());
        self.owe(owner, Task::Missed, name, error);
    }

    /// Runs `on_left`.
    pub(crate) fn sign_out(&mut self, who: Entity) {
        let hooks = &self.rules.app.hooks.left;
        if !self.in_force(Change::OwedWork) {
            return run_hooks(self, hooks, who);
        }
        for hook in self.take_missed_sign_outs(who).into_iter().chain(HookName::all(hooks)) {
            let _ = self.run_left(who, hook);
        }
    }

    /// The hooks that have failed at an earlier sign-out, each once for all that it has missed.
    fn take_missed_sign_outs(&mut self, who: Entity) -> Vec<HookName> {
        if Owed::of(&self.raw, Some(who)).is_none() {
            return Vec::new();
        }
        self.change_owed(Some(who), |owed| std::mem::take(&mut owed.left))
    }

    /// Runs those at a sign-in. One that lacks land keeps its place before `on_entered`.
    pub(crate) fn repeat_sign_out(&mut self, who: Entity) {
        for hook in self.take_missed_sign_outs(who) {
            if self.run_left(who, hook.clone()) == Err(Error::Elsewhere) {
                self.change_owed(Some(who), |owed| {
                    owed.left.retain(|other| *other != hook);
                    owed.waiting.push(Task::Left { hook });
                });
            }
        }
    }

    /// Lists and keeps a failure, and also returns it.
    fn run_left(&mut self, who: Entity, hook: HookName) -> Result {
        let Some(parts) = hook.find(&self.rules.app.hooks.left) else { return Ok(()) };
        let (name, result) = self.run_hook(Some(who), parts, |ctx, part| (part.run)(ctx, who));
        let Err(error) = result else { return Ok(()) };
        // The character is about to leave, so only the region can show the failure.
        self.list_failure(name, None, &error);
        if error.leaves_work_owed() && !matches!(error, Error::NoEntity(_)) {
            self.change_owed(Some(who), |owed| {
                owed.left.retain(|other| *other != hook);
                owed.left.push(hook);
            });
        }
        Err(error)
    }
}
