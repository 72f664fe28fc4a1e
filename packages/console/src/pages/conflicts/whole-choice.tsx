/**
 * For images, files and deletes, the person chooses one version as a whole. Images are shown, other values are
 * described by type and size and can be downloaded.
 */
import { useState } from "preact/hooks";
import { Content } from "../../parts/content.js";
import type { ChoiceProps } from "./types.js";
import { SaveBar } from "./save-bar.js";
import { letter } from "./types.js";
import { VersionHead } from "./version-head.js";

export function WholeChoice({ shown, isSaving, decide }: ChoiceProps) {
  const { siblings, key } = shown;
  const [taken, setTaken] = useState<number>();
  const save = (): void => {
    if (taken !== undefined) void decide({ kind: "take", from: taken });
  };
  return (
    <>
      <fieldset class="texts">
        <legend class="sr">Which version shall stand?</legend>
        {siblings.map((version, at) => (
          <section key={version.dot} class={taken === at ? "picked" : undefined}>
            <VersionHead version={version} at={at} />
            {version.deleted ? <p class="dim">The key was deleted.</p> : <Content of={version} name={key} />}
            <label class="check">
              <input type="radio" name="whole" checked={taken === at} onChange={() => setTaken(at)} />
              {version.deleted ? "Delete the key" : `Take version ${letter(at)}`}
            </label>
          </section>
        ))}
      </fieldset>
      <SaveBar
        shown={shown}
        missing={taken === undefined ? "Take a version" : undefined}
        isSaving={isSaving}
        save={save}
      />
    </>
  );
}
