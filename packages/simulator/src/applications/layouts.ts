/** Where the applications run: in one cluster, or in two or three that are linked. */

export interface Layout {
  /** The number of members of each site. */
  readonly sizes: readonly number[];
  /** Each link, as the places of its caller and its host in `sizes`. */
  readonly links: readonly (readonly [caller: number, host: number])[];
}

const PAIR: Layout["links"] = [[1, 0]];
const CHAIN: Layout["links"] = [...PAIR, [2, 1]];
const STAR: Layout["links"] = [...PAIR, [2, 0]];
/** Each change reaches a site on two ways. */
const TRIANGLE: Layout["links"] = [...CHAIN, [0, 2]];

export const LAYOUTS: readonly Layout[] = [
  ...[3, 3, 4, 4, 5, 5].map((size) => ({ sizes: [size], links: [] })),
  ...[1, 1, 2].map((size) => ({ sizes: [3, size], links: PAIR })),
  { sizes: [2, 1, 1], links: CHAIN },
  { sizes: [3, 1, 1], links: STAR },
  { sizes: [1, 1, 1], links: TRIANGLE },
];
