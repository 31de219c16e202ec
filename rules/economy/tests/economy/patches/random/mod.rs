//! Random patches, one region at a time, while players trade, cross borders and are offline.
//!
//! A refused patch must change nothing. After any other, the world must agree with its new content.

mod design;

use design::{Design, Mud, PLUGINS, START, Thing};
use marchland::{Pcg, Wall};
use marchland_economy::mail::{MailBrowse, MailPage, MailSend};
use marchland_economy::market::MarketBuy;
use marchland_economy::trade::{TradeOpen, Trading};

use super::*;

const NAMES: [&str; 4] = ["Ada", "Bob", "Cid", "Dee"];
const SECOND: Duration = Duration::from_secs(1);

fn pick<'a, T>(random: &mut Pcg, all: &'a [T]) -> &'a T {
    &all[random.below(all.len() as u32) as usize]
}

struct Players {
    random: Pcg,
    online: BTreeMap<&'static str, Entity>,
    /// By the id that was asked for.
    minted: Vec<Lot>,
}

impl Players {
    fn any(&mut self) -> Entity {
        **pick(&mut self.random, &Vec::from_iter(self.online.values()))
    }

    fn lot(&mut self, design: &Design) -> Lot {
        let row = pick(&mut self.random, &design.assets);
        Lot::new(*pick(&mut self.random, &row.ids), 1 + u64::from(self.random.below(2)))
    }

    /// What a client can do, also in the middle of an upgrade.
    fn act(&mut self, world: &mut TestWorld, design: &Design) -> Option<()> {
        let [who, partner] = [(); 2].map(|()| self.any());
        let lot = self.lot(design);
        let price = self.random.below(3).into();
        let plugin = self.random.below(4) as usize;
        let is_active = plugin < PLUGINS.len() && !design.is_retired[plugin];
        let name = if is_active { Some(PLUGINS[plugin]) } else { None };
        match (name, self.random.below(2)) {
            (Some("mail"), 0) => {
                let to = pick(&mut self.random, &NAMES).to_string();
                world.begin(who, "mail.send", MailSend { to, text: String::new(), lots: vec![lot], price });
            }
            (Some("mail"), _) => {
                let it = world.call::<MailPage>(who, "mail.list", MailBrowse::default()).ok()?.letters.pop()?;
                world.begin(who, "mail.take", MailTake { id: it.id, lots: it.lots, price: it.price });
            }
            (Some("market"), 0) => _ = world.begin(who, "market.sell", MarketSell { lot, price }),
            (Some("market"), _) => {
                let search = MarketSearch { asset: lot.asset, ..MarketSearch::default() };
                let listing = world.call::<MarketPage>(who, "market.search", search).ok()?.listings.pop()?.id;
                world.begin(who, "market.buy", MarketBuy { listing, count: 1 });
            }
            (Some(_), _) if !world.has::<Trading>(who) => {
                world.act(who, "trade.open", TradeOpen { partner }).ok()?;
                world.begin(partner, "trade.open", TradeOpen { partner: who });
            }
            (Some(_), 0) => _ = world.begin(who, "trade.offer", Goods::from(lot)),
            (Some(_), _) => _ = world.begin(who, "trade.confirm", trade::seen(world, who)),
            (None, _) => {
                world.region_of(who)?;
                world.walk_for(who, Vec2::X * (20.0 - world.position(who).x).signum(), SECOND);
            }
        }
        Some(())
    }

    fn mint(&mut self, world: &mut TestWorld, to: Entity, lot: Lot) {
        let goods = Goods::from(lot.clone());
        self.minted.extend(world.run(to, move |ctx| ctx.mint(to, &goods, "test")).map(|()| lot));
    }

    fn play(&mut self, world: &mut TestWorld, design: &Design) {
        let who = self.any();
        match self.random.below(12) {
            0 if self.online.len() > 2 => {
                world.advance(SECOND / 2);
                world.leave(who);
                self.online.retain(|_, it| *it != who);
            }
            1 => {
                let map = pick(&mut self.random, &design.maps).name;
                _ = world.run(who, move |ctx| ctx.travel(who, map, None));
            }
            2 | 3 => {
                let to = START + Vec2::from([(); 2].map(|()| self.random.below(40) as f32 - 19.5));
                _ = world.run(who, move |ctx| ctx.teleport(who, to));
            }
            4 | 5 => {
                let to = *pick(&mut self.random, &[world.all::<Thing>(), vec![who; 4]].concat());
                let lot = self.lot(design);
                self.mint(world, to, lot);
            }
            _ => _ = self.act(world, design),
        }
    }

