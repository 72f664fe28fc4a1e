/** I1174: `restore` and `import` refuse Kvorum's own buckets, before they read a backup or reach a node. */
import { expect, test } from "vitest";
import { runCli } from "../run-cli.js";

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
    const ended = await runCli([...command.split(" "), "--url", "http://127.0.0.1:1"], {
      stdin: '{"key":"k","value":1}',
    });
    expect(ended, command).toMatchObject({ exit: 2, err: expect.stringContaining(why) });
  }
});
