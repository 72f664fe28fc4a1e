/**
 * Finds where a program that reads a type of a release would get more than it was promised. Programs read every exported
 * type, options too, the results of calls, and the arguments of their callbacks. The arguments of calls may widen.
 *
 * The compiler cannot be asked whether today's type is assignable to the release's: classes with private members never are,
 * and it would take a callback's argument either way. So this walks both types side by side.
 */
import { dirname, join, posix } from "node:path";
import ts from "typescript";
import { entryPoints, HIDDEN, isInternal } from "./types.js";

/** The files of `declarationsOf`. */
export type Declarations = Readonly<Record<string, string>>;

/** `name`: the member, with the type that declares it, such as `PutOptions.ttl`. `now`: what it can be that it could not. */
export interface Widening {
  readonly name: string;
  readonly now: string;
}

/** Whether the program gets the value, or makes it. In what it makes, only the arguments of its callbacks are read. */
type Role = "reads" | "makes";

/** Generic methods make new types at each level. */
const DEPTH_MAX = 12;
const { TypeFlags, SymbolFlags, SignatureKind } = ts;

/** For each of the `releases`, by its name. `base`: a folder from which other packages are found. Nothing is written there. */
export function wideningsOf(
  base: string,
  today: Declarations,
  releases: Readonly<Record<string, Declarations>>,
): Record<string, Widening[]> {
  const folderOf = (build: string): string => join(base, ".builds", build);
  const files = new Map<string, string>();
  const entries = Object.keys(entryPoints);
  for (const [build, declarations] of Object.entries({ ...releases, today })) {
    for (const [path, text] of Object.entries(declarations)) files.set(`${folderOf(build)}/node_modules/${path}`, text);
    const imports = entries.map((entry, at) =>
      hasEntry(declarations, entry) ? `export * as entry${at} from "${entry}";` : "",
    );
    files.set(`${folderOf(build)}/entries.mts`, imports.join("\n"));
    // Otherwise `kvorum` would be the package around `base`, which has that name too.
    files.set(`${folderOf(build)}/package.json`, "{}");
  }
  const compile = compilerOf(files);
  const exportsIn = (program: ts.Program, file: string): ts.Symbol[] => {
    const checker = program.getTypeChecker();
    return checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file) as ts.Node) as ts.Symbol);
  };

  // Each name is written as a program for the release writes it, and both builds get the same text.
  const first = compile(Object.keys(releases).map((release) => `${folderOf(release)}/entries.mts`));
  const readers = Object.keys(releases).map((release) => {
    const uses = exportsIn(first, `${folderOf(release)}/entries.mts`).flatMap((entry) => usesOf(first, entry));
    const lines = uses.map(({ text }, at) => `export declare const use${at}: ${text};`);
    const text = `import type * as all from "./entries.mjs";\n${lines.join("\n")}`;
    const paths = [`${folderOf(release)}/reads.mts`, `${folderOf("today")}/reads-${release}.mts`];
    for (const path of paths) files.set(path, text);
    return { release, uses, paths };
  });
  const program = compile(readers.flatMap(({ paths }) => paths));
  const checker = program.getTypeChecker();
  return Object.fromEntries(
    readers.map(({ release, uses, paths }) => {
      const [then = [], now = []] = paths.map((path) =>
        exportsIn(program, path).map((each) => checker.getTypeOfSymbol(each)),
      );
      const comparison = new Comparison(checker);
      const found = uses.flatMap(({ name }, at) =>
        comparison.of(name, then[at] as ts.Type, now[at] as ts.Type, "reads"),
      );
      return [release, [...new Map(found.map((each) => [`${each.name} ${each.now}`, each])).values()]];
    }),
  );
}

