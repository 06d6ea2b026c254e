// A privilege on an object is of no use without USAGE on its schema.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../api/hooks.ts";
import { quoteIdentifier } from "../api/quote.ts";
import { common } from "../i18n/index.ts";
import { CheckboxField, ErrorBox, Notice } from "../ui/index.ts";

const USAGE = `
SELECT has_schema_privilege($1::name, $2::text, 'USAGE') AS "isHeld", has_schema_privilege($2::text, 'USAGE WITH GRANT OPTION') AS "canGrant"`;

export interface UsageGrant {
  /** What must precede the GRANT; empty if nothing. */
  statement: string;
  field: ComponentChildren;
  isLoading: boolean;
}

/** The role `public` is everyone. Without a role or a schema there is nothing to grant. */
export function useUsageGrant(role: string, schema: string | undefined): UsageGrant {
  const [isWanted, setWanted] = useState(true);
  const { data, error, isLoading } = useQuery<{ isHeld: boolean; canGrant: boolean }>(role && schema ? USAGE : null, [role, schema]);
  const usage = data?.rows[0];
  if (!schema || !usage || usage.isHeld) return { statement: "", field: <ErrorBox error={error} />, isLoading };
  if (!usage.canGrant) return { statement: "", field: <Notice tone="warning">{common.needsUsage(schema)}</Notice>, isLoading };
  return {
    statement: isWanted ? `GRANT USAGE ON SCHEMA ${quoteIdentifier(schema)} TO ${role === "public" ? "PUBLIC" : quoteIdentifier(role)};\n` : "",
    field: <CheckboxField label={common.alsoUsage(schema)} value={isWanted} onChange={setWanted} />,
    isLoading,
  };
}
