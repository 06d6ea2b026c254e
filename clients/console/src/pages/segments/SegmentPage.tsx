// One segment.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, formatName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { buildHref, navigate } from "../../router.ts";
import {
  Badge, Button, Card, ChartView, Facts, Loaded, type MenuItem, Notice, RelativeTime, SqlCode, Stat, StatementDialog, type Tab, type Tone,
} from "../../ui/index.ts";
import { canLinkRule, findRefresh } from "./Builder.tsx";
import { type Segment, isStatic, showSqlName, useFields, useSegment } from "./catalog.ts";
import { parseDraft } from "./draft.ts";
import { Members, Overrides, Versions } from "./Members.tsx";
import { t } from "./messages.ts";
import { Readers } from "./Preview.tsx";
import { RuleSummary } from "./RuleSummary.tsx";

const TONES: Record<string, Tone> = { ok: "success", failing: "danger", pending_approval: "warning" };

export function Health({ segment }: { segment: Segment }): JSX.Element {
  return <Badge tone={TONES[segment.health]}>{translateValue(t.healths, segment.health)}</Badge>;
}

export function describeRefresh(segment: Segment): string {
  const refresh = findRefresh(segment.trigger);
  return isStatic(segment) ? t.staticList : refresh ? t.refreshes[refresh] : segment.trigger;
}

function Definition({ segment }: { segment: Segment }): JSX.Element {
  const rule = segment.isCurrent ? parseDraft(segment.rule ?? "") : null;
  const fields = useFields(rule && segment.entity);
  return (
    <Card title={t.conditions}>
      {segment.isCurrent === false && <Notice tone="warning"><p>{t.outdated}</p><p lang="en" class="server-text">{segment.ruleError}</p></Notice>}
      {rule ? <RuleSummary fields={fields.data} rule={rule} /> : isStatic(segment) ? <p>{t.staticText}</p> : <SqlCode sql={segment.definition.replace(/^AS /, "")} />}
      <Facts items={[
        [common.kinds.entity, segment.entity && showSqlName(segment.entity)],
        [t.refresh, describeRefresh(segment)],
        [common.timeZone, segment.timeZone],
      ]} />
    </Card>
  );
}

const MOVEMENT = `
SELECT coalesce(sum(entered), 0) AS entered, coalesce(sum(exited), 0) AS exited FROM sys.segment_history
WHERE segment_id = $1 AND version <= $2 AND reason <> 'initial' AND committed_at > now() - interval '7 days'`;

function Overview({ segment }: { segment: Segment }): JSX.Element {
  const moved = useQuery<{ entered: string; exited: string }>(MOVEMENT, [segment.id, segment.version]).data?.rows[0];
  const [x, y] = [common.time, t.members].map(quoteIdentifier);
  // The last point extends the line to the present.
  const sql = `
    SELECT committed_at AS ${x}, members AS ${y} FROM sys.segment_history WHERE segment_id = ${segment.id} AND version <= ${segment.version}
    UNION ALL SELECT now(), ${segment.members} VISUALISE ${x} AS x, ${y} AS y DRAW step SCALE y FROM (0, NULL)`;
  return (
    <>
      {segment.error && <Notice tone={TONES[segment.health]}><p>{t.refreshFailed}</p><p lang="en" class="server-text">{segment.error}</p></Notice>}
      <div class="stats">
        <Stat label={t.members} value={formatNumber(segment.members)} />
        <Stat label={t.enteredInWeek} value={formatNumber(moved?.entered)} />
        <Stat label={t.exitedInWeek} value={formatNumber(moved?.exited)} />
        <Stat label={t.refreshed} value={<RelativeTime time={segment.refreshedAt} />} />
      </div>
      <div class="columns">
        <div class="stack"><Definition segment={segment} /><Readers segment={segment} /></div>
        <Card title={t.sizeOverTime}><ChartView source={{ sql }} height={260} /></Card>
      </div>
    </>
  );
}

export function SegmentPage({ name }: { name: QualifiedName }): JSX.Element {
  const state = useSegment(name, 10_000);
  const segment = state.data?.rows[0];
  const [isRefreshing, setRefreshing] = useState(false);
  const withSegment = (render: (found: Segment) => JSX.Element) => (): JSX.Element => <Loaded state={state}>{() => segment && render(segment)}</Loaded>;
  const tabs: Tab[] = [
    { id: "members", label: t.members, render: withSegment((found) => <Members segment={found} />) },
    { id: "changes", label: t.enteredAndExited, render: withSegment((found) => <Members segment={found} showsChanges />) },
  ];
  if (!segment || !isStatic(segment)) tabs.push({ id: "overrides", label: t.overrides, render: withSegment((found) => <Overrides segment={found} />) });
  const menuItems: MenuItem[] = [];
  if (segment?.rule && canLinkRule(segment.rule)) {
    const href = buildHref(["segments", "new"], { entity: segment.entity, rule: segment.rule });
    menuItems.push({ label: t.duplicate, icon: "copy", onSelect: () => navigate(href) });
  }
  const isHeld = segment?.health === "pending_approval";
  const refreshLabel = isHeld ? t.approve : t.refreshNow;
  const actions = segment?.isOwner && !isStatic(segment) && (
    <>
      <Button icon="refresh" onClick={() => setRefreshing(true)}>{refreshLabel}</Button>
      {segment.rule && <Button variant="primary" icon="edit" href={buildHref(["segments", "edit", formatName(name)])}>{t.editRule}</Button>}
    </>
  );
  return (
    <>
      <ObjectPage page="segments" kind="segment" name={name} tabs={tabs} menuItems={menuItems} actions={actions}
        badges={segment && <Health segment={segment} />} overview={withSegment((found) => <Overview segment={found} />)}
        history={({ id }) => <Versions id={id} />} />
      {isRefreshing && (
        <StatementDialog title={refreshLabel} submitLabel={refreshLabel} onClose={() => setRefreshing(false)}
          statement={`REFRESH SEGMENT ${quoteName(name)}${isHeld ? " APPROVE" : ""}`} />
      )}
    </>
  );
}
