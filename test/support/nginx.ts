/** Debian's nginx, as one process that ends with its test. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { installed } from "./checker.js";
import { Http } from "./http.js";
import { until } from "./until.js";

/** `lines` are those of the block `http`, and listen on `port`. The result kills the process. */
export async function runNginx(
  context: TestContext,
  parent: string,
  port: number,
  lines: string,
): Promise<() => Promise<void>> {
  const program = installed("nginx", context);
  const folder = await mkdtemp(join(parent, "nginx-"));
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${folder};`);
  const http = `access_log off; ${paths.join(" ")} ${lines}`;
  await writeFile(join(folder, "conf"), `daemon off; master_process off; pid pid; events {} http { ${http} }`);
  const child = spawn(program, ["-p", folder, "-c", "conf", "-e", "stderr"], { stdio: "inherit" });
  const ended = once(child, "exit");
  const kill = async (): Promise<void> => {
    child.kill("SIGKILL");
    await ended;
  };
  context.onTestFinished(kill);
  await until("nginx answers", () => new Http("127.0.0.1", port).get("/").then(Boolean, () => false));
  return kill;
}
