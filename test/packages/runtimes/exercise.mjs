/** What each runtime and each bundle must be able to do with a real node. runtimes.ts copies this folder into a project that has installed the tarball. */
import { connect, ConflictError, msgpack, resolvers, text } from "kvorum";

/** Resolves with "works", or rejects. `key` is new for each call. */
export async function exercise(seed, key) {
  const expectEqual = (actual, expected) => {
    if (JSON.stringify(actual) !== JSON.stringify(expected)) throw new Error(`got ${JSON.stringify(actual)}`);
  };
  const kv = await connect(seed, { timeout: 30_000 });
  try {
    const todos = kv.documents("todos");
    const events = todos.watch({ key })[Symbol.asyncIterator]();
    await events.next();
    await todos.put(key, { title: "Milk", n: 1 });
    const { context } = await todos.get(key);
    await todos.put(key, { title: "Oat milk", n: 1 }, { context });
    await todos.patch(key, { n: 2 });
    expectEqual((await todos.get(key)).value, { title: "Oat milk", n: 2 });
    expectEqual((await events.next()).value.key, key);
    await events.return();
    await todos.delete(key);
    expectEqual(await todos.get(key), undefined);

    // Larger than a piece of a WebSocket's stream.
    const blobs = kv.bucket("blobs", { codec: msgpack(), resolve: resolvers.manual() });
    await blobs.put(key, new Uint8Array(200_000).fill(7));
    expectEqual((await blobs.get(key)).value.at(199_999), 7);

    const notes = kv.bucket("notes", { codec: text(), resolve: resolvers.manual() });
    for (const value of ["open", "shut"]) await notes.put(key, value, { context: null });
    expectEqual(await notes.get(key).catch((error) => error instanceof ConflictError), true);
    return "works";
  } finally {
    await kv.close();
  }
}
