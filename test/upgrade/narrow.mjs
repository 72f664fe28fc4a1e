/**
 * The reads of an office with indexes, grants and narrow links that go both to a release, when its data is stored, and to
 * today's build on that data. A site is `{ url, token? }`.
 */
import { documentAt, send } from "./sites.mjs";

export const signedIn = ({ token }) => (token === undefined ? {} : { authorization: `Bearer ${token}` });

export const documentOf = (site, key) => documentAt(site.url, key, signedIn(site));

export async function statusOf(site, method, path) {
  const headers = { connection: "close", ...signedIn(site) };
  const reply = await fetch(`${site.url}/v1/${path}`, { method, headers, ...(method === "PUT" && { body: "{}" }) });
  await reply.arrayBuffer();
  return reply.status;
}

/** A page of a search, with the items' names. */
export async function found(site, index, query = {}) {
  const path = `indexes/${index}?${new URLSearchParams(query)}`;
  const { entries, cursor } = await send(site.url, "GET", path, undefined, signedIn(site));
  return { names: entries.map(({ key, sort }) => sort ?? key), cursor };
}

/** All that the office holds. `user`: the office, with a grant for Ada's chores and the team red. */
export async function officeContent(office, user) {
  const get = (path) => send(office.url, "GET", path, undefined, signedIn(office));
  const names = async (...search) => (await found(...search)).names;
  return {
    byStock: await names(office, "goods/byStock"),
    byTag: await names(office, "goods/byTag", { equal: '["sale"]' }),
    byBalance: await names(office, "accounts/byBalance", { reverse: true }),
    open: await names(user, "chores/byDone", { key: "ada", equal: "[false]" }),
    granted: {
      own: await statusOf(user, "GET", "kv/notes/red%2Fplan"),
      foreign: await statusOf(user, "GET", "kv/notes/blue%2Fplan"),
      written: await statusOf(user, "PUT", "kv/notes/red%2Fplan"),
    },
    counted: await documentOf(office, "goods/counted"),
    racedDelete: await documentOf(office, "notes/raced"),
    discarded: await get("kv/notes/discarded/history"),
    links: (await get("links")).links.map(({ name, buckets, prefix = null, readOnly = false }) => ({
      name,
      buckets,
      prefix,
      readOnly,
    })),
  };
}
