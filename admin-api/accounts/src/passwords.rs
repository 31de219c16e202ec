//! Hashes passwords with argon2id, one at a time on each node, and with a bounded queue.

use argon2::{Argon2, Params, PasswordHasher, PasswordVerifier};
use tokio::sync::oneshot;
use unicode_normalization::UnicodeNormalization;

use crate::{Api, Problem, ProblemCode};

/// About two seconds of work.
pub(crate) const WAITING_MAX: usize = 64;
const MIN_CHARS: usize = 8;
const MAX_BYTES: usize = 1024;
/// In lower case, one on each line. The README credits their source.
const COMMON: &str = include_str!("common-passwords.txt");

/// The parameters of argon2id. A stored hash names its own, so they can change.
#[derive(Clone, Copy, Debug)]
pub struct PasswordCost {
    /// Memory for one hash. At least 8.
    pub memory_kib: u32,
    /// Passes over it. At least 1.
    pub passes: u32,
}

impl Default for PasswordCost {
    /// What OWASP's Password Storage Cheat Sheet recommends.
    fn default() -> Self {
        Self { memory_kib: 19 * 1024, passes: 2 }
    }
}

/// Keyboards spell the same text in different ways (NIST SP 800-63B, section 5.1.1.2).
fn normalised(password: &str) -> String {
    password.nfkc().collect()
}

pub(crate) fn check_new(password: &str) -> Result<(), Problem> {
    if password.len() > MAX_BYTES || normalised(password).chars().count() < MIN_CHARS {
        let rule = format!("a password must have at least {MIN_CHARS} characters and at most {MAX_BYTES} bytes");
        return Err(ProblemCode::BadPassword.because(rule));
    }
    let lower = normalised(password).to_lowercase();
    match COMMON.lines().any(|common| common == lower) {
        true => Err(ProblemCode::BadPassword.because("this password is one of the most common ones: choose another")),
        false => Ok(()),
    }
}

pub(crate) fn busy() -> Problem {
    Problem::too_many("too many players are signing in", 2_000)
}

fn hash(PasswordCost { memory_kib, passes }: PasswordCost, password: &str, salt: &[u8]) -> Option<String> {
    let argon2 = Argon2::from(Params::new(memory_kib, passes, 1, None).ok()?);
    argon2.hash_password_with_salt(password.as_bytes(), salt).ok().map(|hash| hash.to_string())
}

impl Api {
    async fn slowly<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
        let (turn, (done, result)) =
            (self.hashing.clone().try_acquire_owned().map_err(|_| busy())?, oneshot::channel());
        // The job holds the turn, or a client that hangs up would make room for another job.
        self.backend.run_slowly(Box::new(move || {
            if !done.is_closed() {
                drop((done.send(work()), turn));
            }
        }));
        result.await.map_err(|_| ProblemCode::Unavailable.because("this node cannot hash passwords"))
    }

    /// The hash of a new password, as a PHC string.
    pub(crate) async fn hash(&self, password: &str) -> Result<String, Problem> {
        check_new(password)?;
        let (cost, password) = (self.built_in()?.cost, normalised(password));
        let salt = [self.backend.random(), self.backend.random()].map(u64::to_le_bytes).concat();
        let hashed = self.slowly(move || hash(cost, &password, &salt)).await?;
        hashed.ok_or_else(|| ProblemCode::Unavailable.because("the parameters of the password hash are invalid"))
    }

    /// Which candidate has this hash. Without a hash it takes as long, so that timing reveals no username.
    pub(crate) async fn matching(&self, candidates: Vec<String>, stored: String) -> Result<Option<usize>, Problem> {
        let cost = self.built_in()?.cost;
        let matches = move |password: String| match stored.as_str() {
            "" => std::hint::black_box(hash(cost, &password, &[0; 16])).is_some_and(|hash| hash.is_empty()),
            stored => Argon2::default().verify_password(password.as_bytes(), stored).is_ok(),
        };
        self.slowly(move || candidates.iter().map(|password| normalised(password)).position(matches)).await
    }
}
