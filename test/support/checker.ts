/** Programs that check what Kvorum gives to others. `npm ci` does not install them, so a machine may have none and no way to install them. */
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";

type Name =
  | "actionlint"
  | "bun"
  | "deno"
  | "workerd"
  | "keyv6"
  | "openapi-python-client"
  | "helm"
  | "nginx"
  | "promtool"
  | "kubectl"
  | "kube-apiserver"
  | "etcd"
  | "weed"
  | "tofu"
  | "terraform-provider-aws";
type Checker = (args: readonly string[], input?: string) => SpawnSyncReturns<string>;

/** Finds or installs the program, and returns its path: for a provider of OpenTofu, the folder of plugins, and for a library, one with `index.mjs`. If it cannot be had, skips the test, with the reason. */
export function installed(name: Name, { skip }: TestContext): string {
  const script = fileURLToPath(new URL("../checker.sh", import.meta.url));
  const { status, stdout, stderr } = spawnSync("bash", [script, name], { encoding: "utf8" });
  if (status !== 0) skip(`${name} is missing and could not be installed: ${stderr.trim().split("\n").at(-1)}`);
  return stdout.trim();
}

/** Returns a function that runs the program. */
export function checker(name: Name, context: TestContext): Checker {
  const path = installed(name, context);
  return (args, input = "") => spawnSync(path, args, { input, encoding: "utf8" });
}
