//! The types of parameters and results, and their conversions.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use marchland::dynamic::Encoded;
use marchland::goods::{Asset, Goods, LineClass, Lot};
use marchland::instances::{InstanceInfo, InstanceQuery};
use marchland::{Bytes, Character, CharacterId, Content, Entity, ItemId, Message, Staff, Time, Vec2, Vec3, Walk, Wall};
use marchland_economy::Exchange;
use marchland_gdscript::{Kind, Plain, Type, Value};
use marchland_social::Keep;
use marchland_social::groups::GroupRank;
use marchland_social::leaderboards::LeaderboardEntry;
use marchland_social::matchmaking::Ticket;

use super::cost::{LISTED_STEPS, STRING_STEPS};
use crate::built_in::{Arrival, DealTerms, Standing, full_name, short_name};
use crate::codec::{to_millis, to_seconds};
use crate::game::{Class, Id};
use crate::names::keep;
use crate::run::{Env, Failure, Outcome, Scope, misuse};

/// What Rust takes from a script.
pub(crate) trait Argument: Sized {
    /// Of a callable.
    const SIGNATURE: &str = "";
    /// Whether a variable of its type can be null.
    const IS_OBJECT: bool = false;

    fn name() -> String;
    fn take(e: &mut Env<'_, '_, '_>, value: Value) -> Outcome<Self>;
}

/// What Rust gives to a script.
pub(crate) trait Answer {
    const IS_OBJECT: bool = false;

