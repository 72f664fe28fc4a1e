/** The main rows for documents over HTTP, with the requests that the HTTP guide teaches. */
import { randomUUID } from "node:crypto";
import { KvorumError } from "@kvorum/client";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import type { RowName } from "../rows.js";
import { COUNTERS, DOCUMENTS, targetOfCall, type Order } from "./documents.js";
import { askerOf, type Answer } from "./http-target.js";

/** The client's rows of the same names load the keys. */
export function httpDocumentRows(urls: readonly string[]): Partial<Record<RowName, Target>> {
  const plain = askerOf(urls, DOCUMENTS);
  const counted = askerOf(urls, COUNTERS);
  const write = (ask: typeof plain, method: string, target: string, type: string, json: object, context = "") => {
    const body = Buffer.from(JSON.stringify(json));
    const headers = { "content-type": type, "content-length": body.length, "idempotency-key": randomUUID() };
    return ask(method, target, context === "" ? headers : { ...headers, "kvorum-context": context }, body);
  };
  const get = async (key: string): Promise<Answer> => expected(200, await plain("GET", `${key}?siblings=document`, {}));
  const patch = async (ask: typeof plain, key: string, type: string, json: object): Promise<unknown> =>
    jsonOf(expected(200, await write(ask, "PATCH", `${key}?siblings=document`, type, json)));
  const update = async (key: string): Promise<Answer> => {
    let answer = await get(key);
    for (let old = jsonOf(answer) as Order; ; old = (jsonOf(answer) as { merged: Order }).merged) {
      const value = { ...old, visits: old.visits + 1 };
      const context = answer.headers["kvorum-context"] as string;
      answer = await write(plain, "PUT", `${key}?siblings=document&rebase=true`, "application/json", value, context);
      if (answer.status !== 412) return expected(204, answer);
    }
  };
  let step = 0;
  return {
    "document-get": targetOfCall((key) => get(key).then(jsonOf)),
    "document-patch": targetOfCall((key) =>
      patch(plain, key, "application/merge-patch+json", { status: `step ${++step}` }),
    ),
    "document-update": targetOfCall(update),
    "document-increment": targetOfCall((key) =>
      patch(counted, key, "application/vnd.kvorum.patch+json", { increment: { "/visits": 1 } }),
    ),
  };
}

function expected(status: number, answer: Answer): Answer {
  if (answer.status === status) return answer;
  throw new KvorumError("unreachable", `the response is ${answer.status}: ${answer.body.toString()}`);
}

function jsonOf({ body }: Answer): unknown {
  return JSON.parse(body.toString());
}
