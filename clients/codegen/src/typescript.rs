//! A game's derived schema as a TypeScript module: its types, and a subclass of the npm package's `Client` with a
//! method for each route. The package's codec does the encoding, from a copy of the schema in the module.
//!
//! The module uses only syntax that Node.js can strip.

use std::collections::BTreeMap;
use std::fmt::Write;

use marchland_rules::schema::{Definition, Kind, RouteSchema, Scalar, Schema, Type};
use serde_json::{Value, json};

use crate::bindings::{CHARACTER, HEADER, Scope, one_line};

/// Words that cannot name a type, and the module's own names.
const RESERVED_TYPES: &str = "any as await bigint boolean break case catch class const continue debugger default \
    delete do else enum export extends false finally for function globalThis if implements import in infer instanceof \
    interface intrinsic keyof let never new null number object package private protected public readonly return \
    static string super switch symbol this throw true try typeof undefined unique unknown var void while with yield \
    marchland schema Components EntityKind GameTypes";
/// The members of `Client` that a route's first word can equal. An object with `then` would pass for a promise.
const RESERVED_MEMBERS: &str = "act call constructor destination enter entities facing id leave notify on own position \
    reconnect schema state statistics then walk";

struct Module<'a> {
    schema: &'a Schema,
    /// The TypeScript name of each type.
    names: BTreeMap<&'a str, String>,
}

pub(crate) fn module(schema: &Schema, class: &str) -> String {
    let mut scope = Scope::with(RESERVED_TYPES.split_whitespace().chain([class]));
    let names =
        schema.types.definitions.keys().map(|name| (name.as_str(), scope.claim(name.clone(), "Message"))).collect();
    let module = Module { schema, names };
    let mut out = format!("// {HEADER}\n\nimport * as marchland from 'marchland';\n");
    for (name, definition) in &schema.types.definitions {
        module.declare(&mut out, &module.names[name.as_str()], definition);
    }
    module.tables(&mut out);
    let _ = write!(
        out,
        "\n/** A player. Add listeners, then call `enter`. */\n\
         export class {class} extends marchland.Client<GameTypes> {{\n  \
         constructor(options: marchland.ClientOptions) {{\n    super({{ ...options, schema }});\n  }}\n"
    );
    let mut members = Scope::with(RESERVED_MEMBERS.split_whitespace());
    for (word, routes) in group(&schema.routes.iter().collect::<Vec<_>>(), 0) {
        out.push('\n');
        module.member(&mut out, &format!("readonly {} =", members.claim(word.to_owned(), "_")), &routes, 1);
        out.push_str(";\n");
    }
    out.push_str("}\n\nconst schema: marchland.Schema = ");
    literal(&mut out, &json!(schema), Some(0));
    out.push_str(";\n");
    out
}

