// Creates a segment from a rule, or edits the rule of one.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral, quoteName } from "../../api/quote.ts";
import { Choice } from "../../comparison/controls.tsx";
import { common } from "../../i18n/index.ts";
import { getTimeZone } from "../../preferences.ts";
import { buildObjectHref, buildPageHref } from "../../registry.ts";
import { changeHref, navigate, route, useQueryParam } from "../../router.ts";
import {
  Button, Card, EmptyState, Loaded, NameField, Notice, PageLayout, SelectField, StatementDialog, TextField, proposeName, showToast,
} from "../../ui/index.ts";
import {
  ENTITIES, type Entity, type Fields, type Segment, isSameName, quoteSqlName, showSqlName, useFields, useSegment, writeInZone,
} from "./catalog.ts";
import { type Rule, createGroup, findFailedCondition, parseDraft, writeDraft } from "./draft.ts";
import { EntityDialog } from "./Entities.tsx";
import { t } from "./messages.ts";
import { Movement, type Preview, PreviewCount, Readers, SampleTable, usePreview } from "./Preview.tsx";
import { RuleEditor } from "./RuleEditor.tsx";

/** A longer address may be refused on a reload. */
const ADDRESS_RULE_BYTES_MAX = 6000;

const TRIGGERS = { change: "ON CHANGE", hourly: "EVERY '1 hour'", daily: "EVERY '1 day'", manual: "MANUAL" };
type Refresh = keyof typeof TRIGGERS;

/** Null for a trigger that the form does not offer. */
export function findRefresh(trigger: string): Refresh | null {
  const plain = trigger.replace(/ (AT )?TIME ZONE '[^']*'/, "").replace(/^ON CHANGE AND EVERY '1 hour'$/, TRIGGERS.change);
  return (Object.keys(TRIGGERS) as Refresh[]).find((key) => TRIGGERS[key] === plain) ?? null;
}

export function canLinkRule(rule: string): boolean {
  return encodeURIComponent(rule).length <= ADDRESS_RULE_BYTES_MAX;
}

interface SaveProps {
  entity: string;
  rule: Rule;
  timeZone: string;
  saved?: Segment;
  preview?: Preview;
  onClose: () => void;
}

function SaveDialog({ entity, rule, timeZone, saved, preview, onClose }: SaveProps): JSX.Element {
  const [name, setName] = useState<QualifiedName>(saved ?? proposeName());
  const [comment, setComment] = useState(saved?.comment ?? "");
  const initial = saved ? (findRefresh(saved.trigger) ?? "unchanged") : "change";
  const [refresh, setRefresh] = useState<Refresh | "unchanged">(initial);
  const target = saved ?? { ...name, name: name.name.trim() };
  const [segment, option] = [`SEGMENT ${quoteName(target)}`, `(rule = ${quoteLiteral(JSON.stringify(rule))})`];
  const trigger = `REFRESH ${TRIGGERS[refresh as Refresh]}`;
  const statements = saved
    ? [`ALTER ${segment} SET ${option}`, refresh !== initial && `ALTER ${segment} SET ${trigger}`]
    : [`CREATE ${segment} ON ${quoteSqlName(entity)} ${trigger}\nWITH ${option}`];
  if (comment !== (saved?.comment ?? "")) statements.push(`COMMENT ON ${segment} IS ${quoteLiteral(comment || null)}`);
  const options = Object.entries(t.refreshes) as [Refresh | "unchanged", string][];
  if (saved && initial === "unchanged") options.push(["unchanged", saved.trigger]);
  const finish = (): void => {
    showToast(t.saved(displayName(target)));
    navigate(buildObjectHref("segment", target));
  };
  return (
    <StatementDialog title={t.saveSegment} submitLabel={common.save} onClose={onClose} onDone={finish}
      statement={target.name ? writeInZone(timeZone, statements.filter(Boolean).join(";\n")) : null}>
      {!saved && <NameField value={name} onChange={setName} />}
      <TextField label={t.description} value={comment} onChange={setComment} />
      <SelectField label={t.refresh} options={options} value={refresh} onChange={setRefresh} />
      {saved && preview && <Movement preview={preview} />}
      {saved && <Readers segment={saved} note={t.readersNote} />}
    </StatementDialog>
  );
}

interface EditorProps {
  entity: string;
  fields: Fields;
  saved?: Segment;
  entityChoice: JSX.Element;
}

