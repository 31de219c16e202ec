//! The demo with loot, furnished homes and short retentions, for the scripts in `ageing/`.

use frontier::{Features, Frontier, open_parameters};
use marchland::goods::{Goods, LineClass};
use marchland::prelude::*;

#[derive(Message)]
struct Loot {
    items: u32,
}

#[derive(Message)]
struct Home {
    number: u32,
}

#[derive(Component, Default)]
struct Cupboard {
    patches: u32,
}

#[derive(Message)]
struct Looted;

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

pub fn app() -> App {
    let mut app =
        Features::default().app(Frontier::new().expect("its content is built in"), open_parameters(128.0, 24));
    app.version(100 + variable("AGEING_PATCH").unwrap_or(0)).export::<Looted>().keep_events(1000);
    if let Some(lines) = variable("AGEING_LINES") {
        app.keep_ledger(lines);
    }
    // A stored world must keep its lines.
    let age = Duration::from_secs(variable("AGEING_SECONDS").unwrap_or(u64::MAX));
    for class in [LineClass::Routine, LineClass::Purchase, LineClass::Trade, LineClass::Grant, LineClass::Delivery] {
        app.keep_ledger_for(class, age);
    }
    let leak_bytes = variable("AGEING_LEAK_BYTES").unwrap_or(0) as usize;
    app.route("loot", move |ctx, who, Loot { items }| {
        std::hint::black_box(vec![1_u8; leak_bytes].leak());
        ctx.mint(who, Goods::of("hat", items.into()), "loot")?;
        ctx.burn(who, Goods::of("hat", items.into()), "salvaged")
    });
    app.route("boast", |ctx, _, (): ()| ctx.emit(Looted));
    let home = Template::new("home").open_ground(12.0).persistent().on_opened(|ctx, _: Home| {
        let cupboard = ctx.spawn(Vec2::ONE, Cupboard::default())?;
        ctx.mint(cupboard, Goods::of("coin", 7).and(("hat", 1)), "furniture")
    });
    app.template(home)
        .component::<Cupboard>()
        .instance_limits(variable("AGEING_INSTANCES").unwrap_or(4) as u32, u32::MAX);
    app.route("home.build", |_, _, home: Home| Ok(instances::spawn(home.number, home)));
    app.route("home.enter", |ctx, who, home: Home| Ok(instances::lead([ctx.character(who)?.id], home.number, home)));
    app.on_upgraded(|ctx| {
        ctx.all::<Cupboard>().into_iter().try_for_each(|cupboard| {
            let patches = ctx.get::<Cupboard>(cupboard)?.patches + 1;
            ctx.insert(cupboard, Cupboard { patches }).and_then(|()| ctx.set_property("patches", patches))
        })
    });
    app
}
