// Conversions of each arm against those of the holdout, and of the variants of a split against each other.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { words } from "../../automation/messages.ts";
import { Meter, POLL } from "../../automation/parts.tsx";
import { formatNumber, formatPercent } from "../../i18n/format.ts";
import { translateValue } from "../../i18n/index.ts";
import { Card, Loaded, Notice } from "../../ui/index.ts";
import { compareVariants } from "./comparison.ts";
import { t } from "./messages.ts";
import { type Step, describeStep, flattenSteps, nameVariant } from "./steps.ts";

interface Arm {
  arm: string;
  enrolled: number;
  converted: number;
  rate: number | null;
  lift: number | null;
  p_value: number | null;
}

interface NamedArm extends Arm {
  label: string;
  note?: string;
}

const ARMS = `
SELECT arm, enrolled::float8, converted::float8, conversion_rate::float8 AS rate, lift::float8, p_value::float8
FROM sys.campaign_results WHERE campaign_id = $1 AND enrolled > 0 ORDER BY arm <> 'treatment', arm <> 'holdout', arm`;

const SIGNIFICANCE = 0.05;

function formatPoints(lift: number): string {
  return formatNumber(lift * 100, { maximumFractionDigits: 1, signDisplay: "exceptZero" });
}

function formatP(p: number): string {
  return p < 0.001 ? "< 0.001" : `= ${formatNumber(p, { maximumSignificantDigits: 2 })}`;
}

function HoldoutVerdict({ arms }: { arms: Arm[] }): JSX.Element | null {
  const { lift, p_value: p } = arms.find(({ arm }) => arm === "treatment") ?? {};
  if (!arms.some(({ arm }) => arm === "holdout")) return <Notice tone="neutral">{arms.length === 0 ? t.noResults : t.noHoldout}</Notice>;
  if (lift == null || p == null) return null;
  if (p >= SIGNIFICANCE) return <Notice tone="neutral">{t.notSignificant(formatP(p))}</Notice>;
  return <Notice tone={lift > 0 ? "success" : "warning"}>{t.significant(formatPoints(lift), formatP(p))}</Notice>;
}

function SplitVerdict({ variants }: { variants: NamedArm[] }): JSX.Element | null {
  const comparison = compareVariants(variants);
  if (!comparison) return null;
  const { best, second, lead, p } = comparison;
  if (p === null) return <Notice tone="neutral">{t.tooFewToCompare}</Notice>;
  if (p >= SIGNIFICANCE) return <Notice tone="neutral">{t.variantsAlike(best.label, second.label, formatP(p))}</Notice>;
  return <Notice tone="success">{t.variantLeads(best.label, second.label, formatNumber(lead * 100, { maximumFractionDigits: 1 }), formatP(p))}</Notice>;
}

function Rates({ arms, largest }: { arms: NamedArm[]; largest: number }): JSX.Element {
  return (
    <>
      {arms.map(({ arm, label, note, enrolled, converted, rate, lift }) => (
        <div key={arm} class="campaigns-rate" role="group" aria-label={label}>
          <div class="row spread"><span>{label} {note && <span class="muted">{note}</span>}</span><strong>{formatPercent(rate)}</strong></div>
          <Meter share={(rate ?? 0) / largest} tone={arm === "holdout" ? "neutral" : "info"} />
          <div class="row spread field-hint">
            <span>{formatNumber(converted)} / {formatNumber(enrolled)}</span>
            {arm !== "holdout" && lift !== null && <span>{t.lift} {t.points(formatPoints(lift))}</span>}
          </div>
        </div>
      ))}
    </>
  );
}

/** The branches of each split, by its step's name. An arm is `step:number`, and its step may belong to an earlier version. */
function groupVariants(arms: Arm[], steps: Step[]): Map<string, NamedArm[]> {
  const splits = new Map<string, NamedArm[]>();
  for (const arm of arms) {
    const [, name, number] = /^(.*):(\d+)$/s.exec(arm.arm) ?? [];
    if (name === undefined) continue;
    const branch = flattenSteps(steps).find((step) => step.name === name && step.kind === "split")?.branches[Number(number) - 1];
    const shown = branch?.steps.find(({ kind }) => kind === "send") ?? branch?.steps[0];
    const note = shown ? describeStep(shown) : branch && t.noSteps;
    splits.set(name, [...(splits.get(name) ?? []), { ...arm, label: t.variant(nameVariant(Number(number) - 1)), note }]);
  }
  return splits;
}

export function Results({ id, steps }: { id: number; steps: Step[] }): JSX.Element {
  const render = ({ rows }: { rows: Arm[] }): JSX.Element => {
    const largest = Math.max(...rows.map(({ rate }) => rate ?? 0));
    const groups = rows.filter(({ arm }) => Object.hasOwn(t.arms, arm)).map((arm) => ({ ...arm, label: translateValue(t.arms, arm.arm) }));
    return (
      <>
        <Rates arms={groups} largest={largest} />
        <HoldoutVerdict arms={groups} />
        {[...groupVariants(rows, steps)].map(([name, variants]) => (
          <section key={name} class="stack" aria-label={words.confirm(t.kinds.split, name)}>
            <h3>{words.confirm(t.kinds.split, name)}</h3>
            <Rates arms={variants} largest={largest} />
            <SplitVerdict variants={variants} />
          </section>
        ))}
      </>
    );
  };
  return <Card title={t.results}><Loaded state={useQuery<Arm>(ARMS, [id], POLL)}>{render}</Loaded></Card>;
}
