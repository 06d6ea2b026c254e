// A list to search in, from which one click chooses.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { common } from "../../i18n/index.ts";
import { EmptyState, Icon, type IconName, SearchField, Spinner } from "../../ui/index.ts";

export interface PickerItem {
  icon: IconName;
  label: string;
  note: string;
  onPick: () => void;
}

/** `items` is absent while they load. */
export function Picker({ items, empty }: { items?: PickerItem[]; empty?: JSX.Element }): JSX.Element {
  const [search, setSearch] = useState("");
  const found = items?.filter(({ label, note }) => `${label} ${note}`.toLowerCase().includes(search.trim().toLowerCase()));
  return (
    <div class="dashboards-picker">
      <SearchField label={common.search} value={search} onChange={setSearch} />
      {!found && <Spinner />}
      {found?.length === 0 && (search ? <EmptyState icon="search" title={common.noMatches} /> : empty)}
      {found?.map(({ icon, label, note, onPick }) => (
        <button type="button" onClick={onPick}>
          <Icon name={icon} />
          <strong class="truncate">{label}</strong>
          <span class="muted truncate">{note}</span>
        </button>
      ))}
    </div>
  );
}
