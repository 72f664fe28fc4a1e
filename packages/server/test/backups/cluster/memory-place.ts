/** A place and members in memory, for tests of backups that need many runs. */
import { createHash } from "node:crypto";
import type { Held } from "../../../src/backups/node/snapshot-port.js";
import { fileHead, MAGIC, marks, STREAM_VERSION } from "../../../src/backups/node/backup-stream.js";
import { wholeOf } from "../../../src/backups/node/read-backup.js";
import type { BackupStore, ListedFile } from "../../../src/backups/cluster/store.js";
import { takeBackup, type BackupSource, type TakenBackup } from "../../../src/backups/cluster/take-backup.js";

export type Files = Map<string, { contents: Buffer; stamp: string; isArchived: boolean }>;

let stamps = 0;

export class MemoryStore implements BackupStore {
  readonly place = "memory";

  /** `before` runs before each request, and may delay or fail it. */
  constructor(
    readonly files: Files = new Map(),
    readonly before: (request: string, name: string) => Promise<void> | void = () => undefined,
  ) {}

  write(name: string, contents: Buffer): void {
    this.files.set(name, { contents, stamp: String(stamps++), isArchived: false });
  }

  async put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void> {
    const whole = await wholeOf(contents);
    await this.before("put", name);
    this.write(name, whole);
  }

  async get(name: string): Promise<AsyncIterable<Uint8Array>> {
    await this.before("get", name);
    const file = this.files.get(name);
    if (file === undefined || file.isArchived) throw new Error(`${name} is not there`);
    return only(file.contents);
  }

  async list(folder: string): Promise<readonly ListedFile[]> {
    await this.before("list", folder);
    return [...this.files]
      .filter(([name]) => name.startsWith(folder))
      .map(([name, { contents, stamp, isArchived }]) => ({ name, bytes: contents.length, stamp, isArchived }));
  }

  async remove(name: string): Promise<void> {
    await this.before("remove", name);
    this.files.delete(name);
  }
}

/** The files of a member's log, by name. Those whose text has the word `closed` never change. */
export type Log = Readonly<Record<string, string>>;

export function memberOf(name: string, log: Log, { isCut = false } = {}): BackupSource {
  const snapshot = (held: Held): Promise<AsyncIterable<Uint8Array>> => {
    const stream = streamOf(log, held);
    return Promise.resolve(only(isCut ? stream.subarray(0, -40) : stream));
  };
  return { name, away: undefined, snapshot };
}

/** Takes a backup in which all members that are up take part in the cut, unless `options` has another. */
export function takeCutBackup(options): Promise<TakenBackup> {
  const namesOf = (isUp: boolean) => options.members.filter(({ away }) => !away === isUp).map(({ name }) => name);
  const cut = async () => ({ id: 1, members: namesOf(true), missing: namesOf(false), consistent: true });
  return takeBackup({ cut, ...options });
}

export function down(name: string): BackupSource {
  return { ...memberOf(name, {}), away: "it is down" };
}

function streamOf(log: Log, { have, pieces = [] }: Held): Buffer {
  const parts: Uint8Array[] = [MAGIC, Buffer.from([STREAM_VERSION])];
  for (const [file, text] of Object.entries(log)) {
    const name = `log/${file}`;
    const id = text.includes("closed") ? sha256Of(text).slice(0, 16) : undefined;
    const isHeld = id !== undefined && have.includes(id);
    let heldBytes = isHeld ? text.length : 0;
    for (const { bytes, sha256 } of pieces.filter((piece) => piece.name === name)) {
      if (sha256Of(text.slice(heldBytes, heldBytes + bytes)) !== sha256) break;
      heldBytes += bytes;
    }
    parts.push(fileHead(STREAM_VERSION, { name, bytes: text.length, id, isHeld, heldBytes }));
    parts.push(Buffer.from(text.slice(heldBytes)));
  }
  const body = Buffer.concat([...parts, Buffer.from([marks.end, 0, 0, 0, Object.keys(log).length])]);
  return Buffer.concat([body, createHash("sha256").update(body).digest()]);
}

const sha256Of = (text: string): string => createHash("sha256").update(text).digest("hex");

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
