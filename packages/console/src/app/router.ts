/** Where the user is: `#/page/part/part?name=value`. After the `#`, so that a node serves one page, and a proxy may serve it below any path. */
import { computed, signal } from "@preact/signals";
import type { KeyName } from "../data/names.js";

export interface Route {
  /** The page's first word, as `cluster`; empty at the start. */
  readonly page: string;
  /** The rest of the address, decoded: a key may contain slashes. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

const hash = signal(location.hash);
addEventListener("hashchange", () => (hash.value = location.hash));

export const route = computed<Route>(() => routeOf(hash.value));

export function routeOf(text: string): Route {
  const [path = "", query = ""] = text.replace(/^#?\/?/, "").split(/\?(.*)/s);
  const [page = "", ...parts] = path.split("/").map(decoded);
  return { page, parts: parts.filter((part) => part !== ""), query: new URLSearchParams(query) };
}

/** The address of a page, for `href`. Empty values of `query` are left out. */
export function link(
  page: string,
  parts: readonly string[] = [],
  query: Readonly<Record<string, string>> = {},
): string {
  const path = [page, ...parts].map(encodeURIComponent).join("/");
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== "")).toString();
  return `#/${path}${text === "" ? "" : `?${text}`}`;
}

/** The address of a key or an item on a page. */
export function linkTo(
  page: string,
  { bucket, key, sort }: KeyName,
  query: Readonly<Record<string, string>> = {},
): string {
  const to = link(page, [bucket, key], query);
  return sort === undefined ? to : `${to}${to.includes("?") ? "&" : "?"}sort=${encodeURIComponent(sort)}`;
}

/** The reverse of {@link linkTo}. Bucket and key are empty if the address names none. */
export function nameIn({ parts: [bucket = "", key = ""], query }: Route): KeyName {
  return { bucket, key, sort: query.get("sort") ?? undefined };
}

/** Goes to an address made by {@link link}. `replace`: the new page takes the current one's place in the browser's history. */
export function go(to: string, replace = false): void {
  if (replace) history.replaceState(null, "", to);
  else location.hash = to;
  // The browser's event comes later.
  hash.value = location.hash;
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
