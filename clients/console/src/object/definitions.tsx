// An object's definition: as SQL, in its earlier versions, and as the source of a copy.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../api/hooks.ts";
import { getCaller } from "../api/login.ts";
import { type QualifiedName, quoteName } from "../api/quote.ts";
import { tokenize } from "../api/tokens.ts";
import { formatTime } from "../i18n/format.ts";
import { common } from "../i18n/index.ts";
import { buildEditorHref, buildObjectHref } from "../registry.ts";
import { navigate } from "../router.ts";
import { Badge, Button, Card, EmptyState, ErrorBox, Loaded, NameField, SqlCode, StatementDialog, proposeName } from "../ui/index.ts";
import { type CatalogObject, writeSettings } from "./catalog.ts";
import { cutName } from "./columns.ts";
import { writeMove } from "./folders.tsx";

/** A copy of these sends and computes nothing. They are also the kinds that have folders. */
export const COPIED_KINDS = ["chart", "dashboard", "report"];
/** Replacing these neither trains, loads nor enrols anything. */
const RESTORED_KINDS = [...COPIED_KINDS, "alert", "schedule", "segment"];

/** The definition `sql` as statements that replace the object, or that create `copy`. A table cannot be replaced. */
function writeAgain(object: CatalogObject, sql: string, scope: "SET" | "SET LOCAL", copy?: QualifiedName): string {
  const kind = object.kind.toUpperCase();
  const head = `CREATE ${kind} `;
  const [first, ...tokens] = tokenize(sql.slice(head.length));
  if (object.kind === "table" || !sql.startsWith(head) || !first) return sql;
  // The server leaves out a schema that the console's search path finds, but the object's own path may not.
  const rest = (tokens[0]?.text === "." ? tokens.slice(2) : tokens).map(({ text }) => text).join("");
  return `${writeSettings(object, scope)}CREATE ${copy ? "" : "OR REPLACE "}${kind} ${quoteName(copy ?? object)}${rest}`;
}

/** The object stays in its folder, whichever one the earlier version names. */
function writeRestore(object: CatalogObject, sql: string): string {
  const folder = /^ {2}WITH \((?:[^'\n]|'[^']*')*?\bfolder = '((?:[^']|'')*)'/m.exec(sql)?.[1].replaceAll("''", "'");
  // The line break ends a trailing comment.
  return writeAgain(object, sql, "SET LOCAL") + (folder === (object.folder ?? undefined) ? "" : `\n;\n${writeMove(object, object.folder)}`);
}

export function Definition({ object }: { object: CatalogObject }): JSX.Element {
  const state = useQuery(`SHOW CREATE ${object.kind.toUpperCase()} ${quoteName(object)}`);
  return (
    <Loaded state={state}>
      {({ columns, rows }) => {
        const statements = rows.map((row) => String(row[columns[columns.length - 1].name]));
        const [sql, replacement] = [statements, statements.map((text) => writeAgain(object, text, "SET"))].map((texts) => texts.join(";\n\n"));
        return <><SqlCode sql={sql} /><div class="row"><Button icon="sql" href={buildEditorHref(replacement)}>{common.openInEditor}</Button></div></>;
      }}
    </Loaded>
  );
}

interface Version {
  definition_version: string;
  definition: string;
  changed_by: string;
  changed_at: string;
}

export function Versions({ object, showsEmpty }: { object: CatalogObject; showsEmpty: boolean }): JSX.Element {
  const state = useQuery<Version>("SELECT * FROM sys.object_definitions WHERE object_id = $1 ORDER BY definition_version DESC LIMIT 50", [object.id]);
  const [restored, setRestored] = useState<Version>();
  const canRestore = object.isOwner && RESTORED_KINDS.includes(object.kind);
  return (
    <>
      <Loaded state={state}>
        {({ rows }) => rows.length === 0 ? showsEmpty && <EmptyState icon="schedules" title={common.noHistory} /> : rows.map((version, n) => (
          <Card key={version.definition_version} title={common.version(version.definition_version)} actions={
            <>
              <span class="muted">{version.changed_by} · {formatTime(version.changed_at)}</span>
              {n === 0 ? <Badge tone="info">{common.currentVersion}</Badge> : canRestore && <Button isSmall onClick={() => setRestored(version)}>{common.restore}</Button>}
            </>
          }>
            <SqlCode sql={version.definition} />
          </Card>
        ))}
      </Loaded>
      {restored && (
        <StatementDialog title={common.version(restored.definition_version)} submitLabel={common.restore} onClose={() => setRestored(undefined)}
          statement={writeRestore(object, restored.definition)} />
      )}
    </>
  );
}

export function CopyDialog({ object, onClose }: { object: CatalogObject; onClose: () => void }): JSX.Element {
  const proposed = proposeName(`${cutName(object.name, 58)}_copy`);
  const [name, setName] = useState(getCaller().writableSchemas.includes(object.schema) ? { ...proposed, schema: object.schema } : proposed);
  // Printed under the object's own search path, with which the copy is created.
  const { data, error } = useQuery<{ definition: string }>(`${writeSettings(object, "SET LOCAL")}SELECT definition FROM sys.objects WHERE object_id = ${object.id}`);
  const definition = data?.rows[0]?.definition;
  return (
    <StatementDialog title={common.duplicate} submitLabel={common.create} onClose={onClose} onDone={() => navigate(buildObjectHref(object.kind, name))}
      statement={definition && name.name ? writeAgain(object, definition, "SET LOCAL", name) : null}>
      <NameField value={name} onChange={setName} />
      <ErrorBox error={error} />
    </StatementDialog>
  );
}
