/**
 * The permissions with which a node creates its folders and files: only its own user may read them (I155). The data
 * folder contains all values, and the secret that authenticates causal contexts.
 */

export const PRIVATE_FOLDER = { mode: 0o700 } as const;
export const PRIVATE_FILE = { mode: 0o600 } as const;
