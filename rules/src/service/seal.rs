//! Checks a new message against the handlers that the game has, and gives it its fallback.

use bytes::Bytes;

use crate::data::Encoded;
use crate::limits::MESSAGE_MAX_BYTES;
use crate::mail::home::Home;
use crate::mail::instance::REGISTRY;
use crate::mail::{Address, Content, Draft, Fallback, Letter, Mail, Prepared, Refund, Selector, Sender, check_key};
use crate::{Change, Error, Message, Result, Rules};

impl Rules {
    pub(crate) fn has_services(&self) -> bool {
        self.app.services.groups > 0
    }

    pub(crate) fn require_services(&self, name: &'static str) -> Result {
        if self.has_services() { Ok(()) } else { Err(Error::NotRegistered { name, method: "services" }) }
    }

    /// Checks a message against the catalogue and the limits, and notes its sender.
    pub(crate) fn seal(&self, draft: Draft, sender: Option<Address>, behaviour: u32) -> Result<Mail> {
        let check = |body: &Bytes, name, is_registered: bool, method| {
            self.require_services(name)?;
            Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of message {name}"))?;
            if is_registered { Ok(()) } else { Err(Error::NotRegistered { name, method }) }
        };
        let wants_back = |code| sender.clone().filter(|sender| self.handles_returned(sender, code));
        match draft {
            Draft::Sealed(mail) => Ok(mail),
            Draft::ToKey(mail, name, handler) => {
                check(&mail.body, name, self.app.services.handlers.contains_key(&mail.selector()), "serve")?;
                if let Some(handler) = handler {
                    self.app.services.check_handler(mail.selector(), handler)?;
                }
                check_key(&mail.to.key)?;
                let is_request = mail.to.service == REGISTRY && Change::PersonalKeys.is_in(behaviour);
                let is_personal =
                    mail.is_personal && (is_request || self.takes_personal_keys(mail.to.service, behaviour));
                Ok(Mail { returns_to: wants_back(mail.code), is_personal, ..mail })
            }
            Draft::ToCharacter(to, letter @ Letter { content: Content::Event, .. }, name) => {
                check(&letter.body, name, self.app.events.contains_key(&letter.code), "event")?;
                Ok(letter.mail(to))
            }
            Draft::ToCharacter(to, letter, name) => {
                check(&letter.body, name, self.app.messages.contains_key(&letter.code), "on")?;
                Ok(Letter { returns_to: wants_back(letter.code), ..letter }.mail(to))
            }
        }
    }

    fn handles_returned(&self, sender: &Address, message: u32) -> bool {
        let selector = Selector { service: sender.service, message, is_returned: true };
        let is_for_character = || self.app.messages.get(&message).is_some_and(|handler| handler.returned.is_some());
        if sender.service == Home::CODE {
            is_for_character()
        } else {
            self.app.services.handlers.contains_key(&selector)
        }
    }

    fn handles(&self, sender: &Sender, message: u32, is_returned: bool) -> bool {
        match sender {
            Sender::Key { address } => {
                self.app.services.handlers.contains_key(&Selector { service: address.service, message, is_returned })
            }
            Sender::Entity { .. } => self.app.receiver(message, is_returned).is_some(),
        }
    }

    /// Checks now that a refund can be handled later.
    pub(crate) fn refund(&self, to: Option<&Sender>, Encoded { name, code, body, .. }: Encoded) -> Result<Refund> {
        let to = to.ok_or(Error::Misused("a refund needs a sender, but this handler runs for no entity or key"))?;
        if !self.handles(to, code, false) {
            return Err(Error::NotRegistered {
                name,
                method: if matches!(to, Sender::Key { .. }) { "serve" } else { "on" },
            });
        }
        Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of message {name}"))?;
        Ok(Refund { to: to.clone(), code, body, is_by_type: false })
    }

    /// The fallback of a new message, whose code and body are `payload`.
    pub(crate) fn fallback(
        &self,
        from: Option<Sender>,
        payload: Option<(u32, Bytes)>,
        terms: Prepared,
    ) -> Result<Fallback> {
        let mut refunds =
            terms.refunds.into_iter().map(|it| self.refund(from.as_ref(), it)).collect::<Result<Vec<_>>>()?;
        if let (Some(sender), Some((code, body))) = (&from, payload)
            && refunds.is_empty()
            && !terms.may_drop
            && self.handles(sender, code, true)
        {
            refunds.push(Refund { to: sender.clone(), code, body, is_by_type: true });
        }
        refunds.extend(terms.enclosed);
        let mut fallback = Fallback { from, may_drop: terms.may_drop, ..Fallback::default() };
        fallback.add(refunds).map(|()| fallback)
    }
}
