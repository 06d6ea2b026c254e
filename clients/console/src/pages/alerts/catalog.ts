// What the catalog reports about alerts.

import type { QualifiedName } from "../../api/quote.ts";

export interface Alert extends QualifiedName {
  trigger: string;
  severity: string | null;
  health: string;
  state: string;
  firing: number;
  last_eval_at: string | null;
  next_eval_at: string | null;
  last_error: string | null;
  paused: boolean;
  comment: string | null;
  definition: string;
}

export const ALERTS = `
SELECT a.schema_name AS schema, a.name, a.trigger, a.severity, a.health, a.state, a.firing::int, a.last_eval_at, a.next_eval_at,
       a.last_error, a.paused, o.comment, o.definition
FROM sys.alerts a JOIN sys.objects o ON o.object_id = a.alert_id`;
