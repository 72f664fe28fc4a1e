/** As many bare `node:http` servers as Kvorum has members: the least that an answer over HTTP costs. */
import { fileURLToPath } from "node:url";
import { Child } from "../child.js";
import { freePorts } from "../ports.js";
import { httpTarget } from "./http-target.js";
import { serversOf, type System, type SystemOptions } from "./system.js";

const script = fileURLToPath(new URL("bare-http-process.js", import.meta.url));

export async function startBareHttp({ members, valueBytes }: SystemOptions): Promise<System> {
  const base = await freePorts(members);
  const ports = Array.from({ length: members }, (_, i) => String(base + i));
  const children = await Promise.all(ports.map((port) => Child.start("bare-http", script, [port, String(valueBytes)])));
  const urls = ports.map((port) => `http://127.0.0.1:${port}`);
  const target = httpTarget(urls, "bench", valueBytes);
  return {
    name: "bare-http",
    about: "node:http servers that store nothing",
    servers: serversOf(children),
    prepare: (row) => Promise.resolve(row === "read" || row === "put" ? target : undefined),
  };
}
