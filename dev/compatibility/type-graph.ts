/** Reads the exports of a package's entry points with the TypeScript compiler, as a graph that can be stored as JSON. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  API,
  type Checker,
  ObjectFlags,
  type Signature,
  SignatureKind,
  SymbolFlags,
  type Type,
  TypeFlags,
  TypeFormatFlags,
  type Symbol as TypeSymbol,
} from 'typescript/sync';

/** A primitive (`string`), a literal (`"a"`, `1`), `generic` for a type that depends on a type parameter, or `#n` for a node.
 * A generic type that stands in for a plain one is followed by that, as in `generic string`. */
export type TypeRef = string;

export interface CallShape {
  readonly parameters: readonly TypeRef[];
  /** The number of arguments that a caller must pass. */
  readonly required: number;
  readonly returns: TypeRef;
}

export interface ObjectShape {
  readonly kind: 'object';
  /** Programs get instances of a class from Skein and never write one as a literal. */
  readonly isClass?: true;
  readonly properties: Readonly<Record<string, TypeRef>>;
  readonly optional?: readonly string[];
  readonly index?: TypeRef;
  readonly calls?: readonly CallShape[];
  readonly constructors?: readonly CallShape[];
}

export type TypeShape =
  | ObjectShape
  | { readonly kind: 'union'; readonly members: readonly TypeRef[] }
  /** A type of the language or of a dependency, such as `Promise` or `Array`. */
  | { readonly kind: 'library'; readonly name: string; readonly of: readonly TypeRef[] };

export interface TypeGraph {
  /** The keys are `skein/testing value testActor` and `skein type NodeOptions`. */
  readonly exports: Readonly<Record<string, TypeRef>>;
  readonly nodes: readonly TypeShape[];
}

const PRIMITIVES: readonly (readonly [TypeFlags, TypeRef])[] = [
  [TypeFlags.Any | TypeFlags.Unknown, 'unknown'],
  [TypeFlags.Never, 'never'],
  [TypeFlags.Undefined, 'undefined'],
  [TypeFlags.Void, 'void'],
  [TypeFlags.Null, 'null'],
  [TypeFlags.String | TypeFlags.TemplateLiteral, 'string'],
  [TypeFlags.Number, 'number'],
  [TypeFlags.BigIntLike, 'bigint'],
  [TypeFlags.ESSymbolLike, 'symbol'],
  [TypeFlags.NonPrimitive, 'object'],
];

/** Types that public classes and actors only share with each other. No entry point exports them and no page describes them. */
const INTERNAL = new Set([
  'Cell',
  'CellRegistry',
  // The name of `CellRegistry` in earlier releases.
  'Cells',
  'DeathWatch',
  'Dispatcher',
  'Envelope',
  'Passivation',
  'PendingAsks',
  'Remote',
  'SupervisorState',
  'NodeLinks',
]);

/**
 * Conditional types that check a program against its declarations. Their false branch is what a program gets when the compiler
 * knows none. A graph cannot show what the other branch refuses, so the files `tests/types/released-*.ts` have such programs.
 */
const CHECKS = new Set([
  'ComputedName',
  'EventInOn',
  'HandleOf',
  'InferredContext',
  'InferredWorkflow',
  'LastMigration',
  'PublishOf',
  'ReminderContext',
  'UnlessRefused',
  'WorkflowRunOf',
  'WorkflowTestOf',
]);

const UNCONSTRAINED: readonly (TypeRef | undefined)[] = ['generic', 'generic unknown'];

export interface EntryPoint {
  /** Relative to the root of the package. */
  readonly file: string;
  /** What the module exports at run time. A class that is exported as a type only is not among them. */
  readonly values: readonly string[];
}

