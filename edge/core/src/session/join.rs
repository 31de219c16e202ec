//! From `Hello` to `Welcome`: admitted by the directory or by a resume secret, then attached to the region.

use std::time::Duration;

use bytes::Bytes;
use marchland_proto::client::{Hello, Resume, SignIn, Waiting, Welcome, hello::How};
use marchland_proto::cluster::{AttachAnswer, SessionMoved};
use marchland_proto::codes::Code;
use marchland_proto::storage::{AttachOrder, SignInAnswer};
use marchland_types::limits::{CLIENT_NAME_MAX_BYTES, NAME_MAX_BYTES, RESUME_SECRET_BYTES, TYPED_NAME_MAX_BYTES};
use marchland_types::{AttachNumber, CharacterId, GroupId, RegionId, SecretTag, SessionEpoch};

use super::commands::Unacked;
use super::pace::Pace;
use super::walls::WallsSent;
use super::{
    Effect, PROTOCOL_VERSION, Playing, Refusal, Session, SessionConfig, SessionKey, State, is_region, refusal_of,
};
use crate::replies::Replies;
use crate::secret_hash;

/// How soon an attach goes again to a region that has not heard from the directory yet, though it has waited for it: in
/// time for its next tick.
const NOT_ADMITTED_PAUSE: Duration = Duration::from_millis(10);
/// How soon an attach goes again that nobody answered.
const ATTACH_AGAIN: Duration = Duration::from_secs(1);
/// How soon the directory is asked again where a character is that was not where it said.
const LOCATE_AGAIN: Duration = Duration::from_millis(200);
/// How long a session that resumes is looked for, unless its character is known to be between two regions.
const RESUME_PATIENCE: Duration = Duration::from_secs(2);
/// After how long without being admitted one who signed in asks the directory where the character went.
const ADMIT_PATIENCE: Duration = Duration::from_secs(1);

/// The only reason given for a refused `Resume`. Naming the wrong part would help an attacker to guess.
const NOT_KNOWN: &str = "no session matches these identifiers and this secret";

/// Where a character is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Located {
    /// The region's group.
    pub group: GroupId,
    /// The region.
    pub region: RegionId,
    /// The character's move number there; 0 when it is not known.
    pub move_number: u64,
    /// The world has no other region.
    pub is_only: bool,
}

/// What the directory says of a character.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Whereabouts {
    /// In a region.
    At(Located),
    /// In a vault, with this move number.
    Stored(u64),
    /// The directory has no such character, or not any more.
    Erased,
    /// In none that the directory knows of.
    Nowhere,
    /// It does not answer.
    Unknown,
}

/// Why the directory did not sign a player in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignInRefused {
    /// A stable code, as it came.
    pub code: u32,
    /// English, for logs.
    pub reason: String,
}

/// How far a `Hello` has come.
#[derive(Debug)]
pub(super) struct Joining {
    pub(super) stage: Stage,
    /// The client has its secret and keeps it.
    resumes: bool,
    /// Since when it was in no region that was asked.
    missed_since: Option<Duration>,
    /// The client is told how long it takes, and stays for as long.
    can_wait: bool,
    /// How long it takes until its turn to sign in, as far as is known.
    wait: Duration,
}

/// Who wants to be attached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Who {
    key: SessionKey,
    secret_hash: [u8; 32],
    last_reply_seq: u64,
}

#[derive(Debug)]
pub(super) enum Stage {
    /// The directory was asked to admit the character.
    SigningIn,
    /// The directory was asked where the character is, or is to be asked at `ask_at`. `known`: where it was expected
    /// before.
    Locating { who: Who, ask_at: Option<Duration>, known: Option<Located> },
    /// The region was asked.
    Attaching { who: Who, at: Located, again_at: Duration },
}

impl Joining {
    fn new(stage: Stage, resumes: bool) -> Self {
        Self { stage, resumes, missed_since: None, can_wait: false, wait: Duration::ZERO }
    }

    pub(super) fn key(&self) -> Option<SessionKey> {
        match &self.stage {
            Stage::SigningIn => None,
            Stage::Locating { who, .. } | Stage::Attaching { who, .. } => Some(who.key),
        }
    }

    pub(super) fn group(&self) -> Option<GroupId> {
        match &self.stage {
            Stage::SigningIn | Stage::Locating { .. } => None,
            Stage::Attaching { at, .. } => Some(at.group),
        }
    }

