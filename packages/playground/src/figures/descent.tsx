/** The figure of chapter 6: the part of the hash tree that the two nodes have talked about. */
import type { Branch, MerkleTrees } from "../chapters/merkle-trees.js";

const FANOUT = 16;
const CHILDREN = Array.from({ length: FANOUT }, (_, index) => index);
const WIDTH = 480;
const ROOT_Y = 14;
const BRANCHES_Y = 68;
const LEAVES_Y = 128;
const KEYS_Y = 178;
const KEY_ROW = 17;

const SIGNS = { unseen: "", sent: "?", equal: "=", differs: "≠" } as const;

/** The asking node has compared a level when it asks about the next: about exactly those children that differ. */
function verdictOf(parent: Branch | undefined, asked: readonly Branch[], index: number): keyof typeof SIGNS {
  if (parent?.children === undefined) return "unseen";
  if (asked.length === 0) return "sent";
  return asked.some(({ path }) => path === parent.path * FANOUT + index) ? "differs" : "equal";
}

const column = (place: number, count: number): number => ((place + 0.5) / count) * WIDTH;

export function Descent({ of: { branches, found } }: { readonly of: MerkleTrees }) {
  const at = (level: number): Branch[] =>
    branches.filter((each) => each.level === level).sort((a, b) => a.path - b.path);
  const [root] = at(0);
  const opened = at(1);
  const leaves = at(2);
  const groupWidth = WIDTH / Math.max(2, opened.length) - 14;
  const leafX = (path: number): number => {
    const group = opened.findIndex((each) => each.path === Math.floor(path / FANOUT));
    return column(group, opened.length) + (((path % FANOUT) + 0.5) / FANOUT - 0.5) * groupWidth;
  };
  const rows = Math.max(0, ...leaves.map(({ keys }) => keys?.length ?? 0));
  const differing = leaves.flatMap(({ keys = [] }) => keys.filter(({ hash }) => found.includes(hash)));
  return (
    <>
      <h2>Comparing the trees</h2>
      <svg
        class="descent"
        viewBox={`0 0 ${WIDTH} ${root === undefined ? LEAVES_Y - 40 : KEYS_Y + rows * KEY_ROW}`}
        role="img"
        aria-label={`A tree with ${FANOUT} branches. Found to differ: ${opened.length} branches, ${leaves.length} leaves, and these keys: ${differing.map(({ name }) => name).join(", ") || "none"}.`}
      >
        {CHILDREN.map((index) => {
          const x = column(index, FANOUT);
          const verdict = verdictOf(root, opened, index);
          return (
            <g key={index} class={verdict}>
              <Edge from={[WIDTH / 2, ROOT_Y + 12]} to={[x, BRANCHES_Y - 11]} />
              <rect x={x - 12} y={BRANCHES_Y - 11} width="24" height="22" rx="3" />
              <text x={x} y={BRANCHES_Y}>
                {SIGNS[verdict]}
              </text>
            </g>
          );
        })}
        <g class={root === undefined ? "unseen" : "differs"}>
          <rect x={WIDTH / 2 - 34} y={ROOT_Y - 12} width="68" height="24" rx="3" />
          <text x={WIDTH / 2} y={ROOT_Y}>
            root {root && SIGNS.differs}
          </text>
        </g>
        {opened.map((branch, place) => (
          <g key={branch.path}>
            <g class="differs">
              <Edge
                from={[column(branch.path, FANOUT), BRANCHES_Y + 11]}
                to={[column(place, opened.length), LEAVES_Y - 14]}
              />
              <path d={`M${column(place, opened.length) - groupWidth / 2} ${LEAVES_Y - 10}v-4h${groupWidth}v4`} />
            </g>
            {CHILDREN.map((index) => (
              <g key={index} class={`leaf ${verdictOf(branch, leaves, index)}`}>
                <rect x={leafX(branch.path * FANOUT + index) - 3.5} y={LEAVES_Y - 9} width="7" height="18" rx="2" />
              </g>
            ))}
          </g>
        ))}
        {leaves.map(({ path, keys = [] }, place) => (
          <g key={path}>
            <g class="differs">
              <Edge from={[leafX(path), LEAVES_Y + 9]} to={[column(place, leaves.length), KEYS_Y - 10]} />
            </g>
            {keys.map(({ name, hash }, row) => {
              const verdict = found.length === 0 ? "sent" : found.includes(hash) ? "differs" : "equal";
              return (
                <g key={name} class={verdict}>
                  <text x={column(place, leaves.length)} y={KEYS_Y + row * KEY_ROW}>
                    {name} {SIGNS[verdict]}
                  </text>
                </g>
              );
            })}
          </g>
        ))}
      </svg>
      <p class="dim">
        From the top: the root, its 16 branches, the 16 leaves of each branch that differs, and the keys of each leaf
        that differs. Nothing below an equal hash is ever looked at.
      </p>
    </>
  );
}

function Edge({ from: [x1, y1], to: [x2, y2] }: Readonly<Record<"from" | "to", readonly [number, number]>>) {
  return <path d={`M${x1} ${y1}C${x1} ${(y1 + y2) / 2} ${x2} ${(y1 + y2) / 2} ${x2} ${y2}`} />;
}
