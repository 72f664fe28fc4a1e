/** What the server and the page share: the users, and the buckets with their schemas and merge rules. */
import type { Kvorum } from "@kvorum/client";
import { z } from "zod";

// The page's content security policy does not let Zod compile code.
z.config({ jitless: true });

export const USERS = ["Ada", "Bob", "Cy"];

/** A project's id is its key in each of these buckets, so one entry of a grant covers all projects of a user. */
export const PROJECT_BUCKETS = ["projects", "issues", "notes"];

export const Project = z.object({ name: z.string().max(60), goal: z.string().max(200).default("") });
export type Project = z.output<typeof Project>;

export const projectsOf = (kv: Kvorum) => kv.documents("projects", { schema: Project });

export const Issue = z.object({
  title: z.string().min(1).max(200),
  owner: z.string(),
  created: z.number(),
  done: z.boolean().default(false),
  votes: z.number().default(0),
});
export type Issue = z.output<typeof Issue>;

/** The sort key of an issue is its id. */
export const issuesOf = (kv: Kvorum, project: string) =>
  kv.documents("issues", { schema: Issue, ordered: true, merge: { "/votes": "sum" } }).collection(project);

/** Who belongs to which project, stored under the key of each. Pages may read this bucket, but only the server writes it. */
const memberships = (kv: Kvorum) =>
  kv.consistentBucket("memberships", { schema: z.object({ since: z.number() }), ordered: true });

export const keyOf = (user: string): string => `user:${user}`;
/** The sort keys are the ids of projects. */
export const projectsOfUser = (kv: Kvorum, user: string) => memberships(kv).collection(keyOf(user));
/** The sort keys are the names of users. */
export const membersOf = (kv: Kvorum, project: string) => memberships(kv).collection(project);

/** The sort keys of either collection, oldest first. */
export async function listOf(collection: ReturnType<typeof membersOf>): Promise<string[]> {
  const items = await collection.range().toArray();
  return items.sort((a, b) => a.value.since - b.value.since).map(({ sort }) => sort);
}
