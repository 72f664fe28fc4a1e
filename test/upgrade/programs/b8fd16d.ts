/** A program for commit b8fd16d. It uses what the release after it broke. */
import assert from "node:assert/strict";
import { open, text, TimeoutError, type PutOptions } from "kvorum";

const settings = { data: String(process.argv[2]), shopTitle: "Ada's" };
const node = await open(settings);
void node.failed.then((error) => {
  console.error(error.message);
  process.exit(1);
});
const departed: Promise<"departed"> = node.departed;
void departed.then(console.log);

const timeout = new TimeoutError("the shop took too long", 500, { effect: "unknown" });
assert.deepEqual([timeout.message, timeout.timeoutMs, timeout.effect], ["the shop took too long", 500, "unknown"]);

const notes = node.bucket("notes", { codec: text() });
const options: PutOptions = { w: 1 };
await notes.put("k", "v", options);
await notes.delete("k", options);
assert.equal(await notes.get("k"), undefined);
await node.close();
console.log("end");
