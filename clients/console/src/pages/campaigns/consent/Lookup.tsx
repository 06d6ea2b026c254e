// Finds a person or an address, and changes its consent or suppression.

import type { JSX } from "preact";
import { useQuery } from "../../../api/hooks.ts";
import type { Dialogs } from "../../../automation/dialogs.tsx";
import { formatTime } from "../../../i18n/format.ts";
import { common, translateValue } from "../../../i18n/index.ts";
import { useQueryParam } from "../../../router.ts";
import { Badge, Button, Card, Loaded, SearchField } from "../../../ui/index.ts";
import { t } from "../messages.ts";
import { type Scope, normalizeAddress, writeConsent, writeSearch, writeStanding, writeSuppression } from "./queries.ts";

interface Person {
  key: string;
  addresses: (string | null)[];
  /** This and the rest are null for somebody who was never asked. */
  granted: boolean | null;
  source: string | null;
  changed_at: string | null;
  changed_by: string | null;
}

interface LookupProps {
  scope: Scope;
  dialogs: Dialogs;
}

/** A mail address or a phone number, which can be suppressed although nobody has it. */
const ADDRESS = /.@.|^\d{6,}$/;

function Address({ scope, dialogs, address, grantedAt }: LookupProps & { address: string; grantedAt?: string | null }): JSX.Element {
  const render = ({ rows }: { rows: { source: string }[] }): JSX.Element => {
    const source = rows.at(0)?.source;
    const action = source ? t.release : t.suppress;
    const change = (): void => dialogs.confirm({ action, subject: address, statement: writeSuppression(scope, address, !source) });
    return (
      <div class="row spread" role="group" aria-label={address}>
        <span class="auto-name">{address}<span class="muted">{source && translateValue(t.sources, source)}</span></span>
        <div class="row">{source && <Badge tone="danger">{t.outcomes.suppressed}</Badge>}<Button isSmall onClick={change}>{action}</Button></div>
      </div>
    );
  };
  return <Loaded state={useQuery<{ source: string }>(writeStanding(scope), [normalizeAddress(address), grantedAt ?? null])}>{render}</Loaded>;
}

function PersonItem({ person: { key, addresses, granted, source, changed_at: time, changed_by: role }, ...props }: LookupProps & { person: Person }): JSX.Element {
  const label = `${t.person} ${key}`;
  const offer = (action: string, isGranted: boolean): JSX.Element => {
    const statement = writeConsent(props.scope, key, isGranted);
    return <Button isSmall onClick={() => props.dialogs.confirm({ action, subject: label, text: isGranted ? t.mustHaveAgreed : undefined, statement })}>{action}</Button>;
  };
  return (
    <div class="campaigns-branch" role="group" aria-label={label}>
      <div class="row spread">
        <span class="auto-name"><strong>{label}</strong>{time && <span class="muted">{formatTime(time)} · {role ?? translateValue(t.sources, source!)}</span>}</span>
        <div class="row">
          <Badge tone={granted ? "success" : time ? "warning" : "neutral"}>{granted ? t.given : time ? t.withdrawn : t.unasked}</Badge>
          {!granted && offer(t.give, true)}
          {granted !== false && offer(t.withdraw, false)}
        </div>
      </div>
      {[...new Set(addresses)].map((address) => address && <Address key={address} {...props} address={address} grantedAt={granted ? time : null} />)}
    </div>
  );
}

export function Lookup(props: LookupProps): JSX.Element {
  const [typed, setTyped] = useQueryParam("q");
  const text = typed.trim();
  const state = useQuery<Person>(text ? writeSearch(props.scope) : null, [text], { debounceMs: 300 });
  const render = ({ rows }: { rows: Person[] }): JSX.Element | JSX.Element[] => (
    rows.length > 0 ? rows.map((person) => <PersonItem key={person.key} {...props} person={person} />) : (
      <><p class="muted">{common.noMatches}</p>{!state.isLoading && ADDRESS.test(normalizeAddress(text)) && <Address key={text} {...props} address={text} />}</>
    )
  );
  return (
    <Card title={t.lookUp}>
      <SearchField label={t.keyOrAddress} value={typed} onChange={setTyped} />
      {text && <Loaded state={state}>{render}</Loaded>}
    </Card>
  );
}