    fn check(&mut self, world: &mut TestWorld, design: &Design) {
        // The others stay away for several patches.
        let name = *pick(&mut self.random, &NAMES);
        self.online.entry(name).or_insert_with(|| world.join(name));
        world.advance(2 * SECOND);
        for (name, &who) in &self.online {
            let map = world.map_of(who);
            let map = design.maps.iter().find(|it| it.name == map).expect("a character is on a map that is gone");
            let at = world.position(who);
            assert!(map.is_walkable(at), "{name} is at {at} on {map:?}");
            assert_eq!(world.get::<Mud>(who).depth, map.mud_at(at), "{name} is at {at} on {map:?}");
        }
        world.check_invariants().unwrap();
        assert_eq!(world.kept(), []);
        let mut expected = BTreeMap::<_, u64>::new();
        for lot in &self.minted {
            let row = design.assets.iter().find(|row| row.ids.contains(&&*lot.asset)).expect("goods have no asset");
            *expected.entry(row.ids.last().unwrap()).or_default() += lot.count;
        }
        for (id, count) in expected {
            let supply = world.supply(id);
            assert_eq!(
                (supply.minted["test"], supply.burned.len(), supply.surplus()),
                (count.into(), 0, 0),
                "{supply:?}"
            );
        }
        assert_eq!(things(world, design), things(&mut TestWorld::with_grid(design.game(), 2, 1), design));
    }
}

/// Visits every map, and describes the entities of all objects.
fn things(world: &mut TestWorld, design: &Design) -> Vec<String> {
    let scout = world.join("Scout");
    for name in design.maps.iter().rev().map(|map| map.name) {
        world.run(scout, move |ctx| ctx.travel(scout, name, None)).unwrap();
        assert_eq!(world.map_of(scout), name);
    }
    world.leave(scout);
    let maps = BTreeMap::from_iter(world.instances().into_iter().map(|it| (Some(it.region), it.template)));
    let describe = |it| {
        let wall = world.has::<Wall>(it).then(|| world.get::<Wall>(it));
        format!("{:?} {} {} {wall:?}", maps.get(&world.region_of(it)), world.get::<Thing>(it).label, world.position(it))
    };
    let mut all = Vec::from_iter(world.all::<Thing>().into_iter().map(describe));
    all.sort();
    all
}

/// Returns the number of patches that were refused.
fn run(seed: u64, patches: usize) -> usize {
    let mut design = Design::new();
    let mut world = TestWorld::with_grid(design.game(), 2, 1);
    let online = NAMES.map(|name| (name, world.join(name)));
    let mut players = Players { random: Pcg::new(seed, 0), online: online.into(), minted: Vec::new() };
    for (_, who) in online {
        [Lot::new("gold", 100), wood(20), Lot::new("sword", 3)]
            .into_iter()
            .for_each(|it| players.mint(&mut world, who, it));
    }
    let mut refused = 0;
    for number in 0..patches {
        (0..30).for_each(|_| players.play(&mut world, &design));
        let mut next = design.clone();
        (0..4).for_each(|_| next.edit(&mut players.random));
        println!(
            "seed {seed}, patch {number}: {}",
            world.preview(next.game()).map_or_else(|it| it.to_string(), |it| it.to_string())
        );
        let mut order = Vec::from_iter(world.instances().iter().map(|it| it.region).filter(|it| *it > 0).chain([1, 2]));
        order.sort_by_cached_key(|_| players.random.below(100));
        let before = world.state_hash();
        match world.upgrade_in_steps(next.game(), &order, |world| (0..3).for_each(|_| _ = players.act(world, &next))) {
            Ok(()) => design = next,
            Err(error) => {
                assert_eq!(world.state_hash(), before, "{error}");
                refused += 1;
            }
        }
        players.check(&mut world, &design);
    }
    refused
}

#[test]
#[ignore = "slow"]
fn a_patch_is_refused_or_leaves_a_world_that_matches_its_content() {
    const PATCHES: usize = 12;
    let seeds = std::env::var("MARCHLAND_TEST_SEEDS").map_or(1, |seeds| seeds.parse().unwrap());
    let refused: usize = (0..seeds).map(|seed| run(seed as u64, PATCHES)).sum();
    println!("{refused} of {} patches were refused", seeds * PATCHES);
    assert!((1..seeds * PATCHES / 2).contains(&refused));
}
