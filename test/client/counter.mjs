/** One program of planned-changes.test.ts, without rules. It counts on all keys until it gets a message, and then sends its tally. */
import { connect } from "kvorum";

const [keys, timeout, ...seeds] = process.argv.slice(2);
const kv = await connect(seeds, { timeout: Number(timeout) });
const counts = kv.documents("counts");
const tally = { acknowledged: Array.from({ length: Number(keys) }, () => 0), errors: [] };
const state = { goesOn: true };
process.once("message", () => (state.goesOn = false));
process.send("ready");

async function count() {
  while (state.goesOn) {
    const key = Math.floor(Math.random() * tally.acknowledged.length);
    await counts
      .update(`k${key}`, ({ n } = { n: 0 }) => ({ n: n + 1 }))
      .then(
        () => tally.acknowledged[key]++,
        (error) => tally.errors.push(String(error)),
      );
  }
}

await Promise.all([count(), count()]);
await kv.close();
process.send(tally, () => process.disconnect());
