import { acceptCompletion, autocompletion, closeBrackets, closeBracketsKeymap, closeCompletion } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching } from "@codemirror/language";
import { search, searchKeymap } from "@codemirror/search";
import { Compartment, EditorState, type Extension, type Range, StateEffect, StateField } from "@codemirror/state";
import { Decoration, type DecorationSet, EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import type { JSX, RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { tokenize } from "../../api/tokens.ts";
import { getLanguage, getTheme } from "../../preferences.ts";
import type { Catalog } from "./catalog.ts";
import { createLanguage } from "./language.ts";
import { t } from "./messages.ts";
import { type Outcome, getSession } from "./session.ts";
import { findStatementAt, splitStatements } from "./statements.ts";
import { type Draft, updateDraft } from "./storage.ts";
import { widenSelection } from "./syntax.ts";

/** By the id of their tab, so that each keeps its cursor and its undo history. */
export const editorStates = new Map<string, EditorState>();

const configuration = new Compartment();

const markError = StateEffect.define<DecorationSet>();
/** The underline of an error, which moves with the text. */
const errorMark = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update: (marks, { effects, changes }) => effects.find((effect) => effect.is(markError))?.value ?? marks.map(changes),
  provide: (field) => EditorView.decorations.from(field),
});

/** Runs everything, or else the selection or the statement at the cursor. */
export function runText(view: EditorView, id: string, runsAll: boolean): boolean {
  const text = view.state.doc.toString();
  const { from, to } = runsAll ? { from: 0, to: text.length } : view.state.selection.main;
  const statements = from < to ? splitStatements(text.slice(from, to), from) : [findStatementAt(text, from) ?? []].flat();
  closeCompletion(view);
  void getSession(id).run(statements);
  return true;
}

export function insertText(view: EditorView, text: string): void {
  view.dispatch(view.state.replaceSelection(text), { scrollIntoView: true });
  view.focus();
}

function createState({ id, sql }: Draft): EditorState {
  const extensions: Extension = [
    keymap.of([
      { key: "Mod-Enter", run: (view) => runText(view, id, false), shift: (view) => runText(view, id, true) },
      { key: "Tab", run: acceptCompletion },
      { key: "Mod-i", run: widenSelection },
      ...closeBracketsKeymap,
      ...defaultKeymap,
      ...historyKeymap,
      ...searchKeymap,
    ]),
    [lineNumbers(), history(), bracketMatching(), closeBrackets(), autocompletion({ icons: false }), search({ top: true })],
    EditorView.lineWrapping,
    errorMark,
    EditorView.updateListener.of(({ docChanged, state }) => docChanged && updateDraft(id, { sql: state.doc.toString() })),
    configuration.of([]),
  ];
  return EditorState.create({ doc: sql, selection: { anchor: sql.length }, extensions });
}

function locateError(state: EditorState, outcome?: Outcome): Range<Decoration>[] {
  if (!outcome?.error?.position) return [];
  const { statement: { text, start }, error } = outcome;
  if (state.sliceDoc(start, start + text.length) !== text) return [];
  // The server counts code points. An error at the end of the input is shown at the last token.
  const offset = Math.min([...text].slice(0, error.position! - 1).join("").length, text.length - 1);
  const token = tokenize(text).findLast((each) => each.start <= offset)!;
  const title = [error.message, error.hint].filter(Boolean).join("\n");
  return [Decoration.mark({ class: "sql-error", attributes: { title } }).range(start + token.start, start + token.start + token.text.length)];
}

export interface CodeEditorProps {
  draft: Draft;
  catalog?: Catalog;
  /** The last one, whose error is underlined. */
  outcome?: Outcome;
  view: RefObject<EditorView | null>;
}

export function CodeEditor({ draft, catalog, outcome, view }: CodeEditorProps): JSX.Element {
  const parent = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const editor = new EditorView({ parent: parent.current!, state: editorStates.get(draft.id) ?? createState(draft) });
    view.current = editor;
    // On a phone, the keyboard would cover the page.
    if (matchMedia("(pointer: fine)").matches) editor.focus();
    return () => {
      editorStates.set(draft.id, editor.state);
      editor.destroy();
    };
  }, []);
  useLayoutEffect(() => {
    const extensions = [
      createLanguage(catalog),
      placeholder(t.placeholder),
      EditorState.phrases.of(t.phrases),
      EditorView.darkTheme.of(getTheme() === "dark"),
      EditorView.contentAttributes.of({ "aria-label": t.editor, tabindex: "0" }),
    ];
    view.current!.dispatch({ effects: configuration.reconfigure(extensions) });
  }, [catalog, getLanguage(), getTheme()]);
  useEffect(() => {
    const editor = view.current!;
    const marks = locateError(editor.state, outcome);
    editor.dispatch({ effects: [markError.of(Decoration.set(marks)), ...marks.map(({ from }) => EditorView.scrollIntoView(from))] });
  }, [outcome]);
  return <div class="sql-editor" ref={parent} />;
}
