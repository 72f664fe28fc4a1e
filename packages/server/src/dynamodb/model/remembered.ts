/**
 * Wraps a function so that its result is cached by the identity of its argument, for as long as that object lives. The
 * argument must not change afterwards, which holds for the attribute values, expressions and table definitions that
 * this is used with.
 */
export function remembered<Of extends object, Derived>(derive: (of: Of) => Derived): (of: Of) => Derived {
  const known = new WeakMap<Of, Derived>();
  return (of) => {
    let derived = known.get(of);
    if (derived === undefined) known.set(of, (derived = derive(of)));
    return derived;
  };
}
