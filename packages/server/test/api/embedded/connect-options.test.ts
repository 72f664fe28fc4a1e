/** Options that a program for commit b8fd16d may give to `connect`. */
import { expect, onTestFinished, test } from "vitest";
import { connect, text } from "kvorum";
import { useServedNodes } from "../../dynamodb/served.js";

const served = useServedNodes();

async function writerWith(options: object): Promise<string | undefined> {
  const kv = await connect([served.nodes[0]!.peerAddress], options);
  onTestFinished(() => kv.close());
  const bucket = kv.bucket("notes", { codec: text() });
  const key = JSON.stringify(options);
  await bucket.put(key, "v");
  return (await bucket.get(key))!.siblings[0]!.origin.writer;
}

test("tls: false means no TLS", async () => {
  expect(await writerWith({ name: "shop", tls: false })).toBe("shop");
});
