/**
 * Reads the input of an import as a sequence of buffers (pieces), and decompresses gzip and zstd. The first piece is made large,
 * so that the input's format can be recognized from it.
 */
import { pipeline, Readable } from "node:stream";
import { createGunzip, createZstdDecompress } from "node:zlib";
import { messageOf } from "../../terminal/exit.js";
import { InputError } from "./input-error.js";

export interface BytePiece {
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

/**
 * How many bytes, after decompression, an import collects from the start of its input before it parses any. The format
 * is recognized from them, and they are parsed in one step, so an error in them that refuses the whole input is found
 * before anything is stored. Fewer are collected if the input ends, or pauses after a JSON line.
 */
const HEAD_BYTES = 1024 * 1024;
const PIECE_BYTES = 256 * 1024;
/**
 * An import collects {@link HEAD_BYTES} of its input before it begins to parse. If no data arrives for this long after
 * a complete JSON line, it begins with what it has. Otherwise the lines of a program that pipes one in only now and
 * then would not be stored until they add up to that size.
 */
const PAUSE_MS = 1_000;

/** The compressions that are undone, each with its first bytes in hexadecimal. */
const packings = [
  { name: "gzip", begin: "1f8b", unpack: createGunzip },
  { name: "zstd", begin: "28b52ffd", unpack: createZstdDecompress },
] as const;

/**
 * The file formats that cannot be imported: a pattern for their first bytes in hexadecimal, and the advice to print.
 */
const foreign: readonly (readonly [begin: RegExp, what: string])[] = [
  [/^504b0304/, "is a zip file or a spreadsheet: unpack it, or save it as CSV"],
  [/^d0cf11e0/, "is a spreadsheet: save it as CSV"],
  [/^425a683.314159/, "is packed with bzip2: pipe it through bzip2 -dc"],
  [/^fd377a585a00/, "is packed with xz: pipe it through xz -dc"],
  [/^5041523115/, "is a Parquet file: convert it to JSON lines or CSV"],
  [/^24696f6e5f315f30/, "is in Amazon Ion: export the table as DynamoDB JSON"],
  [/^(fffe0000|0000feff)/, "is UTF-32: save it as UTF-8"],
];

export async function* piecesOf(source: AsyncIterable<Buffer>, headBytes = HEAD_BYTES): AsyncGenerator<BytePiece> {
  const chunks = source[Symbol.asyncIterator]();
  try {
    const { bytes, isLast, next } = await headOf(chunks, headBytes);
    const begin = bytes.toString("hex", 0, 8);
    const what = foreign.find(([form]) => form.test(begin))?.[1];
    if (what !== undefined) throw new InputError(what);
    const rest = async function* (): AsyncGenerator<Buffer> {
      if (isLast) return;
      for (let each = await (next ?? chunks.next()); each.done !== true; each = await chunks.next()) yield each.value;
    };
    const packing = packings.find((each) => begin.startsWith(each.begin));
    if (packing !== undefined) return yield* piecesOf(unpacked(packing, bytes, rest()), headBytes);
    yield { bytes, isLast };
    if (isLast) return;
    for await (const chunk of rest()) yield { bytes: chunk, isLast: false };
    yield { bytes: Buffer.alloc(0), isLast: true };
  } finally {
    // Closing the source is not awaited, because it would wait for a pending read of stdin.
    chunks.return?.().catch(() => {});
  }
}

/**
 * Collects the start of the input into one buffer, until that has at least `headBytes`, the input ends, or the input
 * pauses after a JSON line. After a pause, `next` is the read that is still pending, with which the caller must
 * continue.
 */
async function headOf(
  chunks: AsyncIterator<Buffer>,
  headBytes: number,
): Promise<BytePiece & { readonly next?: Promise<IteratorResult<Buffer>> }> {
  const parts: Buffer[] = [];
  for (let size = 0; size < headBytes;) {
    const next = chunks.next();
    const endsLine = /\}\r?\n$/.test(parts.at(-1)?.subarray(-3).toString("latin1") ?? "");
    const each = endsLine ? await unlessPaused(next) : await next;
    if (each === undefined) return { bytes: Buffer.concat(parts), isLast: false, next };
    if (each.done === true) return { bytes: Buffer.concat(parts), isLast: true };
    parts.push(each.value);
    size += each.value.length;
  }
  return { bytes: Buffer.concat(parts), isLast: false };
}

function unlessPaused<T>(work: Promise<T>): Promise<T | undefined> {
  let timer: NodeJS.Timeout;
  const pause = new Promise<undefined>((resolve) => (timer = setTimeout(() => resolve(undefined), PAUSE_MS)));
  return Promise.race([work, pause]).finally(() => clearTimeout(timer));
}

async function* unpacked(
  { name, unpack }: (typeof packings)[number],
  head: Buffer,
  rest: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const packed = async function* (): AsyncGenerator<Buffer> {
    yield head;
    yield* rest;
  };
  try {
    // The callback can ignore errors: an error in any stage of the pipeline also destroys the last stream, whose
    // iteration then throws.
    yield* pipeline(Readable.from(packed()), unpack({ chunkSize: PIECE_BYTES }), () => {});
  } catch (error) {
    throw new InputError(`is a ${name} file that is damaged or cut off: ${messageOf(error)}`);
  }
}