impl Module<'_> {
    fn declare(&self, out: &mut String, name: &str, definition: &Definition) {
        out.push('\n');
        comment(out, "", &definition.doc);
        let is_struct = definition.kind == Kind::Struct;
        let _ = if is_struct { write!(out, "export interface {name} {{") } else { write!(out, "export type {name} =") };
        for field in &definition.fields {
            out.push('\n');
            comment(out, "  ", &field.doc);
            let (name, ty) = (&field.name, self.ty(&field.ty));
            let _ = match (definition.kind, &field.ty) {
                (Kind::Struct, Type::Optional(_)) => write!(out, "  {name}?: {ty} | undefined;"),
                (Kind::Struct, _) => write!(out, "  {name}: {ty};"),
                (Kind::Enum, _) => write!(out, "  | '{name}'"),
                (Kind::Oneof, Type::Named(body)) if self.is_empty(body) => {
                    write!(out, "  | {{ kind: '{name}'; value?: {ty} }}")
                }
                (Kind::Oneof, _) => write!(out, "  | {{ kind: '{name}'; value: {ty} }}"),
            };
        }
        out.push_str(match (is_struct, definition.fields.is_empty()) {
            (true, true) => "}\n",
            (true, false) => "\n}\n",
            (false, _) => ";\n",
        });
    }

    fn tables(&self, out: &mut String) {
        let name = |ty: &String| &self.names[ty.as_str()];
        out.push_str("\n/** The components of an entity. Those that it lacks or hides are undefined. */\n");
        out.push_str("export interface Components {\n");
        for component in &self.schema.components {
            if let Some(ty) = &component.ty {
                let _ = writeln!(out, "  {}?: {};", component.name, name(ty));
            }
        }
        let _ = writeln!(
            out,
            "}}\n\n/** Values of an entity's `kind`: the first component that it was spawned with. */\n\
             export const EntityKind = {{\n  Character: {CHARACTER},"
        );
        let mut kinds = Scope::with(["Character"]);
        for component in &self.schema.components {
            let _ = writeln!(out, "  {}: {},", kinds.claim(component.name.clone(), "Component"), component.code);
        }
        out.push_str("} as const;\n\nexport interface GameTypes {\n  components: Components;\n  routes: {\n");
        for route in &self.schema.routes {
            let (request, reply) = (name(&route.request), name(&route.reply));
            let _ = writeln!(out, "    '{}': {{ request: {request}; reply: {reply} }};", route.name);
        }
        out.push_str("  };\n  events: {\n");
        for event in &self.schema.events {
            let _ = writeln!(out, "    {}: {};", event.name, name(&event.ty));
        }
        out.push_str("  };\n}\n");
    }

    /// Writes `head` and then a function, or an object for the routes that share their first `depth` words.
    fn member(&self, out: &mut String, head: &str, routes: &[&RouteSchema], depth: usize) {
        let indent = "  ".repeat(depth);
        if let Some(route) = routes.iter().find(|route| route.name.split('.').count() == depth) {
            comment(out, &indent, &self.schema.types.definitions[&route.request].doc);
            let (parameter, argument) = if self.is_empty(&route.request) {
                (String::new(), "")
            } else {
                (format!("request: {}", self.names[route.request.as_str()]), ", request")
            };
            let (method, returned) = if route.notify {
                ("notify", "void".to_owned())
            } else {
                ("call", format!("{}<{}>", self.global("Promise"), self.names[route.reply.as_str()]))
            };
            let _ =
                write!(out, "{indent}{head} ({parameter}): {returned} => this.{method}('{}'{argument})", route.name);
            return;
        }
        let _ = writeln!(out, "{indent}{head} {{");
        for (word, routes) in group(routes, depth) {
            self.member(out, &format!("{word}:"), &routes, depth + 1);
            out.push_str(",\n");
        }
        let _ = write!(out, "{indent}}}");
    }

    fn ty(&self, ty: &Type) -> String {
        match ty {
            Type::Scalar(scalar) => match scalar {
                Scalar::Bool => "boolean".to_owned(),
                Scalar::U8 | Scalar::U16 | Scalar::U32 | Scalar::I8 | Scalar::I16 | Scalar::I32 => "number".to_owned(),
                Scalar::F32 | Scalar::F64 => "number".to_owned(),
                Scalar::U64 | Scalar::I64 | Scalar::Entity | Scalar::Character | Scalar::Item => "bigint".to_owned(),
                Scalar::Duration | Scalar::Time => "bigint".to_owned(),
                Scalar::String => "string".to_owned(),
                Scalar::Bytes => self.global("Uint8Array"),
                Scalar::Unit => "undefined".to_owned(),
            },
            Type::Named(name) => self.names[name.as_str()].clone(),
            Type::Optional(inner) => self.ty(inner),
            Type::List(inner) => format!("{}[]", self.ty(inner)),
            Type::Map(key, value) => format!("{}<{}, {}>", self.global("Map"), self.ty(key), self.ty(value)),
        }
    }

    /// A built-in type, which one of the game's types may hide.
    fn global(&self, name: &str) -> String {
        if self.names.contains_key(name) { format!("globalThis.{name}") } else { name.to_owned() }
    }

    fn is_empty(&self, name: &str) -> bool {
        self.schema.types.definitions[name].fields.is_empty()
    }
}

/// Groups routes by one word of their names.
fn group<'a>(routes: &[&'a RouteSchema], at: usize) -> BTreeMap<&'a str, Vec<&'a RouteSchema>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for route in routes {
        groups.entry(route.name.split('.').nth(at).unwrap_or_default()).or_default().push(*route);
    }
    groups
}

fn comment(out: &mut String, indent: &str, doc: &str) {
    if !doc.is_empty() {
        let _ = writeln!(out, "{indent}/** {} */", one_line(doc).replace("*/", "*\\/"));
    }
}

/// Writes the schema with one line for each field, route, event and component, and without its doc comments.
/// `depth` is the indentation, or `None` within a line.
fn literal(out: &mut String, value: &Value, depth: Option<usize>) {
    let (brackets, members): (_, Vec<_>) = match value {
        Value::Array(items) => (['[', ']'], items.iter().map(|item| (String::new(), item)).collect()),
        Value::Object(members) => {
            let kept = members.iter().filter(|(key, member)| *key != "doc" || member.is_object());
            (['{', '}'], kept.map(|(key, member)| (format!("{}: ", json!(key)), member)).collect())
        }
        scalar => return out.push_str(&scalar.to_string()),
    };
    let is_row = value["number"].is_number() || value["code"].is_number();
    let depth = depth.filter(|_| !is_row && !members.is_empty());
    out.push(brackets[0]);
    for (at, (key, member)) in members.iter().enumerate() {
        if let Some(depth) = depth {
            let _ = write!(out, "\n{}{key}", "  ".repeat(depth + 1));
            literal(out, member, Some(depth + 1));
            out.push(',');
        } else {
            let _ = write!(out, "{}{key}", if at == 0 { "" } else { ", " });
            literal(out, member, None);
        }
    }
    if let Some(depth) = depth {
        let _ = write!(out, "\n{}", "  ".repeat(depth));
    }
    out.push(brackets[1]);
}

#[cfg(test)]
mod tests {
    use super::RESERVED_MEMBERS;

    #[test]
    fn routes_cannot_hide_a_member_of_the_client() {
        let declarations = include_str!("../../web/index.d.ts");
        let class = declarations.split_once("export class Client").unwrap().1.split_once("\n}").unwrap().0;
        let members = class.lines().filter_map(|line| line.strip_prefix("  "));
        let names = members.filter_map(|line| line.trim_start_matches("readonly ").split([':', '(', '<']).next());
        let mut names: Vec<_> = names.filter(|name| name.chars().all(|c| c.is_ascii_lowercase())).collect();
        names.push("then");
        names.sort_unstable();
        assert_eq!(names, RESERVED_MEMBERS.split_whitespace().collect::<Vec<_>>());
    }
}
