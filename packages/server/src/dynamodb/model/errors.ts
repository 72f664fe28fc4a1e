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

/** Their text is in `Message`, that of all others in `message`. */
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

  /** @param members Further members of the answer, such as `Item` or `CancellationReasons`. */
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

  /** The JSON of the answer. */
  body(): Record<string, unknown> {
    const text = isAmong(TRANSACTION_ERRORS, this.type) ? "Message" : "message";
    return { __type: `${namespaceOf(this.type)}#${this.type}`, [text]: this.message || undefined, ...this.members };
  }
}

export const invalid = (message: string): DynamoError => new DynamoError("ValidationException", message);

export const invalidParameter = (message: string): DynamoError =>
  invalid(`One or more parameter values were invalid: ${message}`);

/** A ValidationException of an action that does not fit its table. A transaction makes a cancellation reason of it. */
export class SchemaMismatch extends DynamoError {
  constructor(message: string) {
    super("ValidationException", message);
  }
}

export const itemMismatch = (message: string): SchemaMismatch =>
  new SchemaMismatch(`One or more parameter values were invalid: ${message}`);

/** Runs `read`, and changes the text of its ValidationException, usually to say which member was being read. */
export function rewording<T>(reword: (message: string) => string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof DynamoError && error.type === "ValidationException" ? invalid(reword(error.message)) : error;
  }
}

const ECHO_LENGTH_MAX = 8192;

/** A part of the request as a message repeats it: a request of megabytes must not get an error of megabytes. */
export const echo = (text: string): string =>
  text.length > ECHO_LENGTH_MAX ? `${text.slice(0, ECHO_LENGTH_MAX)}...` : text;

/**
 * Rests only on what this member has not heard of, such as a table. The request begins again when a majority was heard,
 * so it must have done nothing yet (I520).
 */
export class UnconfirmedRefusal extends DynamoError {
  constructor({ type, message }: DynamoError) {
    super(type, message);
  }
}

/** In the words of the calls on items. Those on tables also name it. */
export const noSuchTable = (): DynamoError =>
  new DynamoError("ResourceNotFoundException", "Requested resource not found");

export const noSuchIndex = (name: string): DynamoError =>
  invalid(`The table does not have the specified index: ${name}`);
