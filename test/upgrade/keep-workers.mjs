/**
 * The part of keep-data.mjs for releases from 0.7.0 on: an embedded node with a bucket's schema, a purged key, and a
 * subscription that has handled only some of its changes. stored-workers.test.ts opens it.
 */
const FOLDER = "workers";

/** Runs in a process with the release's package and clock, so it can use nothing else of this file. */
async function write({ open }, data) {
  const kv = await open({ data });
  await kv.configure("invoices", { schema: { type: "object", properties: { total: { type: "number", minimum: 0 } } } });
  const invoices = kv.documents("invoices");
  for (const key of ["mailed", "purged"]) await invoices.put(key, { total: 1 });
  await invoices.delete("purged", { purge: true });

  const stop = new AbortController();
  const working = invoices.subscribe("mailer", () => {}, { signal: stop.signal });
  // The cursor is stored some time after a change was handled.
  await new Promise((resolve) => setTimeout(resolve, 15_000));
  stop.abort();
  await working;
  await invoices.put("waiting", { total: 2 });
  await kv.close();
}

/** `packageUrl`: the release's package `kvorum`. */
export function workers({ node }, packageUrl) {
  const program = `await (${String(write)})(await import(${JSON.stringify(packageUrl)}), "${FOLDER}");`;
  node("--input-type=module", "--eval", program);
  return { folder: FOLDER };
}
