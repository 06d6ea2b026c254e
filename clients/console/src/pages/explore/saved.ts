// A saved chart carries its question in a comment of its query, so that dumps and versions keep both together.
// The comment has a checksum of the query, which tells whether the SQL was edited since.

import { type QualifiedName, formatName, parseName } from "../../api/quote.ts";
import { PrintedDefinition } from "../../automation/definition.ts";
import { appendNote, appendQuestion } from "../../automation/question.ts";
import { writeChartArguments } from "./drawing.ts";
import type { Plan } from "./plan.ts";
import { type Question, formatQuestion, parseQuestion } from "./question.ts";

export function writeChartQuery(plan: Plan): string {
  return appendQuestion(`SELECT * FROM chart(${writeChartArguments(plan)}`, formatName(plan.source), JSON.parse(formatQuestion(plan.question)));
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
