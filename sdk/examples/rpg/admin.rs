//! Admin commands: `marchland admin call purse.grant '{"gold": 5}' --character Ada`, and `purse.count`.

use marchland::prelude::*;

use crate::Purse;

#[derive(Message)]
struct Gold {
    gold: u32,
}

pub fn plugin(app: &mut App) {
    app.character_command("purse.grant", grant).command("purse.count", count);
}

fn grant(ctx: &mut Ctx, who: Entity, Gold { gold }: Gold) -> Result<Gold> {
    info!(account = ctx.account(who)?, gold, "granting gold");
    let purse = ctx.get_mut::<Purse>(who)?;
    purse.gold = purse.gold.checked_add(gold).or_refuse("the purse would overflow")?;
    Ok(Gold { gold: purse.gold })
}

/// The gold of the players in one region.
fn count(ctx: &mut Ctx, _: ()) -> Result<Gold> {
    Ok(Gold { gold: ctx.iter::<Purse>().fold(0, |sum, (_, purse)| purse.gold.saturating_add(sum)) })
}

#[test]
fn an_operator_grants_gold() {
    use marchland::json;
    let mut world = TestWorld::with_grid(crate::game, 2, 1);
    world.join("Ada");
    assert_eq!(world.character_command("purse.grant", "Ada", json!({ "gold": 5 })), Ok(json!({ "gold": 5 })));
    assert_eq!(world.command("purse.count", json!({})), Ok(vec![json!({ "gold": 5 }), json!({ "gold": 0 })]));
}
