//! Queues that bring players of similar ratings together in a new instance.
//!
//! All queues share one key, so a character can wait in only one, and one log decides between a cancellation and a
//! match.

use marchland::dynamic::{Encoded, Key};
use marchland::prelude::*;

use crate::groups::{GroupKind, Memberships};
use crate::migrate::Queues;
use crate::rosters::Roster;
use crate::{absence, tickets};

/// The players of a match.
pub const MATCH_MAX: usize = 64;
/// How often ranges widen.
const RETRY_EVERY: Duration = Duration::from_secs(1);
/// Players that one handler matches before it leaves the rest to the timer. Each takes a message.
const MATCHED_AT_ONCE: usize = 64;

/// A player, or a party that stays together.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct Ticket {
    /// Its characters. The first one joined the queue.
    pub members: Vec<CharacterId>,
    /// The rating of the character who joined the queue.
    pub rating: i32,
    /// When it joined.
    pub since: Time,
    /// The name of its queue, as [`code_of`](marchland::code_of) encodes it.
    pub(crate) queue: u32,
}

/// The request of `match.join`.
#[derive(Message, Clone, Debug)]
pub struct MatchJoin {
    /// The queue's name.
    pub queue: String,
}

/// What has become of a ticket.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum MatchState {
    /// It waits.
    Queued,
    /// A member has cancelled it, signed out or left the party.
    Cancelled,
    /// Its players are being led into their instance.
    Found,
}

/// The event that tells the members of a ticket what has become of it.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct MatchChanged {
    /// The queue's name.
    pub queue: String,
    /// What has happened.
    pub state: MatchState,
}

/// The reply of `match.status`.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "SocialMatchStatus")]
pub struct MatchStatus {
    /// The name of the queue in which the character waits, or empty.
    pub queue: String,
}

