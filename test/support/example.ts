/** Runs an application of examples/ as its README says, and opens it in browsers whose network a test can cut. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { Cable } from "../../examples/src/till/cable.js";
import { looks, openPage, type ConsolePage, type Look } from "./browser.js";
import { DEADLINE_MS } from "./until.js";

export interface Example {
  readonly url: string;
  /** Ends it with Ctrl-C, and expects the exit code 0. */
  stop(): Promise<void>;
}

export interface Device extends ConsolePage {
  readonly network: Cable;
  readonly newTab: () => Promise<Page>;
}

export const soon = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: DEADLINE_MS });

export async function startExample(name: string): Promise<Example> {
  const main = fileURLToPath(new URL(`../../examples/dist/${name}/main.js`, import.meta.url));
  const child = spawn(process.execPath, [main, "--port", "0"], { stdio: ["ignore", "pipe", "inherit"] });
  const exit = once(child, "exit");
  const url = String(/http\S+/.exec(String(await Promise.race([once(child.stdout, "data"), exit]))));
  return {
    url,
    async stop() {
      child.kill("SIGINT");
      expect(await exit).toEqual([0, null]);
    },
  };
}

/** A browser profile of its own, which is closed after the test. An exception in any of its tabs fails the test. */
export async function openDevice({ url }: Example, look: Look = "light"): Promise<Device> {
  const network = await Cable.to(new URL(url));
  const opened = await openPage(network.url, looks[look]);
  const context = opened.page.context();
  const errors: string[] = [];
  context.on("weberror", (error) => errors.push(String(error.error().stack)));
  onTestFinished(async () => {
    await context.close();
    expect([...opened.mistakes, ...errors]).toEqual([]);
  });
  const newTab = async (): Promise<Page> => {
    const tab = await context.newPage();
    await tab.goto(network.url);
    return tab;
  };
  return { ...opened, network, newTab };
}
