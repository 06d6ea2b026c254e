// The page that creates or edits an object: its fields beside the statement and a dry run.

import type { ComponentChildren, JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { ServerNotice } from "../api/error.ts";
import { useAction, useLoad } from "../api/hooks.ts";
import { type QualifiedName, displayName, formatName } from "../api/quote.ts";
import { execute } from "../api/sql.ts";
import { common } from "../i18n/index.ts";
import { type CatalogObject, findObject } from "../object/catalog.ts";
import { type PageId, buildObjectHref, buildPageHref } from "../registry.ts";
import { buildHref, navigate } from "../router.ts";
import { Button, Card, Dialog, EmptyState, ErrorBox, Form, Loaded, PageLayout, ServerNotices, SqlCode, showToast } from "../ui/index.ts";
import { PrintedDefinition } from "./definition.ts";
import { words } from "./messages.ts";
import { listWarnings, rehearse } from "./rehearse.ts";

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

export interface DefinitionLoaderProps {
  kind: string;
  name: QualifiedName;
  children: (printed: PrintedDefinition, object: CatalogObject) => JSX.Element;
}

export function DefinitionLoader({ kind, name, children }: DefinitionLoaderProps): JSX.Element {
  return (
    <Loaded state={useLoad((signal) => findObject(kind, name, signal), [kind, name])}>
      {(found) => found?.definition ? children(new PrintedDefinition(found.definition, found.timeZone), found) : (
        <EmptyState icon="search" title={common.objectNotFound(displayName(name))} text={common.objectNotFoundText} />
      )}
    </Loaded>
  );
}

interface DryRun<R> {
  label?: string;
  /** A query that runs after the statement, in a transaction that is rolled back. */
  sql: string;
  /** The query has warnings of its own, so it also runs before saving. */
  warns?: boolean;
  render: (rows: R[]) => ComponentChildren;
}

/** Closing its dialog cancels it. */
function Trial<R>({ statement, sql, render }: DryRun<R> & { statement: string }): JSX.Element {
  const state = useLoad((signal) => rehearse<R>(statement, sql, signal), [statement, sql]);
  return <><p class="muted">{words.dryRunNote}</p><Loaded state={state}>{({ rows }) => render(rows)}</Loaded></>;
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
export function ignoreEnter(event: KeyboardEvent): void {
  if (event.key === "Enter" && (event.target as Element).matches("input, select")) event.preventDefault();
}

export function Editor<R>({ page, kind, name, newTitle, statement, dryRun, onLeave, children }: EditorProps<R>): JSX.Element {
  const saving = useAction();
  const [isTrying, setTrying] = useState(false);
  const [warned, setWarned] = useState<{ statement: string; warnings: ServerNotice[] }>();
  const warnings = warned?.statement === statement ? warned.warnings : [];
  const frame = useRef<HTMLDivElement>(null);
  // The buttons stay enabled while the form is incomplete, so that the browser points to the missing field.
  const tryOut = (): void => setTrying(frame.current!.closest("form")!.reportValidity() && statement !== null);
  const save = (): void => {
    if (!statement || saving.isBusy) return;
    void saving.run(async () => {
      // The object may act as soon as it exists, so its warnings must be seen before.
      const found = dryRun && warnings.length === 0 ? await listWarnings(statement, dryRun.warns ? dryRun.sql : "") : [];
      if (found.length > 0) return setWarned({ statement, warnings: found });
      await execute(statement);
      onLeave?.();
      showToast(newTitle ? words.created(displayName(name)) : words.saved);
      navigate(buildObjectHref(kind, name));
    });
  };
  const saveLabel = warnings.length > 0 ? words.saveAnyway : newTitle ? common.create : common.save;
  const dryRunLabel = dryRun?.label ?? words.dryRun;
  return (
    <PageLayout title={newTitle ?? words.editTitle(displayName(name))} parent={page}>
      <Form onSubmit={save}>
        <div class="auto-editor" ref={frame} onKeyDown={ignoreEnter}>
          <div class="stack">{children}</div>
          <aside aria-label={common.statement}>
            <Card title={common.statementToRun}>
              {statement === null ? <p class="sql-code muted">{common.incomplete}</p> : <SqlCode sql={statement || words.unchanged} />}
              {warnings.length > 0 && <div class="stack tight" role="alert"><strong>{words.notSavedYet}</strong><ServerNotices notices={warnings} /></div>}
              <ErrorBox error={saving.error} />
              <div class="form-actions">
                <Button href={newTitle ? buildPageHref(page) : buildObjectHref(kind, name)} onClick={onLeave}>{common.cancel}</Button>
                {dryRun && <Button icon="play" onClick={tryOut}>{dryRunLabel}</Button>}
                <Button type="submit" variant="primary" disabled={statement === ""} isBusy={saving.isBusy}>{saveLabel}</Button>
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
