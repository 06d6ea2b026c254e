//! The CPU, memory, disks and network of the host. Where a control group (version 1 or 2) limits the process's CPU or
//! memory, the figures are that group's.

use std::path::Path;

use super::Page;

/// Clock ticks in a second, the unit of `/proc/stat` on all architectures.
const TICKS_PER_SECOND: f64 = 100.0;
/// The unit of `/proc/diskstats`, whatever the device's sectors are.
const SECTOR_BYTES: f64 = 512.0;

/// Reads a file of the kernel.
type Reader<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A capacity, and the use of it.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Resource {
    capacity: f64,
    used: f64,
}

pub(super) fn write_metrics(page: &mut Page) {
    let read: Reader<'_> = &|path| std::fs::read_to_string(path).ok();
    let (cpu, memory) = (read_cpu(read), read_memory(read));
    let load = read("/proc/loadavg").and_then(|text| parse_numbers(&text).first().copied());
    let (disks, network) = (read_disks(read), read_network(read));
    let families = [
        ("cpus", "Cores of the machine, or the CPU limit of the control group.", cpu.map(|cpu| cpu.capacity)),
        ("cpu_seconds_total", "CPU time used by all processes on those cores.", cpu.map(|cpu| cpu.used)),
        ("load1", "The machine's load average over one minute.", load),
        ("memory_bytes", "Memory of the machine, or the limit of the control group.", memory.map(|m| m.capacity)),
        ("memory_used_bytes", "The part of it that cannot readily be reclaimed.", memory.map(|m| m.used)),
        ("disk_read_bytes_total", "Bytes read from the machine's disks.", disks.map(|(read, _)| read)),
        ("disk_written_bytes_total", "Bytes written to the machine's disks.", disks.map(|(_, written)| written)),
        ("network_receive_bytes_total", "Bytes received, without loopback.", network.map(|(received, _)| received)),
        ("network_transmit_bytes_total", "Bytes sent, without loopback.", network.map(|(_, sent)| sent)),
    ];
    for (name, help, value) in families {
        if let Some(value) = value {
            let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
            page.single(&format!("sightline_host_{name}"), kind, help, value);
        }
    }
}

/// Cores, and seconds of CPU time.
fn read_cpu(read: Reader<'_>) -> Option<Resource> {
    let stat = read("/proc/stat")?;
    // Idle and I/O wait are the fourth and fifth. Steal and guest times follow the seventh.
    let ticks = parse_numbers(stat.lines().next()?);
    let machine = Resource {
        capacity: stat.lines().skip(1).filter(|line| line.starts_with("cpu")).count() as f64,
        used: [0, 1, 2, 5, 6].iter().filter_map(|at| ticks.get(*at)).sum::<f64>() / TICKS_PER_SECOND,
    };
    let read_group = |folder: String| {
        if let Some(limit) = read(&format!("{folder}/cpu.max")) {
            // A group without a limit has the word `max` in place of the first number.
            let [quota, period] = parse_numbers(&limit)[..] else { return None };
            let used = find_value(&read(&format!("{folder}/cpu.stat"))?, "usage_usec")? / 1e6;
            return Some(Resource { capacity: quota / period, used });
        }
        let read_value = |file| read_number(read, &folder, file);
        let quota = read_value("cpu.cfs_quota_us").filter(|quota| *quota > 0.0)?;
        Some(Resource { capacity: quota / read_value("cpu.cfs_period_us")?, used: read_value("cpuacct.usage")? / 1e9 })
    };
    Some(choose_tightest(machine, list_groups(read, "cpu").into_iter().filter_map(read_group)))
}

/// Bytes. Inactive page cache does not count as used.
fn read_memory(read: Reader<'_>) -> Option<Resource> {
    let info = read("/proc/meminfo")?;
    let (total, available) = (find_value(&info, "MemTotal:")?, find_value(&info, "MemAvailable:")?);
    let machine = Resource { capacity: total * 1024.0, used: (total - available) * 1024.0 };
    let read_group = |folder: String| {
        let versions = [
            ("memory.max", "memory.current", "inactive_file"),
            ("memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"),
        ];
        versions.into_iter().find_map(|(limit, usage, inactive)| {
            let (capacity, usage) = (read_number(read, &folder, limit)?, read_number(read, &folder, usage)?);
            let cached = read(&format!("{folder}/memory.stat")).and_then(|stat| find_value(&stat, inactive));
            Some(Resource { capacity, used: (usage - cached.unwrap_or_default()).max(0.0) })
        })
    };
    Some(choose_tightest(machine, list_groups(read, "memory").into_iter().filter_map(read_group)))
}

fn choose_tightest(machine: Resource, groups: impl Iterator<Item = Resource>) -> Resource {
    groups.fold(machine, |tightest, group| if group.capacity < tightest.capacity { group } else { tightest })
}

