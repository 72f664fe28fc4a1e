/** The page's user, the client, and what the page remembers so that it can start offline. */
import { connect, type Kvorum } from "@kvorum/client";
import { useEffect } from "react";
import { USERS } from "../model.js";

export const user = location.pathname.split("/")[1] as string;

/** Calls the board's server. */
export async function post(path: string, body: object = {}): Promise<string> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(path, { method: "POST", headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

/** The client calls this at first, when the grant has expired, and when it lacks a new project. It retries after an error; "" means signed out. */
async function token(): Promise<string> {
  const response = await fetch("grant");
  if (response.status === 401) return "";
  if (!response.ok) throw new Error(`the board's server responded with ${response.status}`);
  return response.text();
}

/** Tries until it has connected. From then on, the client reconnects by itself. */
export async function connectPatiently(onError: (error: Error) => void): Promise<Kvorum> {
  for (;;) {
    try {
      // A session can also end without a sign-out. The next user must not find what the page has remembered for it.
      for (const each of USERS)
        if (`${each}/projects` in localStorage && (await fetch(`/${each}/session`)).status === 401) forget(each);
      const response = await fetch("session");
      if (response.status === 401) location.replace("/");
      return await connect(((await response.json()) as { urls: string[] }).urls, { token });
    } catch (error) {
      onError(error as Error);
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    }
  }
}

/** Returns `value`, or while that is undefined, the last one that this user had under `name` in this browser. */
export function useRemembered<T>(name: string, value: T | undefined): T | undefined {
  useEffect(() => {
    if (value !== undefined) localStorage.setItem(`${user}/${name}`, JSON.stringify(value));
  }, [name, value]);
  return value ?? (JSON.parse(localStorage.getItem(`${user}/${name}`) ?? "null") as T | null) ?? undefined;
}

/** Without the list of projects, the page opens no local copy of notes. The copies stay, because they may have text that is not saved yet. */
export function forget(whom: string): void {
  for (const name of Object.keys(localStorage)) if (name.startsWith(`${whom}/`)) localStorage.removeItem(name);
}

// The user has signed out in another tab.
addEventListener("storage", ({ key, newValue }) => {
  if (key === `${user}/projects` && newValue === null) location.replace("/");
});
