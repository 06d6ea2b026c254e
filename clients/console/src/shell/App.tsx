// The root: the login, then the navigation around the current page.

import type { ComponentType, JSX } from "preact";
import { useEffect, useErrorBoundary, useState } from "preact/hooks";
import { useAction } from "../api/hooks.ts";
import { isLoginNeeded } from "../api/http.ts";
import { caller, reloadAbilities, resumeLogin } from "../api/login.ts";
import { revision } from "../api/sql.ts";
import { connectionState } from "../api/subscriptions.ts";
import { common } from "../i18n/index.ts";
import { preferences } from "../preferences.ts";
import { PAGES, type Page, type PageProps } from "../registry.ts";
import { useRoute } from "../router.ts";
import { useStore } from "../store.ts";
import { Button } from "../ui/Button.tsx";
import { EmptyState, ErrorBox, Spinner, Toasts, WriteNotices } from "../ui/feedback.tsx";
import { PageLayout } from "../ui/layout.tsx";
import { loadPage } from "./loaders.ts";
import { LoginDialog, LoginPage } from "./Login.tsx";
import { Navigation } from "./Navigation.tsx";

const loadedPages = new Map<Page, ComponentType<PageProps>>();

function LazyPage({ page }: { page: Page }): JSX.Element {
  const route = useRoute();
  const loading = useAction();
  const [crash] = useErrorBoundary((error) => console.error(error));
  const Content = loadedPages.get(page);
  useEffect(() => {
    if (!Content) void loading.run(async () => loadedPages.set(page, await loadPage(page.id)));
  }, []);
  // After an upgrade the server no longer has this version's files, and a reload fetches the new ones.
  if (crash || loading.error) {
    return (
      <EmptyState icon="warning" title={common.pageFailed} text={String((crash ?? loading.error).message)}>
        <Button icon="refresh" onClick={() => location.reload()}>{common.reloadPage}</Button>
      </EmptyState>
    );
  }
  return Content ? <Content route={route} /> : <Spinner />;
}

function Workspace(): JSX.Element {
  const route = useRoute();
  const page = PAGES.find(({ id }) => id === (route.page || "home"));
  const isLost = useStore(connectionState) === "lost";
  // A failure leaves the navigation as it is, and the page reports the cause.
  useEffect(() => revision.subscribe(() => void reloadAbilities().catch(() => {})), []);
  return (
    <div class="shell">
      <a class="skip-link button" href="#content">{common.skipToContent}</a>
      <Navigation current={page?.id} />
      <main id="content" tabIndex={-1}>
        {page ? <LazyPage key={page.id} page={page} /> : <PageLayout title={common.pageNotFound} description={common.pageNotFoundText} parent="home" />}
      </main>
      {isLost && <p class="connection-lost badge tone-warning" role="status">{common.reconnecting}</p>}
      <WriteNotices />
      <Toasts />
    </div>
  );
}

export function App(): JSX.Element {
  useStore(preferences);
  const isKnown = useStore(caller) !== undefined;
  const needsLogin = useStore(isLoginNeeded);
  const start = useAction();
  const [attempt, setAttempt] = useState(0);
  useEffect(() => void start.run(resumeLogin), [attempt]);
  // The page stays behind the dialog, so that its forms keep their input.
  if (isKnown) return <><Workspace />{needsLogin && <LoginDialog />}</>;
  if (needsLogin || start.error?.code === "3D000") return <LoginPage />;
  return <main class="login">{start.error ? <ErrorBox error={start.error} onRetry={() => setAttempt(attempt + 1)} /> : <Spinner />}</main>;
}
