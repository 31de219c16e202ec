//! A game's derived schema as one script: a function for each route, a signal for each event and own component, both
//! for each layer, and a class for each type.

use std::collections::BTreeMap;
use std::fmt::Write;

use anyhow::Result;
use marchland_rules::schema::values::ValueType;
use marchland_rules::schema::{self, Definition, Kind, RouteSchema, Scalar, Schema, SharedEnum, Type};

use super::class::{Base, Class, Field, Label, Value};
use super::layers::{self, Layer};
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
    /// The names of each type's variants.
    constants: BTreeMap<&'a str, Vec<String>>,
    types: Scope,
    members: Scope,
    /// By their GDScript names.
    classes: BTreeMap<String, Class>,
    /// For the code of a component: those of its subclasses, in the order of their names.
    subclasses: BTreeMap<u32, Vec<u32>>,
}

pub(crate) fn script(schema: &Schema, class: &str) -> Result<String> {
    let mut types = Scope::with([class, "Which", "SHAPES"]);
    let mut members = Scope::with(MEMBERS.split(' '));
    if !schema.layers.is_empty() {
        types.take("LAYERS".to_owned());
        members = Scope::with(MEMBERS.split(' ').chain(layers::VARIABLES));
    }
    let [kinds, components] = ["EntityKind", "Components"].map(|name| types.claim(name.to_owned(), "Type"));
    let components = inner(&components);
    let mut names = BTreeMap::new();
    let mut constants = BTreeMap::new();
    for (name, definition) in &schema.types.definitions {
        let claimed =
            types.claim_for(format!("the type `{name}`"), free_type(&type_name(name, definition)), "Message")?;
        let claimed = if definition.kind == Kind::Enum { format!("{class}.{claimed}") } else { inner(&claimed) };
        names.insert(name.as_str(), claimed);
        constants.insert(name.as_str(), constants_of(name, definition)?);
    }
    let mut script =
        Script { schema, names, constants, types, members, classes: BTreeMap::new(), subclasses: BTreeMap::new() };
    for (name, definition) in schema.types.definitions.iter().filter(|(_, definition)| definition.kind != Kind::Enum) {
        script.add_class(name, definition)?;
    }
    script.add_components(&components)?;
    script.add_bases();

    let mut out = format!(
        "# {HEADER}\n# gdlint: disable=max-file-lines,max-line-length,max-public-methods,function-arguments-number\n\
         # gdlint: disable=constant-name\n{IGNORED_WARNINGS}class_name {class}\nextends RefCounted\n\
         ## The game's routes, events and components.\n##\n\
         ## Routes are static functions. For the signals and [member own], create an instance and keep it.\n"
    );
    let mut functions = Vec::new();
    for RouteSchema { name, .. } in &schema.routes {
        functions.push(script.members.claim_for(
            format!("the route `{name}`"),
            free_function(&lower(name)),
            "_action",
        )?);
    }
    // A route and its event often have one name. Godot reports a signal that is mistaken for the function.
    script.members = script.members.reserved();
    let layers = script.name_layers()?;
    let handlers = script.signals(&mut out, &components, &layers)?;
    script.enums(&mut out, &kinds)?;
    let mut body = String::new();
    script.instance(&mut body, &components, &handlers);
    layers.iter().for_each(|layer| layer.getter(&mut body));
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
    layers::table(&mut out, &layers);
    script.shapes(&mut out);
    out.push_str(&body);
    for (message, name) in &replies {
        reply(&mut out, name, &script.classes[message]);
    }
    for class in script.classes.values() {
        class.emit(&mut out);
    }
    Ok(out)
}

/// The branches that emit the signals.
struct Handlers {
    events: String,
    own: String,
    cells: String,
}

impl<'a> Script<'a> {
    /// The member of the script under which games find a type.
    fn public_name(&self, ty: &str) -> &str {
        let name = &self.names[ty];
        name.split_once('.').map_or_else(|| public(name), |(_, enumeration)| enumeration)
    }

