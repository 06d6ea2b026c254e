// How many of each step's recipients have followed its links.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { words } from "../../automation/messages.ts";
import { SLOW_POLL } from "../../automation/parts.tsx";
import { formatNumber, formatPercent } from "../../i18n/format.ts";
import { Card, DataTable, Loaded } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Link {
  step: string;
  /** Null for all links of the step together. */
  url: string | null;
  people: string;
  rate: number | null;
}

/** Links that differ for each person make a row each, so only those with the most people are listed. */
const LINKS = `
SELECT * FROM (
  SELECT step, url, people, people::float8 / sent AS rate
  FROM (SELECT step, url, count(DISTINCT entity_key) AS people FROM sys.campaign_clicks WHERE campaign_id = $1 GROUP BY step, ROLLUP (url)) c
  LEFT JOIN (SELECT step, count(DISTINCT entity_key) AS sent FROM sys.campaign_actions WHERE campaign_id = $1 AND sent_at IS NOT NULL GROUP BY 1) a USING (step)
  ORDER BY url IS NOT NULL, people DESC, url LIMIT 50
) l ORDER BY step, url IS NOT NULL, people DESC, url`;

/** Earlier clicks stay in view after the campaign has stopped counting. */
export function Clicks({ id, isCounting }: { id: number; isCounting: boolean }): JSX.Element | null {
  const state = useQuery<Link>(LINKS, [id], SLOW_POLL);
  if (!isCounting && !state.data?.rows.length) return null;
  return (
    <Card title={t.clicks} isFlush>
      <Loaded state={state}>
        {({ rows }) => (
          <DataTable label={t.clicks} rows={rows} columns={[
            { title: t.link, render: ({ step, url }) => <span class="auto-name">{url ?? <strong>{t.anyLink}</strong>}<span class="muted">{words.confirm(t.step, step)}</span></span> },
            { title: t.people, isNumeric: true, render: (row) => formatNumber(row.people) },
            { title: t.clickRate, isNumeric: true, render: (row) => formatPercent(row.rate) },
          ]} />
        )}
      </Loaded>
    </Card>
  );
}
