/** `kvorum transaction` with files as people save them, on a real node. */
import { expect, test } from "vitest";
import { useServedNodes } from "../dynamodb/served.js";
import { runCli } from "./run-cli.js";

const served = useServedNodes();
const kvorum = (args: string[], stdin: string | Buffer = "") =>
  runCli(args, { env: { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` }, stdin });
const listOf = (key: string) => JSON.stringify([{ op: "put", bucket: "seats", key, value: "Zoë" }]);

test("reads UTF-8 and UTF-16, with a byte order mark", async () => {
  await kvorum(["bucket", "seats", "--consistent"]);
  for (const encoding of ["utf8", "utf16le"] as const) {
    const { exit } = await kvorum(["transaction"], Buffer.from(`\ufeff${listOf(encoding)}\r\n`, encoding));
    expect([exit, (await kvorum(["get", "seats", encoding])).out]).toEqual([0, "Zoë"]);
  }
});

test.each([
  ["neither UTF-8 nor UTF-16", [], Buffer.from(listOf("a"), "latin1")],
  ["line 2", [], '[\n{"op":"get",}]'],
  ["< FILE", ["seats.json"], ""],
])("says what is wrong with the input: %s", async (cause, args, stdin) => {
  const err = expect.stringContaining(cause);
  expect(await kvorum(["transaction", ...args], stdin)).toMatchObject({ exit: 2, err });
});
