//! What regions tell each other about plots.

use bytes::Bytes;
use marchland_proto::storage::ChannelMessage;
use marchland_types::{EntityId, Plot};

use super::area::Area;
use super::coded::Coded;
use super::occupants::Release;
use super::repair::Idle;
use super::requests::Request;
use crate::channel::Body;
use crate::codec::{CodecError, Reader, Writer};

/// Encoded chunks, each with its plot.
pub(super) type Chunks = Vec<(Plot, Bytes)>;

pub(super) enum Message {
    /// The sender wants every change in `area` from now on, and all chunks in `fresh`. It replaces the previous one.
    Watch {
        area: Area,
        fresh: Area,
    },
    /// Chunks that the receiver watches.
    Copies(Chunks),
    /// Chunks of a plot that is too large for the deed which follows.
    Part(Chunks),
    /// The receiver holds `area` from now on. `is_move` means that a new map is the reason, and not a loan.
    Deed {
        area: Area,
        is_move: bool,
        chunks: Chunks,
    },
    /// The sender holds this area, and will send it.
    Coming(Area),
    Request(Request),
    Releases(Vec<Release>),
    /// The sender needs these occupants for a moment.
    Invitations(Vec<EntityId>),
    /// Tests a channel in this era. The receiver answers with an echo.
    Probe(u64),
    Echo(u64),
    /// The messages before this one are gone. A receiver that lacks some continues without them.
    Resume,
    /// A probe from a region that is being repaired. `regions` is the highest number of one that takes part.
    Notice {
        era: u64,
        regions: u32,
    },
    /// The founder asks whether the receiver has done its part of a repair.
    Poll {
        era: u64,
        round: u64,
    },
    Idle(Idle),
    /// The repair of this era has ended.
    Repaired(u64),
}

impl Message {
    /// The content of a message in a channel, if it is about plots.
    pub(super) fn of(message: &ChannelMessage) -> Option<Self> {
        let Some(Body::Plots(bytes)) = &message.body else { return None };
        Self::decode(bytes).ok()
    }
}

impl Coded for Message {
    fn write(&self, out: &mut Writer) {
        match self {
            Self::Watch { area, fresh } => {
                out.u8(1);
                area.write(out);
                fresh.write(out);
            }
            Self::Copies(chunks) => {
                out.u8(2);
                chunks.write(out);
            }
            Self::Part(chunks) => {
                out.u8(3);
                chunks.write(out);
            }
            Self::Deed { area, is_move, chunks } => {
                out.u8(4);
                area.write(out);
                is_move.write(out);
                chunks.write(out);
            }
            Self::Coming(area) => {
                out.u8(5);
                area.write(out);
            }
            Self::Request(request) => {
                out.u8(6);
                request.write(out);
            }
            Self::Releases(releases) => {
                out.u8(7);
                releases.write(out);
            }
            Self::Probe(era) => {
                out.u8(8);
                era.write(out);
            }
            Self::Echo(era) => {
                out.u8(9);
                era.write(out);
            }
            Self::Resume => out.u8(10),
            Self::Notice { era, regions } => {
                out.u8(11);
                era.write(out);
                regions.write(out);
            }
            Self::Poll { era, round } => {
                out.u8(12);
                era.write(out);
                round.write(out);
            }
            Self::Idle(idle) => {
                out.u8(13);
                idle.write(out);
            }
            Self::Repaired(era) => {
                out.u8(14);
                era.write(out);
            }
            Self::Invitations(entities) => {
                out.u8(15);
                entities.write(out);
            }
        }
    }

    fn read(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(match input.u8()? {
            1 => Self::Watch { area: Coded::read(input)?, fresh: Coded::read(input)? },
            2 => Self::Copies(Coded::read(input)?),
            3 => Self::Part(Coded::read(input)?),
            4 => Self::Deed { area: Coded::read(input)?, is_move: Coded::read(input)?, chunks: Coded::read(input)? },
            5 => Self::Coming(Coded::read(input)?),
            6 => Self::Request(Coded::read(input)?),
            7 => Self::Releases(Coded::read(input)?),
            8 => Self::Probe(Coded::read(input)?),
            9 => Self::Echo(Coded::read(input)?),
            10 => Self::Resume,
            11 => Self::Notice { era: Coded::read(input)?, regions: Coded::read(input)? },
            12 => Self::Poll { era: Coded::read(input)?, round: Coded::read(input)? },
            13 => Self::Idle(Coded::read(input)?),
            14 => Self::Repaired(Coded::read(input)?),
            15 => Self::Invitations(Coded::read(input)?),
            _ => return Err(CodecError::Invalid("an unknown kind of message about plots")),
        })
    }
}
