// Edits the parameters and the query of a named chart.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type QualifiedName, quoteLiteral, quoteName } from "../../api/quote.ts";
import { ChartFields, writeParameters } from "../../automation/chart.tsx";
import { type PrintedDefinition, trimQuery, writeClause } from "../../automation/definition.ts";
import { DefinitionLoader, Editor } from "../../automation/Editor.tsx";
import { type CatalogObject, writeSettings } from "../../object/catalog.ts";
import { Card, Loaded, getChartOptions } from "../../ui/index.ts";
import { isSameName, useCharts } from "./catalog.ts";
import { t } from "./messages.ts";

interface Picture {
  svg: string;
  alt_text: string;
}

function writePreview(name: QualifiedName): string {
  const options = Object.entries(getChartOptions()).map(([option, value]) => `, ${option} => ${quoteLiteral(value)}`);
  return `SELECT svg, alt_text FROM chart(${quoteLiteral(quoteName(name))}${options.join("")})`;
}

function renderPreview([{ svg, alt_text: description }]: Picture[]): JSX.Element {
  return <img class="dashboards-picture" src={`data:image/svg+xml,${encodeURIComponent(svg)}`} alt={description} />;
}

function ChartForm({ chart, printed, parameters }: { chart: CatalogObject; printed: PrintedDefinition; parameters: string }): JSX.Element {
  const [draft, setDraft] = useState({ parameters, query: printed.query });
  // ALTER cannot change the parameters. Replacing keeps the comment and the grants.
  const head = [`CREATE OR REPLACE CHART ${quoteName(chart)}`, writeParameters(draft), writeClause("WITH", printed.find("WITH"))];
  const statement = `${writeSettings(chart, "SET LOCAL")}${head.filter(Boolean).join(" ")}\nAS ${trimQuery(draft.query)}`;
  const isChanged = draft.parameters !== parameters || draft.query !== printed.query;
  return (
    <Editor<Picture> page="dashboards" kind="chart" name={chart} statement={!draft.query.trim() ? null : isChanged ? statement : ""}
      dryRun={{ label: t.preview, sql: writePreview(chart), render: renderPreview }}>
      <Card><ChartFields value={draft} onChange={setDraft} showsQuery /></Card>
    </Editor>
  );
}

export function ChartEditPage({ name }: { name: QualifiedName }): JSX.Element {
  return (
    <Loaded state={useCharts()}>
      {(charts) => (
        <DefinitionLoader kind="chart" name={name}>
          {(printed, chart) => <ChartForm chart={chart} printed={printed} parameters={charts.find((other) => isSameName(other, name))?.parameterText ?? ""} />}
        </DefinitionLoader>
      )}
    </Loaded>
  );
}
