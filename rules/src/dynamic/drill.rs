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

    /// The entities in view that have some of these components, nearest first. Each is listed for each of its
    /// components, with the index of that in `codes`.
    #[must_use]
    pub fn seen_with(&self, codes: &[u32]) -> Vec<(Entity, usize, Bytes)> {
        let distance = |at: [f32; 2]| self.position().distance(at.into());
        let mut others = Vec::from_iter(&self.turn.others);
        others.sort_by(|a, b| distance(a.position).total_cmp(&distance(b.position)));
        let mut seen = Vec::new();
        for other in others {
            let mut components = BTreeMap::new();
            if apply_components(&mut components, &other.look).is_ok() {
                let found = codes.iter().map(|code| components.remove(code)).enumerate();
                seen.extend(found.filter_map(|(at, component)| Some((other.entity, at, component?))));
            }
        }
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
