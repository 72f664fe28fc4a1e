/** Chooses the figure of a chapter. */
import type { Chapter } from "../chapters/chapter.js";
import { FreePlay } from "../chapters/free-play.js";
import { Gossip } from "../chapters/gossip.js";
import { MerkleTrees } from "../chapters/merkle-trees.js";
import { Partition } from "../chapters/partition.js";
import { PreferenceList } from "../chapters/preference-list.js";
import { Quorums } from "../chapters/quorums.js";
import { VectorClocks } from "../chapters/vector-clocks.js";
import { Descent } from "./descent.js";
import { Lineage } from "./lineage.js";
import { Opinions } from "./opinions.js";
import { Places } from "./places.js";
import { Shares } from "./shares.js";
import { Trials } from "./trials.js";
import { Workbench } from "./workbench.js";

export function Figure({
  chapter,
  startOver,
}: {
  readonly chapter: Chapter;
  readonly startOver: (nodes: number) => void;
}) {
  if (chapter instanceof Partition) return <Shares of={chapter} />;
  if (chapter instanceof PreferenceList) return <Places of={chapter} />;
  if (chapter instanceof Quorums) return <Trials of={chapter} />;
  if (chapter instanceof VectorClocks) {
    return (
      <>
        <h2>The history of the cart</h2>
        <Lineage labels={chapter.cluster.labels} ancestor={chapter.ancestor.versions[0]} conflict={chapter.conflict} />
      </>
    );
  }
  if (chapter instanceof Gossip) return <Opinions of={chapter} />;
  if (chapter instanceof MerkleTrees) return <Descent of={chapter} />;
  return chapter instanceof FreePlay ? <Workbench of={chapter} startOver={startOver} /> : null;
}
