/** The caller that uses the Python client, in a process of its own (caller.py). */
import { spawn, spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Load, Sample } from "./load.js";
import { BATCH, ORDERS_OF_OWNER, PAGE, type Data, type Kind } from "./requests.js";

const SCRIPT = fileURLToPath(new URL("../../src/paced/caller.py", import.meta.url));

export interface PythonCaller {
  send(kind: Kind, load: Load): Promise<Sample[]>;
  close(): void;
}

/** Whether `python3` can import the client, with the libraries that it needs. */
export function hasPython(checkout: string): boolean {
  return spawnSync("python3", ["-c", "import aiohttp, kvorum.aio"], { env: environmentOf(checkout) }).status === 0;
}

export function startPython(checkout: string, urls: readonly string[], data: Data): PythonCaller {
  const python = spawn("python3", [SCRIPT], { env: environmentOf(checkout), stdio: ["pipe", "pipe", "inherit"] });
  process.once("exit", () => python.kill("SIGKILL"));
  const lines = createInterface({ input: python.stdout })[Symbol.asyncIterator]();
  const tell = (json: object): void => void python.stdin.write(`${JSON.stringify(json)}\n`);
  const keys = data.keys(data.records);
  const owners = Array.from({ length: data.records / ORDERS_OF_OWNER }, () => data.owner());
  tell({ urls, keys, owners, order: data.order, page: PAGE, batch: BATCH, ordersOfOwner: ORDERS_OF_OWNER });
  return {
    async send(kind, load) {
      tell({ kind, load });
      const line = await lines.next();
      if (line.done === true) throw new Error("the Python caller has ended");
      return JSON.parse(line.value) as Sample[];
    },
    close: () => void python.stdin.end(),
  };
}

function environmentOf(checkout: string): NodeJS.ProcessEnv {
  return { ...process.env, PYTHONPATH: resolve(checkout, "clients/python/src"), PYTHONDONTWRITEBYTECODE: "1" };
}
