// The page that creates or edits an object: its fields beside the statement and a dry run.

import type { ComponentChildren, JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { useAction, useLoad, useQuery } from "../api/hooks.ts";
import { type QualifiedName, displayName, formatName } from "../api/quote.ts";
import { execute } from "../api/sql.ts";
import { common } from "../i18n/index.ts";
import { type PageId, buildObjectHref, buildPageHref } from "../registry.ts";
import { buildHref, navigate } from "../router.ts";
import { Button, Card, Dialog, EmptyState, ErrorBox, Form, Loaded, PageLayout, SqlCode, showToast } from "../ui/index.ts";
import { PrintedDefinition } from "./definition.ts";
import { words } from "./messages.ts";
import { rehearse } from "./rehearse.ts";

export interface Draft<D> {
  draft: D;
  update: (changes: Partial<D>) => void;
  /** The `value` and `onChange` of a field. */
  bind: <K extends keyof D>(key: K) => { value: D[K]; onChange: (value: D[K]) => void };
}

export function bindDraft<D>(draft: D, update: (changes: Partial<D>) => void): Draft<D> {
  return { draft, update, bind: (key) => ({ value: draft[key], onChange: (value) => update({ [key]: value } as unknown as Partial<D>) }) };
}

export function useDraft<D>(initial: D): Draft<D> {
  const [draft, setDraft] = useState(initial);
  return bindDraft(draft, (changes) => setDraft((old) => ({ ...old, ...changes })));
}

export function buildEditHref(page: PageId, name: QualifiedName): string {
  return buildHref([page, "edit", formatName(name)]);
}

const DEFINITION = "SELECT definition FROM sys.objects WHERE kind = $1 AND schema_name = $2 AND name = $3";

export function DefinitionLoader({ kind, name, children }: { kind: string; name: QualifiedName; children: (printed: PrintedDefinition) => JSX.Element }): JSX.Element {
  return (
    <Loaded state={useQuery<{ definition: string }>(DEFINITION, [kind, name.schema, name.name])}>
      {({ rows: [found] }) => found ? children(new PrintedDefinition(found.definition)) : (
        <EmptyState icon="search" title={common.objectNotFound(displayName(name))} text={common.objectNotFoundText} />
      )}
    </Loaded>
  );
}

interface DryRun<R> {
  label?: string;
  /** A query that runs after the statement, in a transaction that is rolled back. */
  sql: string;
  render: (rows: R[]) => ComponentChildren;
}

/** Closing its dialog cancels it. */
function Trial<R>({ statement, sql, render }: DryRun<R> & { statement: string }): JSX.Element {
  const state = useLoad((signal) => rehearse<R>(statement, sql, signal), [statement, sql]);
  return <><p class="muted">{words.dryRunNote}</p><Loaded state={state}>{render}</Loaded></>;
}

export interface EditorProps<R> {
  page: PageId;
  kind: string;
  name: QualifiedName;
  /** The title for a new object. Without it, the object exists. */
  newTitle?: string;
  /** Null while the form is incomplete, and empty if nothing has changed. */
  statement: string | null;
  dryRun?: DryRun<R>;
  /** Is called after saving, and on cancelling. */
  onLeave?: () => void;
  children: ComponentChildren;
}

/** Saving can start to send messages, so Enter in a field does not save. */
function ignoreEnter(event: KeyboardEvent): void {
  if (event.key === "Enter" && (event.target as Element).matches("input, select")) event.preventDefault();
}

export function Editor<R>({ page, kind, name, newTitle, statement, dryRun, onLeave, children }: EditorProps<R>): JSX.Element {
  const saving = useAction();
  const [isTrying, setTrying] = useState(false);
  const frame = useRef<HTMLDivElement>(null);
  // The buttons stay enabled while the form is incomplete, so that the browser points to the missing field.
  const tryOut = (): void => setTrying(frame.current!.closest("form")!.reportValidity() && statement !== null);
  const save = (): void => {
    if (!statement || saving.isBusy) return;
    void saving.run(async () => {
      await execute(statement);
      onLeave?.();
      showToast(newTitle ? words.created(displayName(name)) : words.saved);
      navigate(buildObjectHref(kind, name));
    });
  };
  const dryRunLabel = dryRun?.label ?? words.dryRun;
  return (
    <PageLayout title={newTitle ?? words.editTitle(displayName(name))} parent={page}>
      <Form onSubmit={save}>
        <div class="auto-editor" ref={frame} onKeyDown={ignoreEnter}>
          <div class="stack">{children}</div>
          <aside aria-label={common.statement}>
            <Card title={common.statementToRun}>
              {statement === null ? <p class="sql-code muted">{common.incomplete}</p> : <SqlCode sql={statement || words.unchanged} />}
              <ErrorBox error={saving.error} />
              <div class="form-actions">
                <Button href={newTitle ? buildPageHref(page) : buildObjectHref(kind, name)} onClick={onLeave}>{common.cancel}</Button>
                {dryRun && <Button icon="play" onClick={tryOut}>{dryRunLabel}</Button>}
                <Button type="submit" variant="primary" disabled={statement === ""} isBusy={saving.isBusy}>{newTitle ? common.create : common.save}</Button>
              </div>
            </Card>
          </aside>
        </div>
      </Form>
      {isTrying && dryRun && statement !== null && (
        <Dialog title={dryRunLabel} isWide onClose={() => setTrying(false)}><Trial statement={statement} {...dryRun} /></Dialog>
      )}
    </PageLayout>
  );
}
