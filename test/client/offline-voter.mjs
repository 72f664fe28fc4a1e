/** Votes once for a dish in a list that works offline. It prints the votes that it shows when they are kept, and then waits to be killed. */
import { connect, fileStore } from "@kvorum/client";

const [seed, directory, action] = process.argv.slice(2);
const kv = await connect(seed, { offline: fileStore(directory) });
const dishes = kv.documents("dishes", { ordered: true, merge: { "/votes": "sum" } });
let wake = () => {};
const list = dishes.collection("party").editAll({ onChange: () => wake() });
const until = async (isDone) => {
  while (!isDone()) await new Promise((resolve) => (wake = resolve));
};

await until(() => list.status !== "loading");
list.set("soup", { votes: list.items[0].value.votes + 1 });
await until(() => list.isKept);
if (action === "flush") await list.flush();
console.log(JSON.stringify({ votes: list.items[0].value.votes, unsaved: await kv.offline.unsaved() }));
setInterval(() => {}, 60_000);