    pub(super) fn stage_name(&self) -> &'static str {
        match &self.stage {
            Stage::SigningIn => "sign-in",
            Stage::Locating { .. } => "finding the character",
            Stage::Attaching { .. } => "attaching to the region",
        }
    }

    /// How long a queued client should wait before it tries again, in milliseconds.
    pub(super) fn wait_ms(&self) -> u32 {
        match self.stage {
            Stage::SigningIn => millis(self.wait),
            Stage::Locating { .. } | Stage::Attaching { .. } => 0,
        }
    }

    pub(super) fn attach_again(&mut self, now: Duration, out: &mut Vec<Effect>) {
        if let Stage::Attaching { who, at, again_at } = &mut self.stage {
            *again_at = now + ATTACH_AGAIN;
            let order = AttachOrder {
                character: who.key.character.0,
                epoch: who.key.epoch.0,
                attach: who.key.attach.0,
                secret_hash: Bytes::copy_from_slice(&who.secret_hash),
                last_reply_seq: who.last_reply_seq,
            };
            out.push(Effect::Attach { group: at.group, order });
        }
    }

    pub(super) fn handle_time(&mut self, now: Duration, out: &mut Vec<Effect>) {
        match &mut self.stage {
            Stage::Attaching { again_at, .. } if now >= *again_at => self.attach_again(now, out),
            Stage::Locating { who, ask_at, .. } if ask_at.is_some_and(|at| now >= at) => {
                *ask_at = None;
                out.push(Effect::Locate { character: who.key.character });
            }
            Stage::SigningIn | Stage::Locating { .. } | Stage::Attaching { .. } => {}
        }
    }

    /// The character went on: it is asked for there. What is not news changes nothing.
    pub(super) fn moved(&mut self, now: Duration, moved: &SessionMoved, out: &mut Vec<Effect>) {
        if let Stage::Attaching { at, .. } = &mut self.stage
            && moved.move_number > at.move_number
            && is_region(moved)
        {
            let (group, region) = (GroupId(moved.group), RegionId(moved.region));
            *at = Located { group, region, move_number: moved.move_number, is_only: false };
            self.attach_again(now, out);
        }
    }

    /// Whether it has been looked for in vain for too long.
    fn gives_up(&self, now: Duration) -> bool {
        self.resumes && self.missed_since.is_some_and(|since| now.saturating_sub(since) >= RESUME_PATIENCE)
    }
}

impl Session {
    pub(super) fn join(&mut self, now: Duration, config: &SessionConfig, hello: Hello, out: &mut Vec<Effect>) {
        if hello.protocol_version != PROTOCOL_VERSION {
            let reason = format!("protocol version {}, expected {PROTOCOL_VERSION}", hello.protocol_version);
            return self.refuse(Refusal::new(Code::Version, reason), out);
        }
        if hello.client_name.len() > CLIENT_NAME_MAX_BYTES {
            let reason = format!(
                "client name of {} bytes exceeds the limit of {CLIENT_NAME_MAX_BYTES}",
                hello.client_name.len()
            );
            return self.refuse(Refusal::new(Code::TooLarge, reason), out);
        }
        let joining = match hello.how {
            None => {
                return self.refuse(
                    Refusal::new(Code::Malformed, "Hello contains neither a sign-in nor a resume request"),
                    out,
                );
            }
            Some(How::SignIn(sign_in)) => self.begin_sign_in(sign_in, out),
            Some(How::Resume(resume)) => begin_resume(&resume, out),
        };
        match joining {
            Ok(joining) => {
                let joining = Joining { can_wait: hello.can_wait, ..joining };
                self.visible_max = hello.visible_max;
                self.still_max = hello.still_max;
                self.wants_layers = hello.wants_layers;
                self.walls = if hello.wants_walls { WallsSent::NotYet } else { WallsSent::Unwanted };
                self.state = State::Joining { joining, until: now + config.join_deadline };
            }
            Err(refusal) => self.refuse(refusal, out),
        }
    }

    fn begin_sign_in(&self, sign_in: SignIn, out: &mut Vec<Effect>) -> Result<Joining, Refusal> {
        let SignIn { token, character_name } = sign_in;
        if character_name.is_empty() || character_name.len() > TYPED_NAME_MAX_BYTES {
            // The directory measures it as it is shown.
            let reason = format!("name of {} bytes, expected 1 to {NAME_MAX_BYTES}", character_name.len());
            return Err(Refusal::new(Code::BadName, reason));
        }
        let secret_hash = secret_hash(&self.secret);
        out.push(Effect::SignIn { token, character_name, secret_hash, request_id: self.request_id });
        Ok(Joining::new(Stage::SigningIn, false))
    }

