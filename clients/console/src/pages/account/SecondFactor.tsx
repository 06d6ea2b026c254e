import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction, useQuery } from "../../api/hooks.ts";
import { getCaller } from "../../api/login.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { query, reloadQueries } from "../../api/sql.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { common } from "../../i18n/index.ts";
import { Button, Card, Dialog, ErrorBox, Form, Loaded, Notice, SqlCode, TextField } from "../../ui/index.ts";
import { t } from "./messages.ts";
import { Secret, SecretDialog } from "./parts.tsx";

interface Enrollment {
  secret: string;
  uri: string;
}

const FACTOR = "SELECT recovery_codes FROM sys.second_factors WHERE role = current_user AND confirmed";

function writeAlter(action: string): string {
  return `ALTER ROLE ${quoteIdentifier(getCaller().user)} ${action}`;
}

function EnrollmentDialog({ secret, uri, onClose }: Enrollment & { onClose: () => void }): JSX.Element {
  const [code, setCode] = useState("");
  const [recoveryCodes, setRecoveryCodes] = useState<string>();
  const action = useAction();
  const statement = writeAlter(`CONFIRM TOTP ${quoteLiteral(code.replace(/\s/g, ""))}`);
  // This ends the session. After `execute`, the page would load again and the login would cover the codes.
  const confirm = async (): Promise<void> => setRecoveryCodes((await query(statement)).rows.map((row) => row.recovery_code).join("\n"));
  if (recoveryCodes) return <SecretDialog title={t.recoveryCodes} text={recoveryCodes} note={t.recoveryText} onClose={() => { onClose(); reloadQueries(); }} />;
  return (
    <Dialog title={t.factor} onClose={onClose}>
      <Form onSubmit={() => void action.run(confirm)}>
        <p>{t.enterSecret}</p>
        <Secret label={t.secret} text={secret} />
        <div class="row"><Button icon="share" href={uri}>{t.openApp}</Button></div>
        <TextField label={common.oneTimeCode} required autocomplete="one-time-code" value={code} onChange={setCode} />
        <Notice tone="warning">{t.factorWarning}</Notice>
        <SqlCode sql={statement} />
        <ErrorBox error={action.error} />
        <div class="form-actions">
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button type="submit" variant="primary" isBusy={action.isBusy}>{t.turnOn}</Button>
        </div>
      </Form>
    </Dialog>
  );
}

export function SecondFactor(): JSX.Element {
  const state = useQuery<{ recovery_codes: number }>(FACTOR);
  const dialogs = useDialogs();
  const action = useAction();
  const { isAdmin } = getCaller();
  const factor = state.data?.rows[0];
  const enroll = async (): Promise<void> => {
    const [enrollment] = (await query<Enrollment>(writeAlter("ENROLL TOTP"))).rows;
    dialogs.open((close) => <EnrollmentDialog {...enrollment} onClose={close} />);
  };
  const remove = (): void => dialogs.confirm({ action: common.remove, subject: t.factor, statement: writeAlter("RESET TOTP"), text: t.logInAgain, isDanger: true });
  const button = factor ? isAdmin && <Button onClick={remove}>{common.remove}</Button> : <Button onClick={() => void action.run(enroll)}>{t.setUp}</Button>;
  return (
    <Card title={t.factor} actions={state.data && button}>
      <Loaded state={state}>{() => <p>{factor ? t.hasFactor(factor.recovery_codes) : t.noFactor} {factor && !isAdmin && t.askAdmin}</p>}</Loaded>
      <ErrorBox error={action.error} />
      {dialogs.element}
    </Card>
  );
}
