// The server's settings, and the versions that ALTER SYSTEM has stored.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { splitList, unquote } from "../../automation/definition.ts";
import { type Dialogs, useDialogs } from "../../automation/dialogs.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable } from "../../automation/parts.tsx";
import { formatTime } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { useQueryParam } from "../../router.ts";
import { Badge, Button, CheckboxField, DataTable, Icon, Loaded, Notice, SelectField, StatementDialog, TextField, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";

interface Setting {
  name: string;
  setting: string | null;
  unit: string | null;
  short_desc: string | null;
  source: string;
  context: string;
  vartype: string;
  enumvals: string[] | null;
  boot_val: string | null;
  pending_restart: boolean;
}

const SETTINGS = `
SELECT name, setting, unit, short_desc, source, context, vartype, enumvals, boot_val, pending_restart FROM pg_settings
WHERE context <> 'internal' AND (source = 'alter system' OR coalesce(extra_desc, '') NOT LIKE '%has no effect%')
ORDER BY source <> 'alter system' AND NOT pending_restart, lower(name)`;

const HIDDEN = "********";

function addUnit(value: string | null, unit: string | null): string {
  return (value ?? "") + (Number(value) > 0 && unit && !/^\d/.test(unit) ? unit : "");
}

function SettingDialog({ setting, onDone, onClose }: { setting: Setting; onDone: () => void; onClose: () => void }): JSX.Element {
  const { name, unit, vartype, enumvals } = setting;
  const isSecret = setting.setting === HIDDEN || /authorization|secret_key$|access_key$/.test(name);
  const [value, setValue] = useState(isSecret ? "" : addUnit(setting.setting, unit));
  const [resets, setResets] = useState(false);
  const target = quoteIdentifier(name.toLowerCase());
  // One string would be the name of one schema.
  const literal = name === "search_path" && value ? splitList(value).map((part) => quoteLiteral(unquote(part))).join(", ") : quoteLiteral(value);
  const write = (text: string): string => (resets ? `ALTER SYSTEM RESET ${target}` : `ALTER SYSTEM SET ${target} = ${text}`);
  const choices = enumvals ?? (vartype === "bool" ? ["on", "off"] : null);
  const field = { label: t.value, value, onChange: setValue, disabled: resets, hint: setting.boot_val ? t.defaultValue(addUnit(setting.boot_val, unit)) : undefined };
  return (
    <StatementDialog title={name} submitLabel={common.save} statement={write(literal)} shownStatement={write(isSecret ? `'${HIDDEN}'` : literal)} onDone={onDone} onClose={onClose}>
      {setting.short_desc && <p class="muted" lang="en">{setting.short_desc}</p>}
      {choices ? <SelectField {...field} options={[...new Set([...choices, value])]} /> : <TextField {...field} type={isSecret ? "password" : "text"} />}
      <CheckboxField label={t.resetValue} value={resets} onChange={setResets} />
      {setting.context === "postmaster" && <Notice>{t.afterRestart}</Notice>}
    </StatementDialog>
  );
}

interface Change {
  version: string;
  changed_at: string;
  changed_by: string;
  name: string;
  old_value: string | null;
  new_value: string | null;
}

function Versions({ dialogs, onDone }: { dialogs: Dialogs; onDone: () => void }): JSX.Element {
  const state = useQuery<Change>("SELECT * FROM sys.config_history ORDER BY version DESC, name");
  const restore = (version: string): void => dialogs.open((close) => (
    <StatementDialog title={words.confirm(t.restore, common.version(version))} submitLabel={t.restore} statement={`ALTER SYSTEM RESTORE VERSION ${version}`} onDone={onDone} onClose={close}>
      <p>{t.restoreText}</p>
    </StatementDialog>
  ));
  const show = (value: string | null): JSX.Element => (value === null ? <span class="muted">{t.notStored}</span> : <code class="auto-chip">{value}</code>);
  return (
    <Loaded state={state}>
      {({ rows }) => (
        <DataTable label={t.versions} rows={rows.filter((row, n) => row.version !== rows[n - 1]?.version)} empty={<p class="table-empty">{t.noVersions}</p>} columns={[
          { title: t.version, render: (row) => <span class="auto-name"><strong>{common.version(row.version)}</strong><span class="muted">{row.changed_by} · {formatTime(row.changed_at)}</span></span> },
          { title: t.changes, render: ({ version }) => rows.filter((row) => row.version === version).map((row) => (
            <div class="row"><code class="admin-value">{row.name}</code>{show(row.old_value)}<Icon name="right" />{show(row.new_value)}</div>
          )) },
          { title: "", render: ({ version }) => version === rows[0].version ? <Badge tone="info">{t.current}</Badge> : <Button isSmall onClick={() => restore(version)}>{t.restore}</Button> },
        ]} />
      )}
    </Loaded>
  );
}

export function Settings(): JSX.Element {
  const state = useQuery<Setting>(SETTINGS);
  const dialogs = useDialogs();
  const [changed, setChanged] = useQueryParam("changed");
  const [view, setView] = useQueryParam("view");
  const finish = (): void => showToast(words.saved);
  const edit = (setting: Setting): void => dialogs.open((close) => <SettingDialog setting={setting} onDone={finish} onClose={close} />);
  return (
    <>
      {view ? (
        <>
          <div class="row"><Button icon="left" onClick={() => setView("")}>{t.settings}</Button></div>
          <Versions dialogs={dialogs} onDone={finish} />
        </>
      ) : (
        <FilteredTable label={t.settings} state={state} searchIn={(row) => [row.name, row.short_desc]} matches={(row) => !changed || row.source !== "default" || row.pending_restart}
          filters={<CheckboxField label={t.onlyChanged} value={changed !== ""} onChange={(isOn) => setChanged(isOn ? "1" : "")} />}
          actions={<Button icon="schedules" onClick={() => setView("versions")}>{t.versions}</Button>} columns={[
            { title: common.name, render: (row) => (
              <span class="auto-name">
                <button type="button" class="admin-link" onClick={() => edit(row)}>{row.name}</button>
                <span class="muted optional admin-statement" lang="en">{row.short_desc}</span>
              </span>
            ) },
            { title: t.value, render: (row) => <><code class="admin-value">{addUnit(row.setting, row.unit)}</code> {row.pending_restart && <Badge tone="warning">{t.needsRestart}</Badge>}</> },
            { title: t.source, isOptional: true, render: ({ source }) => <Badge tone={source === "default" ? "neutral" : "info"}>{translateValue(t.sources, source)}</Badge> },
          ]} />
      )}
      {dialogs.element}
    </>
  );
}
