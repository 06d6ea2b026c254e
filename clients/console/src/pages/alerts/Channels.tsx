import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral } from "../../api/quote.ts";
import { type Channel, ChannelDialog } from "../../automation/ChannelDialog.tsx";
import { writeName } from "../../automation/definition.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable, LastError, ObjectName, POLL, ServerMessage, Status, canCreate, describeStatus } from "../../automation/parts.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { Button, Card, EmptyState, Facts, Loaded, RelativeTime, StatementDialog, TextField, showToast } from "../../ui/index.ts";
import { Notifications } from "./History.tsx";
import { t } from "./messages.ts";

interface ListedChannel extends Channel {
  queued: string;
  last_ok_at: string | null;
  last_error: string | null;
}

const CHANNELS = "SELECT schema_name AS schema, name, type, options, queued, last_ok_at, last_error FROM sys.channels";

function TestDialog({ channel, onClose }: { channel: QualifiedName; onClose: () => void }): JSX.Element {
  const [message, setMessage] = useState(t.testMessage);
  return (
    <StatementDialog title={words.confirm(t.sendTest, displayName(channel))} submitLabel={t.sendTest} onClose={onClose} onDone={() => showToast(t.testQueued)}
      statement={`EXECUTE CHANNEL ${writeName(channel)} WITH (message = ${quoteLiteral(message)})`}>
      <TextField label={words.message} required value={message} onChange={setMessage} />
    </StatementDialog>
  );
}

function ChannelStatus({ channel }: { channel?: ListedChannel }): JSX.Element {
  return <Status value={channel?.last_error ? "failing" : channel?.last_ok_at ? "ok" : null} />;
}

export function Channels(): JSX.Element {
  const state = useQuery<ListedChannel>(`${CHANNELS} ORDER BY 1, 2`, [], POLL);
  const dialogs = useDialogs();
  const create = canCreate() && <Button icon="plus" onClick={() => dialogs.open((close) => <ChannelDialog onClose={close} />)}>{words.newChannel}</Button>;
  return (
    <>
      <FilteredTable label={t.channels} state={state} actions={create} searchIn={(row) => [displayName(row), row.type]}
        empty={<EmptyState icon="mail" title={t.noChannels} text={t.noChannelsText} statement="CREATE CHANNEL ops TYPE log;">{create}</EmptyState>} columns={[
          { title: common.name, render: (row) => <ObjectName kind="channel" object={row} note={translateValue(words.channelTypes, row.type)} /> },
          { title: common.status, render: (row) => <><ChannelStatus channel={row} /><span class="optional"><ServerMessage text={row.last_error} /></span></> },
          { title: t.lastDelivery, isOptional: true, render: (row) => <RelativeTime time={row.last_ok_at} /> },
          { title: describeStatus("queued"), isNumeric: true, isOptional: true, render: (row) => formatNumber(row.queued) },
          { title: "", render: (row) => <Button isSmall onClick={() => dialogs.open((close) => <TestDialog channel={row} onClose={close} />)}>{t.sendTest}</Button> },
        ]} />
      {state.data?.rows.length ? <Notifications /> : null}
      {dialogs.element}
    </>
  );
}

export function ChannelPage({ name }: { name: QualifiedName }): JSX.Element {
  const state = useQuery<ListedChannel>(`${CHANNELS} WHERE schema_name = $1 AND name = $2`, [name.schema, name.name], POLL);
  const dialogs = useDialogs();
  const channel = state.data?.rows[0];
  return (
    <>
      <ObjectPage page="alerts" kind="channel" name={name} badges={<ChannelStatus channel={channel} />}
        actions={channel && (
          <>
            <Button icon="mail" onClick={() => dialogs.open((close) => <TestDialog channel={name} onClose={close} />)}>{t.sendTest}</Button>
            <Button icon="edit" onClick={() => dialogs.open((close) => <ChannelDialog channel={channel} onClose={close} />)}>{common.edit}</Button>
          </>
        )}
        overview={() => (
          <Loaded state={state}>
            {() => channel && (
              <>
                <LastError text={channel.last_error} />
                <Card>
                  <Facts items={[
                    [common.type, translateValue(words.channelTypes, channel.type)],
                    [t.lastDelivery, <RelativeTime time={channel.last_ok_at} />],
                    ...Object.entries(channel.options).map(([key, value]): [string, string] => [translateValue(words.channelOptions, key), value]),
                  ]} />
                </Card>
                <Notifications channel={name.name} />
              </>
            )}
          </Loaded>
        )} />
      {dialogs.element}
    </>
  );
}
