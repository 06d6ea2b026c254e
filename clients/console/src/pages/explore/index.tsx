// Addresses: /explore, /explore/{table or metrics}?q={question} and /explore/chart/{name}.

import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";
import { type Loading, useLoad, useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName, parseName, quoteName } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { findObject } from "../../object/catalog.ts";
import { type PageProps, buildObjectHref } from "../../registry.ts";
import { buildHref, navigate, useQueryParam } from "../../router.ts";
import { Button, EmptyState, Loaded, Notice, PageLayout, Spinner, SqlCode } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { MissingError, createPlan } from "./plan.ts";
import { BLANK, buildQuestionHref, parseQuestion } from "./question.ts";
import { readSavedQuestion } from "./saved.ts";
import { type Source, listMeasures, loadSource } from "./source.ts";
import { SourceList } from "./SourceList.tsx";
import { chooseGrain } from "./time.ts";
import { Workbench } from "./Workbench.tsx";
import "./explore.css";

function Redirect({ href }: { href: string }): JSX.Element {
  useEffect(() => navigate(href, { replace: true }), [href]);
  return <Spinner />;
}

function Frame<T>({ name, state, children }: { name: QualifiedName; state: Loading<T | null>; children: (found: T) => ComponentChildren }): JSX.Element {
  const missing = <EmptyState icon="search" title={common.objectNotFound(displayName(name))} text={common.objectNotFoundText} />;
  return <PageLayout title={displayName(name)} parent="explore" isWide><Loaded state={state}>{(found) => (found ? children(found) : missing)}</Loaded></PageLayout>;
}

/** The first measure over the first time. */
function FirstQuestion({ source }: { source: Source }): JSX.Element {
  const time = source.fields.find(({ kind }) => kind === "time");
  const span = useQuery<{ first: string; last: string }>(time ? `SELECT min(${time.sql}) AS first, max(${time.sql}) AS last FROM ${quoteName(source)}` : null);
  if (span.isLoading) return <Spinner />;
  // After an error, the question's own query reports the cause.
  const { first, last } = span.data?.rows[0] ?? {};
  const grain = time && first && last ? chooseGrain(time, first, last) : "";
  return <Redirect href={buildQuestionHref(source, { ...BLANK, measures: [listMeasures(source)[0].id], time: time?.id ?? "", grain })} />;
}

function SourcePage({ name }: { name: QualifiedName }): JSX.Element {
  const state = useLoad((signal) => loadSource(name, signal), [], { ignoresWrites: true });
  const [text] = useQueryParam("q");
  const question = parseQuestion(text);
  let problem = t.damaged;
  try {
    if (state.data && question) return <Workbench plan={createPlan(state.data, question)} />;
  } catch (error) {
    if (!(error instanceof MissingError)) throw error;
    problem = t.missing(error.message);
  }
  return (
    <Frame name={name} state={state}>
      {(source) => (text
        ? <EmptyState icon="warning" title={problem}><Button href={buildHref(["explore", formatName(name)])}>{t.startAgain}</Button></EmptyState>
        : <FirstQuestion source={source} />)}
    </Frame>
  );
}

function SavedChart({ name }: { name: QualifiedName }): JSX.Element {
  return (
    <Frame name={name} state={useLoad((signal) => findObject("chart", name, signal), [])}>
      {({ definition = "" }) => {
        const saved = readSavedQuestion(definition);
        if (saved) return <Redirect href={buildQuestionHref(saved.source, saved.question, name)} />;
        return <><Notice>{t.edited}</Notice><SqlCode sql={definition} /><div class="row"><Button icon="chart" href={buildObjectHref("chart", name)}>{t.openChart}</Button></div></>;
      }}
    </Frame>
  );
}

export default function Explore({ route: { path: [first, second] } }: PageProps): JSX.Element {
  if (first === undefined) return <SourceList />;
  return first === "chart" && second ? <SavedChart key={second} name={parseName(second)} /> : <SourcePage key={first} name={parseName(first)} />;
}
