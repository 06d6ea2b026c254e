// Foreign servers: their list, and the dialogs that connect to one, import its tables and subscribe to it.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { displayName, quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { joinStatements, writeCreate } from "../../automation/definition.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable, POLL, ServerMessage, canCreate } from "../../automation/parts.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { buildObjectHref } from "../../registry.ts";
import { navigate } from "../../router.ts";
import {
  Badge, Button, Dialog, EmptyState, Menu, NameField, SelectField, StatementDialog, TextField, type Tone, proposeName, showToast,
} from "../../ui/index.ts";
import { type Options, SERVERS, type Server, WRAPPERS } from "./catalog.ts";
import { ConnectionTest, useConnectionTest } from "./ConnectionTest.tsx";
import { t } from "./messages.ts";
import { OptionFields, type OptionSpec, hasRequiredOptions, useOptionWriter } from "./options.tsx";

const PORTS: Record<string, string> = { postgres_fdw: "5432", mysql_fdw: "3306", mongo_fdw: "27017" };
const TONES: Record<string, Tone> = { ok: "success", failing: "danger", open: "danger" };

function listOptions(wrapper: string): OptionSpec[] {
  const isMongo = wrapper === "mongo_fdw";
  return [
    { key: "host", required: true, placeholder: "db.example.com" }, { key: "port", placeholder: PORTS[wrapper] }, { key: "dbname" },
    { key: "user", required: !isMongo }, { key: "password", isSecret: true },
    { key: "sslmode", choices: ["disable", ...(isMongo ? [] : ["prefer"]), "require", "verify-full"] },
  ];
}

function splitNames(text: string): string[] {
  return text.split(/[,，]/).map((name) => name.trim()).filter(Boolean);
}

/** Names only the options that differ. An empty password stays as it is. */
function writeAlterServer({ name, options }: Server, specs: OptionSpec[], pairs: [string, string][]): string {
  const written = new Map(pairs);
  const changes = specs.flatMap(({ key, isSecret }) => {
    const [value, isStored] = [written.get(key), key in options];
    if (value === undefined) return isStored && !isSecret ? [`DROP ${key}`] : [];
    return isStored && value === quoteLiteral(options[key]) ? [] : [`${isStored ? "SET" : "ADD"} ${key} ${value}`];
  });
  return changes.length > 0 ? `ALTER SERVER ${quoteIdentifier(name)} OPTIONS (${changes.join(", ")})` : "";
}

function ServerDialog({ server, onClose }: { server?: Server; onClose: () => void }): JSX.Element {
  const [name, setName] = useState(server?.name ?? "");
  const [wrapper, setWrapper] = useState(server?.wrapper ?? "postgres_fdw");
  const [values, setValues] = useState<Options>({ ...server?.options, password: "" });
  const specs = listOptions(wrapper);
  const { pairs, secrets, shownSecrets } = useOptionWriter(proposeName(name))(specs, values);
  const main = server ? writeAlterServer(server, specs, pairs)
    : `CREATE SERVER ${quoteIdentifier(name)} FOREIGN DATA WRAPPER ${wrapper}\n  OPTIONS (${pairs.map((pair) => pair.join(" ")).join(", ")})`;
  const statement = name && hasRequiredOptions(specs, values) ? joinStatements([...secrets, main]) : null;
  const test = useConnectionTest({ kind: "SERVER", name: quoteIdentifier(name) }, statement);
  const finish = (): void => showToast(server ? words.saved : words.created(name));
  return (
    <StatementDialog title={server ? words.editTitle(name) : t.newServer} submitLabel={server ? common.save : common.create} isWide actions={test.button}
      statement={statement} shownStatement={joinStatements([...shownSecrets, main]) || words.unchanged} disabled={!main} onClose={onClose} onDone={finish}>
      {!server && (
        <div class="field-row">
          <TextField label={common.name} required value={name} onChange={setName} />
          <SelectField label={common.type} value={wrapper} onChange={setWrapper} options={Object.entries(WRAPPERS)} />
        </div>
      )}
      <OptionFields specs={specs} value={values} onChange={setValues} secretHint={server?.options.password && t.keepSecret} />
      {test.result}
    </StatementDialog>
  );
}