/** Releases before 0.5.0 were stored with only some of the entry points. */
function hasEntry(declarations: Declarations, entry: string): boolean {
  const name = entry.startsWith("@kvorum/client") ? "@kvorum/client" : "kvorum";
  const { exports } = JSON.parse(declarations[`${name}/package.json`] as string) as {
    exports: Record<string, { types: string } | undefined>;
  };
  const target = exports[entry.replace(name, ".")];
  return target !== undefined && posix.join(name, target.types) in declarations;
}

/** Compiles files that are in memory, and parses each once. */
function compilerOf(files: ReadonlyMap<string, string>): (roots: readonly string[]) => ts.Program {
  const options = { strict: true, module: ts.ModuleKind.NodeNext, lib: ["lib.esnext.d.ts"], types: [] };
  const real = ts.createCompilerHost(options);
  const folders = new Set<string>();
  for (const path of files.keys()) for (let at = dirname(path); !folders.has(at); at = dirname(at)) folders.add(at);
  const resolutions = ts.createModuleResolutionCache("/", (path) => path, options);
  const parsed = new Map<string, ts.SourceFile>();
  const readFile = (path: string): string | undefined => files.get(path) ?? real.readFile(path);
  const host: ts.CompilerHost = {
    ...real,
    readFile,
    getModuleResolutionCache: () => resolutions,
    resolveModuleNameLiterals: (names, path, _, __, file) =>
      names.map((name) =>
        ts.resolveModuleName(
          name.text,
          path,
          options,
          host,
          resolutions,
          undefined,
          ts.getModeForUsageLocation(file, name, options),
        ),
      ),
    fileExists: (path) => files.has(path) || real.fileExists(path),
    directoryExists: (path) => folders.has(path) || ts.sys.directoryExists(path),
    getSourceFile: (path, version) => {
      if (!parsed.has(path)) parsed.set(path, ts.createSourceFile(path, readFile(path) ?? "", version, true));
      return parsed.get(path);
    },
  };
  return (roots) => ts.createProgram(roots, options, host);
}

/** The types by which a program can name the exports of an entry point: a generic one with all its arguments, and with the fewest. */
function usesOf(program: ts.Program, entry: ts.Symbol): { name: string; text: string }[] {
  const checker = program.getTypeChecker();
  return checker.getExportsOfModule(checker.getAliasedSymbol(entry)).flatMap((each) => {
    const { flags, declarations = [] } = each.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(each) : each;
    const path = `all.${entry.name}.${each.name}`;
    const texts = new Set(flags & SymbolFlags.Value ? [`typeof ${path}`] : []);
    const declared = declarations.find((one) => !ts.isVariableDeclaration(one) && !ts.isFunctionDeclaration(one));
    const all = [...((declared as ts.InterfaceDeclaration | undefined)?.typeParameters ?? [])];
    for (const { length } of flags & SymbolFlags.Type ? [all, all.filter((one) => one.default === undefined)] : [])
      texts.add(length === 0 ? path : `${path}<${Array.from({ length }, () => "{ field: string }").join(", ")}>`);
    return [...texts].map((text) => ({ name: each.name, text }));
  });
}

