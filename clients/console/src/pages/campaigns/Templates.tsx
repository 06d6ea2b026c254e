import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral } from "../../api/quote.ts";
import { writeName } from "../../automation/definition.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { useDraft } from "../../automation/Editor.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable, canCreate } from "../../automation/parts.tsx";
import { common, translateValue } from "../../i18n/index.ts";
import { DropDialog } from "../../object/DropDialog.tsx";
import { Button, EmptyState, NameField, SelectField, StatementDialog, TextAreaField, TextField, proposeName, showToast } from "../../ui/index.ts";
import { CAMPAIGN_TEMPLATES, useEntityColumns } from "./columns.ts";
import { t } from "./messages.ts";

interface Template extends QualifiedName {
  id: number;
  locale: string | null;
  format: string;
  subject: string | null;
  body: string;
  comment: string | null;
}

const TEMPLATES = `
SELECT template_id::int8::float8 AS id, m.schema_name AS schema, m.name, locale, format, subject, body, comment ${CAMPAIGN_TEMPLATES} ORDER BY 2, 3, 4`;

function writeUnsubscribeLink(format: string): string {
  const url = "{{ unsubscribe_url }}";
  return format === "html" ? `<a href="${url}">${t.unsubscribe}</a>` : format === "markdown" ? `[${t.unsubscribe}](${url})` : url;
}

export interface TemplateDialogProps {
  template?: Template;
  /** Offers only the fields of its entity. */
  segment?: string;
  onClose: () => void;
  onSaved?: (name: QualifiedName) => void;
}

export function TemplateDialog({ template, segment = "", onClose, onSaved }: TemplateDialogProps): JSX.Element {
  const columns = useEntityColumns(segment, true);
  const { draft, update, bind } = useDraft({
    name: template ?? proposeName(), locale: template?.locale ?? "", format: template?.format ?? "text", subject: template?.subject ?? "", body: template?.body ?? "",
  });
  const bodyFrame = useRef<HTMLDivElement>(null);
  const insert = (text: string): void => {
    const area = bodyFrame.current!.querySelector("textarea")!;
    area.setRangeText(text, area.selectionStart, area.selectionEnd, "end");
    area.focus();
    update({ body: area.value });
  };
  const fields = columns.map(({ name, label }) => [/^[a-z_]\w*$/i.test(name) ? `{{ entity.${name} }}` : `{{ entity[${JSON.stringify(name)}] }}`, label]);
  const statement = [
    `CREATE ${template ? "OR REPLACE " : ""}TEMPLATE ${writeName(draft.name)} FOR CAMPAIGN`,
    draft.locale && `LOCALE ${quoteLiteral(draft.locale)}`,
    draft.format !== "text" && `FORMAT ${draft.format}`,
    template?.comment && `COMMENT ${quoteLiteral(template.comment)}`,
    draft.subject && `SUBJECT ${quoteLiteral(draft.subject)}`,
    `BODY ${quoteLiteral(draft.body)}`,
  ].filter(Boolean).join("\n  ");
  const finish = (): void => {
    showToast(template ? words.saved : words.created(displayName(draft.name)));
    onSaved?.(draft.name);
  };
  return (
    <StatementDialog title={template ? words.editTitle(displayName(template)) : t.newTemplate} submitLabel={template ? common.save : common.create} isWide
      statement={draft.name.name && draft.body ? statement : null} onClose={onClose} onDone={finish}>
      {!template && <NameField {...bind("name")} />}
      <div class="field-row">
        <SelectField label={t.format} options={Object.entries(t.formats)} {...bind("format")} />
        <TextField label={t.locale} hint={t.localeHint} placeholder={t.anyLocale} suggestions={["en", "zh-CN"]} disabled={template !== undefined} {...bind("locale")} />
      </div>
      <TextField label={t.subject} {...bind("subject")} />
      <div ref={bodyFrame}><TextAreaField label={t.body} required rows={6} {...bind("body")} /></div>
      <div class="row" role="group" aria-label={t.insertField}>
        <span class="field-hint">{t.insertField}</span>
        {[...fields, [writeUnsubscribeLink(draft.format), t.unsubscribeLink]].map(([field, label]) => <Button key={field} isSmall onClick={() => insert(field)}>{label}</Button>)}
      </div>
    </StatementDialog>
  );
}

export function Templates(): JSX.Element {
  const dialogs = useDialogs();
  const edit = (template?: Template): void => dialogs.open((close) => <TemplateDialog template={template} onClose={close} />);
  const create = canCreate() && <Button icon="plus" onClick={() => edit()}>{t.newTemplate}</Button>;
  return (
    <>
      <FilteredTable label={t.templates} state={useQuery<Template>(TEMPLATES)} actions={create} searchIn={(row) => [displayName(row), row.subject, row.body]}
        empty={<EmptyState icon="mail" title={t.noTemplates} text={t.noTemplatesText}>{create}</EmptyState>} columns={[
          { title: common.name, render: (row) => (
            <span class="auto-name"><strong>{displayName(row)}</strong><span class="muted">{[translateValue(t.formats, row.format), row.locale].filter(Boolean).join(" · ")}</span></span>
          ) },
          { title: words.message, render: ({ subject, body }) => <span class="auto-name">{subject}<span class="muted">{body.length > 120 ? `${[...body].slice(0, 120).join("")}…` : body}</span></span> },
          { title: "", render: (row) => (
            <div class="row">
              <Button isSmall variant="quiet" icon="edit" label={words.editTitle(displayName(row))} onClick={() => edit(row)} />
              <Button isSmall variant="quiet" icon="trash" label={words.confirm(common.drop, displayName(row))}
                onClick={() => dialogs.open((close) => <DropDialog object={{ ...row, kind: "template" }} onClose={close} />)} />
            </div>
          ) },
        ]} />
      {dialogs.element}
    </>
  );
}
