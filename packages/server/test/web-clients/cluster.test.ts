// tier: short
/** Clients over a WebSocket at real nodes: who gets in, and what they learn (I1040). */
import { expect, test } from "vitest";
import { Sites } from "../embedded/sites.js";
import { onTestFinished } from "vitest";
import { Page } from "./page.js";

test("an embedded node without a peer port serves pages", async () => {
  const sites = new Sites();
  onTestFinished(() => sites.close());
  await sites.start();
  const page = await Page.open(`http://${sites.hq.http}/v1/client`);
  expect(await page.greet()).toMatchObject({ kind: "hello" });
  expect(await page.ask({ kind: "ring" })).toMatchObject({ members: [], owners: [[]] });
  await sites.close();
  await page.closed;
  expect(page.received.at(-1).message).toEqual({ kind: "pong", lastRead: 1 });
});
