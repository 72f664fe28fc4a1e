/**
 * Keeps the tombstones and expired values of a linked bucket from being reaped until each of its links has *released*
 * them, which it does when the other site has had them for long enough (I648).
 */
import { Reader, Writer } from "../../base/bytes.js";
import { BucketNames, namesOf } from "../../base/key-id.js";
import { seal, unseal } from "../../base/sealed.js";
import type { Cursor, FeedNumber } from "../../feeds/feed.js";
import type { SiteLink } from "../../links/link.js";
import { pairingText } from "../../links/pairing.js";
import { afterConfirming, NO_RELEASE, readRelease, STEPS, writeRelease, type Release } from "../../links/release.js";
import type { Storage } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { LinkFacts } from "../membership/link-facts.js";

const PREFIX = "released/";

/**
 * A tombstone of a linked bucket may be removed only when the other sites have had it for long enough. This is an
 * estimate, from those sites' clocks alone, of which tombstones are still too recent, so that their records need not be
 * read. The exact check (`holderOf`) needs the record's number in the change feed.
 */
export interface Horizon {
  /** Of the bucket's links, the one that keeps the oldest tombstones from being reaped. */
  readonly link: SiteLink;
  /**
   * Tombstones that were written after this time must not be removed yet, because a linked site cannot have had them
   * for its link's `keepDeletes` period. In milliseconds since the epoch.
   */
  readonly writtenMs: number;
  /**
   * The earliest of the clock readings that the linked sites have last reported, in milliseconds since the epoch. A
   * record is removed only when it is due by those clocks too.
   */
  readonly otherMs: number;
  /**
   * Tombstones may be removed some time after the other site of `link` has confirmed that it has them. To save space,
   * only a few of those confirmations are remembered, so tombstones become removable in groups. This is the time
   * between two such groups.
   */
  readonly stepMs: number;
}

export class LinkHolds {
  readonly #names: BucketNames;
  /**
   * For each link and bucket, up to which position in this node's change feed the other site has had the tombstones for
   * long enough, so that they may be removed. The map's key is the name of the metadata record that stores this. An
   * entry is updated only once that record is on disk.
   */
  readonly #releases = new Map<string, { readonly pairing: string; readonly release: Release }>();
  readonly #saving = new Set<string>();
  /**
   * For each link, the last clock reading that the other site has reported, and for how long the two sites have agreed
   * to keep deletes (`keepDeletes`).
   */
  readonly #times = new Map<string, { readonly otherMs: number; readonly keepMs: number }>();
  /** For each link, the time up to which all edits that were made on its other side have arrived here. */
  readonly #editsMs = new Map<string, number>();

  constructor(
    readonly environment: Environment,
    readonly storage: Storage,
    readonly links: LinkFacts,
  ) {
    this.#names = new BucketNames(environment.primitives);
  }

  /**
   * For each link and bucket, this node stores the number in its change feed up to which tombstones may be removed,
   * because the other site has had them for long enough. This loads those numbers from disk. Until that is done, all
   * tombstones of linked buckets stay. So do those of a link whose stored number is damaged.
   */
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

  /**
   * Returns a link because of which a tombstone or an expired record must not be reaped yet, or undefined if there is
   * none. Each link sets two conditions:
   *
   * - The other site has replicated this node's change feed up to the record's `number`, and has had the record for the
   *   link's `keepDeletes` period.
   * - The other site's clock has reached `dueMs`, the time from which the record could be reaped without links. So one
   *   wrong clock cannot remove values from all sites.
   */
  holderOf(id: Uint8Array, number: FeedNumber | undefined, dueMs: number): SiteLink | undefined {
    if (this.links.isEmpty) return undefined;
    const bucket = this.#names.of(id);
    return this.#linksOf(bucket, id).find((link) => {
      const isReleased = number !== undefined && number <= this.releaseOf(link, bucket).released.number;
      return !isReleased || dueMs > this.#timesOf(link).otherMs;
    });
  }

  /**
   * Each linked site reports the reading of its clock. This returns the earliest of the last readings from the sites
   * that replicate the key. A value that expired before that time has expired at all those sites, so its bytes may be
   * dropped (I1166).
   *
   * Set `ofEdits` for values that are edits of a document. A concurrent edit at another site can extend their life, so
   * the result is then also no later than the time up to which all edits of those sites have arrived here.
   */
  confirmedMs(id: Uint8Array, ofEdits: boolean): number {
    return this.links.isEmpty ? Infinity : this.#confirmedBy(this.#linksOf(this.#names.of(id), id), ofEdits);
  }

  /**
   * Returns a time such that no value in the bucket of `id` that expires later may have its bytes dropped yet, because
   * it may still be alive at a linked site. That is the earliest of the last clock readings from the sites that
   * replicate the whole bucket. With `ofEdits`, the result is also no later than the time up to which those sites'
   * edits have arrived here.
   *
   * {@link confirmedMs} gives this time for a single key. Its result can be earlier, because it also considers the
   * sites that replicate only a key prefix.
   */
  mostConfirmedMs(id: Uint8Array, ofEdits: boolean): number {
    const whole = this.links.of(this.#names.of(id)).filter(({ terms }) => terms.prefix === "");
    return this.#confirmedBy(whole, ofEdits);
  }

  #confirmedBy(links: readonly SiteLink[], ofEdits: boolean): number {
    const timeOf = (link: SiteLink): number =>
      Math.min(this.#timesOf(link).otherMs, ofEdits ? (this.#editsMs.get(link.id) ?? 0) : Infinity);
    return Math.min(...links.map(timeOf));
  }

  /**
   * Records that all edits that were made on the other side of this link before `atMs` have been stored at this site.
   */
  noteEdits({ id }: SiteLink, atMs: number): void {
    this.#editsMs.set(id, atMs);
  }

  /**
   * Returns the bucket's links that replicate the key `id`, or all of them if no key is given. A link can be limited to
   * a key prefix, for example if the other site is a small device that needs only its own keys. While such a site is
   * offline, it delays only the reaping of tombstones with that prefix (I1071).
   */
  #linksOf(bucket: string, id: Uint8Array | undefined): readonly SiteLink[] {
    const all = this.links.of(bucket);
    if (id === undefined || all.every(({ terms }) => terms.prefix === "")) return all;
    const { key } = namesOf(this.environment.primitives, id);
    return all.filter(({ terms }) => key.startsWith(terms.prefix));
  }

  /**
   * Estimates up to which time the links of a bucket have released its tombstones for reaping. With `id`, only the
   * links that replicate that key count. Returns undefined if there is no such link.
   */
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

  /** For how long the bucket's links keep a tombstone from being reaped if all of them work normally. */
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

  /**
   * Called when the other site has durably saved its position `saved` in this node's change feed. The records up to
   * there can be released for reaping `keepMs` later. `otherMs` is that site's current time.
   */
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
