// Creates or edits a channel, together with the secrets that it needs.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../api/hooks.ts";
import { type QualifiedName, displayName, quoteLiteral } from "../api/quote.ts";
import { common } from "../i18n/index.ts";
import { getLanguage } from "../preferences.ts";
import { NameField, SelectField, StatementDialog, TextAreaField, TextField, proposeName, showToast } from "../ui/index.ts";
import { type Definition, joinStatements, writeAlter, writeCreate, writeName } from "./definition.ts";
import { words } from "./messages.ts";

type Option = keyof typeof words.channelOptions;

export interface Channel extends QualifiedName {
  type: string;
  /** A secret is `SECRET name`. */
  options: Record<string, string>;
}

const CHATS = ["slack", "teams", "wecom", "dingtalk", "feishu"];
const SECRETS = [
  "password", "authorization", "routing_key", "sign_secret", "dkim_key", "access_key_secret", "secret_key", "access_token", "app_secret", "service_account", "private_key",
];
/** A password field would drop the line breaks of these. */
const KEY_FILES = ["dkim_key", "service_account", "private_key"];
const OF_VENDORS: Option[] = ["parameters", "recipients", "url"];

/** The required options of each type, and its others. */
const OPTIONS: Record<string, [Option[], Option[]]> = {
  email: [["host", "sender"], ["recipients", "port", "tls", "username", "password", "reply_to", "delivery_domains"]],
  webhook: [["url"], ["authorization", "sign_secret"]],
  dingtalk: [["url"], ["sign_secret"]],
  feishu: [["url"], ["sign_secret"]],
  pagerduty: [["routing_key"], []],
  sms: [["url"], ["recipients", "authorization"]],
  whatsapp: [["url"], ["recipients", "authorization"]],
  wechat: [["url"], ["recipients", "authorization"]],
  push: [["url"], ["recipients", "authorization"]],
  alibaba_sms: [["access_key_id", "access_key_secret", "sign_name", "template_id"], OF_VENDORS],
  tencent_sms: [["secret_id", "secret_key", "app_id", "template_id"], ["sign_name", "region", ...OF_VENDORS]],
  whatsapp_cloud: [["phone_number_id", "access_token"], ["template_id", "template_language", ...OF_VENDORS]],
  wechat_template: [["app_id", "app_secret", "template_id"], OF_VENDORS],
  fcm: [["service_account"], OF_VENDORS],
  apns: [["team_id", "key_id", "private_key", "topic"], OF_VENDORS],
  function: [["url", "request_function"], ["response_function", "authorization", "sign_secret"]],
  log: [[], []],
};

const DKIM: Option[] = ["dkim_selector", "dkim_domain", "dkim_key"];

const PLACEHOLDERS: Partial<Record<Option, string>> = {
  host: "smtp.example.com", sender: "shop@example.com", delivery_domains: "example.com", url: "https://", rate_limit: "20/min",
  region: "ap-guangzhou", template_language: "en_US", parameters: '{"name": {{ subject }}}',
};
const CHOICES: Partial<Record<Option, [string, string][]>> = {
  tls: [["starttls", "STARTTLS"], ["implicit", "TLS"], ["none", ""]],
  locale: [["en", "English"], ["zh-CN", "简体中文"]],
};

