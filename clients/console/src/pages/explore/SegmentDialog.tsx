// Counts the people behind a mark, and makes a segment of them.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useLoad, useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { type QualifiedName, displayName, formatName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { words } from "../../automation/messages.ts";
import { formatNumber } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { cutName } from "../../object/columns.ts";
import { buildObjectHref } from "../../registry.ts";
import { buildHref } from "../../router.ts";
import { Button, CheckboxField, Dialog, ErrorBox, Loaded, NameField, Notice, SelectField, Stat, StatementForm, proposeName } from "../../ui/index.ts";
import { nest } from "./clauses.ts";
import { type Entity, loadEntities } from "./entities.ts";
import { listOptions } from "./form.tsx";
import { guessPerson } from "./guesses.ts";
import type { Audience } from "./journey.ts";
import { t } from "./messages.ts";
import { type Field, type Source, listGroupFields } from "./source.ts";

interface SegmentDialogProps {
  source: Source;
  title: string;
  /** Without it, the dialog asks for the field. */
  person?: Field;
  listAudiences: (person: Field) => Audience[];
  onClose: () => void;
}

/** Only people who are in the entity's table, since only they can be reached. */
function writeMembers({ table, key, keyType }: Entity, person: Field, { sql }: Audience): string {
  const cast = person.type === keyType || (person.kind === "number" && /int|numeric/.test(keyType)) ? "" : "::text";
  return `SELECT ${quoteIdentifier(key)} FROM ${table}\nWHERE ${quoteIdentifier(key)}${cast} IN ${nest(cast ? `SELECT person::text FROM ${nest(sql)} people` : sql)}`;
}

function SegmentForm({ source, title, person: given, listAudiences, entities, onClose, onDone }: SegmentDialogProps & { entities: Entity[]; onDone: (name: QualifiedName) => void }): JSX.Element {
  const fields = given ? [given] : listGroupFields(source);
  const findLink = (entity?: Entity): Field | undefined => fields.find(({ id }) => entity?.links.includes(id));
  const [entity, setEntity] = useState(entities.find(findLink) ?? entities.at(0));
  const [chosen, setChosen] = useState<Field>();
  const [position, setPosition] = useState("0");
  const [typed, setTyped] = useState<QualifiedName>();
  const [refreshes, setRefreshes] = useState(true);
  const person = given ?? chosen ?? findLink(entity) ?? guessPerson(source)!;
  const audiences = listAudiences(person);
  const audience = audiences.at(Number(position));
  const members = audience && entity && writeMembers(entity, person, audience);
  const size = useQuery<{ people: string; members?: string }>(
    audience ? `SELECT count(DISTINCT person) AS people${members ? `, (SELECT count(*) FROM (${members}) members) AS members` : ""} FROM (${audience.sql}) people` : null,
  );
  if (!audience) return <Notice>{t.severalEvents}</Notice>;
  const counts = size.isLoading ? undefined : size.data?.rows[0];
  const strangers = Number(counts?.people) - Number(counts?.members);
  const summary = (
    <>
      {audience.label && <SelectField label={t.who} value={position} options={audiences.map(({ label }, n) => [String(n), label] as const)} onChange={setPosition} />}
      <div class="explore-pair" aria-busy={size.isLoading}>
        <Stat label={t.people} value={formatNumber(counts?.people)} />
        {members && <Stat label={t.members} value={formatNumber(counts?.members)} note={strangers > 0 && t.strangers(formatNumber(strangers))} />}
      </div>
      <ErrorBox error={size.error} onRetry={size.reload} />
    </>
  );
  if (!entity) {
    const advice = <><Notice>{t.noEntity}</Notice><div class="row"><Button icon="segments" href={buildHref(["segments"], { tab: "entities" })}>{t.openEntities}</Button></div></>;
    return <>{summary}{getCaller().writableSchemas.length > 0 && advice}</>;
  }
  const name = typed ?? proposeName(cutName([title, audience.label].filter(Boolean).join(" · "), 63));
  const statement = `CREATE SEGMENT ${quoteName(name)} ON ${quoteName(entity)}${refreshes ? " REFRESH EVERY '1 hour'" : ""}\nAS ${members}`;
  return (
    <StatementForm statement={name.name.trim() ? statement : null} submitLabel={t.createSegment} onCancel={onClose} onDone={() => onDone(name)}>
      {summary}
      <div class="field-row">
        <SelectField label={common.kinds.entity} value={formatName(entity)} options={entities.map((each) => [formatName(each), displayName(each)] as const)}
          onChange={(id) => { setEntity(entities.find((each) => formatName(each) === id)); setChosen(undefined); }} />
        {!given && <SelectField label={t.keyField} value={person.id} options={listOptions(fields)} onChange={(id) => setChosen(fields.find((field) => field.id === id))} />}
      </div>
      {!entity.links.includes(person.id) && <Notice tone="warning">{t.notLinked}</Notice>}
      <NameField value={name} onChange={setTyped} />
      <CheckboxField label={t.refreshHourly} value={refreshes} onChange={setRefreshes} />
    </StatementForm>
  );
}

export function SegmentDialog(props: SegmentDialogProps): JSX.Element {
  const [created, setCreated] = useState<QualifiedName>();
  const state = useLoad(async (signal) => (getCaller().writableSchemas.length > 0 ? loadEntities(props.source, signal) : []), [], { ignoresWrites: true });
  return (
    <Dialog title={props.title} onClose={props.onClose}>
      {created ? (
        <>
          <div role="status"><Notice tone="success">{words.created(displayName(created))}</Notice></div>
          <div class="form-actions">
            <Button href={buildObjectHref("segment", created)}>{t.openSegment}</Button>
            <Button variant="primary" icon="campaigns" href={buildHref(["campaigns", "new"], { segment: formatName(created) })}>{t.startCampaign}</Button>
          </div>
        </>
      ) : <Loaded state={state}>{(entities) => <SegmentForm {...props} entities={entities} onDone={setCreated} />}</Loaded>}
    </Dialog>
  );
}
