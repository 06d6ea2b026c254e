import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral } from "../../api/quote.ts";
import { PrintedDefinition, unquote, writeName } from "../../automation/definition.ts";
import { PauseButton, useDialogs } from "../../automation/dialogs.tsx";
import { buildEditHref } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { LastError, Meter, POLL, Status } from "../../automation/parts.tsx";
import { Chip } from "../../automation/pickers.tsx";
import { Runs } from "../../automation/Runs.tsx";
import { describeTrigger } from "../../automation/trigger.tsx";
import { formatBytes, formatNumber, formatPercent } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { buildEditorHref } from "../../registry.ts";
import { Badge, Button, Card, DataTable, Facts, Loaded, RelativeTime, SqlCode } from "../../ui/index.ts";
import { t } from "./messages.ts";

export interface Model extends QualifiedName {
  type: string;
  features: string[];
  label: string | null;
  version: string;
  trained_at: string | null;
  training_rows: string;
  size_bytes: string;
  refresh_trigger: string;
  next_run_at: string | null;
  health: string;
  last_error: string | null;
  comment: string | null;
  definition: string;
  enabled: boolean;
}

export const MODELS = `
SELECT m.schema_name AS schema, m.name, type, features, label, version, trained_at, training_rows, size_bytes, refresh_trigger, next_run_at,
       health, last_error, m.comment, definition, enabled
FROM sys.models m JOIN sys.objects o ON o.object_id = m.model_id`;

function formatValue(value: number | null | undefined): string {
  return formatNumber(value, Math.abs(value ?? 0) >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 });
}

interface Metric {
  metric: string;
  value: number | null;
  baseline: number | null;
  source: string;
}

function Verdict({ metric, value, baseline }: Metric): JSX.Element | null {
  if (value === null || baseline === null) return null;
  const isBetter = /error|loss|inertia|distance/.test(metric) ? value < baseline : value > baseline;
  return <Badge tone={isBetter ? "success" : "warning"}>{isBetter ? t.better : t.notBetter}</Badge>;
}

function Quality({ model }: { model: Model }): JSX.Element {
  const state = useQuery<Metric>(`SELECT * FROM ml.evaluate(MODEL ${writeName(model)})`);
  const source = state.data?.rows[0]?.source;
  return (
    <Card title={t.quality} isFlush actions={source && <span class="field-hint">{source.startsWith("train") ? t.onTrainingRows : t.onHeldOutRows}</span>}>
      <Loaded state={state}>
        {({ rows }) => (
          <DataTable label={t.quality} rows={rows} columns={[
            { title: t.metric, render: (row) => <span class="row">{translateValue(t.metrics, row.metric)}<Verdict {...row} /></span> },
            { title: t.model, isNumeric: true, render: (row) => <strong>{formatValue(row.value)}</strong> },
            { title: t.baseline, isNumeric: true, render: (row) => formatValue(row.baseline) },
          ]} />
        )}
      </Loaded>
    </Card>
  );
}

function Influences({ model }: { model: Model }): JSX.Element {
  const isTree = model.type.startsWith("boosted");
  const state = useQuery<{ feature: string; value: number }>(isTree
    ? `SELECT feature, importance AS value FROM ml.feature_importance(MODEL ${writeName(model)}) ORDER BY 2 DESC`
    : `SELECT concat_ws(' → ', concat_ws(' = ', feature, category), class) AS feature, standardized_weight AS value FROM ml.weights(MODEL ${writeName(model)})
       WHERE feature IN (${model.features.map(quoteLiteral).join(", ")}) ORDER BY abs(standardized_weight) DESC`);
  const title = isTree ? t.importance : t.weights;
  return (
    <Card title={title} isFlush>
      <Loaded state={state}>
        {({ rows }) => (
          <DataTable label={title} rows={rows} columns={[
            { title: t.feature, render: ({ feature, value }) => (
              <span class="auto-name">{feature}<Meter share={Math.abs(value / rows[0].value)} tone={value < 0 ? "warning" : "info"} /></span>
            ) },
            { title: t.value, isNumeric: true, render: ({ value }) => (isTree ? formatPercent(value) : formatValue(value)) },
          ]} />
        )}
      </Loaded>
    </Card>
  );
}

