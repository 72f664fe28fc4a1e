/** The errors of DynamoDB's API, with the names and namespaces by which SDKs and applications tell them apart. */

const SERVICE_ERRORS = [
  "AccessDeniedException",
  "IncompleteSignatureException",
  "InvalidSignatureException",
  "MissingAuthenticationTokenException",
  "SerializationException",
  "UnknownOperationException",
  "UnrecognizedClientException",
] as const;

/** The errors whose text is sent in the field `Message`, as at Amazon. The text of all others is sent in `message`. */
const TRANSACTION_ERRORS = [
  "IdempotentParameterMismatchException",
  "TransactionCanceledException",
  "TransactionInProgressException",
] as const;

export type ErrorType =
  | (typeof SERVICE_ERRORS)[number]
  | (typeof TRANSACTION_ERRORS)[number]
  | "ConditionalCheckFailedException"
  | "DuplicateItemException"
  | "ExpiredIteratorException"
  | "InternalServerError"
  | "LimitExceededException"
  | "ResourceInUseException"
  | "ResourceNotFoundException"
  | "ServiceUnavailable"
  | "TableNotFoundException"
  | "ThrottlingException"
  | "TransactionConflictException"
  | "TrimmedDataAccessException"
  | "ValidationException";

const isAmong = (types: readonly ErrorType[], type: ErrorType): boolean => types.includes(type);

function namespaceOf(type: ErrorType): string {
  if (type === "ValidationException") return "com.amazon.coral.validate";
  return isAmong(SERVICE_ERRORS, type) ? "com.amazon.coral.service" : "com.amazonaws.dynamodb.v20120810";
}

export class DynamoError extends Error {
  override readonly name = "DynamoError";

  /** @param members Further fields of the error response, such as `Item` or `CancellationReasons`. */
  constructor(
    readonly type: ErrorType,
    message: string,
    readonly members: Readonly<Record<string, unknown>> = {},
  ) {
    super(message);
  }

  get status(): number {
    if (this.type === "InternalServerError") return 500;
    return this.type === "ServiceUnavailable" ? 503 : 400;
  }

  body(): Record<string, unknown> {
    const text = isAmong(TRANSACTION_ERRORS, this.type) ? "Message" : "message";
    return { __type: `${namespaceOf(this.type)}#${this.type}`, [text]: this.message || undefined, ...this.members };
  }
}

export const invalid = (message: string): DynamoError => new DynamoError("ValidationException", message);

export const invalidParameter = (message: string): DynamoError =>
  invalid(`One or more parameter values were invalid: ${message}`);

/**
 * A ValidationException for a read or write that does not fit its table, such as one with a key of the wrong type, or
 * an update whose values alone exceed the size limit for an item. It has its own class because a transaction reports it
 * differently: as that action's reason in a `TransactionCanceledException`.
 */
export class SchemaMismatch extends DynamoError {
  constructor(message: string) {
    super("ValidationException", message);
  }
}

export const itemMismatch = (message: string): SchemaMismatch =>
  new SchemaMismatch(`One or more parameter values were invalid: ${message}`);

/** Runs `read`, and changes the text of its ValidationException, usually to say which field was being read. */
export function rewording<T>(reword: (message: string) => string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof DynamoError && error.type === "ValidationException" ? invalid(reword(error.message)) : error;
  }
}

const ECHO_LENGTH_MAX = 8192;

/**
 * Truncates a part of the request that an error message quotes, so that a request of megabytes does not get an error of
 * megabytes.
 */
export const echo = (text: string): string =>
  text.length > ECHO_LENGTH_MAX ? `${text.slice(0, ECHO_LENGTH_MAX)}...` : text;

/**
 * A rejection that may be wrong, because it rests only on this member not knowing of something, such as a new table.
 * The member then catches up with a majority, and runs the request again (I520). So an operation may throw this only
 * before it has changed anything. If the second run throws it too, the client gets it.
 */
export class UnconfirmedRefusal extends DynamoError {
  constructor({ type, message }: DynamoError) {
    super(type, message);
  }
}

/**
 * The error for a missing table, as Amazon words it for operations on items. Operations such as DescribeTable have
 * another message, which includes the table's name.
 */
export const noSuchTable = (): DynamoError =>
  new DynamoError("ResourceNotFoundException", "Requested resource not found");

export const noSuchIndex = (name: string): DynamoError =>
  invalid(`The table does not have the specified index: ${name}`);
