#!/usr/bin/env node
/**
 * Runs `kvorum import` with the same records as JSON lines and as CSV, each into a fresh node, and CSV again with a quarter of them. Prints
 * rows a second and the command's peak memory. Usage, after `npm run build`: node bench/import-formats.mjs [ROWS]
 */
import { execFile } from "node:child_process";
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Child } from "./dist/child.js";
import { freePorts } from "./dist/ports.js";

const bin = fileURLToPath(new URL("../packages/server/bin/kvorum.js", import.meta.url));
const tellUsage = `data:text/javascript,process.on("exit", () => console.error(JSON.stringify(process.resourceUsage())))`;
const recordOf = (i) => ({ id: `user${i}`, name: `Name ${i}`, city: "Porto, PT", email: `user${i}@example.org` });
const formats = {
  "JSON lines": { header: "", options: [], lineOf: (value) => JSON.stringify({ key: value.id, value }) },
  CSV: {
    header: "id,name,city,email\n",
    options: ["--key", "id"],
    lineOf: ({ id, name, city, email }) => `${id},${name},"${city}",${email}`,
  },
};

async function measure(name, rows) {
  const { header, options, lineOf } = formats[name];
  const folder = mkdtempSync(join(tmpdir(), "kvorum-formats-"));
  const file = join(folder, "input");
  writeFileSync(file, header);
  for (let from = 0; from < rows; from += 10_000) {
    const lines = Array.from({ length: Math.min(10_000, rows - from) }, (_, i) => `${lineOf(recordOf(from + i))}\n`);
    appendFileSync(file, lines.join(""));
  }
  const port = await freePorts();
  const doors = ["--http", `127.0.0.1:${port}`, "--listen", `127.0.0.1:${port + 1}`];
  const node = await Child.start("n1", bin, ["start", "--name", "n1", "--data", join(folder, "n1"), ...doors]);
  try {
    const args = ["import", "b", file, "--json", "--url", `http://127.0.0.1:${port}`, ...options];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, ["--import", tellUsage, bin, ...args]);
    const { stored, seconds } = JSON.parse(stdout);
    if (stored !== rows) throw new Error(`${name}: ${stored} of ${rows} keys`);
    const { maxRSS, userCPUTime, systemCPUTime } = JSON.parse(stderr.trimEnd().split("\n").at(-1));
    const figures = [rows, rows / seconds, (userCPUTime + systemCPUTime) / rows, maxRSS / 1024];
    console.log([name, ...figures.map((each) => Math.round(each).toLocaleString("en-US"))].join(" | "));
  } finally {
    await node.stop();
    rmSync(folder, { recursive: true });
  }
}

const rows = Number(process.argv[2] ?? 1_000_000);
console.log("format | rows | rows a second | command, µs a row | peak MiB");
await measure("JSON lines", rows);
for (const count of [rows, Math.ceil(rows / 4)]) await measure("CSV", count);
