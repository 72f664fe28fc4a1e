/** Keeps the dead records of a linked bucket until each of its links has released them (I648). */
import { Reader, Writer } from "../../base/bytes.js";
import { BucketNames, namesOf } from "../../base/key-id.js";
import { seal, unseal } from "../../base/sealed.js";
import type { Cursor, FeedNumber } from "../../links/feed.js";
import type { SiteLink } from "../../links/link.js";
import { pairingText } from "../../links/pairing.js";
import { afterConfirming, NO_RELEASE, readRelease, STEPS, writeRelease, type Release } from "../../links/release.js";
import type { Storage } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { LinkFacts } from "../membership/link-facts.js";

const PREFIX = "released/";

/** How far the links of a bucket can have released its records, by their times. */
export interface Horizon {
  /** The link that is furthest behind. */
  readonly link: SiteLink;
  /** Records that were written later are held. Milliseconds since the epoch, as is `otherMs`. */
  readonly writtenMs: number;
  /** The earliest of the times that the other sites have reported. */
  readonly otherMs: number;
  /** How often that link releases records. */
  readonly stepMs: number;
}

export class LinkHolds {
  readonly #names: BucketNames;
  /** By the name of their metadata; only what is on disk. */
  readonly #releases = new Map<string, { readonly pairing: string; readonly release: Release }>();
  readonly #saving = new Set<string>();
  /** By link, the last time that the other site has reported, and the agreed `keepDeletes`. */
  readonly #times = new Map<string, { readonly otherMs: number; readonly keepMs: number }>();
  /** By link, up to when the edits of all sites behind it have arrived. */
  readonly #editsMs = new Map<string, number>();

  constructor(
    readonly environment: Environment,
    readonly storage: Storage,
    readonly links: LinkFacts,
  ) {
    this.#names = new BucketNames(environment.primitives);
  }

  /** Until then, and where a release is damaged, all records are held. */
  load(done: () => void): void {
    const { primitives } = this.environment;
    const unused: string[] = [];
    const visit = (name: string, value: Uint8Array): void => {
      const bytes = this.links.get(name.split("/")[1] ?? "") && unseal(primitives, name, value);
      const reader = bytes && new Reader(primitives.text, bytes);
      if (reader === undefined) unused.push(name);
      else this.#releases.set(name, { pairing: reader.string(), release: readRelease(reader) });
    };
    this.storage.scanMeta(PREFIX, visit, () => {
      if (unused.length > 0) this.storage.apply({ meta: unused.map((name) => ({ name, value: undefined })) }, () => {});
      done();
    });
  }

  isLinked(id: Uint8Array): boolean {
    return !this.links.isEmpty && this.links.of(this.#names.of(id)).length > 0;
  }

  /** A link for which the record must stay. The other site's clock must have reached `dueMs` too: one wrong clock must not empty all sites. */
  holderOf(id: Uint8Array, number: FeedNumber | undefined, dueMs: number): SiteLink | undefined {
    if (this.links.isEmpty) return undefined;
    const bucket = this.#names.of(id);
    return this.#linksOf(bucket, id).find((link) => {
      const isReleased = number !== undefined && number <= this.releaseOf(link, bucket).released.number;
      return !isReleased || dueMs > this.#timesOf(link).otherMs;
    });
  }

  /**
   * The time that all links of the key have confirmed, so that values which expired before it may be emptied (I1166).
   * `ofEdits`: an edit of another site may prolong one of this site, so that site's earlier writes must have arrived too.
   */
  confirmedMs(id: Uint8Array, ofEdits: boolean): number {
    return this.links.isEmpty ? Infinity : this.#confirmedBy(this.#linksOf(this.#names.of(id), id), ofEdits);
  }

  /** No key in the bucket of `id` has a later {@link confirmedMs}. */
  mostConfirmedMs(id: Uint8Array, ofEdits: boolean): number {
    const whole = this.links.of(this.#names.of(id)).filter(({ terms }) => terms.prefix === "");
    return this.#confirmedBy(whole, ofEdits);
  }

  #confirmedBy(links: readonly SiteLink[], ofEdits: boolean): number {
    const timeOf = (link: SiteLink): number =>
      Math.min(this.#timesOf(link).otherMs, ofEdits ? (this.#editsMs.get(link.id) ?? 0) : Infinity);
    return Math.min(...links.map(timeOf));
  }

  /** All edits that were made behind this link before `atMs` are stored here. */
  noteEdits({ id }: SiteLink, atMs: number): void {
    this.#editsMs.set(id, atMs);
  }

  /** A link holds no key outside its prefix, so a device that is away delays only its own tombstones (I1071). */
  #linksOf(bucket: string, id: Uint8Array | undefined): readonly SiteLink[] {
    const all = this.links.of(bucket);
    if (id === undefined || all.every(({ terms }) => terms.prefix === "")) return all;
    const { key } = namesOf(this.environment.primitives, id);
    return all.filter(({ terms }) => key.startsWith(terms.prefix));
  }

  /** Of the whole bucket, or of one of its keys. Undefined if that is not linked. */
  horizonOf(bucket: string, id?: Uint8Array): Horizon | undefined {
    let found: Horizon | undefined;
    for (const link of this.#linksOf(bucket, id)) {
      const { otherMs, keepMs } = this.#timesOf(link);
      const own = { link, writtenMs: otherMs - keepMs, stepMs: keepMs / STEPS };
      const furthest = found === undefined || own.writtenMs < found.writtenMs ? own : found;
      found = { ...furthest, otherMs: Math.min(otherMs, found?.otherMs ?? Infinity) };
    }
    return found;
  }

  /** How long the bucket's links hold a tombstone if they all work. */
  usualHoldMs(bucket: string): number {
    return Math.ceil(Math.max(0, ...this.links.of(bucket).map((link) => this.#timesOf(link).keepMs)) * (1 + 2 / STEPS));
  }

  #timesOf({ id, terms }: SiteLink): { readonly otherMs: number; readonly keepMs: number } {
    return this.#times.get(id) ?? { otherMs: 0, keepMs: terms.keepDeletesMs };
  }

  releaseOf({ id, pairing }: SiteLink, bucket: string): Release {
    const known = this.#releases.get(`${PREFIX}${id}/${bucket}`);
    return pairing !== undefined && known?.pairing === pairingText(pairing) ? known.release : NO_RELEASE;
  }

  /** The other site has saved this cursor. */
  confirm(link: SiteLink, saved: Cursor, otherMs: number, keepMs: number): void {
    const { primitives, clock } = this.environment;
    const name = `${PREFIX}${link.id}/${saved.bucket}`;
    const before = this.releaseOf(link, saved.bucket);
    this.#times.set(link.id, { otherMs, keepMs });
    const release = afterConfirming(before, saved, Math.floor(Math.max(0, Math.min(clock.wallMs(), otherMs))), keepMs);
    if (release === before || link.pairing === undefined || this.#saving.has(name)) return;
    const pairing = pairingText(link.pairing);
    const writer = new Writer(primitives.text);
    writer.string(pairing);
    writeRelease(writer, release);
    this.#saving.add(name);
    this.storage.apply({ meta: [{ name, value: seal(primitives, name, writer.view()) }] }, (error) => {
      this.#saving.delete(name);
      if (error === undefined) this.#releases.set(name, { pairing, release });
    });
  }
}