class Comparison {
  /** Empty while the pair is being compared, which ends a recursive type. */
  readonly #known = {
    reads: new Map<ts.Type, Map<ts.Type, Widening[]>>(),
    makes: new Map<ts.Type, Map<ts.Type, Widening[]>>(),
  };
  #depth = 0;

  constructor(readonly checker: ts.TypeChecker) {}

  /** Each member of today's union must fit one of the release's. If none does, the closest tells why. */
  of(name: string, then: ts.Type, now: ts.Type, role: Role): Widening[] {
    if (then.flags & (TypeFlags.Any | TypeFlags.Unknown | TypeFlags.Void) || now.flags & TypeFlags.Never) return [];
    const promised = partsOf(then);
    return partsOf(now).flatMap((part) => {
      const variants = promised.filter((each) => promised.length === 1 || !this.#isOtherVariant(each, part));
      const tries = (variants.length > 0 ? variants : promised).flatMap((each) => {
        const found = this.#ofPart(name, each, part, role);
        return found === undefined ? [] : [found];
      });
      return fewest(tries) ?? (role === "reads" ? [{ name, now: this.checker.typeToString(part) }] : []);
    });
  }

  /** Whether a field such as `type` tells them apart. */
  #isOtherVariant(then: ts.Type, now: ts.Type): boolean {
    if (!isObject(then) || !isObject(now)) return false;
    return this.#membersOf(then, false).some((member) => {
      const [before, today] = [member, this.#memberIn(now, member)].map(
        (each) => each && this.checker.getTypeOfSymbol(each),
      );
      return (
        before !== undefined &&
        today !== undefined &&
        isLiteral(today) &&
        partsOf(before).every((each) => isLiteral(each) && !this.checker.isTypeAssignableTo(today, each))
      );
    });
  }

  /** Undefined if they are not of one kind. */
  #ofPart(name: string, then: ts.Type, now: ts.Type, role: Role): Widening[] | undefined {
    // What a type parameter of a call stands for is the program's choice.
    if (isGeneric(now)) return [];
    if (!isObject(then) || !isObject(now)) return this.checker.isTypeAssignableTo(now, then) ? [] : undefined;
    // A program passes on the buckets and collections that it got, and implements none of their methods.
    const isKvorums =
      (then.getSymbol()?.flags ?? 0) & SymbolFlags.Class ||
      then.getProperties().some((each) => isInternal(each.valueDeclaration));
    if (role === "makes" && isKvorums) return [];
    const known = this.#known[role].get(then) ?? new Map<ts.Type, Widening[]>();
    this.#known[role].set(then, known);
    if (known.has(now) || then === now || this.#depth > DEPTH_MAX) return known.get(now) ?? [];
    const isForeign = !isOurs(then.symbol) && then.symbol.name !== "__type";
    if (isForeign && role === "reads" && this.#membersOf(then, true).some((each) => !this.#memberIn(now, each)))
      return undefined;
    known.set(now, []);
    this.#depth++;
    const found = [
      ...(isForeign || this.checker.isTupleType(then) ? this.#ofArguments(name, then, now, role) : []),
      ...(isForeign ? [] : [...this.#ofMembers(name, then, now, role), ...this.#ofCalls(name, then, now, role)]),
    ];
    this.#depth--;
    known.set(now, found);
    return found;
  }

  /** Of arrays, promises and the like. Today's type may be one that extends them. */
  #ofArguments(name: string, then: ts.Type, now: ts.Type, role: Role): Widening[] {
    const argumentsOf = (type: ts.Type): readonly ts.Type[] =>
      (type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference
        ? this.checker.getTypeArguments(type as ts.TypeReference)
        : [];
    const today = isOurs(now.symbol) && !this.checker.isTupleType(now) ? [] : argumentsOf(now);
    return argumentsOf(then).flatMap((each, at) =>
      today[at] === undefined ? [] : this.of(name, each, today[at], role),
    );
  }

  #ofMembers(name: string, then: ts.Type, now: ts.Type, role: Role): Widening[] {
    const { checker } = this;
    const indexed = then.getStringIndexType();
    const indexedNow = now.getStringIndexType();
    const found = this.#membersOf(then, false).flatMap((member) => {
      const declaring = ts.getNameOfDeclaration(ts.findAncestor(member.declarations?.[0]?.parent, isNamedType));
      const path = `${declaring?.getText() ?? name}.${member.name}`;
      const today = this.#memberIn(now, member);
      if (today === undefined) return role === "reads" ? [{ name: path, now: "absent" }] : [];
      return this.of(path, checker.getTypeOfSymbol(member), checker.getTypeOfSymbol(today), role);
    });
    return indexed && indexedNow ? [...found, ...this.of(name, indexed, indexedNow, role)] : found;
  }

  /** One of today's overloads must serve each of the release's. */
  #ofCalls(name: string, then: ts.Type, now: ts.Type, role: Role): Widening[] {
    const { checker } = this;
    const other = role === "reads" ? "makes" : "reads";
    const ofCall = (before: ts.Signature, today: ts.Signature): Widening[] => [
      ...this.of(`${name}()`, before.getReturnType(), today.getReturnType(), role),
      ...before.parameters.flatMap((each, at) => {
        const parameter = today.parameters[at];
        return parameter === undefined
          ? []
          : this.of(`${name}(${at + 1})`, checker.getTypeOfSymbol(each), checker.getTypeOfSymbol(parameter), other);
      }),
    ];
    return [SignatureKind.Call, SignatureKind.Construct].flatMap((kind) =>
      checker
        .getSignaturesOfType(then, kind)
        .filter(({ declaration }) => !isInternal(declaration))
        .flatMap(
          (before) =>
            fewest(
              this.#serving(before, checker.getSignaturesOfType(now, kind)).map((today) => ofCall(before, today)),
            ) ?? (role === "reads" ? [{ name, now: "no function" }] : []),
        ),
    );
  }

  /** Leaves out the overloads that take no string or number where the release's did. */
  #serving(before: ts.Signature, overloads: readonly ts.Signature[]): readonly ts.Signature[] {
    const { checker } = this;
    const serving = overloads.filter(({ parameters }) =>
      before.parameters.every((each, at) => {
        const [given, taken] = [each, parameters[at]].map((one) => one && checker.getTypeOfSymbol(one));
        const isPlain = given !== undefined && (given.flags & (TypeFlags.String | TypeFlags.Number)) !== 0;
        return !isPlain || (taken !== undefined && checker.isTypeAssignableTo(given, taken));
      }),
    );
    return serving.length > 0 ? serving : overloads;
  }

  #membersOf(type: ts.Type, withForeign: boolean): ts.Symbol[] {
    return this.checker.getPropertiesOfType(type).filter((member) => {
      const { valueDeclaration: declaration } = member;
      const isHidden = declaration !== undefined && (ts.getCombinedModifierFlags(declaration) & HIDDEN) !== 0;
      return (
        (withForeign || isOurs(member)) &&
        !isHidden &&
        !isInternal(declaration) &&
        !/^(#|__(?!@(async)?iterator)|prototype$)/i.test(member.name)
      );
    });
  }

  #memberIn(type: ts.Type, { escapedName }: ts.Symbol): ts.Symbol | undefined {
    return this.checker.getPropertiesOfType(type).find((each) => each.escapedName === escapedName);
  }
}

function fewest(tries: readonly Widening[][]): Widening[] | undefined {
  return tries.toSorted((a, b) => a.length - b.length)[0];
}

/** A branded string counts as a string, since the brands of two builds differ. */
function partsOf(type: ts.Type): ts.Type[] {
  return (type.isUnion() ? type.types : [type]).map(
    (part) =>
      (part.isIntersection() ? part.types.find((each) => !isObject(each) && !isGeneric(each)) : undefined) ?? part,
  );
}

function isObject(type: ts.Type): boolean {
  return (type.flags & (TypeFlags.Object | TypeFlags.Intersection)) !== 0;
}

function isLiteral(type: ts.Type): boolean {
  return (type.flags & (TypeFlags.StringLiteral | TypeFlags.BooleanLiteral)) !== 0;
}

function isGeneric(type: ts.Type): boolean {
  return (type.flags & TypeFlags.InstantiableNonPrimitive) !== 0;
}

function isOurs(symbol: ts.Symbol | undefined): boolean {
  return symbol?.declarations?.some((each) => each.getSourceFile().fileName.includes("/.builds/")) ?? true;
}

function isNamedType(node: ts.Node): node is ts.Declaration {
  return ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) || ts.isTypeAliasDeclaration(node);
}
