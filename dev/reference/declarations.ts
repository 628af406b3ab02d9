/** Reads the public declarations of the package's entry points, with their doc comments, using the TypeScript compiler. */
import { join } from 'node:path';
import { type Node, SyntaxKind } from 'typescript/ast';
import {
  API,
  type Checker,
  SymbolFlags,
  type Type,
  TypeFormatFlags,
  type Symbol as TypeSymbol,
} from 'typescript/sync';

export interface DocComment {
  readonly text: string;
  readonly examples: readonly string[];
  /** The tag `@signature` has the parameters and result to show instead of a type that only the compiler can read. */
  readonly signature?: string;
  /** The tag `@ownMembers` leaves out what an interface inherits, which its base describes. */
  readonly hasOwnMembers?: boolean;
}

export interface Member {
  /** A member of an inline object type is named by its path, such as `http.request`. */
  readonly name: string;
  readonly isOptional: boolean;
  readonly isMethod: boolean;
  /** The type of a property, or the parameters and result of a method. */
  readonly type: string;
  readonly doc: DocComment;
}

export interface Declaration {
  /** Includes no type parameters. */
  readonly name: string;
  readonly kind: 'value' | 'class' | 'type';
  /** False for a type that is only reachable through an exported one. */
  readonly isExported: boolean;
  /** Empty if the members describe the declaration completely. */
  readonly signature: string;
  readonly doc: DocComment;
  readonly members: readonly Member[];
}

/** The properties of syntax nodes that this file reads. Which of them exist depends on the node's kind. */
type Syntax = Node & {
  readonly name?: Syntax;
  readonly type?: Syntax;
  readonly typeName?: Syntax;
  readonly body?: Syntax;
  readonly initializer?: Syntax;
  readonly members?: readonly Syntax[];
  readonly typeParameters?: readonly Syntax[];
  readonly modifiers?: readonly Syntax[];
};

/** A computed type that prints longer than this is described by its doc comment alone. */
const MAX_PRINTED = 400;

/**
 * `files` maps import specifiers to source files, relative to `root`. A type that is named in `related`
 * is described with the first entry point that refers to it. Members tagged `@internal` are omitted.
 */
export function readDeclarations(
  root: string,
  files: Readonly<Record<string, string>>,
  related: ReadonlySet<string>,
): ReadonlyMap<string, readonly Declaration[]> {
  const api = new API({ cwd: root });
  try {
    const snapshot = api.createSnapshot({ openProjects: [join(root, 'dev/tsconfig.build.json')] });
    const [project] = snapshot.getProjects();
    if (!project) throw new Error(`${root} has no dev/tsconfig.build.json.`);
    const { checker, program } = project;
    const modules = Object.entries(files).map(([specifier, file]) => {
      const source = program.getSourceFile(join(root, file));
      const module = source && checker.getSymbolAtLocation(source);
      if (!module) throw new Error(`The entry point ${file} is not a module of ${root}.`);
      return { specifier, exports: checker.getExportsOfModule(module) };
    });
    const reader = new DeclarationReader(
      checker,
      modules.flatMap(({ exports }) => exports),
      related,
    );
    return new Map(modules.map(({ specifier, exports }) => [specifier, reader.read(exports)]));
  } finally {
    api.close();
  }
}

class DeclarationReader {
  readonly #checker: Checker;
  readonly #relatedNames: ReadonlySet<string>;
  /** Exports of any entry point, and related types that already have a description. */
  readonly #described: Set<number>;
  #related: TypeSymbol[] = [];

  constructor(checker: Checker, exports: readonly TypeSymbol[], related: ReadonlySet<string>) {
    this.#checker = checker;
    this.#relatedNames = related;
    this.#described = new Set(exports.map((each) => this.#resolve(each).id));
  }