    /// Others are signed in before this client. One that can wait is told, and stays.
    pub fn handle_waiting(
        &mut self,
        now: Duration,
        config: &SessionConfig,
        ahead: u64,
        wait: Duration,
        out: &mut Vec<Effect>,
    ) {
        let State::Joining { joining, until } = &mut self.state else { return };
        if !matches!(joining.stage, Stage::SigningIn) {
            return;
        }
        joining.wait = wait;
        if joining.can_wait {
            *until = now + config.join_deadline;
            out.push(Effect::Waiting(Waiting {
                ahead: u32::try_from(ahead).unwrap_or(u32::MAX),
                wait_ms: millis(wait),
            }));
        }
    }

    /// The directory's answer to [`Effect::SignIn`].
    pub fn handle_signed_in(
        &mut self,
        now: Duration,
        answer: Result<&SignInAnswer, SignInRefused>,
        out: &mut Vec<Effect>,
    ) {
        let State::Joining { joining, .. } = &mut self.state else { return };
        if !matches!(joining.stage, Stage::SigningIn) {
            return;
        }
        match answer {
            Ok(answer) if answer.code == Code::Ok as u32 => {
                let secret_hash = secret_hash(&self.secret);
                let key = SessionKey {
                    character: CharacterId(answer.character),
                    epoch: SessionEpoch(answer.epoch),
                    attach: AttachNumber(1),
                    secret: SecretTag::of_hash(&secret_hash),
                };
                let (group, region) = (GroupId(answer.group), RegionId(answer.region));
                let at = Located { group, region, move_number: answer.move_number, is_only: false };
                let who = Who { key, secret_hash, last_reply_seq: 0 };
                joining.stage = Stage::Attaching { who, at, again_at: now };
                joining.attach_again(now, out);
            }
            Ok(answer) => self.refuse(refusal_of(answer.code, "sign-in refused by the directory"), out),
            // The directory has one code for whatever is full, and its log keeps that. Here it is the account.
            Err(SignInRefused { code, reason }) if code == Code::Full as u32 => {
                self.refuse(Refusal::new(Code::TooManyCharacters, reason), out);
            }
            Err(SignInRefused { code, reason }) => self.refuse(refusal_of(code, &reason), out),
        }
    }

    /// The world's map has changed, so the region that is asked may not be the only one.
    pub fn handle_redrawn(&mut self) {
        if let State::Joining { joining, .. } = &mut self.state
            && let Stage::Attaching { at, .. } = &mut joining.stage
        {
            at.is_only = false;
        }
    }

    /// The answer to [`Effect::Locate`].
    pub fn handle_located(&mut self, now: Duration, found: Whereabouts, out: &mut Vec<Effect>) {
        let joining = match &mut self.state {
            State::Joining { joining, .. } => joining,
            // It was removed from the world while this edge was still following it to another region.
            State::Playing(playing) if matches!(found, Whereabouts::Stored(number) if number > playing.move_number) => {
                return self.refuse(Refusal::new(Code::BadResume, "the character left the world"), out);
            }
            // The end of its session was lost in a failover, and no region keeps a trace of an erased character.
            State::Playing(_) if matches!(found, Whereabouts::Erased) => {
                return self.refuse(Refusal::new(Code::Kicked, "Your character was deleted."), out);
            }
            State::Playing(playing) | State::Leaving { playing, .. } => return playing.located(now, found, out),
            State::Fresh { .. } | State::Closed => return,
        };
        let Stage::Locating { who, ask_at: None, known } = joining.stage else { return };
        let at = match (found, known) {
            // A region has sent it on, and it has not arrived. It is not missed, however long the channel takes.
            (Whereabouts::At(at), Some(known)) if known.move_number > at.move_number => {
                joining.missed_since = None;
                known
            }
            (Whereabouts::At(at), _) => at,
            // Its admission is on its way there.
            (_, Some(known)) if !joining.resumes => known,
            (Whereabouts::Unknown, None) if joining.missed_since.is_none() => {
                return self.refuse(Refusal::new(Code::Unavailable, "no region is responding for this character"), out);
            }
            (Whereabouts::Stored(_) | Whereabouts::Erased | Whereabouts::Nowhere | Whereabouts::Unknown, known) => {
                return self.missed(now, who, known, out);
            }
        };
        joining.stage = Stage::Attaching { who, at, again_at: now };
        joining.attach_again(now, out);
    }

    /// The character is not where it was looked for: it may be between two regions.
    fn missed(&mut self, now: Duration, who: Who, known: Option<Located>, out: &mut Vec<Effect>) {
        let State::Joining { joining, .. } = &mut self.state else { return };
        joining.missed_since.get_or_insert(now);
        if joining.gives_up(now) {
            return self.refuse(Refusal::new(Code::BadResume, NOT_KNOWN), out);
        }
        joining.stage = Stage::Locating { who, ask_at: Some(now + LOCATE_AGAIN), known };
    }

