//! A game's derived schema as one script: a function for each route, a signal for each event and own component, and a
//! class for each type.

use std::collections::BTreeMap;
use std::fmt::Write;

use marchland_rules::schema::{self, Definition, Kind, RouteSchema, Scalar, Schema, Type};

use super::class::{Class, Field, Label, Value};
use super::names::{free_field, free_function, free_type, free_value, inner, public, snake};
use super::{IGNORED_WARNINGS, aliases, comment, signature};
use crate::bindings::{CHARACTER, HEADER, Scope, one_line};

/// `gdformat` would wrap a line with more.
const SHAPE_BYTES_PER_LINE: usize = 25;
/// The script's own members, and the variables in its functions, which must not hide a member.
const MEMBERS: &str = "own components_of new client entity event code codes body message reply on_outdated";
/// The members of a class that extends `MarchlandReply`.
const REPLY_MEMBERS: &str = "arrived code body is_unknown is_complete is_ok reason read_into complete message";

struct Script<'a> {
    schema: &'a Schema,
    /// How the script refers to each type: `_Class` or `Script.Enum`.
    names: BTreeMap<&'a str, String>,
    types: Scope,
    members: Scope,
    /// By their GDScript names.
    classes: BTreeMap<String, Class>,
}

pub(crate) fn script(schema: &Schema, class: &str) -> String {
    let mut types = Scope::with([class, "Which", "SHAPES"]);
    let [kinds, components] = ["EntityKind", "Components"].map(|name| types.claim(name.to_owned(), "Type"));
    let components = inner(&components);
    let names = schema.types.definitions.iter().map(|(name, definition)| {
        let claimed = types.claim(free_type(&pascal(name)), "Message");
        (name.as_str(), if definition.kind == Kind::Enum { format!("{class}.{claimed}") } else { inner(&claimed) })
    });
    let names = names.collect();
    let mut script =
        Script { schema, names, types, members: Scope::with(MEMBERS.split(' ')), classes: BTreeMap::new() };
    for (name, definition) in schema.types.definitions.iter().filter(|(_, definition)| definition.kind != Kind::Enum) {
        script.add_class(script.names[name.as_str()].clone(), definition);
    }
    script.add_components(&components);

    let mut out = format!(
        "# {HEADER}\n# gdlint: disable=max-file-lines,max-line-length,max-public-methods,function-arguments-number\n\
         # gdlint: disable=constant-name\n{IGNORED_WARNINGS}class_name {class}\nextends RefCounted\n\
         ## The game's routes, events and components.\n##\n\
         ## Routes are static functions. For the signals and [member own], create an instance and keep it.\n"
    );
    let functions: Vec<_> =
        schema.routes.iter().map(|route| script.members.claim(free_function(&lower(&route.name)), "_action")).collect();
    let handlers = script.signals(&mut out, &components);
    script.enums(&mut out, &kinds);
    let mut body = String::new();
    script.instance(&mut body, &components, &handlers);
    let mut replies = BTreeMap::new();
    for (route, function) in schema.routes.iter().zip(functions) {
        let message = &script.names[route.reply.as_str()];
        let reply = (!script.classes[message].fields.is_empty()).then(|| {
            let name = || inner(&script.types.claim(format!("{}Reply", public(message)), "Type"));
            replies.entry(message.clone()).or_insert_with(name).clone()
        });
        script.route(&mut body, route, &function, reply.as_deref());
    }
    let messages = script.names.values().filter(|name| script.classes.contains_key(*name));
    aliases(&mut out, messages.chain([&components]).chain(replies.values()).map(String::as_str));
    script.shapes(&mut out);
    out.push_str(&body);
    for (message, name) in &replies {
        reply(&mut out, name, &script.classes[message]);
    }
    for class in script.classes.values() {
        class.emit(&mut out);
    }
    out
}

/// The branches that emit the signals.
struct Handlers {
    events: String,
    own: String,
}

