//! Lets the demo's gatherer play in the simulation.

use frontier::action;
use frontier::gatherer::Gatherer;
use marchland_region_core::ItemId;
use rand::RngExt;
use simulation::studio::{Action, Code, Deeds, Moment, Move, Player, Reply};

#[derive(Default)]
pub(crate) struct Wanderer(Gatherer);

impl Player for Wanderer {
    fn act(&mut self, Moment { view, random, .. }: &mut Moment<'_>) -> Deeds {
        let others = view.others().map(|(_, other)| (other.kind, other.position()));
        let choice = self.0.choose([view.own().x, view.own().z], others, || random.random());
        let ([x, z], action) = (choice.heading, choice.action.map(|(code, body)| Action { code, body: body.into() }));
        Deeds { step: Move { x, z, yaw: 0 }, actions: action.into_iter().collect() }
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        let Some(code) = code else { return Ok(Vec::new()) };
        if reply.code != Code::Ok as u32 {
            return Ok(Vec::new());
        }
        let item = self.0.succeeded(code, &reply.body).map_err(|error| error.to_string())?;
        // Only a gathered item is new to the world.
        match item {
            Some(item) if code == action::GATHER => Ok(vec![ItemId(item)]),
            _ => Ok(Vec::new()),
        }
    }
}
