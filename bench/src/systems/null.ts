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

interface NullNodes {
  readonly servers: System["servers"];
  readonly children: readonly Child[];
  readonly ports: readonly number[];
  /** Where they take `PutItem`. */
  readonly httpPorts: readonly number[];
}

export async function startNullNodes(isDurable: boolean, members: number, valueBytes: number): Promise<NullNodes> {
  const base = await freePorts(2 * members);
  const ports = Array.from({ length: members }, (_, i) => base + i);
  const folder = scratchFolder();
  const started = ports.map((port) => {
    const others = ports.filter((other) => other !== port).map(String);
    const store = isDurable ? join(folder, String(port)) : "memory";
    const args = ["--http", String(port + members), String(valueBytes), store, String(port), ...others];
    return Child.start(`null ${port}`, nullProcess, args);
  });
  const children = await Promise.all(started);
  return { servers: serversOf(children), children, ports, httpPorts: ports.map((port) => port + members) };
}

export async function startNull(isDurable: boolean, options: SystemOptions): Promise<System> {
  const { members, valueBytes } = options;
  const { servers, ports } = await startNullNodes(isDurable, members, valueBytes);
  const name = isDurable ? "null" : "null-memory";
  const filled = filledOnce(name, targetOf(await NullClient.connect(ports), valueBytes), options);
  return {
    name,
    servers,
    prepare: async (row) => (isDurable || rows[row].isPlain ? filled() : undefined),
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
