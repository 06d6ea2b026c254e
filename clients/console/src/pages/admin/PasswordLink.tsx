// Invitations and resets. Both end in a link at which a person chooses a password.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { joinStatements, writeClause } from "../../automation/definition.ts";
import { useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { type Choice, ListField } from "../../automation/pickers.tsx";
import { common } from "../../i18n/index.ts";
import { Button, CopyButton, Dialog, StatementForm, type StatementFormProps, TextField } from "../../ui/index.ts";
import { t } from "./messages.ts";

function writeLink(role: string): string {
  return `SELECT sys.password_url(${quoteLiteral(role)}) AS url`;
}

/** The link replaces the form, and with it the button that had the focus. */
function focusButton(frame: HTMLElement | null): void {
  frame?.querySelector("button")?.focus();
}

function LinkDialog({ title, role, onClose, ...form }: Pick<StatementFormProps, "statement" | "children"> & { title: string; role: string; onClose: () => void }): JSX.Element {
  const [link, setLink] = useState("");
  // Without `public_url`, the server returns only a path.
  const show = (url: unknown): void => setLink(new URL(String(url), location.origin).href);
  return (
    <Dialog title={title} onClose={onClose}>
      {link ? (
        <>
          <p>{t.linkText(role)}</p>
          <div class="sql-code" role="group" aria-label={t.link} ref={focusButton}><pre>{link}</pre><CopyButton text={link} /></div>
          <div class="form-actions"><Button variant="primary" onClick={onClose}>{common.done}</Button></div>
        </>
      ) : <StatementForm {...form} submitLabel={t.createLink} onCancel={onClose} onDone={({ rows }) => show(rows[0].url)} />}
    </Dialog>
  );
}

export function InviteDialog({ roles, onClose }: { roles: Choice[]; onClose: () => void }): JSX.Element {
  const { draft, bind } = useDraft({ name: "", parents: [] as string[] });
  const name = draft.name.trim();
  const create = `CREATE ROLE ${quoteIdentifier(name)} LOGIN ${writeClause("IN ROLE", draft.parents.map(quoteIdentifier).join(", "))}`;
  return (
    <LinkDialog title={t.invite} role={name} statement={name ? joinStatements([create, writeLink(name)]) : null} onClose={onClose}>
      <TextField label={common.name} required {...bind("name")} />
      <ListField label={t.memberOf} choices={roles} {...bind("parents")} />
    </LinkDialog>
  );
}

export function ResetDialog({ role, onClose }: { role: string; onClose: () => void }): JSX.Element {
  return <LinkDialog title={words.confirm(t.resetPassword, role)} role={role} statement={writeLink(role)} onClose={onClose}><p>{t.resetText}</p></LinkDialog>;
}
