//! The studio's site as a directory knows it: whose tokens prove accounts, and the keys that the site publishes at the
//! moment.
//!
//! ```text
//! token ─▶ signed with a key that is known ─▶ account, or what is wrong
//!      └─▶ with another one ─▶ the keys were fetched a moment ago: refused
//!                          │   (unless the token is newer than they are)
//!                          └─▶ the site may have new ones: they are fetched, and the sign-in is tried again
//! ```
//!
//! Keys are fetched outside this crate. The fetcher gets requests through a channel and stores the keys here.

use std::sync::mpsc::SyncSender;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use marchland_proto::codes::Code;
use marchland_router_core::{BadJwt, Jwt, KeySet, TrustedIssuer};
use tokio::time::Instant;

/// How long keys that were just asked for count as the newest: strangers who invent keys do not have them fetched more
/// often.
const NEWEST_FOR: Duration = Duration::from_secs(5);

/// The site whose tokens a world takes.
#[derive(Clone)]
pub struct Accounts {
    site: TrustedIssuer,
    keys: SiteKeys,
    /// Tokens that the world's own key signed count as well.
    takes_world_tokens: bool,
    /// The task that fetches keys; `None` when they come by themselves.
    fetcher: Option<SyncSender<()>>,
}

/// The keys that a site publishes at the moment. Cheap to clone; clones share them.
#[derive(Clone, Default)]
pub struct SiteKeys(Arc<RwLock<Published>>);

#[derive(Default)]
struct Published {
    /// `None` until the site has answered.
    keys: Option<Arc<KeySet>>,
    /// Why no key is usable, once that is known.
    lack: Option<String>,
    /// When the site was last asked, answer or no answer.
    asked_at: Option<Instant>,
}

impl SiteKeys {
    /// The site publishes these, and no others.
    pub fn publish(&self, keys: KeySet) {
        let mut published = self.0.write().unwrap_or_else(PoisonError::into_inner);
        (published.keys, published.lack) = (Some(Arc::new(keys)), None);
    }

    /// The site publishes no usable key. Tokens of its earlier keys are refused from now on.
    pub fn withdraw(&self, reason: String) {
        let mut published = self.0.write().unwrap_or_else(PoisonError::into_inner);
        (published.keys, published.lack) = (Some(Arc::default()), Some(reason));
    }

    /// The site could not be asked. Its earlier answer stays valid.
    pub fn failed(&self, reason: String) {
        let mut published = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if published.keys.is_none() {
            published.lack = Some(reason);
        }
    }

    /// The site was asked for its keys just now, and has answered or not.
    pub fn asked(&self) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).asked_at = Some(Instant::now());
    }

    /// Whether there are any.
    #[must_use]
    pub fn are_known(&self) -> bool {
        self.lack().is_none()
    }

    /// Why there are none, in words for an operator.
    #[must_use]
    pub fn lack(&self) -> Option<String> {
        let published = self.0.read().unwrap_or_else(PoisonError::into_inner);
        published.lack.clone().or_else(|| published.keys.is_none().then(|| "they have not been fetched yet".into()))
    }

    /// The keys, and how long ago the site was asked for them.
    fn current(&self) -> (Option<Arc<KeySet>>, Option<Duration>) {
        let published = self.0.read().unwrap_or_else(PoisonError::into_inner);
        (published.keys.clone(), published.asked_at.map(|at| at.elapsed()))
    }
}

/// Why a token proves no account.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unproven {
    /// Nor will it.
    #[error(transparent)]
    Bad(#[from] BadJwt),
    /// It may, when the keys are there that were asked for.
    #[error("the keys of {0} are being fetched")]
    Fetching(String),
}

impl Unproven {
    pub(crate) fn code(&self) -> Code {
        match self {
            Self::Bad(bad) => bad.code(),
            Self::Fetching(_) => Code::Unavailable,
        }
    }
}

impl Accounts {
    /// `fetcher` is told when newer keys are wanted. `takes_world_tokens`: players may also sign in with tokens that
    /// the world's own key signed.
    #[must_use]
    pub fn new(site: TrustedIssuer, keys: SiteKeys, takes_world_tokens: bool, fetcher: Option<SyncSender<()>>) -> Self {
        Self { site, keys, takes_world_tokens, fetcher }
    }

    /// What the site publishes.
    #[must_use]
    pub fn keys(&self) -> &SiteKeys {
        &self.keys
    }

    pub(crate) fn takes_world_tokens(&self) -> bool {
        self.takes_world_tokens
    }

