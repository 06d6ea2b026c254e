import { defineMessages } from "../i18n/index.ts";
import { en } from "./en.ts";
import { zh } from "./zh.ts";

/** The words that the pages of alerts, schedules, models and campaigns share. */
export const words = defineMessages(en, zh);
