//! The brokers of one reader or producer: a pool of connections, and the requests that first have to find their broker.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use sightline_connectors::Context;
use sightline_connectors::failure::{Reaction, choose_reaction, report_bad_response};
use sightline_types::error::{Error, Result, SqlState};

use crate::connection::Connection;
use crate::messages::{self, Metadata, Request, check_code};
use crate::position::Offsets;
use crate::settings::{Address, Settings};

/// How many of the brokers that the cluster names are tried for metadata, besides the configured ones.
const FALLBACK_BROKERS_MAX: usize = 8;

pub(crate) struct Cluster {
    context: Context,
    pub(crate) settings: Settings,
    idle: Mutex<Vec<(Address, Connection)>>,
    /// Where to ask for metadata, beginning with the broker that responded last.
    contacts: Mutex<Vec<Address>>,
    coordinator: Mutex<Option<Address>>,
}

impl Cluster {
    pub(crate) fn new(context: Context, settings: Settings) -> Cluster {
        let contacts = Mutex::new(settings.brokers.clone());
        Cluster { context, settings, idle: Mutex::default(), contacts, coordinator: Mutex::default() }
    }

    pub(crate) async fn send<R: Request>(&self, address: &Address, request: &R) -> Result<R::Response> {
        let sent = self.send_on_any_connection(address, request).await;
        let (connection, response) = sent.map_err(|error| error.context(format!("broker {address}")))?;
        self.idle.lock().push((address.clone(), connection));
        Ok(response)
    }

    async fn send_on_any_connection<R: Request>(
        &self,
        address: &Address,
        request: &R,
    ) -> Result<(Connection, R::Response)> {
        if let Some(mut connection) = self.take_idle(address) {
            match connection.send(request).await {
                // Brokers close connections that are idle or whose login has expired. Every request can be repeated.
                Err(error) if error.code() == SqlState::CONNECTION_FAILURE => {}
                outcome => return outcome.map(|response| (connection, response)),
            }
        }
        let mut connection = Box::pin(Connection::open(&self.context, &self.settings, address)).await?;
        let response = connection.send(request).await?;
        Ok((connection, response))
    }

    fn take_idle(&self, address: &Address) -> Option<Connection> {
        let mut idle = self.idle.lock();
        let index = idle.iter().position(|(peer, _)| peer == address)?;
        Some(idle.swap_remove(index).1)
    }

    /// Returns the response of the first broker that can be reached.
    pub(crate) async fn send_to_any<R: Request>(&self, request: &R) -> Result<(Address, R::Response)> {
        let contacts = self.contacts.lock().clone();
        let mut first_error = None;
        for address in contacts {
            match self.send(&address, request).await {
                Ok(response) => return Ok((address, response)),
                Err(error) if choose_reaction(&error) == Reaction::Pause => return Err(error),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.unwrap_or_else(|| Error::internal("a Kafka source has no brokers")))
    }

    pub(crate) async fn fetch_metadata(&self) -> Result<Metadata> {
        self.request_metadata(false).await
    }

    /// With `may_create`, brokers that create topics on demand do so.
    pub(crate) async fn request_metadata(&self, may_create: bool) -> Result<Metadata> {
        let topic = &self.settings.topic;
        let (responder, metadata) = self.send_to_any(&messages::build_metadata_request(topic, may_create)).await?;
        let mut contacts = vec![responder];
        for address in self.settings.brokers.iter().chain(metadata.brokers.values().take(FALLBACK_BROKERS_MAX)) {
            if !contacts.contains(address) {
                contacts.push(address.clone());
            }
        }
        // Another broker may know more than this one.
        contacts.rotate_left(usize::from(metadata.code != 0));
        *self.contacts.lock() = contacts;
        if metadata.code == ResponseError::UnknownTopicOrPartition.code() {
            return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("topic \"{topic}\" does not exist")));
        }
        check_code(metadata.code, &format!("topic \"{topic}\""))?;
        if metadata.leaders.is_empty() {
            return Err(Error::new(messages::TRANSIENT, format!("topic \"{topic}\" has no partitions")));
        }
        Ok(metadata)
    }

    /// Returns an offset or an error for each of the partitions: see [`messages::build_offsets_request`].
    pub(crate) async fn list_offsets(
        &self,
        metadata: &Metadata,
        partitions: &[i32],
        time_ms: i64,
    ) -> BTreeMap<i32, Result<i64>> {
        let (mut by_leader, mut offsets) = (BTreeMap::<&Address, Vec<i32>>::new(), BTreeMap::new());
        for &partition in partitions {
            match metadata.find_leader(partition) {
                Ok(leader) => by_leader.entry(leader).or_default().push(partition),
                Err(error) => drop(offsets.insert(partition, Err(error))),
            }
        }
        for (leader, partitions) in by_leader {
            let request = messages::build_offsets_request(&self.settings.topic, &partitions, time_ms);
            let mut listed = self.send(leader, &request).await;
            for partition in partitions {
                let offset = match listed.as_mut().map(|listed| listed.remove(&partition)) {
                    Ok(Some(Ok(offset))) if offset >= 0 || time_ms >= 0 => Ok(offset),
                    Ok(Some(Err(error))) => Err(error),
                    Ok(_) => Err(report_bad_response(format!("partition {partition} has no offset"))),
                    Err(error) => Err(error.again()),
                };
                offsets.insert(partition, offset);
            }
        }
        offsets
    }

    /// Fails unless each of the partitions has an offset.
    pub(crate) async fn list_all_offsets(
        &self,
        metadata: &Metadata,
        partitions: &[i32],
        time_ms: i64,
    ) -> Result<Offsets> {
        let offsets = self.list_offsets(metadata, partitions, time_ms).await;
        offsets.into_iter().map(|(partition, offset)| offset.map(|offset| (partition, offset))).collect()
    }

    pub(crate) async fn commit_offsets(&self, group: &str, offsets: &Offsets) -> Result<()> {
        // It is stored again only after a success, so that a moved coordinator is looked up.
        let cached = self.coordinator.lock().take();
        let coordinator = match cached {
            Some(address) => address,
            None => self.send_to_any(&messages::build_coordinator_request(group)).await?.1,
        };
        self.send(&coordinator, &messages::build_commit_request(group, &self.settings.topic, offsets)).await?;
        *self.coordinator.lock() = Some(coordinator);
        Ok(())
    }
}
