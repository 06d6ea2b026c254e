import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { common } from "../../i18n/index.ts";
import { Notice, StatementDialog, TextField, showToast } from "../../ui/index.ts";

export interface ConfirmDropProps {
  name: string;
  statement: string;
  warning?: string;
  onClose: () => void;
  onDropped?: () => void;
  children?: ComponentChildren;
}

/** Drops something that is in no schema, once its name is typed. */
export function ConfirmDrop({ name, statement, warning, onClose, onDropped, children }: ConfirmDropProps): JSX.Element {
  const [typed, setTyped] = useState("");
  return (
    <StatementDialog title={common.dropTitle(name)} submitLabel={common.drop} isDanger statement={statement} disabled={typed !== name} onClose={onClose}
      onDone={() => { showToast(common.dropped(name)); onDropped?.(); }}>
      <Notice tone="warning">{warning} {common.dropWarning}</Notice>
      <TextField label={common.typeName(name)} value={typed} onChange={setTyped} />
      {children}
    </StatementDialog>
  );
}
