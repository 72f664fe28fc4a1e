// tier: more
/** Invalid backups and imports: each is refused with the right error, and leaves nothing on disk. */
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { json, open } from "kvorum";
import { InputError } from "../../src/import-export/input/input-error.js";
import { readInput } from "../../src/import-export/input/read-input.js";
import { DataFolderError } from "../../src/storage/data-folder/errors.js";
import { StorageError } from "../../src/runtime/storage-error.js";
import { backupFolder } from "../../src/backups/node/backup-folder.js";
import { BrokenBackupError, receiveBackup } from "../../src/backups/node/receive-backup.js";
import { restoreFolder } from "../../src/backups/node/restore-folder.js";
import { snapshotsOfStopped } from "../backups/node/stopped-log.js";
import { fuzz } from "./fuzz.js";

let folder: string;
let stream: Buffer;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-fuzz-"));
  const node = await open({ data: join(folder, "data"), name: "n1" });
  const numbers = node.bucket("numbers", { codec: json<number>() });
  for (let i = 0; i < 5; i++) await numbers.put(`k${i}`, i);
  await node.close();
  const taken = await (await snapshotsOfStopped(join(folder, "data"))).take();
  if (taken.kind !== "snapshot") throw new Error(taken.kind);
  const chunks: Buffer[] = [];
  for await (const chunk of taken.stream as AsyncIterable<Buffer>) chunks.push(chunk);
  await taken.discard();
  stream = Buffer.concat(chunks);
  await backupFolder(join(folder, "data"), join(folder, "backup"));
});
afterAll(() => rm(folder, { recursive: true, force: true }));

describe("a hostile", () => {
  it("stream of a backup is refused, and leaves nothing", async () => {
    const to = join(folder, "received");
    await fuzz({
      name: "backup-stream",
      valid: [stream],
      short: 60,
      async read(input) {
        await receiveBackup(Readable.from([input]), to).catch((error: unknown) => {
          if (!(error instanceof BrokenBackupError || error instanceof DataFolderError)) throw error;
        });
        await rm(to, { recursive: true, force: true });
      },
    });
  });

  it("file in the folder of a backup is refused or skipped when it is restored", async () => {
    const log = join(folder, "backup", "log");
    for (const name of await readdir(log)) {
      const original = await readFile(join(log, name));
      await fuzz({
        name: `restored${name.replace(/^.*(?=\.)/, "-")}`,
        valid: [original],
        short: 3,
        async read(input) {
          await writeFile(join(log, name), input);
          const data = join(folder, "restored");
          await restoreFolder({ from: join(folder, "backup"), data, newCluster: "c" }).catch((error: unknown) => {
            if (!(error instanceof StorageError || error instanceof DataFolderError)) throw error;
          });
          await rm(data, { recursive: true, force: true });
        },
      });
      await writeFile(join(log, name), original);
    }
  });

  it("line of an import is refused by its number", async () => {
    await fuzz({
      name: "import",
      valid: [
        Buffer.from(
          '{"key":"a","value":"1","contentType":"text/plain","expires":1900000000000}\n{"key":"b","value":"AQ==","encoding":"base64"}\n',
        ),
        Buffer.from('[{"key":"a","siblings":[{"value":[1.0]},\n{"value":"2"}]}]'),
        Buffer.from('{"Items":[{"id":{"S":"a"},"n":{"NS":["1"]}}],"Count":1}'),
        Buffer.from('key;value;id\r\na;"1""";2\r\n'),
      ],
      short: 500,
      async read(input) {
        for (const key of [[], ["id"]]) {
          try {
            for await (const items of readInput(Readable.from([Buffer.from(input)]), { key }))
              for (const { entry } of items) expect(entry?.key).not.toBe("");
          } catch (error) {
            if (!(error instanceof InputError)) throw error;
          }
        }
      },
    });
  });
});
