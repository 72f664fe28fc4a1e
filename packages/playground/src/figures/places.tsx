/** The figure of chapter 2: the cart's preference list, and what each node on it holds. */
import { names } from "@kvorum/console";
import type { PreferenceList } from "../chapters/preference-list.js";
import { versionsText } from "../cluster/words.js";
import { Who } from "../page/who.js";

export function Places({ of: { cluster, place } }: { readonly of: PreferenceList }) {
  return (
    <>
      <h2>The cart's preference list</h2>
      <table class="grid places">
        <thead>
          <tr>
            <th scope="col">Node</th>
            <th scope="col">Role</th>
            <th scope="col">On its disk</th>
          </tr>
        </thead>
        <tbody>
          {[...place.preferenceList, ...place.fallbacks].map((name, at) => {
            const hints = cluster.hintsOn(name);
            const versions = cluster.versionsOn(name);
            const role = at < place.preferenceList.length ? "primary" : "fallback";
            return (
              <tr key={name} class={`${role} ${hints.length > 0 ? "waits" : ""}`}>
                <th scope="row">
                  <span class="dim">{at + 1}.</span> <Who name={name} />
                </th>
                <td>
                  {role}
                  {!cluster.world.isUp(name) && <span class="is-down"> (dead)</span>}
                </td>
                <td>
                  {versions.length > 0 ? versionsText(versions) : "–"}
                  {hints.length > 0 && <b>, for {names(hints)}</b>}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </>
  );
}