    /// The region's answer while joining.
    pub(super) fn joined(
        &mut self,
        now: Duration,
        config: &SessionConfig,
        answer: &AttachAnswer,
        out: &mut Vec<Effect>,
    ) {
        let State::Joining { joining, .. } = &mut self.state else { return };
        let (resumes, missed_since) = (joining.resumes, joining.missed_since);
        let Stage::Attaching { who, at, again_at } = &mut joining.stage else { return };
        if !who.key.is_named(answer.epoch, answer.attach, answer.secret_tag) {
            return;
        }
        let (who, at) = (*who, *at);
        let code = match (Code::from_u32(answer.code), &answer.moved) {
            // It left the world from there. Its admission may be on its way, as may that of one who was never there.
            (Some(Code::Moved), Some(moved)) if !is_region(moved) => Some(Code::NotAdmitted),
            (code, _) => code,
        };
        match code {
            Some(Code::Ok) => {}
            Some(Code::Moved) => {
                match &answer.moved {
                    Some(moved) if moved.move_number > at.move_number => joining.moved(now, moved, out),
                    // It was there before and is on its way back.
                    Some(_) | None => *again_at = now + NOT_ADMITTED_PAUSE,
                }
                return;
            }
            // The directory's message is on its way; or the character went on.
            Some(Code::NotAdmitted) if !resumes => {
                *again_at = now + NOT_ADMITTED_PAUSE;
                let since = missed_since.unwrap_or(now);
                joining.missed_since = Some(since);
                if now.saturating_sub(since) >= ADMIT_PATIENCE {
                    joining.missed_since = Some(now);
                    joining.stage = Stage::Locating { who, ask_at: None, known: Some(at) };
                    out.push(Effect::Locate { character: who.key.character });
                }
                return;
            }
            Some(Code::NotAdmitted) if at.is_only => {
                return self.refuse(Refusal::new(Code::BadResume, NOT_KNOWN), out);
            }
            Some(Code::NotAdmitted) => return self.missed(now, who, Some(at), out),
            Some(Code::BadResume) if resumes => return self.refuse(Refusal::new(Code::BadResume, NOT_KNOWN), out),
            _ => return self.refuse(refusal_of(answer.code, "attach refused by the region"), out),
        }
        let Who { key, secret_hash, last_reply_seq } = who;
        let mut replies = Replies::after(last_reply_seq);
        replies.offer_kept(&answer.replies);
        let welcome = Welcome {
            protocol_version: PROTOCOL_VERSION,
            rules_version: answer.rules_version,
            content_hash: answer.content_hash,
            character_id: key.character.0,
            session_epoch: key.epoch.0,
            resume_secret: if resumes { Bytes::new() } else { Bytes::copy_from_slice(&self.secret) },
            next_seq: answer.next_seq.max(1),
            self_entity: answer.entity,
            tick_ms: config.tick_ms,
            region: at.region.0,
            world: config.world_name.clone(),
            max_speed: answer.max_speed,
            attach_number: key.attach.0,
            edges: config.edges.clone(),
        };
        let playing = Playing {
            key,
            group: at.group,
            home: at.group,
            move_number: at.move_number,
            transit: None,
            secret_hash,
            unacked: Unacked::from_next(answer.next_seq),
            calls: super::OpenCalls::default(),
            pace: Pace::default(),
            acked_reply_seq: last_reply_seq,
            replies,
            given_at: now,
            asked_again: None,
        };
        self.state = State::Playing(playing);
        self.heard_at = now;
        self.walls.update(answer.content_hash, config, out);
        out.push(Effect::Welcome(Box::new(welcome)));
    }
}

fn begin_resume(resume: &Resume, out: &mut Vec<Effect>) -> Result<Joining, Refusal> {
    if resume.resume_secret.len() != RESUME_SECRET_BYTES {
        let reason = format!("resume secret of {} bytes, expected {RESUME_SECRET_BYTES}", resume.resume_secret.len());
        return Err(Refusal::new(Code::BadResume, reason));
    }
    // Epochs begin with 1.
    if resume.session_epoch == 0 {
        return Err(Refusal::new(Code::BadResume, NOT_KNOWN));
    }
    let secret_hash = secret_hash(&resume.resume_secret);
    let key = SessionKey {
        character: CharacterId(resume.character_id),
        epoch: SessionEpoch(resume.session_epoch),
        attach: AttachNumber(resume.attach_number),
        secret: SecretTag::of_hash(&secret_hash),
    };
    out.push(Effect::Locate { character: key.character });
    let who = Who { key, secret_hash, last_reply_seq: resume.last_reply_seq };
    Ok(Joining::new(Stage::Locating { who, ask_at: None, known: None }, true))
}

fn millis(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).unwrap_or(u32::MAX)
}
