//! A line in the server's log.

use super::ChannelType;
use crate::sending::Transport;

pub(super) const TYPE: ChannelType = ChannelType::new("log", &[], Transport::Log);
