import type { JSX } from "preact";
import { useAction, useQuery } from "../api/hooks.ts";
import { getCaller, logOut } from "../api/login.ts";
import { common } from "../i18n/index.ts";
import { type Language, choose, getLanguage, getTimeZone, preferences } from "../preferences.ts";
import { buildPageHref } from "../registry.ts";
import { DEFAULT_TENANT, buildHref } from "../router.ts";
import { Button } from "../ui/Button.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { ErrorBox, Notice } from "../ui/feedback.tsx";
import { SelectField } from "../ui/fields.tsx";

export function PreferencesDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const { tenant, isTrusted } = getCaller();
  // A login belongs to one tenant, so only a trusted client can switch without logging out.
  const tenants = useQuery<{ name: string }>(isTrusted ? "SELECT name FROM sys.tenants ORDER BY name" : null).data?.rows ?? [];
  const action = useAction();
  const { themes } = common;
  return (
    <Dialog title={common.settings} onClose={onClose}>
      <div class="field-row">
        <SelectField<Language> label={common.language} options={[["en", "English"], ["zh", "中文"]]} value={getLanguage()} onChange={(language) => choose({ language })} />
        <SelectField label={common.theme} options={[["system", themes.system], ["light", themes.light], ["dark", themes.dark]]}
          value={preferences.value.theme ?? "system"} onChange={(theme) => choose({ theme: theme === "system" ? undefined : theme })} />
      </div>
      <SelectField label={common.timeZone} options={[...new Set(["UTC", getTimeZone(), ...Intl.supportedValuesOf("timeZone")])]}
        value={getTimeZone()} onChange={(timeZone) => choose({ timeZone })} />
      {tenants.length > 1 && (
        <SelectField label={common.tenant} options={tenants.map(({ name }) => name)} value={tenant}
          onChange={(name) => location.assign(buildHref([], { tenant: name === DEFAULT_TENANT ? null : name }))} />
      )}
      {isTrusted && <Notice>{common.trusted}</Notice>}
      <ErrorBox error={action.error} />
      <div class="form-actions">
        <Button icon="account" href={buildPageHref("account")}>{common.pages.account}</Button>
        {!isTrusted && <Button isBusy={action.isBusy} onClick={() => void action.run(logOut)}>{common.logOut}</Button>}
        <Button variant="primary" onClick={onClose}>{common.done}</Button>
      </div>
    </Dialog>
  );
}
