/** What an administrator does once: the key for grants, and some data to look at. Its first writes also add the buckets' rules and indexes, which a page may not. */
import type { LocalCluster } from "kvorum/testing";
import { keyOf, openIssues, openNotes, TEAM } from "./model.js";

const ISSUES: readonly (readonly [board: string, owner: string, title: string])[] = [
  [TEAM, "Ada", "Write the release notes"],
  [TEAM, "Bob", "Search ignores accents"],
  [TEAM, "Ada", "Export invoices as CSV"],
  [TEAM, "Ada", "The date picker starts the week on Sunday"],
  [TEAM, "Bob", "Dark mode for the settings page"],
  [TEAM, "Ada", "Password reset e-mails arrive late"],
  [TEAM, "Ada", "Compress the images of the start page"],
  [TEAM, "Ada", "Remove the old checkout"],
  [keyOf("Ada"), "Ada", "Buy a birthday cake for Bob"],
  [keyOf("Bob"), "Bob", "Book the holiday in June"],
];
const NOTES = "Release on Friday\n\n- Ada writes the announcement\n- Bob tests the upgrade\n\nOpen questions\n- ";

/** Returns the key with which the application's server signs grants. */
export async function setUp(cluster: LocalCluster): Promise<string> {
  const kv = await cluster.connect({ name: "Setup", timeout: "30s" });
  for (const [at, [key, owner, title]] of ISSUES.entries()) {
    const created = Date.now() - (at + 1) * 7 * 3_600_000;
    await openIssues(kv).put({ key, sort: `sample-${at}` }, { title, owner, done: false, created });
  }
  await openNotes(kv).put(TEAM, { text: NOTES });
  await kv.close();

  // The same as `kvorum token create board --grants --right read,write --bucket issues,notes`.
  const response = await fetch(`${cluster.urls[0]}/v1/tokens`, {
    method: "POST",
    headers: { authorization: `Bearer ${cluster.token}`, "content-type": "application/json" },
    body: JSON.stringify({ name: "board", grants: true, rights: ["read", "write"], buckets: ["issues", "notes"] }),
  });
  if (!response.ok) throw new Error(await response.text());
  return ((await response.json()) as { grantKey: string }).grantKey;
}
