//! Calls. Each one is charged for the native stack that it can use, so recursion fails the same way in every build.

use smallvec::SmallVec;

use super::convert::Target;
use super::eval::{Flow, INLINE_VALUES};
use super::link::Operand;
use super::routine::{Callee, Routine, Stub};
use super::{Call, Callable, Error, Evaluator, Fault, Outcome, Overload, Overloads, Value, check_arity, ensure};
use crate::library::{Arguments, Body};
use crate::limits::DEPTH_MAX;
use crate::tree::{ClassId, Function, FunctionId, Member, NodeId, Symbol};
use crate::types::Kind;

/// The stack of a call itself, in levels of a tree.
const CALL_HEIGHT: u32 = 3;
const BUILTIN_HEIGHT: u32 = 6;
const ENGINE_HEIGHT: u32 = 12;
const HOST_HEIGHT: u32 = 32;
const SLOTS_PER_STEP: usize = 8;
const TRACE_MAX: usize = 32;

type Values = SmallVec<Value, INLINE_VALUES>;

#[inline]
fn need_no_conversion(parameters: &[Target], arguments: &[Value]) -> bool {
    parameters.iter().zip(arguments).all(|(parameter, argument)| parameter.takes(*argument))
}

impl Evaluator<'_> {
    #[cfg_attr(not(debug_assertions), inline(always))]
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
        let routine = &self.program.routines[id.at()];
        if arguments.len() != routine.parameters.len() {
            check_arity(&self.program.tree[function.name], arguments.len(), function.arity())?;
        }
        self.spend(1 + (routine.needs.slots as usize + closure.len()) / SLOTS_PER_STEP)?;
        let outcome = self.descend(routine.needs.height + CALL_HEIGHT, |this| match &routine.stub {
            Some(stub) => this.call_stub(function, routine, stub, closure[0], arguments),
            None => this.call_in_frame(function, routine, closure, arguments),
        });
        outcome.map_err(|fault| self.traced(fault, function))
    }

    #[inline]
    fn call_in_frame(
        &mut self,
        function: &Function,
        routine: &Routine,
        closure: &[Value],
        arguments: &[Value],
    ) -> Outcome {
        let outer = std::mem::replace(&mut self.frame, self.machine.stack.len());
        self.machine.stack.resize(self.frame + routine.needs.slots as usize, Value::Null);
        let outcome = self.fill_frame(function, routine, closure, arguments).and_then(|()| self.eval(&routine.body));
        self.machine.stack.truncate(self.frame);
        self.frame = outer;
        let has_returned = std::mem::replace(&mut self.flow, Flow::Next) == Flow::Return;
        outcome.map(|value| if has_returned { value } else { Value::Null })
    }

    #[inline]
    fn call_stub(
        &mut self,
        function: &Function,
        routine: &Routine,
        stub: &Stub,
        receiver: Value,
        arguments: &[Value],
    ) -> Outcome {
        let this = if function.is_static { Value::Class(function.class) } else { receiver };
        let count = routine.parameters.len();
        let outcome = match stub.callee {
            Callee::Engine(body) if arguments.len() == count && need_no_conversion(&routine.parameters, arguments) => {
                self.run_stub(stub, move |evaluator| evaluator.call_engine(body, this, arguments))
            }
            callee => {
                let mut values = [this; Stub::ARGUMENTS_MAX];
                for at in 0..count {
                    values[1 + at] = self.argument(function, routine, arguments, at)?;
                }
                self.run_stub(stub, |evaluator| match callee {
                    Callee::Host(name) => evaluator.call_host(name, &values[..=count]),
                    Callee::Engine(body) => evaluator.call_engine(body, values[0], &values[1..=count]),
                })
            }
        };
        outcome.map_err(|fault| self.located(fault, stub.call))
    }

    /// The result stays in place, unless it must be converted.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn run_stub(&mut self, stub: &Stub, call: impl FnOnce(&mut Self) -> Outcome) -> Outcome {
        self.spend(stub.steps)?;
        let mut outcome = call(self);
        match (&outcome, &stub.returns) {
            (Ok(result), Some(target)) if !target.takes(*result) => outcome = self.convert_to(target, *result),
            (Ok(_), None) => outcome = Ok(Value::Null),
            (Ok(_), Some(_)) | (Err(_), _) => {}
        }
        outcome
    }

    /// The value of one parameter.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn argument(&mut self, function: &Function, routine: &Routine, arguments: &[Value], at: usize) -> Outcome {
        match arguments.get(at) {
            Some(given) => self.convert_to(&routine.parameters[at], *given),
            None => self.default_argument(function, at),
        }
    }

    #[inline(never)]
    fn default_argument(&mut self, function: &Function, at: usize) -> Outcome {
        let default = function.parameters[at].default.expect("the number of arguments was checked");
        self.eval(&Operand::of(&self.program.tree, default))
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

    #[inline]
    fn fill_frame(
        &mut self,
        function: &Function,
        routine: &Routine,
        closure: &[Value],
        arguments: &[Value],
    ) -> Outcome<()> {
        // A static function that is called on an instance calls other static functions on the class of that instance.
        let has_self = !function.is_static || self.is_corrected() && matches!(closure[0], Value::Object(..));
        self.machine.stack[self.frame] = if has_self { closure[0] } else { Value::Class(function.class) };
        for (slot, value) in function.captures.iter().zip(&closure[1..]) {
            *self.local(*slot) = *value;
        }
        for at in 0..routine.parameters.len() {
            self.machine.stack[self.frame + 1 + at] = self.argument(function, routine, arguments, at)?;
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
        match self.program.overloads(name).method_of(receiver.kind()) {
            Some(builtin) => self.call_builtin(builtin, receiver, arguments),
            None => self.no_member(receiver, &self.program.tree[name]),
        }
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
            _ if !self.is_corrected() => None,
            Value::Class(class) if tree[name] == "new" => {
                let init = self.program.symbol("_init").and_then(|init| self.program.member(class, init));
                if let Some(Member::Function(id)) = init { Some(id) } else { None }
            }
            _ => self.method(receiver, name),
        };
        let parameters = function.map_or(&[][..], |id| &tree[id].parameters);
        let mut arguments = Values::from(arguments);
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
        if let Some(name) = self.program.symbol(name) {
            return self.call_method(receiver, name, arguments);
        }
        match Overloads::named(name).method_of(receiver.kind()) {
            Some(builtin) => self.call_builtin(builtin, receiver, arguments),
            None => self.no_member(receiver, name),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn call_builtin(&mut self, overload: &Overload, this: Value, arguments: &[Value]) -> Outcome {
        let Overload { name, arity, run, parameters } = overload;
        check_arity(name, arguments.len(), arity.clone())?;
        self.spend(1 + arguments.len() / SLOTS_PER_STEP)?;
        if need_no_conversion(parameters, arguments) {
            self.run_builtin(*run, Arguments { this, values: arguments })
        } else {
            self.run_converted(overload, Arguments { this, values: arguments })
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn run_builtin(&mut self, body: Body, arguments: Arguments<'_>) -> Outcome {
        self.descend(BUILTIN_HEIGHT, move |evaluator| body(evaluator, arguments))
    }

    #[inline(never)]
    fn run_converted(&mut self, overload: &Overload, arguments: Arguments<'_>) -> Outcome {
        let mut values = Values::from(arguments.values);
        for (value, target) in values.iter_mut().zip(&overload.parameters) {
            *value = self.convert_to(target, *value)?;
        }
        self.run_builtin(overload.run, Arguments { values: &values, ..arguments })
    }

    pub(super) fn call_host(&mut self, name: Symbol, arguments: &[Value]) -> Outcome {
        self.descend(HOST_HEIGHT, |this| this.host.call(this.machine, &this.program.tree[name], arguments))
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn call_engine(&mut self, body: Body, this: Value, values: &[Value]) -> Outcome {
        self.descend(ENGINE_HEIGHT, move |evaluator| body(evaluator, Arguments { this, values }))
    }

    pub(crate) fn call(&mut self, callable: Value, arguments: &[Value]) -> Outcome {
        match self.callable(callable)? {
            Callable::Null => Err(Error::Invalid("the callable is null").into()),
            Callable::Global(name) => self.call_builtin(self.program.global(name), Value::Null, arguments),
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
                let is_released = self.machine.keeps_released_results && self.field(object, at)? != Value::Null;
                if zero == Value::Null && is_released {
                    self.note_kept_result(&tree[tree[class].path], field.line);
                }
                if zero != Value::Null || !self.is_corrected() || is_released {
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
