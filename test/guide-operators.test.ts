// tier: more
/** Runs the guides whose commands start nodes of their own, as an operator would. */
import { readFile } from "node:fs/promises";
import { it } from "vitest";
import { expectAsPromised, follow } from "./support/guide.js";
import { freePortBase } from "./support/node.js";

/** A part that begins with nothing has a heading here. */
it.each([
  ["operating.md", "# Running a cluster"],
  ["operating.md", "## Cluster membership"],
  ["access.md", "# Authentication"],
  ["access.md", "## TLS"],
  ["links.md", "# Cross-cluster replication"],
])("docs/guide/%s from %s on, with its own nodes", async (name, heading) => {
  const page = await readFile(new URL(`../docs/guide/${name}`, import.meta.url), "utf8");
  const [, part = ""] = page.split(heading);
  const base = await freePortBase(32);
  const told = await follow(
    part.split(/\n## (?:TLS|Cluster membership|Two data centers)/)[0] ?? "",
    (port) => `127.0.0.1:${base + Number(port) - 7400}`,
  );
  expectAsPromised(told);
});
