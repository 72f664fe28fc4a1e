/** Before a bucket is changed to last write wins: the keys that would lose versions, and a box that must be ticked. */
import { link } from "../../app/router.js";
import { get } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import { count } from "../../parts/text.js";

interface Counted {
  readonly total: number;
  readonly partial?: true;
}

export function LastWriteWarning({ bucket }: { readonly bucket: string }) {
  const query = { bucket, deletes: "true", limit: 1 };
  const { value } = useResource((signal) => get<Counted>("v1/conflicts", { query, signal }), [bucket]);
  if (value?.total === 0 && !value.partial) return null;
  const total = value?.total ?? 0;
  return (
    <div class="news last-write" role="status">
      <p>
        <strong>{total > 0 ? count(total, "key has", "keys have") : "Some keys may have"} concurrent versions.</strong>{" "}
        Applications will read only the newest version of such a key, and the changes in the others are lost. To keep
        them, first <a href={link("conflicts", [], { bucket })}>resolve the conflicts</a>, and save{" "}
        <a href={link("conflicts", [], { bucket, merges: "true" })}>the automatic merges</a>.
      </p>
      <label class="check">
        <input type="checkbox" required />
        Discard the older versions
      </label>
    </div>
  );
}
