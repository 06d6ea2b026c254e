// Edits and previews a text tile. The server renders saved Markdown; this preview knows only its common forms.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { common } from "../../i18n/index.ts";
import { Button, Dialog, Field, Form } from "../../ui/index.ts";
import { t } from "./messages.ts";

const TEXT_LENGTH_MAX = 10_000;
const SPAN = /(\*\*.+?\*\*|\*[^*\s][^*]*\*|`[^`]+`|\[[^\]]+\]\([^)]+\))/;
const BLOCK = /^#{1,6} .*|(?:^(?:[-*+]|\d+\.) .*\n?)+|(?:^(?!#{1,6} |[-*+] |\d+\. ).+\n?)+/gm;

function renderSpans(text: string): ComponentChildren {
  return text.split(SPAN).map((part, n) => {
    if (n % 2 === 0) return part;
    if (part.startsWith("**")) return <strong>{renderSpans(part.slice(2, -2))}</strong>;
    if (part.startsWith("[")) return <u>{part.slice(1, part.indexOf("]"))}</u>;
    return part.startsWith("*") ? <em>{part.slice(1, -1)}</em> : <code>{part.slice(1, -1)}</code>;
  });
}

function renderBlock(block: string): JSX.Element {
  const [, mark] = /^(#{1,6}|[-*+]|\d+\.) /.exec(block) ?? [];
  if (!mark) return <p>{renderSpans(block)}</p>;
  const lines = block.trim().split("\n").map((line) => renderSpans(line.replace(/^\S+/, "")));
  if (mark.startsWith("#")) return mark.length > 2 ? <h3>{lines}</h3> : <h2>{lines}</h2>;
  const items = lines.map((line) => <li>{line}</li>);
  return mark.length > 1 ? <ol>{items}</ol> : <ul>{items}</ul>;
}

export function TextPreview({ text }: { text: string }): JSX.Element {
  return <div class="board"><div class="board-text">{text.match(BLOCK)?.map(renderBlock)}</div></div>;
}

export function TextDialog({ initial, onDone, onClose }: { initial: string; onDone: (text: string) => void; onClose: () => void }): JSX.Element {
  const [text, setText] = useState(initial);
  return (
    <Dialog title={t.text} onClose={onClose}>
      <Form onSubmit={() => onDone(text)}>
        <Field label={t.text} hint={t.textHint} isLabelHidden>
          {(control) => <textarea {...control} rows={8} maxLength={TEXT_LENGTH_MAX} value={text} onInput={(event) => setText(event.currentTarget.value)} />}
        </Field>
        <div class="form-actions">
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button type="submit" variant="primary" disabled={!text.trim()}>{common.done}</Button>
        </div>
      </Form>
    </Dialog>
  );
}
