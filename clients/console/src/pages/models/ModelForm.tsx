import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type QualifiedName, quoteLiteral } from "../../api/quote.ts";
import { type Definition, PrintedDefinition, trimQuery, unquote, writeAlter, writeCreate } from "../../automation/definition.ts";
import { Editor, useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { type Trigger, TriggerField, readTrigger, writeTrigger } from "../../automation/trigger.tsx";
import { common } from "../../i18n/index.ts";
import { Card, NameField, SelectField, TextAreaField, TextField, proposeName } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface ModelDraft {
  type: string;
  query: string;
  trigger: Trigger;
  options: Record<string, string>;
  comment: string;
}

/** The options that the form offers for a type, with their labels and defaults. */
function listOptions(type: string): [key: string, label: string, fallback: string][] {
  if (type === "kmeans") return [["num_clusters", t.clusters, "5"]];
  if (type === "matrix_factorization") return [["user_col", t.userColumn, "user_id"], ["item_col", t.itemColumn, "item"]];
  return type === "onnx" ? [["features", t.features, ""]] : [["label", t.label, "label"]];
}

function define({ type, query, trigger, options, comment }: ModelDraft): Definition {
  return {
    clauses: { TYPE: `TYPE ${type}`, REFRESH: `REFRESH ${writeTrigger(trigger)}`, COMMENT: comment && `COMMENT ${quoteLiteral(comment)}` },
    options: Object.fromEntries(listOptions(type).map(([key]) => [key, options[key] ? quoteLiteral(options[key]) : ""])),
    body: `AS ${trimQuery(query)}`,
  };
}

export function ModelForm({ existing }: { existing?: [QualifiedName, PrintedDefinition] }): JSX.Element {
  const [initial] = useState((): ModelDraft => {
    const printed = existing?.[1] ?? new PrintedDefinition("");
    const [type, comment] = [printed.find("TYPE") || "boosted_tree_classifier", unquote(printed.find("COMMENT"))];
    return { type, query: printed.query, trigger: readTrigger(printed.trigger), options: printed.options, comment };
  });
  const [name, setName] = useState(existing?.[0] ?? proposeName());
  const { draft, update, bind } = useDraft(initial);
  const statement = existing ? writeAlter("model", name, define(initial), define(draft)) : writeCreate("model", name, define(draft));
  return (
    <Editor page="models" kind="model" name={name} newTitle={existing ? undefined : t.newModel}
      statement={name.name && draft.query.trim() && writeTrigger(draft.trigger) ? statement : null}>
      <Card title={t.trainingData}>
        {!existing && <NameField value={name} onChange={setName} />}
        <TextAreaField label={words.query} hint={t.queryHint} placeholder="SELECT idle_days, orders, city, churned FROM history" isCode required rows={6} {...bind("query")} />
        <div class="field-row">
          <SelectField label={common.type} options={Object.entries(t.types)} disabled={existing !== undefined} {...bind("type")} />
          {listOptions(draft.type).map(([key, label, fallback]) => (
            <TextField key={key} label={label} placeholder={fallback} value={draft.options[key] ?? ""} onChange={(value) => update({ options: { ...draft.options, [key]: value } })} />
          ))}
        </div>
        <TextField label={common.comment} {...bind("comment")} />
      </Card>
      <Card title={t.retraining}><TriggerField hasQuery parentKinds={["model", "segment", "materialized view"]} {...bind("trigger")} /></Card>
    </Editor>
  );
}
