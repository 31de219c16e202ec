//! What a bot sees and does. Values are plain protobuf, and are selected by the codes of their types or routes.

use std::collections::BTreeMap;

use crate::ctx::replicate::apply_components;
use crate::drill::Bot;
use crate::schema::sent::unmarked;
use crate::{Bytes, Entity, Result, Rules, Vec2};

#[doc(hidden)]
impl<'a> Bot<'a> {
    #[must_use]
    pub fn rules(&self) -> &'a Rules {
        self.rules
    }

    #[must_use]
    pub fn get_encoded(&self, code: u32) -> Option<&Bytes> {
        self.memory.own.get(&code)
    }

    /// The entities in view that have a component, nearest first.
    #[must_use]
    pub fn seen_with(&self, code: u32) -> Vec<(Entity, Vec2, Bytes)> {
        let mut seen = Vec::from_iter(self.turn.others.iter().filter_map(|other| {
            let mut components = BTreeMap::new();
            apply_components(&mut components, &other.look).ok()?;
            Some((other.entity, Vec2::from(other.position), components.remove(&code)?))
        }));
        seen.sort_by(|a, b| a.1.distance(self.position()).total_cmp(&b.1.distance(self.position())));
        seen
    }

    #[must_use]
    pub fn position_of(&self, other: Entity) -> Option<Vec2> {
        self.turn.others.iter().find(|it| it.entity == other).map(|it| it.position.into())
    }

    #[must_use]
    pub fn encoded_events(&self, code: u32) -> Vec<Bytes> {
        let events = self.turn.events.iter().map(|(sent, body)| unmarked(*sent, body));
        events.filter(|(own, _)| *own == code).map(|(_, body)| body).collect()
    }

    #[must_use]
    pub fn encoded_replies(&self, code: u32) -> Vec<Result<Bytes, String>> {
        self.turn.replies.iter().filter(|(own, _)| *own == code).map(|(_, reply)| reply.clone()).collect()
    }

    pub fn call_encoded(&mut self, code: u32, request: &[u8]) {
        self.turn.actions.push((code, self.rules.with_shape(code, request)));
    }
}
