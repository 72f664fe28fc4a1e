// tier: more
/** A client that openapi-python-client makes of a node's OpenAPI document works with that node (I1039). */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { installed } from "../support/checker.js";
import { useCluster } from "../support/cluster.js";
import { blockOf } from "./manual/pages.js";

const run = promisify(execFile);
const cluster = useCluster({ count: 1 });

it("a client is generated without a warning, and puts, gets, patches and deletes", async (context) => {
  const generator = installed("openapi-python-client", context);
  const { url } = cluster().node(0).http;
  const cwd = cluster().folder;
  // Formatting the result would take longer than making it.
  writeFileSync(join(cwd, "config.json"), '{ "post_hooks": [] }');
  const flags = ["--meta", "none", "--output-path", "kvorum_client", "--config", "config.json", "--fail-on-warning"];
  await run(generator, ["generate", "--url", `${url}/v1/openapi.json`, ...flags], { cwd });
  // The generator's own environment has the libraries that its clients need.
  const python = join(dirname(generator), "python");
  const program = fileURLToPath(new URL("generated-client.py", import.meta.url));
  const options = { env: { ...process.env, PYTHONPATH: cwd } };
  expect((await run(python, [program, url], options)).stdout).toBe("works\n");
  const example = blockOf("docs/reference/runtimes.md", "python").replace("http://127.0.0.1:7400", url);
  // The second run finds the value of the first.
  for (const _run of [1, 2]) expect(example).toContain(`# → ${(await run(python, ["-c", example], options)).stdout}`);
});