/** The keys of `entryPoints` are import specifiers. */
export function readTypeGraph(
  root: string,
  entryPoints: Readonly<Record<string, EntryPoint>>,
): TypeGraph {
  const api = new API({ cwd: root });
  try {
    // Releases up to 60d2dff7 have the file at the top level.
    const config = ['dev/tsconfig.build.json', 'tsconfig.build.json'].map((file) =>
      join(root, file),
    );
    const snapshot = api.createSnapshot({ openProjects: config.filter(existsSync) });
    const [project] = snapshot.getProjects();
    if (!project) throw new Error(`${root} has no tsconfig.build.json.`);
    const { checker, program } = project;
    const reader = new GraphReader(checker);
    const exports: Record<string, TypeRef> = {};
    for (const [specifier, { file, values }] of Object.entries(entryPoints)) {
      const source = program.getSourceFile(join(root, file));
      const module = source && checker.getSymbolAtLocation(source);
      if (!module) throw new Error(`The entry point ${file} is not a module of ${root}.`);
      for (const exported of checker.getExportsOfModule(module)) {
        const isAlias = (exported.flags & SymbolFlags.Alias) !== 0;
        const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
        if (values.includes(exported.name))
          exports[`${specifier} value ${exported.name}`] = reader.ofSymbol(symbol);
        if (symbol.flags & SymbolFlags.Type)
          exports[`${specifier} type ${exported.name}`] = reader.of(
            checker.getDeclaredTypeOfSymbol(symbol),
          );
      }
    }
    return { exports, nodes: reader.finish() };
  } finally {
    api.close();
  }
}

class GraphReader {
  readonly #checker: Checker;
  readonly #byId = new Map<number, TypeRef>();
  readonly #byText = new Map<string, TypeRef>();
  readonly #found: Type[] = [];

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  ofSymbol(symbol: TypeSymbol): TypeRef {
    return this.of(this.#checker.getTypeOfSymbol(symbol));
  }

  of(type: Type | undefined): TypeRef {
    if (!type) return 'unknown';
    const ref = this.#byId.get(type.id) ?? this.#leafOf(type) ?? this.#nodeOf(type);
    this.#byId.set(type.id, ref);
    return ref;
  }

  /** Describing a type finds further types, which join the end of the list. */
  finish(): readonly TypeShape[] {
    const shapes: TypeShape[] = [];
    for (const type of this.#found) shapes.push(this.#shapeOf(type));
    return shapes;
  }

  #leafOf(type: Type): TypeRef | undefined {
    const primitive = PRIMITIVES.find(([flags]) => type.flags & flags);
    if (primitive) return primitive[1];
    if (type.isLiteralType()) return JSON.stringify(type.value);
    if (type.isIntersectionType()) {
      // A branded ID is its primitive, and an intersection with a type parameter is generic.
      const leaves = type.getTypes().map((part) => this.#leafOf(part));
      const [plain, ...others] = type
        .getTypes()
        .filter((_, at) => !UNCONSTRAINED.includes(leaves[at]));
      // An unconstrained type parameter only records the argument's type, and the other part is what it must be.
      if (plain && others.length === 0) return `generic ${this.of(plain)}`;
      return leaves.find((leaf) => leaf !== undefined && leaf !== 'object' && leaf !== 'void');
    }
    return type.isUnionType() || type.isObjectType() ? undefined : this.#genericOf(type);
  }

  #genericOf(type: Type): TypeRef {
    if (type.isConditionalType() && CHECKS.has(type.getAliasSymbol()?.name ?? ''))
      return `generic ${this.of(type.getFalseType())}`;
    const constraint = type.isTypeParameter() ? type.getConstraint() : undefined;
    return constraint ? `generic ${this.of(constraint)}` : 'generic';
  }

  /** Each use of a generic method makes new type parameters, so only the printed type ends the recursion. */
  #nodeOf(type: Type): TypeRef {
    const symbol = type.getAliasSymbol() ?? type.getSymbol();
    const printed = this.#checker.typeToString(type, undefined, TypeFormatFlags.NoTruncation);
    const text = `${type.flags} ${symbol?.id} ${printed}`;
    const ref = this.#byText.get(text) ?? `#${this.#found.push(type) - 1}`;
    this.#byText.set(text, ref);
    return ref;
  }

