import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { type Dialogs, useDialogs } from "../../automation/dialogs.tsx";
import { words } from "../../automation/messages.ts";
import { POLL } from "../../automation/parts.tsx";
import { formatDuration, formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { Badge, Button, Card, Facts, Loaded, Menu, type MenuItem, Notice, RelativeTime } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Node {
  node_id: string;
  address: string | null;
  state: string;
  is_self: boolean;
  reachable: boolean;
  version: string | null;
  groups_led: number | null;
  lag: string | null;
  missing_parts: string | null;
  offset_ms: number | null;
  last_contact: string | null;
  problem: string | null;
}

const NODES = "SELECT *, abs(extract(epoch FROM clock_offset)::float8 * 1000) AS offset_ms FROM sys.nodes ORDER BY node_id";

function NodeCard({ node, isAlone, dialogs }: { node: Node; isAlone: boolean; dialogs: Dialogs }): JSX.Element {
  const subject = t.node(node.node_id);
  const offer = (action: string, verb: string, text?: string, isDanger?: boolean): MenuItem => (
    { label: action, isDanger, onSelect: () => dialogs.confirm({ action, subject, text, isDanger, statement: `ALTER CLUSTER ${verb} NODE ${node.node_id}` }) }
  );
  const items = [node.state.startsWith("drain") ? offer(words.resume, "RESUME") : offer(t.drain, "DRAIN", t.drainText), offer(common.remove, "REMOVE", t.removeText, true)];
  return (
    <Card title={subject} actions={
      <>
        {node.is_self && <Badge tone="info">{t.thisNode}</Badge>}
        {node.reachable ? <Badge tone={node.state === "active" ? "success" : "warning"}>{translateValue(t.nodeStates, node.state)}</Badge> : <Badge tone="danger">{t.unreachable}</Badge>}
        {!isAlone && <Menu isSmall variant="quiet" icon="more" label={common.more} items={items} />}
      </>
    }>
      {node.problem && <Notice tone="danger"><p lang="en">{node.problem}</p></Notice>}
      <Facts items={[
        [t.address, node.address], [t.version, node.version], [t.groupsLed, formatNumber(node.groups_led)], [t.lag, formatNumber(node.lag)],
        [t.missingParts, formatNumber(node.missing_parts)], [t.clockOffset, !node.is_self && formatDuration(node.offset_ms)],
        [t.lastContact, !node.is_self && <RelativeTime time={node.last_contact} />],
      ]} />
    </Card>
  );
}

export function Nodes(): JSX.Element {
  const dialogs = useDialogs();
  const rebalance = (): void => dialogs.confirm({ action: t.rebalance, subject: t.nodes, text: t.rebalanceText, statement: "ALTER CLUSTER REBALANCE" });
  return (
    <>
      <Loaded state={useQuery<Node>(NODES, [], POLL)}>
        {({ rows }) => (
          <>
            {rows.length > 1 ? <div class="form-actions"><Button icon="refresh" onClick={rebalance}>{t.rebalance}</Button></div> : <p class="muted">{t.singleNode}</p>}
            <div class="columns">{rows.map((node) => <NodeCard key={node.node_id} node={node} isAlone={rows.length === 1} dialogs={dialogs} />)}</div>
          </>
        )}
      </Loaded>
      {dialogs.element}
    </>
  );
}
