// Forms that show the statement they will run.

import type { ComponentChildren, JSX } from "preact";
import { useAction } from "../api/hooks.ts";
import { type Result, execute } from "../api/sql.ts";
import { common } from "../i18n/index.ts";
import { Button } from "./Button.tsx";
import { Dialog } from "./Dialog.tsx";
import { ErrorBox } from "./feedback.tsx";
import { SqlCode } from "./SqlCode.tsx";

export const MODIFIER_KEY = /Mac|iPhone|iPad/.test(navigator.userAgent) ? "⌘" : "Ctrl";

/** Whether the key belongs to an input method. Safari ends the composition first, and reports only the code 229. */
export function isComposing(event: KeyboardEvent): boolean {
  return event.isComposing || event.keyCode === 229;
}

/** A form that Enter does not submit while it confirms the text of an input method. */
export function Form({ onSubmit, children }: { onSubmit: () => void; children: ComponentChildren }): JSX.Element {
  return (
    <form class="stack" onSubmit={(event) => { event.preventDefault(); onSubmit(); }}
      onKeyDown={(event) => { if (event.key === "Enter" && isComposing(event)) event.preventDefault(); }}>
      {children}
    </form>
  );
}

export interface StatementFormProps {
  /** Null while the form is incomplete. */
  statement: string | null;
  /** What to show instead, if the statement contains a password or secret. */
  shownStatement?: string;
  submitLabel: string;
  isDanger?: boolean;
  disabled?: boolean;
  /** More buttons, such as one for a dry run. */
  actions?: ComponentChildren;
  onDone?: (result: Result) => void;
  onCancel?: () => void;
  children?: ComponentChildren;
}

export function StatementForm({ statement, shownStatement, submitLabel, isDanger, disabled, actions, onDone, onCancel, children }: StatementFormProps): JSX.Element {
  const action = useAction();
  const submit = (): void => {
    if (statement === null || disabled || action.isBusy) return;
    void action.run(async () => {
      const result = await execute(statement);
      onDone?.(result);
    });
  };
  return (
    <Form onSubmit={submit}>
      {children}
      <div class="field" role="group" aria-label={common.statement}>
        <span class="field-label">{common.statementToRun}</span>
        {statement === null ? <p class="sql-code muted">{common.incomplete}</p> : <SqlCode sql={shownStatement ?? statement} />}
      </div>
      <ErrorBox error={action.error} />
      <div class="form-actions">
        {actions}
        {onCancel && <Button onClick={onCancel}>{common.cancel}</Button>}
        <Button type="submit" variant={isDanger ? "danger" : "primary"} disabled={statement === null || disabled} isBusy={action.isBusy}>
          {submitLabel}
        </Button>
      </div>
    </Form>
  );
}

export interface StatementDialogProps extends Omit<StatementFormProps, "onCancel"> {
  title: string;
  isWide?: boolean;
  onClose: () => void;
}

/** A `StatementForm` in a dialog, which closes after the statement has succeeded. */
export function StatementDialog({ title, isWide, onClose, onDone, ...form }: StatementDialogProps): JSX.Element {
  return (
    <Dialog title={title} isWide={isWide} onClose={onClose}>
      <StatementForm {...form} onCancel={onClose} onDone={(result) => { onClose(); onDone?.(result); }} />
    </Dialog>
  );
}
