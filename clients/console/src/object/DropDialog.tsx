import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../api/hooks.ts";
import { displayName, quoteName } from "../api/quote.ts";
import { common, translateValue } from "../i18n/index.ts";
import { Badge, CheckboxField, ErrorBox, Notice, StatementDialog, TextField, showToast } from "../ui/index.ts";
import { type CatalogObject, listDependents } from "./catalog.ts";

export interface DropDialogProps {
  object: Pick<CatalogObject, "id" | "kind" | "schema" | "name">;
  onClose: () => void;
  onDropped?: () => void;
}

export function DropDialog({ object, onClose, onDropped }: DropDialogProps): JSX.Element {
  const dependents = useLoad((signal) => listDependents(object.id, signal), [object.id]);
  const [typed, setTyped] = useState("");
  const [cascades, setCascades] = useState(false);
  const found = dependents.data ?? [];
  const finish = (): void => {
    showToast(common.dropped(displayName(object)));
    onDropped?.();
  };
  return (
    <StatementDialog title={common.dropTitle(displayName(object))} submitLabel={common.drop} isDanger onClose={onClose} onDone={finish}
      statement={`DROP ${object.kind.toUpperCase()} ${quoteName(object)}${cascades ? " CASCADE" : ""}`}
      disabled={typed !== object.name || dependents.isLoading || (found.length > 0 && !cascades)}>
      <Notice tone="warning">
        <p>{common.dropWarning} {found.length > 0 && common.dependents}</p>
        {found.length > 0 && (
          <ul class="plain-list">
            {found.map((other) => <li key={other.id}><Badge>{translateValue(common.kinds, other.kind)}</Badge> {displayName(other)}</li>)}
          </ul>
        )}
      </Notice>
      <ErrorBox error={dependents.error} />
      <TextField label={common.typeName(object.name)} value={typed} onChange={setTyped} />
      {found.length > 0 && <CheckboxField label={common.dropDependents} value={cascades} onChange={setCascades} />}
    </StatementDialog>
  );
}
