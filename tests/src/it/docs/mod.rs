//! Runs the examples of the READMEs and docs/*.md as a reader would: in order, in psql and a shell, on a fresh server.
//! CONTRIBUTING.md describes the markers of code blocks. With `UPDATE_DOCS`, the pictures are drawn again.

mod page;
mod terminal;

use std::path::{Path, PathBuf};

use libtest_mimic::Trial;

use self::page::{Example, Kind, matches_output, parse_examples};
use self::terminal::Terminal;
use crate::server::{DATABASE, Server, USER};
use crate::support::{Outcome, ensure, explained, repository, trial, wait_until};

pub(crate) fn trials(trials: &mut Vec<Trial>) {
    let entries = std::fs::read_dir(repository().join("docs")).expect("the repository has docs");
    let mut pages: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    pages.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    pages.extend(["README.md", "README.zh-CN.md"].map(|name| repository().join(name)));
    pages.sort();
    for page in pages {
        let examples = parse_examples(&std::fs::read_to_string(&page).expect("a page is text"));
        if !examples.as_ref().is_ok_and(Vec::is_empty) {
            let name = format!("docs::{}", page.strip_prefix(repository()).unwrap_or(&page).display());
            trials.push(trial(name, async move || run_page(&page, &examples?).await));
        }
    }
    trials.push(trial("docs::wrong_examples_fail", wrong_examples_fail));
}

async fn run_page(page: &Path, examples: &[Example]) -> Outcome {
    let files = tempfile::tempdir()?;
    let server = Server::fresh_with(&[("SIGHTLINE_FILE_ROOT", &files.path().display().to_string())])?;
    let mut reader = Reader::start(&server)?;
    for example in examples {
        let locate = |failure| explained(format!("{}:{}", page.display(), example.line), &failure);
        reader.check_example(example).await.map_err(locate)?;
        if let Some(picture) = example.picture.as_ref().filter(|_| std::env::var_os("UPDATE_DOCS").is_some()) {
            reader.save_picture(example, &page.with_file_name(picture)).await.map_err(locate)?;
        }
    }
    server.connect().await.map(drop)
}

/// A psql session and a shell, in a temporary folder that has `docs` as a checkout does.
struct Reader<'a> {
    server: &'a Server,
    psql: Terminal,
    shell: Terminal,
    folder: tempfile::TempDir,
}

impl Reader<'_> {
    fn start(server: &Server) -> Outcome<Reader<'_>> {
        let folder = tempfile::tempdir()?;
        std::os::unix::fs::symlink(repository().join("docs"), folder.path().join("docs"))?;
        let url = format!("postgres://{USER}@127.0.0.1:{}/{DATABASE}", server.port);
        let (psql, shell) = (Terminal::start_psql(&url, folder.path())?, Terminal::start_shell(folder.path())?);
        Ok(Reader { server, psql, shell, folder })
    }

    async fn check_example(&mut self, example: &Example) -> Outcome {
        let mut output = self.run_example(example).await?;
        let Some(expected) = &example.output else { return Ok(()) };
        if example.is_polled && !matches_output(expected, &output) {
            let polled = wait_until("the output matches", async || {
                output = self.run_example(example).await?;
                Ok(matches_output(expected, &output))
            });
            polled.await.map_err(|failure| explained(format!("the last output was\n{output}"), &failure))?;
        }
        ensure!(matches_output(expected, &output), "the page shows\n{expected}\nbut the output is\n{output}");
        Ok(())
    }

    async fn run_example(&mut self, example: &Example) -> Outcome<String> {
        let code = &example.code;
        match &example.kind {
            Kind::Sql => self.psql.run(code).await,
            Kind::Error { sqlstate } => {
                let script = format!("\\unset ON_ERROR_STOP\n{code}\\echo :SQLSTATE\n\\set ON_ERROR_STOP on\n");
                let output = self.psql.run(&script).await?;
                let message = output.trim_end().strip_suffix(sqlstate);
                Ok(message.ok_or_else(|| format!("expected SQLSTATE {sqlstate}, got\n{output}"))?.to_string())
            }
            Kind::Shell => {
                let code = code.replace("127.0.0.1:8080", &format!("127.0.0.1:{}", self.server.http_port));
                self.shell.run(&code.replace("127.0.0.1:5433/", &format!("127.0.0.1:{}/", self.server.port))).await
            }
        }
    }

    /// Copies the file of that name that the example wrote, or else draws the query in its last paragraph.
    async fn save_picture(&mut self, example: &Example, target: &Path) -> Outcome {
        let drawn = self.folder.path().join(target.file_name().ok_or("a picture has no name")?);
        if !drawn.exists() {
            let query = example.code.rsplit("\n\n").next().unwrap_or_default().trim_end().trim_end_matches(';');
            self.psql.run(&format!("COPY ({query}) TO STDOUT (FORMAT png) \\g '{}'\n", drawn.display())).await?;
        }
        std::fs::copy(drawn, target)?;
        Ok(())
    }
}

async fn wrong_examples_fail() -> Outcome {
    let server = Server::fresh()?;
    for (page, reason) in [
        ("```sql\nSELECT 1 / 0;\nSELECT 1;\n```", "division by zero"),
        ("```sql\nSELECT (1;\n```", "syntax error"),
        ("```sql error\nSELECT 1 / 0;   -- 42501\n```", "22012"),
        ("```sql error\nSELECT 1;   -- 42501\n```", "00000"),
        ("```sql error\nSELECT 1 / 0;\n```", "needs its SQLSTATE"),
        ("```sql eror\nSELECT 1;\n```", "unknown marker"),
        ("```sh run\necho a b\n```\n```text output\na…c\n```", "the page shows"),
        ("```sh run\necho a; echo b\n```\n```text output\na\n```", "the page shows"),
        ("```sh\necho a\n```\n```text output\nb\n```", "follows no example"),
        ("```sh run\nfalse | cat\n```", "exit status: 1"),
    ] {
        let outcome = async { Reader::start(&server)?.check_example(&parse_examples(page)?[0]).await }.await;
        let message = outcome.as_ref().err().and_then(|failure| failure.message()).unwrap_or("it passes");
        ensure!(message.contains(reason), "{page}\nexpected a failure with {reason:?}: {message}");
    }
    Ok(())
}
