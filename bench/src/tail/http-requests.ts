/**
 * The requests of a plain HTTP caller. It keeps connections alive, opens a new one whenever all are busy, and retries nothing but a write
 * whose condition has failed.
 */
import { issueKey, issueOf, PAGE, type Issue } from "../commands/indexes-issues.js";
import { BareClient } from "../systems/bare-client.js";
import { ISSUES, STRONG } from "./client-requests.js";
import { checkPage, Conflict, Failed, retried, viewed, type Keys, type Requests } from "./requests.js";

interface Read {
  readonly etag: string;
  readonly value: string;
}

export class HttpCaller {
  readonly #clients = new Map<string, BareClient>();

  /** `url`: of the node that gets the next requests. */
  constructor(public url: string) {}

  /** @throws Failed if the status is not one of success. */
  async send(method: string, path: string, body?: object, headers: Record<string, string> = {}) {
    const client = this.#clients.getOrInsertComputed(this.url, (url) => new BareClient(Number(new URL(url).port), ""));
    const lines = Object.entries({ "content-type": "application/json", ...headers }).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    const answer = await client.send(method, `/v1/${path}`, lines.join(""), body ? JSON.stringify(body) : "");
    const received = answer.body.toString();
    if (answer.status === 412) throw new Conflict();
    if (answer.status >= 300) throw new Failed(`HTTP ${answer.status}`, received);
    return { body: received, context: /\r\nkvorum-context: *(.*)/i.exec(answer.head)?.[1] ?? "" };
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }
}

export function httpRequests(http: HttpCaller, keys: Keys): Requests {
  const document = (key: string): string => `kv/${ISSUES}/${key}?siblings=document`;
  const update = async (key: string): Promise<void> => {
    const { body, context } = await http.send("GET", document(key));
    const changed = viewed(JSON.parse(body) as Issue, 1);
    await http.send("PUT", `${document(key)}&rebase=true`, changed, { "kvorum-context": context });
  };
  const transfer = async (accounts: readonly string[]): Promise<void> => {
    const reads = accounts.map((key) => ({ op: "get", bucket: STRONG, key }));
    const { body } = await http.send("POST", "transactions", { operations: reads });
    const operations = (JSON.parse(body) as { results: Read[] }).results.map(({ etag, value }, at) => ({
      op: "put",
      bucket: STRONG,
      key: accounts[at],
      ifMatch: etag,
      value: JSON.stringify(viewed(JSON.parse(value) as Issue, at === 0 ? -1 : 1)),
    }));
    await http.send("POST", "transactions", { operations });
  };
  return {
    get: () => http.send("GET", document(keys.issue())),
    put() {
      const number = keys.issueNumber();
      return http.send("PUT", document(issueKey(number)), issueOf(number));
    },
    patch() {
      const headers = { "content-type": "application/merge-patch+json" };
      return http.send("PATCH", document(keys.issue()), { state: `seen at ${Date.now()}` }, headers);
    },
    update() {
      const key = keys.issue();
      return retried(() => update(key));
    },
    async find() {
      const query = new URLSearchParams({ equal: JSON.stringify([keys.owner()]), siblings: "document" });
      let count = 0;
      // A node may end a page early, and then gives a cursor.
      while (count < PAGE) {
        query.set("limit", String(PAGE - count));
        const { body } = await http.send("GET", `indexes/${ISSUES}/byOwner?${query}`);
        const { entries, cursor } = JSON.parse(body) as { entries: unknown[]; cursor?: string | null };
        count += entries.length;
        if (!cursor) break;
        query.set("cursor", cursor);
      }
      checkPage(count);
    },
    "strong read": () => http.send("GET", `kv/${STRONG}/${keys.register()}`),
    "strong write": () => http.send("PUT", `kv/${STRONG}/${keys.register()}`, issueOf(keys.issueNumber())),
    transaction() {
      const accounts = keys.twoAccounts();
      return retried(() => transfer(accounts));
    },
  };
}
