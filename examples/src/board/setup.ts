/** What an administrator does once: the key for grants, and some data to look at. Its first writes also add the buckets' rules, which a page may not. */
import type { Kvorum } from "@kvorum/client";
import { KvorumProvider } from "@kvorum/client/yjs";
import type { LocalCluster } from "kvorum/testing";
import * as Y from "yjs";
import { createProject, share } from "./access.js";
import { Issue, issuesOf, Project, PROJECT_BUCKETS, projectsOf, USERS } from "./model.js";

const ISSUES: readonly (readonly [owner: string, title: string, votes: number])[] = [
  ["Ada", "Write the release notes", 0],
  ["Bob", "Search ignores accents", 4],
  ["Ada", "Export invoices as CSV", 2],
  ["Ada", "The date picker starts the week on Sunday", 0],
  ["Bob", "Dark mode for the settings page", 7],
  ["Ada", "Password reset e-mails arrive late", 1],
  ["Ada", "Compress the images of the start page", 0],
  ["Ada", "Remove the old checkout", 0],
];
const NOTES = "Release on Friday\n\n- Ada writes the announcement\n- Bob tests the upgrade\n\nOpen questions\n- ";

/** Returns what the application's server needs: a client, and the key with which it signs grants. */
export async function setUp(cluster: LocalCluster): Promise<{ kv: Kvorum; grantKey: string }> {
  const kv = await cluster.connect({ name: "Server", timeout: "30s" });
  // A page can send anything, so the nodes check what it writes.
  await kv.configure("projects", { schema: Project });
  await kv.configure("issues", { schema: Issue });
  await addSample(kv);
  for (const user of USERS) await createProject(kv, user, `${user}’s list`);

  // The same as `kvorum token create board --grants --right read,write --bucket projects,issues,notes,memberships`.
  const buckets = [...PROJECT_BUCKETS, "memberships"];
  const response = await fetch(`${cluster.urls[0]}/v1/tokens`, {
    method: "POST",
    headers: { authorization: `Bearer ${cluster.token}`, "content-type": "application/json" },
    body: JSON.stringify({ name: "board", grants: true, rights: ["read", "write"], buckets }),
  });
  if (!response.ok) throw new Error(await response.text());
  return { kv, grantKey: ((await response.json()) as { grantKey: string }).grantKey };
}

async function addSample(kv: Kvorum): Promise<void> {
  const project = await createProject(kv, "Ada", "Web shop");
  await share(kv, project, "Ada", "Bob");
  await projectsOf(kv).patch(project, { goal: "Ship version 2.0 before the summer sale" });
  for (const [at, [owner, title, votes]] of ISSUES.entries()) {
    const created = Date.now() - (at + 1) * 7 * 3_600_000;
    await issuesOf(kv, project).put(`sample-${at}`, { title, owner, votes, created });
  }
  const notes = new Y.Doc();
  notes.getText().insert(0, NOTES);
  await new KvorumProvider(kv, "notes", project, notes).destroy();
}
