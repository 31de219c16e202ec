//! Bots, invariants and stored characters: the parts that read a world from outside its regions.

use std::collections::BTreeSet;

use marchland::drill::{Bot, Snapshot};
use marchland::goods::Goods;
use marchland::{Entity, Error, SavedCharacter, Vec2, Vec3, code_of};
use marchland_gdscript::Value;

use super::convert::{Lambda, MessageClass, NULL, Name, Pairs, Sent, Stored, Text};
use super::cost::STRING_STEPS;
use super::{Answer, Function};
use crate::families::{Family, codes};
use crate::handler::{Handler, signatures, with_details};
use crate::run::{Env, Outcome, Scope, misuse};

signatures! {
    Turn: "func(bot: Bot, memory: ?)";
    Invariant: "func(world: Snapshot)";
}

impl<'s, 'w> Env<'_, 's, 'w> {
    pub(super) fn bot(&mut self) -> Outcome<&mut Bot<'w>> {
        if let Scope::Bot(bot) = &mut self.host.scope { Ok(bot) } else { misuse("this is not the turn of a bot") }
    }

    pub(super) fn snapshot(&self) -> Outcome<&'s Snapshot<'w>> {
        if let Scope::Snapshot(snapshot) = self.host.scope { Ok(snapshot) } else { misuse("this is not an invariant") }
    }

    fn saved(&self) -> Outcome<&'s SavedCharacter<'w>> {
        if let Scope::Saved(saved) = self.host.scope { Ok(saved) } else { misuse("this is not a summary") }
    }
}

/// `memory` is the stored form of the bot's second parameter.
fn take_turn(turn: &Handler, e: &mut Env<'_, '_, '_>, memory: &mut Vec<u8>) -> Outcome<()> {
    let Some(class) = turn.classes.first() else { return turn.call_in(e, ()).map(drop) };
    let object = e.decode(&class.layout, memory)?;
    turn.call_in(e, (object,))?;
    *memory = e.encode(&class.layout, object)?;
    Ok(())
}

fn all<B>(class: &MessageClass, stored: impl IntoIterator<Item = B>) -> Vec<Stored<B>> {
    stored.into_iter().map(|it| Stored(class.clone(), it)).collect()
}

fn keyed<K, B>(class: &MessageClass, stored: Vec<(K, B)>) -> Pairs<K, Stored<B>> {
    Pairs(stored.into_iter().map(|(key, it)| (key, Stored(class.clone(), it))).collect())
}

pub(super) const APP: &[Function] = functions! {
    /// Adds a kind of bot for `marchland drill` and `marchland bots`. The optional `memory` is kept between turns.
    fn bot(e, turn: Turn) {
        let first = turn.0.classes.first().map(|class| e.default_of(class)).transpose()?;
        let mut memory = first.unwrap_or_default().to_vec();
        e.add(turn.0, |app, turn| app.bot(move |bot| {
            // A drill reports a bot's panic as its failure.
            let result = turn.run(Scope::Bot(bot), |e| take_turn(&turn, e, &mut memory));
            result.unwrap_or_else(|error| panic!("{} has failed: {}", turn.name, with_details(&error)));
        }))?;
    }
    /// Adds a condition that the whole world must meet whenever its players are at rest. The check refuses otherwise.
    fn invariant(e, name: Name, check: Invariant) {
        e.add(check.0, |app, check| app.invariant(name, move |world| {
            check.call(Scope::Snapshot(world), ()).map_err(|error| Error::Refused(with_details(&error).into()))
        }))?;
    }
};

