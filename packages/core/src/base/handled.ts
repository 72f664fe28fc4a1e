/**
 * A compile-time check that a function handles every field of `T`. The type is `T` if `Fields` names all its fields,
 * and otherwise `never`. So when `T` gains a field, calls of a function with such a parameter stop compiling, until its
 * author has decided how to handle that field.
 */
export type Handled<T, Fields extends keyof T> = [keyof T] extends [Fields] ? T : never;
