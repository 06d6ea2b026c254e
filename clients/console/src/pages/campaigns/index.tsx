import "./campaigns.css";

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { displayName, parseName } from "../../api/quote.ts";
import { writeName } from "../../automation/definition.ts";
import { PauseButton, useDialogs } from "../../automation/dialogs.tsx";
import { DefinitionLoader } from "../../automation/Editor.tsx";
import { FilterField, FilteredTable, ObjectName, POLL, Status, canCreate, listStatuses } from "../../automation/parts.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import type { PageProps } from "../../registry.ts";
import { buildHref, useQueryParam } from "../../router.ts";
import { Badge, Button, EmptyState, PageLayout, Tabs } from "../../ui/index.ts";
import { CampaignForm } from "./CampaignForm.tsx";
import { CAMPAIGNS, type Campaign, CampaignPage, describeEntry, readCampaign } from "./CampaignPage.tsx";
import { Consent } from "./consent/Consent.tsx";
import { t } from "./messages.ts";
import { Templates } from "./Templates.tsx";

const EXAMPLE = `CREATE CAMPAIGN welcome ON SEGMENT new_customers ENTER
DO (STEP hello SEND TEMPLATE greeting VIA mail);`;

function CampaignList(): JSX.Element {
  const dialogs = useDialogs();
  const [status] = useQueryParam("status");
  return (
    <>
      <FilteredTable label={common.pages.campaigns} state={useQuery<Campaign>(`${CAMPAIGNS} ORDER BY 2, 3`, [], POLL)}
        searchIn={(row) => [displayName(row), row.comment]} matches={(row) => !status || row.state === status}
        filters={<FilterField param="status" label={common.status} choices={listStatuses("active", "paused", "pending_confirmation", "failing")} />}
        empty={<EmptyState icon="campaigns" title={t.none} text={t.noneText} statement={canCreate() ? EXAMPLE : undefined} />} columns={[
          { title: common.name, render: (row) => <ObjectName kind="campaign" object={row} note={row.comment ?? describeEntry(readCampaign(row))} /> },
          { title: common.status, render: (row) => (
            <span class="auto-chips"><Status value={row.state} />{row.dead_letters > 0 && <Badge tone="danger">{t.counts.dead} {formatNumber(row.dead_letters)}</Badge>}</span>
          ) },
          { title: t.enrolled, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.enrolled) },
          { title: t.inProgress, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.active) },
          { title: t.sent, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.sent) },
          { title: t.converted, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.converted) },
          { title: "", render: (row) => <div class="row"><PauseButton kind="campaign" name={row} dialogs={dialogs} isPaused={row.state === "paused"} isSmall /></div> },
        ]} />
      {dialogs.element}
    </>
  );
}

export default function Campaigns({ route }: PageProps): JSX.Element {
  const [view, last] = [route.path[0], route.path.at(-1)];
  if (last === undefined) {
    return (
      <PageLayout title={common.pages.campaigns} description={t.description}
        actions={canCreate() && <Button variant="primary" icon="plus" href={buildHref(["campaigns", "new"])}>{t.newCampaign}</Button>}>
        <Tabs tabs={[
          { id: "campaigns", label: common.pages.campaigns, render: () => <CampaignList /> },
          { id: "templates", label: t.templates, render: () => <Templates /> },
          { id: "consent", label: t.consentTab, render: () => <Consent /> },
        ]} />
      </PageLayout>
    );
  }
  const segment = route.query.get("segment");
  if (view === "new") return <CampaignForm segment={segment ? writeName(parseName(segment)) : ""} />;
  const name = parseName(last);
  if (view === "edit") return <DefinitionLoader key={last} kind="campaign" name={name}>{(printed) => <CampaignForm existing={[name, printed]} />}</DefinitionLoader>;
  return <CampaignPage key={last} name={name} />;
}
