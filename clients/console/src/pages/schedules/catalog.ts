import type { QualifiedName } from "../../api/quote.ts";

export interface Schedule extends QualifiedName {
  id: number;
  trigger: string;
  command: string;
  condition: string | null;
  owner: string;
  state: string;
  paused_reason: string | null;
  next_run_at: string | null;
  last_run_at: string | null;
  last_status: string | null;
  failures: number;
  retries: number;
  on_overlap: string;
  comment: string | null;
  last_error: string | null;
}

export const SCHEDULES = `
SELECT schedule_id::int8::float8 AS id, schema_name AS schema, name, trigger, command, condition, owner, state, paused_reason, next_run_at,
       last_run_at, last_status, consecutive_failures::int AS failures, retries::int, on_overlap, comment, last_error
FROM sys.schedules ORDER BY 2, 3`;

export function findStatus({ state, failures }: Schedule): string {
  return state === "active" && failures > 0 ? "failing" : state;
}
