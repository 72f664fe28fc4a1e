/** The definition of a DynamoDB table, as far as the console shows it. */

export interface KeyAttribute {
  readonly name: string;
  readonly type: "S" | "N" | "B";
}

export interface KeySchema {
  readonly hash: readonly KeyAttribute[];
  readonly range: readonly KeyAttribute[];
}

export interface Index {
  readonly name: string;
  readonly key: KeySchema;
  readonly projection: { readonly type: "ALL" | "INCLUDE" | "KEYS_ONLY"; readonly attributes: readonly string[] };
  /** Of a global index. */
  readonly status?: "CREATING" | "ACTIVE";
}

export interface Table {
  readonly name: string;
  readonly bucket: string;
  readonly isAvailable: boolean;
  readonly key: KeySchema;
  readonly localIndexes: readonly Index[];
  readonly globalIndexes: readonly Index[];
  readonly ttlAttribute?: string;
  readonly streams: readonly { readonly viewType: string; readonly disabledAtMs?: number }[];
  readonly isProtected: boolean;
}
