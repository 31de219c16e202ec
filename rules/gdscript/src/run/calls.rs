//! Calls. Each one is charged for the native stack that it can use, so recursion fails the same way in every build.

use smallvec::SmallVec;

use super::convert::needs_no_conversion;
use super::eval::{Flow, Operands};
use super::{Call, Callable, Error, Evaluator, Fault, Outcome, Value, check_arity, ensure};
use crate::library::{self, Arguments, Builtin};
use crate::limits::DEPTH_MAX;
use crate::program::Stub;
use crate::tree::{ClassId, Function, FunctionId, Member, NodeId, Symbol};
use crate::types::Kind;

/// The stack of a call itself, in levels of a tree.
const CALL_HEIGHT: u32 = 3;
const BUILTIN_HEIGHT: u32 = 6;
const ENGINE_HEIGHT: u32 = 12;
const HOST_HEIGHT: u32 = 32;
const SLOTS_PER_STEP: usize = 8;
const TRACE_MAX: usize = 32;

impl Evaluator<'_> {
    #[inline]
    pub(crate) fn descend<T>(&mut self, height: u32, work: impl FnOnce(&mut Self) -> Outcome<T>) -> Outcome<T> {
        if self.machine.depth + height > DEPTH_MAX {
            return Err(Error::Depth.into());
        }
        self.machine.depth += height;
        let outcome = work(self);
        self.machine.depth -= height;
        outcome
    }

    /// `closure` is `self`, followed by the values that a lambda has captured.
    pub(crate) fn call_function(&mut self, id: FunctionId, closure: &[Value], arguments: &[Value]) -> Outcome {
        let function = &self.program.tree[id];
        let needs = self.program.frames[id.at()];
        let has_all = arguments.len() == function.parameters.len();
        if !has_all {
            check_arity(&self.program.tree[function.name], arguments.len(), function.arity())?;
        }
        self.spend(1 + (needs.slots as usize + closure.len()) / SLOTS_PER_STEP)?;
        if let Some(stub) = self.program.stubs[id.at()].as_ref().filter(|_| has_all) {
            let run = |this: &mut Self| this.call_stub(stub, function, closure[0], arguments);
            return self.descend(needs.height + CALL_HEIGHT, run).map_err(|fault| self.traced(fault, function));
        }
        let outer = std::mem::replace(&mut self.frame, self.machine.stack.len());
        self.machine.stack.resize(self.frame + needs.slots as usize, Value::Null);
        let outcome = self.descend(needs.height + CALL_HEIGHT, |this| {
            this.fill_frame(function, closure, arguments)?;
            this.eval(function.body)
        });
        self.machine.stack.truncate(self.frame);
        self.frame = outer;
        let has_returned = std::mem::replace(&mut self.flow, Flow::Next) == Flow::Return;
        outcome
            .map(|value| if has_returned { value } else { Value::Null })
            .map_err(|fault| self.traced(fault, function))
    }

    fn call_stub(&mut self, stub: &Stub, function: &Function, this: Value, arguments: &[Value]) -> Outcome {
        let mut values = [if function.is_static { Value::Class(function.class) } else { this }; Stub::ARGUMENTS_MAX];
        for ((value, parameter), argument) in values[1..].iter_mut().zip(&function.parameters).zip(arguments) {
            *value = self.convert(parameter.ty, *argument)?;
        }
        let call = if stub.is_of_engine { Self::call_engine } else { Self::call_host };
        let result = self.spend(stub.steps).and_then(|()| call(self, stub.name, &values[..=arguments.len()]));
        result.and_then(|value| stub.returns.map_or(Ok(Value::Null), |ty| self.convert(ty, value))).map_err(
            |mut fault| {
                fault.line.get_or_insert(stub.line);
                fault
            },
        )
    }

    #[cold]
    fn traced(&self, mut fault: Box<Fault>, function: &Function) -> Box<Fault> {
        let tree = &self.program.tree;
        let line = fault.line.take().unwrap_or(tree.lines[function.body.at()]);
        if fault.trace.len() < TRACE_MAX && !self.program.is_engine(function.class) {
            fault.trace.push(Call {
                path: tree[tree[function.class].path].clone(),
                line,
                function: tree[function.name].clone(),
            });
        }
        fault
    }

    fn fill_frame(&mut self, function: &Function, closure: &[Value], arguments: &[Value]) -> Outcome<()> {
        // A static function that is called on an instance calls other static functions on the class of that instance.
        let has_self = !function.is_static || self.is_corrected() && matches!(closure[0], Value::Object(..));
        self.machine.stack[self.frame] = if has_self { closure[0] } else { Value::Class(function.class) };
        for (slot, value) in function.captures.iter().zip(&closure[1..]) {
            *self.local(*slot) = *value;
        }
        for (at, parameter) in function.parameters.iter().enumerate() {
            let value = match parameter.default.filter(|_| at >= arguments.len()) {
                Some(default) => self.eval(default)?,
                None => self.convert(parameter.ty, arguments[at])?,
            };
            self.machine.stack[self.frame + 1 + at] = value;
        }
        if function.has_rest {
            let rest = arguments.get(function.parameters.len()..).unwrap_or_default();
            self.machine.stack[self.frame + 1 + function.parameters.len()] =
                self.list(Kind::Array.into(), rest.to_vec())?;
        }
        Ok(())
    }

    /// A function of a script that can be called on this value.
    pub(crate) fn method(&self, receiver: Value, name: Symbol) -> Option<FunctionId> {
        let (Value::Object(class, _) | Value::Class(class)) = receiver else { return None };
        let Member::Function(id) = self.program.member(class, name)? else { return None };
        (self.program.tree[id].is_static || receiver != Value::Class(class)).then_some(id)
    }

    pub(crate) fn method_named(&self, receiver: Value, name: &str) -> Option<FunctionId> {
        self.method(receiver, self.program.symbol(name)?)
    }

    pub(crate) fn call_method(&mut self, receiver: Value, name: Symbol, arguments: &[Value]) -> Outcome {
        if let Some(id) = self.method(receiver, name) {
            return self.call_function(id, &[receiver], arguments);
        }
        match self.program.builtin(Some(receiver.kind()), name) {
            Some(builtin) => self.call_builtin(builtin, receiver, arguments),
            None => self.no_member(receiver, &self.program.tree[name]),
        }
    }

    #[inline]
    pub(super) fn has_literal(&self, nodes: &[NodeId], arguments: &[Value]) -> bool {
        let is_literal = |(node, argument): (&NodeId, &Value)| {
            matches!(argument, Value::Array(_) | Value::Dictionary(_)) && self.program.tree.literals.contains(node)
        };
        nodes.iter().zip(arguments).any(is_literal) && self.is_corrected()
    }

    /// Godot guesses the class of an untyped receiver, and gives a literal container the type of its parameter.
    pub(super) fn call_with_literals(
        &mut self,
        receiver: Value,
        name: Symbol,
        arguments: &[Value],
        nodes: &[NodeId],
    ) -> Outcome {
        let tree = &self.program.tree;
        let function = match receiver {
            Value::Class(class) if tree[name] == "new" => {
                let init = self.program.symbol("_init").and_then(|init| self.program.member(class, init));
                if let Some(Member::Function(id)) = init { Some(id) } else { None }
            }
            _ => self.method(receiver, name),
        };
        let parameters = function.map_or(&[][..], |id| &tree[id].parameters);
        let mut arguments = Operands::from(arguments);
        for ((argument, parameter), node) in arguments.iter_mut().zip(parameters).zip(nodes) {
            if !parameter.ty.has_parameters() || !parameter.ty.is(argument.kind()) || !tree.literals.contains(node) {
                continue;
            }
            *argument = if let Value::Dictionary(_) = argument {
                self.entries(*argument).and_then(|entries| self.map(parameter.ty, &entries))?
            } else {
                self.items(*argument).and_then(|items| self.list(parameter.ty, items))?
            };
        }
        self.call_method(receiver, name, &arguments)
    }

    pub(crate) fn call_named(&mut self, receiver: Value, name: &str, arguments: &[Value]) -> Outcome {
        match (self.program.symbol(name), library::find(Some(receiver.kind()), name)) {
            (Some(name), _) => self.call_method(receiver, name, arguments),
            (None, Some(builtin)) => self.call_builtin(builtin, receiver, arguments),
            (None, None) => self.no_member(receiver, name),
        }
    }

    pub(super) fn call_global(&mut self, name: Symbol, arguments: &[Value]) -> Outcome {
        self.call_builtin(self.program.builtin(None, name).expect("the program was validated"), Value::Null, arguments)
    }

    fn call_builtin(&mut self, builtin: &Builtin, this: Value, arguments: &[Value]) -> Outcome {
        check_arity(builtin.name, arguments.len(), builtin.arity.clone())?;
        self.spend(1 + arguments.len() / SLOTS_PER_STEP)?;
        let mut converted;
        let mut values = arguments;
        if !arguments.iter().zip(&builtin.parameters).all(|(value, ty)| needs_no_conversion(*ty, *value)) {
            converted = Operands::from(arguments);
            for (value, ty) in converted.iter_mut().zip(&builtin.parameters) {
                *value = self.convert(*ty, *value)?;
            }
            values = &converted;
        }
        self.descend(BUILTIN_HEIGHT, |evaluator| (builtin.run)(evaluator, Arguments { this, values }))
    }

    pub(super) fn call_host(&mut self, name: Symbol, arguments: &[Value]) -> Outcome {
        self.descend(HOST_HEIGHT, |this| this.host.call(this.machine, &this.program.tree[name], arguments))
    }

    /// The first argument is `self`.
    pub(super) fn call_engine(&mut self, name: Symbol, arguments: &[Value]) -> Outcome {
        let run = self.program.engine_methods[name.at()].expect("the program was validated");
        self.descend(ENGINE_HEIGHT, |evaluator| {
            run(evaluator, Arguments { this: arguments[0], values: &arguments[1..] })
        })
    }

    pub(crate) fn call(&mut self, callable: Value, arguments: &[Value]) -> Outcome {
        match self.callable(callable)? {
            Callable::Null => Err(Error::Invalid("the callable is null").into()),
            Callable::Global(name) => self.call_global(name, arguments),
            Callable::Method(receiver, name) => self.call_method(receiver, name, arguments),
            Callable::Named(receiver, name) => {
                self.text(name).and_then(|name| self.call_named(receiver, &name, arguments))
            }
            Callable::Lambda(id, closure) => self.call_function(id, &closure, arguments),
            Callable::Bound { inner, dropped, added } => {
                check_arity("unbind", arguments.len(), dropped..=usize::MAX)?;
                self.spend(1 + arguments.len() + added.len())?;
                let all = [&arguments[..arguments.len() - dropped], &added].concat();
                self.descend(CALL_HEIGHT, |this| this.call(inner, &all))
            }
        }
    }

    pub(crate) fn instantiate(&mut self, class: ClassId, arguments: &[Value]) -> Outcome {
        let object = self.with_initial_values(class)?;
        self.host.created(self.machine, object)?;
        match self.method_named(object, "_init") {
            Some(init) => self.call_function(init, &[object], arguments).map(|_| object),
            None => check_arity("new", arguments.len(), 0..=0).map(|()| object),
        }
    }

    /// An instance whose `_init` has not run.
    pub(super) fn with_initial_values(&mut self, class: ClassId) -> Outcome {
        ensure(!self.program.tree[class].is_abstract, "an abstract class has no instances")?;
        let object = self.allocate(class)?;
        self.initialise(class, object).map(|()| object)
    }

    /// Gives the fields of a newly allocated instance their initial values.
    pub(crate) fn initialise(&mut self, class: ClassId, object: Value) -> Outcome<()> {
        let tree = &self.program.tree;
        let lineage: SmallVec<ClassId, 4> = tree.lineage(class).collect();
        for class in lineage.into_iter().rev() {
            let fields = (tree.first_field(class)..).zip(&tree[class].fields);
            // An initial value can read a later field of its class.
            for (at, field) in fields.clone() {
                let zero = self.zero(field.ty)?;
                // Godot keeps what the initial values of a base have put into an untyped field or an object's.
                if zero != Value::Null || !self.is_corrected() {
                    self.set_field(object, at, zero)?;
                }
            }
            for (at, initial) in fields.filter_map(|(at, field)| Some((at, field.initial?))) {
                self.call_function(initial, &[object], &[]).and_then(|value| self.set_field(object, at, value))?;
            }
        }
        Ok(())
    }
}
