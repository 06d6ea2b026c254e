import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { RESERVED_WORDS } from "../api/quote.ts";
import { type Token, tokenize } from "../api/tokens.ts";
import { common } from "../i18n/index.ts";
import { Button } from "./Button.tsx";

export async function copyText(text: string): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  // The clipboard API needs https.
  const fill = (event: ClipboardEvent): void => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill, { once: true });
  document.execCommand("copy");
}

export function CopyButton({ text }: { text: string }): JSX.Element {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await copyText(text);
    setCopied(true);
    setTimeout(() => setCopied(false), 1500);
  };
  return <Button variant="quiet" isSmall icon={isCopied ? "check" : "copy"} label={isCopied ? common.copied : common.copy} onClick={copy} />;
}

function highlight({ kind, text }: Token): JSX.Element | string {
  if (kind === "word" && (/^[A-Z]{2,}$/.test(text) || RESERVED_WORDS.has(text))) return <span class="sql-keyword">{text}</span>;
  return kind === "string" || kind === "number" || kind === "comment" ? <span class={`sql-${kind}`}>{text}</span> : text;
}

export function SqlCode({ sql }: { sql: string }): JSX.Element {
  return (
    <div class="sql-code">
      <pre><code>{tokenize(sql).map(highlight)}</code></pre>
      <CopyButton text={sql} />
    </div>
  );
}
