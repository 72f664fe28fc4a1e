/**
 * Wraps a function so that its result is cached by the identity of its argument, for as long as that object lives. The
 * argument, such as an item, an expression or a table's definition, must not be modified afterwards.
 */
export function remembered<Of extends object, Derived>(derive: (of: Of) => Derived): (of: Of) => Derived {
  const known = new WeakMap<Of, Derived>();
  return (of) => {
    return known.getOrInsertComputed(of, () => derive(of));
  };
}
