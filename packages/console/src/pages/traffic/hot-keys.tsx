/** The keys that clients ask for most. */
import { link } from "../../app/router.js";
import { Empty } from "../../parts/states.js";
import { figure, names } from "../../parts/text.js";
import type { HotKey } from "./hour.js";

export function HotKeys({ keys }: { readonly keys: readonly HotKey[] }) {
  if (keys.length === 0) return <Empty title="No key stands out">Clients asked for none in the last minute.</Empty>;
  return (
    <div class="scroll" tabIndex={0} role="region" aria-label="Table of hot keys">
      <table class="grid">
        <thead>
          <tr>
            <th>Key</th>
            <th class="num">Reads/s</th>
            <th class="num">Writes/s</th>
            <th>Share of all</th>
            <th>Asked at</th>
          </tr>
        </thead>
        <tbody>
          {keys.map(({ bucket, key, reads, writes, share, nodes }) => (
            <tr key={`${bucket}/${key}`}>
              <td class="mono">
                <a class="cut" href={link("data", [bucket, key])}>
                  {bucket}/{key}
                </a>
              </td>
              <td class="num">{figure(reads)}</td>
              <td class="num">{figure(writes)}</td>
              <td>
                <meter value={share} aria-label={`Share of ${bucket}/${key}`} /> {Math.round(100 * share)} %
              </td>
              <td>{names(nodes, 3)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
