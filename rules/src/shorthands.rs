//! Methods for one kind of receiver or timer. Each is a special case of `send`, `tell` or `start_timer`.
//!
//! They are hidden from the documentation, but not deprecated, which would fail a game that denies warnings.

use std::fmt::Display;

use crate::{Answer, CharacterId, Ctx, Entity, Handler, Message, Result, Schedule, ServiceCtx, Time, To};

macro_rules! shared {
    () => {
        /// [`send`](Self::send) with [`To::key`].
        #[doc(hidden)]
        pub fn submit<S: Message, M: Message, A: Answer>(
            &mut self,
            handler: impl Handler<S, M, A>,
            key: impl Display,
            message: M,
        ) -> Result {
            self.send(To::key(handler, key), message)
        }

        /// [`send`](Self::send) with a character's id or name.
        #[doc(hidden)]
        pub fn send_to<M: Message>(&mut self, to: impl Into<To>, message: M) -> Result {
            self.send(to.into(), message)
        }

        /// [`tell`](Self::tell) with a character's id or name.
        #[doc(hidden)]
        pub fn tell_to<E: Message>(&mut self, to: impl Into<To>, event: E) -> Result {
            self.tell(to.into(), event)
        }

        /// [`tell`](Self::tell) with [`To::online`].
        #[doc(hidden)]
        pub fn push<E: Message>(&mut self, to: impl IntoIterator<Item = CharacterId>, event: E) -> Result {
            self.tell(To::online(to), event)
        }

        /// [`tell`](Self::tell) with [`To::everyone`].
        #[doc(hidden)]
        pub fn broadcast<E: Message>(&mut self, event: E) -> Result {
            self.tell(To::everyone(), event)
        }
    };
}

impl Ctx<'_> {
    shared!();

    /// [`tell`](Self::tell) with [`To::near`].
    #[doc(hidden)]
    pub fn announce<E: Message>(&mut self, near: Entity, event: E) -> Result {
        self.tell(To::near(near), event)
    }

    /// [`tell`](Self::tell) with [`To::topic`].
    #[doc(hidden)]
    pub fn publish<E: Message>(&mut self, topic: &str, event: E) -> Result {
        self.tell(To::topic(topic), event)
    }
}

impl ServiceCtx<'_> {
    shared!();

    /// [`tell`](Self::tell) with [`To::subscribers`].
    #[doc(hidden)]
    pub fn publish<E: Message>(&mut self, event: E) -> Result {
        self.tell(To::subscribers(), event)
    }

    /// [`start_timer`](Self::start_timer) with an empty key and [`Schedule::at`].
    #[doc(hidden)]
    pub fn at<S: Message, M: Message, A: Answer>(
        &mut self,
        time: Time,
        handler: impl Handler<S, M, A>,
        message: M,
    ) -> Result {
        self.start_timer(handler, "", Schedule::at(time), message)
    }

    /// [`stop_timer`](Self::stop_timer) with an empty key.
    #[doc(hidden)]
    pub fn cancel<M: Message>(&mut self) -> Result {
        self.stop_timer::<M>("")
    }
}
