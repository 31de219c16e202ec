//! Parses classes and their members.

use super::Parser;
use super::ast::{Accessor, Class, Export, Expression, Field, Form, Function, Member, Name, TypeName, Variable};
use super::lexer::{self, unquote};
use crate::diagnostic::{Checked, Problem};
use crate::library::engine::{USAGE_STORAGE, usage_constant};
use crate::tree::Binary;

/// The annotations that make Godot save a variable, without their prefix `export`.
const EXPORTS: &str = "_color_no_alpha _custom _dir _enum _exp_easing _file _file_path _flags _flags_2d_navigation \
    _flags_2d_physics _flags_2d_render _flags_3d_navigation _flags_3d_physics _flags_3d_render _flags_avoidance \
    _global_dir _global_file _multiline _node_path _placeholder _range _storage";

/// Saved, and shown in the inspector.
const USAGE_DEFAULT: i64 = USAGE_STORAGE | 4;

/// What the annotations before a declaration say about it.
#[derive(Default)]
pub(super) struct Marks {
    is_abstract: bool,
    export: Option<Export>,
}

/// For the last argument of `@export_custom`.
fn usage_flags(usage: &Expression<'_>) -> i64 {
    match &*usage.form {
        Form::Int(flags) => *flags,
        Form::Name(name) | Form::Member(_, name) if name.text.starts_with("PROPERTY_USAGE_") => {
            usage_constant(name.text).unwrap_or(0)
        }
        Form::Binary(Binary::BitOr | Binary::Add, a, b) => usage_flags(a) | usage_flags(b),
        _ => USAGE_DEFAULT,
    }
}

