export interface ErrorFields {
  code?: string;
  message: string;
  detail?: string | null;
  hint?: string | null;
  context?: string | null;
  /** In characters, from 1. */
  position?: number | null;
}

/** A message that the server sends with a result. */
export interface ServerNotice extends ErrorFields {
  severity: string;
}

export class SqlError extends Error {
  readonly code: string;
  readonly detail?: string;
  readonly hint?: string;
  readonly context?: string;
  readonly position?: number;

  constructor(fields: ErrorFields) {
    super(fields.message);
    this.code = fields.code ?? "XX000";
    this.detail = fields.detail ?? undefined;
    this.hint = fields.hint ?? undefined;
    this.context = fields.context ?? undefined;
    this.position = fields.position ?? undefined;
  }
}

export function toSqlError(error: unknown): SqlError {
  return error instanceof SqlError ? error : new SqlError({ message: error instanceof Error ? error.message : String(error) });
}

/** The message is empty because the translated line for the code says everything. */
export function createConnectionError(): SqlError {
  return new SqlError({ code: "08006", message: "" });
}
