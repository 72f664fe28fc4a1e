/** The requests of a plain HTTP caller, which go to all nodes in turn. Each write has an idempotency key, as those of the clients have. */
import { randomUUID } from "node:crypto";
import type { HttpCaller } from "../tail/http-requests.js";
import { Failed, retried } from "../tail/requests.js";
import {
  BATCH,
  checkCount,
  ORDERS_OF_OWNER,
  PAGE,
  visited,
  type Data,
  type OwnedOrder,
  type Requests,
} from "./requests.js";

interface Result {
  readonly status?: number;
  readonly etag: string;
  readonly value: string;
}

const MERGE_PATCH = { "content-type": "application/merge-patch+json" };

export function httpRequests(nodes: readonly HttpCaller[], data: Data): Requests {
  let turn = 0;
  const send: HttpCaller["send"] = (...request) => (nodes[turn++ % nodes.length] as HttpCaller).send(...request);
  const write: HttpCaller["send"] = (method, path, body, headers) =>
    send(method, path, body, { "idempotency-key": randomUUID(), ...headers });
  const document = (bucket: string): string => `kv/${bucket}/${data.key()}?siblings=document`;
  const read = async (path: string): Promise<{ readonly value: OwnedOrder; readonly context: string }> => {
    const { body, context } = await send("GET", path);
    return { value: JSON.parse(body) as OwnedOrder, context };
  };
  const patch = async (bucket: string): Promise<unknown> =>
    JSON.parse((await write("PATCH", document(bucket), { status: data.status() }, MERGE_PATCH)).body);
  const resultsOf = ({ body }: { readonly body: string }): Result[] => {
    const { results } = JSON.parse(body) as { results: Result[] };
    for (const { status = 200 } of results) if (status >= 300) throw new Failed(`HTTP ${status}`);
    return results;
  };
  const gets = (bucket: string, keys: readonly string[]): object => ({
    operations: keys.map((key) => ({ op: "get", bucket, key })),
  });
  /** A node may end a page early, and then gives a cursor. */
  const checkQuery = async (parameters: Record<string, string>, wanted: number): Promise<void> => {
    const query = new URLSearchParams({ equal: JSON.stringify([data.owner()]), ...parameters });
    let total = 0;
    while (total < wanted) {
      if (query.has("limit")) query.set("limit", String(wanted - total));
      const { body } = await send("GET", `indexes/indexed/byOwner?${query}`);
      const page = JSON.parse(body) as { entries?: unknown[]; count?: number; cursor?: string | null };
      total += page.count ?? page.entries?.length ?? 0;
      if (!page.cursor) break;
      query.set("cursor", page.cursor);
    }
    checkCount(total, wanted);
  };
  return {
    get: () => read(document("orders")),
    put: () => write("PUT", document("orders"), data.changed()),
    patch: () => patch("orders"),
    "minimal-patch": () =>
      write("PATCH", document("orders"), { status: data.status() }, { ...MERGE_PATCH, prefer: "return=minimal" }),
    update() {
      const path = document("orders");
      return retried(async () => {
        const { value, context } = await read(path);
        await write("PUT", `${path}&rebase=true`, visited(value), { "kvorum-context": context });
      });
    },
    async save() {
      const path = document("orders");
      const { value: base, context } = await read(path);
      const headers = { "content-type": "application/vnd.kvorum.save+json", "kvorum-context": context };
      await write("PUT", path, { base, value: visited(base) }, headers);
    },
    "schema-patch": () => patch("checked"),
    "subscribed-patch": () => patch("subscribed"),
    find: () => checkQuery({ siblings: "document", limit: String(PAGE) }, PAGE),
    async query() {
      const where = { owner: data.owner(), visits: { $gte: 0 } };
      let total = 0;
      let cursor: string | undefined;
      do {
        const { body } = await send("POST", "queries/indexed", { where, limit: PAGE - total, cursor });
        const page = JSON.parse(body) as { entries: unknown[]; cursor?: string | null };
        total += page.entries.length;
        cursor = page.cursor ?? undefined;
      } while (total < PAGE && cursor !== undefined);
      checkCount(total, PAGE);
    },
    count: () => checkQuery({ count: "true" }, ORDERS_OF_OWNER),
    "get-many": async () => resultsOf(await send("POST", "batch?siblings=document", gets("orders", data.keys(BATCH)))),
    async "put-many"() {
      const put = (key: string): object => ({
        op: "put",
        bucket: "orders",
        key,
        value: JSON.stringify(data.changed()),
      });
      resultsOf(await write("POST", "batch?siblings=document", { operations: data.keys(BATCH).map(put) }));
    },
    "consistent-get": () => read(`kv/strong/${data.key()}`),
    "consistent-put": () => write("PUT", `kv/strong/${data.key()}`, data.changed()),
    transaction() {
      const keys = data.keys(2);
      return retried(async () => {
        const reads = resultsOf(await send("POST", "transactions", gets("strong", keys)));
        const operations = reads.map(({ etag, value }, at) => ({
          op: "put",
          bucket: "strong",
          key: keys[at],
          ifMatch: etag,
          value: JSON.stringify(visited(JSON.parse(value) as OwnedOrder)),
        }));
        await write("POST", "transactions", { operations });
      });
    },
  };
}