    fn add_class(&mut self, ty: &str, definition: &Definition) -> Result<()> {
        let is_oneof = definition.kind == Kind::Oneof;
        let mut scope = Scope::with(if is_oneof { &["which", "chosen"][..] } else { &[] }.iter().copied());
        let mut fields = Vec::new();
        for (at, field) in definition.fields.iter().enumerate() {
            let (value, label) = match &field.ty {
                body if is_oneof => (self.value(body), Label::Variant { constant: self.constants[ty][at].clone() }),
                Type::Optional(inner) => (self.value(inner), Label::Optional { oneof: None }),
                Type::List(inner) => (self.value(inner), Label::List { packed: true }),
                Type::Map(key, value) => {
                    let entry = self.add_entry(key, value);
                    (self.value(value), Label::Map { key: self.value(key).ty().to_owned(), entry })
                }
                single => (self.value(single), Label::Plain),
            };
            let name = scope.claim_for(format!("`{ty}.{}`", field.name), free_field(&field_name(field)), "_value")?;
            let mut field = Field { name, number: field.tag(), doc: one_line(&field.doc), value, label };
            while field.marker().is_some_and(|marker| !scope.take(marker)) {
                field.name = scope.claim(field.name, "_value");
            }
            fields.push(field);
        }
        let name = self.names[ty].clone();
        self.classes.insert(name.clone(), Class { name, doc: one_line(&definition.doc), fields, base: None });
        Ok(())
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
        self.classes.insert(name.clone(), Class { name: name.clone(), doc: String::new(), fields, base: None });
        name
    }

    /// A look is a message whose field numbers are component codes.
    fn add_components(&mut self, name: &str) -> Result<()> {
        let mut scope = Scope::with([]);
        let mut fields = Vec::new();
        for (component, ty) in self.visible() {
            fields.push(Field {
                name: scope.claim_for(source_of(component), free_field(&lower(&component.name)), "_value")?,
                number: component.code,
                doc: one_line(&self.schema.types.definitions[ty].doc),
                value: Value::Message(self.names[ty.as_str()].clone()),
                label: Label::Optional { oneof: None },
            });
        }
        let doc = "The components of an entity. Those that it lacks or hides are [code]null[/code].".to_owned();
        let class = Class { name: name.to_owned(), doc, fields, base: None };
        self.classes.insert(name.to_owned(), class);
        Ok(())
    }

    /// Lets the class of a component extend that of its base, unless one of their variables differs.
    fn add_bases(&mut self) {
        let by_name = BTreeMap::from_iter(self.schema.components.iter().map(|it| (it.name.as_str(), it)));
        let class_of = |component: &schema::ComponentSchema| Some(&self.classes[&self.names[component.ty.as_deref()?]]);
        let base_of = |component: &schema::ComponentSchema| {
            let base = *by_name.get(component.base.as_deref()?)?;
            class_of(component)?.starts_with(class_of(base)?).then_some(base)
        };
        let mut bases = Vec::new();
        for component in by_name.values().copied() {
            // The limit ends a cycle in a schema that is not a game's.
            for base in std::iter::successors(base_of(component), |it| base_of(it)).take(by_name.len()) {
                self.subclasses.entry(base.code).or_default().push(component.code);
            }
            if let Some((class, base)) = class_of(component).zip(base_of(component).and_then(class_of)) {
                bases.push((class.name.clone(), Base { name: base.name.clone(), fields: base.fields.len() }));
            }
        }
        for (name, base) in bases {
            self.classes.get_mut(&name).expect("it was just read").base = Some(base);
        }
    }

