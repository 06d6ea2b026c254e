// Who may be written to: the consent of an entity's people to a purpose, and its suppressed addresses.

import type { JSX } from "preact";
import { useQuery } from "../../../api/hooks.ts";
import { displayName } from "../../../api/quote.ts";
import { writeName } from "../../../automation/definition.ts";
import { useDialogs } from "../../../automation/dialogs.tsx";
import { useDraft } from "../../../automation/Editor.tsx";
import { words } from "../../../automation/messages.ts";
import { type Choice, ChoiceField } from "../../../automation/pickers.tsx";
import { formatNumber } from "../../../i18n/format.ts";
import { common } from "../../../i18n/index.ts";
import { buildPageHref } from "../../../registry.ts";
import { useQueryParam } from "../../../router.ts";
import { Button, Card, CheckboxField, EmptyState, Facts, Loaded, Notice, SelectField, Stat, StatementDialog, showToast } from "../../../ui/index.ts";
import { t } from "../messages.ts";
import { Lookup } from "./Lookup.tsx";
import { ENTITIES, type Entity, type Scope, writeCounts, writeSegmentConsent, writeSources } from "./queries.ts";

const DEFAULT_PURPOSE = "marketing";

function listChoices(objects: Pick<Entity, "schema" | "name">[]): Choice[] {
  return objects.map((object) => [writeName(object), displayName(object)]);
}

function SegmentDialog({ scope, proposed, onClose }: { scope: Scope; proposed: string; onClose: () => void }): JSX.Element {
  const segments = scope.entity.segments ?? [];
  const { draft, bind } = useDraft({ segment: proposed, hasAgreed: false });
  const segment = segments.find((each) => writeName(each) === draft.segment);
  return (
    <StatementDialog title={t.giveForSegment} submitLabel={t.give} statement={segment ? writeSegmentConsent(scope, segment) : null} disabled={!draft.hasAgreed}
      onClose={onClose} onDone={({ rows }) => showToast(words.confirm(t.given, formatNumber(String(rows[0].count))))}>
      <ChoiceField label={t.segment} hint={t.withdrawalsStay} required choices={listChoices(segments)} {...bind("segment")} value={segment ? draft.segment : ""} />
      <Notice tone="warning">{t.mustHaveAgreed}</Notice>
      <CheckboxField label={t.haveAgreed} {...bind("hasAgreed")} />
    </StatementDialog>
  );
}

function Suppressions({ scope }: { scope: Scope }): JSX.Element {
  return (
    <Card title={t.suppressions}>
      <Loaded state={useQuery<{ source: string; count: string }>(writeSources(scope))}>
        {({ rows }) => <Facts items={Object.entries(t.sources).map(([source, label]) => [label, formatNumber(rows.find((row) => row.source === source)?.count ?? 0)])} />}
      </Loaded>
    </Card>
  );
}

function Standing({ scope, segment }: { scope: Scope; segment: string }): JSX.Element {
  const dialogs = useDialogs();
  const render = ({ rows: [counts] }: { rows: Record<string, string>[] }): JSX.Element => (
    <>
      <div class="stats">
        <Stat label={t.given} value={formatNumber(counts.given)} />
        <Stat label={t.withdrawn} value={formatNumber(counts.withdrawn)} note={words.confirm(t.sources.unsubscribe, formatNumber(counts.unsubscribed))} />
        <Stat label={t.unasked} value={formatNumber(counts.unasked)} />
      </div>
      <div class="row">
        <Button icon="segments" onClick={() => dialogs.open((close) => <SegmentDialog scope={scope} proposed={segment} onClose={close} />)}>{t.giveForSegment}</Button>
      </div>
      <Lookup scope={scope} dialogs={dialogs} />
      <Suppressions scope={scope} />
    </>
  );
  return <><Loaded state={useQuery<Record<string, string>>(writeCounts(scope))}>{render}</Loaded>{dialogs.element}</>;
}

/** Without `entity` in the address, it shows that of `segment`, which is all that a campaign knows. */
export function Consent(): JSX.Element {
  const [name, setName] = useQueryParam("entity");
  const [purpose, setPurpose] = useQueryParam("purpose", DEFAULT_PURPOSE);
  const [segment] = useQueryParam("segment");
  const ofCampaigns = useQuery<{ purpose: string }>("SELECT purpose FROM sys.campaigns").data?.rows.map((row) => row.purpose) ?? [];
  const render = ({ rows }: { rows: Entity[] }): JSX.Element => {
    const entity = rows.find((row) => (name ? writeName(row) === name : row.segments?.some((each) => writeName(each) === segment))) ?? rows.at(0);
    if (!entity) return <EmptyState icon="segments" title={t.needsSegment}><Button href={buildPageHref("segments")}>{t.openSegments}</Button></EmptyState>;
    const purposes = [...new Set([DEFAULT_PURPOSE, purpose, ...ofCampaigns, ...(entity.purposes ?? [])])].sort();
    return (
      <>
        <div class="field-row">
          <SelectField label={common.kinds.entity} options={listChoices(rows)} value={writeName(entity)} onChange={setName} />
          <SelectField label={t.purpose} options={purposes} value={purpose} onChange={setPurpose} />
        </div>
        <Standing key={`${entity.id} ${purpose}`} scope={{ entity, purpose }} segment={segment} />
      </>
    );
  };
  return <Loaded state={useQuery<Entity>(ENTITIES)}>{render}</Loaded>;
}
