// What the cards of the account share.

import type { ComponentChildren, JSX } from "preact";
import type { Loading } from "../../api/hooks.ts";
import type { Result } from "../../api/sql.ts";
import { type Confirmation, useDialogs } from "../../automation/dialogs.tsx";
import { common } from "../../i18n/index.ts";
import { Button, Card, CopyButton, DataTable, Dialog, Loaded, Notice, type TableColumn } from "../../ui/index.ts";
import { t } from "./messages.ts";

export interface ListCardProps<R> {
  title: string;
  state: Loading<Result<R>>;
  columns: TableColumn<R>[];
  /** How to remove a row, unless it has to stay. */
  describeRemoval: (row: R) => Confirmation | null;
  actions?: ComponentChildren;
}

export function ListCard<R>({ title, state, columns, describeRemoval, actions }: ListCardProps<R>): JSX.Element {
  const dialogs = useDialogs();
  const renderButton = (row: R): ComponentChildren => {
    const removal = describeRemoval(row);
    return removal && <Button isSmall onClick={() => dialogs.confirm({ ...removal, isDanger: true })}>{removal.action}</Button>;
  };
  return (
    <>
      <Card title={title} actions={actions} isFlush>
        <Loaded state={state}>{({ rows }) => <DataTable label={title} rows={rows} columns={[...columns, { title: "", render: renderButton }]} />}</Loaded>
      </Card>
      {dialogs.element}
    </>
  );
}

export function Secret({ label, text }: { label: string; text: string }): JSX.Element {
  return <div class="sql-code" role="group" aria-label={label}><pre>{text}</pre><CopyButton text={text} /></div>;
}

/** Shows what the server returns only once. */
export function SecretDialog({ title, text, note, onClose }: { title: string; text: string; note?: string; onClose: () => void }): JSX.Element {
  return (
    <Dialog title={title} onClose={onClose}>
      <Notice tone="warning">{t.shownOnce}</Notice>
      <Secret label={title} text={text} />
      {note && <p>{note}</p>}
      <div class="form-actions"><Button variant="primary" onClick={onClose}>{common.done}</Button></div>
    </Dialog>
  );
}
