//! The types of the framework and of its plugins, as classes. Their stubs and layouts come from their schema.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use marchland::dynamic::TypeInfo;
use marchland::goods::{Asset, BoundTo, Goods, Wallet};
use marchland::instances::{InstanceEvent, InstancePage, InstanceQuery, Template};
use marchland::schema::{Definition, Field as SchemaField, Kind, Scalar, Type, Types};
use marchland::{
    App, CharacterEvent, CharacterId, Component, Content, Entity, Message, Presence, Time, Wall, WallHeight,
};
use marchland_economy::inventory::{Bag, BagDetails, Pile};
use marchland_economy::vendors::Vendor;
use marchland_economy::{self as economy, Exchange};
use marchland_gdscript::{Plain, Program};
use marchland_social::{self as social, Chat, Leaderboards, Matchmaking};

use crate::game::Api;
use crate::layout::{Enum, Field, Form, Item, Layout, Layouts};
use crate::names::{keep, snake_case};

/// The class that contains the others.
pub(crate) const NAMESPACE: &str = "Marchland";
/// These are used so often that they have a `class_name`.
pub(crate) const GLOBAL: [&str; 3] = ["Goods", "Lot", "Wall"];

/// What a vendor takes and gives in one deal. A hook can change all but the first three fields.
#[derive(Message)]
pub(crate) struct DealTerms {
    /// The row's id.
    pub(crate) offer: String,
    /// It can be a ghost, or null.
    pub(crate) vendor: Option<Entity>,
    /// It is 1 in a list.
    pub(crate) times: u64,
    /// The total from the character.
    pub(crate) takes: Goods,
    /// The total to the character.
    pub(crate) gives: Goods,
    /// The most that `times` can be, or null.
    pub(crate) stock: Option<u64>,
    /// The price at which the character can get back what the deal takes, or null.
    pub(crate) buy_back: Option<Goods>,
}

/// A character as the directory has it now.
#[derive(Message)]
pub(crate) struct Standing {
    /// Null if it was erased.
    pub(crate) name: Option<String>,
    /// Whether it is in its grace period.
    pub(crate) is_deleted: bool,
    /// The same for all characters of one account. Do not show it to players.
    pub(crate) account: u64,
    /// The account's other characters.
    pub(crate) siblings: Vec<CharacterId>,
    /// By the directory's clock.
    pub(crate) created: Time,
}

#[derive(Message)]
pub(crate) enum ArrivalWay {
    SignIn,
    Portal,
    Travel,
    Return,
}

/// How a character has come to a map.
#[derive(Message)]
pub(crate) struct Arrival {
    /// `RETURN` is from an instance, or from a map that did not let it in.
    pub(crate) way: ArrivalWay,
    /// After a portal, the map that has it.
    pub(crate) map: String,
    /// After a portal, its name.
    pub(crate) portal: String,
}

/// Registers a built-in component as its Rust type.
pub(crate) type Register = fn(&mut App);

pub(crate) struct BuiltIn {
    pub(crate) types: Types,
    pub(crate) components: BTreeMap<&'static str, Register>,
}

pub(crate) static BUILT_IN: LazyLock<BuiltIn> = LazyLock::new(|| {
    fn component<C: Component>() -> (TypeInfo, Register) {
        (TypeInfo::of::<C>(), |app| _ = app.component::<C>())
    }
    let components = [
        component::<Wall>(),
        component::<WallHeight>(),
        component::<Wallet>(),
        component::<Bag>(),
        component::<BagDetails>(),
        component::<Pile>(),
        component::<Vendor>(),
        component::<economy::trade::Trading>(),
        component::<social::party::Party>(),
    ];
    let others = [
        TypeInfo::of::<Arrival>(),
        TypeInfo::of::<Asset>(),
        TypeInfo::of::<BoundTo>(),
        TypeInfo::of::<CharacterEvent>(),
        TypeInfo::of::<DealTerms>(),
        TypeInfo::of::<Exchange>(),
        TypeInfo::of::<InstanceEvent>(),
        TypeInfo::of::<InstancePage>(),
        TypeInfo::of::<InstanceQuery>(),
        TypeInfo::of::<Presence>(),
        TypeInfo::of::<Standing>(),
        TypeInfo::of::<social::matchmaking::Ticket>(),
    ];
    let mut types = all_plugins().build().expect("the built-in plugins fit together").client_schema().types.clone();
    components.iter().map(|(ty, _)| ty).chain(&others).for_each(|ty| _ = ty.describe(&mut types));
    types.definitions.retain(|name, _| !matches!(name.as_str(), "Vec2" | "Vec3"));
    BuiltIn { types, components: components.into_iter().map(|(ty, register)| (ty.name, register)).collect() }
});

fn all_plugins() -> App {
    let mut app = App::new("built-in");
    app.assets(Content { path: "assets.csv", bytes: b"id,form\ngold,currency" }).template(Template::<()>::new("any"));
    app.plugin(social::friends).plugin(social::parties).plugin(social::guilds).plugin(Chat::default());
    app.plugin(Leaderboards::default()).plugin(Matchmaking::default());
    app.plugin(economy::Vendors::new(Content { path: "deals.csv", bytes: b"id,takes,gives\nany,1 gold,1 gold" }));
    app.plugin(economy::Inventory::default()).plugin(economy::Trade::default()).plugin(economy::GuildBank::default());
    app.plugin(economy::Mail::new("gold")).plugin(economy::Market::new("gold"));
    app
}

