//! `sightline demo`, the tour that is built into the binary.

use libtest_mimic::Trial;
use sightline_server::demo::Demo;

use crate::pg_client::Client;
use crate::server::USER;
use crate::support::{Outcome, ensure, trial};

pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("demo::shows_each_step_and_cleans_up", show_each_step));
}

async fn show_each_step() -> Outcome {
    let (demo, mut output) = (Demo::start().await?, Vec::new());
    demo.run_tour(&mut output).await?;
    let output = String::from_utf8(output)?;
    // Only results are indented, so these do not match the echoed statements.
    let results = output.lines().filter(|line| line.starts_with("    ")).collect::<Vec<_>>().join("\n");
    let basics = ["INSERT 0 200000", "/结算", "customer 100", "succeeded", "firing", "critical", "Requests by page"];
    let analysis = ["From view to purchase", "Customers who come back", "Events in the next two weeks", "active_users"];
    for wanted in basics.into_iter().chain(analysis) {
        ensure!(results.contains(wanted), "{wanted:?} is not among the results:\n{output}");
    }
    Client::connect(demo.node().pg_address.port(), USER, "demo").await?;
    let folder = demo.folder().to_path_buf();
    demo.stop().await?;
    ensure!(!folder.exists(), "the demo left {} behind", folder.display());
    Ok(())
}
