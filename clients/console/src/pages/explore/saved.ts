// A saved chart carries its question in a comment of its query, so that dumps and versions keep both together.
// The comment has a checksum of the query, which tells whether the SQL was edited since.

import { type QualifiedName, formatName, parseName } from "../../api/quote.ts";
import { QUESTION_COMMENT } from "../../automation/chart.tsx";
import { PrintedDefinition } from "../../automation/definition.ts";
import { writeChartArguments } from "./drawing.ts";
import type { Plan } from "./plan.ts";
import { type Question, formatQuestion, parseQuestion } from "./question.ts";

/** FNV-1a. */
function computeChecksum(text: string): string {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(36);
}

function appendNote(call: string, note: string): string {
  return `${call}\n  ${QUESTION_COMMENT}${computeChecksum(call + note)} ${note} */)`;
}

export function writeChartQuery(plan: Plan): string {
  // Without asterisks, no name or value can open or close a comment.
  const note = `[${JSON.stringify(formatName(plan.source))},${formatQuestion(plan.question)}]`.replaceAll("*", "\\u002a");
  return appendNote(`SELECT * FROM chart(${writeChartArguments(plan)}`, note);
}

/** Null unless the chart is still exactly what its question gave. */
export function readSavedQuestion(definition: string): { source: QualifiedName; question: Question } | null {
  const { query } = new PrintedDefinition(definition);
  const [, call, note] = /^([^]*)\n {2}\/\* \w+ \w+ (\[[^\n]*\]) \*\/\)$/.exec(query) ?? [];
  if (!note || appendNote(call, note) !== query) return null;
  const [source, fields] = JSON.parse(note);
  const question = parseQuestion(JSON.stringify(fields));
  return question && { source: parseName(source), question };
}
