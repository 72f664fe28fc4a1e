/** All access control of the application: who belongs to a project, and the grant that follows from it. */
import { randomBytes } from "node:crypto";
import { signGrant, type Kvorum } from "@kvorum/client";
import { keyOf, listOf, membersOf, PROJECT_BUCKETS, projectsOf, projectsOfUser, USERS } from "./model.js";

/** A grant names all projects of its user, and its length is limited. */
const PROJECTS_MAX = 40;

/** Its message is for the user. */
export class Refusal extends Error {}

export async function grantFor(kv: Kvorum, user: string, grantKey: string): Promise<string> {
  const projects = await listOf(projectsOfUser(kv, user));
  return signGrant(grantKey, {
    user,
    // A grant cannot be revoked, so a member who is removed keeps the project for this long.
    ttl: "1m",
    allow: [
      { buckets: PROJECT_BUCKETS, keys: projects, rights: ["read", "write"] },
      { bucket: "memberships", keys: [keyOf(user), ...projects], rights: ["read"] },
    ],
  });
}

/** Returns its id. The server chooses that, or a user could name another user's project. */
export async function createProject(kv: Kvorum, user: string, name: string): Promise<string> {
  const project = randomBytes(8).toString("hex");
  await checkRoom(kv, user);
  await projectsOf(kv).put(project, { name });
  await join(kv, project, user);
  return project;
}

/** Any member may share a project. */
export async function share(kv: Kvorum, project: string, by: string, user: string): Promise<void> {
  if (!(await projectsOfUser(kv, by).get(project))) throw new Refusal("Only a member can share a project.");
  if (!USERS.includes(user)) throw new Refusal("There is no such user.");
  await checkRoom(kv, user);
  await join(kv, project, user);
}

/** Any member may remove a member, except the last one. */
export function unshare(kv: Kvorum, project: string, by: string, user: string): Promise<void> {
  const members = membersOf(kv, project);
  return kv.transaction(async (tx) => {
    const found = await Promise.all(USERS.map((name) => tx.get(members, name)));
    const names = USERS.filter((_name, at) => found[at] !== undefined);
    if (!names.includes(by)) throw new Refusal("Only a member can remove a member.");
    if (!names.some((name) => name !== user)) throw new Refusal("A project needs a member.");
    tx.delete(members, user);
    tx.delete(projectsOfUser(kv, user), project);
  });
}

/** Requests that race can pass the limit by a few, for which a grant has room. */
async function checkRoom(kv: Kvorum, user: string): Promise<void> {
  if ((await listOf(projectsOfUser(kv, user))).length >= PROJECTS_MAX)
    throw new Refusal(`${user} has ${PROJECTS_MAX} projects already.`);
}

function join(kv: Kvorum, project: string, user: string): Promise<void> {
  const membership = { since: Date.now() };
  return kv.transaction((tx) => {
    tx.put(membersOf(kv, project), user, membership);
    tx.put(projectsOfUser(kv, user), project, membership);
  });
}
