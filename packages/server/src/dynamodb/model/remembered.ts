/**
 * Caches a function's result for as long as its argument lives. That is safe because values and expressions are never
 * modified.
 */
export function remembered<Of extends object, Derived>(derive: (of: Of) => Derived): (of: Of) => Derived {
  const known = new WeakMap<Of, Derived>();
  return (of) => {
    let derived = known.get(of);
    if (derived === undefined) known.set(of, (derived = derive(of)));
    return derived;
  };
}
