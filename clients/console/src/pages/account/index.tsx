import type { JSX } from "preact";
import { getCaller } from "../../api/login.ts";
import { common } from "../../i18n/index.ts";
import { PageLayout } from "../../ui/index.ts";
import { Keys } from "./Keys.tsx";
import { t } from "./messages.ts";
import { Password } from "./Password.tsx";
import { SecondFactor } from "./SecondFactor.tsx";
import { Sessions } from "./Sessions.tsx";
import { Deliveries, Links } from "./sharing.tsx";

export default function Account(): JSX.Element {
  // A user of an identity provider may not change the credentials of the role that it shares.
  const { user, subject, isTrusted } = getCaller();
  return (
    <PageLayout title={common.pages.account} description={subject ? t.external(subject, user) : user}>
      {!subject && <div class="columns"><Password />{!isTrusted && <SecondFactor />}</div>}
      <Sessions />
      {!subject && <Keys />}
      <Links />
      <Deliveries />
    </PageLayout>
  );
}
