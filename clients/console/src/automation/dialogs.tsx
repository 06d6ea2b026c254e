// Opening dialogs, and the actions that all objects with a trigger have.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { type QualifiedName, displayName } from "../api/quote.ts";
import { common } from "../i18n/index.ts";
import { Button, StatementDialog, showToast } from "../ui/index.ts";
import { writeName } from "./definition.ts";
import { words } from "./messages.ts";

export interface Confirmation {
  action: string;
  /** What the action applies to. */
  subject: string;
  statement: string;
  text?: string;
  isDanger?: boolean;
  toast?: string;
}

export interface Dialogs {
  /** Render it outside of tables, whose rows are replaced when they reload. */
  element: ComponentChildren;
  open: (render: (close: () => void) => JSX.Element) => void;
  /** Shows a statement, and runs it on confirmation. */
  confirm: (confirmation: Confirmation) => void;
}

export function useDialogs(): Dialogs {
  const [shown, setShown] = useState<{ render: (close: () => void) => JSX.Element }>();
  const open: Dialogs["open"] = (render) => setShown({ render });
  const confirm = ({ action, subject, statement, text, isDanger, toast }: Confirmation): void => open((close) => (
    <StatementDialog title={words.confirm(action, subject)} submitLabel={action} statement={statement} isDanger={isDanger}
      onClose={close} onDone={() => showToast(toast ?? common.done)}>
      {text && <p>{text}</p>}
    </StatementDialog>
  ));
  return { element: shown?.render(() => setShown(undefined)), open, confirm };
}

export interface ControlProps {
  kind: string;
  name: QualifiedName;
  dialogs: Dialogs;
  /** An icon for a row of a table. */
  isSmall?: boolean;
}

function ControlButton({ kind, name, dialogs, isSmall, verb, action, icon, toast }: ControlProps & {
  verb: string; action: string; icon: "play" | "pause" | "refresh"; toast?: string;
}): JSX.Element {
  const subject = displayName(name);
  const ask = (): void => dialogs.confirm({ action, subject, toast, statement: `${verb} ${kind.toUpperCase()} ${writeName(name)}` });
  return isSmall ? <Button isSmall variant="quiet" icon={icon} label={words.confirm(action, subject)} onClick={ask} /> : <Button icon={icon} onClick={ask}>{action}</Button>;
}

export function PauseButton({ isPaused, ...control }: ControlProps & { isPaused: boolean }): JSX.Element {
  return isPaused ? <ControlButton {...control} verb="RESUME" action={words.resume} icon="play" /> : <ControlButton {...control} verb="PAUSE" action={words.pause} icon="pause" />;
}

export function RunButton({ label, ...control }: ControlProps & { label?: string }): JSX.Element {
  return <ControlButton {...control} verb="EXECUTE" action={label ?? words.runNow} icon="refresh" toast={words.started} />;
}
