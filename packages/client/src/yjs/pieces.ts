/**
 * Reads and writes the entries of one Yjs document in the offline store (design/formats/offline.md). Each entry is a
 * *piece* with a Yjs update, either of the copy or of the unsent changes. A piece is never rewritten, so a provider may
 * delete it once the cluster or another piece has its update, and tabs need no locks.
 */
import { randomUUID } from "#platform";
import * as Y from "yjs";
import type { Device } from "../editing/offline/device.js";
import type { TextPiece } from "../editing/offline/records.js";
import { applyAll } from "./updates.js";

export type PieceKind = "copy" | "unsent";

export interface Piece extends TextPiece {
  /** Its key in the offline store. */
  readonly at: string;
}

export class Pieces {
  constructor(
    private readonly device: Device,
    private readonly bucket: string,
    private readonly key: string,
  ) {}

  /** A key for a new piece. */
  place(kind: PieceKind): string {
    return this.#prefixOf(kind) + randomUUID();
  }

  async put(at: string, update: Uint8Array, more?: Pick<TextPiece, "refusal" | "assumption">): Promise<void> {
    const { device, bucket, key } = this;
    const { refusal, assumption } = more ?? {};
    await device.put(at, device.records.ofText({ bucket, key, update, refusal, assumption }));
  }

  /** Leaves out damaged pieces. Those of unsent changes are listed by `kv.offline.pending()`. */
  async read(kind: PieceKind): Promise<Piece[]> {
    const entries = await this.device.entries(this.#prefixOf(kind));
    // Another tab has just replaced a piece, and the list may lack its successor.
    if (entries.some(([, bytes]) => bytes === undefined)) return this.read(kind);
    return entries.flatMap(([at, bytes]) => pieceIn(this.device, at, bytes) ?? []);
  }

  async delete(keys: readonly string[]): Promise<void> {
    await Promise.all(keys.map((at) => this.device.delete(at)));
  }

  async deleteAll(kind: PieceKind): Promise<void> {
    await this.delete(await this.device.keys(this.#prefixOf(kind)));
  }

  /** The document with the unsent changes of all tabs, as an object with the JSON of each of its shared types. */
  async json(): Promise<Record<string, unknown>> {
    const { device, bucket, key } = this;
    const open = [...device.texts.open].filter((text) => text.bucket === bucket && text.key === key);
    const pieces = device.isUsable ? [...(await this.read("unsent")), ...(await this.read("copy"))] : [];
    const doc = new Y.Doc();
    applyAll(doc, [...pieces.map(({ update }) => update), ...open.map((text) => text.encoded())]);
    return Object.fromEntries([...doc.share.keys()].map((name) => [name, sharedTypeOf(doc, name).toJSON()]));
  }

  #prefixOf(kind: PieceKind): string {
    return this.device.texts.prefixOf(kind, this.bucket, this.key);
  }
}

/** The keys of the bucket's documents that have unsent pieces for which this client has no provider, and has tried none. */
export async function leftBehindIn(device: Device, bucket: string): Promise<Set<string>> {
  const { texts } = device;
  const found = new Set<string>();
  for (const at of await device.keys(texts.prefixOf("unsent", bucket))) {
    const isOpen = [...texts.open].some((text) => at.startsWith(texts.prefixOf("unsent", text.bucket, text.key)));
    if (isOpen || texts.tried.has(at)) continue;
    texts.tried.add(at);
    const piece = pieceIn(device, at, await device.get(at));
    if (piece !== undefined) found.add(piece.key);
  }
  return found;
}

function pieceIn({ records }: Device, at: string, bytes: Uint8Array | undefined): Piece | undefined {
  try {
    return bytes && { ...records.text(bytes), at };
  } catch {
    return undefined;
  }
}

/** An update does not say of which class a document's shared types are, but their contents show it. */
function sharedTypeOf(doc: Y.Doc, name: string): { toJSON(): unknown } {
  const type = doc.get(name);
  for (let item = type._start; item !== null; item = item.right) {
    const { content } = item;
    if (content instanceof Y.ContentString || content instanceof Y.ContentFormat) return doc.getText(name);
    const child = content instanceof Y.ContentType ? content.type : undefined;
    if (child instanceof Y.XmlElement || child instanceof Y.XmlText) return doc.getXmlFragment(name);
    if (!item.deleted) return doc.getArray(name);
  }
  return type._map.size > 0 ? doc.getMap(name) : doc.getText(name);
}