function Editor({ entity, fields, saved, entityChoice }: EditorProps): JSX.Element {
  const [draft, setDraft] = useState(() => parseDraft(route.value.query.get("rule") ?? "") ?? parseDraft(saved?.rule ?? "") ?? createGroup("all"));
  const [isSaving, setSaving] = useState(false);
  const [written, timeZone] = [writeDraft(draft), saved?.timeZone ?? getTimeZone()];
  const preview = usePreview(entity, written, timeZone, saved);
  const text = JSON.stringify(written.rule);
  // The address holds the draft, so that a reload or a link restores it.
  useEffect(() => {
    const path = location.pathname;
    const store = (): void => {
      if (location.pathname === path) navigate(changeHref({ rule: draft.items.length > 0 && canLinkRule(text) ? text : null }), { replace: true });
    };
    const timer = setTimeout(store, 300);
    return () => clearTimeout(timer);
  }, [text]);
  const failedId = preview.error && findFailedCondition(preview.error.message, written.paths);
  const isLocated = failedId !== undefined && failedId !== draft.id;
  const editing = {
    fields: { ...fields, segments: fields.segments.filter(({ segment }) => !saved || !isSameName(segment, quoteName(saved))) },
    paths: written.paths, counts: preview.data?.counts ?? new Map<number, number>(), isStale: preview.isLoading,
    failure: isLocated ? { id: failedId, error: preview.error! } : undefined,
  };
  return (
    <PageLayout title={saved ? t.editTitle(displayName(saved)) : t.newSegment} parent="segments" actions={
      <>
        <Button href={saved ? buildObjectHref("segment", saved) : buildPageHref("segments")}>{common.cancel}</Button>
        <Button variant="primary" disabled={!written.isComplete || failedId !== undefined} onClick={() => setSaving(true)}>{t.saveSegment}</Button>
      </>
    }>
      {saved?.isCurrent === false && <Notice tone="warning">{t.replacesQuery}</Notice>}
      <div class="segments-builder">
        <div class="stack">
          <Card title={t.conditions} actions={entityChoice}>
            <RuleEditor editing={editing} value={draft} onChange={setDraft} />
            <p class="field-hint">{t.zoneHint(timeZone)} {fields.related.length === 0 && t.noRelatedHint}</p>
          </Card>
          <SampleTable fields={fields} state={preview} showsError={!isLocated} />
        </div>
        <div class="segments-side">
          <PreviewCount state={preview} isComplete={written.isComplete} />
          {saved && <div class="optional"><Readers segment={saved} note={t.readersNote} /></div>}
        </div>
      </div>
      {isSaving && (
        <SaveDialog entity={entity} rule={written.rule} timeZone={timeZone} saved={saved} preview={preview.isLoading ? undefined : preview.data}
          onClose={() => setSaving(false)} />
      )}
    </PageLayout>
  );
}

/** The last data of a hook. A failed reload must not unmount the editor, which holds the draft. */
function useLastData<T>(data: T | undefined): T | undefined {
  const [last] = useState<{ data?: T }>({});
  return (last.data = data ?? last.data);
}

function LoadedEditor(props: Omit<EditorProps, "fields">): JSX.Element {
  const state = useFields(props.entity);
  const fields = useLastData(state.data);
  if (fields) return <Editor {...props} fields={fields} />;
  return <PageLayout title={t.conditions} parent="segments" actions={props.entityChoice}><Loaded state={state}>{() => null}</Loaded></PageLayout>;
}

export function NewSegment(): JSX.Element {
  const state = useQuery<Entity>(ENTITIES);
  const entities = useLastData(state.data)?.rows;
  const [chosen] = useQueryParam("entity");
  const [isCreating, setCreating] = useState(false);
  const entity = chosen ? (entities?.find(({ sqlName }) => isSameName(sqlName, chosen))?.sqlName ?? chosen) : entities?.[0]?.sqlName;
  if (!entities || !entity) {
    return (
      <PageLayout title={t.newSegment} parent="segments">
        <Loaded state={state}>
          {() => (
            <Card>
              <EmptyState icon="segments" title={t.needsEntity} text={t.entityText}>
                <Button variant="primary" icon="plus" onClick={() => setCreating(true)}>{t.newEntity}</Button>
              </EmptyState>
            </Card>
          )}
        </Loaded>
        {isCreating && <EntityDialog onClose={() => setCreating(false)} />}
      </PageLayout>
    );
  }
  const choice = (
    <label class="row">
      <span class="muted">{t.selectFrom}</span>
      <Choice label={t.selectFrom} value={entity} options={entities.map((other) => [other.sqlName, displayName(other)])}
        onChange={(next) => navigate(changeHref({ entity: next, rule: null }))} />
    </label>
  );
  return <LoadedEditor key={entity} entity={entity} entityChoice={choice} />;
}

export function EditSegment({ name }: { name: QualifiedName }): JSX.Element {
  const state = useSegment(name);
  const saved = useLastData(state.data)?.rows[0];
  if (saved?.entity && saved.rule) {
    const choice = <span class="muted">{t.selectFrom} {showSqlName(saved.entity)}</span>;
    return <LoadedEditor key={saved.id} entity={saved.entity} saved={saved} entityChoice={choice} />;
  }
  return (
    <PageLayout title={t.editTitle(displayName(name))} parent="segments">
      <Loaded state={state}>{() => <EmptyState icon="search" title={saved ? t.definedInSql : common.objectNotFound(displayName(name))} />}</Loaded>
    </PageLayout>
  );
}
