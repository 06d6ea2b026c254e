// Folders are paths such as `Sales/Weekly`. One exists for as long as something is in it.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../api/hooks.ts";
import { quoteLiteral, quoteName } from "../api/quote.ts";
import { common } from "../i18n/index.ts";
import { changeHref, useQueryParam } from "../router.ts";
import { EmptyState, type FieldProps, Icon, StatementDialog, TextField } from "../ui/index.ts";
import { type CatalogObject, FOLDERS } from "./catalog.ts";

export interface Filed {
  folder?: string | null;
}

/** Without the blank parts and the spaces that the server refuses. */
export function tidyFolder(text: string): string {
  return text.split("/").map((part) => part.trim()).filter(Boolean).join("/");
}

/** `a/b` gives `a` and `a/b`. */
function listAncestors(folder?: string | null): string[] {
  return folder ? folder.split("/").map((_, n, parts) => parts.slice(0, n + 1).join("/")) : [];
}

function listFolders(items: Filed[]): string[] {
  return [...new Set(items.flatMap(({ folder }) => listAncestors(folder)))].sort((a, b) => a.localeCompare(b));
}

export function nameFolder(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** What lies directly in a folder: the paths of other folders, and items. The top is the empty path. */
export function openFolder<T extends Filed>(items: T[], path: string): [string[], T[]] {
  return [listFolders(items).filter((other) => (listAncestors(other).at(-2) ?? "") === path), items.filter(({ folder }) => (folder ?? "") === path)];
}

/** Suggests the folders of `others`. */
export function FolderField({ others, ...field }: Pick<FieldProps<string>, "value" | "onChange"> & { others: Filed[] }): JSX.Element {
  return <TextField label={common.folder} hint={common.folderHint} suggestions={listFolders(others)} {...field} />;
}

export function writeMove(object: CatalogObject, folder: string | null | undefined): string {
  return `ALTER ${object.kind.toUpperCase()} ${quoteName(object)} ${folder ? `SET (folder = ${quoteLiteral(folder)})` : "RESET (folder)"}`;
}

export function MoveDialog({ object, onClose }: { object: CatalogObject; onClose: () => void }): JSX.Element {
  const [text, setText] = useState(object.folder ?? "");
  const others = useQuery<Filed>(`SELECT DISTINCT folder FROM ${FOLDERS}`).data?.rows ?? [];
  const folder = tidyFolder(text);
  return (
    <StatementDialog title={common.moveToFolder} submitLabel={common.move} onClose={onClose} statement={writeMove(object, folder)}
      disabled={folder === (object.folder ?? "")}>
      <FolderField value={text} onChange={setText} others={others} />
    </StatementDialog>
  );
}

/** The folder that the address names. `children` shows its items, or that there are none in any folder. */
export function FolderBrowser<T extends Filed>({ items, children }: { items: T[]; children: (items: T[]) => ComponentChildren }): JSX.Element {
  const path = tidyFolder(useQueryParam("folder")[0]);
  const [folders, inside] = openFolder(items, path);
  return (
    <>
      {path && (
        <nav class="row folder-path" aria-label={common.folder}>
          {["", ...listAncestors(path)].map((folder) => (
            <a class="truncate" href={changeHref({ folder })} aria-current={folder === path ? "page" : undefined}>
              <Icon name={folder ? "right" : "folder"} />{nameFolder(folder) || common.all}
            </a>
          ))}
        </nav>
      )}
      {folders.length > 0 && (
        <div class="grid">
          {folders.map((folder) => (
            <a class="card folder-card" href={changeHref({ folder })}>
              <Icon name="folder" /><strong class="truncate">{nameFolder(folder)}</strong>
              <span class="muted">{items.filter((item) => `${item.folder ?? ""}/`.startsWith(`${folder}/`)).length}</span>
            </a>
          ))}
        </div>
      )}
      {inside.length > 0 || items.length === 0 ? children(inside) : folders.length === 0 && <EmptyState icon="folder" title={common.noRows} />}
    </>
  );
}