export function ChannelDialog({ channel, onClose, onSaved }: { channel?: Channel; onClose: () => void; onSaved?: (name: QualifiedName) => void }): JSX.Element {
  const stored = channel?.options ?? {};
  const [name, setName] = useState<QualifiedName>(channel ?? proposeName());
  const [type, setType] = useState(channel?.type ?? "email");
  const [typed, setTyped] = useState<Record<string, string>>(channel || getLanguage() === "en" ? {} : { locale: "zh-CN" });
  const secretNames = useQuery<{ name: string }>("SELECT name FROM sys.secrets WHERE schema_name = $1", [name.schema]).data?.rows.map((row) => row.name);
  const [required, others] = OPTIONS[type] ?? [["url"], []];
  const usual: Option[] = [...required, ...others, "locale", "rate_limit"];
  const keys = type === "email" ? [...usual, ...DKIM] : usual;
  const isStoredSecret = (key: string): boolean => stored[key]?.startsWith("SECRET ") ?? false;
  const isSecret = (key: string): boolean => (
    isStoredSecret(key) || SECRETS.includes(key) || (key === "url" && CHATS.includes(type))
  );
  const readValue = (key: string): string => typed[key] ?? (isSecret(key) ? "" : (stored[key] ?? ""));

  // The secret of a dropped channel outlives it, and others may still use it.
  const nameSecret = (key: string): string => {
    let candidate = `${[...name.name].slice(0, 15).join("")}_${key}`;
    for (let n = 2; secretNames?.includes(candidate); n++) candidate = candidate.replace(/(_\d+)?$/, `_${n}`);
    return writeName({ schema: name.schema, name: candidate });
  };
  const writeSecret = (key: string, value: string): string => (
    `${isStoredSecret(key) ? `ALTER ${stored[key]}` : `CREATE SECRET ${nameSecret(key)}`} AS ${quoteLiteral(value)}`
  );
  const writeOption = (key: string, value: string): string => (
    isStoredSecret(key) ? stored[key] : value && (isSecret(key) ? `SECRET ${nameSecret(key)}` : quoteLiteral(value))
  );
  const define = (read: (key: string) => string): Definition => (
    { clauses: { TYPE: `TYPE ${type}` }, options: Object.fromEntries(keys.map((key) => [key, writeOption(key, read(key))])) }
  );
  const main = channel ? writeAlter("channel", name, define((key) => stored[key] ?? ""), define(readValue)) : writeCreate("channel", name, define(readValue));
  const write = (hides: boolean): string => joinStatements(
    [...keys.filter((key) => isSecret(key) && typed[key]).map((key) => writeSecret(key, hides ? "********" : typed[key])), main],
  );
  const isComplete = name.name !== "" && required.every((key) => readValue(key) || isStoredSecret(key));

  const renderField = (key: Option): JSX.Element => {
    const field = { label: words.channelOptions[key], value: readValue(key), onChange: (value: string) => setTyped({ ...typed, [key]: value }) };
    const choices = CHOICES[key]?.map(([value, label]) => [value, label || words.none] as const);
    if (choices) return <SelectField key={key} {...field} options={[["", words.byDefault], ...choices]} />;
    const hint = isStoredSecret(key) ? words.keepSecret : isSecret(key) ? words.secretHint : key === "recipients" ? words.recipientsHint : undefined;
    if (KEY_FILES.includes(key)) return <TextAreaField key={key} {...field} hint={hint} isCode />;
    const hasDefault = key === "url" && !required.includes(key);
    const placeholder = hasDefault ? words.byDefault : key === "parameters" && type === "tencent_sms" ? "[{{ subject }}]" : PLACEHOLDERS[key];
    return (
      <TextField key={key} {...field} hint={hint} placeholder={placeholder} required={required.includes(key) && !isStoredSecret(key)}
        type={isSecret(key) ? "password" : "text"} autocomplete={isSecret(key) ? "new-password" : "off"} />
    );
  };
  const finish = (): void => {
    showToast(channel ? words.saved : words.created(displayName(name)));
    onSaved?.(name);
  };
  return (
    <StatementDialog title={channel ? words.editTitle(displayName(name)) : words.newChannel} submitLabel={channel ? common.save : common.create} onClose={onClose}
      statement={isComplete ? write(false) : null} shownStatement={write(true) || words.unchanged} disabled={!write(false)} onDone={finish}>
      {!channel && <NameField value={name} onChange={setName} />}
      {!channel && <SelectField label={common.type} value={type} onChange={setType} options={Object.entries(words.channelTypes)} />}
      <div class="field-row">{usual.map(renderField)}</div>
      {type === "email" && <details class="auto-details"><summary>DKIM</summary><div class="stack">{DKIM.map(renderField)}</div></details>}
    </StatementDialog>
  );
}
