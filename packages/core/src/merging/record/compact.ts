/**
 * The compact format of a record, for writes that change many small fields: equal nodes and equal entries are written
 * only once. If one write changes the fields `a`, `b` and `c` from 0 to 1:
 *
 *     format 1   a: entry, b: entry, c: entry      the same entry three times
 *     compact    entry: a, b, c                    one group, with three tokens
 */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { Writer, type Reader, type TextCodec } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { check, type Decoder } from "./decoder.js";
import { Encoder } from "./encoder.js";
import { CHILDREN, ENTRY } from "./layout.js";
import { copyOf, type ChangeNode, type PathEntry } from "./record.js";
import { DIGEST_BYTES } from "./sealing.js";

/**
 * A flag in the compact format of a change record, which writes equal entries only once. A node that has this flag, and
 * not the flag `ENTRY`, reuses an entry that was written earlier. That entry's number follows.
 */
const REPEATS = 2;
const DIGEST_TOKEN = /^#[\w-]{10}[AEIMQUYcgkosw048]$/;

/**
 * A node of a change record, prepared for the compact format: its equal children are grouped, so that each is written
 * once. Equal nodes have the same `id`, and equal entries the same `entryId`.
 */
interface Grouped {
  readonly id: number;
  readonly node: ChangeNode;
  readonly entryId: number;
  readonly groups: readonly Group[];
}

interface Group {
  readonly child: Grouped;
  readonly areDigests: boolean;
  readonly tokens: string[];
}

export function writeCompact(writer: Writer, root: ChangeNode, newest: number, text: TextCodec): void {
  const encoder = new Encoder(writer, newest);
  const written = new Map<number, number>();
  const write = ({ node: { entry, shape }, entryId, groups }: Grouped): void => {
    const repeated = written.get(entryId);
    if (repeated === undefined) {
      encoder.entry(entry, groups.length > 0);
      if (entry !== undefined) written.set(entryId, written.size);
    } else {
      writer.u8(REPEATS | (groups.length > 0 ? CHILDREN : 0));
      writer.uvarint(repeated);
    }
    if (groups.length === 0) return;
    writer.string(shape as string);
    writer.uvarint(groups.length);
    for (const { child, areDigests, tokens } of groups) {
      write(child);
      writer.uvarint(2 * tokens.length + Number(areDigests));
      for (const token of tokens) {
        if (areDigests) writer.raw(decodeBase64url(token.slice(1)) as Uint8Array);
        else writer.string(token);
      }
    }
  };
  write(grouped(root, newest, text));
}

function grouped(root: ChangeNode, newest: number, text: TextCodec): Grouped {
  const scratch = new Writer(text);
  const encoder = new Encoder(scratch, newest);
  const entries = new Map<string, number>();
  const nodes = new Map<string, Grouped>();
  const idOf = (entry: PathEntry): number => {
    const { tally } = entry;
    scratch.reset();
    encoder.entry(entry, false);
    // The compact format of a change record writes equal entries only once, and lets several paths share them. That
    // must not happen to a counter's entry with receipts. Receipts are stored in a separate list before the record, and
    // decoding an entry consumes the next ones from that list. A shared entry is decoded only once, so the second
    // counter's receipts would be left over.
    const isAlone = tally?.receipt !== undefined || tally?.totals.some(({ receipts }) => receipts.length > 0) === true;
    const key = isAlone ? `#${entries.size}` : encodeBase64url(scratch.view());
    return entries.get(key) ?? entries.set(key, entries.size + 1).size;
  };
  const visit = (node: ChangeNode): Grouped => {
    const entryId = node.entry === undefined ? 0 : idOf(node.entry);
    const groups = node.children && new Map<number, Group>();
    let key = `${entryId}${groups === undefined ? "" : JSON.stringify(node.shape)}`;
    node.children?.forEach((below, token) => {
      const child = visit(below);
      const areDigests = DIGEST_TOKEN.test(token);
      const id = 2 * child.id + Number(areDigests);
      if (groups?.get(id)?.tokens.push(token) === undefined) groups?.set(id, { child, areDigests, tokens: [token] });
      key += `${id} ${token.length} ${token}`;
    });
    if (!nodes.has(key)) nodes.set(key, { id: nodes.size, node, entryId, groups: [...(groups?.values() ?? [])] });
    return nodes.get(key) as Grouped;
  };
  return visit(root);
}

export function readCompact(reader: Reader, decoder: Decoder, valueBytes: number): ChangeNode {
  const entries: PathEntry[] = [];
  const most = compactNodesMax(valueBytes + reader.remaining);
  let nodes = 0;
  const read = (depth: number): ChangeNode => {
    check(depth <= sharedLimits.jsonDepthMax + 1);
    nodes++;
    const flags = reader.u8();
    let entry: PathEntry | undefined;
    if (flags & ENTRY) entries.push((entry = decoder.entry(flags)));
    else if (flags & REPEATS) check((entry = entries[reader.uvarint()]) !== undefined);
    if (!(flags & CHILDREN)) return { entry, shape: undefined, children: undefined };
    const shape = decoder.shape();
    const children = new Map<string, ChangeNode>();
    for (let groups = reader.count(3); groups > 0; groups--) {
      const before = nodes;
      const child = read(depth + 1);
      const head = reader.uvarint();
      const count = Math.floor(head / 2);
      check(count > 0 && (nodes = before + (nodes - before) * count) <= most);
      for (let at = 0; at < count; at++) {
        const token = head % 2 === 1 ? `#${encodeBase64url(reader.raw(DIGEST_BYTES))}` : reader.string();
        children.set(token, at === 0 ? child : copyOf(child));
      }
    }
    return { entry, shape, children };
  };
  return read(0);
}

/**
 * The most paths to which a change record in the compact format may expand. That format stores a subtree once for a
 * whole group of paths, and the subtree may have such groups too. Their sizes multiply, so a small faulty record could
 * otherwise fill the memory. `bytes` is the size of the value plus that of the encoded record.
 */
export function compactNodesMax(bytes: number): number {
  return bytes + 65_536;
}
