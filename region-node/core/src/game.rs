//! What a studio writes: the rules of a world.

use bytes::Bytes;
use marchland_proto::codes::Code;
use marchland_proto::patch::PatchItem;
use marchland_types::behaviour::BARE;
use marchland_types::{CharacterId, EntityId, GroupId, limits};

use crate::checkpoint::StoredState;
use crate::component::Registry;
use crate::context::Context;
use crate::dossier::Restorable;
use crate::drill::{BotPlayer, WholeWorld};
use crate::entity::Spawn;
use crate::ground::Ground;
use crate::guide::Guide;
use crate::rebuild::Rebuild;
use crate::record::Record;
use crate::service::Services;
use crate::timer::Timer;
use crate::upgrade::RulesId;
use crate::world::World;

/// How long a character stays in the world after its client was lost, unless the game says otherwise.
pub const LINGER_DEFAULT_MS: u64 = limits::LINGER_MS;

/// What a player's character is asked to do.
#[derive(Clone, Copy, Debug)]
pub struct Action<'a> {
    /// Which of the game's actions.
    pub code: u32,
    /// Its arguments, in the game's encoding, as the client sent them: at most 1,024 bytes of anything.
    pub body: &'a [u8],
}

/// Names one of the game's actions, for people and tools.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActionName {
    /// As in [`Action::code`].
    pub code: u32,
    /// Lower case.
    pub name: &'static str,
}

/// A command that was refused. It has no effect: whatever the handler wrote before is undone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// Stable code that the client is answered.
    pub code: Code,
    /// Says why, in the game's encoding.
    pub body: Bytes,
}

impl Refusal {
    /// The situation does not allow it; `body` says why.
    #[must_use]
    pub fn because(body: impl Into<Bytes>) -> Self {
        Self { code: Code::Refused, body: body.into() }
    }

    /// The game has no such action.
    #[must_use]
    pub fn unknown_action() -> Self {
        Self { code: Code::UnknownAction, body: Bytes::new() }
    }

    /// The action's arguments are no arguments.
    #[must_use]
    pub fn malformed() -> Self {
        Self { code: Code::Malformed, body: Bytes::new() }
    }
}

/// A message between groups that is the game's own.
#[derive(Clone, Copy, Debug)]
pub struct Letter<'a> {
    /// Who sent it.
    pub from: GroupId,
    /// The game's.
    pub code: u32,
    /// The character that it is for; it is in the world.
    pub to: Option<EntityId>,
    /// The game's.
    pub body: &'a [u8],
}

/// An order of an operator that is the game's own.
#[derive(Clone, Copy, Debug)]
pub struct Order<'a> {
    /// The game's.
    pub code: u32,
    /// The game's.
    pub body: &'a [u8],
    /// Who gave it.
    pub actor: &'a str,
}

/// How a character came into the world.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entrance {
    /// For the first time: it has nothing yet.
    First,
    /// Again, with what it had.
    Return,
}

/// Parameters of a region that the game cannot use.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the region's parameters are not the game's: {0}")]
pub struct BadParameters(pub String);

