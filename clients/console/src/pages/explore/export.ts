// Downloads all rows of an answer.

import { saveFile } from "../../api/http.ts";
import { quoteLiteral, quoteName } from "../../api/quote.ts";
import { downloadResult } from "../../api/sql.ts";
import { rehearse } from "../../automation/rehearse.ts";
import { proposeName } from "../../ui/index.ts";
import { t } from "./messages.ts";
import type { Plan } from "./plan.ts";
import { listOrder, writeAnswer, writeSorted } from "./queries.ts";

export function downloadCsv(plan: Plan): Promise<void> {
  return downloadResult([writeSorted(writeAnswer(plan), listOrder(plan))], "csv", plan.source.name);
}

/** Over HTTP only a report gives a workbook, so one is created and rolled back. */
export async function downloadWorkbook(plan: Plan): Promise<void> {
  const [report, sheet] = [quoteName(proposeName(`export_${Math.random().toString(36).slice(2)}`)), quoteLiteral(t.answer)];
  const { rows: [{ content }] } = await rehearse<{ content: string }>(
    `CREATE REPORT ${report} AS TABLE ${sheet} (${writeSorted(writeAnswer(plan), listOrder(plan))})`,
    `SELECT encode(content, 'base64') AS content FROM report(${quoteLiteral(report)}, format => 'xlsx', block => ${sheet})`,
    new AbortController().signal,
  );
  saveFile(new Blob([Uint8Array.from(atob(content), (character) => character.charCodeAt(0))]), `${plan.source.name}.xlsx`);
}
