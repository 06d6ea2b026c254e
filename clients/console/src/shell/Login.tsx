import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useAction } from "../api/hooks.ts";
import { getTenant } from "../api/http.ts";
import { caller, findProvider, logIn, logInAtProvider } from "../api/login.ts";
import { reloadQueries } from "../api/sql.ts";
import { common } from "../i18n/index.ts";
import { choose, getLanguage } from "../preferences.ts";
import { Button } from "../ui/Button.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { ErrorBox, Notice } from "../ui/feedback.tsx";
import { TextField } from "../ui/fields.tsx";
import { Form } from "../ui/forms.tsx";
import { Icon } from "../ui/Icon.tsx";
import { useTitle } from "../ui/layout.tsx";

function PasswordForm(): JSX.Element {
  const [user, setUser] = useState(caller.value?.user ?? "");
  const [password, setPassword] = useState("");
  const [tenant, setTenant] = useState(getTenant());
  const [code, setCode] = useState("");
  const action = useAction();
  const submit = async (): Promise<void> => {
    const isResuming = caller.value !== undefined;
    await logIn({ tenant, user, password, code: code.trim() || undefined });
    if (isResuming) reloadQueries();
  };
  return (
    <Form onSubmit={() => void action.run(submit)}>
      {!isSecureContext && <Notice tone="warning">{common.notEncrypted}</Notice>}
      <TextField label={common.user} required autocomplete="username" value={user} onChange={setUser} />
      <TextField label={common.password} required type="password" autocomplete="current-password" value={password} onChange={setPassword} />
      <TextField label={common.tenant} required value={tenant} onChange={setTenant} />
      <TextField label={common.oneTimeCode} hint={common.oneTimeCodeHint} autocomplete="one-time-code" value={code} onChange={setCode} />
      <ErrorBox error={action.error} />
      <Button type="submit" variant="primary" isBusy={action.isBusy}>{common.logIn}</Button>
    </Form>
  );
}

function ProviderForm(): JSX.Element {
  const [provider, setProvider] = useState(findProvider);
  const [tenant, setTenant] = useState(getTenant());
  const action = useAction();
  const name = provider.trim();
  return (
    <Form onSubmit={() => void action.run(() => logInAtProvider(tenant, name))}>
      <TextField label={common.provider} hint={common.providerHint} required value={provider} onChange={setProvider} />
      <TextField label={common.tenant} required value={tenant} onChange={setTenant} />
      <ErrorBox error={action.error} />
      <Button type="submit" variant="primary" disabled={!name} isBusy={action.isBusy}>{name ? common.continueWith(name) : common.logIn}</Button>
    </Form>
  );
}

function LoginForm(): JSX.Element {
  const [isExternal, setExternal] = useState(findProvider() !== "");
  // An identity provider's login is a cookie, which needs https.
  if (location.protocol !== "https:") return <PasswordForm />;
  return (
    <div class="stack">
      {isExternal ? <ProviderForm /> : <PasswordForm />}
      <Button onClick={() => setExternal(!isExternal)}>{isExternal ? common.usePassword : common.singleSignOn}</Button>
    </div>
  );
}

export function LoginPage(): JSX.Element {
  useTitle(common.logIn);
  const isChinese = getLanguage() === "zh";
  return (
    <main class="login">
      <span class="logo"><Icon name="logo" /></span>
      <h1>{common.logInTitle}</h1>
      <div class="card"><div class="card-body"><LoginForm /></div></div>
      <Button variant="quiet" onClick={() => choose({ language: isChinese ? "en" : "zh" })}>
        <span lang={isChinese ? "en" : "zh-CN"}>{isChinese ? "English" : "中文"}</span>
      </Button>
    </main>
  );
}

export function LoginDialog(): JSX.Element {
  return (
    <Dialog title={common.logInTitle} onClose={() => location.reload()}>
      <p class="muted">{common.sessionEnded}</p>
      <LoginForm />
    </Dialog>
  );
}
