/** DynamoDB's numbers: exact decimals of up to 38 significant digits, kept as plain text without needless zeros. */
import Big from "big.js";
import { echo, invalid } from "../errors.js";
import { NUMBER_DIGITS_MAX, NUMBER_EXPONENT_MAX, NUMBER_EXPONENT_MIN } from "../limits.js";

const CANONICAL = /^(?:0|-?[1-9]\d*|-?(?:0|[1-9]\d*)\.\d*[1-9])$/;
const DECIMAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const MINUS = 45;
const ZERO = 48;
const OVERFLOW = "Number overflow. Attempting to store a number with magnitude larger than supported range";
const UNDERFLOW = "Number underflow. Attempting to store a number with magnitude smaller than supported range";

/**
 * The canonical text of a number: a decimal without an exponent or needless zeros. Throws if the text is no number, or
 * has more digits or a more extreme exponent than DynamoDB allows.
 */
export function readNumber(text: string): string {
  if (text.length <= NUMBER_DIGITS_MAX && CANONICAL.test(text)) return text;
  const [, sign, whole = "", fraction = "", exponent = "0"] = DECIMAL.exec(text) ?? [];
  if (sign === undefined || Math.abs(Number(exponent)) >= 2 ** 63) {
    throw invalid(`The parameter cannot be converted to a numeric value${text === "" ? "" : `: ${echo(text)}`}`);
  }
  const digits = whole + fraction;
  const first = digits.search(/[1-9]/);
  if (first === -1) {
    checkExponent(Number(exponent));
    return "0";
  }
  const significant = digits.slice(first, lastNotZero(digits) + 1);
  return (sign === "-" ? "-" : "") + plain(significant, whole.length - first + Number(exponent));
}

function checkExponent(exponent: number): void {
  if (exponent > NUMBER_EXPONENT_MAX) throw invalid(OVERFLOW);
  if (exponent < NUMBER_EXPONENT_MIN) throw invalid(UNDERFLOW);
}

function lastNotZero(text: string): number {
  let last = text.length - 1;
  while (text.charCodeAt(last) === ZERO) last--;
  return last;
}

/**
 * Writes 0.`digits` × 10 ^ `point` without an exponent. The exponent is checked first, since `1e999999999` would fill
 * the memory. The library big.js could do this too, but is slower, which matters for an item full of long numbers.
 */
function plain(digits: string, point: number): string {
  checkExponent(point - 1);
  if (digits.length > NUMBER_DIGITS_MAX) {
    throw invalid(`Attempting to store more than ${NUMBER_DIGITS_MAX} significant digits in a Number`);
  }
  if (point <= 0) return `0.${"0".repeat(-point)}${digits}`;
  return point >= digits.length ? digits.padEnd(point, "0") : `${digits.slice(0, point)}.${digits.slice(point)}`;
}

/**
 * The result of a sum or difference as canonical text. It throws instead of rounding. Amazon reports an overflow both
 * for a result with too many digits and for one that is too small.
 */
function exactly(result: Big): string {
  if (result.c.length > NUMBER_DIGITS_MAX || result.e < NUMBER_EXPONENT_MIN) throw invalid(OVERFLOW);
  return readNumber(result.toString());
}

export const sum = (a: string, b: string): string => exactly(new Big(a).plus(b));

export const difference = (a: string, b: string): string => exactly(new Big(a).minus(b));

function pointOf(number: string): number {
  const point = number.indexOf(".");
  return point === -1 ? number.length : point;
}

/**
 * Compares two numbers in the form that `readNumber` returns, without parsing them. If they have the same sign and
 * equally many digits before the point, their absolute values compare like their texts.
 */
export function compareNumbers(a: string, b: string): number {
  if (a === b) return 0;
  const negative = a.startsWith("-");
  if (negative !== b.startsWith("-")) return negative ? -1 : 1;
  const byMagnitude = pointOf(a) - pointOf(b) || (a < b ? -1 : 1);
  return negative ? -byMagnitude : byMagnitude;
}

/**
 * A number's size by Amazon's rules: a byte for the exponent, one for a minus, and one for each pair of digits from the
 * first significant digit to the last. The digits are paired outward from the decimal point, so 12 has one pair and 1.2
 * has two.
 */
export function numberSize(number: string): number {
  if (number === "0") return 1;
  const point = pointOf(number);
  const isNegative = number.charCodeAt(0) === MINUS;
  let first = 0;
  // Skips to the first significant digit. The minus and the point sort before "0" in ASCII, so one comparison skips
  // them and the zeros.
  while (number.charCodeAt(first) <= ZERO) first++;
  return 2 + pairAt(first, point) - pairAt(lastNotZero(number), point) + (isNegative ? 1 : 0);
}

const pairAt = (index: number, point: number): number => (index < point ? point - index - 1 : point - index) >> 1;

const complement = (digits: string): string => digits.replace(/\d/g, (digit) => String(9 - Number(digit)));

/**
 * A text that sorts as the number does. Zero is `1`. A positive number is `2`, then its exponent plus 130 in three
 * digits, then its significant digits. A negative number is `0`, then the nines' complement of both of those parts,
 * then `~`. That last character sorts after all digits, which puts -1.2 after -1.23.
 */
export function sortableNumber(number: string): string {
  if (number === "0") return "1";
  const { s: sign, e: exponent, c: digits } = new Big(number);
  const magnitude = String(exponent - NUMBER_EXPONENT_MIN).padStart(3, "0") + digits.join("");
  return sign > 0 ? `2${magnitude}` : `0${complement(magnitude)}~`;
}

export function numberOfSortable(text: string): string {
  if (text === "1") return "0";
  const negative = text.startsWith("0");
  const magnitude = negative ? complement(text.slice(1, -1)) : text.slice(1);
  const exponent = Number(magnitude.slice(0, 3)) + NUMBER_EXPONENT_MIN;
  return readNumber(`${negative ? "-" : ""}0.${magnitude.slice(3)}e${exponent + 1}`);
}
