/** I1632: `login` tries a token before it saves it, and `logout` removes it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { savedToken } from "../../src/cli/access/saved-tokens.js";
import { FakeKvorum, problem } from "./fake-kvorum.js";
import { runCli } from "./run-cli.js";

const GOOD = `kvorum_${"a1".repeat(26)}`;
const OTHER = `kvorum_${"b2".repeat(26)}`;
let fake: FakeKvorum;
let env: { HOME: string; KVORUM_URL: string };
beforeEach(async () => {
  fake = await FakeKvorum.start();
  fake.documents.set("/v1/openapi.json", {});
  env = { HOME: mkdtempSync(join(tmpdir(), "kvorum-login-")), KVORUM_URL: fake.url };
});
afterEach(async () => {
  await fake.stop();
  rmSync(env.HOME, { recursive: true });
});

const saved = (): string | undefined => savedToken(env, fake.url);

function refuseOther(status: number, name: string): void {
  fake.fault = ({ headers }, response) => {
    if (headers.authorization === `Bearer ${GOOD}`) return false;
    problem(response, status, name, "refused");
    return true;
  };
}

test("a token that the node rejects does not replace the saved one, whatever KVORUM_TOKEN is", async () => {
  refuseOther(401, "unauthorized");
  expect(await runCli(["login", GOOD], { env })).toMatchObject({ exit: 0, err: expect.not.stringContaining("tried") });
  const run = await runCli(["login", OTHER], { env: { ...env, KVORUM_TOKEN: GOOD } });
  expect(run).toMatchObject({ exit: 1, err: expect.stringContaining("does not accept this token") });
  expect(saved()).toBe(GOOD);
});

test("a token with few permissions is saved without a warning", async () => {
  refuseOther(403, "forbidden");
  expect(await runCli(["login", OTHER], { env })).toMatchObject({ exit: 0, err: expect.not.stringContaining("tried") });
  expect([saved(), fake.seen.length]).toEqual([OTHER, 1]);
});

test.each<[string, () => Promise<void> | void]>([
  ["is not running yet", () => fake.stop()],
  ["cannot tell", () => refuseOther(503, "quorum-not-met")],
  ["has no certificates yet", () => void Object.assign(env, { KVORUM_TLS: join(env.HOME, "certs") })],
])("if the node %s, the token is saved with a warning", async (_, prepare) => {
  await prepare();
  const run = await runCli(["login", OTHER], { env });
  expect(run).toMatchObject({ exit: 0, err: expect.stringContaining("could not be tried") });
  expect(saved()).toBe(OTHER);
});

test("logout removes the token, and says when there is none or when another still applies", async () => {
  await runCli(["login", GOOD], { env });
  expect(await runCli(["logout"], { env })).toMatchObject({ exit: 0, err: expect.stringContaining("removed") });
  expect(saved()).toBeUndefined();
  const again = await runCli(["logout"], { env: { ...env, KVORUM_TOKEN: GOOD } });
  expect(again).toMatchObject({ exit: 0, err: expect.stringMatching(/no token is saved[^]*KVORUM_TOKEN/) });
});
