// Builds the CREATE SCHEDULE that mails a report.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/hooks.ts";
import { type QualifiedName, displayName, formatName, quoteLiteral, quoteName } from "../../api/quote.ts";
import { getTimeZone } from "../../preferences.ts";
import {
  CheckboxField, Dialog, EmptyState, Loaded, NameField, SelectField, StatementForm, TextAreaField, TextField, proposeName, showToast,
} from "../../ui/index.ts";
import { t } from "./messages.ts";
import { type Arguments, type Report, appendQuery } from "./report.ts";

type Frequency = keyof typeof t.frequencies;

/** The last three fields of a cron expression. */
const DAYS: Record<Frequency, string> = { daily: "* * *", weekly: "* * 1", monthly: "1 * *" };
const ATTACHMENTS = [["pdf", "PDF"], ["xlsx", "Excel"], ["csv", "CSV"]];
const CHANNEL_EXAMPLE = `CREATE CHANNEL mail TYPE email
  WITH (host = 'smtp.example.com', sender = 'reports@example.com', recipients = 'team@example.com');`;

interface Props {
  report: Report;
  values: Arguments;
  onClose: () => void;
}

export function ScheduleDialog(props: Props): JSX.Element {
  const state = useQuery<QualifiedName>("SELECT schema_name AS schema, name FROM sys.channels WHERE type = 'email' ORDER BY 1, 2");
  return (
    <Dialog title={t.schedule} onClose={props.onClose}>
      <Loaded state={state}>
        {({ rows }) => rows.length > 0
          ? <ScheduleForm {...props} channels={rows} />
          : <EmptyState title={t.noChannel} text={t.noChannelText} statement={CHANNEL_EXAMPLE} />}
      </Loaded>
    </Dialog>
  );
}

function ScheduleForm({ report, values, channels, onClose }: Props & { channels: QualifiedName[] }): JSX.Element {
  const [name, setName] = useState(proposeName(`mail_${report.name}`));
  const [channel, setChannel] = useState(quoteName(channels[0]));
  const [frequency, setFrequency] = useState<Frequency>("monthly");
  const [time, setTime] = useState("08:00");
  const [formats, setFormats] = useState(["pdf"]);
  const [message, setMessage] = useState("");

  const [hour, minute] = time.split(":").map(Number);
  const stem = formatName(report).replace(/[%,?]/g, encodeURIComponent);
  const files = formats.map((format) => appendQuery(`${stem}.${format}`, values)).join(", ");
  const options = [`report = ${quoteLiteral(files)}`, ...(message.trim() ? [`message = ${quoteLiteral(message)}`] : [])];
  const statement = `CREATE SCHEDULE ${quoteName(name)}
CRON '${minute} ${hour} ${DAYS[frequency]}' TIME ZONE ${quoteLiteral(getTimeZone())}
DO EXECUTE CHANNEL ${channel}
WITH (${options.join(", ")})`;
  const finish = (): void => {
    showToast(t.scheduled);
    onClose();
  };
  return (
    <StatementForm statement={name.name && time && files ? statement : null} submitLabel={t.createSchedule} onCancel={onClose} onDone={finish}>
      <NameField value={name} onChange={setName} />
      <SelectField label={t.channel} value={channel} onChange={setChannel} options={channels.map((one) => [quoteName(one), displayName(one)] as const)} />
      <div class="field-row">
        <SelectField label={t.frequency} value={frequency} onChange={setFrequency} options={Object.entries(t.frequencies) as [Frequency, string][]} />
        <TextField label={t.timeIn(getTimeZone())} type="time" required value={time} onChange={setTime} />
      </div>
      <div class="field" role="group" aria-label={t.attachments}>
        <span class="field-label">{t.attachments}</span>
        <div class="reports-formats">
          {ATTACHMENTS.filter(([format]) => report.formats.includes(format)).map(([format, label]) => (
            <CheckboxField key={format} label={label} value={formats.includes(format)}
              onChange={(isOn) => setFormats(isOn ? [...formats, format] : formats.filter((other) => other !== format))} />
          ))}
        </div>
        {Object.keys(values).length > 0 && <p class="field-hint">{t.fixedParameters}</p>}
      </div>
      <TextAreaField label={t.message} rows={2} value={message} onChange={setMessage} />
    </StatementForm>
  );
}
