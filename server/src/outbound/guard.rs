//! Keeps tenants from reaching the server's own network by its hand (SSRF). What is checked is the address that is connected to, when
//! it is: a name may mean another one each time that it is asked for.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, LazyLock};

use ipnet::IpNet;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// What is not reachable from everywhere, by IANA's registries of special-purpose addresses (RFC 6890), with multicast, and the tunnels
/// that carry an IPv4 address. The metadata services of clouds lie in these, but for Azure's, which is named.
static PRIVATE: LazyLock<Vec<IpNet>> = LazyLock::new(|| {
    let ranges = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 168.63.129.16/32 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 \
                  192.168.0.0/16 198.18.0.0/15 224.0.0.0/3 ::/3 2001::/32 2002::/16 4000::/2 8000::/1";
    ranges.split(' ').map(|range| range.parse().expect("a test reads them")).collect()
});

/// Knows the private ranges that the operator allows.
#[derive(Clone, Debug, Default)]
pub(super) struct Guard(pub(super) Arc<[IpNet]>);

/// An address that is not to be reached.
#[derive(Debug)]
pub(super) struct Refused;

impl Guard {
    pub(super) fn check(&self, address: IpAddr) -> Result<(), Refused> {
        let address = match address.to_canonical() {
            // NAT64 (RFC 6052) leads to the IPv4 address in its last bits.
            IpAddr::V6(v6) if v6.segments()[..6] == [0x64, 0xff9b, 0, 0, 0, 0] => {
                Ipv4Addr::from_bits(v6.to_bits() as u32).into()
            }
            other => other,
        };
        let within = |ranges: &[IpNet]| ranges.iter().any(|range| range.contains(&address));
        if within(&self.0) || !within(&PRIVATE) { Ok(()) } else { Err(Refused) }
    }

    /// The addresses of a host that may be reached; one at least.
    pub(super) async fn addresses(
        &self,
        host: &str,
        port: u16,
    ) -> Result<Vec<SocketAddr>, Box<dyn std::error::Error + Send + Sync>> {
        let allowed = tokio::net::lookup_host((host, port))
            .await?
            .filter(|address| self.check(address.ip()).is_ok())
            .collect::<Vec<_>>();
        if allowed.is_empty() { Err(Refused.into()) } else { Ok(allowed) }
    }
}

impl Resolve for Guard {
    fn resolve(&self, name: Name) -> Resolving {
        let guard = self.clone();
        Box::pin(async move { Ok(Box::new(guard.addresses(name.as_str(), 0).await?.into_iter()) as Addrs) })
    }
}

impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the address is a private one, and not in the server's outbound_allow")
    }
}

impl std::error::Error for Refused {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_addresses_are_reached_only_if_allowed() {
        let guard = Guard(["10.1.0.0/16".parse().unwrap()].into());
        for address in ["8.8.8.8", "2606:4700::1111", "10.1.2.3", "::ffff:10.1.2.3", "64:ff9b::8.8.8.8"] {
            assert!(guard.check(address.parse().unwrap()).is_ok(), "{address}");
        }
        for address in "127.0.0.1 0.0.0.0 10.2.0.1 169.254.169.254 100.100.100.200 ::1 :: ::ffff:127.0.0.1 64:ff9b::10.2.0.1 fd00:ec2::254 fe80::1 2002:7f00:1::".split(' ') {
            assert!(guard.check(address.parse().unwrap()).is_err(), "{address}");
        }
    }
}
