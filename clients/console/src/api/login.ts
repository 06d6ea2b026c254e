// Logging in and out, and what the logged-in role may do.

import { DEFAULT_TENANT, buildHref, changeHref, navigate, route } from "../router.ts";
import { Store, loadStored, saveStored } from "../store.ts";
import { credential, getTenant, isLoginNeeded, request } from "./http.ts";
import { query } from "./sql.ts";

/** This only hides what would fail: the server checks every statement. */
export interface Abilities {
  isSuperuser: boolean;
  /** A superuser, the tenant's owner or manager, or a role that may create roles. */
  isAdmin: boolean;
  /** Has CREATE on the tenant, which a new schema needs. */
  canCreateSchema: boolean;
  /** The schemas in which the role may create objects. */
  writableSchemas: string[];
  /** All schemas, and those of them in which the console's sessions look up names. */
  schemas: string[];
  searchPath: string[];
  canReadTables: boolean;
  /** The kinds in `sys.objects` of which the role sees at least one. */
  kinds: string[];
}

export interface Caller extends Abilities {
  user: string;
  tenant: string;
  roles: string[];
  /** The user at an identity provider; null for other logins. */
  subject: string | null;
  /** True while the server lets this machine in without a password. */
  isTrusted: boolean;
}

export interface LoginFields {
  tenant: string;
  user: string;
  password: string;
  code?: string;
}

interface Tokens {
  access_token: string;
  refresh_token: string;
  refreshAt: number;
}

export const USER_SCHEMAS = "nspname NOT IN ('information_schema', 'sys', 'cron') AND nspname NOT LIKE 'pg\\_%'";

const ABILITIES = `
SELECT r.rolsuper AS "isSuperuser",
       r.rolsuper OR r.rolcreaterole OR pg_has_role('sl_manage_tenant', 'USAGE')
         OR EXISTS (SELECT 1 FROM pg_database WHERE datname = current_database() AND pg_has_role(datdba, 'USAGE')) AS "isAdmin",
       has_database_privilege(current_database(), 'CREATE') AS "canCreateSchema",
       ARRAY(SELECT nspname::text FROM pg_namespace WHERE ${USER_SCHEMAS} AND has_schema_privilege(oid, 'CREATE') ORDER BY 1)
         AS "writableSchemas",
       ARRAY(SELECT nspname::text FROM pg_namespace) AS schemas, current_schemas(false)::text[] AS "searchPath",
       EXISTS (SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
               WHERE ${USER_SCHEMAS} AND c.relkind IN ('r', 'p', 'v', 'm') AND has_any_column_privilege(c.oid, 'SELECT')
                 AND c.oid NOT IN (SELECT chart_id FROM sys.charts)) AS "canReadTables",
       ARRAY(SELECT DISTINCT kind FROM sys.objects) AS kinds
FROM pg_roles r WHERE r.rolname = current_user`;

const TOKENS_KEY = "sightline.tokens";
const RETURN_KEY = "sightline.return";
/** The server's limit for `return_to`. A longer address waits in the tab's storage. */
const RETURN_BYTES_MAX = 1024;

export const caller = new Store<Caller | undefined>(undefined);

/** For pages, which are shown only after the login. */
export function getCaller(): Caller {
  return caller.value!;
}

/** A key for `loadStored` that other roles and tenants in this browser do not share. */
export function buildCallerKey(name: string): string {
  return `${name}.${JSON.stringify([getCaller().tenant, getCaller().user])}`;
}

let refreshTimer: number | undefined;

function storeTokens(body?: Omit<Tokens, "refreshAt"> & { expires_in: number }): void {
  if (body) sessionStorage.setItem(TOKENS_KEY, JSON.stringify({ ...body, refreshAt: Date.now() + body.expires_in * 500 }));
  else sessionStorage.removeItem(TOKENS_KEY);
}

