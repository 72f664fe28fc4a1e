/** Who decided what: about one key, or lately in the whole cluster. A line that can still be undone has its button. */
import { linkTo } from "../../app/router.js";
import { isUndoPaused, notice, tellDecided, undoLast } from "../../app/undo.js";
import { get } from "../../data/api.js";
import { keyDecidedBy, type Resolution } from "../../data/decisions.js";
import { titleOf } from "../../data/names.js";
import { useResource } from "../../data/resource.js";
import { Loaded } from "../../parts/states.js";
import { count } from "../../parts/text.js";
import { Ago } from "../../parts/time.js";

const EVERY_MS = 5_000;

export function KeyHistory({ of }: { readonly of: readonly Resolution[] }) {
  if (of.length === 0) return null;
  return (
    <section aria-labelledby="history">
      <h2 id="history">Earlier resolutions of this key</h2>
      <Lines of={of} namesKeys={false} />
    </section>
  );
}

/** `bucket`: empty for all. */
export function LastDecisions({ bucket }: { readonly bucket: string }) {
  const history = useResource(
    (signal) => get<{ readonly resolutions: readonly Resolution[] }>("v1/resolutions", { signal, query: { bucket } }),
    [bucket],
    { everyMs: EVERY_MS, now: `${notice.value?.atMs} ${notice.value?.state}` },
  );
  return (
    <Loaded of={history} what="resolutions">
      {({ resolutions }) =>
        resolutions.length === 0 ? (
          <p class="dim">Nothing has been resolved yet.</p>
        ) : (
          <Lines of={resolutions} namesKeys />
        )
      }
    </Loaded>
  );
}

/** `of`: the newest first. */
function Lines({ of, namesKeys }: { readonly of: readonly Resolution[]; readonly namesKeys: boolean }) {
  return (
    <ul class="lines history">
      {of.map((each) => {
        const { id, at, by, how } = each;
        const name = keyDecidedBy(each);
        return (
          <li key={id}>
            <Ago at={at} suffix=" ago" />
            <span class="what">
              {namesKeys && name !== undefined && (
                <a class="mono" href={linkTo("conflicts", name)}>
                  {subjectOf(each)}
                </a>
              )}
              {name === undefined && <strong>{subjectOf(each)}</strong>}
              <span>{by ?? "an unnamed user"}</span>
              <span class="dim">{how || "wrote a new value"}</span>
            </span>
            <Undo of={each} />
          </li>
        );
      })}
    </ul>
  );
}

function Undo({ of }: { readonly of: Resolution }) {
  if (of.undone !== null) return <small>undone{of.undone.by !== null && ` by ${of.undone.by}`}</small>;
  if (!of.undoable) return <small>can't be undone</small>;
  // The foot of the page tells how it went, as for its own button.
  const undo = (): void => {
    if (isUndoPaused.value) return;
    tellDecided(`the resolution of ${subjectOf(of)}.`, of);
    void undoLast();
  };
  return (
    <button type="button" class="btn small" onClick={undo}>
      Undo<span class="sr"> the resolution of {subjectOf(of)}</span>
    </button>
  );
}

function subjectOf(resolution: Resolution): string {
  const { bucket, count: keys } = resolution;
  const name = keyDecidedBy(resolution);
  if (name !== undefined) return titleOf(name);
  return `${count(keys, "key")}${bucket === null ? "" : ` of ${bucket}`}`;
}
