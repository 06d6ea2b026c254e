// Choose a file, check what was detected, load it, and see what was rejected.

import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ErrorFields } from "../../api/error.ts";
import { useAction, useLoad, useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName, parseName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { type Column, reloadQueries } from "../../api/sql.ts";
import { formatBytes, formatCell } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { buildObjectHref } from "../../registry.ts";
import { buildHref } from "../../router.ts";
import {
  Button, Card, CheckboxField, DataTable, EmptyState, ErrorBox, Form, Loaded, NameField, Notice, PageLayout, SelectField, SqlCode, TextField, proposeName,
} from "../../ui/index.ts";
import { DashboardButton } from "./DashboardButton.tsx";
import { type Format, type Options, type Report, detectFormat, loadFile, previewFile, proposeTableName } from "./files.ts";
import { t } from "./messages.ts";

const TYPES = [
  "text", "bigint", "integer", "numeric", "double precision", "boolean", "date", "timestamp without time zone",
  "timestamp with time zone", "time without time zone", "interval", "uuid", "jsonb",
];
const ENCODINGS = ["UTF-8", "GB18030", "Big5", "UTF-16LE", "Shift_JIS", "windows-1252"];
const EXISTING_TABLE = `
SELECT has_table_privilege(c.oid, 'TRUNCATE') AS "canReplace"
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = $1 AND c.relname = $2`;

function FilePicker({ onPick }: { onPick: (file: File) => void }): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  const [isOver, setOver] = useState(false);
  const pick = (files?: FileList | null): void => void (files?.[0] && onPick(files[0]));
  return (
    <div class={isOver ? "tables-drop over" : "tables-drop"} onDragLeave={() => setOver(false)}
      onDragOver={(event) => { event.preventDefault(); setOver(true); }}
      onDrop={(event) => { event.preventDefault(); setOver(false); pick(event.dataTransfer?.files); }}>
      <EmptyState icon="upload" title={t.dropHere} text={t.formats}>
        <Button variant="primary" onClick={() => input.current!.click()}>{t.chooseFile}</Button>
      </EmptyState>
      <input ref={input} type="file" hidden onChange={(event) => pick(event.currentTarget.files)} />
    </div>
  );
}

/** The hints are left out, because they name the options of SQL functions. */
function Warnings({ warnings }: { warnings: ErrorFields[] }): JSX.Element {
  return <>{warnings.map((warning) => <Notice tone="warning"><p lang="en" class="server-text">{warning.message}</p></Notice>)}</>;
}

function ReadingOptions({ format, options, onChange }: { format: Format; options: Options; onChange: (options: Options) => void }): JSX.Element | null {
  if (format === "parquet" || format === "avro") return null;
  const bind = (name: string): { value: string; onChange: (value: string) => void } => (
    { value: options[name] ?? "", onChange: (value) => onChange({ ...options, [name]: value }) }
  );
  const automatic = ["", t.automatic] as const;
  return (
    <details class="tables-options">
      <summary>{t.options}</summary>
      <div class="field-row">
        {format !== "json" && <SelectField label={t.header} {...bind("header")} options={[automatic, ["true", common.yes], ["false", common.no]]} />}
        {format === "csv" && <SelectField label={t.delimiter} {...bind("delim")} options={[automatic, ...Object.entries(t.delimiters)]} />}
        {format === "xlsx" ? <TextField label={t.sheet} {...bind("sheet")} /> : <SelectField label={t.encoding} {...bind("encoding")} options={[automatic, ...ENCODINGS]} />}
      </div>
    </details>
  );
}

interface LoadFormProps {
  file: File;
  table: string | null;
  onLoaded: (table: QualifiedName, report: Report) => void;
  onCancel: () => void;
}

