import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { getCaller } from "../../api/login.ts";
import { quoteIdentifier, quoteLiteral } from "../../api/quote.ts";
import { useDialogs } from "../../automation/dialogs.tsx";
import { common } from "../../i18n/index.ts";
import { Button, Card, Notice, StatementDialog, TextField, showToast } from "../../ui/index.ts";
import { t } from "./messages.ts";

function PasswordDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const [password, setPassword] = useState("");
  const [repeated, setRepeated] = useState("");
  const write = (text: string): string => `ALTER ROLE ${quoteIdentifier(getCaller().user)} PASSWORD ${quoteLiteral(text)}`;
  const isMistyped = !password.startsWith(repeated);
  return (
    <StatementDialog title={t.changePassword} submitLabel={common.save} onClose={onClose} onDone={() => showToast(t.passwordChanged)}
      statement={password && password === repeated ? write(password) : null} shownStatement={write("********")}>
      <TextField label={t.newPassword} required type="password" autocomplete="new-password" value={password} onChange={setPassword} />
      <TextField label={t.repeatPassword} required type="password" autocomplete="new-password" value={repeated} onChange={setRepeated}
        hint={isMistyped ? t.mismatch : undefined} />
      <Notice>{t.logInAgain}</Notice>
    </StatementDialog>
  );
}

export function Password(): JSX.Element {
  const dialogs = useDialogs();
  return (
    <Card title={common.password} actions={<Button onClick={() => dialogs.open((close) => <PasswordDialog onClose={close} />)}>{t.changePassword}</Button>}>
      <p>{getCaller().isTrusted ? common.trusted : t.passwordText}</p>
      {dialogs.element}
    </Card>
  );
}
