//! Connects the players' API to the realm, the directory and the game.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use marchland_accounts::{Backend, Refusal};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{
    AccountReply, AccountRequest, CharacterExport, CharacterQuery, OperateReply, OperateRequest, OutsideCall,
    PlayerPage, PlayerQuery, ServiceOutcome, ServiceReply, ServiceRequest, WorldStatus, account_request,
    character_query, service_request,
};
use marchland_proto::codes::Code;
use marchland_proto::storage::{CharacterOrder, DirectoryAccount, DirectoryCharacter};
use marchland_raft::AddressBook;
use marchland_region_core::{Dossier, HOSTED_INSTANCE, RegionId};
use marchland_router::RealmClient;
use marchland_router_core::TOKEN_PREFIX;
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{CharacterId, GroupId};
use tokio::time::{Instant, sleep};

use crate::game::served::WithServices;
use crate::operations::{Operate, Operations};
use crate::seams::Seams;

/// Long enough for an election.
const TRY_FOR: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(100);
/// A character that has just left cannot be read until its region, its vault and the directory have each committed.
const MOVE_WITHIN: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(crate) struct NodeBackend<S: Seams> {
    pub(crate) seams: S,
    pub(crate) operations: Arc<Operations<S>>,
    pub(crate) realm: Arc<RealmClient<S::Transport>>,
    pub(crate) world_name: String,
    pub(crate) refuses_token_key: bool,
}

impl<S: Seams> NodeBackend<S> {
    fn game(&self) -> Option<Arc<dyn WithServices>> {
        self.operations.library.current().game.clone()
    }

    /// Asks a group's leader until there is a definite answer. Every such request may be repeated.
    async fn ask(&self, what: What) -> Result<OperateReply, Refusal> {
        let end = Instant::now() + TRY_FOR;
        loop {
            let reply = self.operations.answer_staff(OperateRequest { what: Some(what.clone()) }).await;
            match Code::from_u32(reply.code).unwrap_or(Code::Internal) {
                Code::Ok => return Ok(reply),
                Code::Unavailable if Instant::now() + PAUSE < end => sleep(PAUSE).await,
                code => return Err((code, reply.reason)),
            }
        }
    }

    /// Lets the realm store accounts.
    pub(super) async fn enable_accounts(&self) -> Result<(), String> {
        let enable = AccountRequest { what: Some(account_request::What::Enable(true)), ..AccountRequest::default() };
        let reply = self.realm.accounts(enable, TRY_FOR).await.map_err(|error| error.to_string())?;
        if reply.code == Code::Ok as u32 { Ok(()) } else { Err(reply.reason) }
    }

    /// Runs the game's code where it delays no tick. `None` if it panics or hangs.
    async fn in_game<T: Send + 'static>(
        &self,
        handler: &'static str,
        work: impl FnOnce(&dyn WithServices) -> T + Send + 'static,
    ) -> Option<T> {
        let (game, group) = (self.game()?, GroupId::service(self.operations.directory.world(), 1));
        let work = move || catch_unwind(AssertUnwindSafe(|| work(&*game))).ok();
        self.operations.services.guard(self.seams.executor(), (group, handler), work).await.ok()??
    }
}

#[tonic::async_trait]
impl<S: Seams> Backend for NodeBackend<S> {
    fn now_ms(&self) -> u64 {
        self.operations.clock.wall_ms()
    }

    fn random(&self) -> u64 {
        self.seams.entropy().next_u64()
    }

    fn run_slowly(&self, job: Box<dyn FnOnce() + Send>) {
        self.seams.run_slowly(job);
    }

    async fn accounts(&self, request: AccountRequest, within: Duration) -> Result<AccountReply, String> {
        let ask = async || self.realm.accounts(request.clone(), within).await.map_err(|error| error.to_string());
        match ask().await? {
            unborn if unborn.code == Code::Unborn as u32 => match self.enable_accounts().await {
                Ok(()) => ask().await,
                Err(reason) => Ok(AccountReply { reason, ..unborn }),
            },
            reply => Ok(reply),
        }
    }

    async fn change(&self, order: CharacterOrder) -> Result<u64, Refusal> {
        Ok(self.ask(What::Characters(order)).await?.characters.pop().map_or(0, |changed| changed.character))
    }

