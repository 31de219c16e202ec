//! Players' gold. It is a currency, so rules change it with `ctx.mint`, `ctx.burn` and `ctx.transfer`.

use marchland::prelude::*;

/// Shows a character's gold to its player, and to rules across a border.
#[derive(Component)]
#[component(seen_by = owner)]
pub struct Purse {
    gold: u32,
}

impl Purse {
    pub fn gold(&self) -> u32 {
        self.gold
    }
}

pub fn plugin(app: &mut App) {
    app.assets(content!("content/assets.csv")).component::<Purse>().on_goods_changed(show);
}

fn show(ctx: &mut Ctx, who: Entity) -> Result {
    ctx.insert(who, Purse { gold: ctx.balance(who, "gold")?.try_into().unwrap_or(u32::MAX) })
}
