/** `history` of a key for which no overwritten value is kept, as in a consistent bucket. */
import { expect, onTestFinished, test } from "vitest";
import { exitCodes } from "../../src/terminal/exit.js";
import { FakeKvorum } from "./fake-kvorum.js";
import { runCli } from "./run-cli.js";

test("--show says that none is kept, not that the key has no value", async () => {
  const fake = await FakeKvorum.start();
  onTestFinished(() => fake.stop());
  fake.documents.set("/v1/kv/b/k/history", { versions: [] });
  const { exit, err } = await runCli(["history", "b", "k", "--show", "1", "--url", fake.url]);
  expect([exit, err]).toEqual([exitCodes.notFound, expect.stringContaining("history is empty")]);
});
