/** Values and expressions never change, so what is derived from one can be kept for as long as it lives. */
export function remembered<Of extends object, Derived>(derive: (of: Of) => Derived): (of: Of) => Derived {
  const known = new WeakMap<Of, Derived>();
  return (of) => {
    let derived = known.get(of);
    if (derived === undefined) known.set(of, (derived = derive(of)));
    return derived;
  };
}