/// The folders of the process's control group and of its ancestors. In a container only the root may exist.
fn list_groups(read: Reader<'_>, controller: &str) -> Vec<String> {
    let mut folders = Vec::new();
    for line in read("/proc/self/cgroup").unwrap_or_default().lines() {
        let [_, controllers, path] = line.splitn(3, ':').collect::<Vec<_>>()[..] else { continue };
        let root = match controllers {
            "" => "/sys/fs/cgroup".to_owned(),
            _ if controllers.split(',').any(|name| name == controller) => format!("/sys/fs/cgroup/{controller}"),
            _ => continue,
        };
        let to_folder = |group: &Path| format!("{root}{}", group.display()).trim_end_matches('/').to_owned();
        folders.extend(Path::new(path).ancestors().map(to_folder));
    }
    folders
}

/// Bytes read and written. Partitions and virtual devices would count the same bytes again, and have no `device`.
fn read_disks(read: Reader<'_>) -> Option<(f64, f64)> {
    let read_disk = |line: &str| {
        read(&format!("/sys/block/{}/device/uevent", line.split_whitespace().nth(2)?))?;
        // The device's two numbers come first.
        let numbers = parse_numbers(line);
        Some((numbers.get(4)? * SECTOR_BYTES, numbers.get(8)? * SECTOR_BYTES))
    };
    Some(sum_pairs(read("/proc/diskstats")?.lines().filter_map(read_disk)))
}

/// Bytes received and sent in the process's network namespace.
fn read_network(read: Reader<'_>) -> Option<(f64, f64)> {
    let read_interface = |line: &str| {
        let numbers = parse_numbers(line.split_once(':').filter(|(name, _)| name.trim() != "lo")?.1);
        Some((*numbers.first()?, *numbers.get(8)?))
    };
    Some(sum_pairs(read("/proc/self/net/dev")?.lines().filter_map(read_interface)))
}

fn sum_pairs(pairs: impl Iterator<Item = (f64, f64)>) -> (f64, f64) {
    pairs.fold((0.0, 0.0), |sum, pair| (sum.0 + pair.0, sum.1 + pair.1))
}

fn read_number(read: Reader<'_>, folder: &str, file: &str) -> Option<f64> {
    read(&format!("{folder}/{file}"))?.trim().parse().ok()
}

/// The number after the word that starts a line.
fn find_value(text: &str, key: &str) -> Option<f64> {
    let line = text.lines().find(|line| line.split_whitespace().next() == Some(key))?;
    parse_numbers(line).first().copied()
}

/// The words that are numbers.
fn parse_numbers(text: &str) -> Vec<f64> {
    text.split_whitespace().filter_map(|word| word.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE: [(&str, &str); 2] = [
        ("/proc/stat", "cpu  100 20 30 9000 500 40 10 70 0 0\ncpu0 1\ncpu1 1\ncpu2 1\ncpu3 1\nintr 5\n"),
        ("/proc/meminfo", "MemTotal:  1000 kB\nMemFree:  100 kB\nMemAvailable:  600 kB\n"),
    ];

    fn read_resources(files: &[(&str, &str)]) -> [(f64, f64); 2] {
        let read = |path: &str| MACHINE.iter().chain(files).find(|file| file.0 == path).map(|file| file.1.to_owned());
        [read_cpu(&read), read_memory(&read)].map(|found| found.map(|found| (found.capacity, found.used)).unwrap())
    }

    #[test]
    fn without_limits_the_machine_counts() {
        let files = [
            ("/proc/self/cgroup", "0::/\n"),
            ("/sys/fs/cgroup/cpu.max", "max 100000\n"),
            ("/sys/fs/cgroup/memory.max", "max\n"),
        ];
        assert_eq!(read_resources(&files), [(4.0, 2.0), (1_024_000.0, 409_600.0)]);
    }

    #[test]
    fn the_tightest_group_counts() {
        let files = [
            ("/proc/self/cgroup", "0::/pod/server\n"),
            ("/sys/fs/cgroup/pod/server/cpu.max", "300000 100000\n"),
            ("/sys/fs/cgroup/pod/server/cpu.stat", "usage_usec 1000000\n"),
            ("/sys/fs/cgroup/pod/cpu.max", "150000 100000\n"),
            ("/sys/fs/cgroup/pod/cpu.stat", "usage_usec 7000000\nuser_usec 1\n"),
            ("/sys/fs/cgroup/pod/server/memory.max", "5000\n"),
            ("/sys/fs/cgroup/pod/server/memory.current", "3000\n"),
            ("/sys/fs/cgroup/pod/server/memory.stat", "active_file 1\ninactive_file 1000\n"),
        ];
        assert_eq!(read_resources(&files), [(1.5, 7.0), (5000.0, 2000.0)]);
    }

    #[test]
    fn version_1_is_read_at_the_root_of_a_container() {
        let files = [
            ("/proc/self/cgroup", "5:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n"),
            ("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000\n"),
            ("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n"),
            ("/sys/fs/cgroup/cpu/cpuacct.usage", "3000000000\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "8000\n"),
            ("/sys/fs/cgroup/memory/memory.usage_in_bytes", "4000\n"),
        ];
        assert_eq!(read_resources(&files), [(0.5, 3.0), (8000.0, 4000.0)]);
    }
}
