//! Delays that slow the guessing of passwords and codes. Nothing is locked, because anybody could cause that.

use std::collections::HashMap;
use std::hash::Hash;
use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use sightline_storage::ids::{RoleId, TenantId};
use tokio::time::Instant;

/// The delay after the first failure. Each further one doubles it.
pub(super) const DELAY: Duration = Duration::from_millis(100);
pub(super) const DELAY_MAX: Duration = Duration::from_secs(10);
/// A count starts again after this long without a failure.
const FORGET: Duration = Duration::from_mins(5);
/// The most addresses, and the most roles, that are remembered.
const ENTRIES_MAX: usize = 10_000;
/// The failures that a role may have before its logins are delayed.
const ROLE_ALLOWANCE: u32 = 10;
/// A role's count falls by one in this time, so that one misconfigured client never delays the others.
const ROLE_DECAY: Duration = Duration::from_secs(5);
/// Lower than [`DELAY_MAX`], because those who know the password wait too.
const ROLE_DELAY_MAX: Duration = Duration::from_secs(2);

/// A name that clients log in with. Operators, and names in unknown tenants, have no tenant.
pub(super) type Account = (Option<TenantId>, String);

#[derive(Clone, Copy, Debug)]
struct Failures {
    count: u32,
    last: Instant,
}

impl Failures {
    fn decay(self, now: Instant) -> Failures {
        let steps = now.duration_since(self.last).div_duration_f64(ROLE_DECAY) as u32;
        match self.count.checked_sub(steps) {
            Some(count) if count > 0 => Failures { count, last: self.last + ROLE_DECAY * steps },
            _ => Failures { count: 0, last: now },
        }
    }
}

fn compute_delay(failures: u32) -> Duration {
    failures.checked_sub(1).map_or(Duration::ZERO, |n| DELAY.saturating_mul(1 << n.min(16)).min(DELAY_MAX))
}

/// The entry of a key; none if the table is full.
fn find_entry<K: Hash + Eq>(table: &mut HashMap<K, Failures>, key: K, now: Instant) -> Option<&mut Failures> {
    if table.len() >= ENTRIES_MAX {
        table.retain(|_, failures| now.duration_since(failures.last) < FORGET);
    }
    let has_room = table.len() < ENTRIES_MAX || table.contains_key(&key);
    has_room.then(|| table.entry(key).or_insert(Failures { count: 0, last: now }))
}

/// The recent failures on one node.
#[derive(Debug, Default)]
pub(super) struct Throttle {
    addresses: Mutex<HashMap<IpAddr, Failures>>,
    accounts: Mutex<HashMap<Account, Failures>>,
    codes: Mutex<HashMap<(Option<TenantId>, RoleId), Failures>>,
}

impl Throttle {
    /// Counts a wrong password from an address, and returns the delay of its response.
    pub(super) fn count_address(&self, address: IpAddr) -> Duration {
        let (now, mut addresses) = (Instant::now(), self.addresses.lock());
        // So many at once are one attack: all of its addresses get the longest delay.
        let Some(known) = find_entry(&mut addresses, address, now) else { return DELAY_MAX };
        if now.duration_since(known.last) >= FORGET {
            known.count = 0;
        }
        (known.count, known.last) = (known.count.saturating_add(1), now);
        compute_delay(known.count)
    }

    pub(super) fn forget_address(&self, address: IpAddr) {
        self.addresses.lock().remove(&address);
    }

    /// Counts a wrong password for an account, from any address.
    pub(super) fn count_account(&self, account: &Account) {
        let (now, mut accounts) = (Instant::now(), self.accounts.lock());
        if accounts.len() >= ENTRIES_MAX {
            accounts.retain(|_, failures| failures.decay(now).count > 0);
        }
        if let Some(known) = find_entry(&mut accounts, account.clone(), now) {
            *known = known.decay(now);
            known.count = (known.count + 1).min(2 * ROLE_ALLOWANCE);
        }
    }

    /// The delay of every login to an account, right or wrong, so that a guess gains nothing by not waiting for its response.
    pub(super) fn find_account_delay(&self, account: &Account) -> Duration {
        let count = self.accounts.lock().get(account).map_or(0, |known| known.decay(Instant::now()).count);
        compute_delay(count.saturating_sub(ROLE_ALLOWANCE)).min(ROLE_DELAY_MAX)
    }

    /// Waits until a code of the role may be tried. The attempt counts as a failure at once, so parallel guesses take turns too.
    pub(super) async fn wait_for_code_turn(&self, tenant: Option<TenantId>, role: RoleId) {
        loop {
            let wait = {
                let (now, mut codes) = (Instant::now(), self.codes.lock());
                let known = codes.entry((tenant, role)).or_insert(Failures { count: 0, last: now });
                let wait = (known.last + compute_delay(known.count)).saturating_duration_since(now);
                if wait.is_zero() {
                    *known = Failures { count: known.count.saturating_add(1), last: now };
                    return;
                }
                wait
            };
            // A right code ends the wait early.
            tokio::time::sleep(wait.min(DELAY)).await;
        }
    }

    pub(super) fn forget_codes(&self, tenant: Option<TenantId>, role: RoleId) {
        self.codes.lock().remove(&(tenant, role));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_is_delayed_only_after_a_burst_of_failures() {
        let (throttle, account) = (Throttle::default(), (None, "ann".to_string()));
        (0..ROLE_ALLOWANCE).for_each(|_| throttle.count_account(&account));
        assert_eq!(throttle.find_account_delay(&account), Duration::ZERO);
        (0..1000).for_each(|_| throttle.count_account(&account));
        assert_eq!(throttle.find_account_delay(&account), ROLE_DELAY_MAX);
        assert_eq!(throttle.find_account_delay(&(None, "bob".to_string())), Duration::ZERO);
    }

    #[test]
    fn failures_decay() {
        let now = Instant::now();
        let failures = Failures { count: 20, last: now };
        assert_eq!([1, 6, 60, 600].map(|s| failures.decay(now + Duration::from_secs(s)).count), [20, 19, 8, 0]);
    }
}
