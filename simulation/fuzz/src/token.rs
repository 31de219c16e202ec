//! Sign-in tokens, and the names that come with them.

use std::sync::LazyLock;

use marchland_router_core::{Name, SignInToken, TokenSigner, TokenVerifier};
use marchland_types::WorldId;
use marchland_types::limits::NAME_MAX_BYTES;

const WORLD: WorldId = WorldId(1);
/// Begins the inputs that are signed: a signature costs as much as a hundred other inputs.
const ACCOUNT: &str = "account ";

static KEYS: LazyLock<(TokenSigner, TokenVerifier)> = LazyLock::new(|| {
    let signer = TokenSigner::from_seed(&[7; 32]);
    let verifier = TokenVerifier::new(WORLD, &signer.public_key()).expect("a key");
    (signer, verifier)
});

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let token = SignInToken { world: WORLD, account: "ada".into(), expires_ms: 2 };
    vec![
        KEYS.0.mint(&token).expect("a token").into_bytes(),
        format!("{ACCOUNT}ada").into(),
        "Jose\u{301} of Vík".into(),
        "\u{202e}νικος".into(),
    ]
}

pub(crate) fn run(data: &[u8]) {
    let (signer, verifier) = &*KEYS;
    let text = String::from_utf8_lossy(data);
    if let Ok(token) = verifier.verify(&text, 1) {
        assert_eq!(signer.mint(&token).as_deref(), Ok(&*text), "a token has one spelling");
    }
    // Any account that can have a token gets in with it.
    if let Some(account) = text.strip_prefix(ACCOUNT) {
        let token = SignInToken { world: WORLD, account: account.into(), expires_ms: 2 };
        if let Ok(text) = signer.mint(&token) {
            assert_eq!(verifier.verify(&text, 1), Ok(token));
        }
    }
    if let Ok(name) = Name::parse(&text) {
        assert!(name.shown().len() <= NAME_MAX_BYTES && !name.shown().chars().any(char::is_control));
        assert_eq!(Name::parse(name.shown()).as_ref(), Ok(&name), "to read it again changes nothing");
    }
}