    fn name() -> String;
    fn give(self, e: &mut Env<'_, '_, '_>) -> Outcome<Value>;

    /// Its type as the item of an array.
    fn plain(_: &Env<'_, '_, '_>) -> Plain {
        Plain::Any
    }
}

/// A default that is written as it is.
pub(super) struct Written(pub(super) &'static str);

pub(super) const NULL: Written = Written("null");

impl fmt::Debug for Written {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl Env<'_, '_, '_> {
    /// `value` is absent if an earlier release compiled the call.
    #[inline]
    pub(super) fn argument<T: Argument>(&mut self, function: &str, name: &str, value: Option<Value>) -> Outcome<T> {
        T::take(self, value.unwrap_or_default())
            .map_err(|failure| failure.about(&format!("argument `{}` of `{function}`", name.trim_start_matches("r#"))))
    }

    #[cold]
    pub(crate) fn expected<T>(&self, what: &str, found: Value) -> Outcome<T> {
        misuse(format!("expected {what}, found {}", self.describe(found)))
    }

    pub(super) fn is_a(&self, value: Value, class: &str) -> bool {
        matches!(value, Value::Object(own, _) if Some(own) == self.host.game.api.class(class))
    }

    fn built_in<M: Message>(&self) -> Outcome<Arc<Class>> {
        let class = self.host.game.class(self.api_class(short_name(M::NAME))?).cloned();
        class.map_or_else(|| misuse(format!("this pack has another {}; build it again", M::NAME)), Ok)
    }

    pub(super) fn take_built_in<M: Message>(&mut self, value: Value) -> Outcome<M> {
        let class = self.built_in::<M>()?;
        Ok(marchland::dynamic::decode_stored(&self.encode(&class.layout, value)?)?)
    }
}

/// Implements [`Argument`].
macro_rules! arguments {
    ($($ty:ty: $name:literal $($object:ident)?, |$e:ident, $value:ident| $body:expr;)*) => {$(
        impl $crate::api::Argument for $ty {
            const IS_OBJECT: bool = !stringify!($($object)?).is_empty();

            fn name() -> String {
                $name.into()
            }

            #[inline]
            fn take(
                $e: &mut $crate::run::Env<'_, '_, '_>,
                $value: marchland_gdscript::Value,
            ) -> $crate::run::Outcome<Self> {
                $body
            }
        }
    )*};
}

/// Implements [`Answer`].
macro_rules! answers {
    ($($ty:ty: $name:literal $($kind:ident)?, |$e:ident, $value:pat_param| $body:expr;)*) => {$(
        impl $crate::api::Answer for $ty {
            const IS_OBJECT: bool = stringify!($($kind)?).is_empty();

            fn name() -> String {
                $name.into()
            }

            #[inline]
            fn give(self, $e: &mut $crate::run::Env<'_, '_, '_>) -> $crate::run::Outcome<marchland_gdscript::Value> {
                let $value = self;
                $body
            }

            fn plain(e: &$crate::run::Env<'_, '_, '_>) -> marchland_gdscript::Plain {
                let kind = None$(.or(Some(marchland_gdscript::Kind::$kind)))?.map(marchland_gdscript::Plain::Of);
                kind.or_else(|| e.host.game.api.class($name).map(marchland_gdscript::Plain::Class)).unwrap_or_default()
            }
        }
    )*};
}

pub(super) use {answers, arguments};

/// A name that is registered. Only set-up may ask for one, because it is never freed.
pub(super) type Name = &'static str;
pub(super) type Text = Arc<str>;
/// A class that extends `Message`.
pub(super) type MessageClass = Arc<Class>;
pub(super) struct ComponentClass(pub(super) Arc<Class>);
/// One component, or an array of them.
pub(super) struct Components(pub(super) Vec<Encoded>);
/// A callable that is called before the function returns.
pub(super) struct Lambda(pub(super) Value);
/// The stored or the plain form of a value.
pub(crate) struct Stored<B = Bytes>(pub(crate) Arc<Class>, pub(crate) B);
/// A dictionary, whose values have no declared type.
pub(super) struct Pairs<K, V>(pub(super) Vec<(K, V)>);

fn whole<T: TryFrom<i64>>(e: &Env<'_, '_, '_>, value: Value, what: &str) -> Outcome<T> {
    let number = if let Value::Int(number) = value { T::try_from(number).ok() } else { None };
    number.map_or_else(|| e.expected(what, value), Ok)
}

fn id(e: &mut Env<'_, '_, '_>, id: Id, value: Value) -> Outcome<u64> {
    match value {
        Value::Object(class, _) if Some(class) == e.host.game.api.class_of(id) => e.id_number(value),
        _ => e.expected(&format!("an object of {}", id.class_name()), value),
    }
}

fn stored_class(e: &Env<'_, '_, '_>, class: marchland_gdscript::ClassId) -> Outcome<Arc<Class>> {
    let name = || e.values.program.class(class).name;
    e.host.game.class(class).cloned().ok_or_else(|| Failure::Misuse(format!("{} must extend `Message`", name())))
}

fn component(class: Arc<Class>) -> Outcome<Arc<Class>> {
    if class.is_component() { Ok(class) } else { misuse(format!("{} must extend `Component`", class.ty.name)) }
}

arguments! {
    Value: "Variant" object, |_e, value| Ok(value);
    (): "void", |_e, _value| Ok(());
    bool: "bool", |e, value| if let Value::Bool(it) = value { Ok(it) } else { e.expected("true or false", value) };
    i64: "int", |e, value| whole(e, value, "an int");
    i32: "int", |e, value| whole(e, value, "an int of 32 bits");
    u64: "int", |e, value| whole(e, value, "an int from 0");
    u32: "int", |e, value| whole(e, value, "an int from 0 to 4294967295");
    u8: "int", |e, value| whole(e, value, "an int from 0 to 255");
    usize: "int", |e, value| u32::take(e, value).map(|it| it as usize);
    f64: "float", |e, value| match value {
        Value::Float(it) => Ok(it),
        Value::Int(it) => Ok(it as f64),
        _ => e.expected("a number", value),
    };
    f32: "float", |e, value| f64::take(e, value).map(|it| it as f32);
    Duration: "float", |e, value| to_millis(f64::take(e, value)?).map(Duration::from_millis);
    Time: "float", |e, value| to_millis(f64::take(e, value)?).map(Time::from_unix_ms);
    Vec2: "Vector2", |e, value| {
        if let Value::Vector2(it) = value { Ok(it.into()) } else { e.expected("a Vector2", value) }
    };
    Vec3: "Vector3", |e, value| {
        if let Value::Vector3(it) = value { Ok(it.into()) } else { e.expected("a Vector3", value) }
    };
    Text: "String", |e, value| match value {
        Value::String(_) | Value::StringName(_) => Ok(e.values.text(value)?),
        _ => e.expected("a String", value),
    };
    String: "String", |e, value| Text::take(e, value).map(|text| text.to_string());
    Name: "String", |e, value| match e.host.scope {
        Scope::Setup(..) => Ok(keep(&Text::take(e, value)?)),
        _ => misuse(super::app::NO_SETUP),
    };
    Content: "String", |e, value| {
        let path = e.values.text(value)?;
        e.file(&path)
    };
    Entity: "Entity" object, |e, value| id(e, Id::Entity, value).map(Entity);
    CharacterId: "CharacterId" object, |e, value| id(e, Id::Character, value).map(CharacterId);
    ItemId: "ItemId" object, |e, value| id(e, Id::Item, value).map(ItemId);
    Lambda: "Callable", |_e, value| Ok(Self(value));
    MessageClass: "Script" object, |e, value| match value {
        Value::Class(class) => stored_class(e, class),
        _ => e.expected("the name of a class", value),
    };
    ComponentClass: "Script" object, |e, value| MessageClass::take(e, value).and_then(component).map(Self);
    Encoded: "Message" object, |e, value| {
        let Value::Object(class, _) = value else { return e.expected("an object such as `Class.new()`", value) };
        let class = stored_class(e, class)?;
        Ok(Encoded::new(&class.ty, e.encode(&class.layout, value)?))
    };
    Components: "Variant" object, |e, value| {
        let all = if let Value::Array(_) = value { e.values.items(value)? } else { vec![value] };
        let each = all.into_iter().map(|value| {
            if let Value::Object(class, _) = value {
                component(stored_class(e, class)?)?;
            }
            Encoded::take(e, value)
        });
        each.collect::<Outcome<_>>().map(Self)
    };
    Lot: "Lot" object, |e, value| e.take_built_in(value);
    DealTerms: "Marchland.DealTerms" object, |e, value| e.take_built_in(value);
    InstanceQuery: "Marchland.InstanceQuery" object, |e, value| e.take_built_in(value);
    GroupRank: "Marchland.GroupRank", |e, value| {
        use marchland::wire::{Input, Source, Value as _};
        let mut rank = Self::zero();
        let number = u8::take(e, value)?;
        rank.read(&mut Input::new(&[number], Source::Other))?;
        Ok(rank)
    };
}

answers! {
    (): "void" Nil, |_e, ()| Ok(Value::Null);
    Value: "Variant", |_e, it| Ok(it);
    bool: "bool" Bool, |_e, it| Ok(Value::Bool(it));
    i64: "int" Int, |_e, it| Ok(Value::Int(it));
    u64: "int" Int, |_e, it| Ok(Value::Int(it as i64));
    u32: "int" Int, |_e, it| Ok(Value::Int(it.into()));
    f32: "float" Float, |_e, it| Ok(Value::Float(it.into()));
    f64: "float" Float, |_e, it| Ok(Value::Float(it));
    Duration: "float" Float, |_e, it| Ok(Value::Float(to_seconds(it.as_millis() as u64)));
    Time: "float" Float, |_e, it| Ok(Value::Float(to_seconds(it.unix_ms())));
    Vec2: "Vector2" Vector2, |_e, it| Ok(Value::Vector2(it.into()));
    Vec3: "Vector3" Vector3, |_e, it| Ok(Value::Vector3(it.into()));
    String: "String" String, |e, it| it.as_str().give(e);
    &str: "String" String, |e, it| Ok(e.charge(STRING_STEPS)?.values.string(it)?);
    Entity: "Entity", |e, it| e.id(Id::Entity, it.0);
    CharacterId: "CharacterId", |e, it| e.id(Id::Character, it.0);
    ItemId: "ItemId", |e, it| e.id(Id::Item, it.0);
}

impl<B: AsRef<[u8]>> Answer for Stored<B> {
    const IS_OBJECT: bool = true;

    fn name() -> String {
        "Variant".into()
    }

    fn give(self, e: &mut Env<'_, '_, '_>) -> Outcome<Value> {
        e.decode(&self.0.layout, self.1.as_ref())
    }
}

/// Like [`Stored`], for a value that a client or a table has, which is plain protobuf.
pub(super) struct Sent(pub(super) Arc<Class>, pub(super) Bytes);

/// Like [`Sent`], for a table's row or a character's options, which no script has made.
pub(super) struct Assigned(pub(super) Arc<Class>, pub(super) Bytes);

answers! {
    Sent: "Variant", |e, Sent(class, bytes)| e.decode_plain(&class.layout, &bytes);
    Assigned: "Variant", |e, Assigned(class, bytes)| {
        e.charge_object(0)?.through_setters(|e| e.decode_plain(&class.layout, &bytes))
    };
}

macro_rules! built_in_answers {
    ($($ty:ty),*) => {$(
        impl Answer for $ty {
            const IS_OBJECT: bool = true;

            fn name() -> String {
                full_name(<Self as Message>::NAME)
            }

            fn give(self, e: &mut Env<'_, '_, '_>) -> Outcome<Value> {
                let bytes = Message::encode(&self);
                e.charge_object(bytes.len() / 2)?;
                Sent(e.built_in::<Self>()?, bytes.into()).give(e)
            }

            fn plain(e: &Env<'_, '_, '_>) -> Plain {
                e.host.game.api.class(short_name(<Self as Message>::NAME)).map(Plain::Class).unwrap_or_default()
            }
        }
    )*};
}

built_in_answers!(
    Arrival,
    Asset,
    Character,
    DealTerms,
    Exchange,
    Goods,
    InstanceInfo,
    LeaderboardEntry,
    Standing,
    Ticket,
    Wall
);

impl<T: Argument> Argument for Option<T> {
    const SIGNATURE: &str = T::SIGNATURE;

    fn name() -> String {
        if T::IS_OBJECT { T::name() } else { "Variant".into() }
    }

    fn take(e: &mut Env<'_, '_, '_>, value: Value) -> Outcome<Self> {
        (value != Value::Null).then(|| T::take(e, value)).transpose()
    }
}

impl<T: Answer> Answer for Option<T> {
    fn name() -> String {
        if T::IS_OBJECT { T::name() } else { "Variant".into() }
    }

    fn give(self, e: &mut Env<'_, '_, '_>) -> Outcome<Value> {
        self.map_or(Ok(Value::Null), |it| it.give(e))
    }
}

/// It is not typed, because Godot would refuse a plain array.
impl<T: Argument> Argument for Vec<T> {
    fn name() -> String {
        "Array".into()
    }

    fn take(e: &mut Env<'_, '_, '_>, value: Value) -> Outcome<Self> {
        e.values.items(value)?.into_iter().map(|item| T::take(e, item)).collect()
    }
}

impl<T: Answer> Answer for Vec<T> {
    fn name() -> String {
        Some(T::name()).filter(|item| item != "Variant").map_or("Array".into(), |item| format!("Array[{item}]"))
    }

    fn give(self, e: &mut Env<'_, '_, '_>) -> Outcome<Value> {
        e.charge(LISTED_STEPS * self.len())?;
        let items = self.into_iter().map(|item| item.give(e)).collect::<Outcome<_>>()?;
        Ok(e.values.list(Type::array_of(T::plain(e)), items)?)
    }
}

impl<K: Answer, V: Answer> Answer for Pairs<K, V> {
    fn name() -> String {
        "Dictionary".into()
    }

    fn give(self, e: &mut Env<'_, '_, '_>) -> Outcome<Value> {
        let entries = self.0.into_iter().map(|(key, value)| Ok([key.give(e)?, value.give(e)?]));
        let entries = entries.collect::<Outcome<Vec<_>>>()?;
        Ok(e.values.dictionary(Kind::Dictionary.into(), &entries)?)
    }
}

/// When a leaderboard starts a new season.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Season {
    Never,
    Daily,
    Weekly,
}

/// Enums that are never stored. Packs have their numbers, so new values go at the end.
macro_rules! choices {
    ($($ty:ident: $($variant:ident)*;)*) => {
        pub(crate) const CHOICES: &[(&str, &[&str])] = &[$((stringify!($ty), &[$(stringify!($variant)),*])),*];
        $(
            impl Argument for $ty {
                fn name() -> String {
                    full_name(stringify!($ty))
                }

                fn take(e: &mut Env<'_, '_, '_>, value: Value) -> Outcome<Self> {
                    let found = [$($ty::$variant),*].into_iter().nth(usize::take(e, value)?);
                    found.map_or_else(|| e.expected(concat!("a ", stringify!($ty)), value), Ok)
                }
            }

            impl Answer for $ty {
                fn name() -> String {
                    full_name(stringify!($ty))
                }

                fn give(self, _: &mut Env<'_, '_, '_>) -> Outcome<Value> {
                    Ok(Value::Int([$($ty::$variant),*].into_iter().take_while(|it| *it != self).count() as i64))
                }
            }
        )*
    };
}

choices! {
    Keep: Best Latest Sum;
    LineClass: Routine Purchase Trade Grant Migrated Delivery;
    Season: Never Daily Weekly;
    Staff: Viewer GameMaster;
    Walk: Walking Arrived NoPath;
}