/** Applies the stored tokens, if there are any, and refreshes them before they expire. */
async function applyTokens(): Promise<void> {
  clearTimeout(refreshTimer);
  const tokens: Tokens | null = JSON.parse(sessionStorage.getItem(TOKENS_KEY) ?? "null");
  credential.accessToken = tokens?.access_token;
  if (!tokens) return;
  if (tokens.refreshAt > Date.now()) {
    refreshTimer = setTimeout(applyTokens, Math.min(tokens.refreshAt - Date.now(), 3_600_000));
    return;
  }
  try {
    storeTokens(await (await request("/api/v1/auth/refresh", { json: { refresh_token: tokens.refresh_token } })).json());
    await applyTokens();
  } catch {
    if (!isLoginNeeded.value) refreshTimer = setTimeout(applyTokens, 10_000);
  }
}

export async function reloadAbilities(): Promise<void> {
  const [abilities] = (await query<Abilities>(ABILITIES)).rows;
  caller.set({ ...getCaller(), ...abilities });
}

/** Finds out who the browser is logged in as. Throws 28000 or 28P01 if it is not. */
export async function resumeLogin(): Promise<void> {
  await applyTokens();
  const me = await (await request(`/api/v1/auth/me?${new URLSearchParams({ tenant: getTenant() })}`)).json();
  const isTrusted = me.method === "trust";
  if (!isTrusted && !credential.accessToken && me.session_id) {
    credential.csrfToken = (await (await request("/api/v1/auth/csrf")).json()).csrf_token;
  }
  if (route.value.query.has("resume")) navigate(sessionStorage.getItem(RETURN_KEY) ?? buildHref([]), { replace: true });
  navigate(changeHref({ tenant: me.tenant === DEFAULT_TENANT ? null : me.tenant, sso: null }), { replace: true });
  const [abilities] = (await query<Abilities>(ABILITIES)).rows;
  caller.set({ ...abilities, user: me.user, tenant: me.tenant, roles: me.roles, subject: me.subject, isTrusted });
  isLoginNeeded.set(false);
}

/** What tells the sessions apart on the Account page. Phones come first, because they also name Linux or Mac. */
function describeDevice(): string {
  const system = ["Android", "iPhone", "iPad", "Windows", "Mac", "Linux"].find((name) => navigator.userAgent.includes(name));
  return system ? `Sightline console, ${system}` : "Sightline console";
}

export async function logIn(fields: LoginFields): Promise<void> {
  const previous = caller.value;
  const cookie = location.protocol === "https:";
  credential.accessToken = undefined;
  const body = await (await request("/api/v1/auth/login", { json: { ...fields, cookie, device: describeDevice() } })).json();
  storeTokens(cookie ? undefined : body);
  saveStored(`provider.${fields.tenant}`, null);
  navigate(changeHref({ tenant: fields.tenant === DEFAULT_TENANT ? null : fields.tenant }), { replace: true });
  // Another role must not see what the previous one has loaded.
  if (previous && (previous.user !== fields.user || previous.tenant !== fields.tenant)) location.reload();
  else await resumeLogin();
}

/** The identity provider that the address names, or that this browser has last used. The server lists none before a login. */
export function findProvider(): string {
  return route.value.query.get("sso") ?? loadStored(`provider.${getTenant()}`, "");
}

/** Leaves for the identity provider, which sends the browser back to the current address. */
export async function logInAtProvider(tenant: string, provider: string): Promise<void> {
  const start = `/api/v1/auth/oidc/${[tenant, provider].map(encodeURIComponent).join("/")}`;
  // A refusal would otherwise replace the form with the server's JSON.
  await request(start, { redirect: "manual" });
  saveStored(`provider.${tenant}`, provider);
  const wanted = changeHref({ tenant });
  sessionStorage.setItem(RETURN_KEY, wanted);
  location.assign(`${start}?return_to=${encodeURIComponent(wanted.length > RETURN_BYTES_MAX ? buildHref([], { tenant, resume: "1" }) : wanted)}`);
}

export async function logOut(): Promise<void> {
  await request("/api/v1/auth/logout", { method: "POST" }).catch((error: unknown) => {
    if (!isLoginNeeded.value) throw error;
  });
  storeTokens();
  location.assign(buildHref([]));
}
