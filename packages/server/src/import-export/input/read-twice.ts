/**
 * Reads an import's input twice: first only to find errors, and then to import it. An error that the first pass finds,
 * even near the end, stops the import before anything is stored. `readTwice` parses everything in that pass, and is
 * used with `--numeric` or `--boolean`. Without those options, a regular file goes through `readChecked`, whose first
 * pass finds only errors in the compression and the text encoding.
 */
import { createReadStream } from "node:fs";
import { mkdtempDisposable, open, type FileHandle } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { refuseTemporary } from "../../storage/data-folder/unwritable.js";
import type { SourceItem } from "../entry.js";
import { readInput, type InputOptions } from "./read-input.js";
import { textsOf } from "./texts.js";

/**
 * Like {@link readInput}, but parses the whole input once before it yields anything, so that an InputError is thrown
 * before anything is stored. `file` is the source's path if that is a regular file. Any other source is copied to a
 * temporary file, to be read a second time.
 */
export async function* readTwice(
  source: Readable,
  options: InputOptions,
  file: string | undefined,
): AsyncGenerator<readonly SourceItem[]> {
  const copy = file === undefined ? await temporaryFile().catch(refuseTemporary) : undefined;
  const copying = async function* (): AsyncGenerator<Buffer> {
    for await (const chunk of source as AsyncIterable<Buffer>) {
      await copy?.appendFile(chunk).catch(refuseTemporary);
      yield chunk;
    }
  };
  try {
    const check = readInput(copying(), { ...options, onNote: () => {} });
    while ((await check.next()).done !== true);
    const again = copy ? copy.createReadStream({ start: 0, autoClose: false }) : createReadStream(file as string);
    try {
      yield* readInput(again, options);
    } finally {
      again.destroy();
    }
  } finally {
    await copy?.close();
  }
}

/**
 * Like {@link readInput}, for a `source` that reads the regular file `file`. It first checks that the whole file is
 * valid in its text encoding, which is cheap, so that a bad character near the end does not leave a part of the file
 * imported.
 */
export async function* readChecked(
  source: Readable,
  options: InputOptions,
  file: string,
): AsyncGenerator<readonly SourceItem[]> {
  const check = textsOf(createReadStream(file), options.encoding);
  while ((await check.next()).done !== true);
  yield* readInput(source, options);
}

/**
 * Opens a temporary file and deletes its name at once. The open file stays usable, and the system frees it even if the
 * process is killed.
 */
async function temporaryFile(): Promise<FileHandle> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "kvorum-import-"));
  return await open(join(folder.path, "input"), "w+");
}
