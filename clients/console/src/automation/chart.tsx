// The fields of a named chart, in the SQL editor's dialog and on the chart's own form.

import type { JSX } from "preact";
import { closeExpression } from "./definition.ts";
import { words } from "./messages.ts";
import { TextAreaField, TextField } from "../ui/index.ts";

/** Starts the comment in which a chart of Explore carries its question. */
export const QUESTION_COMMENT = "/* Explore ";

export interface ChartDraft {
  /** The list as SQL, without its parentheses. */
  parameters: string;
  query: string;
}

export function writeParameters({ parameters }: ChartDraft): string {
  return parameters.trim() && `(${closeExpression(parameters)})`;
}

export function ChartFields({ value, onChange, showsQuery }: { value: ChartDraft; onChange: (draft: ChartDraft) => void; showsQuery: boolean }): JSX.Element {
  return (
    <>
      <TextField label={words.parameters} hint={words.parametersHint} placeholder="p_region text DEFAULT NULL" value={value.parameters}
        onChange={(parameters) => onChange({ ...value, parameters })} />
      {showsQuery && <TextAreaField label={words.query} isCode required rows={8} value={value.query} onChange={(query) => onChange({ ...value, query })} />}
    </>
  );
}