impl Script<'_> {
    /// The member of the script under which games find a type.
    fn public_name(&self, ty: &str) -> &str {
        let name = &self.names[ty];
        name.split_once('.').map_or_else(|| public(name), |(_, enumeration)| enumeration)
    }

    fn add_class(&mut self, name: String, definition: &Definition) {
        let is_oneof = definition.kind == Kind::Oneof;
        let mut scope = Scope::with(if is_oneof { &["which", "chosen"][..] } else { &[] }.iter().copied());
        let mut fields = Vec::new();
        for (field, constant) in definition.fields.iter().zip(constants(definition)) {
            let (value, label) = match &field.ty {
                ty if is_oneof => (self.value(ty), Label::Variant { constant }),
                Type::Optional(inner) => (self.value(inner), Label::Optional { oneof: None }),
                Type::List(inner) => (self.value(inner), Label::List { packed: true }),
                Type::Map(key, value) => {
                    let entry = self.add_entry(key, value);
                    (self.value(value), Label::Map { key: self.value(key).ty().to_owned(), entry })
                }
                single => (self.value(single), Label::Plain),
            };
            let mut field = Field {
                name: free_field(&lower(&field.name)),
                number: field.number,
                doc: one_line(&field.doc),
                value,
                label,
            };
            field.name = scope.claim(field.name, "_value");
            while field.marker().is_some_and(|marker| !scope.take(marker)) {
                field.name = scope.claim(field.name, "_value");
            }
            fields.push(field);
        }
        self.classes.insert(name.clone(), Class { name, doc: one_line(&definition.doc), fields });
    }

    /// Adds the class for the entries of a map, and returns its name.
    fn add_entry(&mut self, key: &Type, value: &Type) -> String {
        let word = |ty: &Type| match ty {
            Type::Named(name) => self.public_name(name).to_owned(),
            scalar => pascal(serde_json::json!(scalar).as_str().unwrap_or_default()),
        };
        let name = inner(&self.types.claim(format!("{}To{}", word(key), word(value)), "Entry"));
        let field = |name: &str, number, ty| Field {
            name: name.to_owned(),
            number,
            doc: String::new(),
            value: self.value(ty),
            label: Label::Plain,
        };
        let fields = vec![field("key", 1, key), field("value", 2, value)];
        self.classes.insert(name.clone(), Class { name: name.clone(), doc: String::new(), fields });
        name
    }

    /// A look is a message whose field numbers are component codes.
    fn add_components(&mut self, name: &str) {
        let mut scope = Scope::with([]);
        let fields = self.visible().map(|(component, ty)| Field {
            name: scope.claim(free_field(&lower(&component.name)), "_value"),
            number: component.code,
            doc: one_line(&self.schema.types.definitions[ty].doc),
            value: Value::Message(self.names[ty.as_str()].clone()),
            label: Label::Optional { oneof: None },
        });
        let doc = "The components of an entity. Those that it lacks or hides are [code]null[/code].".to_owned();
        let class = Class { name: name.to_owned(), doc, fields: fields.collect() };
        self.classes.insert(name.to_owned(), class);
    }

    /// The components that clients can receive, with their types.
    fn visible(&self) -> impl Iterator<Item = (&schema::ComponentSchema, &String)> {
        self.schema.components.iter().filter_map(|component| Some((component, component.ty.as_ref()?)))
    }

    fn value(&self, ty: &Type) -> Value {
        let varint = |method| Value::Integer { wire: 0, method };
        match ty {
            Type::Scalar(Scalar::Bool | Scalar::Unit) => Value::Bool,
            Type::Scalar(Scalar::U8 | Scalar::U16 | Scalar::U32) => varint("uint32"),
            Type::Scalar(Scalar::I8 | Scalar::I16 | Scalar::I32) => varint("sint32"),
            Type::Scalar(Scalar::I64) => varint("sint64"),
            Type::Scalar(
                Scalar::U64 | Scalar::Entity | Scalar::Character | Scalar::Item | Scalar::Duration | Scalar::Time,
            ) => varint("uint64"),
            Type::Scalar(Scalar::F32) => Value::Float,
            Type::Scalar(Scalar::F64) => Value::Double,
            Type::Scalar(Scalar::String) => Value::String,
            Type::Scalar(Scalar::Bytes) => Value::Bytes,
            Type::Named(name) => {
                let (definition, class) = (&self.schema.types.definitions[name], self.names[name.as_str()].clone());
                match definition.kind {
                    Kind::Enum => Value::Enum { name: class, zero: constants(definition).swap_remove(0) },
                    Kind::Struct if name == "Vec2" && is_vector(definition, &[("x", 1), ("y", 2)]) => Value::Vector2,
                    Kind::Struct if name == "Vec3" && is_vector(definition, &[("x", 1), ("y", 3), ("z", 2)]) => {
                        Value::Vector3
                    }
                    Kind::Struct | Kind::Oneof => Value::Message(class),
                }
            }
            Type::Optional(inner) | Type::List(inner) | Type::Map(_, inner) => self.value(inner),
        }
    }

    fn signals(&mut self, out: &mut String, components: &str) -> Handlers {
        let mut handlers = Handlers { events: String::new(), own: String::new() };
        let mut declarations = String::new();
        for event in &self.schema.events {
            let name = self.members.claim(free_field(&lower(&event.name)), "_event");
            let class = &self.names[event.ty.as_str()];
            comment(&mut declarations, "", &self.classes[class].doc);
            signature(&mut declarations, &format!("signal {name}"), &[format!("event: {class}")], "");
            let _ = writeln!(
                handlers.events,
                "\tif code == {}:\n\t\tvar event := {class}.decode(body)\n\
                 \t\tif event != null:\n\t\t\t{name}.emit(event)",
                event.code
            );
        }
        for field in &self.classes[components].fields {
            let name = self.members.claim(free_field(&format!("{}_changed", field.name)), "_event");
            let doc = "The player's component was added or changed. [code]null[/code] if it was removed.";
            comment(&mut declarations, "", doc);
            signature(&mut declarations, &format!("signal {name}"), &[format!("component: {}", field.ty())], "");
            let _ = writeln!(handlers.own, "\tif {} in codes:\n\t\t{name}.emit(own.{})", field.number, field.name);
        }
        if !declarations.is_empty() {
            let _ = write!(out, "\n{declarations}");
        }
        handlers
    }

    fn enums(&self, out: &mut String, kinds: &str) {
        let _ = writeln!(
            out,
            "\n## Values of [member MarchlandEntity.kind]: the first component that an entity was spawned with.\n\
             enum {kinds} {{\n\tCHARACTER = {CHARACTER},"
        );
        let mut scope = Scope::with(["CHARACTER"]);
        for component in &self.schema.components {
            let _ = writeln!(out, "\t{} = {},", scope.claim(upper(&component.name), "_COMPONENT"), component.code);
        }
        out.push_str("}\n");
        for (name, definition) in
            self.schema.types.definitions.iter().filter(|(_, definition)| definition.kind == Kind::Enum)
        {
            out.push('\n');
            comment(out, "", &one_line(&definition.doc));
            let _ = writeln!(out, "enum {} {{", self.public_name(name));
            for (variant, constant) in definition.fields.iter().zip(constants(definition)) {
                comment(out, "\t", &one_line(&variant.doc));
                let _ = writeln!(out, "\t{constant} = {},", variant.number);
            }
            out.push_str("}\n");
        }
    }

    fn shapes(&self, out: &mut String) {
        let events = self.schema.events.iter().map(|event| (event.code, event.shape));
        let components = self.schema.components.iter().filter_map(|it| Some((it.code, it.shape?)));
        let lines = BTreeMap::from_iter(events.chain(components)).into_iter();
        let lines = String::from_iter(lines.map(|(code, shape)| format!("\n\t{code}: {shape},")));
        let end = if lines.is_empty() { "" } else { "\n" };
        let _ = writeln!(out, "\nconst _SHAPES: Dictionary[int, int] = {{{lines}{end}}}");
    }

    fn instance(&self, out: &mut String, components: &str, Handlers { events, own }: &Handlers) {
        let [mut connect, mut functions] = [String::new(), String::new()];
        if !events.is_empty() {
            connect.push_str("\tclient.event.connect(_on_event)\n\tclient.area_event.connect(_on_area_event)\n");
            let _ = write!(
                functions,
                "\n\nfunc _on_area_event(code: int, _where: Vector2, body: PackedByteArray) -> void:\n\
                 \t_on_event(code, body)\n\n\nfunc _on_event(code: int, body: PackedByteArray) -> void:\n\
                 \tcode = MarchlandShapes.code_to_read(_SHAPES, code, body, _client.note_outdated)\n{events}"
            );
        }
        let codes = if own.is_empty() { "_codes" } else { "codes" };
        let _ = write!(
            out,
            "\n## The player's components. They arrive just after [method MarchlandClient.enter] returns.\n\
             var own: {components}\n\nvar _client: MarchlandClient\n\n\n\
             func _init(client: MarchlandClient) -> void:\n\t_client = client\n\
             \town = _decode(client.own.encode(), client.note_outdated)\n\
             \tclient.own.changed.connect(_on_own_changed)\n\
             {connect}{functions}\n\n\
             func _on_own_changed({codes}: Array[int]) -> void:\n\
             \town = _decode(_client.own.encode(), _client.note_outdated)\n{own}\n\n\
             static func _decode(body: PackedByteArray, on_outdated: Callable) -> {components}:\n\
             \tvar message := {components}.decode(MarchlandShapes.readable(_SHAPES, body, on_outdated))\n\
             \treturn message if message != null else {components}.new()\n\n\n\
             ## The components of an entity in view that everyone sees.\n\
             static func components_of(entity: MarchlandEntity) -> {components}:\n\
             \tif entity.decoded_look == null:\n\t\tentity.decoded_look = _decode(entity.look, entity.on_outdated)\n\
             \treturn entity.decoded_look as {components}\n"
        );
    }

    /// The fields of a request become arguments, unless one of them needs a marker or excludes the others.
    fn route(&self, out: &mut String, route: &RouteSchema, function: &str, reply: Option<&str>) {
        let request = &self.classes[&self.names[route.request.as_str()]];
        let mut arguments = vec!["client: MarchlandClient".to_owned()];
        let mut body = String::new();
        if request.variants().next().is_some() || request.fields.iter().any(|field| field.marker().is_some()) {
            arguments.push(format!("message: {}", request.name));
        } else {
            let mut scope = self.members.clone();
            let _ = writeln!(body, "\tvar message := {}.new()", request.name);
            for field in &request.fields {
                let argument = scope.claim(field.name.clone(), "_value");
                arguments.push(format!("{argument}: {}", field.ty()));
                let _ = writeln!(body, "\tmessage.{} = {argument}", field.name);
            }
        }
        out.push_str("\n\n");
        let waiting = if route.notify { " There is no need to await it." } else { "" };
        comment(out, "", format!("Calls [code]{}[/code].{waiting} {}", route.name, request.doc).trim_end());
        let returned = format!(" -> {}:", reply.unwrap_or("MarchlandReply"));
        signature(out, &format!("static func {function}"), &arguments, &returned);
        let code = route.code;
        let parts =
            route.shape.chunks(SHAPE_BYTES_PER_LINE).map(|part| format!("\"{}\".hex_decode()", hex::encode(part)));
        // The schema of an earlier release has no shapes.
        let mut lines = Vec::from_iter(parts);
        let last = lines.pop().map_or(String::new(), |part| part + " + ");
        lines.push(last + "message.encode()");
        let _ = writeln!(body, "\tvar body := {}", lines.join("\n\tbody += "));
        let _ = match reply {
            Some(reply) => writeln!(
                out,
                "{body}\tvar reply := {reply}.new()\n\tawait client.act({code}, body, reply)\n\
                 \treply.read_into(reply.message.merge_from)\n\treturn reply"
            ),
            None => writeln!(out, "{body}\treturn await client.act({code}, body)"),
        };
    }
}