  read(exports: readonly TypeSymbol[]): readonly Declaration[] {
    const found = exports.map((each) => this.#describe(each.name, this.#resolve(each), true));
    // Describing a type finds further types, which join the end of the list.
    for (const symbol of this.#related) {
      if (this.#described.has(symbol.id)) continue;
      this.#described.add(symbol.id);
      found.push(this.#describe(symbol.name, symbol, false));
    }
    this.#related = [];
    return found;
  }

  #resolve(symbol: TypeSymbol): TypeSymbol {
    return symbol.flags & SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol;
  }

  #describe(name: string, symbol: TypeSymbol, isExported: boolean): Declaration {
    const node = syntaxOf(symbol);
    if (!node) throw new Error(`${name} has no declaration.`);
    const doc = docOf(node);
    if (!(symbol.flags & SymbolFlags.Type)) {
      const callable = node.initializer?.body ? node.initializer : node;
      const isFunction = callable !== node || node.kind === SyntaxKind.FunctionDeclaration;
      const signature = isFunction
        ? `function ${name}${doc.signature ?? this.#callOf(callable)}`
        : this.#constantOf(name, symbol);
      return { name, kind: 'value', isExported, signature, doc, members: [] };
    }
    const type = this.#checker.getDeclaredTypeOfSymbol(symbol);
    const own = doc.hasOwnMembers ? node.members?.map((each) => each.name?.getText()) : undefined;
    const members = (this.#isRecord(type) ? this.#membersOf(type) : []).filter(
      (member) => own?.includes(member.name) ?? true,
    );
    if (node.kind === SyntaxKind.ClassDeclaration) {
      const all = isExported ? [...this.#staticsOf(name, node), ...members] : members;
      return { name, kind: 'class', isExported, signature: '', doc, members: all };
    }
    const parameters = node.typeParameters?.map((each) => each.getText()).join(', ');
    const head = `type ${name}${parameters ? `<${parameters}>` : ''}`;
    const body = members.length > 0 ? '' : this.#aliasOf(node, type);
    const signature = body
      ? `${head} =${body.startsWith('\n') ? '' : ' '}${body}`
      : parameters && head;
    return { name, kind: 'type', isExported, signature: signature ?? '', doc, members };
  }

  /** The inferred type of a schema or an actor definition is too long to help a reader. */
  #constantOf(name: string, symbol: TypeSymbol): string {
    const type = this.#print(this.#checker.getTypeOfSymbol(symbol));
    return type === '' || type.length > 80 ? '' : `const ${name}: ${type}`;
  }

  #isRecord(type: Type): boolean {
    if (type.isIntersectionType()) return type.getTypes().every((part) => this.#isRecord(part));
    return type.isObjectType() && !this.#checker.isArrayLikeType(type);
  }

  #aliasOf(node: Syntax, type: Type): string {
    if (!node.type) return '';
    if (/\btypeof\b/.test(node.type.getText()))
      return this.#print(type, TypeFormatFlags.InTypeAlias);
    this.#follow(node.type);
    return node.type
      .getFullText()
      .replace(/^ /, '')
      .replaceAll(/\breadonly (?=\w+\??:)/g, '');
  }

  #print(type: Type | undefined, flags = 0): string {
    const all = flags | TypeFormatFlags.NoTruncation;
    const text = type ? oneLine(this.#checker.typeToString(type, undefined, all)) : '';
    return text.length > MAX_PRINTED ? '' : text.replaceAll(' | undefined', '');
  }

  #staticsOf(owner: string, node: Syntax): readonly Member[] {
    const all = node.members ?? [];
    const constructors = all.filter(({ kind }) => kind === SyntaxKind.Constructor);
    return all.flatMap((member) => {
      const isConstructor = member.kind === SyntaxKind.Constructor;
      const isStatic = hasModifier(member, SyntaxKind.StaticKeyword) && member.body !== undefined;
      const name = isConstructor ? `new ${owner}` : `${owner}.${member.name?.getText()}`;
      const isOverloaded = isConstructor && constructors.length > 1 && member.body !== undefined;
      if (!(isConstructor || isStatic) || isOverloaded || isPrivate(member)) return [];
      return [
        { name, isOptional: false, isMethod: true, type: this.#callOf(member), doc: docOf(member) },
      ];
    });
  }

