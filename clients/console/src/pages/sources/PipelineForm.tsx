// Creates a pipeline, which maps the columns of a source or foreign table to those of a table.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { USER_SCHEMAS } from "../../api/login.ts";
import { type QualifiedName, displayName, quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import type { Row } from "../../api/sql.ts";
import { closeExpression, joinStatements, readName, writeCreate, writeName } from "../../automation/definition.ts";
import { Editor, useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { ChoiceField, useNameChoices } from "../../automation/pickers.tsx";
import { type Trigger, TriggerField, readTrigger, writeTrigger } from "../../automation/trigger.tsx";
import { Card, CheckboxField, ErrorBox, NameField, ResultTable, SelectField, Spinner, TextField, proposeName } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Origin extends QualifiedName {
  /** The type of a source, or `foreign`. */
  type: string;
}

interface TableColumn {
  name: string;
  type: string;
  is_key: boolean;
}

interface PipelineDraft {
  source: string;
  /** Empty for a new table. */
  target: string;
  newTable: string;
  newKey: string;
  /** The expressions that the user has changed, by target column. */
  mapping: Map<string, string>;
  conflict: string;
  cursor: string;
  replaces: boolean;
  hasDeadLetters: boolean;
  /** Null until the user chooses one. */
  trigger: Trigger | null;
}

const RELATIONS = `FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE ${USER_SCHEMAS}`;

const ORIGINS = `
SELECT schema_name::text AS schema, name::text AS name, type FROM sys.sources
UNION ALL SELECT nspname::text, relname::text, 'foreign' ${RELATIONS} AND relkind = 'f' AND has_any_column_privilege(c.oid, 'SELECT')
ORDER BY 1, 2`;

const TARGETS = `
SELECT nspname AS schema, relname AS name ${RELATIONS} AND relkind IN ('r', 'p') AND has_table_privilege(c.oid, 'INSERT')
  AND c.oid NOT IN (SELECT source_id FROM sys.sources UNION ALL SELECT object_id FROM sys.objects) ORDER BY 1, 2`;

const COLUMNS = `
SELECT attname AS name, format_type(atttypid, atttypmod) AS type, coalesce(attnum = ANY (k.conkey), false) AS is_key
FROM pg_attribute a LEFT JOIN pg_constraint k ON k.conrelid = a.attrelid AND k.contype = 'p'
WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum`;

const HIDDEN_COLUMNS = ["_file", "_key", "_line", "_offset", "_partition", "_timestamp"];
const PREVIEW_ROWS = 10;

function renderPreview(rows: Row[]): JSX.Element {
  const columns = Object.keys(rows[0] ?? {}).map((name) => ({ name, type: "text" }));
  return <ResultTable label={t.preview} result={{ columns, rows, command: "SELECT", rowCount: rows.length, notices: [] }} />;
}

export function PipelineForm({ source }: { source?: QualifiedName }): JSX.Element {
  const [name, setName] = useState(proposeName());
  const { draft, bind, update } = useDraft<PipelineDraft>({
    source: source ? writeName(source) : "", target: "", newTable: "", newKey: "", mapping: new Map(), conflict: "UPDATE", cursor: "",
    replaces: false, hasDeadLetters: true, trigger: null,
  });
  const origins = useQuery<Origin>(ORIGINS);
  const targets = useNameChoices(TARGETS);
  const sourceState = useQuery<TableColumn>(draft.source ? COLUMNS : null, [draft.source]);
  const targetState = useQuery<TableColumn>(draft.target ? COLUMNS : null, [draft.target]);
  const [sourceColumns, storedColumns] = [sourceState, targetState].map((state) => (state.isLoading ? [] : (state.data?.rows ?? [])));
  const isLoading = origins.isLoading || sourceState.isLoading || targetState.isLoading;
  const type = origins.data?.rows.find((origin) => writeName(origin) === draft.source)?.type;
  const isPolled = type === "foreign" || type === "http";
  const trigger = draft.trigger ?? readTrigger(isPolled ? "EVERY '5 minutes'" : "ON CHANGE");

  const isNew = draft.target === "";
  const columns = isNew ? sourceColumns.map((column) => ({ ...column, is_key: column.name === draft.newKey })) : storedColumns;
  const proposeExpression = (column: string): string => {
    const match = sourceColumns.find((other) => other.name === column) ?? sourceColumns.find((other) => other.name.toLowerCase() === column.toLowerCase());
    return match && !(isNew && HIDDEN_COLUMNS.includes(column)) ? quoteIdentifier(match.name) : "";
  };
  const readExpression = (column: string): string => draft.mapping.get(column) ?? proposeExpression(column);
  const mapped = columns.filter((column) => readExpression(column.name).trim());
  const listNames = (list: TableColumn[]): string => list.map((column) => quoteIdentifier(column.name)).join(", ");
  const key = listNames(columns.filter((column) => column.is_key));
  const replaces = isPolled && draft.replaces;

  const target = isNew ? { schema: name.schema, name: draft.newTable } : readName(draft.target);
  const outputs = mapped.map((column) => {
    const [expression, alias] = [closeExpression(readExpression(column.name)), quoteIdentifier(column.name)];
    return expression === alias ? alias : `${expression} AS ${alias}`;
  });
  const select = `SELECT ${outputs.join(", ")} FROM ${draft.source}`;
  const definitions = mapped.map((column) => `${quoteIdentifier(column.name)} ${column.type}${column.is_key ? " PRIMARY KEY" : ""}`);
  const statement = joinStatements([
    isNew ? `CREATE TABLE ${writeName(target)} (${definitions.join(", ")})` : "",
    writeCreate("pipeline", name, {
      clauses: {
        trigger: writeTrigger(trigger),
        INTO: `INTO ${writeName(target)} (${listNames(mapped)})`,
        CONFLICT: key && draft.conflict && !replaces ? `ON CONFLICT (${key}) DO ${draft.conflict}` : "",
        ERROR: draft.hasDeadLetters ? `ON ERROR DEAD LETTER INTO ${writeName({ ...name, name: `${name.name}_dead_letters` })}` : "",
      },
      options: { mode: replaces ? "'replace'" : "", cursor: isPolled && !replaces && draft.cursor ? quoteLiteral(draft.cursor) : "" },
      body: `AS ${select}`,
    }),
  ]);
  const isComplete = !isLoading && name.name && draft.source && target.name && mapped.length > 0 && writeTrigger(trigger);
  const sourceNames = sourceColumns.map((column) => column.name);
  return (
    <Editor<Row> page="sources" kind="pipeline" name={name} newTitle={t.newPipeline} statement={isComplete ? statement : null}
      dryRun={{ label: t.preview, sql: `${select} LIMIT ${PREVIEW_ROWS}`, render: renderPreview }}>
      <ErrorBox error={origins.error ?? sourceState.error ?? targetState.error} />
      <Card title={t.whatToLoad}>
        <NameField value={name} onChange={setName} />
        <div class="field-row">
          <ChoiceField label={t.source} required choices={origins.data?.rows.map((origin) => [writeName(origin), displayName(origin)]) ?? []} value={draft.source}
            onChange={(chosen) => update({ source: chosen, mapping: new Map(), newKey: "", cursor: "" })} />
          <SelectField label={t.target} options={[["", t.newTable], ...targets]} value={draft.target} onChange={(chosen) => update({ target: chosen, mapping: new Map() })} />
        </div>
        {isNew && (
          <div class="field-row">
            <TextField label={t.tableName} required {...bind("newTable")} />
            <SelectField label={t.primaryKey} options={[["", words.none], ...mapped.map((column) => column.name)]} {...bind("newKey")} />
          </div>
        )}
      </Card>
      {isLoading ? <Spinner /> : draft.source && columns.length > 0 && (
        <Card title={t.mapping}>
          <p class="muted">{t.mappingHint}</p>
          <div class="field-row">
            {columns.map((column) => (
              <TextField key={column.name} label={column.name} hint={column.type} placeholder={t.notLoaded} required={column.is_key && isNew}
                suggestions={sourceNames.map(quoteIdentifier)} value={readExpression(column.name)}
                onChange={(text) => update({ mapping: new Map(draft.mapping).set(column.name, text) })} />
            ))}
          </div>
        </Card>
      )}
      <Card title={t.howToLoad}>
        <TriggerField hasQuery={!isPolled} parentKinds={["schedule", "pipeline"]} value={trigger} onChange={(chosen) => update({ trigger: chosen })} />
        {isPolled && <CheckboxField label={t.replaces} {...bind("replaces")} />}
        {!replaces && (key || isPolled) && (
          <div class="field-row">
            {isPolled && <SelectField label={t.cursor} hint={t.cursorHint} options={[["", words.none], ...sourceNames]} {...bind("cursor")} />}
            {key && <SelectField label={t.conflict} options={[["UPDATE", t.conflicts.update], ["NOTHING", t.conflicts.skip], ["", t.conflicts.reject]]} {...bind("conflict")} />}
          </div>
        )}
        <CheckboxField label={t.storeDeadLetters} {...bind("hasDeadLetters")} />
      </Card>
    </Editor>
  );
}