function ImportDialog({ server, onClose }: { server: Server; onClose: () => void }): JSX.Element {
  const { canCreateSchema, writableSchemas } = getCaller();
  const [remote, setRemote] = useState(server.wrapper === "postgres_fdw" ? "public" : (server.options.dbname ?? ""));
  const [local, setLocal] = useState(canCreateSchema ? server.name : proposeName().schema);
  const [tables, setTables] = useState("");
  const names = splitNames(tables).map(quoteIdentifier).join(", ");
  const statement = joinStatements([
    writableSchemas.includes(local) ? "" : `CREATE SCHEMA IF NOT EXISTS ${quoteIdentifier(local)}`,
    `IMPORT FOREIGN SCHEMA ${quoteIdentifier(remote)}${names && ` LIMIT TO (${names})`} FROM SERVER ${quoteIdentifier(server.name)} INTO ${quoteIdentifier(local)}`,
  ]);
  return (
    <StatementDialog title={words.confirm(t.importTables, server.name)} submitLabel={t.importTables} statement={remote && local ? statement : null}
      onClose={onClose} onDone={() => showToast(common.done)}>
      <p class="muted">{t.importText}</p>
      <div class="field-row">
        <TextField label={t.remoteSchema} required value={remote} onChange={setRemote} />
        <TextField label={t.localSchema} required suggestions={writableSchemas} value={local} onChange={setLocal} />
      </div>
      <TextField label={t.tables} hint={t.importHint} value={tables} onChange={setTables} />
    </StatementDialog>
  );
}

function SubscribeDialog({ server, onClose }: { server: Server; onClose: () => void }): JSX.Element {
  const [name, setName] = useState(proposeName());
  const [list, setList] = useState("");
  const [schema, setSchema] = useState("");
  const hasPublications = server.wrapper === "postgres_fdw";
  const names = splitNames(list).map((item) => (hasPublications ? [item] : item.split(".")).map(quoteIdentifier).join(".")).join(", ");
  const statement = writeCreate("subscription", name, {
    clauses: { SERVER: `SERVER ${quoteIdentifier(server.name)}`, tables: hasPublications ? `PUBLICATION ${names}` : `TABLES (${names})` },
    options: { schema: schema && quoteLiteral(schema) },
  });
  const finish = (): void => {
    showToast(words.created(displayName(name)));
    navigate(buildObjectHref("subscription", name));
  };
  return (
    <StatementDialog title={words.confirm(t.subscribe, server.name)} submitLabel={t.subscribe} statement={name.name && names ? statement : null}
      onClose={onClose} onDone={finish}>
      <p class="muted">{t.subscribeText}</p>
      <NameField value={name} onChange={setName} />
      <div class="field-row">
        <TextField label={hasPublications ? t.publications : t.tables} hint={t.listHint} required value={list} onChange={setList} />
        <SelectField label={t.localSchema} options={[["", t.byDefault], ...getCaller().writableSchemas]} value={schema} onChange={setSchema} />
      </div>
    </StatementDialog>
  );
}

export function Servers(): JSX.Element {
  const dialogs = useDialogs();
  const renderActions = (server: Server): JSX.Element => {
    const name = quoteIdentifier(server.name);
    const test = (): void => dialogs.open((close) => <Dialog title={words.confirm(t.test, server.name)} onClose={close}><ConnectionTest kind="SERVER" name={name} /></Dialog>);
    const drop = (): void => dialogs.confirm({ action: common.drop, subject: server.name, statement: `DROP SERVER ${name}`, text: common.dropWarning, isDanger: true });
    return (
      <div class="row">
        <Button isSmall variant="quiet" icon="play" label={words.confirm(t.test, server.name)} onClick={test} />
        <Menu isSmall variant="quiet" icon="more" label={common.more} items={[
          { label: t.importTables, icon: "tables", onSelect: () => dialogs.open((close) => <ImportDialog server={server} onClose={close} />) },
          { label: t.subscribe, icon: "refresh", onSelect: () => dialogs.open((close) => <SubscribeDialog server={server} onClose={close} />) },
          { label: common.edit, icon: "edit", onSelect: () => dialogs.open((close) => <ServerDialog server={server} onClose={close} />) },
          { label: common.drop, icon: "trash", isDanger: true, onSelect: drop },
        ]} />
      </div>
    );
  };
  const create = canCreate() && <Button icon="plus" onClick={() => dialogs.open((close) => <ServerDialog onClose={close} />)}>{t.newServer}</Button>;
  return (
    <>
      <FilteredTable label={t.servers} state={useQuery<Server>(SERVERS, [], POLL)} searchIn={(row) => [row.name, row.options.host]} actions={create}
        empty={<EmptyState icon="sources" title={t.noServers} text={t.noServersText}>{create}</EmptyState>} columns={[
          { title: common.name, render: (row) => <span class="auto-name">{row.name}<span class="muted">{translateValue(WRAPPERS, row.wrapper)}</span></span> },
          { title: common.status, render: (row) => (
            <><Badge tone={TONES[row.state]}>{translateValue(t.serverStates, row.state)}</Badge>{row.state !== "ok" && <ServerMessage text={row.last_error} />}</>
          ) },
          { title: t.address, isOptional: true, render: ({ options }) => [options.host, options.port].filter(Boolean).join(":") },
          { title: t.tables, isNumeric: true, isOptional: true, render: (row) => formatNumber(row.tables) },
          { title: "", render: renderActions },
        ]} />
      {dialogs.element}
    </>
  );
}