    /// The account that a token proves at `now_ms`.
    pub(crate) fn verify(&self, token: &str, now_ms: u64) -> Result<String, Unproven> {
        let token = Jwt::parse(token)?;
        self.site.is_of(&token)?;
        let (keys, asked_ago) = self.keys.current();
        let are_newest = asked_ago.is_some_and(|ago| ago < NEWEST_FOR);
        let proven = keys.map(|keys| self.site.verify(&token, &keys, now_ms));
        let may_have_changed = match &proven {
            None => true,
            Some(proven) => {
                matches!(proven, Err(BadJwt::Key { .. })) && (!are_newest || is_newer(&token, asked_ago, now_ms))
            }
        };
        if may_have_changed && let Some(fetcher) = &self.fetcher {
            if !are_newest {
                // If one request waits already, that one will do.
                let _ = fetcher.try_send(());
            }
            return Err(Unproven::Fetching(self.site.name().to_owned()));
        }
        Ok(proven.unwrap_or_else(|| Err(BadJwt::Key { issuer: self.site.name().to_owned() }))?)
    }
}

/// Whether a token may have been issued after the site was asked for its keys: then it may be signed with one that came
/// later.
fn is_newer(token: &Jwt<'_>, asked_ago: Option<Duration>, now_ms: u64) -> bool {
    let asked_ms = now_ms.saturating_sub(asked_ago.unwrap_or_default().as_millis() as u64);
    // It tells whole seconds.
    token.issued_ms().is_some_and(|issued_ms| issued_ms + 1_000 > asked_ms)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::sync_channel;

    use super::*;

    /// A token of `site`, signed by nobody.
    const UNSIGNED: &str =
        "eyJhbGciOiJFZERTQSIsImtpZCI6IjEifQ.eyJpc3MiOiJzaXRlIiwic3ViIjoiYW5uYSIsImF1ZCI6ImF1cm9yYSIsImV4cCI6OX0.AA";
    const KEYS: &[u8] =
        br#"{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"2","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;

    fn site() -> TrustedIssuer {
        TrustedIssuer::new("site".into(), vec!["aurora".into()]).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn an_unknown_key_has_the_keys_fetched_but_not_again_and_again() {
        let (fetcher, wanted) = sync_channel(1);
        let keys = SiteKeys::default();
        let accounts = Accounts::new(site(), keys.clone(), false, Some(fetcher));
        let code = || accounts.verify(UNSIGNED, 0).unwrap_err().code();
        assert_eq!((code(), wanted.try_recv().is_ok()), (Code::Unavailable, true), "there are none yet");
        keys.asked();
        assert_eq!((code(), wanted.try_recv().is_ok()), (Code::Unavailable, false), "the site was down a moment ago");
        tokio::time::advance(NEWEST_FOR).await;
        keys.publish(KeySet::parse(KEYS).unwrap());
        assert_eq!(
            (code(), wanted.try_recv().is_ok()),
            (Code::Unavailable, true),
            "another key, and the site may have it by now"
        );
        keys.asked();
        assert_eq!((code(), wanted.try_recv().is_ok()), (Code::TokenKey, false), "it has not");
        tokio::time::advance(NEWEST_FOR).await;
        assert_eq!((code(), wanted.try_recv().is_ok()), (Code::Unavailable, true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_token_that_is_newer_than_the_keys_waits_for_others() {
        // The same, issued at 2 s.
        const ISSUED: &str = "eyJhbGciOiJFZERTQSIsImtpZCI6IjEifQ.eyJpc3MiOiJzaXRlIiwic3ViIjoiYW5uYSIsImF1ZCI6I\
            mF1cm9yYSIsImV4cCI6OSwiaWF0IjoyfQ.AA";
        let (fetcher, wanted) = sync_channel(1);
        let accounts = Accounts::new(site(), SiteKeys::default(), false, Some(fetcher));
        accounts.keys().publish(KeySet::parse(KEYS).unwrap());
        accounts.keys().asked();
        let code = |now_ms| accounts.verify(ISSUED, now_ms).unwrap_err().code();
        assert_eq!(
            (code(2_500), wanted.try_recv().is_ok()),
            (Code::Unavailable, false),
            "the site was asked a moment ago"
        );
        assert_eq!(code(3_500), Code::TokenKey, "keys of 3.5 s would have it");
        tokio::time::advance(NEWEST_FOR).await;
        assert_eq!((code(2_500 + 5_000), wanted.try_recv().is_ok()), (Code::Unavailable, true));
    }

    #[test]
    fn keys_that_nobody_fetches_are_the_newest() {
        let accounts = Accounts::new(site(), SiteKeys::default(), false, None);
        accounts.keys().publish(KeySet::parse(KEYS).unwrap());
        assert_eq!(accounts.verify(UNSIGNED, 0).unwrap_err().code(), Code::TokenKey);
    }

    #[test]
    fn a_withdrawn_key_is_no_longer_tried() {
        let accounts = Accounts::new(site(), SiteKeys::default(), false, None);
        let code = || accounts.verify(UNSIGNED, 0).unwrap_err().code();
        accounts
            .keys()
            .publish(KeySet::parse(String::from_utf8_lossy(KEYS).replace("\"2\"", "\"1\"").as_bytes()).unwrap());
        assert_eq!(code(), Code::TokenSignature);
        accounts.keys().withdraw("it has no usable key".into());
        assert_eq!(code(), Code::TokenKey);
    }
}
