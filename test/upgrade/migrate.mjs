/** Migrates a folder as a node's start does, without the node. As a program: `node migrate.mjs FOLDER ENGINE`. */
import { createPrimitives } from "@kvorum/client/internal";
import { HASH_MAX } from "@kvorum/core";
import { openDataFolder } from "../../packages/server/dist/storage/data-folder/data-folder.js";
import { openMigrated } from "../../packages/server/dist/storage/migration/migrate-folder.js";
import { loadEngine } from "../../packages/server/dist/storage/open-storage.js";

const PARTITIONS = 256;

/** Returns how many records this run converted, and all that the storage then holds. */
export async function migrate(data, engine) {
  const folder = await openDataFolder(data, { engine, createdBy: "" });
  let converted = 0;
  const log = (_level, _event, about) => (converted = about.records ?? 0);
  const { storage } = await openMigrated(folder, await loadEngine(engine), await createPrimitives(), log);
  const records = [];
  const entries = [];
  const facts = [];
  const text = (bytes) => Buffer.from(bytes).toString("latin1");
  const visit = ({ key, value }) => records.push([text(key), text(value)]) > 0;
  for (let partition = 0; partition < PARTITIONS; partition++) {
    await new Promise((done) => storage.scan(partition, 0n, HASH_MAX, visit, done));
    await new Promise((done) => storage.scanIndex(partition, 0n, HASH_MAX, (entry) => entries.push(entry) > 0, done));
  }
  // This fact is the time of the migration, so only its length is the same in each run.
  const note = (name, value) => facts.push([name, name === "own/fact/shared-expiry" ? value.length : text(value)]);
  await new Promise((done) => storage.scanMeta("", note, done));
  await new Promise((done) => storage.close(done));
  await folder.release();
  return { converted, held: { records, entries, facts } };
}

if (process.argv[1] === import.meta.filename) await migrate(process.argv[2], process.argv[3]);
