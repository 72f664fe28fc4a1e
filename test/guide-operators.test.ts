// tier: more
/** Runs the guides whose commands start nodes of their own, as an operator would. */
import { readFile } from "node:fs/promises";
import { it } from "vitest";
import { expectAsPromised, follow } from "./support/guide.js";
import { freePortBase } from "./support/node.js";

/** A part that begins with nothing has a heading here. */
it.each([
  ["operating.md", "# Running a cluster"],
  ["access.md", "# Authentication"],
  ["access.md", "## TLS"],
  ["links.md", "# Cross-cluster replication"],
])("docs/guide/%s from %s on, with its own nodes", async (name, heading) => {
  const page = await readFile(new URL(`../docs/guide/${name}`, import.meta.url), "utf8");
  const [, part = ""] = page.split(heading);
  const base = await freePortBase(32);
  // The hosts of two data centers are only examples.
  const local = part.replace(/^```sh\n# In Frankfurt[^]*?^```$/m, "");
  const told = await follow(local.split("\n## TLS")[0] ?? "", (port) => `127.0.0.1:${base + Number(port) - 7400}`);
  expectAsPromised(told);
});