    /// The lines that give a missing component the value of its first subclass, as `ctx.component` does.
    fn stand_ins(&self, components: &str) -> String {
        let names = BTreeMap::from_iter(self.classes[components].fields.iter().map(|it| (it.number, &it.name)));
        let mut lines = String::new();
        // A class with more ancestors is filled later, so that only components which the entity has stand in.
        let ancestors = |code: &u32| self.subclasses.values().filter(|codes| codes.contains(code)).count();
        let mut bases = Vec::from_iter(&self.subclasses);
        bases.sort_by_key(|(code, _)| ancestors(code));
        for (base, subclasses) in bases {
            for subclass in subclasses {
                let (base, subclass) = (names[base], names[subclass]);
                let _ = writeln!(lines, "\t\tif message.{base} == null:\n\t\t\tmessage.{base} = message.{subclass}");
            }
        }
        if lines.is_empty() { lines } else { format!("\tif message != null:\n{lines}") }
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
                    Kind::Enum => {
                        let zero = definition.values().position(|value| value == 0);
                        let zero = zero.map(|at| self.constants[name.as_str()][at].clone());
                        Value::Enum { name: class, zero }
                    }
                    Kind::Struct if let Some(ty) = self.schema.types.value_type(name) => built_in(ty),
                    Kind::Struct | Kind::Oneof => Value::Message(class),
                }
            }
            Type::Optional(inner) | Type::List(inner) | Type::Map(_, inner) => self.value(inner),
        }
    }

    fn name_layers(&mut self) -> Result<Vec<Layer<'a>>> {
        let mut layers = Vec::new();
        for layer in &self.schema.layers {
            let source = format!("the layer `{}`", layer.name);
            let name = lower(&layer.name);
            let class = self.names[layer.ty.as_str()].clone();
            layers.push(Layer {
                schema: layer,
                enums: layers::enums_of(&self.classes[&class]),
                class,
                getter: self.members.claim_for(source.clone(), free_function(&format!("{name}_at")), "_cell")?,
                signal: self.members.claim_for(source, format!("{name}_cell_changed"), "_event")?,
            });
        }
        Ok(layers)
    }

    fn signals(&mut self, out: &mut String, components: &str, layers: &[Layer<'_>]) -> Result<Handlers> {
        let mut handlers = Handlers { events: String::new(), own: String::new(), cells: String::new() };
        let mut declarations = String::new();
        for event in &self.schema.events {
            let source = format!("the event `{}`", event.name);
            let name = self.members.claim_for(source, free_field(&lower(&event.name)), "_event")?;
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
        let sources = Vec::from_iter(self.visible().map(|(component, _)| source_of(component)));
        for (field, source) in self.classes[components].fields.iter().zip(sources) {
            let name = free_field(&format!("{}_changed", field.name));
            let name = self.members.claim_for(format!("the signal of {source}"), name, "_event")?;
            let doc = "The player's component was added or changed. [code]null[/code] if it was removed.";
            comment(&mut declarations, "", doc);
            signature(&mut declarations, &format!("signal {name}"), &[format!("component: {}", field.ty())], "");
            let subclasses = self.subclasses.get(&field.number).into_iter().flatten();
            for (at, code) in [&field.number].into_iter().chain(subclasses).enumerate() {
                let keyword = if at == 0 { "if" } else { "elif" };
                let _ = writeln!(handlers.own, "\t{keyword} {code} in codes:\n\t\t{name}.emit(own.{})", field.name);
            }
        }
        for layer in layers {
            layer.declare_signal(&mut declarations);
            layer.emit_signal(&mut handlers.cells);
        }
        if !declarations.is_empty() {
            let _ = write!(out, "\n{declarations}");
        }
        Ok(handlers)
    }

    fn enums(&self, out: &mut String, kinds: &str) -> Result<()> {
        let _ = writeln!(
            out,
            "\n## Values of [member MarchlandEntity.kind]: the first component that an entity was spawned with.\n\
             enum {kinds} {{\n\tCHARACTER = {CHARACTER},"
        );
        let mut scope = Scope::with(["CHARACTER"]);
        for component in &self.schema.components {
            let kind = scope.claim_for(source_of(component), upper(&component.name), "_COMPONENT")?;
            let _ = writeln!(out, "\t{kind} = {},", component.code);
        }
        out.push_str("}\n");
        let mut shared = String::new();
        for (name, definition) in
            self.schema.types.definitions.iter().filter(|(_, definition)| definition.kind == Kind::Enum)
        {
            // Godot does not let the values of one enum pass for those of an equal one.
            if let Some(SharedEnum { script, path }) = self.schema.shared_enums.get(name) {
                let script = serde_json::json!(format!("res://{script}"));
                let _ = writeln!(shared, "const {} := preload({script}).{}", self.public_name(name), path.join("."));
                continue;
            }
            out.push('\n');
            comment(out, "", &one_line(&definition.doc));
            let _ = writeln!(out, "enum {} {{", self.public_name(name));
            for (variant, constant) in definition.fields.iter().zip(&self.constants[name.as_str()]) {
                comment(out, "\t", &one_line(&variant.doc));
                let _ = writeln!(out, "\t{constant} = {},", variant.number);
            }
            out.push_str("}\n");
        }
        if !shared.is_empty() {
            let _ = write!(out, "\n{shared}");
        }
        Ok(())
    }

    fn shapes(&self, out: &mut String) {
        let events = self.schema.events.iter().map(|event| (event.code, event.shape));
        let components = self.schema.components.iter().filter_map(|it| Some((it.code, it.shape?)));
        let lines = BTreeMap::from_iter(events.chain(components)).into_iter();
        let lines = String::from_iter(lines.map(|(code, shape)| format!("\n\t{code}: {shape},")));
        let end = if lines.is_empty() { "" } else { "\n" };
        let _ = writeln!(out, "\nconst _SHAPES: Dictionary[int, int] = {{{lines}{end}}}");
    }

    fn instance(&self, out: &mut String, components: &str, Handlers { events, own, cells }: &Handlers) {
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
        if !cells.is_empty() {
            connect.push_str("\tclient.world.layers.cell_changed.connect(_on_cell_changed)\n");
            let _ = write!(functions, "\n\nfunc _on_cell_changed(layer: String, cell: Vector2i) -> void:\n{cells}");
        }
        let stand_ins = self.stand_ins(components);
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
             {stand_ins}\treturn message if message != null else {components}.new()\n\n\n\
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
    let mut forward = |field: Option<&Field>, member: &str, ty: &str| {
        let declaration = format!("var {}: {ty}:", scope.claim(member.to_owned(), "_value"));
        let line = field.map_or_else(|| format!("\t{declaration}"), |field| field.annotated(&declaration));
        let _ = writeln!(out, "{line}\n\t\tget:\n\t\t\treturn message.{member}");
    };
    if message.variants().next().is_some() {
        forward(None, "which", &format!("{}.Which", message.name));
    }
    for field in &message.fields {
        forward(Some(field), &field.name, &field.ty());
        if let Some(marker) = field.marker() {
            forward(None, &marker, "bool");
        }
    }
}

fn source_of(component: &schema::ComponentSchema) -> String {
    format!("the component `{}`", component.name)
}

fn built_in(ty: &ValueType) -> Value {
    let name = ty.godot;
    let initial = if name.starts_with("Vector") { format!("{name}.ZERO") } else { format!("{name}()") };
    Value::BuiltIn { name, method: name.to_lowercase(), initial }
}

/// The names of a type's variants as constants.
fn constants_of(ty: &str, definition: &Definition) -> Result<Vec<String>> {
    if definition.kind == Kind::Struct {
        return Ok(Vec::new());
    }
    let mut scope = Scope::with([]);
    let constant = |variant: &schema::Field| {
        let name = variant.spelling.as_deref().map_or_else(|| upper(&variant.name), free_value);
        scope.claim_for(format!("`{ty}.{}`", variant.spelt()), name, "_VALUE")
    };
    definition.fields.iter().map(constant).collect()
}

/// A script's enum keeps a name such as `ITEM_TYPE`. In lower case, it could be that of a function.
fn type_name(name: &str, definition: &Definition) -> String {
    if definition.is_script_enum() && name.starts_with(char::is_uppercase) { name.to_owned() } else { pascal(name) }
}

/// The names of the generated classes start with an underscore.
fn field_name(field: &schema::Field) -> String {
    match &field.spelling {
        Some(spelling) if !spelling.starts_with('_') => spelling.clone(),
        Some(_) | None => lower(&field.name),
    }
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
