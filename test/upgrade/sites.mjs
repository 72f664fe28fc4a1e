/**
 * The requests to two linked sites that go both to a release, when its data is stored, and to today's build on that
 * data. A site is the URL of one of its members.
 */
const ENVELOPE = "application/vnd.kvorum+json";
export const PATCH = "application/vnd.kvorum.patch+json";

export async function send(site, method, path, value, headers) {
  const reply = await fetch(`${site}/v1/${path}`, {
    method,
    ...(value !== undefined && { body: JSON.stringify(value) }),
    headers: { connection: "close", "content-type": "application/json", ...headers },
  });
  const text = await reply.text();
  if (!reply.ok && reply.status !== 404) throw new Error(`${method} ${path}: ${reply.status} ${text}`);
  return reply.status === 200 ? JSON.parse(text) : undefined;
}

/** The document with its open questions; undefined if it is missing. */
export async function documentAt(site, key, headers) {
  const found = await send(site, "GET", `kv/${key}?siblings=document`, undefined, { accept: ENVELOPE, ...headers });
  const questionOf = ({ path, kind, ancestor, candidates }) => ({
    path,
    kind,
    ancestor,
    candidates: candidates.map(({ value }) => value),
  });
  return found && { value: found.merged, questions: (found.paths ?? []).map(questionOf) };
}

export const edit = (site, key, patch, headers) =>
  send(site, "PATCH", `kv/${key}?siblings=document`, patch, {
    "content-type": "application/merge-patch+json",
    ...headers,
  });

export const add = (site, key, amount, headers) =>
  edit(site, key, { increment: { "/count": amount } }, { "content-type": PATCH, ...headers });

/** Writes whose receipts are in the journal alone, because later writes have pushed them out of their keys' states. */
export const namedWrites = {
  ticket: (site) =>
    send(site, "PATCH", "kv/tickets/next", { increment: { "/n": 1 } }, { "content-type": PATCH, ...named("ticket") }),
  cart: (site) => send(site, "PUT", "kv/carts/ada", "tea", named("cart")),
};

const named = (name) => ({ "idempotency-key": name });

/** All that the inviting site holds. */
export async function contentAt(site) {
  const keys = ["shelf/title", "shelf/pen", "shelf/gone", "shelf/set", "carts/ada"];
  const documents = await Promise.all(keys.map(async (key) => [key, (await documentAt(site, key)) ?? null]));
  return { ...Object.fromEntries(documents), ticket: await send(site, "GET", "kv/tickets/next") };
}
