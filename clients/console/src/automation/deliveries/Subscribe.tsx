// The button and dialog by which a person subscribes to a dashboard, report or alert, and leaves again.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction, useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { type QualifiedName, displayName, quoteIdentifier, quoteLiteral, quoteName } from "../../api/quote.ts";
import { execute } from "../../api/sql.ts";
import { defineMessages } from "../../i18n/index.ts";
import { getLanguage, getTimeZone } from "../../preferences.ts";
import { Button, DataTable, Dialog, ErrorBox, Loaded, Notice, SelectField, StatementForm, TextField, proposeName, showToast } from "../../ui/index.ts";
import { ChannelDialog } from "../ChannelDialog.tsx";
import { TriggerField, describeTrigger, readTrigger, writeTrigger } from "../trigger.tsx";
import { en } from "./en.ts";
import { zh } from "./zh.ts";

const t = defineMessages(en, zh);

const ADDRESSED = ["email", "sms", "whatsapp", "wechat", "push", "alibaba_sms", "tencent_sms", "whatsapp_cloud", "wechat_template", "fcm", "apns"];
const FORMATS = [["pdf", "PDF"], ["xlsx", "Excel"], ["csv", "CSV"]] as const;
// Ending a subscription would leave the incident of an alert open at a webhook or at PagerDuty. Without CREATE, a role needs listed domains.
const CHANNELS = `
SELECT schema_name AS schema, name, type FROM sys.channels
WHERE ($1 <> 'alert' OR type NOT IN ('webhook', 'pagerduty')) AND ($2 OR options ? 'delivery_domains') ORDER BY type <> 'email', 1, 2`;
const DELIVERIES = `
SELECT schema_name AS schema, name, channel, address, trigger, owner, last_error AS error FROM sys.deliveries
WHERE target_kind = $1 AND target_schema = $2 AND target = $3 ORDER BY owner, name`;
const DEFAULTS = `
SELECT (SELECT max(address) FROM sys.deliveries WHERE owner = current_user) AS address,
       ARRAY(SELECT rolname::text FROM pg_roles WHERE rolcanlogin OR rolname = current_user ORDER BY 1) AS roles`;

interface Target {
  kind: "dashboard" | "report" | "alert";
  name: QualifiedName;
  /** As the query of an address. */
  filters?: string;
}

type Channel = QualifiedName & { type: string };
type Delivery = QualifiedName & { channel: string; address: string | null; trigger: string; owner: string; error: string | null };

function DeliveryList({ kind, name }: Target): JSX.Element {
  const rows = useQuery<Delivery>(DELIVERIES, [kind, name.schema, name.name]).data?.rows ?? [];
  const action = useAction();
  const run = (verb: string, row: Delivery, toast?: string) => (): void => void action.run(async () => {
    await execute(`${verb} DELIVERY ${quoteName(row)}`);
    if (toast) showToast(toast);
  });
  const renderActions = (row: Delivery): JSX.Element => (
    <div class="row">
      {kind !== "alert" && <Button onClick={run("EXECUTE", row, t.sent)}>{t.sendNow}</Button>}
      <Button onClick={run("DROP", row)}>{t.unsubscribe}</Button>
    </div>
  );
  return (
    <>
      {rows.length > 0 && (
        <DataTable label={t.title} rows={rows} columns={[
          { title: t.address, render: (row) => <div class="wrap">{row.address ?? row.channel}{row.error && <Notice tone="warning">{row.error}</Notice>}</div> },
          { title: t.when, isOptional: true, render: (row) => (kind === "alert" ? t.onAlert : describeTrigger(row.trigger)) },
          { title: t.subscriber, isOptional: true, render: (row) => row.owner },
          { title: "", render: renderActions },
        ]} />
      )}
      <ErrorBox error={action.error} />
    </>
  );
}

