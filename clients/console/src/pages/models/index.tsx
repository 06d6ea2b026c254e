import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { displayName, parseName } from "../../api/quote.ts";
import { DefinitionLoader } from "../../automation/Editor.tsx";
import { FilteredTable, ObjectName, POLL, Status, canCreate } from "../../automation/parts.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import type { PageProps } from "../../registry.ts";
import { buildHref } from "../../router.ts";
import { Button, EmptyState, PageLayout, RelativeTime } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { ModelForm } from "./ModelForm.tsx";
import { MODELS, type Model, ModelPage } from "./ModelPage.tsx";

const EXAMPLE = `CREATE MODEL example TYPE logistic_reg WITH (label = 'churned') AS
SELECT n % 90 AS idle_days, n % 7 AS orders, n % 90 > 40 + 5 * (n % 7) AS churned
FROM generate_series(1, 500) n;`;

function ModelList(): JSX.Element {
  const state = useQuery<Model>(`${MODELS} ORDER BY 1, 2`, [], POLL);
  return (
    <PageLayout title={common.pages.models} description={t.description}
      actions={canCreate() && <Button variant="primary" icon="plus" href={buildHref(["models", "new"])}>{t.newModel}</Button>}>
      <FilteredTable label={common.pages.models} state={state} searchIn={(row) => [displayName(row), row.comment, row.type]}
        empty={<EmptyState icon="models" title={t.none} text={t.noneText} statement={canCreate() ? EXAMPLE : undefined} />} columns={[
          { title: common.name, render: (row) => <ObjectName kind="model" object={row} note={row.comment} /> },
          { title: common.type, render: (row) => translateValue(t.types, row.type) },
          { title: common.status, render: (row) => <Status value={row.health} /> },
          { title: t.trained, isOptional: true, render: (row) => <RelativeTime time={row.trained_at} /> },
          { title: t.version, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.version) },
          { title: t.trainingRows, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.training_rows) },
        ]} />
    </PageLayout>
  );
}

export default function Models({ route }: PageProps): JSX.Element {
  const [view, last] = [route.path[0], route.path.at(-1)];
  if (last === undefined) return <ModelList />;
  if (view === "new") return <ModelForm />;
  const name = parseName(last);
  if (view === "edit") return <DefinitionLoader key={last} kind="model" name={name}>{(printed) => <ModelForm existing={[name, printed]} />}</DefinitionLoader>;
  return <ModelPage key={last} name={name} />;
}
