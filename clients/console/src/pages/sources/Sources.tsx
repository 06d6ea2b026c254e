// The list of sources.

import type { JSX } from "preact";
import { useQuery } from "../../api/hooks.ts";
import { displayName, formatName, quoteName } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { words } from "../../automation/messages.ts";
import { FilteredTable, canCreate } from "../../automation/parts.tsx";
import { formatNumber } from "../../i18n/format.ts";
import { common, translateValue } from "../../i18n/index.ts";
import { buildEditorHref } from "../../registry.ts";
import { buildHref, navigate } from "../../router.ts";
import { Button, Dialog, EmptyState, Loaded, Menu, ResultTable } from "../../ui/index.ts";
import { SOURCES, type Source } from "./catalog.ts";
import { ConnectionTest } from "./ConnectionTest.tsx";
import { t } from "./messages.ts";
import { SourceDialog } from "./SourceDialog.tsx";

const PREVIEW_ROWS = 20;

function Preview({ source }: { source: Source }): JSX.Element {
  const state = useQuery(`SELECT * FROM ${quoteName(source)} LIMIT ${PREVIEW_ROWS}`, [], { ignoresWrites: true });
  return <Loaded state={state}>{(result) => <ResultTable label={t.preview} result={result} />}</Loaded>;
}

export function Sources(): JSX.Element {
  const dialogs = useDialogs();
  const renderActions = (source: Source): JSX.Element => {
    const [name, subject] = [quoteName(source), displayName(source)];
    const test = (): void => dialogs.open((close) => <Dialog title={words.confirm(t.test, subject)} onClose={close}><ConnectionTest kind="SOURCE" name={name} /></Dialog>);
    const preview = (): void => dialogs.open((close) => <Dialog title={words.confirm(t.preview, subject)} isWide onClose={close}><Preview source={source} /></Dialog>);
    const drop = (): void => dialogs.confirm({ action: common.drop, subject, statement: `DROP SOURCE ${name}`, text: common.dropWarning, isDanger: true });
    return (
      <div class="row">
        {source.type !== "webhook" && <Button isSmall variant="quiet" icon="play" label={words.confirm(t.test, subject)} onClick={test} />}
        <Menu isSmall variant="quiet" icon="more" label={common.more} items={[
          { label: t.preview, icon: "search", onSelect: preview },
          { label: t.newPipeline, icon: "plus", onSelect: () => navigate(buildHref(["sources", "new"], { source: formatName(source) })) },
          { label: common.openInEditor, icon: "sql", onSelect: () => navigate(buildEditorHref(source.definition)) },
          { label: common.drop, icon: "trash", isDanger: true, onSelect: drop },
        ]} />
      </div>
    );
  };
  const create = canCreate() && <Button icon="plus" onClick={() => dialogs.open((close) => <SourceDialog onClose={close} />)}>{t.newSource}</Button>;
  const describeAddress = ({ path, options }: Source): string => path ?? options.topic ?? options.url ?? options.path ?? "";
  return (
    <>
      <FilteredTable label={t.streams} state={useQuery<Source>(SOURCES)} searchIn={(row) => [displayName(row), describeAddress(row)]} actions={create}
        empty={<EmptyState icon="sources" title={t.noSources} text={t.noSourcesText}>{create}</EmptyState>} columns={[
          { title: common.name, render: (row) => <span class="auto-name">{displayName(row)}<span class="muted">{translateValue(t.types, row.type)}</span></span> },
          { title: t.address, isOptional: true, render: (row) => <span class="auto-message">{describeAddress(row)}</span> },
          { title: t.format, isOptional: true, render: (row) => row.format },
          { title: t.pipelines, isNumeric: true, render: (row) => formatNumber(row.pipelines) },
          { title: "", render: renderActions },
        ]} />
      {dialogs.element}
    </>
  );
}