/// A `MarchlandReply` that also has the fields of the reply's message.
fn reply(out: &mut String, name: &str, message: &Class) {
    let _ = writeln!(
        out,
        "\n\n## A reply. Its fields are zero unless [method is_ok] is true.\nclass {name}:\n\textends MarchlandReply\n\
         \tvar message := {}.new()",
        message.name
    );
    let mut scope = Scope::with(REPLY_MEMBERS.split(' '));
    let which = message.variants().next().map(|_| ("which".to_owned(), format!("{}.Which", message.name)));
    let fields = message.fields.iter().flat_map(|field| {
        [Some((field.name.clone(), field.ty())), field.marker().map(|marker| (marker, "bool".to_owned()))]
    });
    for (member, ty) in [which].into_iter().chain(fields).flatten() {
        let name = scope.claim(member.clone(), "_value");
        let _ = writeln!(out, "\tvar {name}: {ty}:\n\t\tget:\n\t\t\treturn message.{member}");
    }
}

fn is_vector(definition: &Definition, axes: &[(&str, u32)]) -> bool {
    let fields = definition.fields.iter().map(|field| (field.name.as_str(), field.number, &field.ty));
    fields.eq(axes.iter().map(|&(name, number)| (name, number, &Type::Scalar(Scalar::F32))))
}

/// The names of a type's variants as constants.
fn constants(definition: &Definition) -> Vec<String> {
    let mut scope = Scope::with([]);
    definition.fields.iter().map(|variant| scope.claim(upper(&variant.name), "_VALUE")).collect()
}

/// In snake case. Rust's `_1` would be left with a digit in front.
fn lower(name: &str) -> String {
    let name = snake(&name.replace('.', "_"));
    if name.starts_with(char::is_alphabetic) { name } else { snake(&format!("value_{name}")) }
}

fn upper(name: &str) -> String {
    free_value(&lower(name).to_uppercase())
}

fn pascal(name: &str) -> String {
    let name = if name.trim_start_matches('_').starts_with(char::is_alphabetic) { name.into() } else { lower(name) };
    let capitalised = |word: &str| {
        let mut letters = word.chars();
        letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect::<String>()
    };
    name.split('_').map(capitalised).collect()
}
