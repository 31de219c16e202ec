//! The one table of all that scripts can call. The stubs, the reference and the adapters all come from it.
//!
//! Games must keep working with later releases. So a function can gain a parameter only at its end, with a default, and
//! a change of its meaning needs a new name.

/// Declares functions. The first parameter is the [`Env`], and `= value` gives a default.
macro_rules! functions {
    ($(
        $(#[doc = $doc:literal])*
        fn $name:ident($e:ident $(, $parameter:ident: $ty:ty $(= $default:expr)?)*) $(-> $returns:ty)? $body:block
    )*) => {
        &[$($crate::api::Function {
            name: stringify!($name),
            doc: concat!($($doc),*),
            parameters: &[$($crate::api::Parameter {
                name: stringify!($parameter),
                ty: <$ty as $crate::api::Argument>::name,
                signature: <$ty as $crate::api::Argument>::SIGNATURE,
                default: functions!(@default $($default)?),
            }),*],
            returns: <functions!(@returns $($returns)?) as $crate::api::Answer>::name,
            run: |$e, _arguments| {
                let mut _rest = _arguments.iter().copied();
                $(let $parameter: $ty = $e.argument(stringify!($name), stringify!($parameter), _rest.next())?;)*
                let answer: functions!(@returns $($returns)?) = $body;
                $crate::api::Answer::give(answer, $e)
            },
        }),*]
    };
    (@default) => { None };
    (@default $default:expr) => { Some(|| format!("{:?}", $default)) };
    (@returns) => { () };
    (@returns $returns:ty) => { $returns };
}

/// Evaluates an expression with the `Ctx` or the `ServiceCtx` of the running handler.
macro_rules! either {
    ($e:ident.$region:ident(), $ctx:ident => $value:expr) => {
        if let $crate::run::Scope::Service($ctx) = &mut $e.host.scope {
            $e.values.spend($crate::limits::WORK_STEPS)?;
            $value
        } else {
            let $ctx = $e.$region()?;
            $value
        }
    };
}

mod app;
mod assets;
mod calls;
mod cells;
mod checks;
mod common;
mod convert;
mod cost;
mod custody;
mod entities;
mod expectations;
mod families;
mod files;
mod goods;
mod instances;
mod json;
mod layers;
mod maps;
mod messages;
mod plugins;
mod services;
mod space;
mod tables;
mod test_world;
mod time_zones;

use std::sync::LazyLock;

use marchland_gdscript::Value;
use rustc_hash::FxHashMap;

pub(crate) use self::app::Setup;
pub(crate) use self::convert::{Answer, Argument, CHOICES};
pub(crate) use self::layers::Generation;
use crate::run::{Env, Outcome};
use crate::stubs::ENTRY;

pub(crate) type Run = fn(&mut Env<'_, '_, '_>, &[Value]) -> Outcome<Value>;

pub(crate) struct Function {
    pub(crate) name: &'static str,
    pub(crate) doc: &'static str,
    pub(crate) parameters: &'static [Parameter],
    pub(crate) returns: fn() -> String,
    pub(crate) run: Run,
}

pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    pub(crate) ty: fn() -> String,
    /// Of a callable, or else empty.
    pub(crate) signature: &'static str,
    pub(crate) default: Option<fn() -> String>,
}

pub(crate) struct ApiClass {
    pub(crate) name: &'static str,
    pub(crate) doc: &'static str,
    /// Empty for `RefCounted`.
    pub(crate) base: &'static str,
    /// Its variables, constants and enums, in GDScript.
    pub(crate) members: &'static str,
    pub(crate) statics: &'static [Function],
    pub(crate) methods: &'static [&'static [Function]],
    /// Whether its methods without a result return the object, so that calls can be chained.
    pub(crate) chains: bool,
}

impl ApiClass {
    const fn new(name: &'static str, doc: &'static str) -> Self {
        Self { name, doc, base: "", members: "", statics: &[], methods: &[], chains: false }
    }

    const fn id(name: &'static str, doc: &'static str) -> Self {
        let members = "## Its number, as clients and operators see it.\nvar id: int\n\n\n\
            func _to_string() -> String:\n\treturn str(id)";
        Self { members, ..Self::new(name, doc) }
    }

    /// A class whose objects stand for Rust values. See [`Env::hold`].
    const fn held(name: &'static str, doc: &'static str) -> Self {
        Self { members: "var _held: int", ..Self::new(name, doc) }
    }

    /// Each with whether it is static.
    pub(crate) fn functions(&self) -> impl Iterator<Item = (&'static Function, bool)> + use<> {
        let methods = self.methods.iter().flat_map(|part| part.iter()).map(|function| (function, false));
        self.statics.iter().map(|function| (function, true)).chain(methods)
    }
}

