// Conversions of each arm against those of the holdout.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { Meter, POLL } from "../../automation/parts.tsx";
import { formatNumber, formatPercent } from "../../i18n/format.ts";
import { translateValue } from "../../i18n/index.ts";
import { Card, Loaded, Notice } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Arm {
  arm: string;
  enrolled: number;
  converted: number;
  rate: number | null;
  lift: number | null;
  p_value: number | null;
}

const ARMS = `
SELECT arm, enrolled::float8, converted::float8, conversion_rate::float8 AS rate, lift::float8, p_value::float8
FROM sys.campaign_results WHERE campaign_id = $1 AND enrolled > 0 ORDER BY arm <> 'treatment', arm <> 'holdout', arm`;

const SIGNIFICANCE = 0.05;

function formatPoints(lift: number): string {
  return formatNumber(lift * 100, { maximumFractionDigits: 1, signDisplay: "exceptZero" });
}

function Verdict({ arms }: { arms: Arm[] }): JSX.Element | null {
  const { lift, p_value: p } = arms.find(({ arm }) => arm === "treatment") ?? {};
  if (!arms.some(({ arm }) => arm === "holdout")) return <Notice tone="neutral">{arms.length === 0 ? t.noResults : t.noHoldout}</Notice>;
  if (lift == null || p == null) return null;
  const shown = p < 0.001 ? "< 0.001" : `= ${formatNumber(p, { maximumSignificantDigits: 2 })}`;
  if (p >= SIGNIFICANCE) return <Notice tone="neutral">{t.notSignificant(shown)}</Notice>;
  return <Notice tone={lift > 0 ? "success" : "warning"}>{t.significant(formatPoints(lift), shown)}</Notice>;
}

export function Results({ id }: { id: number }): JSX.Element {
  return (
    <Card title={t.results}>
      <Loaded state={useQuery<Arm>(ARMS, [id], POLL)}>
        {({ rows }) => (
          <>
            {rows.map(({ arm, enrolled, converted, rate, lift }) => (
              <div key={arm} class="campaigns-rate" role="group" aria-label={translateValue(t.arms, arm)}>
                <div class="row spread"><span>{translateValue(t.arms, arm)}</span><strong>{formatPercent(rate)}</strong></div>
                <Meter share={(rate ?? 0) / Math.max(...rows.map((row) => row.rate ?? 0))} tone={arm === "holdout" ? "neutral" : "info"} />
                <div class="row spread field-hint">
                  <span>{formatNumber(converted)} / {formatNumber(enrolled)}</span>
                  {arm !== "holdout" && lift !== null && <span>{t.lift} {t.points(formatPoints(lift))}</span>}
                </div>
              </div>
            ))}
            <Verdict arms={rows} />
          </>
        )}
      </Loaded>
    </Card>
  );
}