function Centroids({ model }: { model: Model }): JSX.Element {
  const state = useQuery<{ id: string; feature: string; value: number; size: string }>(
    `SELECT centroid_id::text AS id, concat_ws(' = ', feature, category) AS feature, value, size FROM ml.centroids(MODEL ${writeName(model)})`,
  );
  return (
    <Card title={t.centroids} isFlush>
      <Loaded state={state}>
        {({ rows }) => {
          const values = new Map(rows.map(({ id, feature, value }) => [`${id} ${feature}`, value]));
          const clusters = [...new Map(rows.map(({ id, size }) => [id, size]))].map(([id, size]) => (
            { title: t.cluster(id, formatNumber(size)), isNumeric: true, render: (feature: string) => formatValue(values.get(`${id} ${feature}`)) }
          ));
          return <DataTable label={t.centroids} rows={[...new Set(rows.map(({ feature }) => feature))]} columns={[{ title: t.feature, render: (feature) => feature }, ...clusters]} />;
        }}
      </Loaded>
    </Card>
  );
}

function writeUsage(model: Model): string {
  const { query, options } = new PrintedDefinition(model.definition);
  const name = writeName(model);
  if (model.type === "onnx") return `SELECT * FROM ml.predict(MODEL ${name}, (TABLE my_table)) LIMIT 100;`;
  if (model.type !== "matrix_factorization") return `SELECT * FROM ml.predict(MODEL ${name}, (\n  ${query}\n)) LIMIT 100;`;
  const user = writeName({ schema: "public", name: unquote(options.user_col ?? "user_id") });
  return `SELECT * FROM ml.recommend(MODEL ${name}, (SELECT DISTINCT ${user} FROM (\n  ${query}\n) interactions LIMIT 10), top => 3);`;
}

function Overview({ model }: { model: Model }): JSX.Element {
  const isMeasured = model.health !== "untrained" && model.type !== "onnx";
  return (
    <>
      <LastError text={model.last_error} />
      <Card>
        <Facts items={[
          [common.type, translateValue(t.types, model.type)], [t.label, model.label], [t.version, formatNumber(model.version)],
          [t.trained, <RelativeTime time={model.trained_at} />], [t.trainingRows, formatNumber(model.training_rows)], [t.size, formatBytes(model.size_bytes)],
          [t.retraining, describeTrigger(model.refresh_trigger)], [words.nextRun, model.next_run_at && <RelativeTime time={model.next_run_at} />],
          [t.features, model.features.length > 0 && <span class="auto-chips">{model.features.map((feature) => <Chip key={feature} text={feature} />)}</span>],
        ]} />
      </Card>
      {isMeasured && (
        <div class="columns" key={model.version}>
          <Quality model={model} />
          {model.type === "kmeans" ? <Centroids model={model} /> : model.type !== "matrix_factorization" && <Influences model={model} />}
        </div>
      )}
      <Card title={t.usage} actions={<Button isSmall icon="sql" href={buildEditorHref(writeUsage(model))}>{common.openInEditor}</Button>}>
        <SqlCode sql={writeUsage(model)} />
      </Card>
    </>
  );
}

export function ModelPage({ name }: { name: QualifiedName }): JSX.Element {
  const state = useQuery<Model>(`${MODELS} WHERE m.schema_name = $1 AND m.name = $2`, [name.schema, name.name], POLL);
  const dialogs = useDialogs();
  const model = state.data?.rows[0];
  const retrain = (): void => dialogs.confirm(
    { action: t.retrain, subject: displayName(name), text: t.retrainText, toast: t.retrained, statement: `REFRESH MODEL ${writeName(name)}` },
  );
  return (
    <>
      <ObjectPage page="models" kind="model" name={name} badges={<Status value={model?.health} />}
        actions={model && (
          <>
            <Button icon="refresh" onClick={retrain}>{t.retrain}</Button>
            {(model.refresh_trigger !== "MANUAL" || !model.enabled) && <PauseButton kind="model" name={name} dialogs={dialogs} isPaused={!model.enabled} />}
            <Button icon="edit" href={buildEditHref("models", name)}>{common.edit}</Button>
          </>
        )}
        overview={() => <Loaded state={state}>{() => model && <Overview model={model} />}</Loaded>} history={({ id }) => <Runs id={id} />} />
      {dialogs.element}
    </>
  );
}
