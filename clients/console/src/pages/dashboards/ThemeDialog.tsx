// The tenant's colours and logo, which its owner sets.

import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { useAction, useQuery } from "../../api/hooks.ts";
import { getTenant } from "../../api/http.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { execute } from "../../api/sql.ts";
import { common } from "../../i18n/index.ts";
import { Button, Dialog, ErrorBox, Form, Notice, SqlCode, showToast } from "../../ui/index.ts";
import { readLogo } from "./logo.ts";
import { t } from "./messages.ts";

/** An empty text is the default. */
type Theme = Record<"palette" | "logo", string>;

const THEME = `
SELECT current_setting('chart.palette') AS palette, current_setting('chart.logo') AS logo
FROM pg_database WHERE datname = current_database() AND pg_has_role(datdba, 'USAGE')`;

const PROPOSED_COLOURS = ["#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#7a5195", "#6b7280"];

function Colours({ palette, onChange }: { palette: string; onChange: (palette: string) => void }): JSX.Element {
  // A colour input takes only six digits.
  const colours = (palette.match(/#\w+/g) ?? []).map((colour) => (colour.length === 4 ? colour.replace(/\w/g, "$&$&") : colour));
  const change = (changed: string[]): void => onChange(changed.length > 0 ? `{${changed.join(",")}}` : "");
  const next = PROPOSED_COLOURS[colours.length];
  return (
    <div class="field" role="group" aria-label={t.colours}>
      <span class="field-label">{t.colours}</span>
      <div class="row dashboards-colours">
        {colours.map((colour, n) => (
          <input type="color" aria-label={t.colour(n + 1)} value={colour} onChange={(event) => change(colours.with(n, event.currentTarget.value))} />
        ))}
        <Button key="add" icon="plus" disabled={!next} onClick={() => change([...colours, next])}>{t.addColour}</Button>
        {palette && <Button icon="close" label={t.removeColour} onClick={() => change(colours.slice(0, -1))} />}
      </div>
    </div>
  );
}

function ThemeDialog({ saved, onClose }: { saved: Theme; onClose: () => void }): JSX.Element {
  const [theme, setTheme] = useState(saved);
  const [isUnreadable, setUnreadable] = useState(false);
  const saving = useAction();
  const input = useRef<HTMLInputElement>(null);
  const change = (changes: Partial<Theme>): void => setTheme((old) => ({ ...old, ...changes }));
  const pick = async (file?: File): Promise<void> => {
    const logo = file && (await readLogo(file).catch(() => ""));
    setUnreadable(logo === "");
    if (logo) change({ logo });
    input.current!.value = "";
  };
  const statements = (["palette", "logo"] as const).filter((name) => theme[name] !== saved[name]).map((name) => (
    `ALTER DATABASE ${quoteIdentifier(getTenant())} ${theme[name] ? `SET chart.${name} = ${quoteLiteral(theme[name])}` : `RESET chart.${name}`}`
  ));
  const save = async (): Promise<void> => {
    // ALTER DATABASE cannot share a transaction.
    for (const statement of statements) await execute(statement);
    showToast(t.themeSaved);
    onClose();
  };
  return (
    <Dialog title={t.theme} onClose={onClose}>
      <Form onSubmit={() => void saving.run(save)}>
        <p class="muted">{t.themeText}</p>
        <Colours palette={theme.palette} onChange={(palette) => change({ palette })} />
        <div class="field" role="group" aria-label={t.logo}>
          <span class="field-label">{t.logo}</span>
          <div class="row">
            {theme.logo && <img class="dashboards-logo" src={theme.logo} alt={t.logo} />}
            <Button icon="upload" onClick={() => input.current!.click()}>{t.chooseLogo}</Button>
            {theme.logo && <Button icon="close" label={t.removeLogo} onClick={() => change({ logo: "" })} />}
            <input ref={input} type="file" accept="image/*" hidden onChange={(event) => void pick(event.currentTarget.files?.[0])} />
          </div>
        </div>
        {isUnreadable && <Notice tone="danger">{t.notAPicture}</Notice>}
        {statements.length > 0 && <SqlCode sql={statements.join(";\n").replace(/(base64,.{12})[^']*/, "$1…")} />}
        <ErrorBox error={saving.error} />
        <div class="form-actions">
          <Button variant="quiet" disabled={!theme.palette && !theme.logo} onClick={() => change({ palette: "", logo: "" })}>{t.resetTheme}</Button>
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button type="submit" variant="primary" disabled={statements.length === 0} isBusy={saving.isBusy}>{common.save}</Button>
        </div>
      </Form>
    </Dialog>
  );
}

/** Only the tenant's owner sees it. */
export function ThemeButton(): JSX.Element | null {
  const saved = useQuery<Theme>(THEME).data?.rows[0];
  const [isOpen, setOpen] = useState(false);
  if (!saved) return null;
  return <><Button icon="settings" onClick={() => setOpen(true)}>{t.theme}</Button>{isOpen && <ThemeDialog saved={saved} onClose={() => setOpen(false)} />}</>;
}
