/** Keeps the dead records of a linked bucket until each of its links has released them (I648). */
import { Reader, Writer } from "../../base/bytes.js";
import { BucketNames } from "../../base/key-id.js";
import { seal, unseal } from "../../base/sealed.js";
import type { Cursor, FeedNumber } from "../../links/feed.js";
import type { SiteLink } from "../../links/link.js";
import { pairingText } from "../../links/pairing.js";
import { afterConfirming, NO_RELEASE, readRelease, writeRelease, type Release } from "../../links/release.js";
import type { Storage } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { LinkFacts } from "../membership/link-facts.js";

const PREFIX = "released/";

export class LinkHolds {
  readonly #names: BucketNames;
  /** By the name of their metadata; only what is on disk. */
  readonly #releases = new Map<string, { readonly pairing: string; readonly release: Release }>();
  readonly #saving = new Set<string>();
  /** By link, the last time that the other site has reported. */
  readonly #otherMs = new Map<string, number>();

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
    return this.links.of(bucket).find((link) => {
      const isReleased = number !== undefined && number <= this.releaseOf(link, bucket).released.number;
      return !isReleased || dueMs > (this.#otherMs.get(link.id) ?? 0);
    });
  }

  releaseOf({ id, pairing }: SiteLink, bucket: string): Release {
    const known = this.#releases.get(`${PREFIX}${id}/${bucket}`);
    return pairing !== undefined && known?.pairing === pairingText(pairing) ? known.release : NO_RELEASE;
  }

  /** The other site has saved this cursor. */
  confirm(link: SiteLink, saved: Cursor, otherMs: number, keepMs: number): void {
    const { primitives, clock } = this.environment;
    const [name, before] = [`${PREFIX}${link.id}/${saved.bucket}`, this.releaseOf(link, saved.bucket)];
    this.#otherMs.set(link.id, otherMs);
    const release = afterConfirming(before, saved, Math.floor(Math.max(0, Math.min(clock.wallMs(), otherMs))), keepMs);
    if (release === before || link.pairing === undefined || this.#saving.has(name)) return;
    const [pairing, writer] = [pairingText(link.pairing), new Writer(primitives.text)];
    writer.string(pairing);
    writeRelease(writer, release);
    this.#saving.add(name);
    this.storage.apply({ meta: [{ name, value: seal(primitives, name, writer.view()) }] }, (error) => {
      this.#saving.delete(name);
      if (error === undefined) this.#releases.set(name, { pairing, release });
    });
  }
}
