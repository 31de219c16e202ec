//! Characters enter and leave rooms that they share. They bring their state along, and every room starts empty.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use marchland_server::drill::session::STEP;
use serde::{Deserialize, Serialize};

use super::client::each;
use super::{Checked, Client, Ops, Workload, counter, describe};

const ENTRIES_PER_ROOM: u64 = 3;

pub const WORKLOAD: Workload = Workload {
    name: "instances",
    purpose: "characters enter the right instance with their state, and nothing is left of the previous one",
    rules: |app| {
        app.template(Template::<Room>::new("room").closes_when_empty(Duration::from_secs(1)));
        app.every_character::<Knocks>().resource::<Echoes>().route("room.leave", |ctx, who, _: ()| ctx.lead_out(who));
        app.route("room.enter", |ctx, who, Door { id }: Door| Ok(instances::lead([ctx.character(who)?.id], id, Room)));
        app.route("room.knock_inside", |ctx, who, _: ()| knock(ctx, who, true));
        app.route("room.knock_outside", |ctx, who, _: ()| knock(ctx, who, false));
    },
    play: |clients| Box::pin(each(clients, play)),
    check,
    required: &["room.enter", "room.knock_inside", "room.leave", "room.knock_outside"],
};

#[derive(Message)]
struct Room;

#[derive(Message, Serialize, Deserialize)]
struct Door {
    id: String,
}

#[derive(Component, Default)]
struct Knocks {
    count: u64,
}

/// The knocks of all characters in one room.
#[derive(Resource, Default)]
struct Echoes {
    count: u64,
}

/// Outside, it has only `knocks`.
#[derive(Message, Default, Serialize, Deserialize)]
struct Knocked {
    knocks: u64,
    id: String,
    serial: u64,
    echoes: u64,
}

fn knock(ctx: &mut Ctx, who: Entity, is_inside: bool) -> Result<Knocked> {
    (ctx.instance().is_some() == is_inside).or_refuse("the character is on the other side of the door")?;
    ctx.get_mut::<Knocks>(who)?.count += 1;
    let mut reply = Knocked { knocks: ctx.get::<Knocks>(who)?.count, ..Knocked::default() };
    if let Some(room) = ctx.instance().cloned() {
        ctx.resource_mut::<Echoes>()?.count += 1;
        (reply.id, reply.serial, reply.echoes) = (room.id, room.serial, ctx.resource::<Echoes>()?.count);
    }
    Ok(reply)
}

async fn play(client: &mut Client) {
    while client.continues().await {
        let is_inside = client.session.view().is_some_and(|view| view.instance().is_some());
        if client.chance(60) {
            client.take_a_break().await;
        } else if !client.chance(6) {
            client.call::<Knocked>(if is_inside { "room.knock_inside" } else { "room.knock_outside" }, ()).await;
        } else if is_inside {
            client.call::<()>("room.leave", ()).await;
        } else {
            let id = format!("room-{}", client.ticket() / ENTRIES_PER_ROOM);
            client.call::<()>("room.enter", Door { id }).await;
            client.session.idle(STEP).await;
        }
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let entries = ops.typed::<Door, ()>(&["room.enter"])?;
    let invited = entries.iter().filter(|it| it.op.outcome != Outcome::Fail).map(|it| (&it.op.client, &it.input.id));
    let (invited, knocks) =
        (BTreeSet::from_iter(invited), ops.typed::<(), Knocked>(&["room.knock_inside", "room.knock_outside"])?);
    let (mut anomalies, mut unknown) = (Vec::new(), Vec::new());
    let (mut characters, mut rooms) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, (&String, Vec<_>)>::new());
    for it in &knocks {
        unknown.extend((it.op.outcome == Outcome::Info).then_some(&it.op.client));
        let Some(Knocked { knocks, id, serial, echoes }) = &it.output else { continue };
        characters.entry(&it.op.client).or_default().push((*knocks, it.op));
        if *serial > 0 {
            let (known_id, counted) = rooms.entry(serial).or_insert((id, Vec::new()));
            counted.push((*echoes, it.op));
            if *known_id != id || !invited.contains(&(&it.op.client, id)) {
                anomalies.push((Kind::Invariant, format!("{} was in {id}, instance {serial}", describe(it.op))));
            }
        }
    }
    for (name, counted) in characters {
        let unknown = unknown.iter().filter(|client| **client == name).count();
        anomalies.extend(counter::check(&format!("the count of {name}"), counted, unknown));
    }
    for (serial, (id, counted)) in rooms {
        let unknown = unknown.iter().filter(|client| invited.contains(&(**client, id))).count();
        anomalies.extend(counter::check(&format!("the count of instance {serial}"), counted, unknown));
    }
    Ok(anomalies)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn a_character_keeps_its_state_and_finds_its_own_empty_room() {
        let history = |knocks: u64, id: &str, echoes: u64| {
            let outside = json!({ "knocks": 1, "id": "", "serial": 0, "echoes": 0 });
            let inside = json!({ "knocks": knocks, "id": id, "serial": 4, "echoes": echoes });
            let enter = op("a", "room.enter", 3, json!({ "id": "ours" }), json!(null));
            let knock = |name, start, output| op("a", name, start, json!(null), output);
            kinds(check, &[knock("room.knock_outside", 0, outside), enter, knock("room.knock_inside", 6, inside)])
        };
        assert_eq!(history(2, "ours", 1), []);
        assert_eq!(history(1, "ours", 1), [Kind::Lost]);
        assert_eq!(history(2, "theirs", 1), [Kind::Invariant]);
        assert_eq!(history(2, "ours", 5), [Kind::Duplicated]);
    }
}
