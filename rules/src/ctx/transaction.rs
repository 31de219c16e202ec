//! Transactions: a handler takes effect completely or not at all.
//!
//! A handler changes components in place, so limits are checked and clients' views are updated when it commits.

use std::any::TypeId;
use std::panic::{AssertUnwindSafe, catch_unwind};

use marchland_region_core::Measured;

use super::Ctx;
use crate::data::Stored;
use crate::effort::CHECKED_BYTES_PER_STEP;
use crate::limits::{ENTITY_MAX_BYTES, RESOURCE_MAX_BYTES};
use crate::wire::split_stored;
use crate::{Change, Component, Entity, Error, Message, Result, SeenBy, Wall, WallHeight};

/// A write that needs work at the commit. Most components need none.
pub(super) struct Touch {
    /// Entity 0 stands for a resource.
    pub(super) entity: Entity,
    pub(super) slot: u32,
    pub(super) code: u32,
    pub(super) seen_by: SeenBy,
    /// For a character's visible component, the hash of its encoding before the write.
    pub(super) before: Option<u64>,
    pub(super) settle: Option<Settle>,
}

/// Rounds the value with this code, and checks its size.
pub(crate) type Settle = fn(&mut Ctx<'_>, Entity, u32) -> Result;

#[inline]
pub(crate) fn settle_of<C: Component>() -> Option<Settle> {
    if [TypeId::of::<Wall>(), TypeId::of::<WallHeight>()].contains(&TypeId::of::<C>()) {
        return Some(|ctx, entity, _| Wall::settle(ctx, entity));
    }
    (!C::FIXED_SIZE || C::LOSSY).then_some(|ctx, entity, _| ctx.settle_component::<C>(entity))
}

pub(crate) fn settle_resource_of<R: Message>() -> Option<Settle> {
    (!R::FIXED_SIZE || R::LOSSY).then_some(|ctx, _, _| settle_resource::<R>(ctx))
}

pub(crate) fn settle_encoded(ctx: &mut Ctx<'_>, entity: Entity, code: u32) -> Result {
    check_entity_size(ctx, entity, ctx.rules.app.components[&code].ty.name)
}

pub(crate) fn settle_encoded_resource(ctx: &mut Ctx<'_>, _: Entity, code: u32) -> Result {
    let size = ctx.raw.encoded_resource(code).map_or(0, |stored| split_stored(&stored).1.len());
    check_resource_size(ctx, size, code, ctx.rules.app.resources[&code].ty.name)
}

fn check_entity_size(ctx: &Ctx<'_>, entity: Entity, written: &str) -> Result {
    let Some(slot) = ctx.raw.slot_of(entity) else { return Ok(()) };
    let what = || format!("after writing {written}, the bytes of all components of entity {entity}");
    let size = ctx.raw.components_len(slot) - ctx.backlog_len(entity);
    ctx.effort.add(size / CHECKED_BYTES_PER_STEP);
    ctx.unless_shrunk(Measured::Slot(slot), Error::check_limit(size, ENTITY_MAX_BYTES, what))
}

fn settle_resource<M: Message>(ctx: &mut Ctx<'_>) -> Result {
    if M::LOSSY
        && let Some(value) = ctx.raw.resource_mut(|| Stored(M::zero()))
    {
        *value = value.clone();
    }
    let size = ctx.raw.resource::<Stored<M>>().map_or(0, |value| value.0.encode().len());
    check_resource_size(ctx, size, M::CODE, M::NAME)
}

fn check_resource_size(ctx: &Ctx<'_>, size: usize, code: u32, name: &str) -> Result {
    let checked = Error::check_limit(size, RESOURCE_MAX_BYTES, || format!("the bytes of resource {name}"));
    ctx.unless_shrunk(Measured::Resource(code), checked)
}

impl Ctx<'_> {
    /// Rounds a component that was written, and checks the size of its entity.
    pub(crate) fn settle_component<M: Message>(&mut self, entity: Entity) -> Result {
        if M::LOSSY
            && let Some(value) = self.raw.get_mut::<Stored<M>>(entity)
        {
            *value = value.clone();
        }
        check_entity_size(self, entity, M::NAME)
    }

    /// A migration can take a value over its limit. If every write then failed, no rule could bring it back.
    fn unless_shrunk(&self, measured: Measured, checked: Result) -> Result {
        let may_stay = checked.is_err()
            && self.in_force(Change::Shrinking)
            && !self.raw.has_grown_since(self.writes_before, measured);
        if may_stay { Ok(()) } else { checked }
    }

    /// Runs `work` as a nested transaction. If it fails, only its own writes are undone.
    #[inline]
    pub fn attempt<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let (savepoint, touched, unsent, outbox) =
            (self.raw.savepoint(), self.touched.len(), self.unsent.len(), self.outbox.len());
        let (untold, refunds, moves) = (self.untold.len(), self.refunds.len(), self.moves.savepoint());
        let outer_search = self.failed_search.take();
        let outer_writes = std::mem::replace(&mut self.writes_before, self.raw.write_count());
        let edits = self.begin_edits();
        let mut result = self.run_edits(edits, work);
        if let Some(error) = self.failed_search.replace(outer_search) {
            result = Err(*error);
        }
        if let Err(error) = self.end_edits(edits, result.is_ok()) {
            result = Err(error);
        }
        if self.touched.len() > touched && result.is_ok() {
            result = self.commit(touched).and(result);
        }
        self.writes_before = outer_writes;
        if result.is_err() {
            self.raw.roll_back_to(savepoint);
            self.touched.truncate(touched);
            self.unsent.truncate(unsent);
            self.outbox.truncate(outbox);
            self.untold.truncate(untold);
            self.refunds.truncate(refunds);
            self.moves.roll_back_to(moves);
            self.discard_edits(edits);
            self.removals += 1;
        }
        result
    }

    /// [`Ctx::attempt`] on behalf of an entity.
    #[inline]
    pub(crate) fn attempt_as<T>(
        &mut self,
        subject: Option<Entity>,
        work: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let outer = (std::mem::replace(&mut self.subject, subject), self.speaker.take());
        let began_at = self.began_at.take();
        let result = self.attempt(work);
        (self.subject, self.speaker) = outer;
        self.began_at = began_at;
        result
    }

    /// [`Ctx::attempt_as`], where a panic fails only `work`.
    pub(crate) fn attempt_guarded<T>(
        &mut self,
        subject: impl Into<Option<Entity>>,
        work: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        if self.is_skipping {
            return Err(Error::Skipped);
        }
        let guarded = |ctx: &mut Self| catch_unwind(AssertUnwindSafe(|| work(ctx))).unwrap_or(Err(Error::Panicked));
        self.attempt_as(subject.into(), guarded)
    }

    /// Counts the time of `work` for a handler, unless it runs within another one.
    #[inline]
    pub(crate) fn timed<T>(&mut self, name: &'static str, work: impl FnOnce(&mut Self) -> T) -> T {
        let timing = self.raw.begin_timing();
        let result = work(self);
        self.raw.end_timing(name, timing);
        result
    }

    /// Runs a handler that has no caller, and logs its failure.
    #[inline]
    pub(crate) fn run_logged(
        &mut self,
        name: &'static str,
        subject: Option<Entity>,
        work: impl FnOnce(&mut Self) -> Result,
    ) {
        if let Err(error) = self.timed(name, |ctx| ctx.attempt_as(subject, work)) {
            self.log_failure(name, &error);
        }
    }

    pub(crate) fn log_failure(&self, name: &'static str, error: &Error) {
        self.rules.log.failure(name, error, self.now());
    }

    fn commit(&mut self, first: usize) -> Result {
        let mut touched = std::mem::take(&mut self.touched);
        // The sort is stable, so the first write of a component, which knows its earlier value, stays first.
        touched[first..].sort_by_key(|touch| (touch.entity, touch.code));
        let result = touched[first..].chunk_by(|a, b| a.entity == b.entity).try_for_each(|touches| {
            for writes in touches.chunk_by(|a, b| a.code == b.code) {
                if let Some(settle) = writes.iter().find_map(|write| write.settle) {
                    settle(self, writes[0].entity, writes[0].code)?;
                }
                self.note_for_owner(&writes[0])?;
            }
            let is_public = touches.iter().any(|touch| touch.seen_by == SeenBy::Everyone);
            if is_public { self.update_look(touches[0].entity) } else { Ok(()) }
        });
        touched.truncate(first);
        self.touched = touched;
        result
    }

    /// Delivers the messages that committed handlers sent within this region, and sends owners their changes.
    pub(crate) fn finish(mut self) {
        self.deliver_all();
        while self.raw.has_goods_changes() {
            self.record_engine_changes();
            self.deliver_all();
        }
        self.finish_edits();
        self.hand_over_resources();
        self.store_lines();
        self.store_kept();
        self.store_untold();
        self.send_to_owners();
    }
}
