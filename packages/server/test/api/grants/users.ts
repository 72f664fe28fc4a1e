/** A node that asks for credentials, with the keys of several users, and a grant for one of them: ada. */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, vi } from "vitest";
import { open, signGrant, type GrantEntry } from "kvorum";

const indexes = { all: { paths: ["/n"] }, own: { paths: ["/n"], local: true } };
/** Ada has keys in all of these. */
export const SHARED = {
  plain: { merge: { "/sum": "sum" } },
  ordered: { ordered: true, indexes },
  consistent: { consistency: "consistent" },
} as const;
/** Ada has no right here, although the token has, and a key has her name. */
export const CLOSED = "closed";
export const OWN_KEY = "ada";
export const OWN_PREFIX = "ada/";
/** The other user whom requests name. The name begins like ada's. */
export const OTHER = "adam";
/** No request has these names or values. */
const UNNAMED = ["zelda", "ada:zelda", "adam/zelda", "adam/zelda2"];
const SECRETS = /zelda|SECRET/;

export const allow: GrantEntry[] = Object.keys(SHARED).flatMap((bucket) => [
  { bucket, key: OWN_KEY, rights: ["read", "list", "write"] },
  { bucket, prefix: OWN_PREFIX, rights: ["read", "list", "write"] },
]);

/** Whether a text has another user's value or name, also in base64 as in a cursor. */
export function reveals(text: string): boolean {
  const decoded = (text.match(/[\w+/-]{8,}/g) ?? []).flatMap((word) =>
    [0, 1, 2, 3].map((from) => Buffer.from(word.slice(from), "base64").toString("latin1")),
  );
  return [text, ...decoded].some((each) => SECRETS.test(each));
}

export type Users = Awaited<ReturnType<typeof openUsers>>;

export async function openUsers() {
  const data = await mkdtemp(join(tmpdir(), "kvorum-grants-"));
  const listen = "127.0.0.1:0";
  const node = await open({ data, listen, http: listen, partitions: 64, auth: true });
  const admin = (await readFile(join(data, "admin-token"), "utf8")).trim();
  const send = (token: string, method: string, path: string, body?: string, headers = {}): Promise<Response> =>
    fetch(`http://${node.http}${path}`, {
      method,
      body,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json", ...headers },
    });
  const asAdmin = async (method: string, path: string, body?: object) => {
    const response = await send(admin, method, path, body && JSON.stringify(body));
    const text = await response.text();
    expect([path, response.ok, text]).toEqual([path, true, text]);
    return text === "" ? undefined : JSON.parse(text);
  };
  const isOwn = (bucket: string, key: string): boolean =>
    bucket !== CLOSED && (key === OWN_KEY || key.startsWith(OWN_PREFIX));

  const buckets = { ...SHARED, [CLOSED]: { consistency: "consistent" } };
  for (const [bucket, settings] of Object.entries(buckets)) {
    await asAdmin("PUT", `/v1/buckets/${bucket}`, settings);
    const writes = [OWN_KEY, `${OWN_PREFIX}1`, `${OWN_PREFIX}2`, OTHER, ...UNNAMED].map(async (key) => {
      const path = `/v1/kv/${bucket}/${encodeURIComponent(key)}`;
      // Two writes without a context make a conflict.
      for (const n of [1, 2]) await asAdmin("PUT", path, { n, text: isOwn(bucket, key) ? "own" : "SECRET" });
    });
    await Promise.all(writes);
  }
  const isBuilt = async () => (await asAdmin("GET", "/v1/indexes/ordered")).indexes.every(({ ready }) => ready);
  await vi.waitUntil(isBuilt, { timeout: 60_000 });

  // With all rights, so that each refusal is due to the grant.
  const rights = ["read", "list", "write", "configure", "observe", "operate", "administer", "backup"];
  const { grantKey } = await asAdmin("POST", "/v1/tokens", { name: "app", rights, grants: true });
  return {
    data,
    node,
    send,
    asAdmin,
    grantKey: grantKey as string,
    grant: await signGrant(grantKey, { user: "ada", ttl: "1h", allow }),
    /** All that ada must not change. */
    async ofOthers(): Promise<unknown> {
      const ofBucket = async (bucket: string) => [
        await asAdmin("GET", `/v1/buckets/${bucket}`),
        (await asAdmin("GET", `/v1/kv/${bucket}?values=true`)).entries.filter(({ key }) => !isOwn(bucket, key)),
      ];
      return Promise.all([asAdmin("GET", "/v1/tokens"), ...Object.keys(buckets).map(ofBucket)]);
    },
    async close(): Promise<void> {
      await node.close();
      await rm(data, { recursive: true, force: true });
    },
  };
}
