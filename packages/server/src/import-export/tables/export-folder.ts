/**
 * Reads and writes the directory of a DynamoDB export: gzipped JSON lines below `data/`, and two manifests that list
 * the files and count the items.
 */
import { createHash, randomBytes } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { mkdir, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { savedText } from "../../config/typed-text.js";
import { InputError } from "../input/input-error.js";

const SUMMARY = "manifest-summary.json";
const FILES = "manifest-files.json";
/**
 * The names of an export's data files. Hidden files are excluded, because macOS puts a metadata file `._NAME` beside
 * each file when it writes an archive, or to a file system other than its own.
 */
const DATA_FILE = /^[^.].*\.json(\.gz)?$/;

interface Listed {
  readonly dataFileS3Key?: unknown;
  readonly md5Checksum?: unknown;
  readonly itemCount?: unknown;
}

/**
 * Finds the data files of a DynamoDB export below `folder`. If the export has a manifest, it returns the files that
 * this lists, after verifying the checksums that it has for them. Otherwise it returns all `.json` and `.json.gz` files
 * that are not hidden. The export may lie in a subdirectory, as in a copy of its S3 bucket.
 * @throws InputError
 */
export async function dataFilesIn(folder: string): Promise<string[]> {
  const paths = (await readdir(folder, { recursive: true })).toSorted().map((name) => join(folder, name));
  const [manifest, other] = paths.filter((path) => basename(path) === FILES);
  if (other !== undefined) throw new InputError(`has several exports: name one, such as ${dirname(other)}`);
  if (manifest !== undefined) return listedFiles(dirname(manifest), new Set(paths));
  if (paths.some((path) => basename(path) === SUMMARY)) throw new InputError(`lacks ${FILES}: copy the whole export`);
  const files = paths.filter((path) => DATA_FILE.test(basename(path)));
  if (files.length === 0) throw new InputError(`has neither ${FILES} nor files that end in .json or .json.gz`);
  // An empty `.gz` file was truncated, because even a gzip file without items has a header. It would otherwise be read
  // as an empty text.
  for (const file of files)
    if (file.endsWith(".gz") && (await stat(file)).size === 0)
      throw new InputError(`has a ${relative(folder, file)} that is cut off: it is empty`);
  return files;
}

async function listedFiles(folder: string, present: ReadonlySet<string>): Promise<string[]> {
  const textOf = async (name: string): Promise<string> => savedText(await readFile(join(folder, name)));
  const summary = present.has(join(folder, SUMMARY)) ? await textOf(SUMMARY) : "";
  if (/"exportType"\s*:\s*"INCREMENTAL/.test(summary))
    throw new InputError("is an incremental export: take a full one");
  if (/"outputFormat"\s*:\s*"ION"/.test(summary))
    throw new InputError("is in Amazon Ion: export the table as DynamoDB JSON");
  const files: string[] = [];
  let items = 0;
  for (const line of (await textOf(FILES)).split("\n").filter((each) => each.trim() !== "")) {
    const { dataFileS3Key: key, md5Checksum, itemCount } = listedIn(line);
    if (typeof key !== "string") throw new InputError(`has a line in ${FILES} that names no file`);
    const name = join("data", basename(key));
    const file = join(folder, name);
    if (!present.has(file)) throw new InputError(`lacks ${name}, which its manifest lists`);
    if (typeof md5Checksum === "string" && md5Checksum !== (await md5Of(file)).toString("base64"))
      throw new InputError(`has a ${name} that is damaged or cut off: its checksum is not that of the manifest`);
    files.push(file);
    items += Number(itemCount);
  }
  const total = Number(listedIn(summary).itemCount);
  if (items < total)
    throw new InputError(
      `has a ${FILES} that is cut off: it lists ${items} of the ${total} items that ${SUMMARY} counts`,
    );
  return files;
}

function listedIn(line: string): Listed {
  try {
    return (JSON.parse(line) as Listed | null) ?? {};
  } catch {
    return {};
  }
}

/**
 * Writes `lines` into `folder`, in the layout of a DynamoDB export. The manifests come last, so a directory that has
 * them is complete. `countOf` is called after `lines` has ended, and returns the number of items.
 */
export async function writeExport(folder: string, lines: AsyncIterable<string>, countOf: () => number): Promise<void> {
  const startTime = new Date().toISOString();
  const key = `data/${randomBytes(13).toString("hex")}.json.gz`;
  await mkdir(join(folder, "data"), { recursive: true });
  await pipeline(lines, createGzip(), createWriteStream(join(folder, key), { flush: true }));
  const md5 = await md5Of(join(folder, key));
  const itemCount = countOf();
  const listed = { itemCount, md5Checksum: md5.toString("base64"), etag: md5.toString("hex"), dataFileS3Key: key };
  const summary = {
    version: "2020-06-30",
    startTime,
    endTime: new Date().toISOString(),
    exportTime: startTime,
    manifestFilesS3Key: FILES,
    itemCount,
    outputFormat: "DYNAMODB_JSON",
    exportType: "FULL_EXPORT",
  };
  await writeFile(join(folder, FILES), `${JSON.stringify(listed)}\n`, { flush: true });
  await writeFile(join(folder, SUMMARY), `${JSON.stringify(summary)}\n`, { flush: true });
}

async function md5Of(file: string): Promise<Buffer> {
  const hash = createHash("md5");
  for await (const chunk of createReadStream(file)) hash.update(chunk as Buffer);
  return hash.digest();
}
