/** Signed-in users of the console, each with a browser of their own and several tabs. */
import type { Locator, Page } from "playwright-core";
import { onTestFinished } from "vitest";
import { looks, openPage, type ConsolePage, type Look } from "../support/browser.js";
import { jsonOf } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";

export const JSON_TYPE = { "content-type": "application/json" };

export interface User extends ConsolePage {
  readonly token: string;
  /** Opens the first tab's address once more. */
  newTab(): Promise<Page>;
}

export const valueOn = (page: Page): Locator => page.getByRole("textbox", { name: "Value" });

let users = 0;

export async function openAsUser(node: KvorumNode, at: string, look: Look = "light"): Promise<User> {
  const name = `user${++users}`;
  const order = JSON.stringify({ name, rights: ["observe", "read", "list", "write"] });
  const { token } = jsonOf<{ token: string }>(await node.http.send("POST", "/v1/tokens", JSON_TYPE, order));
  const opened = await openPage(`${node.http.url}/health/live`, looks[look]);
  const context = opened.page.context();
  onTestFinished(() => context.close());
  // The form would load each tab twice. A tab keeps its `name`, so that it stays signed out after a sign-out.
  await context.addInitScript(`if (name === "" && location.protocol === "http:") {
    name = "used";
    sessionStorage.setItem("kvorum-token", "${token}");
    sessionStorage.setItem("kvorum-token-name", "${name}");
  }`);
  const visit = async (page: Page): Promise<Page> => {
    await page.goto(`${node.http.url}/#${at}`);
    return page;
  };
  await visit(opened.page);
  return { ...opened, token, newTab: async () => visit(await context.newPage()) };
}

export function patch({ http }: KvorumNode, key: string, body: object): Promise<unknown> {
  const type = { "content-type": "application/merge-patch+json" };
  return http.send("PATCH", `/v1/kv/${key}?siblings=document`, type, JSON.stringify(body));
}

export async function valuesOf({ http }: KvorumNode, key: string): Promise<string[]> {
  return (await http.envelope(`/v1/kv/${key}`)).siblings.map(({ value }) => value);
}

/** Lets the page's next write reach the node, and drops the answer. */
export async function loseNextAnswer(page: Page): Promise<void> {
  let isLost = false;
  await page.route(/\/v1\/(kv|conflicts)\//, async (route) => {
    if (isLost || route.request().method() === "GET") return route.fallback();
    isLost = true;
    await route.fetch();
    await route.abort();
  });
}
