/** The names of the storage engines. */
export const engines = ["log", "lmdb"] as const;
export type Engine = (typeof engines)[number];
