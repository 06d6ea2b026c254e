import { getLanguage } from "../preferences.ts";
import { en } from "./en.ts";
import { zh } from "./zh.ts";

/** Returns an object whose members are those of the current language. Read them while rendering, not at import. */
export function defineMessages<M extends object>(english: M, chinese: NoInfer<M>): M {
  return new Proxy(english, { get: (_, key) => (getLanguage() === "zh" ? chinese : english)[key as keyof M] });
}

/** The words that all pages share. */
export const common = defineMessages(en, zh);

/** The translation of a value from the server, or the value itself if it has none. */
export function translateValue(translations: Record<string, string>, value: string): string {
  return Object.hasOwn(translations, value) ? translations[value] : value;
}
