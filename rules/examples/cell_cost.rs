//! Compares the CPU time of a route that edits a cell with that of one that changes a component:
//!
//! ```sh
//! cargo run --release -p marchland-rules --example cell_cost
//! ```
//!
//! Each player calls a route in every tick. Both routes read a value that nearby players see, and write another one.
//! The time of the same ticks without calls is subtracted.

#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

extern crate marchland_rules as marchland;

use std::sync::Arc;
use std::time::Instant;

use marchland::engine::testing::Script;
use marchland::engine::{Effects, LogIndex, Region};
use marchland::prelude::*;
use marchland::{Rules, code_of};
use marchland_proto::storage::ChannelAck;

const SIDE: u32 = 256;
/// The players enter and explore in these, which are not timed.
const FIRST_TICKS: usize = 40;
const TICKS: usize = 200;
const ROUNDS: usize = 9;

#[derive(Message, Default)]
struct Ground {
    kind: u32,
}

#[derive(Component, Default)]
#[component(seen_by = everyone)]
struct Banner {
    kind: u32,
}

fn place(player: u64) -> IVec2 {
    IVec2::new((player * 37 % 240) as i32, (player * 101 % 233) as i32) + 4
}

fn game() -> Rules {
    let mut app = App::new("bench");
    app.open_ground(SIDE as f32).every_character::<Banner>();
    app.layer::<Ground>("ground").blocks(|ground| ground.kind == 9).generate(|chunk| {
        let mut random = chunk.random();
        chunk.cells().iter().try_for_each(|cell| chunk.set_cell(cell, Ground { kind: random.below(4) }))
    });
    app.on_character_created(|ctx, who| ctx.teleport(who, place(ctx.character(who)?.id.0).as_vec2()));
    app.route("cell", |ctx, _, cell: IVec2| {
        let Ground { kind } = ctx.cell("ground", cell)?;
        ctx.set_cell("ground", cell, Ground { kind: (kind + 1) % 6 })
    });
    app.route("component", |ctx, who, _: IVec2| {
        ctx.get_mut::<Banner>(who).map(|banner| banner.kind = (banner.kind + 1) % 6)
    });
    app.build().expect("a valid game")
}

/// A region with its log.
struct Run {
    region: Region<Rules>,
    log: Vec<Vec<u8>>,
    effects: Effects<Rules>,
    spent: Duration,
    calls: usize,
}

impl Run {
    fn new(rules: &Arc<Rules>, players: u64, route: Option<&str>) -> Self {
        let mut script = Script::new(&**rules, Vec::new());
        script.tick();
        (1..=players).for_each(|who| script.enter(who, "player"));
        (0..FIRST_TICKS).for_each(|_| script.tick());
        let mut rehearsal = Self::of(rules, Vec::new());
        for tick in 0..TICKS as i32 {
            script.tick();
            rehearsal.acknowledge_messages(&mut script);
            for who in 1..=players {
                script.acknowledge(who, u64::MAX);
                if let Some(route) = route {
                    script.act(who, code_of(route), (place(who) + IVec2::new(tick % 4, tick / 4 % 4)).encode());
                }
            }
        }
        script.tick();
        Self::of(rules, script.log().to_vec())
    }

    fn of(rules: &Arc<Rules>, log: Vec<Vec<u8>>) -> Self {
        Self { region: Region::new(rules.clone()), log, effects: Effects::default(), spent: Duration::ZERO, calls: 0 }
    }

    /// Catches up with a script, and answers for the services, which take the history of cells.
    fn acknowledge_messages(&mut self, script: &mut Script) {
        for entry in &script.log()[self.log.len()..] {
            self.log.push(entry.clone());
            self.region.apply_into(LogIndex(self.log.len() as u64), entry, &mut self.effects).expect("a valid entry");
        }
        for (to, messages) in self.region.outbox() {
            let ack = messages.last().map(|last| ChannelAck { from_group: to.0, seq: last.seq, cut: 0 });
            script.pending().acks.extend(ack);
        }
    }

    fn apply(&mut self, at: usize) {
        let began = Instant::now();
        self.region.apply_into(LogIndex(at as u64 + 1), &self.log[at], &mut self.effects).expect("a valid entry");
        if at >= self.log.len() - TICKS {
            self.spent += began.elapsed();
        }
        let replies = self.effects.replies.iter();
        self.calls += replies.filter(|it| it.reply.command_seq > 0 && it.reply.code == 0).count();
    }
}

fn main() {
    let rules = Arc::new(game());
    println!("players     cell  component  ratio (median of {ROUNDS} rounds; least and greatest)");
    for players in [100, 1000] {
        let round = |_| {
            let mut runs = [None, Some("cell"), Some("component")].map(|route| Run::new(&rules, players, route));
            // In turns, so that a busy machine slows all of them.
            for at in 0..runs[0].log.len() {
                runs.iter_mut().for_each(|run| run.apply(at));
            }
            let [idle, cell, component] = runs;
            assert_eq!([cell.calls, component.calls], [players as usize * TICKS; 2], "a call has failed");
            let per_call = |run: Run| run.spent.saturating_sub(idle.spent).as_nanos() as f64 / run.calls as f64;
            [per_call(cell), per_call(component)]
        };
        let ratio = |[cell, component]: &[f64; 2]| cell / component;
        let mut rounds: Vec<_> = (0..ROUNDS).map(round).collect();
        rounds.sort_by(|a, b| ratio(a).total_cmp(&ratio(b)));
        let [least, median, greatest] = [0, ROUNDS / 2, ROUNDS - 1].map(|at| ratio(&rounds[at]));
        let [cell, component] = rounds[ROUNDS / 2];
        println!("{players:7} {cell:5.0} ns {component:7.0} ns  {median:.2} ({least:.2} to {greatest:.2})");
    }
}
