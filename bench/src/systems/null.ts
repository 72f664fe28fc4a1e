/** The null Dynamo as a system of the benchmark: its processes, with a bare log or only in memory. */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { KvorumError } from "@kvorum/client";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import { Child, scratchFolder } from "../child.js";
import { NullClient } from "../null/client.js";
import { freePorts } from "../ports.js";
import { rows } from "../rows.js";
import { filledOnce, serversOf, type System, type SystemOptions } from "./system.js";

const nullProcess = fileURLToPath(new URL("../null/process.js", import.meta.url));

export async function startNull(isDurable: boolean, options: SystemOptions): Promise<System> {
  const { members, valueBytes } = options;
  const base = await freePorts(members);
  const ports = Array.from({ length: members }, (_, i) => base + i);
  const folder = scratchFolder();
  const started = ports.map((port) => {
    const others = ports.filter((other) => other !== port).map(String);
    const store = isDurable ? join(folder, String(port)) : "memory";
    return Child.start(`null ${port}`, nullProcess, [String(valueBytes), store, String(port), ...others]);
  });
  const servers = serversOf(await Promise.all(started));
  const name = isDurable ? "null" : "null-memory";
  const filled = filledOnce(name, targetOf(await NullClient.connect(ports), valueBytes), options);
  return {
    ...{ name, servers, prepare: async (row) => (isDurable || rows[row].isPlain ? filled() : undefined) },
    about: `the null Dynamo; a write is in ${isDurable ? "a bare log, flushed on 2 disks" : "2 memories"}`,
  };
}

function targetOf(client: NullClient, valueBytes: number): Target {
  const read = async (key: string): Promise<void> => {
    const value = await client.get(key);
    if (value?.length !== valueBytes) throw new KvorumError("not-found", `${key} is not what was loaded`);
  };
  const update = (key: string, value: Uint8Array): Promise<void> =>
    client.put(key, Buffer.from(value.buffer, value.byteOffset, value.length));
  return { read, update, modify: (key, value) => read(key).then(() => update(key, value)) };
}
