/** The figure of chapter 3: what Bob has read with each pair of quorums that the reader has tried. */
import { Icon, milliseconds } from "@kvorum/console";
import { SLOW_LINKS, type Quorums } from "../chapters/quorums.js";
import { REPLICAS } from "../cluster/cluster.js";

const SIZES = Array.from({ length: REPLICAS }, (_, at) => at + 1);

export function Trials({ of: { trials, shoppers } }: { readonly of: Quorums }) {
  const [chosen] = shoppers;
  return (
    <>
      <h2>What Bob has read</h2>
      <table class="trials">
        <thead>
          <tr>
            <td />
            {SIZES.map((r) => (
              <th key={r} scope="col">
                R = {r}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {SIZES.map((w) => (
            <tr key={w}>
              <th scope="row">W = {w}</th>
              {SIZES.map((r) => {
                const trial = trials.findLast((each) => each.r === r && each.w === w);
                const result = trial === undefined ? "" : trial.isStale ? "missed" : "fresh";
                return (
                  <td key={r} class={`${result} ${chosen.r === r && chosen.w === w ? "chosen" : ""}`}>
                    {trial === undefined ? (
                      <small>not tried</small>
                    ) : (
                      <>
                        <b>
                          <Icon shape={trial.isStale ? "open" : "fine"} /> {trial.isStale ? "old cart" : "new cart"}
                        </b>
                        <small>write {milliseconds(trial.writeMs)}</small>
                        <small>read {milliseconds(trial.readMs)}</small>
                      </>
                    )}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      <p class="dim">
        In every try, n1's messages take {SLOW_LINKS.n2} times as long to n2, and {SLOW_LINKS.n3} times as long to n3.
        Only owners count here. If fallbacks stand in, as in chapter 2, a read can be stale even with
        R&nbsp;+&nbsp;W&nbsp;&gt;&nbsp;N.
      </p>
    </>
  );
}
