/** Options that a program for commit b8fd16d may give to `connect`. */
import { expect, onTestFinished, test, vi } from "vitest";
import { connect, text } from "kvorum";
import { useDoors } from "../dynamodb/door.js";

const doors = useDoors();

async function writerWith(options: object): Promise<string | undefined> {
  const kv = await connect([doors.nodes[0]!.peerAddress], options);
  onTestFinished(() => kv.close());
  const bucket = kv.bucket("notes", { codec: text() });
  const key = JSON.stringify(options);
  await bucket.put(key, "v");
  return (await bucket.get(key))!.siblings[0]!.origin.writer;
}

test.each(["", "w".repeat(65), "a\nb", 5, null])("the name %j gives a warning, and is not stored", async (name) => {
  const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warned.mockRestore());
  expect(await writerWith({ name })).toBeUndefined();
  expect(warned).toHaveBeenCalledWith(expect.stringContaining("a writer's name is "), expect.anything());
});

test("tls: false means no TLS", async () => {
  expect(await writerWith({ name: "shop", tls: false })).toBe("shop");
});
