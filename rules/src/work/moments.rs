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
        self.repeat_sign_out(who);
        HookName::all(hooks).for_each(|hook| self.run_left(who, hook));
    }

    /// Runs the hooks that have failed at an earlier sign-out, each once for all that it has missed.
    pub(crate) fn repeat_sign_out(&mut self, who: Entity) {
        if Owed::of(&self.raw, Some(who)).is_some() {
            let hooks = self.change_owed(Some(who), |owed| std::mem::take(&mut owed.left));
            hooks.into_iter().for_each(|hook| self.run_left(who, hook));
        }
    }

    fn run_left(&mut self, who: Entity, hook: HookName) {
        let Some(parts) = hook.find(&self.rules.app.hooks.left) else { return };
        let (name, result) = self.run_hook(Some(who), parts, |ctx, part| (part.run)(ctx, who));
        let Err(error) = result else { return };
        // The character is about to leave, so only the region can show the failure.
        self.list_failure(name, None, &error);
        if error.leaves_work_owed() && !matches!(error, Error::NoEntity(_)) {
            self.change_owed(Some(who), |owed| {
                owed.left.retain(|other| *other != hook);
                owed.left.push(hook);
            });
        }
    }
}
