// Language, theme and time zone. Each follows the browser until the user chooses one.

import { Store, loadStored, saveStored } from "./store.ts";

export type Language = "en" | "zh";
export type Theme = "light" | "dark";

interface Choices {
  language?: Language;
  theme?: Theme;
  timeZone?: string;
}

const prefersDark = matchMedia("(prefers-color-scheme: dark)");

export const preferences = new Store<Choices>(loadStored("preferences", {}));

export function choose(choices: Choices): void {
  preferences.set({ ...preferences.value, ...choices });
  saveStored("preferences", preferences.value);
}

export function getLanguage(): Language {
  const known = navigator.languages.find((tag) => /^(en|zh)\b/.test(tag));
  return preferences.value.language ?? (known?.startsWith("zh") ? "zh" : "en");
}

export function getTheme(): Theme {
  return preferences.value.theme ?? (prefersDark.matches ? "dark" : "light");
}

const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

export function getTimeZone(): string {
  return preferences.value.timeZone ?? (!browserZone || browserZone === "Etc/Unknown" ? "UTC" : browserZone);
}

function applyToDocument(): void {
  document.documentElement.lang = getLanguage() === "zh" ? "zh-CN" : "en";
  document.documentElement.dataset.theme = getTheme();
}

preferences.subscribe(applyToDocument);
prefersDark.addEventListener("change", () => choose({}));
applyToDocument();
