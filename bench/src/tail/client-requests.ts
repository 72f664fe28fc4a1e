/** The requests through `@kvorum/client` with its defaults, and the data that they need. */
import { json, type Kvorum } from "@kvorum/client";
import { byOwner, issueKey, issueOf, PAGE, type Issue } from "../commands/indexes-issues.js";
import { repeat } from "../measure.js";
import { checkPage, found, viewed, type Keys, type Requests } from "./requests.js";

export const ISSUES = "issues";
export const STRONG = "strong";
/** On a busy machine, nodes that have just started can take longer than the default. */
const FILLING = { timeout: 60_000 };

export async function fill(client: Kvorum, keys: Keys): Promise<void> {
  await client.configure(ISSUES, { indexes: { byOwner } });
  const issues = client.documents<Issue>(ISSUES, FILLING);
  const strong = client.consistentBucket(STRONG, { codec: json<Issue>(), ...FILLING });
  await repeat(keys.records, (number) => issues.put(issueKey(number), issueOf(number)));
  await repeat(keys.registers, async (number) => {
    await strong.put(keys.register(number), issueOf(number));
    await strong.put(keys.account(number), issueOf(number));
  });
}

export function clientRequests(client: Kvorum, keys: Keys): Requests {
  const issues = client.documents<Issue>(ISSUES);
  const strong = client.consistentBucket(STRONG, { codec: json<Issue>() });
  return {
    get: async () => found(await issues.get(keys.issue())),
    put() {
      const number = keys.issueNumber();
      return issues.put(issueKey(number), issueOf(number));
    },
    patch: () => issues.patch(keys.issue(), { state: `seen at ${Date.now()}` }),
    update: () => issues.update(keys.issue(), (old) => viewed(found(old), 1)),
    async find() {
      const page: unknown[] = [];
      for await (const entry of issues.find("byOwner", { equal: [keys.owner()], limit: PAGE })) page.push(entry);
      checkPage(page.length);
    },
    "strong read": async () => found(await strong.get(keys.register())),
    "strong write": () => strong.put(keys.register(), issueOf(keys.issueNumber())),
    transaction() {
      const [from, to] = keys.twoAccounts();
      return client.transaction(async (tx) => {
        const [source, target] = await Promise.all([tx.get(strong, from), tx.get(strong, to)]);
        tx.put(strong, from, viewed(found(source), -1));
        tx.put(strong, to, viewed(found(target), 1));
      });
    },
  };
}
