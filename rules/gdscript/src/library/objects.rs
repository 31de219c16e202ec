//! The methods of objects and callables.

pub(super) mod reflection;

use super::{Arguments, Table, boolean, int};
use crate::run::{Callable, Error, Evaluator, Outcome, Value, ensure, mismatch};
use crate::tree::{Member, Symbol};

pub(super) const OF_OBJECTS: Table = &[
    ("new(...) -> Variant", |e, a| {
        if let Value::Class(class) = a.this {
            e.instantiate(class, a.values)
        } else {
            mismatch("a class", "an instance")
        }
    }),
    ("get_script() -> Variant", |e, a| {
        Ok(if let Value::Object(class, _) = a.this { reflection::script(e, class) } else { Value::Null })
    }),
    ("get_class() -> String", |e, a| reflection::class_of(e, a.this).and_then(|name| e.string(name))),
    ("is_class(String) -> bool", reflection::is_class),
    ("get_property_list() -> Array", reflection::property_list),
    ("get_script_property_list() -> Array", reflection::script_property_list),
    ("get_global_name() -> StringName", reflection::global_name),
    ("get_base_script() -> GDScript", reflection::base_script),
    ("get_instance_base_type() -> StringName", reflection::instance_base_type),
    ("can_instantiate() -> bool", |_, a| reflection::this_script(a).and_then(|_| boolean(true))),
    ("to_string() -> String", |e, a| e.show(a.this).and_then(|text| e.string(&text))),
    ("has_method(StringName) -> bool", |e, a| e.text(a.get(0)).and_then(|name| boolean(has_method(e, a.this, &name)))),
    ("call(StringName, ...) -> Variant", |e, a| {
        e.text(a.get(0)).and_then(|name| e.call_named(a.this, &name, &a.values[1..]))
    }),
    ("callv(StringName, Array) -> Variant", |e, a| {
        let arguments = e.items(a.get(1))?;
        e.text(a.get(0)).and_then(|name| e.call_named(a.this, &name, &arguments))
    }),
    ("get(StringName) -> Variant", |e, a| {
        let Some(name) = symbol(e, a)? else { return Ok(Value::Null) };
        Ok(e.try_member(a.this, name)?.unwrap_or_default())
    }),
    ("set(StringName, Variant)", |e, a| {
        if let (Value::Object(class, _) | Value::Class(class), Some(name)) = (a.this, symbol(e, a)?)
            && matches!(
                (a.this, e.program.tree.member(class, name)),
                (Value::Object(..), Some((_, Member::Field(_)))) | (_, Some((_, Member::Static(_))))
            )
        {
            e.set_member(a.this, name, a.get(1))?;
        }
        Ok(Value::Null)
    }),
];

pub(super) const OF_CALLABLES: Table = &[
    ("call(...) -> Variant", |e, a| e.call(a.this, a.values)),
    ("callv(Array) -> Variant", |e, a| e.items(a.get(0)).and_then(|arguments| e.call(a.this, &arguments))),
    ("bind(...) -> Callable", |e, a| bind(e, a.this, 0, a.values)),
    ("bindv(Array) -> Callable", |e, a| e.items(a.get(0)).and_then(|added| bind(e, a.this, 0, &added))),
    ("unbind(int) -> Callable", |e, a| {
        ensure((1..=i32::MAX.into()).contains(&a.int(0)), "`unbind` needs a positive count")?;
        bind(e, a.this, a.int(0) as usize, &[])
    }),
    ("is_null() -> bool", |e, a| {
        if matches!(e.callable(a.this)?, Callable::Named(..)) {
            e.note_kept_value();
        }
        boolean(!e.is_true(a.this))
    }),
    ("is_valid() -> bool", |e, a| match unbound(e, a.this)?.0 {
        Callable::Method(receiver, name) => boolean(has_method(e, receiver, &e.program.tree[name])),
        Callable::Named(receiver, name) => e.text(name).and_then(|name| boolean(has_method(e, receiver, &name))),
        other => boolean(!matches!(other, Callable::Null)),
    }),
    ("get_method() -> StringName", |e, a| match unbound(e, a.this)?.0 {
        Callable::Global(name) | Callable::Method(_, name) => e.string_name(name),
        Callable::Named(_, name) => e.coerce(crate::Kind::StringName, name),
        Callable::Lambda(id, _) => e.string_name(e.program.tree[id].name),
        Callable::Null | Callable::Bound { .. } => e.zero(crate::Kind::StringName.into()),
    }),
    ("get_argument_count() -> int", |e, a| {
        let (callable, change) = unbound(e, a.this)?;
        let function = match callable {
            Callable::Method(receiver, name) => e.method(receiver, name),
            Callable::Lambda(id, _) => Some(id),
            Callable::Null | Callable::Global(_) | Callable::Named(..) | Callable::Bound { .. } => None,
        };
        let function = function.ok_or(Error::Invalid("only the arguments of a script's function can be counted"))?;
        int(e.program.tree[function].parameters.len() as i64 + change)
    }),
];

fn symbol(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<Option<Symbol>> {
    Ok(e.program.symbol(&e.text(a.get(0))?))
}

fn has_method(e: &Evaluator<'_>, receiver: Value, name: &str) -> bool {
    if e.method_named(receiver, name).is_some() {
        return true;
    }
    if reflection::OF_SCRIPTS.contains(&name) {
        return matches!(receiver, Value::Class(_));
    }
    super::find(Some(receiver.kind()), name).is_some()
}

fn bind(e: &mut Evaluator<'_>, inner: Value, dropped: usize, added: &[Value]) -> Outcome {
    e.make_callable(Callable::Bound { inner, dropped, added: added.into() })
}

/// The innermost callable, and how many more arguments than that the outer one takes.
fn unbound(e: &mut Evaluator<'_>, mut callable: Value) -> Outcome<(Callable, i64)> {
    let mut change = 0;
    while let Callable::Bound { inner, dropped, added } = e.callable(callable)? {
        e.spend(1)?;
        change += dropped as i64 - added.len() as i64;
        callable = inner;
    }
    Ok((e.callable(callable)?, change))
}
