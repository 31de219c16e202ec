//! Letters with goods, as clients and regions see them. `mailbox.rs` has their service.

use marchland::goods::{BoundTo, Goods, Lot};
use marchland::prelude::*;
use marchland_social::extend::screen_text;

pub use crate::game_mail::GameLetter;
use crate::mailbox::{self, Addressed, Post, Remove, address, list, remove, take};
use crate::quotes::{self, Quote};
use crate::selection::tradable_within;
pub use crate::unseen::MailUnread;
use crate::{Exchange, Way, catalogue, check_currency, check_none_waiting, check_some, game_mail, product, unseen};

/// The letters in one mailbox.
pub const LETTERS_MAX: usize = 100;
/// Those from one sender, so that no player can fill another's mailbox.
pub const FROM_ONE_MAX: usize = 20;
/// The lots of one letter. A request can name all of them.
pub const LOTS_MAX: usize = 8;
/// The [length](marchland_social::extend::text_length) of one letter's text.
pub const TEXT_MAX: usize = 500;

/// Adds the routes `mail.send`, `mail.list`, `mail.unread`, `mail.take`, `mail.send_back`, `mail.delete` and
/// `mail.terms`.
#[derive(Clone, Debug)]
pub struct Mail {
    /// The asset for postage and for cash on delivery.
    pub currency: &'static str,
    /// It is burned. None by default.
    pub postage: u64,
    /// A letter is then deleted and its goods return, after 30 days by default.
    pub kept_for: Duration,
}

impl Mail {
    /// With the default settings.
    #[must_use]
    pub fn new(currency: &'static str) -> Self {
        Self { currency, postage: 0, kept_for: Duration::from_secs(30 * 24 * 3600) }
    }
}

/// The request of `mail.send`.
#[derive(Message, Clone, Debug, Default)]
pub struct MailSend {
    /// A character's name.
    pub to: String,
    /// Plain text.
    pub text: String,
    /// What to attach.
    pub lots: Vec<Lot>,
    /// Cash on delivery, or 0.
    pub price: u64,
}

/// The request of `mail.list`.
#[derive(Message, Clone, Debug, Default)]
pub struct MailBrowse {
    /// `next` of the previous page.
    pub from: Option<u64>,
}

/// Its reply.
#[derive(Message, Clone, Debug)]
pub struct MailPage {
    /// Newest first.
    pub letters: Vec<MailLetter>,
    /// Absent on the last page.
    pub next: Option<u64>,
}

/// A letter in a mailbox.
#[derive(Message, Clone, Debug)]
pub struct MailLetter {
    /// Unique in its mailbox.
    pub id: u64,
    /// The sender's name. It is empty if that character was erased.
    pub from: String,
    /// Plain text.
    pub text: String,
    /// What is still attached.
    pub lots: Vec<Lot>,
    /// What is still to be paid.
    pub price: u64,
    /// When it is deleted.
    pub expires: Time,
}

/// The request of `mail.take`.
#[derive(Message, Clone, Debug)]
pub struct MailTake {
    /// The letter.
    pub id: u64,
    /// All of its lots, or some. Paying a price takes all, and what does not fit waits.
    pub lots: Vec<Lot>,
    /// The letter's, so that no player pays by accident.
    pub price: u64,
}

/// The request of `mail.send_back` and `mail.delete`.
#[derive(Message, Clone, Debug)]
pub struct MailId {
    /// The letter.
    pub id: u64,
}

/// The event for a connected receiver.
#[derive(Message, Clone, Debug)]
pub struct MailArrived {
    /// The sender's name.
    pub from: String,
}

/// The event for a sender whose goods have come back.
#[derive(Message, Clone, Debug)]
pub struct MailReturned {
    /// They are in its bag, or wait for room.
    pub lots: Vec<Lot>,
}

/// The reply of `mail.terms`, for a client to show.
#[derive(Message, Clone, Debug)]
pub struct MailTerms {
    /// For each letter.
    pub postage: Lot,
}

impl Plugin for Mail {
    fn build(self, app: &mut App) {
        let Self { currency, postage, kept_for } = self;
        app.track_setting("Mail.currency", currency).track_setting("Mail.postage", postage);
        app.track_setting("Mail.kept_for", crate::seconds(kept_for));
        check_currency(app, currency);
        app.untracked_setting(self)
            .plugin(catalogue::plugin)
            .plugin(mailbox::register)
            .event::<MailArrived>()
            .event::<MailReturned>();
        app.extend(game_mail::register).extend_with(marchland::Change::PendingLists, unseen::register_mail);
        app.route("mail.send", send).plugin(rate_limit("mail.send", 30, Duration::from_secs(60)));
        app.route("mail.terms", move |ctx, who, (): ()| {
            quotes::remember(ctx, who, [postage_quote(currency, postage)])?;
            Ok(MailTerms { postage: Lot::new(currency, postage) })
        });
        app.route("mail.list", |ctx, who, browse| Ok(forward(list, ctx.character(who)?.id, browse)));
        app.route("mail.take", move |ctx, who, request: MailTake| {
            let (goods, price) = (Goods { lots: request.lots.clone() }, Goods::of(currency, request.price));
            check_some(&goods).and(ctx.check_room(who, &goods)).and(crate::trade::check_not_ending(ctx, who))?;
            // A payment takes all lots, whether they fit or not.
            check_none_waiting(ctx, who, |_| request.price > 0)?;
            Exchange::new(Way::Mail, &price, ctx.assets()?.current(goods)).check(ctx, who)?;
            Ok(forward(take, ctx.character(who)?.id, request).enclose(who, price))
        });
        for (route, returns_goods) in [("mail.send_back", true), ("mail.delete", false)] {
            app.route(route, move |ctx, who, MailId { id }| {
                Ok(forward(remove, ctx.character(who)?.id, Remove { id, returns_goods }))
            });
        }
    }
}

fn postage_quote(currency: &str, postage: u64) -> Quote {
    Quote::new("postage", &Lot::new(currency, postage).encode())
}

fn send(ctx: &mut Ctx<'_>, who: Entity, MailSend { to, text, lots, price }: MailSend) -> Result<Forward<()>> {
    let &Mail { currency, postage, .. } = ctx.setting()?;
    let goods = tradable_within(ctx, who, Goods { lots }, BoundTo::account(ctx, who).ok())?;
    let text = screen_text(ctx, who, &text, TEXT_MAX)?;
    (goods.lots.len() <= LOTS_MAX).or_refuse(format!("a letter has at most {LOTS_MAX} things"))?;
    (price == 0 || !goods.is_empty()).or_refuse("cash on delivery needs goods")?;
    (!text.is_empty() || !goods.is_empty()).or_refuse("the letter is empty")?;
    let post = Post { text, price: Goods::of(currency, product(price, 1)?), postage: Goods::of(currency, postage) };
    quotes::check(ctx, who, postage_quote(currency, postage), (postage > 0).then_some("mail.terms"))?;
    check_none_waiting(ctx, who, |lot| price > 0 && lot.asset == currency)?;
    Exchange::new(Way::Mail, &goods, &post.price).about(&to).check(ctx, who)?;
    let goods = goods.and(&post.postage);
    Ok(forward(address, ctx.character(who)?.id, Addressed { to, post }).enclose(who, goods))
}
