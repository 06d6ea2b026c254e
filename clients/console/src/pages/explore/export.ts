// Downloads all rows of an answer.

import { downloadResult } from "../../api/sql.ts";
import type { Plan } from "./plan.ts";
import { listOrder, writeAnswer, writeSorted } from "./queries.ts";

export function downloadAnswer(plan: Plan, format: "csv" | "xlsx"): Promise<void> {
  return downloadResult([writeSorted(writeAnswer(plan), listOrder(plan))], format, plan.source.name);
}
