//! Merges the findings of several nodes about the same trouble.

use super::Finding;

impl Finding {
    /// Takes another node's word for the same trouble: tells whether it is the same. Measures become the worst of both.
    pub(in crate::health) fn absorb(&mut self, other: &Self) -> bool {
        match (&mut *self, other) {
            (Self::NoMajority { groups, for_ms }, Self::NoMajority { groups: others, for_ms: other })
                if groups == others =>
            {
                // Absent is longest.
                *for_ms = for_ms.and_then(|own| other.map(|other| own.max(other)));
            }
            (Self::StandsStill { groups, for_ms }, Self::StandsStill { groups: others, for_ms: other })
                if groups == others =>
            {
                *for_ms = (*for_ms).max(*other);
            }
            (Self::CutOff { for_ms }, Self::CutOff { for_ms: other }) => {
                *for_ms = for_ms.and_then(|own| other.map(|other| own.max(other)));
            }
            (Self::Unreached { peers, for_ms }, Self::Unreached { peers: others, for_ms: other })
                if peers == others =>
            {
                *for_ms = (*for_ms).max(*other);
            }
            (Self::Divergence(own), Self::Divergence(other)) => return own.absorb(other),
            (Self::HandlerFails { subject, failure, .. }, Self::HandlerFails { subject: other, failure: kept, .. })
                if subject == other =>
            {
                *failure = failure.or(*kept);
            }
            (Self::MessagesFailed { count, .. }, Self::MessagesFailed { count: other, .. }) => *count += other,
            (
                Self::CallsFail { calls, congested, unanswered },
                Self::CallsFail { calls: more_calls, congested: more_congested, unanswered: more_unanswered },
            ) => {
                *calls += more_calls;
                *congested += more_congested;
                *unanswered += more_unanswered;
            }
            (own, other) => return own == other,
        }
        true
    }
}
