//! Signs a player in, and resumes its session after a lost connection.

use marchland_proto::chunks::ChunkStore;
use marchland_proto::net::Transport;
use tokio::time::{Instant, sleep_until};

use super::{ClientError, ClientOptions, Login, PlayerClient, Retry, within};

/// Makes one player's connections. The caller plays on each, and reports its end to [`Session::lost`].
pub struct Session<T> {
    /// The character for the next sign-in.
    pub character: String,
    /// When and where the next attempt is made.
    pub retry: Retry,
    transport: T,
    options: ClientOptions,
    /// Those of the lost connection. The next edge may have older versions at first.
    chunks: ChunkStore,
}

impl<T: Transport> Session<T> {
    /// A player who has not signed in yet.
    pub fn new(transport: T, options: ClientOptions, retry: Retry, character: String) -> Self {
        Self { character, retry, transport, options, chunks: ChunkStore::default() }
    }

    /// Tries until it is welcomed, or refused for good. Cancel-safe.
    ///
    /// For a sign-in, `token` is called with the index of the edge. `failed` sees the error of every attempt.
    pub async fn connect<F: Future<Output = Result<String, ClientError>>>(
        &mut self,
        token: impl Fn(usize) -> F,
        mut failed: impl FnMut(&ClientError),
    ) -> Result<PlayerClient<T::Stream>, ClientError> {
        loop {
            if let Some(due) = self.retry.due() {
                sleep_until(due).await;
            }
            let (key, policy, (edge, address)) = (self.retry.begin(), self.retry.policy, self.retry.edge());
            let is_resuming = key.is_some();
            let login = match key {
                Some(key) => Ok(Login::Resume(key)),
                None => within(policy.open_within, "a token", token(edge))
                    .await
                    .map(|token| Login::SignIn { token, character_name: self.character.clone() }),
            };
            let attempt =
                async { PlayerClient::connect_with(&self.transport, address, &self.options, &login?, policy).await };
            match attempt.await.inspect_err(&mut failed) {
                Err(error) if self.retry.failed(Instant::now(), &error) => {}
                Err(error) => return Err(error),
                Ok(mut client) => {
                    let chunks = std::mem::take(&mut self.chunks);
                    if is_resuming {
                        client.view.chunks = chunks;
                    }
                    return Ok(client);
                }
            }
        }
    }

    /// Notes the end of a connection. Returns whether the protocol says to connect again.
    pub fn lost(&mut self, client: &PlayerClient<T::Stream>, error: &ClientError) -> bool {
        self.chunks.clone_from(&client.view.chunks);
        self.retry.lost(Instant::now(), client.resume_key(), error)
    }
}
