// Sends a campaign's mails to one address, and follows their delivery.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, quoteLiteral } from "../../api/quote.ts";
import { type Definition, joinStatements, writeCreate, writeName } from "../../automation/definition.ts";
import { useDraft } from "../../automation/Editor.tsx";
import { ServerMessage, Status } from "../../automation/parts.tsx";
import { common } from "../../i18n/index.ts";
import { loadStored, saveStored } from "../../store.ts";
import { DataTable, Dialog, Loaded, StatementForm, TextField } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Delivery {
  channel: string;
  status: string;
  error: string | null;
}

const ADDRESS_KEY = "testAddress";

/** The statement returns no identifiers, so its messages are known by the time of its transaction. */
const DELIVERIES = "SELECT channel, status, error FROM sys.notifications WHERE event = 'test' AND created_at = $1::timestamptz ORDER BY channel, notification_id";

function Deliveries({ time }: { time: string }): JSX.Element {
  return (
    <Loaded state={useQuery<Delivery>(DELIVERIES, [time], { refreshMs: 1000 })}>
      {({ rows }) => (
        <DataTable label={t.testMail} rows={rows} columns={[
          { title: t.channel, render: (row) => row.channel },
          { title: common.status, render: (row) => <><Status value={row.status} /><ServerMessage text={row.error} /></> },
        ]} />
      )}
    </Loaded>
  );
}

export interface TestMailDialogProps {
  name: QualifiedName;
  /** A campaign that is not saved. It exists under `name` only within the test's transaction. */
  unsaved?: Definition;
  onClose: () => void;
}

export function TestMailDialog({ name, unsaved, onClose }: TestMailDialogProps): JSX.Element {
  const { draft, bind } = useDraft({ address: loadStored(ADDRESS_KEY, ""), key: "" });
  const [sent, setSent] = useState<{ statement: string; time: string }>();
  const campaign = `CAMPAIGN ${writeName(name)}`;
  const test = `EXECUTE ${campaign} WITH (test_to = ${quoteLiteral(draft.address)}${draft.key && `, entity_key = ${quoteLiteral(draft.key)}`})`;
  const statement = joinStatements([...(unsaved ? [writeCreate("campaign", name, unsaved), test, `DROP ${campaign}`] : [test]), "SELECT now()"]);
  return (
    <Dialog title={t.testMail} onClose={onClose}>
      <StatementForm statement={draft.address ? statement : null} submitLabel={t.send}
        onDone={({ rows }) => { saveStored(ADDRESS_KEY, draft.address); setSent({ statement, time: String(rows[0].now) }); }}>
        <p class="muted">{t.testNote}</p>
        <div class="field-row">
          <TextField label={t.recipient} type="email" autocomplete="email" required {...bind("address")} />
          <TextField label={t.testPerson} placeholder={t.firstMember} {...bind("key")} />
        </div>
        <div aria-live="polite">{sent?.statement === statement && <Deliveries key={sent.time} time={sent.time} />}</div>
      </StatementForm>
    </Dialog>
  );
}
