/**
 * The exported names and types, as lines that each state one thing on which a program can rely. A new export, option, overload or member of a union
 * adds lines and changes none.
 */
import { join } from "node:path";
import ts from "typescript";

/** `kvorum/internal`, `@kvorum/client/internal`, `@kvorum/core` and `@kvorum/store` promise nothing (decision 28). */
export const entryPoints = {
  "@kvorum/client": "client/dist/index.d.ts",
  "@kvorum/client/testing": "client/dist/testing.d.ts",
  kvorum: "server/dist/index.d.ts",
  "kvorum/testing": "server/dist/testing.d.ts",
  "kvorum/client": "server/dist/client.d.ts",
  "@kvorum/client/react": "client/dist/react.d.ts",
  "kvorum/react": "server/dist/react.d.ts",
  "@kvorum/client/yjs": "client/dist/yjs.d.ts",
  "kvorum/yjs": "server/dist/yjs.d.ts",
};

/** Who makes a value: the program, Kvorum, or either of them, as with an exported interface. */
type Maker = "program" | "kvorum" | "either";
const other = { program: "kvorum", kvorum: "program", either: "either" } as const;
/** Their members are computed from type arguments. So they are also walked as a program gets them that gives none. */
const ALSO_BARE = ["ConflictError", "UnmergedPath"];
const DEPTH_MAX = 6;
export const HIDDEN = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;

export const isInternal = (declaration: ts.Node | undefined): boolean =>
  declaration !== undefined && ts.getJSDocTags(declaration).some((tag) => tag.tagName.text === "internal");

