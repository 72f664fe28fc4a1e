/**
 * What the name of a trace tells. Most have the form `element/field#number`, in which only the number must be there:
 *
 *     #7          an item that nobody changes
 *     e3/#7       a part of the element or line e3. Later versions of e3 have other numbers
 *     city#7      a value of the scalar `city`
 *     e3/note#7   a value of a scalar in e3, which has a path of its own because its list has ids
 *     e3-moved#7  the note that a user has moved e3
 */

/** What one action leaves in a document, and no other action does. */
export type Trace = string;

const MOVED = "-moved";

export function traceIn(element: string, numbered: Trace): Trace {
  return `${element}/${numbered}`;
}

export function traceOfMove(element: string, numbered: Trace): Trace {
  return `${element}${MOVED}${numbered}`;
}

/** The element of a list, or the line of a text, in which the trace lies. */
export function elementOf(trace: Trace): string | undefined {
  return partBefore("/", trace);
}

/** The element whose move the trace notes. */
export function movedBy(trace: Trace): string | undefined {
  return partBefore(MOVED, trace);
}

/** The scalar of which the trace is a value. */
export function scalarOf(trace: Trace): string | undefined {
  const place = partBefore("#", trace);
  return place?.endsWith("/") ? undefined : place;
}

function partBefore(mark: string, trace: Trace): string | undefined {
  const at = trace.indexOf(mark);
  return at > 0 ? trace.slice(0, at) : undefined;
}
