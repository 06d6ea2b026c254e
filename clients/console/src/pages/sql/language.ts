// SQL for CodeMirror: colours and completion.

import type { CompletionContext } from "@codemirror/autocomplete";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import type { Extension } from "@codemirror/state";
import { tags } from "@lezer/highlight";
import type { Catalog } from "./catalog.ts";
import { complete } from "./completion.ts";
import { SQL } from "./syntax.ts";

const COLOURS = HighlightStyle.define([
  { tag: tags.keyword, class: "sql-keyword" },
  { tag: tags.string, class: "sql-string" },
  { tag: tags.number, class: "sql-number" },
  { tag: tags.comment, class: "sql-comment" },
]);

export function createLanguage(catalog: Catalog = { relations: [], functions: [] }): Extension {
  return [
    SQL,
    SQL.data.of({ autocomplete: (context: CompletionContext) => complete(catalog, context) }),
    syntaxHighlighting(COLOURS),
  ];
}
