/**
 * For images, files and deletes, the person chooses one version as a whole. Images are shown, other values are
 * described by type and size and can be downloaded.
 */
import { choiceOfDocument, letterOf } from "@kvorum/core/checks";
import { useKeys } from "../../app/keys.js";
import { Content } from "../../parts/content.js";
import { based, takenOf } from "./draft.js";
import { RacedEdit } from "./raced-edit.js";
import { SaveBar } from "./save-bar.js";
import { LETTER_KEYS, type ChoiceProps } from "./types.js";
import { VersionHead } from "./version-head.js";

export function WholeChoice(props: ChoiceProps) {
  const { shown, draft, setDraft, decide } = props;
  const { siblings, key } = shown;
  const taken = takenOf(draft, siblings);
  const take = (dot: string): void => setDraft({ ...draft, taken: based(dot, siblings) });
  useKeys(
    siblings
      .slice(0, LETTER_KEYS)
      .map(({ dot }, at) => ({ keys: letterOf(at).toLowerCase(), label: "pick", shown: true, run: () => take(dot) })),
  );
  const save = (): void => {
    if (taken !== undefined) void decide({ kind: "take", from: taken });
  };
  const kept = choiceOfDocument(shown.reading);
  return (
    <>
      <fieldset class="wholes">
        <legend>
          <h2>Which version do you want to keep?</h2>
        </legend>
        {siblings.map((version, at) => (
          <section key={version.dot}>
            <VersionHead version={version} at={at} isCarried={shown.carried && !version.deleted} />
            <div class={`side ${taken === undefined ? "open" : taken === at ? "picked" : "passed"}`}>
              <label>
                <input type="radio" name="whole" checked={taken === at} onChange={() => take(version.dot)} />
                {version.deleted ? "Delete the key" : `Take version ${letterOf(at)}`}
              </label>
            </div>
            <RacedEdit version={version} />
            {version.deleted ? <p class="dim">The key was deleted.</p> : <Content of={version} name={key} />}
          </section>
        ))}
      </fieldset>
      <SaveBar {...props} save={save} missing={taken === undefined ? "Take a version" : undefined}>
        {kept !== undefined && (
          <button
            type="button"
            class="btn"
            disabled={props.isSaving}
            onClick={() => void decide(kept, "kept the merged document")}
          >
            Keep the merge that applications read
          </button>
        )}
      </SaveBar>
    </>
  );
}
