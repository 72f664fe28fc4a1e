/** A program for commit e6a9945. It uses what that release changed, and what had to be opened to the one before again. */
import assert from "node:assert/strict";
import { open, TimeoutError } from "kvorum";

const timeout = new TimeoutError("codec", 500);
assert.deepEqual([timeout.waitedFor, timeout.message], ["codec", "the codec had not ended after 500 ms"]);

const node = await open({ data: String(process.argv[2]) });
const failed: Promise<Error | undefined> = node.failed;
const first = Promise.race([node.failed, node.departed]);
await node.close();
assert.deepEqual([await failed, await first, await node.departed], [undefined, undefined, undefined]);
console.log("end");
