// Entities: the tables that segments select from, and the tables that record their behaviour.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { USER_SCHEMAS } from "../../api/login.ts";
import { type QualifiedName, displayName, quoteIdentifier, quoteName } from "../../api/quote.ts";
import { formatNumber } from "../../i18n/format.ts";
import { common } from "../../i18n/index.ts";
import { AttributeDialog } from "../../object/attribute/AttributeDialog.tsx";
import { attributeWords } from "../../object/attribute/messages.ts";
import { ObjectPage } from "../../object/ObjectPage.tsx";
import { buildObjectHref } from "../../registry.ts";
import { buildHref } from "../../router.ts";
import {
  Button, Card, DataTable, EmptyState, ErrorBox, Facts, Loaded, NameField, SelectField, StatementDialog, type TableColumn, proposeName, showToast,
} from "../../ui/index.ts";
import { ENTITIES, type Entity, type Field, type Fields, type RelatedTable, getLabel, showSqlName, useFields } from "./catalog.ts";
import { t } from "./messages.ts";

const TABLES = `
SELECT format('%I.%I', n.nspname, c.relname) AS name FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE ${USER_SCHEMAS} AND c.relkind IN ('r', 'p') AND NOT c.relispartition AND has_any_column_privilege(c.oid, 'SELECT')
  AND c.oid NOT IN (SELECT object_id FROM sys.objects)
ORDER BY n.nspname, c.relname`;

const COLUMNS = `
SELECT a.column_name AS name, coalesce(a.display_name, a.column_name) AS label, a.pii, coalesce(a.position = ANY (k.conkey), false) AS "isKey"
FROM sys.column_attributes a LEFT JOIN pg_constraint k ON k.conrelid = a.table_oid AND k.contype = 'p'
WHERE format('%I.%I', a.schema_name, a.table_name) = $1 ORDER BY a.position`;

const UNIQUE_KEYS = `
SELECT array_agg(a.attname::text) AS columns FROM pg_constraint k JOIN pg_attribute a ON a.attrelid = k.conrelid
WHERE k.conrelid = $1::text::regclass AND k.contype IN ('p', 'u') AND a.attnum = ANY (k.conkey) GROUP BY k.oid`;

interface TableColumnInfo {
  name: string;
  label: string;
  pii: string | null;
  isKey: boolean;
}

function TableField({ value, onChange }: { value: string; onChange: (table: string) => void }): JSX.Element {
  const { data, error } = useQuery<{ name: string }>(TABLES);
  const options = (data?.rows ?? []).map(({ name }) => [name, showSqlName(name)] as const);
  return <><SelectField label={common.kinds.table} required value={value} options={[["", common.chooseOne], ...options]} onChange={onChange} /><ErrorBox error={error} /></>;
}

function useColumns(table: string): TableColumnInfo[] {
  const { data, isLoading } = useQuery<TableColumnInfo>(table ? COLUMNS : null, [table]);
  return isLoading ? [] : (data?.rows ?? []);
}

function listOptions(columns: TableColumnInfo[], blank: string): [string, string][] {
  return [["", blank], ...columns.map(({ name, label }): [string, string] => [name, label])];
}

const CONTACTS = { email: /mail|邮箱|邮件/i, phone: /phone|mobile|手机|电话/i };

export function EntityDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const [name, setName] = useState(proposeName());
  const [table, setTable] = useState("");
  const [chosen, setChosen] = useState<Record<string, string | undefined>>({});
  const columns = useColumns(table);
  const hasPrimaryKey = columns.some(({ isKey }) => isKey);
  const key = chosen.key ?? (hasPrimaryKey ? "" : (columns.find((column) => column.name === "id")?.name ?? ""));
  const contacts = (["email", "phone"] as const).map((kind) => {
    const guess = columns.find(({ pii }) => pii === kind) ?? columns.find((column) => CONTACTS[kind].test(column.name));
    return [kind, chosen[kind] ?? guess?.name ?? ""] as const;
  });
  const contact = contacts.filter(([, column]) => column).map(([kind, column]) => `${kind} = ${quoteIdentifier(column)}`).join(", ");
  const target = { ...name, name: name.name.trim() };
  const clauses = `${key && ` KEY (${quoteIdentifier(key)})`}${contact && `\nCONTACT (${contact})`}`;
  const statement = target.name && (key || hasPrimaryKey) ? `CREATE ENTITY ${quoteName(target)} ON ${table}${clauses}` : null;
  return (
    <StatementDialog title={t.newEntity} submitLabel={common.create} statement={statement} onClose={onClose}
      onDone={() => showToast(t.saved(displayName(target)))}>
      <p class="muted">{t.entityText}</p>
      <NameField value={name} onChange={setName} />
      <TableField value={table} onChange={(next) => { setTable(next); setChosen({}); }} />
      <SelectField label={t.key} hint={t.keyHint} disabled={!table} value={key} options={listOptions(columns, hasPrimaryKey ? t.primaryKey : common.chooseOne)}
        onChange={(column) => setChosen({ ...chosen, key: column })} />
      <div class="field-row">
        {contacts.map(([kind, column]) => (
          <SelectField key={kind} label={t.contacts[kind]} disabled={!table} value={column} options={listOptions(columns, t.none)}
            onChange={(next) => setChosen({ ...chosen, [kind]: next })} />
        ))}
      </div>
    </StatementDialog>
  );
}

