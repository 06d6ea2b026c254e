// Creates a source: where its messages come from, and which of their fields become columns.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { displayName } from "../../api/quote.ts";
import { joinStatements, writeName } from "../../automation/definition.ts";
import { words } from "../../automation/messages.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { Button, NameField, SelectField, StatementDialog, TextAreaField, TextField, proposeName, showToast } from "../../ui/index.ts";
import type { Options } from "./catalog.ts";
import { useConnectionTest } from "./ConnectionTest.tsx";
import { type SourceColumn, detectColumns, writeColumn } from "./fields.ts";
import { t } from "./messages.ts";
import { OptionFields, type OptionSpec, hasRequiredOptions, useOptionWriter } from "./options.tsx";

const TYPES: Record<string, { formats: string[]; options: OptionSpec[] }> = {
  kafka: {
    formats: ["json", "csv", "avro", "pattern"],
    options: [
      { key: "brokers", required: true, placeholder: "kafka.example.com:9092" }, { key: "topic", required: true },
      { key: "start", choices: ["earliest", "latest"] }, { key: "sslmode", choices: ["disable", "require", "verify-full"] },
      { key: "sasl_mechanism", choices: ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] }, { key: "user" }, { key: "password", isSecret: true },
    ],
  },
  http: {
    formats: ["json"],
    options: [
      { key: "url", required: true, placeholder: "https://" }, { key: "rows", placeholder: "$.data[*]" }, { key: "token", isSecret: true },
      { key: "paging", choices: ["link", "url", "token", "page", "offset"] }, { key: "next", placeholder: "$.next" }, { key: "page_parameter" },
    ],
  },
  file: { formats: ["json", "csv", "parquet", "avro", "pattern"], options: [{ key: "path", required: true, placeholder: "events/*.json" }] },
};

const FORMAT_OPTIONS: Record<string, OptionSpec[]> = {
  csv: [{ key: "delimiter", placeholder: "," }, { key: "header", choices: ["true", "false"] }],
  avro: [{ key: "registry_url", placeholder: "https://" }],
  pattern: [{ key: "pattern", required: true, placeholder: "(?<level>\\w+) (?<message>.*)" }],
};

const COLUMN_TYPES = ["text", "bigint", "integer", "numeric", "double precision", "boolean", "date", "timestamptz", "uuid", "jsonb"];
const NEW_COLUMN: SourceColumn = { name: "", type: "text", path: "" };

function ColumnFields({ value, onChange, hasPaths }: { value: SourceColumn[]; onChange: (value: SourceColumn[]) => void; hasPaths: boolean }): JSX.Element {
  const bind = (n: number, key: keyof SourceColumn, label: string): { label: string; isLabelHidden: boolean; value: string; onChange: (text: string) => void } => (
    { label, isLabelHidden: n > 0, value: value[n][key], onChange: (text) => onChange(value.with(n, { ...value[n], [key]: text })) }
  );
  return (
    <div class="stack tight" role="group" aria-label={t.columns}>
      {value.map((column, n) => (
        <div key={n} class="auto-line sources-column">
          <TextField {...bind(n, "name", t.column)} />
          <SelectField {...bind(n, "type", t.dataType)} options={COLUMN_TYPES} />
          {hasPaths && <TextField {...bind(n, "path", t.fieldPath)} placeholder={`$.${column.name}`} />}
          <Button variant="quiet" icon="trash" label={words.removeItem(column.name)} disabled={value.length === 1} onClick={() => onChange(value.toSpliced(n, 1))} />
        </div>
      ))}
      <div class="row"><Button isSmall icon="plus" onClick={() => onChange([...value, NEW_COLUMN])}>{t.addColumn}</Button></div>
    </div>
  );
}

function writeList(pairs: [string, string][]): string {
  return pairs.length > 0 ? ` (${pairs.map((pair) => pair.join(" = ")).join(", ")})` : "";
}

export function SourceDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const [name, setName] = useState(proposeName());
  const [type, setType] = useState("kafka");
  const [chosenFormat, setFormat] = useState("json");
  const [values, setValues] = useState<Options>({});
  const [sample, setSample] = useState("");
  const [columns, setColumns] = useState([NEW_COLUMN]);
  const { formats, options: typeSpecs } = TYPES[type];
  const format = formats.includes(chosenFormat) ? chosenFormat : formats[0];
  const formatSpecs = FORMAT_OPTIONS[format] ?? [];
  const specs = [...typeSpecs, ...formatSpecs];
  const hasPaths = format === "json" || format === "avro";

  const writeOptions = useOptionWriter(name);
  const { pairs, secrets, shownSecrets } = writeOptions(typeSpecs, values);
  const declared = columns.filter((column) => column.name).map((column) => `\n  ${writeColumn(hasPaths ? column : { ...column, path: "" })}`);
  const main = `CREATE SOURCE ${writeName(name)} (${declared.join(",")}\n) TYPE ${type} FORMAT ${format}${writeList(writeOptions(formatSpecs, values).pairs)}`
    + `\n  WITH${writeList(pairs)}`;
  const statement = name.name && declared.length > 0 && hasRequiredOptions(specs, values) ? joinStatements([...secrets, main]) : null;
  const test = useConnectionTest({ kind: "SOURCE", name: writeName(name) }, statement);
  const changeSample = (text: string): void => {
    setSample(text);
    setColumns(detectColumns(text) ?? columns);
  };
  return (
    <StatementDialog title={t.newSource} submitLabel={common.create} isWide actions={test.button} statement={statement}
      shownStatement={joinStatements([...shownSecrets, main])} onClose={onClose} onDone={() => showToast(words.created(displayName(name)))}>
      <NameField value={name} onChange={setName} />
      <div class="field-row">
        <SelectField label={common.type} value={type} onChange={setType} options={Object.keys(TYPES).map((key) => [key, translateValue(t.types, key)] as const)} />
        <SelectField label={t.format} value={format} onChange={setFormat} options={formats} />
      </div>
      <OptionFields specs={specs} value={values} onChange={setValues} />
      {format === "json" && (
        <TextAreaField label={t.sample} hint={sample.trim() && !detectColumns(sample) ? t.badSample : t.sampleHint} isCode rows={2} value={sample} onChange={changeSample} />
      )}
      <ColumnFields value={columns} onChange={setColumns} hasPaths={hasPaths} />
      {test.result}
    </StatementDialog>
  );
}
