//! Admin commands: `marchland admin call gold.grant '{"gold": 5}' --character Ada`, and `gold.count`.

use marchland::prelude::*;

use crate::Hero;

#[derive(Message)]
struct Gold {
    gold: u64,
}

pub fn plugin(app: &mut App) {
    app.character_command("gold.grant", grant).command("gold.count", count);
}

fn grant(ctx: &mut Ctx, who: Entity, Gold { gold }: Gold) -> Result<Gold> {
    info!(account = ctx.account(who)?, gold, "granting gold");
    ctx.mint(who, ("gold", gold), "operator")?;
    Ok(Gold { gold: ctx.balance(who, "gold")? })
}

/// The gold of the players in one region.
fn count(ctx: &mut Ctx, _: ()) -> Result<Gold> {
    let balances = ctx.iter::<Hero>().map(|(who, _)| ctx.balance(who, "gold"));
    Ok(Gold { gold: balances.sum::<Result<u64>>()? })
}

#[test]
fn an_operator_grants_gold() {
    use marchland::json;
    let mut world = TestWorld::with_grid(crate::game, 2, 1);
    world.join("Ada");
    assert_eq!(world.character_command("gold.grant", "Ada", json!({ "gold": 5 })), Ok(json!({ "gold": 5 })));
    assert_eq!(world.command("gold.count", json!({})), Ok(vec![json!({ "gold": 5 }), json!({ "gold": 0 })]));
}
