/** Amazon's limits. Applications are written against them, so a request that Amazon refuses is refused here too. */

/** Of a table or an index. Amazon's messages quote the pattern. */
export const NAME = { pattern: "[a-zA-Z0-9_.-]+", min: 3, max: 255 };
const NAME_PATTERN = new RegExp(`^${NAME.pattern}$`);
export const isName = (text: string): boolean =>
  text.length >= NAME.min && text.length <= NAME.max && NAME_PATTERN.test(text);

/** Names and values of an item, its key included, as `itemSize` counts them. */
export const ITEM_BYTES_MAX = 409_600;
/** Not Amazon's: an item as it is stored. Only tens of thousands of numbers such as 1e125, written out, take more. */
export const ITEM_JSON_BYTES_MAX = 4 * 1024 * 1024;
export const PARTITION_KEY_BYTES_MAX = 2048;
export const SORT_KEY_BYTES_MAX = 1024;
export const ATTRIBUTE_NAME_BYTES_MAX = 65_535;
/** An attribute is on the first level, and each list or map adds one. */
export const NESTING_LEVELS_MAX = 32;

export const NUMBER_DIGITS_MAX = 38;
/** Powers of ten of a number's first digit. */
export const NUMBER_EXPONENT_MIN = -130;
export const NUMBER_EXPONENT_MAX = 125;

export const EXPRESSION_BYTES_MAX = 4096;
/** Operators and functions in one expression. */
export const EXPRESSION_OPERATORS_MAX = 300;
export const IN_OPERANDS_MAX = 100;
export const PLACEHOLDER_BYTES_MAX = 255;
/** More than the three expressions of a Query have room to use. */
export const PLACEHOLDERS_MAX = 2 * EXPRESSION_BYTES_MAX;
/** What the placeholders of a request stand for. Each use counts, since each use travels to the item's proposer. */
export const SUBSTITUTIONS_BYTES_MAX = 2 * 1024 * 1024;
/** Names or values in an older condition or projection: as many as an expression has room for. Amazon documents no limit. */
export const OLDER_OPERANDS_MAX = EXPRESSION_BYTES_MAX / 2;
export const LIST_INDEX_MAX = 2 ** 32 - 1;

/** Characters of a PartiQL statement. */
export const STATEMENT_LENGTH_MAX = 8192;
/** The keys or ranges of keys that the WHERE of one SELECT may name. */
export const SELECT_RANGES_MAX = 1000;

/** Over all tables of a request. */
export const BATCH_WRITES_MAX = 25;
export const BATCH_KEYS_MAX = 100;
/** Of the items in the answer to a BatchGetItem. Further keys are left unprocessed. */
export const BATCH_BYTES_MAX = 16 * 1024 * 1024;
export const TRANSACTION_ACTIONS_MAX = 100;
export const TRANSACTION_BYTES_MAX = 4 * 1024 * 1024;

/** What a Query or a Scan reads for one page. The item that passes the limit is the page's last. */
export const PAGE_BYTES_MAX = 1024 * 1024;
/** Not Amazon's: the stored items that are read for one page of an index, each as 1 KB at least. A megabyte of entries can belong to gigabytes. */
export const INDEX_PAGE_READ_BYTES_MAX = 256 * 1024 * 1024;
export const SEGMENTS_MAX = 1_000_000;
