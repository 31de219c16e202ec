//! Why a request is refused.

use marchland_proto::codes::Code;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Refusal;

/// A refusal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, thiserror::Error)]
#[error("{error}")]
pub struct Problem {
    /// For programs.
    pub code: ProblemCode,
    /// For people, in English.
    pub error: String,
    #[serde(skip)]
    pub(crate) retry_after_s: u32,
}

/// The kind of a refusal. New kinds may be added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProblemCode {
    /// 400: the body is not the JSON that the route takes.
    Malformed,
    /// 400: the name breaks the rules for names.
    BadName,
    /// 400: the password is too short, too long or too common.
    BadPassword,
    /// 400: the game refuses the character's name or options, or the request does not fit the account.
    Refused,
    /// 401: the username and the password or reset code do not match.
    WrongPassword,
    /// 401: the token is missing, invalid or revoked. Sign in again.
    BadToken,
    /// 401: the access token is too old. Refresh it.
    TokenExpired,
    /// 403: the studio has turned this off.
    Disabled,
    /// 403: the account is banned from this world, or Steam reports a ban.
    Banned,
    /// 404: there is no such route, character or login.
    NotFound,
    /// 405: the path does not take this method.
    WrongMethod,
    /// 409: the username, character name or Steam account is taken.
    NameTaken,
    /// 409: the account has no free slot.
    NoSlot,
    /// 413: the body is too large.
    TooLarge,
    /// 429: repeat the request after the seconds in `Retry-After`. The login is still valid.
    TooMany,
    /// 503: a part of the cluster is down. A change may still take effect.
    Unavailable,
}

impl ProblemCode {
    /// A refusal of this kind.
    pub fn because(self, error: impl ToString) -> Problem {
        Problem { code: self, error: error.to_string(), retry_after_s: u32::from(self == Self::Unavailable) }
    }

    /// The HTTP status.
    #[must_use]
    pub fn status(self) -> u16 {
        match self {
            Self::Malformed | Self::BadName | Self::BadPassword | Self::Refused => 400,
            Self::WrongPassword | Self::BadToken | Self::TokenExpired => 401,
            Self::Disabled | Self::Banned => 403,
            Self::NotFound => 404,
            Self::WrongMethod => 405,
            Self::NameTaken | Self::NoSlot => 409,
            Self::TooLarge => 413,
            Self::TooMany => 429,
            Self::Unavailable => 503,
        }
    }
}

impl Problem {
    pub(crate) fn too_many(what: &str, wait_ms: u64) -> Self {
        let retry_after_s = wait_ms.div_ceil(1000) as u32;
        Self { retry_after_s, ..ProblemCode::TooMany.because(format!("{what}: try again in {retry_after_s} s")) }
    }
}

impl From<Refusal> for Problem {
    fn from((code, reason): Refusal) -> Self {
        let kind = match code {
            Code::TokenExpired => ProblemCode::TokenExpired,
            code if code.outer() == Code::BadToken => ProblemCode::BadToken,
            Code::BadName => ProblemCode::BadName,
            Code::NameTaken => ProblemCode::NameTaken,
            Code::TooManyCharacters => return ProblemCode::NoSlot.because(format!("there is no free slot: {reason}")),
            Code::NoCharacter => ProblemCode::NotFound,
            Code::Banned => ProblemCode::Banned,
            Code::Refused | Code::Malformed => ProblemCode::Refused,
            _ => ProblemCode::Unavailable,
        };
        kind.because(reason)
    }
}
