/** The page's user, its client, and what it remembers besides the client's local copy. */
import { connect } from "@kvorum/client";
import { useEffect } from "react";
import { USERS } from "../model.js";
import { drafts } from "./parts.js";

/** The server writes them into the bundle, so the page has them without a network. */
declare const KVORUM_URLS: string[];

export const user = location.pathname.split("/")[1] as string;

let isSigningOut = false;

/** A network can also hang instead of failing. */
const get = (path: string) => fetch(path, { signal: AbortSignal.timeout(5_000) });

/** Calls the board's server. */
export async function post(path: string, body: object = {}): Promise<string> {
  const signal = AbortSignal.timeout(30_000);
  const headers = { "content-type": "application/json" };
  const response = await fetch(path, { method: "POST", headers, body: JSON.stringify(body), signal }).catch(() => {
    throw new Error("The board’s server cannot be reached. Try again when you are online.");
  });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

/** The client calls this at first, when the grant has expired, and when it lacks a new project. It retries after an error; "" means signed out. */
async function token(): Promise<string> {
  // A session can also end without a sign-out. The next user must not find what the page has remembered for it.
  for (const each of USERS)
    if (`${each}/projects` in localStorage && (await get(`/${each}/session`)).status === 401) forget(each);
  const response = await get("grant");
  if (response.ok) return response.text();
  if (response.status !== 401) throw new Error(`the board's server responded with ${response.status}`);
  leave();
  return "";
}

/** With `offline`, this does not wait for the network. Each user has a store of their own. */
export const kv = await connect(KVORUM_URLS, { token, offline: `board/${user}` });

addEventListener("beforeunload", (event) => {
  // The user has agreed to lose the unsent changes, so the editors need not ask again before the page is left.
  if (isSigningOut) event.stopImmediatePropagation();
  else if (drafts.size > 0) event.preventDefault();
});

/** Ends the session, and only then erases the local copy. So if it rejects, the user still has all changes. */
export async function signOut(): Promise<void> {
  isSigningOut = true;
  await post("sign-out").catch((error: unknown) => {
    isSigningOut = false;
    throw error;
  });
  forget(user);
  await kv.offline
    .erase()
    .catch((error: Error) => alert(`You are signed out, but the local copy was not erased: ${error.message}`));
  location.replace("/");
}

/** Goes to the sign-in. A sign-out does that itself, when it has erased the copies. */
function leave(): void {
  if (!isSigningOut) location.replace("/");
}

/**
 * Returns `value`, or while that is undefined, the last one that this user had under `name` in this browser. It is for the memberships,
 * which the page only reads: the client keeps copies of the documents that it edits.
 */
export function useRemembered<T>(name: string, value: T | undefined): T | undefined {
  useEffect(() => {
    if (value !== undefined) localStorage.setItem(`${user}/${name}`, JSON.stringify(value));
  }, [name, value]);
  return value ?? (remembered(name) as T | undefined);
}

export function remembered(name: string): unknown {
  return JSON.parse(localStorage.getItem(`${user}/${name}`) ?? "null") ?? undefined;
}

/** Without the list of projects, the page opens no local copy. The copies stay, because they may have changes that are not sent yet. */
function forget(whom: string): void {
  for (const name of Object.keys(localStorage)) if (name.startsWith(`${whom}/`)) localStorage.removeItem(name);
}

// The user has signed out in another tab.
addEventListener("storage", ({ key, newValue }) => {
  if (key === `${user}/projects` && newValue === null) leave();
});