  #membersOf(type: Type, prefix = ''): readonly Member[] {
    return this.#checker.getPropertiesOfType(type).flatMap((symbol): readonly Member[] => {
      const node = syntaxOf(symbol);
      // Private fields, symbol-keyed brands and what `Error` provides are not part of the API.
      if (/^(#|__[#@])/.test(symbol.name) || (node && (isPrivate(node) || isLibrary(node))))
        return [];
      const name = `${prefix}${symbol.name}`;
      const isOptional = (symbol.flags & SymbolFlags.Optional) !== 0;
      const doc: DocComment = node ? docOf(node) : { text: '', examples: [] };
      const member = { name, isOptional, isMethod: false, doc };
      if (doc.signature) return [{ ...member, isMethod: true, type: doc.signature }];
      const callable = node && callableOf(node);
      if (callable && !isOptional)
        return [{ ...member, isMethod: true, type: this.#callOf(callable) }];
      const written = node?.type;
      if (!written || /\btypeof\b/.test(written.getText()))
        return [
          { ...member, type: this.#print(this.#checker.getTypeOfSymbol(symbol)) || 'object' },
        ];
      const inner = this.#inlineObject(written);
      if (inner) return [{ ...member, type: 'object' }, ...this.#membersOf(inner, `${name}.`)];
      this.#follow(written);
      return [{ ...member, type: oneLine(written.getText()) }];
    });
  }

  /** A `Pick`, or an inline object type with doc comments, is described member by member. */
  #inlineObject(written: Syntax): Type | undefined {
    const isDocumented =
      written.kind === SyntaxKind.TypeLiteral && written.getText().includes('/**');
    const isPicked = written.typeName?.getText() === 'Pick';
    return isDocumented || isPicked ? this.#checker.getTypeAtLocation(written) : undefined;
  }

  /** Returns a function's type parameters, parameters and result as the source has them. */
  #callOf(node: Syntax): string {
    const { text } = node.getSourceFile();
    const end = node.type?.end ?? node.body?.pos ?? node.end;
    const whole = text.slice(node.getStart(), end).replace(/\s*=>$/, '');
    const from = whole.search(/[(<]/);
    node.forEachChild((child) => void (child !== node.body && this.#follow(child)));
    const beforeResult = node.type ? node.type.getStart() - node.getStart() : whole.length;
    const call =
      whole.slice(from, beforeResult).replace(/ =>\s*$/, ': ') + whole.slice(beforeResult);
    const indent = /\n( *)[^\n]*$/.exec(call)?.[1] ?? '';
    return call.replaceAll(`\n${indent}`, '\n').replaceAll(/\breadonly (?=\w+\??:)/g, '');
  }

  /** Queues the related types that `node` refers to. */
  #follow(node: Syntax): void {
    const named = node.typeName && this.#checker.getSymbolAtLocation(node.typeName);
    const symbol = named && this.#resolve(named);
    if (symbol && this.#relatedNames.has(symbol.name)) this.#related.push(symbol);
    node.forEachChild((child) => void this.#follow(child));
  }
}

const syntaxOf = (symbol: TypeSymbol): Syntax | undefined => symbol.declarations[0]?.resolve();
const isLibrary = (node: Syntax): boolean =>
  /\/lib\.[\w.]+\.d\.ts$/.test(node.getSourceFile().fileName);
const hasModifier = (node: Syntax, kind: SyntaxKind): boolean =>
  node.modifiers?.some((each) => each.kind === kind) ?? false;
const isPrivate = (node: Syntax): boolean =>
  docOf(node).text.includes('@internal') ||
  hasModifier(node, SyntaxKind.PrivateKeyword) ||
  node.name?.kind === SyntaxKind.PrivateIdentifier;

function callableOf(node: Syntax): Syntax | undefined {
  if (node.kind === SyntaxKind.MethodDeclaration || node.kind === SyntaxKind.MethodSignature)
    return node;
  if (node.type?.kind === SyntaxKind.FunctionType) return node.type;
  return node.initializer?.kind === SyntaxKind.ArrowFunction ? node.initializer : undefined;
}

const oneLine = (type: string): string =>
  type
    .replaceAll(/\/\*\*.*?\*\//gs, '')
    .replaceAll(/\breadonly (?=\w+\??:)/g, '')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/; }/g, ' }')
    .replaceAll(/([(<]) |,? ([)>])(?!=)/g, '$1$2')
    .replace(/^\| /, '');

function docOf(node: Syntax): DocComment {
  const statement = node.kind === SyntaxKind.VariableDeclaration ? node.parent.parent : node;
  const leading = statement.getSourceFile().text.slice(statement.pos, statement.getStart());
  const comment = Array.from(leading.matchAll(/\/\*\*(.*?)\*\//gs)).at(-1)?.[1] ?? '';
  const [tagged = '', ...examples] = comment.replaceAll(/^ *\* ?/gm, '').split(/^@example *\n/m);
  return {
    text: tagged.replaceAll(/^@(signature|ownMembers)\b.*\n/gm, '').trim(),
    examples: examples.map((example) => example.trim()),
    signature: /^@signature (.+)/m.exec(tagged)?.[1],
    hasOwnMembers: /^@ownMembers\b/m.test(tagged),
  };
}