/// The rules of a world, as pure functions of the state.
///
/// Every handler is given a [`Context`] and nothing else: what it reads there is the state, what it writes there takes
/// effect when it returns. A handler that refuses or panics has no effect at all: a command is answered, anything else
/// is set aside. Rules must not reach past the context: no clock, no randomness, no files, no maps with random order,
/// no statics. Each replica runs every handler and must get the same result, to the bit.
///
/// ```
/// use bytes::Bytes;
/// use marchland_region_core::{
///     Action, BadParameters, CharacterId, Context, EntityId, Game, OpenGround, Refusal, Registry, Spawn,
/// };
///
/// /// A meadow where one may wave.
/// struct Meadow;
///
/// impl Game for Meadow {
///     type Ground = OpenGround;
///
///     fn rules_version(&self) -> u64 {
///         1
///     }
///
///     fn content_hash(&self) -> u64 {
///         0
///     }
///
///     fn components(&self, _registry: &mut Registry) {}
///
///     fn ground(&self, _parameters: &[u8]) -> Result<OpenGround, BadParameters> {
///         Ok(OpenGround::new(100.0))
///     }
///
///     fn enter(&self, ctx: &mut Context<'_, Self>, _character: CharacterId, _name: &str) -> Spawn {
///         let random = ctx.random(0);
///         Spawn::new(1).at([random.between(10.0, 90.0), 0.0, random.between(10.0, 90.0)])
///     }
///
///     fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
///         match action.code {
///             1 => {
///                 ctx.shout(who, 1, Bytes::from_static(b"waves"));
///                 Ok(Bytes::new())
///             }
///             _ => Err(Refusal::unknown_action()),
///         }
///     }
/// }
/// ```
pub trait Game: Send + Sync + Sized + 'static {
    /// The ground of its worlds.
    type Ground: Ground;

    /// Raised whenever the rules change in a way that replicas must agree on.
    fn rules_version(&self) -> u64;

    /// Hash of the world's content: maps and tables.
    fn content_hash(&self) -> u64;

    /// The hash that releases before 0.2.0 give to the same content. They leave out the settings of plugins. This build
    /// also runs a world with that hash, whose next upgrade replaces it.
    fn former_content_hash(&self) -> u64 {
        self.content_hash()
    }

    /// For the `App` layer: present if `marchland publish` can replace the game's files.
    #[doc(hidden)]
    fn rebuild(&self) -> Option<&dyn Rebuild<Self>> {
        None
    }

    /// For the `App` layer: tries the rules on what earlier ones have stored.
    #[doc(hidden)]
    fn succession(&self) -> Option<&dyn crate::Succession> {
        None
    }

    /// Whether only scripts and Marchland's own code run, which cannot be nondeterministic. Otherwise a majority of the
    /// replicas confirms each tick's state before players see it.
    #[doc(hidden)]
    fn is_sandboxed(&self) -> bool {
        false
    }

    /// Makes the game's components known.
    fn components(&self, registry: &mut Registry);

    /// Names of the actions.
    fn actions(&self) -> &'static [ActionName] {
        &[]
    }

    /// The newest version of the framework's behaviour that this build has. Unlike the rules, a build also runs
    /// earlier versions, and asks [`World::behaviour`] which one is in force. An upgrade that raises only this version
    /// calls [`Game::upgraded`] with the game's own rules.
    fn behaviour(&self) -> u32 {
        BARE
    }

    /// The oldest version that this build runs. A stored region with an older one is raised to it before its first
    /// tick, and a log with older ticks is refused.
    fn oldest_behaviour(&self) -> u32 {
        BARE
    }

    /// Unless the game is bare, gets each message of an entry that an operator has skipped. It must not run the rules.
    fn skipped(&self, _ctx: &mut Context<'_, Self>, _code: u32, _body: &[u8]) {}

    /// Gets one of the [errands](crate::service::Output::errands) of the services, with the character's record if it is
    /// offline. It may remove items from the record, but not add any.
    #[doc(hidden)]
    fn errand(&self, _ctx: &mut Context<'_, Self>, _offline: Option<&mut crate::Record>, _body: &[u8]) {}

    /// Runs at the end of a handler that has left [changes of goods](Context::next_goods_change) unread. Only a game
    /// that calls [`Registry::add_goods`] has any.
    fn goods_changed(&self, _ctx: &mut Context<'_, Self>) {}

    /// Counts the undelivered messages that a region keeps for operators.
    fn kept(&self, _world: &World) -> crate::service::KeptCounts {
        crate::service::KeptCounts::default()
    }

    /// Describes the work that has failed in a region and waits for other rules, for health checks.
    fn failed_work(&self, _world: &World) -> Option<String> {
        None
    }

    /// The region time of the oldest line that has not been sent to the ledger, for health checks.
    fn unsent_since_ms(&self, _world: &World) -> Option<u64> {
        None
    }

    /// What the page `/play` shows of the game, for a developer who tries it before it has a client of its own. `None`
    /// is for the demo world, whose messages the page knows by itself.
    fn guide(&self) -> Option<Guide> {
        Some(Guide::of_actions(self.actions()))
    }

    /// How many of those numbers give bots that the game has written itself. `up --bots` uses only these.
    fn bot_kinds(&self) -> usize {
        0
    }

    /// The game's types, routes and events as JSON, for `/play` and for generated clients. The `marchland` crate
    /// derives it.
    fn schema(&self) -> Option<String> {
        None
    }

    /// The game's world-wide services. The `marchland` crate derives them.
    fn services(&self) -> Option<&dyn Services> {
        None
    }

    /// The entities that a character's player sees even in a crowd, if they are in range. Edges learn of a change with
    /// the character's next reply or event.
    fn pinned(&self, _world: &World, _who: EntityId) -> Vec<EntityId> {
        Vec::new()
    }

    /// What an action asks for, in words, for tools that show people what was done: `drop item 7`. `None`: its name
    /// will do.
    fn describe(&self, _action: Action<'_>) -> Option<String> {
        None
    }

    /// What an action was answered, in words. `None`: the code will do.
    fn describe_answer(&self, _action: u32, _code: Code, _body: &[u8]) -> Option<String> {
        None
    }

    /// Makes the ground from the region's parameters. Depends on nothing else.
    fn ground(&self, parameters: &[u8]) -> Result<Self::Ground, BadParameters>;

    /// The names of the game's templates of instances. The `marchland` crate derives them, and the next two methods.
    fn templates(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Like [`Game::ground`], for an instance.
    fn instance_ground(&self, _parameters: &[u8], template: &str) -> Result<Self::Ground, BadParameters> {
        Err(BadParameters(format!("the game has no template {template:?}")))
    }

    /// If the game has several maps, their names, each with its [bounds](Ground::bounds).
    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        Vec::new()
    }

    /// The further map that a character is on or has signed out on, and its position there.
    fn map_of(&self, _character: &Record) -> Option<(&'static str, [f32; 3])> {
        None
    }

    /// A game master moves a character to a position, or else to the spawn point. An empty `map` is its current one.
    /// Returns false to let the engine move it on this region's ground.
    fn move_to_map(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _map: &str, _at: Option<[f32; 3]>) -> bool {
        false
    }

    /// See [`Context::open_instance`].
    fn instance_opened(&self, _ctx: &mut Context<'_, Self>, _body: &[u8]) {}

    /// Fills a new world, once in its life.
    fn genesis(&self, _ctx: &mut Context<'_, Self>) {}

    /// Decides whether these rules may take over a region that has other rules. It runs before the upgrade changes
    /// anything, and the error is shown to the operator.
    fn accepts(&self, _state: StoredState<'_>) -> Result<(), String> {
        Ok(())
    }

    /// The tags of the [encoded](Registry::add_encoded) components and resources that a state has in the form that
    /// these rules write. Their values are read without their loaders.
    fn unchanged_types(&self, _state: StoredState<'_>) -> Vec<u32> {
        Vec::new()
    }

    /// Like [`Game::accepts`], once the region is decoded. Returns what the upgrade would change, for operators. Only
    /// a publish knows the `running` rules.
    fn plan_upgrade(&self, _world: &World, _from: RulesId, _running: Option<&Self>) -> Result<Vec<PatchItem>, String> {
        Ok(Vec::new())
    }

    /// Decides whether this build may start from a checkpoint that has its own version and content hash. It can refuse
    /// a change that the hash does not cover.
    fn resumes(&self, _state: StoredState<'_>) -> Result<(), String> {
        Ok(())
    }

    /// These rules take over a world that had others until now, `from`: fills in what those did not know, once in the
    /// life of each region. Components have been read by then, see [`crate::Component::take`], the ground is this
    /// build's, and no character stands in a wall. A panic here is found before the world is touched, when a new build
    /// tries its rules on a copy of the state.
    fn upgraded(&self, _ctx: &mut Context<'_, Self>, _from: RulesId) {}

    /// The region has other ground than `before`: a border moved, or regions were split or merged. Entities follow
    /// by handoff. What belongs to the region as a whole, such as a repeating timer, is started here when `before` is
    /// `None`: a region that a split makes has no [`Game::genesis`]. See also [`World::is_spare`].
    fn redrawn(&self, _ctx: &mut Context<'_, Self>, _before: Option<[[f32; 2]; 2]>) {}

    /// Decides whether this region can be merged into another without loss. The error is shown to the operator.
    fn check_merge(&self, _world: &World) -> Result<(), String> {
        Ok(())
    }

    /// The entity of a character that enters for the first time. A place in a wall is moved to the nearest free one.
    fn enter(&self, ctx: &mut Context<'_, Self>, character: CharacterId, name: &str) -> Spawn;

    /// Decides whether a player may have a character with this name and these options, before it is created or renamed.
    /// `options` is a JSON object, or empty if the player chose none. The error is shown to the player.
    fn check_character(&self, _name: &str, options: &str) -> Result<(), String> {
        if options.is_empty() { Ok(()) } else { Err("characters of this game have no options".into()) }
    }

    /// Applies the options that [`Game::check_character`] accepted, perhaps under earlier rules. This runs when the
    /// character first enters, before [`Game::entered`].
    fn created(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _options: &str) {}

    /// What the selection screen shows of a character, as JSON. It is no part of the state.
    fn summary(&self, _character: &Record) -> Option<String> {
        None
    }

    /// A stored component as JSON, for game masters. `None`: its bytes are shown.
    fn component_json(&self, _tag: u32, _bytes: &[u8]) -> Option<String> {
        None
    }

    /// For the `App` layer: describes stored values for the inspector, which otherwise uses [`Game::component_json`].
    #[doc(hidden)]
    fn describer(&self) -> Option<Box<dyn crate::Describe + '_>> {
        None
    }

    /// For the `App` layer: the `serial` and `content` of the instance that a region hosts, for a player's export.
    #[doc(hidden)]
    fn instance_json(&self, _world: &World) -> Option<String> {
        None
    }

    /// For the `App` layer: whether game masters can restore a component from a backup.
    #[doc(hidden)]
    fn restorable(&self, _tag: u32) -> Restorable {
        Restorable::No("only the components of an `App` can be restored")
    }

    /// For the `App` layer: a character's goods as assets and counts, if the game has a ledger.
    #[doc(hidden)]
    fn goods_of(&self, _character: &Record) -> Vec<(String, u64)> {
        Vec::new()
    }

    /// A player has signed in, which starts a new session. This runs before [`Game::entered`], and also if the
    /// character was still in the world.
    fn signed_in(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _account: &str) {}

    /// Where a character goes that a patch may have left in a wall. It is `at` if that is free.
    fn way_out(&self, ctx: &mut Context<'_, Self>, at: [f32; 3]) -> [f32; 3] {
        ctx.free_place(at)
    }

    /// Why a value that this thread has just tried to load was unreadable, with its place in the game's source.
    fn load_failure(&self) -> Option<String> {
        None
    }

    /// A character has entered.
    fn entered(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _entrance: Entrance) {}

    /// A character is about to leave the world; it keeps its items, components and timers.
    ///
    /// If this [borrows](Context::borrow) land, it is rolled back and repeated in each tick, for at most
    /// [`LOAN_WAIT_MAX_MS`](crate::LOAN_WAIT_MAX_MS). A character that is kicked or superseded does not wait.
    fn leaving(&self, _ctx: &mut Context<'_, Self>, _who: EntityId) {}

    /// A player's command. What is returned is the body of the answer, at most 8 KiB.
    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal>;

    /// A command has panicked, or was refused with [`Code::Internal`]. Its writes are undone, but those of this stay.
    fn command_failed(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _action: Action<'_>) {}

    /// Whether another timer may run in this tick. If not, the due ones wait for the next, in order.
    fn takes_timers(&self, _world: &World) -> bool {
        true
    }

    /// A timer has run down.
    fn timer(&self, _ctx: &mut Context<'_, Self>, _timer: Timer) {}

    /// Once every tick, after commands and timers and before movement. It answers to nobody, so a panic here halts the
    /// region until an operator has the entry skipped.
    fn tick(&self, _ctx: &mut Context<'_, Self>) {}

    /// Takes the place of [`Game::tick`] in a region that was merged away, which ticks until its entities have left.
    fn spare_tick(&self, _ctx: &mut Context<'_, Self>) {}

    /// Whether an entity that is outside of this region's ground may go to the neighbour now. Asked every tick; what a
    /// game holds, because it fights or belongs to a group, stays with its region up to 30 m outside.
    fn may_cross(&self, _world: &World, _who: EntityId) -> bool {
        true
    }

    /// What goes along when an entity crosses a border: a mount, a pet, what it carries. At most 8; the same message
    /// takes all of them.
    fn attached(&self, _world: &World, _who: EntityId) -> Vec<EntityId> {
        Vec::new()
    }

    /// What an entity goes along with: it does not cross by itself as long as that one is in this region.
    fn carrier(&self, _world: &World, _who: EntityId) -> Option<EntityId> {
        None
    }

    /// An entity is about to go to another region with all that belongs to it.
    fn departing(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _to: GroupId) {}

    /// An entity has come from another region with all that belongs to it.
    fn arrived(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _from: GroupId) {}

    /// A message of this region found nobody: its addressee is not where it was. `letter.from` is who sent it back.
    fn returned(&self, _ctx: &mut Context<'_, Self>, _letter: Letter<'_>) {}

    /// A message of another group.
    fn letter(&self, _ctx: &mut Context<'_, Self>, _letter: Letter<'_>) {}

    /// An operator's order. `Err` says why it is refused.
    fn order(&self, _ctx: &mut Context<'_, Self>, _order: Order<'_>) -> Result<Bytes, Refusal> {
        Err(Refusal::unknown_action())
    }

    /// The normal speed of characters, in metres per second.
    fn max_speed(&self) -> f32 {
        5.0
    }

    /// Whether connected clients may have been told another [`Game::max_speed`] by earlier rules.
    fn has_changed_max_speed(&self) -> bool {
        false
    }

    /// The limit of [`Game::speed`]. Raise it for sprints and mounts.
    fn top_speed(&self) -> f32 {
        self.max_speed()
    }

    /// Whether to call [`Game::moved`].
    fn watches_movement(&self) -> bool {
        false
    }

    /// Runs in every tick after characters have moved, with each one's position before. A panic halts the region.
    fn moved(&self, _ctx: &mut Context<'_, Self>, _before: &[(EntityId, [f32; 3])]) {}

    /// An entity has landed in a [level](Ground::level), at this downward speed in metres per second.
    fn landed(&self, _ctx: &mut Context<'_, Self>, _who: EntityId, _speed: f32) {}

    /// An entity has fallen to the bottom of a level, or a character is walled in by cells with no free one near. By
    /// default a character is put where [`Game::enter`] says, and any other entity is removed.
    fn fell_out(&self, ctx: &mut Context<'_, Self>, who: EntityId) {
        let Some(character) = ctx.character_of(who) else {
            ctx.despawn(who);
            return;
        };
        let spawn = self.enter(ctx, character, "");
        let _ = ctx.jump(who, ctx.free_place(spawn.position));
    }

    /// This character's speed now, which its client predicts with. See [`Context::report_speed`].
    fn speed(&self, _world: &World, _who: EntityId) -> f32 {
        self.max_speed()
    }

    /// How long a character stays in the world after its client was lost, in milliseconds.
    fn linger_ms(&self) -> u64 {
        LINGER_DEFAULT_MS
    }

    /// A region with this many entities sends arriving objects back. Characters still enter.
    fn entities_max(&self) -> usize {
        usize::MAX
    }

    /// Looks at the world as a tick left it, on every replica. It changes nothing: for tests that watch what must
    /// always hold.
    fn ticked(&self, _world: &World, _ground: &Self::Ground) {}

    /// Says what is wrong with a world that these rules cannot have made. For tests and audits.
    fn check(&self, _world: &World, _ground: &Self::Ground) -> Result<(), String> {
        Ok(())
    }

    /// Checks the game's invariants on the whole world, for `marchland drill`. Returns the name and result of each.
    fn audit(&self, _world: &WholeWorld<'_>) -> Vec<(&'static str, Result<(), String>)> {
        Vec::new()
    }

    /// The bot with this number, from 0, for `marchland drill`. By default it wanders and sends random actions.
    fn bot(&self, _number: usize) -> BotPlayer<'_> {
        Box::new(|turn| turn.play_randomly(self.actions()))
    }
}
