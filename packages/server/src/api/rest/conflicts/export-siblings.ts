/**
 * `GET /v1/conflicts/:bucket/:key/export`: a key's siblings, each with its `history`, which is the vector clock and
 * change record that a merge needs. `PUT /v1/conflicts/:bucket/:key` accepts this form, so that a copy merges as the
 * original does (I638). If the histories cannot be computed, the siblings are exported without them.
 */
import { compareAge, mergeSettingsOf, valued } from "@kvorum/core";
import { exportedVersions } from "../../../values/exported-versions.js";
import { HISTORIES } from "../../../conflicts/computations.js";
import type { Exchange } from "../exchange.js";
import { keysOf, work } from "../keys/key-work.js";
import { keyNamesOf, timeoutOf } from "../parameters.js";
import type { Target } from "../target.js";

export function exportSiblings(exchange: Exchange, target: Target): void {
  const name = keyNamesOf(exchange.api, target);
  const keys = keysOf(exchange, timeoutOf(exchange, target.query));
  const exported = keys.read(name).then(async ({ state, merging }) => {
    const versions = valued(state).toSorted(compareAge);
    return exportedVersions(
      versions,
      (await keys.computeIfPossible(HISTORIES, { versions })) ?? [],
      mergeSettingsOf(merging),
    );
  });
  work(exchange, exported, (siblings) => ({ siblings }));
}