pub(crate) const CLASSES: &[ApiClass] = &[
    ApiClass {
        members: "## The goods that came with the message that is being handled.\nconst ENCLOSED := 0",
        statics: common::RULES,
        ..ApiClass::new(ENTRY, "The base of a script with handlers. Its `func plugin(app: App)` registers them.")
    },
    ApiClass {
        methods: &[
            app::APP,
            calls::APP,
            maps::APP,
            layers::APP,
            goods::APP,
            services::APP,
            custody::APP,
            instances::APP,
            plugins::APP,
            checks::APP,
            time_zones::APP,
        ],
        chains: true,
        ..ApiClass::new("App", "Registers the parts of a game. It can only be used while `plugin` runs.")
    },
    ApiClass {
        methods: &[
            entities::CTX,
            space::CTX,
            messages::CTX,
            messages::SENDING,
            goods::CTX,
            goods::MOVING,
            goods::ASSETS,
            maps::CTX,
            cells::CTX,
            instances::CTX,
            plugins::CTX,
            common::CLOCK,
            time_zones::CLOCK,
            common::RANDOM,
            tables::ROWS,
        ],
        ..ApiClass::new("Ctx", "A handler's access to its region. If the handler fails, all its changes are undone.")
    },
    ApiClass {
        methods: &[
            services::CTX,
            messages::SENDING,
            goods::MOVING,
            goods::ASSETS,
            common::CLOCK,
            time_zones::CLOCK,
            common::RANDOM,
            tables::ROWS,
        ],
        ..ApiClass::new("ServiceCtx", "A handler's access to one key of a service.")
    },
    ApiClass {
        methods: &[messages::MESSAGE],
        ..ApiClass::new("Message", "The base of a class that is sent or stored. Its variables need types.")
    },
    ApiClass {
        base: "Message",
        members: "## The values of `const SEEN_BY`. Without it, only the server sees the component.\n\
            enum SeenBy { SERVER, OWNER, EVERYONE }",
        ..ApiClass::new("Component", "The base of a class whose objects belong to entities.")
    },
    ApiClass { base: "Message", ..ApiClass::new("RegionResource", "The base of a class with one object per region.") },
    ApiClass::id("Entity", "A character or another thing in the world. Compare entities with `==`."),
    ApiClass::id("CharacterId", "A character, wherever it is and also while it is offline."),
    ApiClass::id("ItemId", "A unique item."),
    ApiClass {
        base: "Message",
        methods: &[goods::GOODS],
        ..ApiClass::new(
            "Goods",
            "Amounts and items. A parameter `goods` also takes `{\"gold\": 5}`, an `ItemId` or a `Lot`.",
        )
    },
    ApiClass { base: "Message", ..ApiClass::new("Lot", "An amount of one asset, or one unique item.") },
    ApiClass { base: "Component", ..ApiClass::new("Wall", "Makes an entity block movement and sight, like a door.") },
    ApiClass { statics: messages::TO, ..ApiClass::held("To", "The receivers of `send` and `tell`.") },
    ApiClass {
        methods: &[messages::OUTGOING],
        chains: true,
        ..ApiClass::held("Outgoing", "A message with goods, or with what should happen if it fails. Pass it to `send`.")
    },
    ApiClass {
        statics: messages::FORWARD_STATICS,
        methods: &[messages::FORWARD],
        chains: true,
        ..ApiClass::held("Forward", "A call that is passed on. Return it from a handler, or give it to `dispatch`.")
    },
    ApiClass {
        statics: messages::SCHEDULE_STATICS,
        methods: &[messages::SCHEDULE],
        ..ApiClass::held("Schedule", "When a timer fires.")
    },
    ApiClass { methods: &[calls::CALL], ..ApiClass::held("RouteCall", "The call that a filter is looking at.") },
    ApiClass {
        members: maps::OBJECT_MEMBERS,
        methods: &[maps::OBJECT],
        ..ApiClass::new("MapObject", "An object that was drawn on a map.")
    },
    ApiClass {
        methods: &[layers::LAYER],
        chains: true,
        ..ApiClass::held(layers::LAYER_CLASS, "A layer of cells that `app.layer` has added.")
    },
    ApiClass {
        members: layers::CHUNK_MEMBERS,
        methods: &[layers::CHUNK, tables::ROWS],
        ..ApiClass::new(layers::CHUNK_CLASS, "A square of a layer that is about to be explored.")
    },
    ApiClass {
        members: layers::TILE_MEMBERS,
        methods: &[layers::TILE],
        ..ApiClass::new(layers::TILE_CLASS, "A tile from which cells start.")
    },
    ApiClass {
        methods: &[tables::ROWS],
        ..ApiClass::new(layers::TABLES_CLASS, "The tables. A test of what a cell blocks can take them after the cell.")
    },
    ApiClass { methods: &[instances::TEMPLATE], chains: true, ..ApiClass::held("Template", "A kind of instance.") },
    ApiClass { statics: instances::INSTANCES, ..ApiClass::new("Instances", "Opens, finds and closes instances.") },
    ApiClass {
        statics: plugins::LETTERS,
        ..ApiClass::new("Letters", "Mail from the game itself. It needs `app.mail`.")
    },
    ApiClass {
        methods: &[checks::SAVED, tables::ROWS],
        ..ApiClass::new("SavedCharacter", "A character as it was stored, for the selection screen.")
    },
    ApiClass {
        methods: &[tables::ROWS, goods::ASSETS],
        ..ApiClass::new("GameData", "The tables and assets, for a check at startup.")
    },
    ApiClass {
        methods: &[checks::BOT, cells::BOT, common::RANDOM, tables::ROWS],
        ..ApiClass::new("Bot", "A simulated player. It knows only what a client would.")
    },
    ApiClass {
        methods: &[checks::SNAPSHOT, cells::SNAPSHOT, tables::ROWS],
        ..ApiClass::new("Snapshot", "The whole world at rest, for an invariant.")
    },
    ApiClass {
        methods: &[test_world::WORLD, cells::WORLD, time_zones::CLOCK, tables::ROWS],
        ..ApiClass::new(
            "TestWorld",
            "A world in memory. `marchland test` gives a new one to each `func test_…(world)`.",
        )
    },
];

/// By a name such as `Ctx.position`.
pub(crate) fn find(name: &str) -> Option<Run> {
    static BY_NAME: LazyLock<FxHashMap<String, Run>> = LazyLock::new(|| {
        let of =
            |class: &'static ApiClass| class.functions().map(|(it, _)| (format!("{}.{}", class.name, it.name), it.run));
        CLASSES.iter().flat_map(of).collect()
    });
    BY_NAME.get(name).copied()
}