function LoadForm({ file, table, onLoaded, onCancel }: LoadFormProps): JSX.Element {
  const format = detectFormat(file);
  const [name, setName] = useState(table ? parseName(table) : proposeName(proposeTableName(file)));
  const [options, setOptions] = useState<Options>({});
  const [types, setTypes] = useState(new Map<string, string>());
  const [skipsInvalid, setSkipsInvalid] = useState(false);
  // The name of the table, so that the choice does not pass to another one.
  const [replaced, setReplaced] = useState("");
  const preview = useLoad((signal) => previewFile(file, options, signal), [options], { debounceMs: options.sheet ? 400 : 0, ignoresWrites: true });
  const existing = useQuery<{ canReplace: boolean }>(EXISTING_TABLE, [name.schema, name.name], { debounceMs: 150 });
  const loading = useAction();
  const controller = useMemo(() => new AbortController(), []);
  useEffect(() => () => controller.abort(), []);

  const exists = existing.data?.rows.length === 1;
  const canReplace = existing.data?.rows[0]?.canReplace;
  const replaces = canReplace && replaced === quoteName(name);
  const getType = (column: Column): string => types.get(column.name) ?? column.type;
  const definitions = preview.data?.columns.map((column) => `${quoteIdentifier(column.name)} ${getType(column)}`) ?? [];
  const isReady = name.name !== "" && preview.data !== undefined && !preview.isLoading && !existing.isLoading;
  const load = async (): Promise<void> => {
    const creation: Options = exists ? {} : { create: "true", columns: types.size > 0 ? definitions.join(", ") : "" };
    const all = { ...options, ...creation, on_error: skipsInvalid ? "ignore" : "", replace: replaces ? "true" : "" };
    onLoaded(name, await loadFile(file, name, all, controller.signal));
    reloadQueries();
  };
  const renderType = (column: Column): JSX.Element => (
    <SelectField label={t.typeOf(column.name)} isLabelHidden disabled={exists || format === "parquet"} value={getType(column)}
      options={[...new Set([...TYPES, column.type])]} onChange={(type) => setTypes(new Map(types).set(column.name, type))} />
  );
  return (
    <Form onSubmit={() => void (isReady && !loading.isBusy && loading.run(load))}>
      <Card title={file.name} actions={<span class="muted">{formatBytes(file.size)}</span>}>
        <NameField value={name} onChange={setName} />
        {exists && <Notice tone={replaces ? "warning" : "info"}>{(replaces ? t.replaces : t.exists)(displayName(name))}</Notice>}
        {canReplace && <CheckboxField label={t.replace} value={!!replaces} onChange={(isOn) => setReplaced(isOn ? quoteName(name) : "")} />}
        <ReadingOptions format={format} options={options} onChange={(next) => { setOptions(next); setTypes(new Map()); }} />
      </Card>
      <Loaded state={preview}>
        {({ columns, rows, warnings }) => (
          <>
            <Warnings warnings={warnings} />
            <Card title={t.detected} isFlush>
              <DataTable label={t.detected} rows={columns} columns={[
                { title: t.column, render: (column) => <strong class="cell">{column.name}</strong> },
                { title: common.type, render: (column) => <div class="tables-type">{renderType(column)}</div> },
                { title: t.samples, render: (column) => <span class="muted cell tables-samples">{rows.slice(0, 5).map((row) => formatCell(row[column.name])).join(" · ")}</span> },
              ]} />
            </Card>
            {!exists && name.name && (
              <div class="field" role="group" aria-label={common.statement}>
                <span class="field-label">{t.createsTable}</span>
                <SqlCode sql={`CREATE TABLE ${quoteName(name)} (${definitions.join(", ")})`} />
              </div>
            )}
          </>
        )}
      </Loaded>
      <ErrorBox error={loading.error} />
      <div class="row spread tables-submit">
        <CheckboxField label={t.skipInvalid} value={skipsInvalid} onChange={setSkipsInvalid} disabled={format === "parquet"} />
        <div class="row">
          <Button onClick={onCancel}>{common.cancel}</Button>
          <Button type="submit" variant={replaces ? "danger" : "primary"} icon="upload" disabled={!isReady} isBusy={loading.isBusy}>{replaces ? t.replace : t.load}</Button>
        </div>
      </div>
    </Form>
  );
}

function LoadReport({ table, report, onAgain }: { table: QualifiedName; report: Report; onAgain: () => void }): JSX.Element {
  const { rowCount, rejected, rejectedCount, warnings } = report;
  return (
    <>
      <Card>
        <EmptyState icon="check" title={t.loaded(rowCount, displayName(table))}>
          <Button variant="primary" icon="explore" href={buildHref(["explore", formatName(table)])}>{common.pages.explore}</Button>
          <DashboardButton source={table} />
          <Button icon="tables" href={buildObjectHref("table", table)}>{t.openTable}</Button>
          <Button onClick={onAgain}>{t.otherFile}</Button>
        </EmptyState>
      </Card>
      <Warnings warnings={warnings} />
      {rejectedCount > 0 && (
        <Card title={t.rejected(rejectedCount)} isFlush actions={rejected.length < rejectedCount && <span class="muted">{t.firstRejected(rejected.length)}</span>}>
          <DataTable label={t.rejected(rejectedCount)} rows={rejected} columns={[
            { title: t.reason, render: ({ message }) => <span lang="en">{message.replace(/^skipped /, "")}</span> },
            { title: t.content, render: ({ detail }) => <code>{detail}</code> },
          ]} />
        </Card>
      )}
    </>
  );
}

export function Upload({ table }: { table: string | null }): JSX.Element {
  const [file, setFile] = useState<File>();
  const [done, setDone] = useState<{ table: QualifiedName; report: Report }>();
  const restart = (): void => {
    setFile(undefined);
    setDone(undefined);
  };
  return (
    <PageLayout title={table ? t.addRows : t.upload} parent="tables" description={table && displayName(parseName(table))}>
      {done ? <LoadReport {...done} onAgain={restart} />
        : file ? <LoadForm file={file} table={table} onCancel={restart} onLoaded={(name, report) => setDone({ table: name, report })} />
        : <FilePicker onPick={setFile} />}
    </PageLayout>
  );
}
