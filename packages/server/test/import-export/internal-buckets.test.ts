/** I1174: `restore` and `import` refuse Kvorum's own buckets, before they read a backup or reach a node. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, expect, test } from "vitest";
import { runCli } from "../cli/run-cli.js";

/** A command that gets as far as this server ends with another error. */
const server = createServer((_, response) => response.writeHead(400, { connection: "close" }).end());
await once(server.listen(0, "127.0.0.1"), "listening");
afterAll(() => void server.close());
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

test.each([
  ["_locks", "could get a second holder"],
  ["_kvorum", "belongs to the cluster itself"],
  ["_table.Orders.0123456789ab", "give the table's name with --table"],
  ["_table.Orders.0123456789ab.stream", "give the table's name with --table"],
])("%s", async (name, why) => {
  for (const command of [
    `restore --from nowhere --bucket ${name} --replace --yes`,
    `restore --from nowhere --bucket leases --as ${name} --dry-run`,
    `import ${name} - --blind`,
  ]) {
    const ended = await runCli([...command.split(" "), "--url", url], {
      stdin: '{"key":"k","value":1}',
    });
    expect([ended.exit, ended.err], command).toEqual([2, expect.stringContaining(why)]);
  }
});
