// Connects the script of the server's own dashboard pages to the console's login, router and preferences.

import { removeView } from "../../../../../server/api/src/dashboard/address.js";
import type { Host } from "../../../../../server/api/src/dashboard/board.js";
import { SqlError } from "../../api/error.ts";
import { buildServerPath, credential, getTenant, request } from "../../api/http.ts";
import { type QualifiedName, parseName } from "../../api/quote.ts";
import { buildObjectHref } from "../../registry.ts";
import { navigate, route } from "../../router.ts";
import { getChartOptions } from "../../ui/index.ts";

/** The query parameters that belong to the console. */
const OWN_PARAMETERS = ["tenant", "tab"];

/** The filters and drills in the current address, its tab, and the views of its tables. */
export function readAddress(): URLSearchParams {
  return new URLSearchParams([...route.value.query].filter(([name]) => !OWN_PARAMETERS.includes(name)));
}

/** Only the filters and drills, so that a file or a link has all tabs. */
export function readFilters(): URLSearchParams {
  return removeView(readAddress());
}

/** Unlike `buildHref`, it keeps an empty value, which means NULL. */
function appendAddress(href: string, address: URLSearchParams): string {
  return String(address) ? `${href}${href.includes("?") ? "&" : "?"}${address}` : href;
}

async function fetchPage(url: string): Promise<Response> {
  try {
    return await request(url, { cache: "no-cache" });
  } catch (error) {
    // The script recognises an unreachable server by the error that `fetch` throws.
    throw error instanceof SqlError && /^(08|57P)/.test(error.code) ? new TypeError(error.message) : error;
  }
}

export function createHost(kind: "chart" | "dashboard", name: QualifiedName): Host {
  return {
    path: buildServerPath(kind, name, "html"),
    socketPath: `/ws/${encodeURIComponent(getTenant())}`,
    options: getChartOptions(),
    fetch: fetchPage,
    describeCredential: () => ({ token: credential.accessToken }),
    navigate: (address, replace) => navigate(appendAddress(buildObjectHref(kind, name), address), { replace }),
    openDashboard: (target, address) => navigate(appendAddress(buildObjectHref("dashboard", parseName(target)), address)),
  };
}
