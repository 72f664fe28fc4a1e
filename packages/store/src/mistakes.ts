/** Mistakes that tests build into the store, to show that they would find them. */
export const storeMistakes = [
  "manifest-before-run-flush",
  "run-takes-unflushed-changes",
  "segment-goes-before-watermark",
  "removal-dropped-early",
  "damaged-block-reads-empty",
  "scan-misses-moved-records",
] as const;

export type StoreMistake = (typeof storeMistakes)[number];
