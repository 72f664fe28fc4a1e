/** Looks into a key's history, as `kvorum history` does. */
import { limits, type Sibling } from "@kvorum/core";
import type { Site } from "../sites/site.js";

/** Hands `take` each discarded candidate as it arrives. All members are asked, because the network may be split. */
export function lookIntoHistory(site: Site, bucket: string, key: string, take: (value: unknown) => void): void {
  const { id } = site.keyOf(bucket, key);
  const parsed = ({ value }: Sibling): unknown => JSON.parse(site.primitives.text.decode(value, 0, value.length));
  for (const node of site.nodes)
    site.member(node.self).process?.run(() =>
      node.valueHistory.read(id, limits.requestTimeoutMs, (outcome) => {
        for (const version of outcome.ok ? outcome.value : []) if (version.value.length > 0) take(parsed(version));
      }),
    );
}
