// Creates a report, or alters what was changed of one, so that its parameters and other options stay.

import type { JSX } from "preact";
import { type QualifiedName, formatName, quoteLiteral } from "../../api/quote.ts";
import { type Definition, type PrintedDefinition, writeAlter, writeCreate } from "../../automation/definition.ts";
import { Editor, bindDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { cutName } from "../../object/columns.ts";
import { Card, NameField, SelectField, TextField, proposeName } from "../../ui/index.ts";
import { useUnsaved } from "../../ui/unsaved.tsx";
import { BlockList } from "./BlockList.tsx";
import { type Block, readBlocks, writeBlock } from "./blocks.ts";
import { t } from "./messages.ts";
import { Paper } from "./Preview.tsx";

interface ReportDraft {
  name: QualifiedName;
  title: string;
  page: string;
  orientation: string;
  blocks: Block[];
}

const PAGES = ["A4", "A3", "A5", "letter", "legal"];

function readDraft(name: QualifiedName, { options, query }: PrintedDefinition): ReportDraft {
  const { title = "", page = "", orientation = "" } = options;
  return { name, title, page, orientation, blocks: readBlocks(query) };
}

function define({ title, page, orientation, blocks }: ReportDraft): Definition {
  const options = Object.entries({ title, page, orientation }).map(([key, text]) => [key, text && quoteLiteral(text)]);
  return { clauses: {}, options: Object.fromEntries(options), body: `AS\n${blocks.map(writeBlock).join(",\n")}` };
}

export function ReportForm({ existing, searchPath = [] }: { existing?: [QualifiedName, PrintedDefinition]; searchPath?: string[] }): JSX.Element {
  const saved = existing ? readDraft(...existing) : null;
  const { draft, update, forget, notice } = useUnsaved(`report ${saved ? formatName(saved.name) : ""}`, saved, (): ReportDraft => (
    { name: proposeName(), title: "", page: "", orientation: "", blocks: [] }
  ));
  const { bind } = bindDraft(draft, update);
  const { name, blocks } = draft;
  // The name follows the title until it is changed.
  const setTitle = (title: string): void => update({ title, name: saved || name.name !== cutName(draft.title, 63) ? name : { ...name, name: cutName(title, 63) } });
  const isComplete = name.name && blocks.length > 0 && blocks.every(writeBlock);
  const statement = saved ? writeAlter("report", name, define(saved), define(draft)) : writeCreate("report", name, define(draft));
  const preview = `SELECT convert_from(content, 'UTF8') AS html FROM report(${quoteLiteral(formatName(name))}, 'html')`;
  return (
    <Editor<{ html: string }> page="reports" kind="report" name={name} newTitle={saved ? undefined : t.newReport} statement={isComplete ? statement : null}
      onLeave={forget} dryRun={{ label: t.preview, sql: preview, render: ([{ html }]) => <Paper html={html} /> }}>
      {notice}
      <Card>
        <TextField label={t.title} value={draft.title} onChange={setTitle} />
        {!saved && <NameField {...bind("name")} />}
        <div class="field-row">
          <SelectField label={t.paper} options={[["", words.byDefault], ...new Set([...PAGES, draft.page || "A4"])]} {...bind("page")} />
          <SelectField label={t.orientation} options={[["", words.byDefault], ...Object.entries(t.orientations)]} {...bind("orientation")} />
        </div>
      </Card>
      <BlockList {...bind("blocks")} searchPath={searchPath} />
    </Editor>
  );
}
