//! The `sightline` binary.

fn main() -> std::process::ExitCode {
    sightline_server::cli::run(std::env::args_os().skip(1))
}