  #shapeOf(type: Type): TypeShape {
    if (type.isUnionType())
      return { kind: 'union', members: [...new Set(type.getTypes().map((each) => this.of(each)))] };
    return this.#libraryOf(type) ?? this.#objectOf(type);
  }

  #libraryOf(type: Type): TypeShape | undefined {
    const checker = this.#checker;
    const typeArguments = (): readonly TypeRef[] =>
      type.isTypeReference() ? checker.getTypeArguments(type).map((each) => this.of(each)) : [];
    const parts = type.isIntersectionType() ? type.getTypes() : [];
    const last = parts.at(-1);
    // An array whose items a generic type narrows is still the array that it was.
    if (last && parts.every((part) => checker.isArrayType(part))) return this.#libraryOf(last);
    if (checker.isTupleType(type)) return { kind: 'library', name: 'tuple', of: typeArguments() };
    const symbol = type.getSymbol();
    const file = symbol?.declarations[0]?.path ?? '';
    const isNamed = ((symbol?.flags ?? 0) & (SymbolFlags.Interface | SymbolFlags.Class)) !== 0;
    if (symbol && isNamed && INTERNAL.has(symbol.name))
      return { kind: 'library', name: 'internal', of: [] };
    if (!symbol || !isNamed || !file.includes('/node_modules/')) return undefined;
    const isOfLanguage = /\/lib\.[\w.]+\.d\.ts$/.test(file);
    const name = symbol.name.replace(/^Readonly/, '');
    return { kind: 'library', name, of: isOfLanguage ? typeArguments() : [] };
  }

  #objectOf(type: Type): ObjectShape {
    const checker = this.#checker;
    // Private fields and symbol-keyed brands are not part of the API.
    const members = checker
      .getPropertiesOfType(type)
      .filter(({ name }) => !/^(#|__[#@]|prototype$)/.test(name));
    const types = members.length === 0 ? [] : checker.getTypeOfSymbol(members);
    const optional = members.filter(({ flags }) => flags & SymbolFlags.Optional);
    const [index] = checker.getIndexInfosOfType(type);
    const signatures = (kind: SignatureKind): readonly CallShape[] | undefined =>
      unlessEmpty(checker.getSignaturesOfType(type, kind).map((each) => this.#callOf(each)));
    const isInstance = type.isObjectType() && (type.objectFlags & ObjectFlags.Anonymous) === 0;
    const isClass = isInstance && ((type.getSymbol()?.flags ?? 0) & SymbolFlags.Class) !== 0;
    return {
      kind: 'object',
      isClass: isClass || undefined,
      properties: Object.fromEntries(members.map(({ name }, at) => [name, this.of(types[at])])),
      optional: unlessEmpty(optional.map(({ name }) => name)),
      index: index && this.of(index.valueType),
      calls: signatures(SignatureKind.Call),
      constructors: signatures(SignatureKind.Construct),
    };
  }

  #callOf(signature: Signature): CallShape {
    const checker = this.#checker;
    const types = signature.getParameters().map((each) => checker.getTypeOfSymbol(each));
    const fixed = signature.hasRestParameter ? -1 : undefined;
    const isRequired = signature
      .getParameters()
      .slice(0, fixed)
      .map((parameter) => !isOptional(parameter));
    return {
      parameters: types.map((type) => this.of(type)),
      required: isRequired.lastIndexOf(true) + 1,
      returns: this.of(checker.getReturnTypeOfSignature(signature)),
    };
  }
}

function isOptional(parameter: TypeSymbol): boolean {
  const declaration = parameter.valueDeclaration?.resolve() as
    | { readonly questionToken?: unknown; readonly initializer?: unknown }
    | undefined;
  return (declaration?.questionToken ?? declaration?.initializer) !== undefined;
}

const unlessEmpty = <T>(list: readonly T[]): readonly T[] | undefined =>
  list.length === 0 ? undefined : list;
