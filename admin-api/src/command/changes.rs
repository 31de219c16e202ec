//! Which commands change a cluster. They name it first, so that an operator notices a wrong profile.

use marchland_accounts::Action;

use super::cells::CellsCommand;
use super::instances::InstanceCommand;
use super::ledger::LedgerCommand;
use super::messages::MessageCommand;
use super::nodes::NodeCommand;
use super::operations::{BalancerCommand, OperationCommand, ShapeCommand};
use super::players::PlayerCommand;
use super::services::ServiceCommand;
use super::webhooks::WebhookCommand;
use super::worlds::WorldCommand;
use super::{AdminCommand, RegionCommand};

impl AdminCommand {
    /// It lists those that only read, so that a new subcommand counts as a change.
    pub(super) fn may_change(&self) -> bool {
        match self {
            Self::Health { acknowledge, accept_loss } => *acknowledge || *accept_loss,
            Self::Maps { close, open } => close.is_some() || open.is_some(),
            Self::Cluster { .. } | Self::Entity(_) | Self::Events(_) | Self::Backup(_) => false,
            Self::Character { .. } | Self::Certs(_) | Self::Dashboard(_) => true,
            Self::Call(args) => args.name.is_some(),
            Self::Map(args) => args.change.is_some() || args.border.is_some(),
            Self::Service(it) => {
                !matches!(it, ServiceCommand::List | ServiceCommand::Query { .. } | ServiceCommand::Inspect(_))
            }
            Self::Instance(it) => !matches!(it, InstanceCommand::List { .. } | InstanceCommand::Show(_)),
            Self::Message(it) => !matches!(it, MessageCommand::List(_)),
            Self::Ledger(it) => !matches!(
                it,
                LedgerCommand::Statement { .. }
                    | LedgerCommand::Item { .. }
                    | LedgerCommand::Supply { .. }
                    | LedgerCommand::Unclaimed
            ),
            Self::Cells(it) => !matches!(it, CellsCommand::History { .. } | CellsCommand::Revert { dry_run: true, .. }),
            Self::Webhook(it) => !matches!(it, WebhookCommand::List),
            Self::Player(PlayerCommand::Compare(_)) => false,
            Self::Player(PlayerCommand::Restore(_)) => true,
            Self::Player(PlayerCommand::Act(it)) => {
                !matches!(it, Action::Find { .. } | Action::List { .. } | Action::Show { .. } | Action::Export { .. })
            }
            Self::Region { command } => {
                !matches!(command, RegionCommand::Shape(ShapeCommand::List) | RegionCommand::Resources(_))
            }
            Self::Node(it) => !matches!(it, NodeCommand::List | NodeCommand::SafeToStop { .. }),
            Self::Operation(it) => !matches!(
                it,
                OperationCommand::List { .. } | OperationCommand::Show { .. } | OperationCommand::Watch { .. }
            ),
            Self::Balancer(it) => !matches!(it, BalancerCommand::Status),
            Self::World { command } => {
                !matches!(command, WorldCommand::List | WorldCommand::Upgrade { dry_run: true, .. })
            }
        }
    }
}