function DeliveryForm({ kind, name, filters, channels, onClose }: Target & { channels: Channel[]; onClose: () => void }): JSX.Element {
  const { user, isAdmin, writableSchemas } = getCaller();
  const defaults = useQuery<{ address: string | null; roles: string[] }>(DEFAULTS).data?.rows[0];
  const [suffix] = useState(() => Math.random().toString(36).slice(2, 8));
  const [chosen, setChosen] = useState("");
  const [typed, setTyped] = useState<string>();
  const [role, setRole] = useState(user);
  const [format, setFormat] = useState("pdf");
  const [trigger, setTrigger] = useState(() => readTrigger(`CRON '0 8 * * 1' TIME ZONE ${quoteLiteral(getTimeZone())}`));
  const channel = channels.find((one) => quoteName(one) === chosen) ?? channels[0];
  const [isAddressed, isMail] = [ADDRESSED.includes(channel.type), channel.type === "email"];
  const address = typed ?? ((isMail && role === user && defaults?.address) || "");
  // A role without CREATE may subscribe in any schema that it can use.
  const own = quoteName({ ...(writableSchemas.length > 0 ? proposeName() : name), name: `${[...name.name].slice(0, 16).join("")}_${suffix}` });
  const options = Object.entries({ filters, format: kind === "report" && isMail ? format : "", locale: getLanguage() }).filter(([, value]) => value);
  const when = kind === "alert" ? "MANUAL" : writeTrigger(trigger);
  const statement = [
    `CREATE DELIVERY ${own} OF ${kind.toUpperCase()} ${quoteName(name)}\nVIA ${quoteName(channel)}`,
    isAddressed && ` TO ${quoteLiteral(address.trim())}`,
    kind !== "alert" && `\n${when}`,
    `\nWITH (${options.map(([key, value]) => `${key} = ${quoteLiteral(value!)}`).join(", ")})`,
    role !== user && `;\nALTER DELIVERY ${own} OWNER TO ${quoteIdentifier(role)}`,
  ].filter(Boolean).join("");
  const finish = (): void => {
    showToast(t.subscribed);
    onClose();
  };
  return (
    <StatementForm statement={when && (!isAddressed || address.trim()) ? statement : null} submitLabel={t.subscribe} onCancel={onClose} onDone={finish}>
      <div class="field-row">
        {isAddressed && <TextField label={t.address} type={isMail ? "email" : "text"} autocomplete={isMail ? "email" : "off"} required value={address} onChange={setTyped} />}
        <SelectField label={t.channel} value={quoteName(channel)} onChange={setChosen} options={channels.map((one) => [quoteName(one), displayName(one)] as const)} />
        {kind === "report" && isMail && <SelectField label={t.format} value={format} onChange={setFormat} options={FORMATS} />}
        {isAdmin && <SelectField label={t.subscriber} hint={t.subscriberHint} value={role} onChange={setRole} options={defaults?.roles ?? [user]} />}
      </div>
      {kind !== "alert" && <TriggerField value={trigger} onChange={setTrigger} />}
      {filters && <p class="field-hint">{t.filtered}</p>}
    </StatementForm>
  );
}

function SubscribeDialog({ onClose, ...target }: Target & { onClose: () => void }): JSX.Element {
  const canCreate = getCaller().writableSchemas.length > 0;
  const channels = useQuery<Channel>(CHANNELS, [target.kind, canCreate]);
  const [isCreating, setCreating] = useState(false);
  const missing = canCreate
    ? <div class="row"><Button icon="plus" onClick={() => setCreating(true)}>{t.newChannel}</Button></div>
    : <Notice tone="info">{t.noChannel}</Notice>;
  if (isCreating) return <ChannelDialog onClose={() => setCreating(false)} />;
  return (
    <Dialog title={t.subscribe} isWide onClose={onClose}>
      <DeliveryList {...target} />
      <Loaded state={channels}>{({ rows }) => (rows.length > 0 ? <DeliveryForm {...target} channels={rows} onClose={onClose} /> : missing)}</Loaded>
    </Dialog>
  );
}

export function SubscribeButton(target: Target): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button icon="mail" onClick={() => setOpen(true)}>{t.subscribe}</Button>
      {isOpen && <SubscribeDialog {...target} onClose={() => setOpen(false)} />}
    </>
  );
}
