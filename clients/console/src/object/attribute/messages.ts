import { defineMessages } from "../../i18n/index.ts";
import { en } from "./en.ts";
import { zh } from "./zh.ts";

export const attributeWords = defineMessages(en, zh);
