/** A command in a node's container needs no token if the node's folder has the administrator's. It is sent to this node alone. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cli, type Services } from "../../src/cli/cli.js";
import { processIo } from "../../src/terminal/io.js";

test("the token in the data folder is used for the node on this machine only, and if there is no other", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-token-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "admin-token"), "kvorum_admin\n");
  const tokenWith = (env: Readonly<Record<string, string>>, url?: string): string | undefined => {
    const cli = new Cli({ ...processIo(), env: { HOME: folder, KVORUM_DATA: folder, ...env } }, {} as Services);
    return cli.tokenFor(url === undefined ? {} : { url });
  };
  expect(tokenWith({})).toBe("kvorum_admin");
  expect(tokenWith({ KVORUM_TOKEN: "kvorum_other" })).toBe("kvorum_other");
  expect(tokenWith({}, "http://elsewhere:7400")).toBeUndefined();
  expect(tokenWith({ KVORUM_URL: "http://elsewhere:7400" })).toBeUndefined();
  expect(tokenWith({ KVORUM_DATA: join(folder, "none") })).toBeUndefined();
});
