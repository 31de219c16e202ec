//! Stable error codes of the wire protocols. Numbers are never reused, and each code documents its remedy.

/// The body of a [`Code::Refused`] reply that a full queue has caused. Replies are part of a region's state, so neither
/// the text nor the code can change without a new behaviour.
pub const CONGESTED_REASON: &str = "the receiver has too many unacknowledged messages";

/// Why a trial refuses a patch that only has to wait.
pub const PARKED_REASON: &str = "parked instances have yet to run `on_upgraded` of the last patch";

/// The reason for a refusal. Clients, peers and scripts can rely on the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u32)]
pub enum Code {
    /// Success.
    Ok = 0,
    /// The message is not allowed in this connection state. Remedy: fix the client.
    WrongState = 1,
    /// The message could not be decoded. Remedy: fix the client.
    Malformed = 2,
    /// A message or field exceeds its size limit. Remedy: send less at a time.
    TooLarge = 3,
    /// A rate or queue limit was exceeded. Remedy: slow down; reconnect after `retry_after_ms`.
    TooMany = 4,
    /// The server does not support this protocol version. Remedy: update the client.
    Version = 5,
    /// The sign-in token is not valid for this world, or has expired. Remedy: get a new token.
    BadToken = 6,
    /// The name is empty, too long, or contains invalid characters. Remedy: choose another name.
    BadName = 7,
    /// The name belongs to another account. Remedy: choose another name.
    NameTaken = 8,
    /// A newer sign-in or resume took over the session. Remedy: none; the newer one stays active.
    Superseded = 9,
    /// The resume secret or session is unknown. Remedy: sign in again.
    BadResume = 10,
    /// The server is full. Remedy: retry after `retry_after_ms`, or try another edge.
    Full = 11,
    /// The server is shutting down. Remedy: reconnect to `other_edge` with the resume secret.
    GoingAway = 12,
    /// The client sent nothing for too long. Remedy: reconnect with the resume secret.
    IdleTimeout = 13,
    /// An input skipped a sequence number. Remedy: resume and continue from `Welcome.next_seq`.
    SequenceGap = 14,
    /// The game does not define this action. Remedy: compare client and server rules versions.
    UnknownAction = 15,
    /// The game rejected the action; the reply body has the reason. Remedy: depends on the game.
    Refused = 16,
    /// The handler failed and the command had no effect. Remedy: report the bug.
    Internal = 17,
    /// The cluster is temporarily unavailable. Remedy: retry.
    Unavailable = 18,
    /// The region has not admitted the character yet. Remedy: retry immediately.
    NotAdmitted = 19,
    /// This node is not the leader of the raft group. Remedy: retry at the leader in the reply.
    NotLeader = 20,
    /// A message between raft groups is out of sequence. Remedy: resend after the reply's `taken_seq`.
    Gap = 21,
    /// The peer's certificate does not permit this request. Remedy: issue one with the right role and world.
    Forbidden = 22,
    /// The client ended the session.
    Goodbye = 23,
    /// The world has not been bootstrapped yet. Remedy: retry.
    Unborn = 24,
    /// The character has moved to another region. Remedy: retry at the region in the reply.
    Moved = 25,
    /// The account has reached its character limit. Remedy: use an existing character.
    TooManyCharacters = 26,
    /// The sign-in token has expired. Remedy: get a new token.
    TokenExpired = 27,
    /// The sign-in token is not valid yet. Remedy: sync the issuer's and nodes' clocks.
    TokenNotYetValid = 28,
    /// The sign-in token is for another game or world. Remedy: get a token for this one, or add its audience to
    /// `accounts.audiences`.
    TokenAudience = 29,
    /// This world does not trust the token's issuer. Remedy: compare `iss` with `accounts.issuer`.
    TokenIssuer = 30,
    /// The token's signing key is not currently published by its issuer. Remedy: get a new token.
    TokenKey = 31,
    /// The token was altered or not signed with the key it names. Remedy: get a new token.
    TokenSignature = 32,
    /// The account is banned; the reason says why and until when. Remedy: show the reason, and do not reconnect.
    Banned = 33,
    /// A game master or a character change ended the session. Remedy: show the reason; sign in if asked to.
    Kicked = 34,
    /// The account has no such character, or has deleted it. Remedy: create or undelete the character.
    NoCharacter = 35,
    /// The world is closed for maintenance, or was removed. Remedy: show the reason, and sign in later.
    Maintenance = 36,
    /// The game's rules cannot load the character. Remedy: show the reason; the game's developers must fix the rules.
    Unloadable = 37,
    /// The route has changed since the client was generated, and the call had no effect. Remedy: update the client.
    Outdated = 38,
}

