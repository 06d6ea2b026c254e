// The comment in which a chart carries a question of Explore. Its checksum tells whether the SQL was edited since.

import { QUESTION_COMMENT } from "./chart.tsx";

/** FNV-1a. */
function computeChecksum(text: string): string {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(36);
}

/** Closes `call`, a call of chart() without its last parenthesis. */
export function appendNote(call: string, note: string): string {
  return `${call}\n  ${QUESTION_COMMENT}${computeChecksum(call + note)} ${note} */)`;
}

export function appendQuestion(call: string, source: string, question: object): string {
  // Without asterisks, no name or value can open or close a comment.
  return appendNote(call, JSON.stringify([source, question]).replaceAll("*", "\\u002a"));
}
