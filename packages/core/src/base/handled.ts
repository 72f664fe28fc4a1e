/**
 * `T` if `Fields` names all its fields, and otherwise `never`. A function that takes such an argument stops compiling when `T` gets a field, until its
 * author has decided what that field means there.
 */
export type Handled<T, Fields extends keyof T> = [keyof T] extends [Fields] ? T : never;
