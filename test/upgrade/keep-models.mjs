/**
 * The part of keep-data.mjs for releases from 0.5.0 on: an embedded node with the rules and indexes that two versions of a
 * program have declared, and with a Yjs document of two writers. stored-models.test.ts opens it.
 */
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const FOLDER = "models";

/** Runs in a process with the release's package and clock, so it can use nothing else of this file. Returns the shared text. */
async function write({ open }, { KvorumProvider, loadDoc }, Y, data) {
  const kv = await open({ data });
  const declaring = (field) =>
    kv.documents("pantry", { merge: { [`/${field}`]: "sum" }, indexes: { [field]: { paths: [`/${field}`] } } });
  await declaring("count").put("tea", { count: 7, credits: 7 });
  const pantry = declaring("credits");
  const { context } = await pantry.put("milk", { count: 10, credits: 10 });
  for (const n of [8, 7]) await pantry.put("milk", { count: n, credits: n + 4 }, { context, idempotencyKey: `${n}` });

  await kv.configure("texts", { ordered: true });
  for (const line of ["Budget, to be cut\n", "Grüße 世界\n"]) {
    const ydoc = new Y.Doc();
    const provider = new KvorumProvider(kv, "texts", "minutes", ydoc);
    await provider.whenSynced;
    ydoc.getText("notes").insert(0, line);
    await provider.flush();
    ydoc.getText("notes").delete(6, 1);
    await provider.destroy();
  }
  const stored = await loadDoc(kv, "texts", "minutes", new Y.Doc());
  await kv.close();
  return stored.getText("notes").toString();
}

/** `packageUrl`: the release's package `kvorum`. */
export function models({ node }, packageUrl) {
  // The module that the release's provider imports: two copies of Yjs do not work together.
  const yjs = new URL("dist/yjs.mjs", pathToFileURL(createRequire(packageUrl).resolve("yjs/package.json")));
  const modules = [packageUrl, new URL("yjs.js", packageUrl), yjs].map((url) => `await import(${JSON.stringify(url)})`);
  const program = `process.stdout.write(await (${String(write)})(${modules.join(", ")}, "${FOLDER}"));`;
  return { folder: FOLDER, text: node("--input-type=module", "--eval", program) };
}