type Rate = Box<dyn Fn(&Ctx<'_>, Entity) -> Result<i32> + Send + Sync>;
type Start = Box<dyn Fn(&[Ticket]) -> Result<Forward<()>> + Send + Sync>;

/// One queue. Pass it to [`Matchmaking::queue`].
#[must_use]
pub struct Queue {
    name: &'static str,
    size: usize,
    range: u32,
    widens_per_s: u32,
    rate: Rate,
    start: Start,
}

impl Queue {
    /// Matches exactly `size` players, whatever their ratings. `parameters` gets their tickets, the oldest first, and
    /// returns the parameters of their instance.
    ///
    /// # Panics
    /// If `size` is not between 1 and [`MATCH_MAX`].
    pub fn new<P: Message>(
        name: &'static str,
        size: usize,
        parameters: impl Fn(&[Ticket]) -> P + Send + Sync + 'static,
    ) -> Self {
        Self::encoded(name, size, move |tickets| Ok(Encoded::of(&parameters(tickets))))
    }

    #[doc(hidden)]
    pub fn encoded(
        name: &'static str,
        size: usize,
        parameters: impl Fn(&[Ticket]) -> Result<Encoded> + Send + Sync + 'static,
    ) -> Self {
        assert!((1..=MATCH_MAX).contains(&size), "the queue {name} must match between 1 and {MATCH_MAX} players");
        let start = move |tickets: &[Ticket]| {
            let leaders = tickets.iter().filter_map(|ticket| ticket.members.first()).copied();
            let all = tickets.iter().flat_map(|ticket| &ticket.members).copied();
            Ok(instances::encoded::lead_with(leaders.collect(), all.collect(), Key::of(""), &parameters(tickets)?))
        };
        Self { name, size, range: u32::MAX, widens_per_s: 0, rate: Box::new(|_, _| Ok(0)), start: Box::new(start) }
    }

    /// Matches by rating. A ticket accepts others within `range` of its own, and that grows by `widens_per_s` while it
    /// waits. The oldest ticket of a match and each other one must accept each other.
    pub fn by_rating(
        self,
        rating: impl Fn(&Ctx<'_>, Entity) -> Result<i32> + Send + Sync + 'static,
        range: u32,
        widens_per_s: u32,
    ) -> Self {
        Self { rate: Box::new(rating), range, widens_per_s, ..self }
    }

    fn code(&self) -> u32 {
        marchland::code_of(self.name)
    }

    fn accepts(&self, ticket: &Ticket, other: &Ticket, now: Time) -> bool {
        let range = u64::from(self.range) + u64::from(self.widens_per_s) * (now - ticket.since).as_secs();
        u64::from(ticket.rating.abs_diff(other.rating)) <= range
    }

    /// The positions of a ticket and of later ones that fill a match with it, preferring close ratings.
    fn fill(&self, tickets: &[Ticket], first: usize, now: Time) -> Option<Vec<usize>> {
        let oldest = &tickets[first];
        let fits = |other: &Ticket| {
            other.queue == oldest.queue && self.accepts(oldest, other, now) && self.accepts(other, oldest, now)
        };
        let mut others: Vec<_> = (first + 1..tickets.len()).filter(|at| fits(&tickets[*at])).collect();
        others.sort_by_key(|at| tickets[*at].rating.abs_diff(oldest.rating));
        // For each number of players, the first choice of tickets that has so many.
        let mut choices = vec![None; self.size + 1];
        *choices.get_mut(oldest.members.len())? = Some(vec![first]);
        for at in others {
            let count = tickets[at].members.len();
            for total in (count..=self.size).rev() {
                if choices[total].is_none() {
                    choices[total] = choices[total - count].as_ref().map(|chosen| [&chosen[..], &[at]].concat());
                }
            }
            if choices[self.size].is_some() {
                break;
            }
        }
        choices.pop()?
    }
}

/// The plugin. It adds the routes `match.join`, `match.cancel` and `match.status`. The leader of a party joins for all
/// its members.
#[derive(Default)]
#[must_use]
pub struct Matchmaking {
    queues: Vec<Queue>,
}

impl Matchmaking {
    /// Adds a queue. The game must have the template that its parameters name.
    pub fn queue(mut self, queue: Queue) -> Self {
        self.queues.push(queue);
        self
    }

    fn find(&self, code: u32) -> Result<&Queue> {
        self.queues.iter().find(|queue| queue.code() == code).or_refuse("there is no such queue")
    }
}

impl Queues {
    fn ticket_of(&self, cx: &ServiceCtx<'_>, member: CharacterId) -> Result<Option<Ticket>> {
        match self.old_ticket_of(member) {
            Some(old) => Ok(Some(old.clone())),
            None => tickets::of(cx, member),
        }
    }

    fn end(&mut self, cx: &mut ServiceCtx<'_>, ticket: &Ticket, state: MatchState) -> Result {
        if !self.remove_old(ticket) {
            tickets::remove(cx, ticket)?;
        }
        tell(cx, ticket, state)
    }
}

#[derive(Message)]
#[message(name = "SocialCancel")]
struct Cancel {
    is_sign_out: bool,
}

#[derive(Message)]
#[message(name = "SocialRetry")]
struct Retry;

#[derive(Message)]
#[message(name = "SocialWithdraw")]
struct Withdraw {
    member: CharacterId,
}

impl Plugin for Matchmaking {
    fn build(self, app: &mut App) {
        for Queue { name, size, range, widens_per_s, .. } in &self.queues {
            app.track_setting(&format!("queue {name}"), format!("{size} players within {range} + {widens_per_s}/s"));
        }
        app.untracked_setting(self).event::<MatchChanged>().serve(add_party).serve(enqueue).serve(cancel).serve(retry);
        app.serve(withdraw).unhashed::<Withdraw>().extend(tickets::register);
        app.route("match.join", |ctx, who, MatchJoin { queue }| {
            let queue = marchland::code_of(&queue);
            let rating = (ctx.setting::<Self>()?.find(queue)?.rate)(ctx, who)?;
            let ticket = Ticket { members: vec![ctx.character(who)?.id], rating, since: ctx.now(), queue };
            Ok(match Memberships::need(ctx, who, GroupKind::Party) {
                Ok(seat) => forward(add_party, seat.key, ticket),
                Err(_) => forward(enqueue, "", ticket),
            })
        });
        app.route("match.cancel", |_, _, (): ()| Ok(forward(cancel, "", Cancel { is_sign_out: false })));
        app.extend_with(marchland::Change::PendingLists, |app| {
            app.serve(status).route("match.status", |_, _, (): ()| Ok(forward(status, "", ())));
        });
        app.on_left(|ctx, _| ctx.send(To::key(cancel, ""), Cancel { is_sign_out: true }));
    }
}

fn add_party(cx: &mut ServiceCtx<'_>, roster: &mut Roster, ticket: Ticket) -> Result<Forward<()>> {
    let leader = cx.caller()?.id;
    let mut members = roster.led_by(leader).or_refuse("only the leader of the party can join a queue")?;
    members.retain(|member| *member != leader);
    members = [vec![leader], absence::present(cx, members)?].concat();
    Ok(forward(enqueue, "", Ticket { members, ..ticket }))
}

/// Cancels the ticket of a party that has lost a member. The party's key sends both, so this cannot overtake it.
pub(crate) fn withdraw_party_of(cx: &mut ServiceCtx<'_>, member: CharacterId) -> Result {
    if cx.setting::<Matchmaking>().is_ok() { cx.send(To::key(withdraw, ""), Withdraw { member }) } else { Ok(()) }
}

fn withdraw(cx: &mut ServiceCtx<'_>, queues: &mut Queues, Withdraw { member }: Withdraw) -> Result {
    let shared = queues.ticket_of(cx, member)?.filter(|ticket| ticket.members.len() > 1);
    shared.map_or(Ok(()), |ticket| queues.end(cx, &ticket, MatchState::Cancelled))
}

/// It is empty if an upgrade has removed the queue.
fn queue_name(cx: &ServiceCtx<'_>, ticket: &Ticket) -> Result<String> {
    Ok(cx.setting::<Matchmaking>()?.find(ticket.queue).map_or("", |queue| queue.name).to_owned())
}

fn status(cx: &mut ServiceCtx<'_>, queues: &mut Queues, (): ()) -> Result<MatchStatus> {
    let ticket = queues.ticket_of(cx, cx.caller()?.id)?;
    Ok(MatchStatus { queue: ticket.map_or(Ok(String::new()), |ticket| queue_name(cx, &ticket))? })
}

fn tell(cx: &mut ServiceCtx<'_>, ticket: &Ticket, state: MatchState) -> Result {
    let event = MatchChanged { queue: queue_name(cx, ticket)?, state };
    ticket.members.iter().try_for_each(|member| cx.tell(To::if_online(*member), event.clone()))
}

fn enqueue(cx: &mut ServiceCtx<'_>, queues: &mut Queues, ticket: Ticket) -> Result {
    let &Queue { size, range, .. } = cx.setting::<Matchmaking>()?.find(ticket.queue)?;
    (ticket.members.len() <= size).or_refuse(format!("a match of this queue has only {size} players"))?;
    for member in &ticket.members {
        queues.ticket_of(cx, *member)?.is_none().or_refuse("you or a member of your party are in a queue already")?;
    }
    let ticket = Ticket { since: cx.now(), ..ticket };
    tell(cx, &ticket, MatchState::Queued)?;
    if cx.timer::<Retry>("")?.is_none() {
        cx.start_timer(retry, "", Schedule::at(cx.now() + RETRY_EVERY), Retry)?;
    }
    let near = tickets::near(cx, &ticket, range)?;
    tickets::add(cx, &ticket)?;
    start_matches(cx, queues, near).map(drop)
}

fn cancel(cx: &mut ServiceCtx<'_>, queues: &mut Queues, Cancel { is_sign_out }: Cancel) -> Result {
    let caller = cx.caller()?.id;
    match queues.ticket_of(cx, caller)? {
        Some(ticket) => queues.end(cx, &ticket, MatchState::Cancelled),
        None => is_sign_out.or_refuse("you are not in a queue"),
    }
}

fn retry(cx: &mut ServiceCtx<'_>, queues: &mut Queues, _: Retry) -> Result {
    let is_empty = tickets::is_empty(cx)?;
    let (window, is_last) = tickets::next_window(cx)?;
    let has_more = start_matches(cx, queues, window)? || !is_last;
    if is_empty && queues.old_tickets().is_empty() {
        return cx.stop_timer::<Retry>("");
    }
    let due = if has_more { cx.now() } else { cx.now() + RETRY_EVERY };
    cx.start_timer(retry, "", Schedule::at(due), Retry)
}

/// Returns whether it has stopped early.
fn start_matches(cx: &mut ServiceCtx<'_>, queues: &mut Queues, mut rows: Vec<Ticket>) -> Result<bool> {
    let all = cx.setting::<Matchmaking>()?;
    rows.sort_by_key(|ticket| ticket.since);
    let mut tickets = Vec::from_iter(queues.old_tickets().iter().cloned().chain(rows));
    let mut first = 0;
    let mut matched = 0;
    while first < tickets.len() && matched < MATCHED_AT_ONCE {
        let Ok(queue) = all.find(tickets[first].queue) else {
            // An upgrade has removed its queue.
            matched += tickets[first].members.len();
            queues.end(cx, &tickets.remove(first), MatchState::Cancelled)?;
            continue;
        };
        let Some(mut chosen) = queue.fill(&tickets, first, cx.now()) else {
            first += 1;
            continue;
        };
        chosen.sort_unstable();
        let found: Vec<_> = chosen.iter().enumerate().map(|(removed, at)| tickets.remove(at - removed)).collect();
        found.iter().try_for_each(|ticket| queues.end(cx, ticket, MatchState::Found))?;
        cx.dispatch((queue.start)(&found)?)?;
        matched += queue.size;
    }
    Ok(matched >= MATCHED_AT_ONCE)
}
