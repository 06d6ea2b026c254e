import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { formatTime } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { getTimeZone } from "../../preferences.ts";
import { Badge, Button, SelectField, StatementDialog, TextField } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { ListCard, SecretDialog } from "./parts.tsx";

interface Key {
  name: string;
  key_id: string;
  scope: string;
  valid_until: string | null;
  active: boolean;
}

const KEYS = "SELECT name, key_id, scope, valid_until, active FROM sys.api_keys WHERE role = current_user ORDER BY name";
const PROPOSED_LIFETIME_MS = 90 * 86_400_000;

function KeyDialog({ onClose, onCreated }: { onClose: () => void; onCreated: (key: string) => void }): JSX.Element {
  const { draft, bind } = useDraft({ name: "", scope: "read", until: new Date(Date.now() + PROPOSED_LIFETIME_MS).toISOString().slice(0, 10) });
  const name = draft.name.trim();
  const expiry = draft.until && ` VALID UNTIL ${quoteLiteral(`${draft.until} 23:59:59 ${getTimeZone()}`)}`;
  return (
    <StatementDialog title={t.newKey} submitLabel={common.create} onClose={onClose} onDone={({ rows }) => onCreated(String(rows[0].key))}
      statement={name ? `CREATE API KEY ${quoteIdentifier(name)}${expiry} WITH (scope = ${quoteLiteral(draft.scope)})` : null}>
      <TextField label={common.name} required {...bind("name")} />
      <SelectField label={t.scope} options={Object.entries(t.scopes)} {...bind("scope")} />
      <TextField label={t.expires} type="date" hint={t.expiryHint} {...bind("until")} />
    </StatementDialog>
  );
}

export function Keys(): JSX.Element {
  const state = useQuery<Key>(KEYS);
  const dialogs = useDialogs();
  const showKey = (key: string): void => dialogs.open((close) => <SecretDialog title={t.key} text={key} onClose={close} />);
  const create = (): void => dialogs.open((close) => <KeyDialog onClose={close} onCreated={showKey} />);
  return (
    <>
      <ListCard title={t.keys} state={state} actions={<Button icon="plus" onClick={create}>{t.newKey}</Button>}
        describeRemoval={({ name }) => ({ action: common.revoke, subject: name, statement: `DROP API KEY ${quoteIdentifier(name)}` })} columns={[
          { title: common.name, render: (key) => <span class="auto-name">{key.name}<span class="muted">{key.key_id}</span></span> },
          { title: t.scope, render: (key) => (key.active ? translateValue(t.scopes, key.scope) : <Badge tone="danger">{t.inactive}</Badge>) },
          { title: t.expires, isOptional: true, render: (key) => (key.valid_until ? formatTime(key.valid_until) : t.never) },
        ]} />
      {dialogs.element}
    </>
  );
}