/// The name of a type's class or enum. Stored names have a prefix that keeps them apart from a game's.
pub(crate) fn short_name(stored: &str) -> &str {
    let short = ["Marchland", "Economy", "Social"].iter().find_map(|prefix| stored.strip_prefix(prefix));
    short.filter(|short| !BUILT_IN.types.definitions.contains_key(*short)).unwrap_or(stored)
}

/// The same as a script writes it.
pub(crate) fn full_name(stored: &str) -> String {
    if GLOBAL.contains(&stored) { stored.to_owned() } else { format!("{NAMESPACE}.{}", short_name(stored)) }
}

pub(crate) fn variable_name(field: &SchemaField) -> String {
    const TAKEN: [&str; 8] = ["class", "for", "in", "match", "return", "script", "self", "signal"];
    let name = snake_case(&field.name);
    if TAKEN.contains(&name.as_str()) { name + "_" } else { name }
}

/// The variants of an enum with data are fields, of which one is set.
fn field_type(definition: &Definition, field: &SchemaField) -> Type {
    if definition.kind == Kind::Oneof { Type::Optional(field.ty.clone().into()) } else { field.ty.clone() }
}

fn is_class(ty: &Type) -> bool {
    matches!(ty, Type::Named(name) if BUILT_IN.types.definitions.get(name).is_some_and(|it| it.kind != Kind::Enum))
}

fn script_type(ty: &Type) -> String {
    match ty {
        Type::Named(name) if name == "Vec2" => "Vector2".into(),
        Type::Named(name) if name == "Vec3" => "Vector3".into(),
        Type::Named(name) => full_name(name),
        Type::Optional(ty) => match **ty {
            Type::Scalar(Scalar::Entity | Scalar::Character | Scalar::Item) => script_type(ty),
            _ if is_class(ty) => script_type(ty),
            _ => "Variant".into(),
        },
        Type::List(item) => format!("Array[{}]", script_type(item)),
        Type::Map(key, item) => format!("Dictionary[{}, {}]", script_type(key), script_type(item)),
        Type::Scalar(Scalar::Bool) => "bool".into(),
        Type::Scalar(Scalar::F32 | Scalar::F64 | Scalar::Time | Scalar::Duration) => "float".into(),
        Type::Scalar(Scalar::String) => "String".into(),
        Type::Scalar(Scalar::Bytes) => "PackedByteArray".into(),
        Type::Scalar(Scalar::Entity) => "Entity".into(),
        Type::Scalar(Scalar::Character) => "CharacterId".into(),
        Type::Scalar(Scalar::Item) => "ItemId".into(),
        Type::Scalar(_) => "int".into(),
    }
}

pub(crate) fn declaration(definition: &Definition, field: &SchemaField) -> String {
    let name = variable_name(field);
    let ty = field_type(definition, field);
    let written = script_type(&ty);
    if is_class(&ty) { format!("var {name} := {written}.new()") } else { format!("var {name}: {written}") }
}

impl Layouts {
    /// A pack that an earlier release compiled may lack a class or a field.
    pub(crate) fn add_built_in(&mut self, program: &Program, api: &Api) {
        BUILT_IN.types.definitions.keys().for_each(|name| _ = self.built_in(program, api, name));
    }

    fn built_in(&mut self, program: &Program, api: &Api, name: &str) -> Option<Arc<Layout>> {
        let definition = &BUILT_IN.types.definitions[name];
        let class = api.class(short_name(name))?;
        if let Some(known) = self.by_class.get(&class) {
            return Some(known.clone());
        }
        let fields = program.fields(class).into_iter().map(|variable| {
            let field = definition.fields.iter().find(|field| variable_name(field) == variable.name)?;
            let mut item = |ty: &Type, plain| self.built_in_item(program, api, ty, plain);
            let form = match &field_type(definition, field) {
                Type::Optional(ty) => Form::Optional(item(ty, variable.ty.base)?),
                Type::List(ty) => Form::List(item(ty, variable.ty.item)?),
                Type::Map(key, ty) => Form::Map(item(key, variable.ty.key)?, item(ty, variable.ty.item)?),
                ty => Form::One(item(ty, variable.ty.base)?),
            };
            let plain = Field::new(&field.name, field.tag(), form, variable.ty);
            Some(Field { doc: field.doc.clone(), bar: field.bar, default: field.default.then(|| vec![0; 8]), ..plain })
        });
        let layout = Layout {
            doc: definition.doc.clone(),
            kind: definition.kind,
            class: Some(class),
            wraps_integers: true,
            ..Layout::new(keep(name), keep(&full_name(name)), fields.collect::<Option<_>>()?)
        };
        Some(self.by_class.entry(class).insert_entry(layout.into()).get().clone())
    }

    fn built_in_item(&mut self, program: &Program, api: &Api, ty: &Type, declared: Plain) -> Option<Item> {
        Some(match ty {
            Type::Scalar(scalar) => Item::Scalar(*scalar),
            Type::Named(name) if name == "Vec2" => Item::Vector(marchland_gdscript::Kind::Vector2),
            Type::Named(name) if name == "Vec3" => Item::Vector(marchland_gdscript::Kind::Vector3),
            Type::Named(name) if is_class(ty) => Item::Message(self.built_in(program, api, name)?),
            Type::Named(name) => {
                let definition = BUILT_IN.types.definitions[name].clone();
                let it = Arc::new(Enum::new(keep(name), keep(&full_name(name)), definition));
                if let Plain::Enum(id) = declared {
                    self.enums.insert(id, it.clone());
                }
                Item::Enum(it)
            }
            Type::Optional(_) | Type::List(_) | Type::Map(..) => return None,
        })
    }
}
