/**
 * When an operator lists the keys with conflicts, this finds the names of the clients that wrote the conflicting
 * values. That takes a merge of each key, so the work for one page of results is limited, to keep it from blocking the
 * event loop (I1630).
 */
import { computedHere } from "../../base/computation.js";
import { limits } from "../../base/limits.js";
import { namesAmong, PARTIES } from "../../merging/read/parties.js";
import { areCarried } from "../../merging/read/waiting.js";
import { withReleases } from "../../merging/record/release-0.2.js";
import type { Sibling } from "../../versions/sibling.js";
import type { ConflictParts } from "./collaborators.js";

/**
 * To name the writers in a list of conflicts, each key's siblings are merged. This is how many bytes of values may be
 * merged for one page of that list. It is enough for a thousand conflicts of two values with 1 KiB each.
 */
const PAGE_BYTES_MAX = 2 * 1024 * 1024;

export class ListedWriters {
  #bytesLeft = PAGE_BYTES_MAX;

  constructor(readonly node: ConflictParts) {}

  /**
   * Returns the names of the clients that wrote a key's conflicting values, for a page of the list of conflicts. That
   * takes a merge. If the page's budget for merges is used up, it returns the writers of the key's versions instead. It
   * returns no names if those could mislead, because a version may only carry a conflicting value that another client
   * wrote.
   */
  of(id: Uint8Array, versions: readonly Sibling[]): string[] {
    const { primitives, buckets, releases } = this.node;
    const input = {
      versions: withReleases(versions, releases.timeOfRelease02),
      rules: buckets.configOf(id).merge ?? {},
    };
    if (this.#spend(PARTIES.weightOf(input))) {
      const parties = computedHere(primitives, PARTIES, input);
      return parties.ok ? namesAmong(parties.value.flat()) : [];
    }
    const recordBytes = versions.reduce((bytes, { changes }) => bytes + (changes?.length ?? 0), 0);
    if (!this.#spend(recordBytes) || areCarried(versions, primitives.text)) return [];
    return namesAmong(versions.map(({ origin }) => origin.writer));
  }

  #spend(bytes: number): boolean {
    if (bytes > Math.min(this.#bytesLeft, limits.inlineWorkBytesMax)) return false;
    this.#bytesLeft -= bytes;
    return true;
  }
}