/** `root`: a checkout that is built. `recorded`: lines of releases. Where they spell a type out that has a name by now, it is spelled out again. */
export function typesOf(root: string, recorded: readonly string[] = []): Set<string> {
  const parents = new Set(recorded.map((line) => /^type (.+)(\.\w+ exists| takes \d+ arguments)$/.exec(line)?.[1]));
  const isSpelledOut = (path: string): boolean => parents.has(path);
  const files = Object.values(entryPoints).map((file) => join(root, "packages", file));
  const options = { strict: true, module: ts.ModuleKind.NodeNext, types: [] };
  const bareFile = join(root, "packages/client/dist/bare.d.ts");
  const bareText = ALSO_BARE.map((name) => `export declare const ${name}: import("./index.js").${name};`).join("\n");
  const host = ts.createCompilerHost(options);
  host.readFile = (file) => (file === bareFile ? bareText : ts.sys.readFile(file));
  const program = ts.createProgram([...files, bareFile], options, host);
  const checker = program.getTypeChecker();
  const lines = new Set<string>();
  const exported = new Map<ts.Symbol, string>();
  Object.keys(entryPoints).forEach((entry, at) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(files[at] as string) as ts.SourceFile);
    for (const each of checker.getExportsOfModule(module as ts.Symbol)) {
      lines.add(`export ${each.name} from ${entry}`);
      exported.set(each.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(each) : each, each.name);
    }
  });

  const isOurs = (symbol: ts.Symbol | undefined): boolean =>
    symbol?.declarations?.some((each) => !each.getSourceFile().fileName.includes("/node_modules/")) ?? true;
  const isOptional = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Optional) !== 0;
  const membersOf = (type: ts.Type): ts.Symbol[] =>
    checker.getPropertiesOfType(type).filter((member) => {
      const flags = member.valueDeclaration ? ts.getCombinedModifierFlags(member.valueDeclaration) : 0;
      return (
        isOurs(member) &&
        (flags & HIDDEN) === 0 &&
        !isInternal(member.valueDeclaration) &&
        !/^(#|__|prototype$)/.test(member.name)
      );
    });

  function walk(path: string, type: ts.Type, maker: Maker, depth: number): void {
    if (depth > DEPTH_MAX) return;
    const parts = type.isUnion() ? type.types : [type];
    const defined = parts.filter((part) => (part.flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Void)) === 0);
    if (maker === "kvorum" && defined.length === parts.length) lines.add(`type ${path} is never undefined`);
    if (maker === "program" && defined.length < parts.length) lines.add(`type ${path} may be left out`);
    for (const part of defined) walkPart(path, part, maker, depth);
  }

  function walkPart(path: string, type: ts.Type, maker: Maker, depth: number): void {
    // `string & {}` is any string, beside the ones that an editor proposes.
    const text = type.isIntersection() ? type.types.find(({ flags }) => flags & ts.TypeFlags.String) : undefined;
    if (text !== undefined) return walkPart(path, text, maker, depth);
    // A generator or an error with further members is still one.
    const builtIn =
      type.isIntersection() && type.types.find(({ symbol }) => /^(AsyncGenerator|Error)$/.test(symbol?.name));
    if (builtIn) walkPart(path, builtIn, maker, depth);
    if (type.flags & ts.TypeFlags.TypeParameter) return void lines.add(`type ${path} can be generic`);
    if (type.flags & (ts.TypeFlags.Conditional | ts.TypeFlags.IndexedAccess | ts.TypeFlags.Index)) return;
    if (!(type.flags & ts.TypeFlags.Object) && !type.isIntersection())
      return void lines.add(`type ${path} can be ${checker.typeToString(type)}`);
    const symbol: ts.Symbol | undefined = type.aliasSymbol ?? type.symbol;
    const name = symbol && exported.get(symbol);
    const isClass = name !== undefined && (symbol.flags & ts.SymbolFlags.Class) !== 0;
    if (maker === "program" && isOurs(symbol) && !isClass && type.getCallSignatures().length === 0) {
      const needed = membersOf(type).filter((member) => !isOptional(member));
      lines.add(
        `type ${path} needs only {${needed
          .map((each) => each.name)
          .toSorted()
          .join(", ")}}`,
      );
    }
    // The type of an argument may be renamed or replaced, as long as it takes the same.
    const isNamed = name !== undefined && depth > 0 && (maker !== "program" || isClass || depth > 2);
    if (isNamed) lines.add(`type ${path} can be ${name}`);
    if (isNamed && !isSpelledOut(path)) return;
    if (isOurs(type.symbol) || membersOf(type).length > 0 || type.symbol.name === "__type")
      return walkInside(path, type, maker, depth);
    lines.add(`type ${path} can be ${type.symbol.name.replace("ReadonlyArray", "Array")}`);
    const isGeneric = ((type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference) !== 0;
    const [inner] = isGeneric ? checker.getTypeArguments(type as ts.TypeReference) : [];
    if (inner !== undefined && type.symbol.name !== "Uint8Array") walk(`${path}<>`, inner, maker, depth + 1);
  }

  function walkInside(path: string, type: ts.Type, maker: Maker, depth: number): void {
    if (checker.isTupleType(type)) return void lines.add(`type ${path} can be a tuple`);
    for (const member of membersOf(type)) {
      lines.add(`type ${path}.${member.name} exists`);
      const by = maker === "either" && !isOptional(member) && member.flags & ts.SymbolFlags.Method ? "kvorum" : maker;
      walk(`${path}.${member.name}`, checker.getTypeOfSymbol(member), by, depth + 1);
    }
    for (const each of type.getCallSignatures()) walkCall(path, each, maker, depth);
    for (const each of type.getConstructSignatures())
      if (!isInternal(each.declaration)) walkCall(`new ${path}`, each, maker, depth);
  }

  function walkCall(path: string, signature: ts.Signature, maker: Maker, depth: number): void {
    signature.parameters.forEach((parameter, at) => {
      walk(`${path}(${at + 1})`, checker.getTypeOfSymbol(parameter), other[maker], depth + 1);
    });
    if (maker === "kvorum") {
      const needed = signature.parameters.filter(
        ({ valueDeclaration }) => !(valueDeclaration && checker.isOptionalParameter(valueDeclaration as never)),
      );
      for (let count = needed.length; count <= signature.parameters.length; count++)
        lines.add(`type ${path} takes ${count} arguments`);
    }
    walk(`${path}()`, signature.getReturnType(), maker, depth + 1);
  }

  const bare = checker.getSymbolAtLocation(program.getSourceFile(bareFile) as ts.SourceFile) as ts.Symbol;
  for (const [symbol, name] of exported) {
    if (symbol.flags & ts.SymbolFlags.Value) walk(name, checker.getTypeOfSymbol(symbol), "kvorum", 0);
    if (symbol.flags & ts.SymbolFlags.Type) {
      const maker = symbol.flags & ts.SymbolFlags.Class ? "kvorum" : "either";
      walk(name, checker.getDeclaredTypeOfSymbol(symbol), maker, 0);
      const plain = checker.tryGetMemberInModuleExports(name, bare);
      if (plain !== undefined) walk(name, checker.getTypeOfSymbol(plain), maker, 0);
    }
  }
  return lines;
}