function LinkDialog({ fields, onClose }: { fields: Fields; onClose: () => void }): JSX.Element {
  const [table, setTable] = useState("");
  const [chosen, setChosen] = useState<Record<number, string>>({});
  const options = listOptions(useColumns(table), common.chooseOne);
  const via = fields.key.map((_, n) => chosen[n] ?? "");
  const [own, key] = [via, fields.key].map((names) => names.map(quoteIdentifier).join(", "));
  // A foreign key needs a unique key to refer to, which an uploaded table lacks.
  const keys = useQuery<{ columns: string[] }>(UNIQUE_KEYS, [fields.table]);
  const isUnique = keys.data?.rows.some(({ columns }) => columns.length === via.length && columns.every((name) => fields.key.includes(name)));
  const preparation = isUnique ? "" : `ALTER TABLE ${fields.table} ADD UNIQUE (${key});\n`;
  const statement = `${preparation}ALTER TABLE ${table} ADD FOREIGN KEY (${own}) REFERENCES ${fields.table} (${key})`;
  return (
    <StatementDialog title={t.linkTable} submitLabel={t.linkTable} onClose={onClose} statement={keys.data && via.every(Boolean) ? statement : null}>
      <ErrorBox error={keys.error} onRetry={keys.reload} />
      <p class="muted">{t.relatedText}</p>
      <TableField value={table} onChange={(next) => { setTable(next); setChosen({}); }} />
      {fields.key.map((name, n) => (
        <SelectField key={name} label={t.columnWith(getLabel(fields, name))} required disabled={!table} value={via[n]} options={options}
          onChange={(column) => setChosen({ ...chosen, [n]: column })} />
      ))}
    </StatementDialog>
  );
}

export function EntityList({ onCreate }: { onCreate?: () => void }): JSX.Element {
  const state = useQuery<Entity>(ENTITIES);
  const columns: TableColumn<Entity>[] = [
    { title: common.name, render: (row) => <a href={buildObjectHref("entity", row)}>{displayName(row)}</a> },
    { title: common.kinds.table, render: (row) => showSqlName(row.table) },
    { title: t.key, isOptional: true, render: (row) => row.key.join(", ") },
    { title: common.pages.segments, isNumeric: true, render: (row) => formatNumber(row.segments) },
  ];
  const empty = (
    <EmptyState icon="segments" title={t.noEntities} text={t.entityText}>
      {onCreate && <Button variant="primary" icon="plus" onClick={onCreate}>{t.newEntity}</Button>}
    </EmptyState>
  );
  return <Loaded state={state}>{({ rows }) => <DataTable label={t.entities} columns={columns} rows={rows} empty={empty} />}</Loaded>;
}

function EntityOverview({ name }: { name: QualifiedName }): JSX.Element {
  const state = useFields(quoteName(name));
  const entity = useQuery<Entity>(ENTITIES).data?.rows.find((row) => quoteName(row) === quoteName(name));
  const [isLinking, setLinking] = useState(false);
  const [isAdding, setAdding] = useState(false);
  const attributes: TableColumn<Field>[] = [
    { title: common.name, render: (field) => field.label },
    { title: t.column, isOptional: true, render: (field) => <code>{field.name}</code> },
    { title: common.type, render: (field) => t.fieldKinds[field.kind] },
  ];
  const related: TableColumn<RelatedTable>[] = [
    { title: common.kinds.table, render: (table) => showSqlName(table.table) },
    { title: t.column, render: (table) => <code>{table.via.join(", ")}</code> },
  ];
  return (
    <Loaded state={state}>
      {(fields) => (
        <>
          <Card>
            <Facts items={[
              [common.kinds.table, showSqlName(fields.table)],
              [t.key, fields.key.join(", ")],
              [t.contacts.email, entity?.contact?.email],
              [t.contacts.phone, entity?.contact?.phone ?? entity?.contact?.sms],
              [common.pages.segments, entity && formatNumber(entity.segments)],
            ]} />
          </Card>
          <div class="columns">
            <Card title={t.attributes} isFlush actions={<Button isSmall icon="plus" onClick={() => setAdding(true)}>{attributeWords.newAttribute}</Button>}>
              <DataTable label={t.attributes} columns={attributes} rows={fields.columns} />
            </Card>
            <Card title={t.relatedTables} isFlush actions={<Button isSmall icon="plus" onClick={() => setLinking(true)}>{t.linkTable}</Button>}>
              <DataTable label={t.relatedTables} columns={related} rows={fields.related} empty={<p class="table-empty">{t.relatedText}</p>} />
            </Card>
          </div>
          {isAdding && <AttributeDialog table={fields.table} onClose={() => setAdding(false)} />}
          {isLinking && <LinkDialog fields={fields} onClose={() => setLinking(false)} />}
        </>
      )}
    </Loaded>
  );
}

export function EntityPage({ name }: { name: QualifiedName }): JSX.Element {
  const create = <Button variant="primary" icon="plus" href={buildHref(["segments", "new"], { entity: quoteName(name) })}>{t.newSegment}</Button>;
  return <ObjectPage page="segments" kind="entity" name={name} actions={create} overview={() => <EntityOverview name={name} />} />;
}