impl Code {
    /// Every code, for documentation and tests.
    pub const ALL: [Code; 39] = [
        Code::Ok,
        Code::WrongState,
        Code::Malformed,
        Code::TooLarge,
        Code::TooMany,
        Code::Version,
        Code::BadToken,
        Code::BadName,
        Code::NameTaken,
        Code::Superseded,
        Code::BadResume,
        Code::Full,
        Code::GoingAway,
        Code::IdleTimeout,
        Code::SequenceGap,
        Code::UnknownAction,
        Code::Refused,
        Code::Internal,
        Code::Unavailable,
        Code::NotAdmitted,
        Code::NotLeader,
        Code::Gap,
        Code::Forbidden,
        Code::Goodbye,
        Code::Unborn,
        Code::Moved,
        Code::TooManyCharacters,
        Code::TokenExpired,
        Code::TokenNotYetValid,
        Code::TokenAudience,
        Code::TokenIssuer,
        Code::TokenKey,
        Code::TokenSignature,
        Code::Banned,
        Code::Kicked,
        Code::NoCharacter,
        Code::Maintenance,
        Code::Unloadable,
        Code::Outdated,
    ];

    /// The code to send in the `code` field. Older peers and clients do not know the specific token errors, so those
    /// are sent as [`Code::BadToken`], with the specific code in `cause`.
    #[must_use]
    pub const fn outer(self) -> Self {
        match self {
            Self::TokenExpired
            | Self::TokenNotYetValid
            | Self::TokenAudience
            | Self::TokenIssuer
            | Self::TokenKey
            | Self::TokenSignature => Self::BadToken,
            other => other,
        }
    }

    /// The value of the `cause` field: this code's number if it differs from [`Code::outer`], otherwise 0.
    #[must_use]
    pub fn cause(self) -> u32 {
        if self.outer() == self { 0 } else { self as u32 }
    }

    /// The most specific code: `cause` if it is a known refinement of `code`, otherwise `code`.
    #[must_use]
    pub fn inner(code: u32, cause: u32) -> u32 {
        let fits = |cause: &Self| cause.cause() != 0 && cause.outer() as u32 == code;
        Self::from_u32(cause).filter(fits).map_or(code, |cause| cause as u32)
    }

    /// The code with this number, if this build knows it.
    #[must_use]
    pub fn from_u32(value: u32) -> Option<Self> {
        Self::ALL.into_iter().find(|code| *code as u32 == value)
    }
}

#[cfg(test)]
mod tests {
    use super::Code;

    #[test]
    fn numbers_only_grow_and_are_known() {
        assert!(Code::ALL.is_sorted_by(|a, b| (*a as u32) < (*b as u32)));
        for code in Code::ALL {
            assert_eq!(Code::from_u32(code as u32), Some(code));
        }
        assert_eq!(Code::from_u32(Code::ALL.len() as u32), None);
    }

    #[test]
    fn token_errors_are_sent_as_bad_token_with_a_cause() {
        for code in Code::ALL {
            let (outer, cause) = (code.outer() as u32, code.cause());
            // Older clients stop at a code that they do not know, and show its reason. That is right for these.
            let is_final =
                matches!(code, Code::Banned | Code::Kicked | Code::NoCharacter | Code::Maintenance | Code::Unloadable);
            assert!(
                // They take an unknown code of a reply for a refusal.
                outer <= Code::TooManyCharacters as u32 || is_final || code == Code::Outdated,
                "{code:?} would be sent to older clients that do not know it"
            );
            assert_eq!(Code::inner(outer, cause), code as u32);
        }
        assert_eq!((Code::TokenExpired.outer(), Code::TokenExpired.cause()), (Code::BadToken, 27));
        // A cause from a newer version, and causes that do not refine their code.
        assert_eq!([Code::inner(6, 999), Code::inner(6, 7), Code::inner(8, 27)], [6, 6, 8]);
    }
}
