// The first steps in an empty database.

import type { ComponentChildren, JSX } from "preact";
import { getCaller } from "../../api/login.ts";
import { quoteLiteral } from "../../api/quote.ts";
import { common } from "../../i18n/index.ts";
import { getLanguage } from "../../preferences.ts";
import { buildObjectHref, buildPageHref } from "../../registry.ts";
import { buildHref, navigate } from "../../router.ts";
import { Button, EmptyState, Icon, type IconName, PageLayout, StatementDialog } from "../../ui/index.ts";
import { t } from "./messages.ts";

export function InstallShopDialog({ onClose }: { onClose: () => void }): JSX.Element {
  const statement = `CALL sys.install_pack('ecommerce', schema => 'shop', locale => ${quoteLiteral(getLanguage())},\n  history => '7 days', rate => 20)`;
  return (
    <StatementDialog title={t.installShop} submitLabel={t.install} statement={statement} onClose={onClose}
      onDone={() => navigate(buildObjectHref("dashboard", { schema: "shop", name: "live" }))}>
      <p>{t.installText}</p>
    </StatementDialog>
  );
}

function Choice({ icon, title, text, children }: { icon: IconName; title: string; text: string; children: ComponentChildren }): JSX.Element {
  return (
    <section class="card home-choice">
      <span class="empty-icon"><Icon name={icon} /></span>
      <h2>{title}</h2>
      <p class="muted">{text}</p>
      {children}
    </section>
  );
}

export function Welcome({ onInstall }: { onInstall: () => void }): JSX.Element {
  const { writableSchemas, canCreateSchema } = getCaller();
  if (writableSchemas.length === 0 && !canCreateSchema) {
    return <PageLayout title={t.welcome}><EmptyState icon="dashboards" title={t.nothingShared} text={t.nothingSharedText} /></PageLayout>;
  }
  return (
    <div class="home-welcome">
      <PageLayout title={t.welcome} description={t.welcomeText}>
        <div class="home-choices">
          {canCreateSchema && (
            <Choice icon="shop" title={t.shopTitle} text={t.shopText}><Button variant="primary" onClick={onInstall}>{t.installShop}</Button></Choice>
          )}
          <Choice icon="upload" title={t.uploadTitle} text={t.uploadText}><Button href={buildHref(["tables", "upload"])}>{t.uploadTitle}</Button></Choice>
          <Choice icon="sql" title={t.sqlTitle} text={t.sqlText}><Button href={buildPageHref("sql")}>{common.openInEditor}</Button></Choice>
        </div>
      </PageLayout>
    </div>
  );
}
