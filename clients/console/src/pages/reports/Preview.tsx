// The parameters of a report, its downloads, and its HTML form in a frame.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction, useLoad } from "../../api/hooks.ts";
import { request } from "../../api/http.ts";
import { common } from "../../i18n/index.ts";
import { changeHref, navigate } from "../../router.ts";
import { Button, ErrorBox, Loaded, Menu, Notice, SelectField, TextField } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { type Arguments, type Parameter, type Report, appendQuery, buildQueryKey, downloadReport, isComplete, labelParameter } from "./report.ts";

function ParameterField({ parameter, value }: { parameter: Parameter; value: string }): JSX.Element {
  const type = parameter.type.toLowerCase();
  const required = parameter.default === null;
  const onChange = (next: string): void => navigate(changeHref({ [buildQueryKey(parameter)]: next }), { replace: true });
  const field = { label: labelParameter(parameter), value, required, onChange };
  if (/^bool(ean)?$/.test(type)) {
    return <SelectField {...field} options={[["", required ? common.chooseOne : t.defaultValue], ["true", common.yes], ["false", common.no]]} />;
  }
  const isNumber = /^(small|big)?int(eger|\d)?$|^(numeric|decimal|real|float\d?|double precision)[\s\d(),]*$/.test(type);
  const input = type === "date" ? "date" : /^timestamp[^[]*$/.test(type) ? "datetime-local" : isNumber ? "number" : "text";
  return <TextField {...field} type={input} placeholder={required ? undefined : t.defaultValue} />;
}

export function Preview({ report, values }: { report: Report; values: Arguments }): JSX.Element {
  const isReady = isComplete(report, values);
  const address = appendQuery(`${report.path}.html`, values);
  const page = useLoad(isReady ? async (signal) => (await request(address, { signal })).text() : null, [address], { debounceMs: 300 });
  const action = useAction();
  const [last, setLast] = useState({ format: "", warnings: [] as string[] });
  const save = (format: string): void => {
    setLast({ format, warnings: [] });
    void action.run(async () => setLast({ format, warnings: await downloadReport(report, format, values) }));
  };
  const describeButton = (format: string): { disabled: boolean; isBusy: boolean } => (
    { disabled: !isReady || action.isBusy, isBusy: action.isBusy && last.format === format }
  );
  const others = report.formats.filter((format) => format !== "pdf" && format !== "xlsx");
  return (
    <>
      <div class="reports-toolbar">
        <div class="reports-parameters">
          {report.parameters.map((parameter) => <ParameterField key={parameter.name} parameter={parameter} value={values[parameter.name] ?? ""} />)}
        </div>
        <div class="row">
          <Button variant="primary" icon="download" {...describeButton("pdf")} onClick={() => save("pdf")}>{t.downloadPdf}</Button>
          <Button icon="download" {...describeButton("xlsx")} onClick={() => save("xlsx")}>{t.downloadExcel}</Button>
          <Menu icon="more" label={t.otherFormats} disabled={!isReady || action.isBusy}
            items={others.map((format) => ({ label: format.toUpperCase(), icon: "download", onSelect: () => save(format) }))} />
        </div>
      </div>
      <ErrorBox error={action.error} />
      {last.warnings.length > 0 && (
        <Notice tone="warning">
          <p><strong>{t.warnings}</strong></p>
          {last.warnings.map((warning) => <p key={warning} lang="en" class="server-text">{warning}</p>)}
        </Notice>
      )}
      {!isReady ? <Notice>{t.fillIn}</Notice> : <Loaded state={page}>{(html) => <Paper html={html} isBusy={page.isLoading} />}</Loaded>}
    </>
  );
}

/** Without allow-scripts nothing in the frame runs. Its origin is shared so that its height can be read. */
export function Paper({ html, isBusy }: { html: string; isBusy?: boolean }): JSX.Element {
  return <iframe class="reports-preview" title={t.preview} sandbox="allow-same-origin" srcdoc={html} aria-busy={isBusy} onLoad={(event) => fitFrame(event.currentTarget)} />;
}

/** Gives the frame the height of its content, so that the page has one scroll bar. */
function fitFrame(frame: HTMLIFrameElement): void {
  const body = frame.contentDocument?.body;
  if (!body) return;
  new ResizeObserver(() => requestAnimationFrame(() => (frame.style.height = `${body.offsetHeight + 2}px`))).observe(body);
  // A link would replace the preview.
  body.addEventListener("click", (event) => {
    const link = (event.target as Element).closest("a");
    if (!link) return;
    event.preventDefault();
    open(link.href, "_blank", "noreferrer");
  });
}