impl<'a> Parser<'a> {
    pub(super) fn file(&mut self) -> Checked<Class<'a>> {
        let mut class = Class { name: Name { text: "", span: self.peek().span }, ..Class::default() };
        let mut marks = Marks::default();
        self.lines(&mut |parser| parser.member(&mut class, &mut marks))?;
        self.line_at = self.at;
        if self.peek().text.is_empty() { Ok(class) } else { self.expected("a declaration") }
    }

    /// Most of the supported ones concern only the editor.
    pub(super) fn annotation(&mut self) -> Checked<Marks> {
        let Name { text, span } = self.name()?;
        let is_known = matches!(text, "abstract" | "tool" | "icon" | "static_unload");
        if !is_known && !text.starts_with("export") && !text.starts_with("warning_ignore") {
            return span.advise(Problem::Unsupported(format!("@{text}")), "remove it; there is no scene tree");
        }
        let arguments = if self.eat("(") { self.list(")", Self::expression)? } else { Vec::new() };
        let usage = match (text.strip_prefix("export"), &arguments[..]) {
            (Some("_custom"), [_, _, usage]) => Some(usage_flags(usage)),
            (Some("_storage"), _) => Some(USAGE_STORAGE),
            (Some(suffix), _) if suffix.is_empty() || EXPORTS.split(' ').any(|it| it == suffix) => Some(USAGE_DEFAULT),
            _ => None,
        };
        let export = usage.map(|usage| Export { usage, infers_type: text != "export_storage" });
        Ok(Marks { is_abstract: text == "abstract", export })
    }

    fn member(&mut self, class: &mut Class<'a>, marks: &mut Marks) -> Checked<()> {
        if self.eat("@") {
            let Marks { is_abstract, export } = self.annotation()?;
            marks.is_abstract |= is_abstract;
            marks.export = marks.export.or(export);
            return Ok(());
        }
        let Marks { is_abstract, export } = std::mem::take(marks);
        let is_static = self.eat("static");
        let token = self.next();
        token.span.ensure(!is_static || matches!(token.text, "func" | "var"), "only a function can be static")?;
        match token.text {
            "class_name" | "extends" => {
                let is_name = token.text == "class_name";
                let is_new = if is_name {
                    class.name.text.is_empty()
                } else {
                    class.base.is_empty() && class.base_file.is_none()
                };
                token
                    .span
                    .ensure(is_new && class.members.is_empty(), "this must come once, at the top of the class")?;
                class.is_abstract |= is_abstract;
                if is_name {
                    class.name = self.name()?;
                }
                if !is_name || self.eat("extends") {
                    self.base(class)?;
                }
            }
            "var" => class.members.push(self.field(is_static, export)?),
            "const" => class.members.push(Member::Constant(self.variable()?)),
            "enum" => class.members.push(self.enumeration()?),
            "class" => class.members.push(self.inner_class(is_abstract)?),
            "func" => {
                let name = self.name()?;
                let mut function = self.function(name, is_abstract)?;
                function.is_static = is_static;
                class.members.push(Member::Function(function));
            }
            "signal" => {
                class.members.push(Member::Signal(self.name()?));
                if self.eat("(") {
                    self.list(")", Self::variable)?;
                }
            }
            text if text == "pass" || token.class == lexer::Class::String => {}
            _ => return token.span.advise(Problem::Expected("a declaration"), "statements belong in a function"),
        }
        self.end_statement()
    }

    fn inner_class(&mut self, is_abstract: bool) -> Checked<Member<'a>> {
        let mut class = Class { name: self.name()?, is_abstract, ..Class::default() };
        if self.eat("extends") {
            self.base(&mut class)?;
        }
        self.expect(":")?;
        let mut marks = Marks::default();
        self.suite(&mut |parser| parser.member(&mut class, &mut marks))?;
        Ok(Member::Class(class))
    }

    fn base(&mut self, class: &mut Class<'a>) -> Checked<()> {
        if self.peek().class == lexer::Class::String {
            class.base_file = Some((unquote(self.peek())?, self.next().span));
        }
        if class.base_file.is_none() || self.eat(".") {
            class.base = self.path()?;
        }
        Ok(())
    }

    fn path(&mut self) -> Checked<Vec<Name<'a>>> {
        let mut path = vec![self.name()?];
        while self.eat(".") {
            path.push(self.name()?);
        }
        Ok(path)
    }

    pub(super) fn type_name(&mut self) -> Checked<TypeName<'a>> {
        let path = self.path()?;
        let parameters = if self.eat("[") { self.list("]", Self::type_name)? } else { Vec::new() };
        Ok(TypeName { path, parameters })
    }

    fn enumeration(&mut self) -> Checked<Member<'a>> {
        let name = (self.peek().class == lexer::Class::Name).then(|| self.word());
        self.line_at = self.at;
        self.expect("{")?;
        Ok(Member::Enum(name, self.list("}", Self::variable)?))
    }

    pub(super) fn variable(&mut self) -> Checked<Variable<'a>> {
        let mut variable = Variable { name: self.name()?, ..Variable::default() };
        let after = self.second();
        let has_accessors = !self.is_in_brackets && (after.indent.is_some() || matches!(after.text, "get" | "set"));
        if !has_accessors && self.eat(":") {
            variable.is_inferred = self.peek().text == "=";
            variable.ty = (!variable.is_inferred).then(|| self.type_name()).transpose()?;
        }
        variable.value = self.eat("=").then(|| self.expression()).transpose()?;
        Ok(variable)
    }

    fn field(&mut self, is_static: bool, export: Option<Export>) -> Checked<Member<'a>> {
        let mut field = Box::new(Field { variable: self.variable()?, is_static, export, getter: None, setter: None });
        if self.eat(":") {
            self.suite(&mut |parser| parser.accessor(&mut field))?;
        }
        Ok(Member::Field(field))
    }

    fn accessor(&mut self, field: &mut Field<'a>) -> Checked<()> {
        let place = match self.peek().text {
            "get" if field.getter.is_none() => &mut field.getter,
            "set" if field.setter.is_none() => &mut field.setter,
            _ => return self.expected("one `get` or one `set`"),
        };
        let name = self.word();
        if self.eat("=") {
            *place = Some(Accessor::Named(self.name()?));
            self.eat(",");
            return Ok(());
        }
        let parameters = if self.eat("(") { self.list(")", Self::variable)? } else { Vec::new() };
        name.span.ensure(parameters.len() == usize::from(name.text == "set"), "write `get:` or `set(value):`")?;
        *place =
            Some(Accessor::Inline(Box::new(Function { name, parameters, body: self.block()?, ..Function::default() })));
        Ok(())
    }

    pub(super) fn function(&mut self, name: Name<'a>, is_abstract: bool) -> Checked<Box<Function<'a>>> {
        let mut function = Box::new(Function { name, is_abstract, ..Function::default() });
        self.expect("(")?;
        self.list(")", |parser| parser.parameter(&mut function))?;
        function.returns = self.eat("->").then(|| self.type_name()).transpose()?;
        if !is_abstract {
            function.body = self.block()?;
        }
        Ok(function)
    }

    fn parameter(&mut self, function: &mut Function<'a>) -> Checked<()> {
        self.peek().span.ensure(function.rest.is_none(), "no parameter can follow the one with `...`")?;
        if self.eat("...") {
            function.rest = Some(self.variable()?);
            return Ok(());
        }
        let parameter = self.variable()?;
        let is_in_order = parameter.value.is_some() || function.parameters.last().is_none_or(|it| it.value.is_none());
        parameter.name.span.ensure(is_in_order, "a required parameter cannot follow an optional one")?;
        function.parameters.push(parameter);
        Ok(())
    }
}