    async fn find(&self, query: character_query::What) -> Result<(Vec<DirectoryCharacter>, DirectoryAccount), Refusal> {
        let reply = self.ask(What::Find(CharacterQuery { what: Some(query), list: None })).await?;
        Ok((reply.characters, reply.account.unwrap_or_default()))
    }

    async fn players(&self, query: PlayerQuery) -> Result<PlayerPage, Refusal> {
        Ok(self.ask(What::Find(CharacterQuery { what: None, list: Some(query) })).await?.players.unwrap_or_default())
    }

    fn service_groups(&self) -> u32 {
        self.operations.services.setup.borrow().layout().count()
    }

    async fn export(&self, page: CharacterExport) -> Result<String, Refusal> {
        let request = ServiceRequest { what: Some(service_request::What::Export(page)) };
        match self.ask(What::Service(request)).await?.service.unwrap_or_default() {
            reply if reply.outcome() == ServiceOutcome::Done => Ok(reply.body),
            reply => Err((Code::Unavailable, format!("the services cannot export their part: {}", reply.body))),
        }
    }

    async fn hosted_instance(&self, region: u32) -> Option<Vec<u8>> {
        let group = GroupId::region(self.operations.directory.world(), RegionId(region));
        self.operations.record(group, HOSTED_INSTANCE.0).await.map(Vec::from)
    }

    async fn call_service(&self, call: OutsideCall) -> Result<ServiceReply, Refusal> {
        let request = ServiceRequest { what: Some(service_request::What::Call(call)) };
        Ok(self.ask(What::Service(request)).await?.service.unwrap_or_default())
    }

    async fn dossier(&self, character: &DirectoryCharacter) -> Option<Dossier> {
        let (id, mut group) = (character.character, character.group);
        let end = Instant::now() + MOVE_WITHIN;
        while Instant::now() < end {
            if let Some(record) = self.operations.record(GroupId(group), id).await {
                return self.describe(record.into()).await;
            }
            // One that has never entered has no record.
            if character.located_index == 0 && character.epoch == 0 {
                break;
            }
            sleep(PAUSE).await;
            group = self.operations.directory.view().character(CharacterId(id)).await.ok()??.group;
        }
        None
    }

    async fn describe(&self, record: Vec<u8>) -> Option<Dossier> {
        self.in_game("character summary", move |game| game.dossier(&record)).await?
    }

    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        self.game().map(|game| game.maps()).unwrap_or_default()
    }

    async fn check_character(&self, name: &str, options: &str) -> Result<(), String> {
        let (name, options) = (name.to_owned(), options.to_owned());
        let checked = self.in_game("character check", move |game| game.check_character(&name, &options)).await;
        let failed = || Err("the game failed to check the character".to_owned());
        checked.unwrap_or_else(|| if self.game().is_some() { failed() } else { Ok(()) })
    }

    async fn other_account(&self, token: &str) -> Result<String, Refusal> {
        if self.refuses_token_key && token.starts_with(TOKEN_PREFIX) {
            return Err((Code::TokenIssuer, "this world does not accept development tokens".into()));
        }
        let (directory, token) = (self.operations.directory.clone(), token.to_owned());
        let account = self.seams.check_token(async move { directory.account_of(&token).await }).await;
        let account = account.ok_or_else(|| (Code::Unavailable, "too many tokens are being checked".to_owned()))?;
        account.map_err(|error| (Code::Unavailable, error.to_string()))?
    }

    async fn world(&self) -> WorldStatus {
        let members = &self.operations.members;
        let hosts = members.inside().into_iter().filter(|node| members.hosts_realm(*node));
        WorldStatus {
            world: self.operations.directory.world().0,
            name: self.world_name.clone(),
            edges: members.for_edge().edges,
            nodes: members.inside().iter().map(|node| node.0).collect(),
            realm_hosts: members.cards(hosts).collect(),
            maintenance: self.operations.directory.maintenance().await.unwrap_or_default(),
            removed: false,
            console: members.card(members.own()).map(|card| card.http).unwrap_or_default(),
            players: self.operations.population().await,
        }
    }
}
