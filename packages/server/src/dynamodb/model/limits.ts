/**
 * The limits of the DynamoDB API. Most are Amazon's: applications are written against them, so a request that exceeds
 * them is refused here too. The others are Kvorum's own, and bound the work or memory of a request.
 */

/** The rules for the name of a table or an index. Amazon's error messages quote the pattern. */
export const NAME = { pattern: "[a-zA-Z0-9_.-]+", min: 3, max: 255 };
const NAME_PATTERN = new RegExp(`^${NAME.pattern}$`);
export const isName = (text: string): boolean =>
  text.length >= NAME.min && text.length <= NAME.max && NAME_PATTERN.test(text);

/**
 * DynamoDB's limit for the size of an item: its attribute names and values, including its key, as `itemSize` counts
 * them.
 */
export const ITEM_BYTES_MAX = 409_600;
/**
 * Kvorum's own limit, which Amazon does not have, for an item's stored JSON. A valid item exceeds it only with
 * thousands of numbers such as 1e125, which are stored without an exponent. Without it, an item of 400 KB could take 18
 * MB, and its updates would time out.
 */
export const ITEM_JSON_BYTES_MAX = 4 * 1024 * 1024;
export const PARTITION_KEY_BYTES_MAX = 2048;
export const SORT_KEY_BYTES_MAX = 1024;
export const ATTRIBUTE_NAME_BYTES_MAX = 65_535;
/** How deeply values may be nested. An attribute is on the first level, and each list or map adds one. */
export const NESTING_LEVELS_MAX = 32;

export const NUMBER_DIGITS_MAX = 38;
/** The smallest exponent that a DynamoDB number may have: the power of ten of its first significant digit. */
export const NUMBER_EXPONENT_MIN = -130;
export const NUMBER_EXPONENT_MAX = 125;

export const EXPRESSION_BYTES_MAX = 4096;
/** The limit for the number of operators and functions in one expression. */
export const EXPRESSION_OPERATORS_MAX = 300;
export const IN_OPERANDS_MAX = 100;
export const PLACEHOLDER_BYTES_MAX = 255;
/**
 * The limit for the number of `#name` placeholders that a request defines. It is more than the three expressions of a
 * Query have room to use.
 */
export const PLACEHOLDERS_MAX = 2 * EXPRESSION_BYTES_MAX;
/**
 * The limit for the total size of the names and values that a request's placeholders (`#name`, `:value`) stand for. A
 * placeholder counts once for each use, because the parsed expression that is sent to the item's owner has a copy for
 * each.
 */
export const SUBSTITUTIONS_BYTES_MAX = 2 * 1024 * 1024;
/**
 * The limit for the number of names or values in some of the legacy parameters that expressions have replaced:
 * `Expected`, `AttributesToGet` and `AttributeValueList`. It is as many as the longest expression has room for. Amazon
 * documents no limit.
 */
export const OLDER_OPERANDS_MAX = EXPRESSION_BYTES_MAX / 2;
export const LIST_INDEX_MAX = 2 ** 32 - 1;

/** The limit for the length of a PartiQL statement, in characters. */
export const STATEMENT_LENGTH_MAX = 8192;
/**
 * How many keys or ranges of keys one PartiQL SELECT may read. A WHERE that names more partition keys is rejected. If
 * only its sort keys make it more, all items of each partition key are read and filtered instead.
 */
export const SELECT_RANGES_MAX = 1000;

/** How many writes one BatchWriteItem may have over all its tables, and how many statements one PartiQL batch. */
export const BATCH_WRITES_MAX = 25;
export const BATCH_KEYS_MAX = 100;
/**
 * The limit for the total size of the items in the response to a BatchGetItem. The keys of further items are returned
 * as `UnprocessedKeys`.
 */
export const BATCH_BYTES_MAX = 16 * 1024 * 1024;
export const TRANSACTION_ACTIONS_MAX = 100;
export const TRANSACTION_BYTES_MAX = 4 * 1024 * 1024;

/**
 * How many bytes, by Amazon's rules, a Query or a Scan reads for one page, before its filter. In an index, an item
 * counts with its projected attributes, plus its whole size if it must be fetched from the table. The item that reaches
 * the limit is the page's last.
 */
export const PAGE_BYTES_MAX = 1024 * 1024;
/**
 * Kvorum's own limit, which Amazon does not have, for the bytes of stored items that are read for one page of a Query
 * or Scan of an index. The page ends when it is reached, and each item counts as at least 1 KB. Amazon's limit of 1 MB
 * counts only the attributes that the index projects, but Kvorum reads the whole items, which can be gigabytes. A
 * strongly consistent Query of a local index may read more, because it reads and sorts items before it fills its page.
 */
export const INDEX_PAGE_READ_BYTES_MAX = 256 * 1024 * 1024;
export const SEGMENTS_MAX = 1_000_000;