pub(super) const BOT: &[Function] = functions! {
    /// Its character's name.
    fn name(e) -> String { e.bot()?.name().to_owned() }
    /// Its character's entity.
    fn entity(e) -> Entity { e.bot()?.entity() }
    /// The names of the other entities in view, by their entities.
    fn names(e) -> Pairs<Entity, String> { Pairs(e.bot()?.names().map(|(it, name)| (it, name.to_owned())).collect()) }
    /// Where its character is.
    fn position(e) -> Vec2 { e.bot()?.position() }
    /// The same with the height.
    fn position_3d(e) -> Vec3 { e.bot()?.position_3d() }
    /// The `Vector2` of another entity, or null if that is not in view.
    fn position_of(e, other: Entity) -> Option<Vec2> { e.bot()?.position_of(other) }
    /// The template of the instance that it is in. It is empty in the world.
    fn instance(e) -> String { e.bot()?.instance().unwrap_or_default().to_owned() }
    /// A component of its character, or null if its client does not see one.
    fn component(e, r#type: Family) -> Option<Sent> {
        let bot = e.bot()?;
        r#type.find(|code| bot.get_encoded(code).cloned()).map(|(class, plain)| Sent(class, plain))
    }
    /// The nearest entity in view whose component passes a test, or null. See `Ctx.nearest_where`.
    fn nearest_where(e, test: Lambda) -> Option<Entity> {
        let family = e.tested_family(test.0)?;
        let mut found = None;
        for (entity, member, plain) in e.bot()?.seen_with(&codes(family.members())) {
            let component = Sent(family.members()[member].clone(), plain).give(e)?;
            if e.passes(test.0, component)? {
                found = Some(entity);
                break;
            }
        }
        found
    }
    /// The events of a class since its last turn.
    fn events(e, r#type: MessageClass) -> Vec<Sent> {
        e.bot()?.encoded_events(r#type.ty.code).into_iter().map(|plain| Sent(r#type.clone(), plain)).collect()
    }
    /// Calls a route. The request is an object, or a dictionary with the handler's parameters.
    fn act(e, route: Text, request: Value = NULL) {
        let [ty, _] = e.route_types(&route)?;
        let plain = e.write_request(&ty, request)?;
        e.bot()?.call_encoded(code_of(&route), &plain);
    }
    /// The replies to its calls of a route since its last turn.
    fn replies(e, route: Text) -> Vec<Value> {
        let [_, ty] = e.route_types(&route)?;
        let replies = e.bot()?.encoded_replies(code_of(&route)).into_iter().flatten();
        replies.map(|plain| e.read_reply(&ty, &plain)).collect::<Outcome<_>>()?
    }
    /// The reasons for which its calls of a route were refused since its last turn.
    fn refusals(e, route: Text) -> Vec<String> {
        e.bot()?.encoded_replies(code_of(&route)).into_iter().filter_map(Result::err).collect()
    }
    /// Calls any route with a random request.
    fn call_randomly(e) { e.bot()?.call_randomly(); }
    /// Walks straight towards a place, and takes a random detour at a wall.
    fn walk_to(e, target: Vec2) { e.bot()?.walk_to(target); }
    /// Walks on, and turns about every two seconds.
    fn wander(e) { e.bot()?.wander(); }
    /// Jumps, if it stands in a 3D level.
    fn jump(e) { e.bot()?.jump(); }
    /// Stops walking.
    fn stop(e) { e.bot()?.stop(); }
};

pub(super) const SNAPSHOT: &[Function] = functions! {
    /// The component of each entity that has this class or a subclass, by entity. It includes offline characters.
    fn all(e, r#type: Family) -> Pairs<Entity, Stored> {
        let mut all = Vec::new();
        for class in r#type.members() {
            all.extend(keyed(class, e.snapshot()?.encoded_components(class.ty.code)).0);
        }
        let mut listed = BTreeSet::new();
        all.retain(|(entity, _)| listed.insert(*entity));
        Pairs(all)
    }
    /// The resource of each region that has changed it.
    fn resources(e, r#type: MessageClass) -> Vec<Stored> {
        all(&r#type, e.snapshot()?.encoded_resources(r#type.ty.code, r#type.ty.name))
    }
    /// The `Goods` of each entity that has any.
    fn goods(e) -> Pairs<Entity, Goods> { Pairs(e.snapshot()?.goods().collect()) }
    /// The states of a service that are not the default, by their keys.
    fn states(e, r#type: MessageClass) -> Pairs<String, Stored> {
        keyed(&r#type, e.snapshot()?.encoded_states(r#type.ty.code))
    }
    /// All rows of a class, of all keys.
    fn rows(e, r#type: MessageClass) -> Vec<Stored> {
        all(&r#type, e.snapshot()?.encoded_rows(r#type.ty.code).into_iter().map(|(_, row)| row))
    }
    /// The messages and timers of a class that are on their way.
    fn waiting(e, r#type: MessageClass) -> Vec<Stored> {
        all(&r#type, e.snapshot()?.encoded_messages(r#type.ty.code, false))
    }
    /// The messages of a class that were neither handled nor returned.
    fn kept(e, r#type: MessageClass) -> Vec<Stored> {
        all(&r#type, e.snapshot()?.encoded_messages(r#type.ty.code, true))
    }
};

pub(super) const SAVED: &[Function] = functions! {
    /// A copy of one of its components, or null.
    fn component(e, r#type: Family) -> Option<Stored> {
        let saved = e.saved()?;
        r#type.find(|code| saved.get_encoded(code).cloned()).map(|(class, stored)| Stored(class, stored))
    }
    /// Where it is, or where it left the world.
    fn position(e) -> Vec2 { e.saved()?.position() }
    /// The same with the height.
    fn position_3d(e) -> Vec3 { e.saved()?.position_3d() }
    /// Its goods.
    fn goods(e) -> Goods {
        let goods = e.saved()?.goods();
        e.charge(2 * STRING_STEPS * goods.lots.len())?;
        goods
    }
};
